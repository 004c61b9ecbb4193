/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/cluster/phase.h"

#include "engine/base/assert.h"

enum state_phase state_phase(const struct state *state, uint32_t place)
{
    for (int i = 0; i < state->chain[place].length; i++)
        if (state_serves(state, place, i))
            return state_is_read_only(state, place) ? STATE_PHASE_READ_ONLY : STATE_PHASE_WRITABLE;
    if (state_holders_of(state, place) > 0)
        return state_is_resumable(state, place) ? STATE_PHASE_RESUMING : STATE_PHASE_ABSENT;
    return state_is_retired(state, place) ? STATE_PHASE_RETIRED : STATE_PHASE_LOST;
}

enum state_role state_role(const struct state *state, uint32_t place, uint16_t slot)
{
    const int position = state_position(state, place, slot);
    if (position >= 0)
        return state_serves(state, place, position) ? STATE_ROLE_SERVING : STATE_ROLE_SILENT;
    if (state_is_former(state, place, slot))
        return state_is_joiner(state, place, slot) ? STATE_ROLE_REJOINER : STATE_ROLE_FORMER;
    return state_is_joiner(state, place, slot) ? STATE_ROLE_JOINER : STATE_ROLE_NONE;
}

bool state_awaits_data(const struct state *state, uint32_t place)
{
    switch (state_phase(state, place)) {
    case STATE_PHASE_LOST:
        return !state_may_restart(state, place);
    case STATE_PHASE_ABSENT:
    case STATE_PHASE_RESUMING:
        return true;
    default:
        return false;
    }
}

bool state_is_steady(const struct state *state, uint32_t place)
{
    return !state_is_changing(state, place) &&
           state_full_up(state, place) == state->chain[place].length;
}

bool state_lacks_copies(const struct state *state, uint32_t place)
{
    const unsigned serving = state_full_up(state, place);
    return serving > 0 && serving < state_floor(state, place) &&
           serving < state_class_of(state, place)->replicas;
}

bool state_lacks_lag_copies(const struct state *state, uint32_t place)
{
    return state_full_up(state, place) >= state_class_of(state, place)->min_members &&
           !state_has_enough_members(state, place);
}

/* ---- transitions ---- */

#define PHASE(name) (1u << STATE_PHASE_##name)
#define ROLE(name)  (1u << STATE_ROLE_##name)

enum {
    SERVED = PHASE(READ_ONLY) | PHASE(WRITABLE),
    UNSERVED = PHASE(LOST) | PHASE(ABSENT) | PHASE(RESUMING),
    HELD = SERVED | PHASE(ABSENT) | PHASE(RESUMING),
    OUTSIDE = ROLE(NONE) | ROLE(FORMER),
    JOINING = ROLE(JOINER) | ROLE(REJOINER),
    FULL = ROLE(SILENT) | ROLE(SERVING),
};

/* For each step that changes a chain's members: the phases before and after it, and likewise the
 * roles of the member that it names. */
static const struct transition {
    uint8_t phases, next_phases, roles, next_roles;
} transitions[] = {
    [COMMAND_JOIN] = {HELD, HELD, OUTSIDE, JOINING},
    [COMMAND_PROMOTE] = {HELD, SERVED, JOINING, ROLE(SERVING)},
    [COMMAND_DROP] = {HELD, HELD, JOINING, OUTSIDE},
    [COMMAND_LEAVE] = {SERVED, SERVED, FULL, ROLE(NONE)},
    [COMMAND_TRICKLE] = {SERVED, HELD, FULL | JOINING, FULL | JOINING | ROLE(FORMER)},
    [COMMAND_STRIKE] = {HELD, SERVED | UNSERVED, ROLE(FORMER) | ROLE(REJOINER) | ROLE(SILENT),
        ROLE(NONE)},
    [COMMAND_AHEAD] = {SERVED | UNSERVED, SERVED | UNSERVED, OUTSIDE | JOINING | FULL,
        OUTSIDE | FULL},
    [COMMAND_RESUME] = {UNSERVED, SERVED, OUTSIDE | ROLE(SILENT), ROLE(SERVING)},
    [COMMAND_RESUME_TRUSTED] = {UNSERVED, SERVED, OUTSIDE | ROLE(SILENT), ROLE(SERVING)},
    [COMMAND_RELIEVE] = {PHASE(READ_ONLY), PHASE(READ_ONLY), ROLE(FORMER), ROLE(SERVING)},
    [COMMAND_COPY_FOUND] = {UNSERVED, PHASE(LOST), OUTSIDE | JOINING | ROLE(SILENT), ROLE(NONE)},
    [COMMAND_GIVE_UP] = {UNSERVED, PHASE(LOST), OUTSIDE | JOINING | ROLE(SILENT), ROLE(NONE)},
    [COMMAND_REVIVE] = {PHASE(LOST), SERVED, ROLE(NONE), ROLE(SERVING)},
    [COMMAND_RESTART] = {PHASE(LOST), SERVED, ROLE(NONE), ROLE(SERVING)},
};

struct state_standing state_standing(const struct state *state, uint32_t place, uint16_t slot)
{
    return (struct state_standing){state_phase(state, place), state_role(state, place, slot)};
}

void state_assert_step(
    const struct state *state, const struct command_step *step, struct state_standing before)
{
    TORC_ASSERT(step->type < sizeof transitions / sizeof *transitions);
    const struct transition *allowed = &transitions[step->type];
    const struct state_standing after = state_standing(state, step->partition, step->slot);
    TORC_ASSERT((allowed->phases >> before.phase & 1) != 0);
    TORC_ASSERT((allowed->next_phases >> after.phase & 1) != 0);
    TORC_ASSERT((allowed->roles >> before.role & 1) != 0);
    TORC_ASSERT((allowed->next_roles >> after.role & 1) != 0);
}

/* Only a step makes a member a holder, or lets a chain do more than before. */
void state_assert_departure(
    const struct state *state, uint32_t place, uint16_t slot, struct state_standing before)
{
    const struct state_standing after = state_standing(state, place, slot);
    TORC_ASSERT(after.phase <= before.phase && after.role <= before.role);
    /* A chain loses its last holder only with that member's copy. */
    TORC_ASSERT(after.phase > STATE_PHASE_LOST || before.phase <= STATE_PHASE_LOST ||
                before.role >= STATE_ROLE_FORMER);
}
