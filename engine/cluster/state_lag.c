/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A member that lags is taken out of its chains, so that writes no longer wait for it
 * (docs/internals/lag.md). Usually it becomes their joiner, and is promoted like any other when the
 * leader lets it return. remedy_for has all cases.
 */
#include "engine/cluster/state_internal.h"

/* ---- floors and read leases ---- */

static unsigned floor_of(const struct state *state, const struct ring_class *class)
{
    const unsigned copies = state_lag_copies(state);
    return class->min_members > copies ? class->min_members : copies;
}

unsigned state_floor(const struct state *state, uint32_t place)
{
    return floor_of(state, state_class_of(state, place));
}

static bool has_spare_replica(const struct state *state, const struct ring_class *class)
{
    return state->level >= LEVEL_0_6 && class->replicas > floor_of(state, class);
}

bool state_needs_read_lease(const struct state *state, uint32_t place)
{
    const unsigned shortest = has_spare_replica(state, state_class_of(state, place)) ? 2 : 3;
    return state->chain[place].length >= shortest;
}

uint64_t state_leased_pairs(const struct state *state)
{
    uint64_t classes = 0;
    for (uint16_t i = 0; i < state->classes; i++)
        classes |= (uint64_t)has_spare_replica(state, &state->class[i]) << i;
    return state->max_lag.base_us != 0 ? classes : 0;
}

/* A vnode decides once in each chain epoch what its reads need. */
void state_follow_leased_pairs(struct state *state, uint64_t before, struct state_result *result)
{
    for (uint64_t rest = before ^ state_leased_pairs(state); rest != 0; rest &= rest - 1) {
        const struct ring_class *class = &state->class[__builtin_ctzll(rest)];
        for (uint32_t p = class->first; p < class->first + class->partitions; p++)
            if (state->chain[p].length == 2)
                state_touch(state, p, result);
    }
}

/* ---- joiners ---- */

/* True if the chain's joiner has lagged, and the chain can take writes without it. */
static bool can_spare_joiner(const struct state *state, uint32_t place)
{
    return (state->chain[place].flags & STATE_CHAIN_LAGGING) != 0 &&
           state_full_up(state, place) >= state_floor(state, place);
}

enum ring_lag state_chain_lag(const struct state *state, uint32_t place)
{
    if ((state->chain[place].flags & STATE_CHAIN_LAGGING) == 0)
        return RING_LAG_NONE;
    const uint16_t joiner = state_joiner(state, place);
    if (joiner == STATE_NO_SLOT)
        return RING_LAG_NONE;
    return state_is_lagging(&state->member[joiner]) && can_spare_joiner(state, place)
               ? RING_LAG_BEHIND
               : RING_LAG_RETURNS;
}

bool state_is_copying(const struct state *state, uint32_t place)
{
    return state->chain[place].joined != 0 && state_chain_lag(state, place) != RING_LAG_BEHIND;
}

/* Lag of a disk concerns only the chains that are on disk. */
static bool concerns(const struct state *state, uint32_t place, enum wire_lag_why why)
{
    return why == WIRE_LAG_LINK || ring_class_writes_logs(state_class_of(state, place));
}

static bool goes_on_without_joiner(const struct state *state, uint32_t place, enum wire_lag_why why)
{
    return state->level >= LEVEL_0_6 && concerns(state, place, why) &&
           state_full_up(state, place) >= state_floor(state, place);
}

bool state_lag_bars_join(const struct state *state, uint32_t place, uint16_t slot)
{
    const struct state_member *member = &state->member[slot];
    return state_is_lagging(member) && goes_on_without_joiner(state, place, member->lag);
}

/* ---- what LAG does to one chain (F5, F11) ---- */

enum remedy {
    REMEDY_NONE,
    REMEDY_NEW_EPOCH, /* it is no full member, and the new epoch ends the chain's wait for it */
    REMEDY_DROP,      /* it was an ordinary joiner */
    REMEDY_FOLLOW,    /* it becomes the joiner, in place of any other */
    REMEDY_LEAVE,     /* as if it were down */
    REMEDY_READ_ONLY, /* it leaves a chain that is then below its floor, and stays a holder */
};

/* True if the others of the first `count` replicas are in one rack, and this one is not. */
static bool is_second_rack(const struct state *state, uint32_t place, int position, int count)
{
    const struct ring_replica *replica = state_replicas(state, place);
    const uint16_t rack = state->member[replica[position == 0].member].rack;
    for (int i = 0; i < count; i++)
        if ((state->member[replica[i].member].rack == rack) == (i == position))
            return false;
    return rack != 0; /* members without a rack share none */
}

/* True if a lagging member could not become the joiner: a split takes none, and in a read-only
 * chain the holders go first. */
static bool takes_no_follower(const struct state *state, uint32_t place)
{
    return state_is_halving(state, place) || state_is_read_only(state, place);
}

static enum remedy remedy_above_floor(const struct state *state, uint32_t place, int position)
{
    const struct state_chain *chain = &state->chain[place];
    if (state_floor(state, place) > 1 && is_second_rack(state, place, position, chain->length))
        return REMEDY_NONE;
    if (state->level < LEVEL_0_6) {
        const bool is_changing = chain->joined != 0 || takes_no_follower(state, place) ||
                                 (chain->leaver != 0 && chain->leaver != position + 1);
        return is_changing ? REMEDY_NONE : REMEDY_FOLLOW;
    }
    /* A split takes no joiner, and one that has lagged or is a holder keeps its position. */
    const bool cannot_follow =
        takes_no_follower(state, place) || state_chain_lag(state, place) != RING_LAG_NONE;
    const bool is_surplus = chain->length > state_class_of(state, place)->replicas;
    return cannot_follow || is_surplus ? REMEDY_LEAVE : REMEDY_FOLLOW;
}

/* The chain cannot write without the member. But without it the others can read, and can promote a
 * member that has lagged earlier. If none is ready, a member that is slow but needed must not stop
 * writes again and again. So it goes only for late answers, and only once until it keeps up. */
static enum remedy remedy_at_floor(
    const struct state *state, uint32_t place, int position, enum wire_lag_why why)
{
    const struct state_chain *chain = &state->chain[place];
    const uint16_t slot = state_replicas(state, place)[position].member;
    const bool can_take_it_back =
        state_awaits_former(state, slot) && !takes_no_follower(state, place);
    if (!has_spare_replica(state, state_class_of(state, place)) || !can_take_it_back ||
        (chain->joined != 0 && is_second_rack(state, place, position, chain->length + 1)))
        return REMEDY_NONE;
    const bool has_ready_joiner = state_chain_lag(state, place) == RING_LAG_RETURNS &&
                                  !state_is_lagging(&state->member[state_joiner(state, place)]);
    const bool is_newly_late = why == WIRE_LAG_LINK && !state_is_lagging(&state->member[slot]);
    return has_ready_joiner || is_newly_late ? REMEDY_READ_ONLY : REMEDY_NONE;
}

/*
 * Rule F5 (A lag never costs a chain its floor of copies). A chain takes a member out only if its
 * members need read leases. It keeps two racks if it had two, unless its floor is 1. Below its
 * floor, it is read-only while it has a lagging joiner or holder. Otherwise a false suspicion and
 * one failure could lose a write. Planted bugs: lag_costs_second_copy, lag_costs_second_rack,
 * commits_alone_beside_lagging.
 *
 * An ordinary joiner makes way for the member, since the new chain epoch would restart its copy
 * anyway. A chain that falls below its floor is read-only until a joiner is promoted, or the member
 * is back, down or isolated. That never happens during a split, to a drained member, or while
 * transfers are paused.
 */
static enum remedy remedy_for(
    const struct state *state, uint32_t place, uint16_t slot, enum wire_lag_why why)
{
    const int position = state_position(state, place, slot);
    const bool is_new = !state_is_lagging(&state->member[slot]);
    if (position >= 0) {
        if (!concerns(state, place, why) || !state_needs_read_lease(state, place) ||
            state_full_up(state, place) < state->chain[place].length)
            return REMEDY_NONE;
        return state->chain[place].length > state_floor(state, place)
                   ? remedy_above_floor(state, place, position)
                   : remedy_at_floor(state, place, position, why);
    }
    const bool joins = state_is_joiner(state, place, slot);
    if (joins && can_spare_joiner(state, place)) /* it lags again during its return */
        return is_new ? REMEDY_NEW_EPOCH : REMEDY_NONE;
    if (!goes_on_without_joiner(state, place, why))
        return REMEDY_NONE;
    if (is_new && state_is_former(state, place, slot))
        return REMEDY_NEW_EPOCH;
    return joins && !state_is_read_only(state, place) ? REMEDY_DROP : REMEDY_NONE;
}

bool state_may_lag(const struct state *state, uint32_t place, uint16_t slot, enum wire_lag_why why)
{
    return remedy_for(state, place, slot, why) != REMEDY_NONE;
}

static void move_behind_tail(struct state *state, uint32_t place, int position)
{
    struct state_chain *chain = &state->chain[place];
    struct ring_replica *replica = state_replicas(state, place);
    const struct ring_replica lagging = replica[position];
    TORC_ASSERT(chain->joined == 0 && state_full_up(state, place) == chain->length);
    state_chain_cut(state, place, position);
    replica[chain->length] = lagging;
    chain->joined = 1;
    chain->flags |= STATE_CHAIN_LAGGING;
}

static void apply_remedy(struct state *state, uint32_t place, uint16_t slot, enum remedy remedy)
{
    const int position = state_position(state, place, slot);
    TORC_ASSERT(position < 0 || state_needs_read_lease(state, place)); /* F1 */
    if (remedy == REMEDY_DROP || remedy == REMEDY_FOLLOW)
        state_chain_drop(state, place);
    if (remedy == REMEDY_FOLLOW)
        move_behind_tail(state, place, position);
    if (remedy == REMEDY_LEAVE || remedy == REMEDY_READ_ONLY)
        state_holder_leaves(state, place, position);
    if (remedy == REMEDY_READ_ONLY)
        state->chain[place].flags |= STATE_CHAIN_READ_ONLY;
    TORC_ASSERT(state->chain[place].length >= state_floor(state, place) ||
                state_is_read_only(state, place)); /* F5 */
}

/* ---- commands ---- */

void state_apply_lag(
    struct state *state, const struct command_lag *command, struct state_result *result)
{
    const uint16_t slot = state_slot_if_up(state, command->id);
    if (slot == STATE_NO_SLOT || command->epoch != state->epoch || state_max_lag_ns(state) == 0) {
        state_refuse(result, TORC_STATUS_MISMATCH, "the members or chains have changed meanwhile");
        return;
    }
    /* A return keeps the chain epochs, so that the tails go on where they are. */
    result->ring = command->why == WIRE_LAG_NONE && state_is_lagging(&state->member[slot]);
    for (uint32_t p = 0; command->why != WIRE_LAG_NONE && p < state->places; p++) {
        const enum remedy remedy = remedy_for(state, p, slot, command->why);
        if (remedy == REMEDY_NONE)
            continue;
        const struct state_standing before = state_standing(state, p, slot);
        apply_remedy(state, p, slot, remedy);
        state_assert_departure(state, p, slot, before);
        state_touch(state, p, result);
    }
    if (result->ring)
        state->member[slot].lag = (uint8_t)command->why;
}

void state_apply_max_lag(
    struct state *state, const struct command_max_lag *command, struct state_result *result)
{
    const struct max_lag before = state->max_lag, after = command->max_lag;
    if (state->level < LEVEL_0_5) {
        state_refuse(result, TORC_STATUS_UPGRADE, "max_lag needs level 5: run torc upgrade finish");
        return;
    }
    state->max_lag = after;
    state->had_max_lag |= after.base_us != 0;
    result->changed = after.setting != before.setting;
    result->ring = after.doublings != before.doublings;
    if (command->head.count == COMMAND_BY_OPERATOR && state->level >= LEVEL_0_6) {
        state_policy_command(state, POLICY_MAX_LAG, after.setting);
        result->changed = true;
    }
    /* Members that are in the same chain epoch must agree on the length of a read lease. */
    for (uint32_t p = 0; after.base_us != before.base_us && p < state->places; p++)
        state_touch(state, p, result);
    for (uint16_t i = 0; after.base_us == 0 && i < state->slots; i++)
        state->member[i].lag = WIRE_LAG_NONE;
}
