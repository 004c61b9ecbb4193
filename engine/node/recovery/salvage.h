/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Reads the keys of a node that will never run: one that was created only to recover the logs of a
 * stopped node, for a backup.
 *
 *   node_create   node_salvage_begin   node_restore   node_salvage_find, node_salvage_read ...
 *
 * No step may follow. Nothing is written, since nobody takes the node's disk requests.
 *
 * Context: one thread.
 */
#ifndef NODE_RECOVERY_SALVAGE_H
#define NODE_RECOVERY_SALVAGE_H

#include "engine/node/node.h"
#include "engine/wire/lineage.h"
#include "engine/wire/replica_scan.h"
#include "engine/wire/tx.h"

/* A replica as the logs have it. */
struct node_salvaged {
    uint64_t begun;            /* epoch in which its chain began, empty */
    uint64_t last_epoch, last; /* epoch and number of its last entry */
    uint64_t time_ms;          /* of that entry, by the cluster's log */
    uint64_t ends;             /* that node_salvage_end has applied after it */
    uint64_t committed;        /* its last readable commit index, also behind damage */
    uint64_t stopped;          /* the incarnation whose stop mark it reaches; 0: none */
    struct lineage lineage;
    uint8_t suspect; /* enum journal_suspect */
    uint16_t worker;
    uint32_t vnode;
};

/* Takes the place of node_kept_fault. `kv_blocks` is the quota with which the cluster formed. */
void node_salvage_begin(struct node *node, uint32_t kv_blocks);

/*
 * Finds a replica, and applies the rest of its log. A member learns the commit index after the
 * client got its answer, so uncommitted entries may have been acknowledged. Returns 0,
 * -TORC_ENOTFOUND, or -TORC_ENOMEM if the node needs more memory for keys.
 */
int node_salvage_find(
    struct node *node, uint16_t class, uint16_t partition, struct node_salvaged *replica);

/*
 * In place of all that, a new node without a disk can take one replica of a running cluster, as a
 * replica scan brings it: the head, the store's records in any number of calls, and then the rest.
 * The last call applies the entries. Each returns 0, -TORC_EINVAL or -TORC_ENOMEM.
 */
int node_salvage_copy_begin(
    struct node *node, const struct wire_replica_head *head, struct node_salvaged *replica);
int node_salvage_copy_store(
    struct node *node, const struct node_salvaged *replica, struct torc_bytes records);
int node_salvage_copy_end(struct node *node, struct node_salvaged *replica,
    struct torc_bytes sessions, struct torc_bytes entries);

/* Visits the holds or commit records of one state. False: `visit` has returned false. */
typedef bool node_salvage_visit(void *context, const struct wire_doubt *doubt);
bool node_salvage_doubts(struct node *node, const struct node_salvaged *replica,
    enum wire_tx_state state, node_salvage_visit *visit, void *context);

/* Writes what a hold has, as the END of its committed transaction would. It may be called from a
 * visit. False: the hold is damaged. */
bool node_salvage_end(
    struct node *node, struct node_salvaged *replica, const struct wire_doubt *hold);

/* Gets a piece of records, as a frozen scan has them. False ends the read. */
typedef bool node_salvage_take(void *context, const uint8_t *records, uint32_t bytes);

/*
 * Gives all keys and pages of a replica to `take`, of all buckets, if they begin with the prefix.
 * Returns 0, -TORC_ESTOPPED if `take` ended it, or -TORC_EINVAL if the service has no frozen scans.
 */
int node_salvage_read(struct node *node, const struct node_salvaged *replica, const void *prefix,
    uint32_t prefix_bytes, node_salvage_take *take, void *context);

#endif
