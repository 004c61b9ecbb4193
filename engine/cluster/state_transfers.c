/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Limits that operators set on transfers. They change no chain, so the epoch stays.
 */
#include <string.h>

#include "engine/cluster/state_internal.h"
#include "engine/wire/level.h"

static_assert((uint16_t)(WIRE_TRANSFERS_AUTO + 1) == STATE_TRANSFERS_AUTO, "encoded like a number");

static uint64_t encoded(uint64_t value)
{
    return value == WIRE_TRANSFERS_DEFAULT ? 0 : value + 1;
}

static const char *limits_fault(
    const struct state *state, const struct wire_transfer_limits *wanted)
{
    const bool is_auto = wanted->per_node == WIRE_TRANSFERS_AUTO;
    if (is_auto && state->level < LEVEL_0_4)
        return "--per-node auto needs level 4: run torc upgrade finish, or give a number";
    if (encoded(wanted->count) > WIRE_TRANSFERS_MAX + 1 ||
        (!is_auto && encoded(wanted->per_node) > WIRE_TRANSFERS_MAX + 1))
        return "at most 1024 transfers can run at a time";
    if (wanted->bandwidth != 0 && wanted->bandwidth < WIRE_TRANSFERS_BANDWIDTH_MIN)
        return "the bandwidth must be at least 64KiB a second; 0 pauses transfers";
    return NULL;
}

/* Ends a pause, and a limit of 0, which pauses too. */
static void resume(struct state_transfers *limits)
{
    limits->paused = 0;
    limits->count = limits->count == encoded(0) ? 0 : limits->count;
    limits->per_node = limits->per_node == encoded(0) ? 0 : limits->per_node;
    limits->bandwidth = limits->bandwidth == encoded(0) ? 0 : limits->bandwidth;
}

void state_apply_transfers(
    struct state *state, const struct command_transfers *command, struct state_result *result)
{
    const struct wire_transfer_limits wanted = command->limits;
    struct state_transfers limits = state->transfers;
    const char *fault = limits_fault(state, &wanted);
    if (fault != NULL) {
        state_refuse(result, TORC_STATUS_INVALID, "%s", fault);
        return;
    }
    if ((wanted.fields & WIRE_TRANSFERS_RESUME) != 0)
        resume(&limits);
    if ((wanted.fields & WIRE_TRANSFERS_PAUSE) != 0)
        limits.paused = 1;
    if ((wanted.fields & WIRE_TRANSFERS_COUNT) != 0)
        limits.count = (uint16_t)encoded(wanted.count);
    if ((wanted.fields & WIRE_TRANSFERS_PER_NODE) != 0)
        limits.per_node = (uint16_t)encoded(wanted.per_node);
    if ((wanted.fields & WIRE_TRANSFERS_BANDWIDTH) != 0)
        limits.bandwidth = encoded(wanted.bandwidth);
    result->changed = memcmp(&limits, &state->transfers, sizeof limits) != 0;
    state->transfers = limits;
}

bool state_transfers_paused(const struct state *state)
{
    const struct state_transfers *limits = &state->transfers;
    return limits->paused != 0 || limits->count == encoded(0) || limits->per_node == encoded(0) ||
           limits->bandwidth == encoded(0);
}
