/* SPDX-License-Identifier: BSD-3-Clause
 *
 * How full the node's service is: what its workers report of each vnode, summed up for people.
 *
 * Context: control's thread.
 */
#ifndef REPORT_USAGE_H
#define REPORT_USAGE_H

#include <stdbool.h>

#include "engine/base/text.h"

struct control;
struct membership;
struct wire_present;

/* X(name, what a person reads). In `torc stats` and `torc status`, as store.NAME. */
#define CONTROL_STORE(X)                                                                           \
    X(keys, "keys in all replicas on the node")                                                    \
    X(bytes, "memory that they use")                                                               \
    X(quota, "memory that they may use, of memory.kv")                                             \
    X(head_keys,                                                                                   \
        "keys in partitions whose head is on the node; the sum over all nodes is the cluster's")   \
    X(head_bytes, "memory that those keys use, in one replica")                                    \
    X(head_quota, "memory that those keys may use, in one replica")                                \
    X(fullest_percent, "how much of its share of memory.kv the fullest partition uses")            \
    X(fullest_partition, "number of the fullest partition")                                        \
    X(full_partitions, "partitions whose tail is on the node, and that refuse writes as FULL")     \
    X(refused, "writes refused as FULL")

/*
 * Of each class of partitions, those that the node leads: the sum over all nodes is what buckets of
 * this class have together, in one replica. X(name, what a person reads). As class.NUMBER.NAME.
 */
#define CONTROL_CLASS(X)                                                                           \
    X(keys, "keys in a group of buckets, in partitions whose head is on the node")                 \
    X(bytes, "memory that they use, in one replica")                                               \
    X(quota, "memory that they may use, in one replica")                                           \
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

/* The cluster's totals. The leader adds up what members said in PRESENT, and tells them the sum. So
 * they may be two seconds old. */
struct usage_totals usage_totals_of_cluster(struct membership *m);
/* The field `totals` of a PRESENT that this node sends, and what such a field says. */
uint64_t usage_totals_told(struct membership *m);
struct usage_totals usage_totals_read(const struct wire_present *present);

/* All of it as lines of "store.NAME value", and "class.NUMBER.NAME value". */
void control_store_write(const struct control *control, struct text *text);

/* Updates this node's totals, and reports a fault if writes are refused as FULL. Call between
 * health_begin and health_news. */
void control_store_judge(struct control *control);

#endif
