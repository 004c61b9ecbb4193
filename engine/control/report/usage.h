/* SPDX-License-Identifier: BSD-3-Clause
 *
 * How full the node's service is: what its workers report of each vnode, summed up for people.
 *
 * Context: control's thread.
 */
#ifndef REPORT_USAGE_H
#define REPORT_USAGE_H

#include <stdbool.h>
#include <stdint.h>

/* X(name, what a person reads). In `torc stats` and `torc status`, as store.NAME. */
#define CONTROL_STORE(X)                                                                           \
    X(keys, "keys in all replicas on the node")                                                    \
    X(bytes, "memory that they use")                                                               \
    X(quota, "memory that they may use")                                                           \
    X(head_keys,                                                                                   \
        "keys in partitions whose head is on the node; the sum over all nodes is the cluster's")   \
    X(head_bytes, "memory that those keys use, in one replica")                                    \
    X(head_quota, "memory that those keys may use, in one replica")                                \
    X(fullest_percent, "how much of its share of memory the fullest partition uses")               \
    X(fullest_partition, "number of the fullest partition")                                        \
    X(full_partitions, "partitions whose tail is on the node, and that refuse writes as FULL")     \
    X(open_transactions, "undecided open transactions whose anchor has its head here")             \
    X(prepared, "prepared XA branches whose anchors have their head on the node")                  \
    X(prepared_oldest_s, "how long the oldest of them has been prepared")                          \
    X(disk_log_bytes, "disk space that the logs of the partitions take")                           \
    X(disk_live_bytes, "of that, the newest snapshots")                                            \
    X(disk_free_bytes, "disk space that is left for these logs")                                   \
    X(refused, "writes refused as FULL")

/*
 * Of each class of partitions, those that the node leads: the sum over all nodes is what buckets of
 * this class have together, in one replica. X(name, what a person reads). As class.NUMBER.NAME.
 */
#define CONTROL_CLASS(X)                                                                           \
    X(keys, "keys in a group of buckets, in partitions whose head is on the node")                 \
    X(bytes, "memory that they use, in one replica")                                               \
    X(quota, "memory that they may use, in one replica")                                           \
    X(largest, "memory that the largest of these partitions uses")                                 \
    X(evicted, "keys that were removed to make room for others")

struct control_class {
#define CONTROL_CLASS_FIELD(name, text) uint64_t name;
    CONTROL_CLASS(CONTROL_CLASS_FIELD)
#undef CONTROL_CLASS_FIELD
};

struct control_store {
#define CONTROL_STORE_FIELD(name, text) uint64_t name;
    CONTROL_STORE(CONTROL_STORE_FIELD)
#undef CONTROL_STORE_FIELD
};

/* Of partitions. Each counts at its tail, so the sum over all nodes is the cluster's. */
struct usage_totals {
    uint64_t keys;
    uint32_t full;   /* partitions that refuse writes for lack of memory */
    bool lacks_keys; /* `keys` means nothing: a member has not told its own */
};

#endif
