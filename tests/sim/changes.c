/* SPDX-License-Identifier: BSD-3-Clause */
#include "tests/sim/changes.h"

#include "tests/harness/story.h"

void changes_tell_chain(FILE *out, const struct state *state, uint32_t place)
{
    const struct state_chain *chain = &state->chain[place];
    const uint32_t known = state_name_of(state, place);
    char name[STORY_NAME_BYTES];
    fprintf(out, "p%s", story_partition((uint16_t)(known >> 16), (uint16_t)known, name));
    for (unsigned i = 0; i < chain->length + chain->joined; i++)
        fprintf(out, " %u%s%s%s", state->member[state_replicas(state, place)[i].member].id,
            (chain->restarted >> i & 1) != 0 ? "(restarted)" : "",
            i + 1 == chain->leaver ? "(leaves)" : "", i == chain->length ? "(joins)" : "");
    fputs(chain->length == 0 ? " empty " : " ", out);
    if (state_is_read_only(state, place))
        fputs("read-only ", out);
    for (unsigned i = 0; i < chain->former.count; i++)
        fprintf(out, "%u(holds) ", state->member[chain->former.slot[i]].id);
}

static void tell_member(FILE *out, const struct state_member *was, const struct state_member *now)
{
    static const char *const states[] = {"removed", "down", "up"};
    if (now->state == was->state && now->flags == was->flags && now->lag == was->lag &&
        now->incarnation == was->incarnation)
        return;
    fprintf(out, "| member %u %s%s%s ", now->state != STATE_FREE ? now->id : was->id,
        states[now->state], (now->flags & STATE_DRAINING) != 0 ? " draining" : "",
        (now->flags & STATE_ISOLATED) != 0 ? " isolated" : "");
    if (state_is_isolated(now))
        fprintf(out, "for reason %u ", now->why);
    if (state_is_lagging(now))
        fprintf(out, "lags for reason %u ", now->lag);
}

void changes_tell(FILE *out, uint64_t at_us, uint8_t command, const struct changes_before *before,
    const struct state *state)
{
    fprintf(out, "[%6llu] == command %u, epoch %llu ", (unsigned long long)at_us, command,
        (unsigned long long)state->epoch);
    for (uint16_t i = 0; i < state->classes && command == COMMAND_QUOTA; i++)
        fprintf(out, "| quota %u ", state_class(state, i)->kv_blocks);
    if (command == COMMAND_DIVIDE)
        fprintf(out, "| goal %u, phase %u ", state->division.goal, state->division.phase);
    for (uint16_t i = 0; i < state->slots; i++)
        tell_member(out, &before->member[i], &state->member[i]);
    for (uint32_t p = 0; p < state->places; p++) {
        if (state->chain[p].epoch == before->chain[p].epoch &&
            state->chain[p].leaver == before->chain[p].leaver)
            continue;
        fputs("| ", out);
        changes_tell_chain(out, state, p);
    }
    fputc('\n', out);
}
