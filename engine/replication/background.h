/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The pace of all work that no call waits for: joins, backups, compaction, and freeing memory. Such
 * work is done in short turns. Each turn is charged to a share of the worker's time, and the next
 * one waits until the share has paid for it.
 *
 * The engine reads no clock within a step, so each kind of work estimates what its turn costs. Time
 * spent waiting for a peer or for a core is never charged.
 *
 * Work that changes a vnode is done by entries. Only their head keeps the pace, so replicas agree.
 */
#ifndef REPLICATION_BACKGROUND_H
#define REPLICATION_BACKGROUND_H

#include <stdbool.h>
#include <stdint.h>

struct vnode_set;

enum background_share {
    /* Compaction, and freeing the keys of a shrinking cache, a removed bucket or a mass expiry.
     * It gets an eighth of the time while clients call, and all of it otherwise. */
    BACKGROUND_UPKEEP,
    /* Reading snapshots for joiners and backups: half of the time while clients call. */
    BACKGROUND_SENDING,
    /* Restoring the snapshots that joiners fetch: `net.join_percent`, with or without clients. */
    BACKGROUND_FETCHING,
    BACKGROUND_SHARES
};

struct background {
    uint64_t paid_ns[BACKGROUND_SHARES]; /* the turns so far have used up the share until then */
    uint64_t requests;                   /* of clients, at the last turn */
    uint64_t busy_ns;                    /* clients count as calling until then */
    uint64_t entry_ns;                   /* when a head may append the next entry */
    uint64_t piece_ns;                   /* when compaction may write the next piece */
    uint32_t vnode;                      /* the last one that got a turn after waiting */
    bool has_waiting;                    /* a vnode may have `awaits_turn` */
};

/* Counts a turn, and returns when the caller may take its next one. Callers that each wait for that
 * time use the share in a round. */
uint64_t background_charge(struct vnode_set *set, enum background_share share, uint64_t cost_ns);

/* Returns when all turns so far are paid for: now, or later. */
uint64_t background_paid_ns(const struct vnode_set *set, enum background_share share);

/* Estimates the time to read and send, or to receive and restore, records of a snapshot. */
uint64_t background_records_ns(uint64_t bytes, uint64_t keys);

/* Call it for a client's request that asks for background work. Otherwise a backup would slow
 * itself down on an idle cluster. */
void background_ignore_request(struct vnode_set *set);

/* True if the head may now append an entry that takes each member so long to apply. Otherwise the
 * vnode waits for its turn. */
bool background_take_turn(struct vnode_set *set, uint32_t vnode, uint64_t cost_ns);
void background_await_turn(struct vnode_set *set, uint32_t vnode);

/* Lets the vnodes that wait append their entries, in a round. */
void background_timer(struct vnode_set *set);

static inline void background_wake(const struct background *background, uint64_t *wake_ns)
{
    if (background->has_waiting && background->entry_ns < *wake_ns)
        *wake_ns = background->entry_ns;
}

#endif
