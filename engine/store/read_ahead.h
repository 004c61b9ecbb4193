/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Prefetches the keys of a burst's reads. A lookup misses the cache two or three times, and each
 * miss gives the address of the next: the home bucket, perhaps an overflow bucket, and the item. A
 * loop that only prefetches would wait for memory, so the steps are spread over the other work:
 *
 *   while the packets are checked   the home bucket of each read
 *   some reads before its turn      its item, or the overflow bucket
 *   half as many before its turn    the item in the overflow bucket
 *
 * These are only hints. If a read is refused, or a write changes the store in between, some of them
 * come late or are wrong, which costs nothing but time.
 *
 * Context: the worker.
 */
#ifndef STORE_READ_AHEAD_H
#define STORE_READ_AHEAD_H

#include "engine/replication/vnode.h"

#define READ_AHEAD_KEYS (16 * TORC_RX_BURST) /* further reads of a burst are not prefetched */

struct read_ahead {
    uint32_t count;
    uint32_t next; /* the first key whose home bucket has not been looked at */
    struct read_ahead_key {
        uint64_t hash;
        union {
            const struct kv_bucket *bucket; /* that is being loaded; NULL: the item is */
            uint32_t vnode;                 /* if a service has memory of its own */
        };
    } key[READ_AHEAD_KEYS];
};

static inline void read_ahead_clear(struct read_ahead *ahead)
{
    ahead->count = ahead->next = 0;
}

/* Adds the reads of a checked REQUEST packet. */
void read_ahead_add(
    struct read_ahead *ahead, const struct vnode_set *set, const struct wire_view *view);
/* Call it once all packets are added. */
void read_ahead_begin(struct read_ahead *ahead, const struct vnode_set *set);
/* Call it before each read. */
void read_ahead_advance(struct read_ahead *ahead, const struct vnode_set *set);

#endif
