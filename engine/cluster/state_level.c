/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Raises the cluster's level (engine/wire/level.h).
 */
#include "engine/base/mutant.h"
#include "engine/cluster/state_internal.h"

/*
 * U4: every chain that serves gets a new epoch. Members drop frames of another chain epoch, so no
 * entry of the new level reaches a member that has not applied this command and locked its data
 * directory. A chain that waits gets a new epoch when it continues.
 */
static void fence_chains(struct state *state, struct state_result *result)
{
    for (uint32_t p = 0; p < state->places; p++) {
        if (state->chain[p].length == 0 || state_halted(state, p))
            continue;
        if (!MUTANT(level_keeps_epochs))
            state_touch(state, p, result);
        TORC_ASSERT(state->chain[p].epoch > state->epoch);
    }
}

void state_apply_level(
    struct state *state, const struct command_raise *command, struct state_result *result)
{
    if (command->level <= state->level)
        return;
    state->level = command->level;
    result->ring = true;
    fence_chains(state, result);
}
