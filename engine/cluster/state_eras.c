/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The eras of versions (V1 and V2 in docs/internals/recovery.md).
 */
#include "engine/base/mutant.h"
#include "engine/cluster/state_internal.h"
#include "engine/wire/eras.h"

void state_apply_era(
    struct state *state, const struct command_era *command, struct state_result *result)
{
    result->changed = state->level >= LEVEL_0_3 && command->reached > state->eras.reached;
    if (result->changed)
        state->eras.reached = (uint32_t)command->reached;
}

bool state_begin_era(struct state *state, uint32_t skipped)
{
    if (state->level < LEVEL_0_3 || MUTANT(loss_keeps_era))
        return false;
    /* A partition may have entered the next era without a report. */
    const uint32_t unused = state->eras.reached + 2 + skipped;
    TORC_ASSERT(unused > state->eras.lowest);
    state->eras.lowest = state->eras.reached = unused < WIRE_ERA_MAX ? unused : WIRE_ERA_MAX;
    return true;
}
