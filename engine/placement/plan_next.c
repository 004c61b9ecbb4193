/* SPDX-License-Identifier: BSD-3-Clause
 *
 * From the chains as they are to the target, a step at a time. What is decided for a chain depends
 * on the chain, its target, and on counts of what goes on elsewhere: nothing is remembered.
 */
#include <string.h>

#include "engine/base/arena.h"
#include "engine/base/mutant.h"
#include "engine/placement/plan_inside.h"

/* Counts of the chains in which a member takes part. */
struct next_load {
    uint32_t chains;    /* as a joiner or a full member */
    uint32_t receiving; /* as the joiner */
    uint32_t feeding;   /* as the tail before a joiner */
};

struct next {
    const struct plan_input *in;
    const struct plan_chain *target;
    const struct plan_limits *limits;
    struct next_load *load; /* [members] */
    uint8_t *present;       /* [partitions] full members that are not gone */
    struct plan_step *step;
    uint32_t steps_max;
    uint32_t count;
    uint32_t joining; /* joins that count against the limits, those of these steps included */
    uint32_t turning; /* chains in rotation */
    uint32_t turns;   /* of those, seen so far: the first ones go on */
    bool lowered;     /* a chain is below what its target has, or a step makes it so */
    bool postponed;   /* a join waits, since its chain is held or lacks memory */
    int whole;        /* length of a chain if capacities suffice */
    struct plan_progress progress;
};

/* What next_look finds out about a chain. */
struct next_chain {
    const struct plan_chain *now;
    const struct plan_chain *target;
    uint32_t partition;
    int present;
    uint16_t missing; /* the first member of the target that is not a full one, or none */
    uint16_t rotated; /* the member that must leave now to join again, or none */
    uint16_t leaver;  /* a member that must leave, a draining one first, or none */
    uint16_t tail;    /* or none */
};

static enum plan_state next_state(const struct next *next, uint16_t member)
{
    return (enum plan_state)next->in->member[member].state;
}

static bool chain_has(const struct plan_chain *chain, uint16_t member)
{
    int position = plan_chain_position(chain, member);
    return position >= 0 && position < chain->length;
}

static bool next_has_capacity(const struct next *next, uint16_t member)
{
    return next_state(next, member) == PLAN_USABLE &&
           next->load[member].chains < next->in->member[member].capacity;
}

static struct next_chain next_look(const struct next *next, uint32_t partition)
{
    struct next_chain chain = {.now = &next->in->chain[partition],
        .target = &next->target[partition],
        .partition = partition,
        .present = next->present[partition],
        .missing = RING_NO_MEMBER,
        .rotated = RING_NO_MEMBER,
        .leaver = RING_NO_MEMBER,
        .tail = RING_NO_MEMBER};
    /* A chain that lacks members keeps its order: a rotation would take memory, or a member. */
    const bool rotates = next->limits->reorders > 0 && chain.target->length >= next->in->replicas;
    for (int i = plan_settled(chain.now, chain.target); i < chain.target->length; i++) {
        uint16_t member = chain.target->member[i];
        bool is_present = chain_has(chain.now, member);
        if (is_present && chain.rotated == RING_NO_MEMBER && rotates)
            chain.rotated = member;
        if (!is_present && chain.missing == RING_NO_MEMBER)
            chain.missing = member;
    }
    for (int i = 0; i < chain.now->length; i++) {
        uint16_t member = chain.now->member[i];
        if (next_state(next, member) == PLAN_GONE)
            continue;
        chain.tail = member;
        if (chain_has(chain.target, member))
            continue;
        bool draining = next_state(next, member) == PLAN_DRAINING;
        if (chain.leaver == RING_NO_MEMBER ||
            (draining && next_state(next, chain.leaver) != PLAN_DRAINING))
            chain.leaver = member;
    }
    return chain;
}

static bool next_is_held(const struct next *next, uint32_t partition)
{
    const struct plan_limits *limits = next->limits;
    return limits->is_held != NULL && limits->is_held(limits->context, partition) &&
           !MUTANT(held_chain_counts);
}

static void next_emit(
    struct next *next, const struct next_chain *chain, enum plan_action action, uint16_t member)
{
    if (next->count == next->steps_max)
        return;
    if (action == PLAN_JOIN && next_is_held(next, chain->partition)) {
        next->load[member].chains++; /* the capacity stays reserved */
        next->postponed = true;
        return;
    }
    next->step[next->count++] = (struct plan_step){
        .partition = chain->partition, .member = member, .action = (uint8_t)action};
    if (action != PLAN_JOIN)
        return;
    next->load[member].chains++;
    next->load[member].receiving++;
    next->load[chain->tail].feeding++;
    next->joining++;
}

static bool next_is_within_limits(
    const struct next *next, const struct next_chain *chain, uint16_t member)
{
    return next->joining < next->limits->joins &&
           next->load[member].receiving < next->limits->joins_member &&
           next->load[chain->tail].feeding < next->limits->joins_member;
}

static bool next_may_join(const struct next *next, const struct next_chain *chain, uint16_t member)
{
    return next_has_capacity(next, member) && next_is_within_limits(next, chain, member);
}

/* True if a member outside the chain has free capacity. */
static bool next_has_outsider(const struct next *next, const struct next_chain *chain)
{
    for (uint16_t member = 0; member < next->in->members; member++)
        if (next_has_capacity(next, member) && !chain_has(chain->now, member))
            return true;
    return false;
}

/* Returns a member that can join temporarily: outside the chain, with free capacity and memory for
 * its data, and in the fewest chains. RING_NO_MEMBER: there is none. */
static uint16_t next_outsider(const struct next *next, const struct next_chain *chain)
{
    const struct plan_limits *limits = next->limits;
    uint16_t best = RING_NO_MEMBER;
    for (uint16_t member = 0; member < next->in->members; member++) {
        if (!next_has_capacity(next, member) || chain_has(chain->now, member))
            continue;
        if (best != RING_NO_MEMBER && next->load[member].chains >= next->load[best].chains)
            continue;
        if (limits->fits == NULL || MUTANT(helper_without_memory) ||
            limits->fits(limits->context, chain->partition, member))
            best = member;
    }
    return best;
}

/* True if the chain needs an additional member, so that another can leave. */
static bool next_wants_spare(const struct next *next, const struct next_chain *chain)
{
    if (chain->present > next->in->replicas)
        return false;
    if (chain->rotated != RING_NO_MEMBER)
        return true;
    return chain->leaver != RING_NO_MEMBER && chain->missing != RING_NO_MEMBER &&
           !next_has_capacity(next, chain->missing);
}

/* Removes an unwanted joiner or a member that is gone. True if there is one. */
static bool next_clear(struct next *next, const struct next_chain *chain)
{
    const struct plan_chain *now = chain->now;
    if (now->joiner != RING_NO_MEMBER) {
        bool wanted = chain_has(chain->target, now->joiner) || next_wants_spare(next, chain);
        if (next_state(next, now->joiner) != PLAN_USABLE || !wanted) {
            next_emit(next, chain, PLAN_LEAVE, now->joiner);
            return true;
        }
    }
    for (int i = 0; i < now->length && chain->present > 0; i++) {
        if (next_state(next, now->member[i]) == PLAN_GONE) {
            next_emit(next, chain, PLAN_LEAVE, now->member[i]);
            return true;
        }
    }
    return false;
}

/* For a chain with more than N members: chooses the one that leaves. */
static void next_leave(struct next *next, const struct next_chain *chain)
{
    bool turn = chain->rotated != RING_NO_MEMBER && chain->missing == RING_NO_MEMBER;
    if (turn && next->turns++ < next->limits->reorders) {
        next_emit(next, chain, PLAN_LEAVE, chain->rotated);
        return;
    }
    if (chain->leaver == RING_NO_MEMBER)
        return;
    if (!turn || next_state(next, chain->leaver) == PLAN_DRAINING)
        next_emit(next, chain, PLAN_LEAVE, chain->leaver);
}

/*
 * Shortens a chain below N, since no other member can join. Only one chain at a time may be short.
 * If capacities do not suffice for all, a chain that is longer than its target is exempt: the
 * shorter chains wait for it.
 */
static void next_lower(struct next *next, const struct next_chain *chain, uint16_t member)
{
    int min_members = next->limits->min_members > 1 ? next->limits->min_members : 1;
    int length = chain->target->length;
    bool gives_way = length < next->whole && chain->present > length;
    if ((next->lowered && !gives_way) || chain->present - 1 < min_members)
        return;
    next_emit(next, chain, PLAN_LEAVE, member);
    next->lowered |= !gives_way;
}

/* For a chain that has the members of its target, but in another order. */
static void next_turn(struct next *next, const struct next_chain *chain)
{
    if (next->turning >= next->limits->reorders)
        return;
    uint16_t outsider = next_outsider(next, chain);
    if (!next_has_outsider(next, chain)) {
        if (chain->present > plan_rotation_minimum(next->limits->min_members) ||
            MUTANT(turn_leaves_one_copy))
            next_lower(next, chain, chain->rotated);
    } else if (outsider != RING_NO_MEMBER && next_may_join(next, chain, outsider)) {
        next_emit(next, chain, PLAN_JOIN, outsider);
        next->turning++;
    }
}

/* For a chain that lacks a member of its target. A join for which there is no memory takes nothing
 * of the limits. */
static void next_fill(struct next *next, const struct next_chain *chain)
{
    const struct plan_limits *limits = next->limits;
    const bool has_capacity = next_has_capacity(next, chain->missing);
    if (!next_is_within_limits(next, chain, chain->missing))
        return;
    const bool fits =
        has_capacity && (limits->fits == NULL || MUTANT(unfit_join_counts) ||
                            limits->fits(limits->context, chain->partition, chain->missing));
    if (fits ||
        (limits->has_stand_in != NULL && limits->has_stand_in(limits->context, chain->partition)))
        next_emit(next, chain, PLAN_JOIN, chain->missing);
    else
        next->postponed |= has_capacity;
}

static void next_chain_step(struct next *next, uint32_t partition)
{
    struct next_chain chain = next_look(next, partition);
    if (next_clear(next, &chain) || chain.present == 0)
        return;
    if (chain.present > next->in->replicas) {
        next_leave(next, &chain);
    } else if (chain.now->joiner != RING_NO_MEMBER) {
        return;
    } else if (chain.missing != RING_NO_MEMBER) {
        next_fill(next, &chain);
    } else if (chain.leaver != RING_NO_MEMBER) {
        if (!next_has_outsider(next, &chain))
            next_lower(next, &chain, chain.leaver);
    } else if (chain.rotated != RING_NO_MEMBER) {
        next_turn(next, &chain);
    }
}

/* Breaks a deadlock of members without free capacity, by a step in one chain. */
static void next_unlock(struct next *next)
{
    /* Set once a chain's data fits no outsider. Later chains may be waiting for that chain, so
     * temporary replicas for them would be copied without end. They may still shrink. */
    bool is_blocked = false;
    for (uint32_t i = 0; i < next->in->partitions && next->count == 0 && !next->postponed; i++) {
        struct next_chain chain = next_look(next, i);
        if (chain.present == 0 || chain.leaver == RING_NO_MEMBER)
            continue;
        bool shrinks = chain.missing == RING_NO_MEMBER && chain.present <= next->in->replicas;
        if (!shrinks && (is_blocked || !next_wants_spare(next, &chain)))
            continue;
        if (shrinks || !next_has_outsider(next, &chain)) {
            next_lower(next, &chain, chain.leaver);
            continue;
        }
        uint16_t outsider = next_outsider(next, &chain);
        is_blocked = outsider == RING_NO_MEMBER;
        if (!is_blocked && next_may_join(next, &chain, outsider))
            next_emit(next, &chain, PLAN_JOIN, outsider);
    }
}

/* ---- before the steps ---- */

static void next_count_chain(struct next *next, uint32_t partition)
{
    const struct plan_chain *now = &next->in->chain[partition];
    uint8_t present = 0;
    uint16_t tail = RING_NO_MEMBER;
    for (int i = 0; i < now->length; i++) {
        TORC_ASSERT(now->member[i] < next->in->members);
        next->load[now->member[i]].chains++;
        if (next_state(next, now->member[i]) == PLAN_GONE)
            continue;
        tail = now->member[i];
        present++;
    }
    next->present[partition] = present;
    if (now->joiner == RING_NO_MEMBER)
        return;
    TORC_ASSERT(now->joiner < next->in->members);
    next->load[now->joiner].chains++;
    if ((present == 0 && !MUTANT(sourceless_join_counts)) || next_is_held(next, partition))
        return;
    next->joining++;
    next->load[now->joiner].receiving++;
    if (tail != RING_NO_MEMBER)
        next->load[tail].feeding++;
}

static void next_measure(struct next *next, uint32_t partition)
{
    struct plan_progress *progress = &next->progress;
    const struct plan_chain *now = &next->in->chain[partition];
    const struct plan_chain *target = &next->target[partition];
    int settled = plan_settled(now, target);
    for (int i = 0; i < target->length; i++) {
        bool is_present = chain_has(now, target->member[i]);
        progress->joins += !is_present;
        progress->rotations += is_present && i >= settled && target->length >= next->in->replicas;
    }
    for (int i = 0; i < now->length; i++)
        progress->leaves += !chain_has(target, now->member[i]);
    progress->joining += now->joiner != RING_NO_MEMBER;
    progress->below += next->present[partition] < target->length;
    progress->sourceless += next->present[partition] == 0 && target->length > 0;
}

static void next_begin(struct next *next, void *scratch)
{
    struct arena arena;
    const struct plan_input *in = next->in;
    arena_init(&arena, scratch, plan_scratch_bytes(in->partitions, in->members));
    next->load = ARENA_ARRAY(&arena, struct next_load, in->members);
    next->present = ARENA_ARRAY(&arena, uint8_t, in->partitions);
    memset(next->load, 0, sizeof *next->load * in->members);
    for (uint16_t i = 0; i < in->members && next->whole < in->replicas; i++)
        next->whole += in->member[i].state == PLAN_USABLE && in->member[i].capacity > 0;
    for (uint32_t i = 0; i < in->partitions; i++) {
        next_count_chain(next, i);
        next_measure(next, i);
    }
    next->lowered = next->progress.below > 0;
    for (uint32_t i = 0; i < in->partitions && next->progress.rotations > 0; i++) {
        struct next_chain chain = next_look(next, i);
        bool spare = chain.present > in->replicas || chain.now->joiner != RING_NO_MEMBER;
        next->turning += spare && chain.rotated != RING_NO_MEMBER;
    }
}

uint32_t plan_next(const struct plan_input *in, const struct plan_chain *target,
    const struct plan_limits *limits, void *scratch, struct plan_step *step, uint32_t steps_max,
    struct plan_progress *progress)
{
    struct next next = {
        .in = in, .target = target, .limits = limits, .step = step, .steps_max = steps_max};
    next_begin(&next, scratch);
    for (uint8_t present = 0; present <= PLAN_LENGTH_MAX; present++) {
        for (uint32_t i = 0; i < in->partitions && next.count < steps_max; i++) {
            if (next.present[i] == present)
                next_chain_step(&next, i);
        }
    }
    if (next.count == 0 && next.progress.joining == 0)
        next_unlock(&next);
    if (progress != NULL)
        *progress = next.progress;
    return next.count;
}
