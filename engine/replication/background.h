/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The pace of work that no call waits for: a cache shrinks, expired keys or a removed bucket are
 * freed, the log is compacted. It takes turns, and gets an eighth of a worker's time while clients
 * call. The engine reads no clock within a step, so each kind estimates what its turn costs.
 *
 * Work that changes a vnode is done by entries. Only their head keeps the pace, so replicas agree.
 */
#ifndef REPLICATION_BACKGROUND_H
#define REPLICATION_BACKGROUND_H

#include <stdbool.h>
#include <stdint.h>

struct vnode_set;

struct background {
    uint64_t paid_ns;  /* the turns so far have used up the share until then */
    uint64_t requests; /* of clients, at the last turn */
    uint64_t busy_ns;  /* clients count as calling until then */
    uint64_t entry_ns; /* when a head may append the next entry */
    uint64_t piece_ns; /* when compaction may write the next piece */
    uint32_t vnode;    /* the last one that got a turn after waiting */
    bool has_waiting;  /* a vnode may have `awaits_turn` */
};

/* Counts a turn. Returns when its kind of work gets the next one. */
uint64_t background_charge(struct vnode_set *set, uint64_t cost_ns);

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
