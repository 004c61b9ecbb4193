/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The quotas of classes and of single chains, and the limit of sessions. These commands change the
 * ring, but no chain epoch: heads bring the numbers into force by entries.
 */
#include "engine/cluster/state_internal.h"

/*
 * The leader raises the quota of class 0 when every worker could hold all its vnodes with it. That
 * does not count what chains have borrowed. So if any has, all keep their present quota as their
 * own, until the leader finds memory for each (Q2).
 */
static void keep_quotas(struct state *state)
{
    const struct ring_class *class = &state->class[0];
    bool has_borrower = false;
    for (uint32_t p = 0; p < class->partitions; p++)
        has_borrower |= state->chain[p].quota > class->kv_blocks;
    for (uint32_t p = 0; p < class->partitions && has_borrower; p++)
        state->chain[p].quota = state_quota(state, p);
}

void state_apply_quota(
    struct state *state, const struct command_quota *command, struct state_result *result)
{
    if (state_live_class(state, command->class_number) == NULL || command->kv_blocks == 0) {
        state_refuse(result, TORC_STATUS_INVALID, "no class has that number, or the quota is 0");
        return;
    }
    struct ring_class *class = &state->class[command->class_number];
    if (class->number == 0 && command->kv_blocks > class->kv_blocks)
        keep_quotas(state);
    result->ring = class->kv_blocks != command->kv_blocks;
    class->kv_blocks = command->kv_blocks;
    /* A witness may have formed the cluster, with a quota that fits only its own memory. */
    if (!state->claimed && state_has_witness(state))
        class->kv_first = class->kv_blocks;
    /* An operator sets the memory of the other classes, in equal shares. */
    for (uint32_t p = 0; p < class->partitions && class->number != 0 && result->ring; p++)
        state->chain[class->first + p].quota = 0;
}

/* Images of a lower level have no room for these numbers. */
static bool has_level(const struct state *state, const void *command, struct state_result *result)
{
    if (state->level < command_level(command))
        state_refuse(result, TORC_STATUS_INVALID, "the cluster's level is too low");
    return result->status == TORC_STATUS_OK;
}

void state_apply_quotas(
    struct state *state, const struct command_quotas *command, struct state_result *result)
{
    if (!has_level(state, command, result))
        return;
    for (size_t i = 0; i < command->head.count; i++) {
        if (state_place_of(state, command->chain[i].partition) == RING_NO_PLACE) {
            state_refuse(result, TORC_STATUS_INVALID, "no partition has that number");
            return;
        }
    }
    for (size_t i = 0; i < command->head.count; i++) {
        const struct command_own_quota *own = &command->chain[i];
        struct state_chain *chain = &state->chain[state_place_of(state, own->partition)];
        const uint8_t flags = (uint8_t)((chain->flags & ~STATE_CHAIN_CAPPED) |
                                        (own->capped != 0 ? STATE_CHAIN_CAPPED : 0));
        result->ring |= chain->quota != own->kv_blocks || chain->flags != flags;
        chain->quota = own->kv_blocks;
        chain->flags = flags;
    }
}

void state_apply_sessions(
    struct state *state, const struct command_sessions *command, struct state_result *result)
{
    if (!has_level(state, command, result))
        return;
    result->ring = state->sessions_max != command->sessions_max;
    state->sessions_max = command->sessions_max;
}
