/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Asks the nodes how much memory the cluster's groups and partitions use. That needs the admin
 * right. The figures of partitions are up to WIRE_TOP_ROUND_NS old.
 */
#ifndef BACKUP_RESTORE_USAGE_H
#define BACKUP_RESTORE_USAGE_H

#include <torc/admin.h>

#include "engine/store/kv/kv.h"
#include "engine/wire/top.h"
#include "lib/backup/restore.h"

/* The nodes' figures follow a delete, or the removal of a bucket, within this time. */
#define RESTORE_SETTLE_NS UINT64_C(3000000000)

struct partition_usage {
    uint64_t used, quota; /* 0: it is not among the largest, which the nodes list */
};

/* Begin with all bytes 0. */
struct restore_usage {
    struct torc_group_usage group[RING_CLASSES_MAX];
    struct ring_class class[RING_CLASSES_MAX];         /* as they were for `partition` */
    struct partition_usage partition[RING_PLACES_MAX]; /* from each class's `first` on */
    uint64_t unlisted_max; /* bytes that no unlisted partition exceeds; UINT64_MAX: not known */

    /* Private. */
    bool is_waiting, has_answer;
    union {
        struct wire_top top[2 + WIRE_TOP_KINDS * WIRE_TOP_ROWS * TORC_WORKERS_MAX];
        char text[256u << 10];
    };
};

/* Sets `group`. False: a node has refused or is silent, and the earlier figures stay. */
bool restore_usage_read_groups(struct restore_usage *usage, const struct restore_buckets *buckets);
/* Sets `class`, `partition` and `unlisted_max`. */
void restore_usage_read_partitions(
    struct restore_usage *usage, const struct restore_buckets *buckets);
/* Returns the bytes that the fullest partition of a group uses; UINT64_MAX: that is not known. */
uint64_t restore_usage_read_largest(
    struct restore_usage *usage, const struct restore_buckets *buckets, uint32_t group);

/* Returns the quota of a whole group. A partition that nobody serves is missing in `usage`. */
static inline uint64_t restore_quota_of(
    const struct ring_class *class, const struct torc_group_usage *usage)
{
    const uint64_t shares = (uint64_t) class->kv_blocks * class->partitions * KV_BLOCK_BYTES;
    return usage->quota > shares ? usage->quota : shares;
}

/* Returns what is left of `whole` beside `part`. */
static inline uint64_t restore_rest(uint64_t whole, uint64_t part)
{
    return whole > part ? whole - part : 0;
}

#endif
