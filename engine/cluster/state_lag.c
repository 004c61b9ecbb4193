/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A member that lags becomes the joiner of its chains, so that writes no longer wait for it
 * (docs/internals/lag.md). When the leader lets it return, it is promoted like any other joiner.
 */
#include "engine/cluster/state_internal.h"

/* The full members that a chain needs while it leaves a lagging member behind. */
static unsigned copies_needed(const struct state *state, uint32_t place)
{
    const unsigned min_members = state_class_of(state, place)->min_members;
    return min_members > 2 ? min_members : 2;
}

/* True if the chain's joiner has lagged, and the chain can take writes without it. */
static bool can_spare_joiner(const struct state *state, uint32_t place)
{
    return (state->chain[place].flags & STATE_CHAIN_LAGGING) != 0 &&
           state_full_up(state, place) >= copies_needed(state, place);
}

enum ring_lag state_chain_lag(const struct state *state, uint32_t place)
{
    const uint16_t joiner = state_joiner(state, place);
    if (joiner == STATE_NO_SLOT || (state->chain[place].flags & STATE_CHAIN_LAGGING) == 0)
        return RING_LAG_NONE;
    return state_is_lagging(&state->member[joiner]) && can_spare_joiner(state, place)
               ? RING_LAG_BEHIND
               : RING_LAG_RETURNS;
}

/* True if all other full members are in one rack, and this one is not. */
static bool is_second_rack(const struct state *state, uint32_t place, int position)
{
    const struct ring_replica *replica = state_replicas(state, place);
    const uint16_t rack = state->member[replica[position == 0].member].rack;
    for (int i = 0; i < state->chain[place].length; i++)
        if ((state->member[replica[i].member].rack == rack) == (i == position))
            return false;
    return rack != 0; /* members without a rack share none */
}

bool state_may_lag(const struct state *state, uint32_t place, uint16_t slot, enum wire_lag_why why)
{
    const struct state_chain *chain = &state->chain[place];
    const struct ring_class *class = state_class_of(state, place);
    if (state_is_joiner(state, place, slot)) /* it lags again during its return */
        return !state_is_lagging(&state->member[slot]) && can_spare_joiner(state, place);
    const int position = state_position(state, place, slot);
    if (position < 0 || (why != WIRE_LAG_LINK && !ring_class_writes_logs(class)))
        return false;
    const bool is_changing = chain->joined != 0 || state_is_read_only(state, place) ||
                             state_is_halving(state, place) ||
                             (chain->leaver != 0 && chain->leaver != position + 1);
    return !is_changing && state_full_up(state, place) > copies_needed(state, place) &&
           !is_second_rack(state, place, position);
}

static void move_behind_tail(struct state *state, uint32_t place, int position)
{
    struct state_chain *chain = &state->chain[place];
    struct ring_replica *replica = state_replicas(state, place);
    const struct ring_replica lagging = replica[position];
    TORC_ASSERT(chain->joined == 0 && state_full_up(state, place) == chain->length);
    chain->length--;
    for (int i = position; i < chain->length; i++)
        replica[i] = replica[i + 1];
    replica[chain->length] = lagging;
    chain->joined = 1;
    chain->leaver = 0;
    chain->flags |= STATE_CHAIN_LAGGING;
}

void state_apply_lag(
    struct state *state, const struct command_lag *command, struct state_result *result)
{
    const uint16_t slot = state_slot(state, command->id);
    if (slot == STATE_NO_SLOT || state->member[slot].state != STATE_UP ||
        command->epoch != state->epoch || state_max_lag_ns(state) == 0) {
        state_refuse(result, TORC_STATUS_MISMATCH, "the members or chains have changed meanwhile");
        return;
    }
    /* A return keeps the chain epochs, so that the tails go on where they are. */
    result->ring = command->why == WIRE_LAG_NONE && state_is_lagging(&state->member[slot]);
    for (uint32_t p = 0; command->why != WIRE_LAG_NONE && p < state->places; p++) {
        if (!state_may_lag(state, p, slot, command->why))
            continue;
        if (!state_is_joiner(state, p, slot))
            move_behind_tail(state, p, state_position(state, p, slot));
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
