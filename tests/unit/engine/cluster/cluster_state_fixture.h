/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A cluster state on the heap, and commands by hand or by chance.
 */
#ifndef CLUSTER_CLUSTER_STATE_FIXTURE_H
#define CLUSTER_CLUSTER_STATE_FIXTURE_H

#include <stdio.h>

#include "engine/base/prng.h"
#include "engine/cluster/state.h"
#include "tests/harness/memory_fixture.h"

#define STATES_MEMBERS 12u

struct states {
    struct state state;
    struct state_result result;
    void *memory;
};

static inline void states_begin(struct states *states, uint32_t partitions, uint16_t replicas)
{
    struct arena counting = memory_counting();
    state_create(&states->state, &counting, partitions, replicas, STATES_MEMBERS);
    struct arena arena = memory_counted(counting);
    state_create(&states->state, &arena, partitions, replicas, STATES_MEMBERS);
    assert_int_equal(arena.used, counting.used);
    states->memory = arena.base;
}

static inline void states_end(struct states *states)
{
    free(states->memory);
}

static inline struct state_result *states_apply(
    struct states *states, const void *command, size_t bytes)
{
    state_apply(&states->state, command, bytes, &states->result);
    assert_true(state_sound(&states->state));
    return &states->result;
}

/* ---- commands ---- */

static inline uint16_t command_form_of(
    void *out, uint32_t partitions, uint16_t replicas, uint8_t on_loss)
{
    uint16_t bytes = command_start(out, COMMAND_FORM, 0);
    struct command_form *form = out;
    form->cluster = 0x7052c;
    form->config_hash = 77;
    form->partitions = partitions;
    form->replicas = replicas;
    form->members_max = STATES_MEMBERS;
    form->hash = TORC_HASH_XXH3;
    form->claim = TORC_CLAIM_SPREAD;
    form->on_loss = on_loss;
    form->min_members = 1;
    form->session_window = 64;
    form->sessions = 16;
    form->window = 256;
    form->kv_blocks = 1000;
    return bytes;
}

static inline uint16_t command_add_of(void *out, uint32_t id)
{
    uint16_t bytes = command_start(out, COMMAND_ADD, 0);
    struct command_add *add = out;
    add->id = id;
    add->capacity = 1;
    add->ip = 0x0a000000u + id;
    add->port = 7000;
    add->workers = 2;
    (void)snprintf(add->name, sizeof add->name, "n%u", id);
    return bytes;
}

/* As its `life`th incarnation. */
static inline uint16_t command_up_of(void *out, uint32_t id, unsigned life)
{
    uint16_t bytes = command_start(out, COMMAND_UP, 0);
    struct command_up *up = out;
    up->id = id;
    up->workers = 2;
    up->incarnation = id * 1000u + life;
    up->disk = id;
    up->lease = (uint16_t)(10 * life);
    return bytes;
}

/* Two members at addresses that they may have, or that may be another's. */
static inline uint16_t command_move_of(void *out, uint32_t id, uint32_t where)
{
    uint16_t bytes = command_start(out, COMMAND_MOVE, 2);
    struct command_move *move = out;
    for (uint32_t i = 0; i < 2; i++)
        move->place[i] =
            (struct command_address){.id = id + i, .ip = 0x0a000000u + where + i, .port = 7000};
    return bytes;
}

static inline uint16_t command_down_of(void *out, uint32_t id, unsigned life)
{
    uint16_t bytes = command_start(out, COMMAND_DOWN, 1);
    struct command_down *down = out;
    down->member[0].id = id;
    down->member[0].incarnation = id * 1000u + life;
    return bytes;
}

static inline uint16_t command_sever_of(void *out, uint32_t id, unsigned life, bool on)
{
    uint16_t bytes = command_start(out, COMMAND_ISOLATE, 0);
    struct command_isolate *sever = out;
    sever->id = id;
    sever->on = on;
    sever->incarnation = id * 1000u + life;
    return bytes;
}

/* In memory, and waiting where its data is lost. */
static inline uint16_t command_class_of(
    void *out, uint16_t number, uint32_t partitions, uint8_t replicas)
{
    uint16_t bytes = command_start(out, COMMAND_CLASS, 0);
    struct command_class *class = out;
    class->number = number;
    class->partitions = partitions;
    class->replicas = replicas;
    class->hash = TORC_HASH_SHA1;
    class->kv_blocks = 500;
    class->on_loss = COMMAND_LOSS_WAIT;
    class->min_members = 1;
    (void)snprintf(class->service, sizeof class->service, "kv");
    return bytes;
}

static inline uint16_t command_step_of(
    void *out, const struct state *state, uint8_t type, uint32_t partition, uint16_t slot)
{
    uint16_t bytes = command_start(out, COMMAND_STEPS, 1);
    struct command_steps *steps = out;
    steps->epoch = state->epoch;
    steps->step[0].type = type;
    steps->step[0].partition = (uint16_t)partition;
    steps->step[0].slot = slot;
    steps->step[0].behind = (uint32_t)(state->epoch - state->chain[partition].epoch);
    return bytes;
}

static inline struct state_result *states_form(
    struct states *states, uint32_t partitions, uint16_t replicas, uint8_t on_loss)
{
    uint8_t command[COMMAND_BYTES];
    return states_apply(states, command, command_form_of(command, partitions, replicas, on_loss));
}
static inline struct state_result *states_add(struct states *states, uint32_t id)
{
    uint8_t command[COMMAND_BYTES];
    return states_apply(states, command, command_add_of(command, id));
}
static inline struct state_result *states_up(struct states *states, uint32_t id, unsigned life)
{
    uint8_t command[COMMAND_BYTES];
    return states_apply(states, command, command_up_of(command, id, life));
}
static inline struct state_result *states_down(struct states *states, uint32_t id, unsigned life)
{
    uint8_t command[COMMAND_BYTES];
    return states_apply(states, command, command_down_of(command, id, life));
}
static inline struct state_result *states_sever(
    struct states *states, uint32_t id, unsigned life, bool on)
{
    uint8_t command[COMMAND_BYTES];
    return states_apply(states, command, command_sever_of(command, id, life, on));
}
static inline struct state_result *states_step(
    struct states *states, uint8_t type, uint32_t partition, uint16_t slot)
{
    uint8_t command[COMMAND_BYTES];
    return states_apply(
        states, command, command_step_of(command, &states->state, type, partition, slot));
}
static inline struct state_result *states_member(
    struct states *states, enum command_type type, uint32_t id, uint32_t on)
{
    uint8_t command[COMMAND_BYTES];
    uint16_t bytes = command_start(command, type, 0);
    ((struct command_member *)command)->id = id;
    ((struct command_member *)command)->on = on;
    return states_apply(states, command, bytes);
}
static inline struct state_result *states_claim(struct states *states)
{
    uint8_t command[COMMAND_BYTES];
    return states_apply(states, command, command_start(command, COMMAND_CLAIM, 0));
}
static inline struct state_result *states_reset_of(
    struct states *states, uint32_t first, uint32_t last, uint64_t epoch)
{
    uint8_t command[COMMAND_BYTES];
    uint16_t bytes = command_start(command, COMMAND_RESET, 0);
    ((struct command_reset *)command)->first = first;
    ((struct command_reset *)command)->last = last;
    ((struct command_reset *)command)->epoch = epoch;
    return states_apply(states, command, bytes);
}
static inline struct state_result *states_reset(
    struct states *states, uint32_t first, uint32_t last)
{
    return states_reset_of(states, first, last, UINT64_MAX);
}

/* A cluster of members 1..members, all up in their first life, its chains claimed. */
static inline void states_go(struct states *states, uint32_t partitions, uint16_t replicas,
    uint32_t members, uint8_t on_loss)
{
    assert_true(states_form(states, partitions, replicas, on_loss)->changed);
    for (uint32_t id = 1; id <= members; id++) {
        assert_true(states_add(states, id)->ring);
        assert_true(states_up(states, id, 1)->ring);
    }
    assert_true(states_claim(states)->ring);
}
static inline void states_serve(struct states *states, uint32_t partitions, uint16_t replicas,
    uint32_t members, uint8_t on_loss)
{
    states_begin(states, partitions, replicas);
    states_go(states, partitions, replicas, members, on_loss);
}

#endif
