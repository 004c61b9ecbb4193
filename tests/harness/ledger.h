/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Rule M1, checked from outside the ledger.
 */
#ifndef TESTS_HARNESS_LEDGER_H
#define TESTS_HARNESS_LEDGER_H

#include "engine/placement/quota_fit.h"
#include "engine/replication/memory/memory.h"
#include "engine/replication/operations/divide.h"

/* True if writes can reach the vnode under its present quota. */
static inline bool ledger_quota_counts(const struct vnode_set *set, uint32_t vnode)
{
    const struct vnode *state = &set->vnode[vnode];
    if (state->use != VNODE_IN_CHAIN || state->join != VNODE_JOIN_NONE)
        return false;
    return (set->chains.chain[vnode].refuses & CHAIN_REFUSES_NO_QUOTA) == 0 && !state->resumes;
}

/* While keys move, the parent's reservation covers both halves. Their use is rounded up once. */
static inline uint64_t ledger_halves_used(const struct vnode_set *set)
{
    return quota_blocks_for(vnode_usage(set, set->division->parent).bytes +
                            vnode_usage(set, set->division->child).bytes);
}

/* Returns what is wrong with a worker's open ledger, or NULL. */
static inline const char *ledger_fault(const struct vnode_set *set)
{
    const struct vnode_division *division = set->division;
    uint64_t sum = set->ledger.division;
    for (uint32_t i = 0; i < set->chains.vnodes; i++) {
        const uint64_t reserved = set->vnode[i].reserved;
        const bool moves = division->step == VNODE_DIVISION_MOVES;
        sum += reserved;
        if (set->vnode[i].use == VNODE_FREE || (moves && i == division->child))
            continue;
        if ((moves && i == division->parent ? ledger_halves_used(set) : ledger_used(set, i)) >
            reserved)
            return "a vnode uses more than it has reserved";
        if (ledger_quota_counts(set, i) && vnode_limits_blocks(set, i) > reserved)
            return "a vnode has a higher quota than it has reserved";
    }
    if (sum != set->ledger.reserved)
        return "the ledger's sum is wrong";
    if (set->ledger.spare >= set->chains.vnodes)
        return "more spare blocks are taken than the store has";
    return sum > set->service_blocks + set->ledger.spare ? "more is reserved than the store has"
                                                         : NULL;
}

#endif
