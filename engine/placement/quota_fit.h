/* SPDX-License-Identifier: BSD-3-Clause
 *
 * How much a vnode may hold, so that every replica finds memory on some member.
 *
 *   memory and slots of each member --> quota_fit_largest  --> the largest quota that fits
 *   the same, and a quota           --> quota_fit_capacity --> vnodes of each, for plan_target
 *
 * A quota fits if chains of full length can be placed in as many racks as plan_target wants, and
 * each member has memory for one vnode more than it holds: a replica that moves is in two places
 * for a while. Where racks are so uneven that no quota fits, they do not count.
 *
 * Pure functions: no clock, no random source, no allocation. Context: control, or any thread of a
 * tool.
 */
#ifndef PLACEMENT_QUOTA_FIT_H
#define PLACEMENT_QUOTA_FIT_H

#include "engine/ring/ring.h"

#define QUOTA_BLOCK_BYTES 128u /* memory for keys and values is counted in these */

/* Returns the lowest quota that holds so many bytes. Members and the leader must round alike. */
static inline uint64_t quota_blocks_for(uint64_t bytes)
{
    return (bytes + QUOTA_BLOCK_BYTES - 1) / QUOTA_BLOCK_BYTES;
}

struct quota_fit_member {
    uint16_t workers; /* 0: the member may hold no replicas */
    uint16_t rack;    /* as in struct plan_member */
    uint32_t slots;   /* of each worker, for vnodes */
    uint32_t blocks;  /* of each worker, for the items of its vnodes */
    uint32_t max;     /* vnodes that the operator allows it; UINT32_MAX: any number */
};

struct quota_fit_input {
    uint32_t partitions;                   /* Q, 1..TORC_PARTITIONS_MAX */
    uint16_t replicas;                     /* N, 1..TORC_REPLICAS_MAX */
    uint16_t members;                      /* 0..TORC_NODES_MAX */
    const struct quota_fit_member *member; /* [members] */
};

/* Vnodes that a member can hold if each may have `quota` blocks (at least 1), one less than it has
 * memory and slots for. At most `partitions`. */
uint32_t quota_fit_capacity(
    const struct quota_fit_member *member, uint32_t partitions, uint32_t quota);

/* The largest quota, in blocks, that fits; 0 if none does, or no member is usable. */
uint32_t quota_fit_largest(const struct quota_fit_input *in);

/*
 * Divides the vnodes of a class with `blocks` each (at least 1) among members: vnodes[members] is
 * the most that each may hold. All may hold equally many, but for those with little memory, and as
 * few as suffice. Half of each member's memory is left to others where that is possible. False if
 * not all replicas fit; each member may hold what it has memory for then.
 */
bool quota_fit_divide(const struct quota_fit_input *in, uint32_t blocks, uint32_t *vnodes);

/* Takes the memory and the slots for a share of such a class off a member, and those for one vnode
 * more, which may be on its way to another member. */
void quota_fit_take_off(
    struct quota_fit_member *member, uint32_t share, uint32_t partitions, uint32_t blocks);

/* True if a store is smaller than another by more than a tenth, so that operators should know. */
static inline bool quota_fit_is_much_less(uint64_t size, uint64_t other)
{
    return size < other - other / 10;
}

/*
 * Vnodes for which each member needs slots, if all members have equally many, so that all replicas
 * still fit after the loss of any one member. Only workers and racks of the members count.
 */
uint32_t quota_fit_slots(const struct quota_fit_input *in);

#endif
