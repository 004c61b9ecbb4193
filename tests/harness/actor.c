/* SPDX-License-Identifier: BSD-3-Clause */
#include "tests/harness/actor.h"

#include <stdlib.h>
#include <string.h>

#include "tests/harness/group.h"

static void step(void *context, struct torc_burst *burst)
{
    struct actor *actor = context;
    client_acts_step(&actor->acts, burst->now_ns);
    client_core_step(actor->caller->core, burst);
    if (client_acts_wake_ns(&actor->acts) < burst->wake_ns)
        burst->wake_ns = client_acts_wake_ns(&actor->acts);
}

static void ignore(void *context, struct torc_burst *burst)
{
    (void)context;
    (void)burst;
}

struct actor *actor_create(struct world *world, unsigned client, uint16_t account)
{
    struct actor *actor = calloc(1, sizeof *actor);
    actor->caller = caller_create(world, client, account);
    client_acts_init(&actor->acts, actor->caller->core, (struct client_memory){malloc, free});
    return actor;
}

void actor_destroy(struct actor *actor)
{
    world_client(actor->caller->world, actor->caller->client, ignore, NULL);
    client_acts_forget(&actor->acts);
    caller_destroy(actor->caller);
    free(actor);
}

static uint64_t deadline_of(const struct actor *actor)
{
    return world_now_ns(actor->caller->world) + actor->caller->timeout_ns;
}

static void done(void *context, const struct torc_acted *acted)
{
    struct actor *actor = context;
    assert_false(actor->has_ended);
    if (acted->outcome == TORC_OUTCOME_UNKNOWN && actor->settles) {
        actor->settles = false;
        assert_int_equal(client_acts_settle(&actor->acts, deadline_of(actor)), 0);
        return;
    }
    actor->has_ended = true;
    actor->took_ns += world_now_ns(actor->caller->world);
    actor->acted = *acted;
    actor->acted.done = actor->done;
    memset(actor->value, 0, sizeof actor->value);
    for (size_t i = 0; i < acted->count && i < ACTOR_RESULTS_MAX; i++) {
        const struct torc_bytes value = acted->done[i].value;
        const size_t most = sizeof actor->value[i] - 1;
        actor->done[i] = acted->done[i];
        actor->done[i].value.data = actor->done[i].elements.data = NULL;
        if (value.bytes != 0)
            memcpy(actor->value[i], value.data, value.bytes < most ? value.bytes : most);
    }
}

static void prepare(struct actor *actor)
{
    actor->has_ended = false;
    actor->took_ns = -world_now_ns(actor->caller->world);
    world_client(actor->caller->world, actor->caller->client, step, actor);
}

void actor_begin(struct actor *actor, struct client_list_call call)
{
    prepare(actor);
    call.deadline_ns = deadline_of(actor);
    call.done = done;
    call.context = actor;
    assert_int_equal(client_acts_submit(&actor->acts, &call), 0);
}

void actor_begin_list(struct actor *actor, const struct torc_action *action, size_t count)
{
    actor_begin(actor, (struct client_list_call){.list = {.action = action, .count = count}});
}

static bool has_ended(struct world *world, void *context)
{
    (void)world;
    return ((const struct actor *)context)->has_ended;
}

enum torc_status actor_await(struct actor *actor)
{
    const struct caller *caller = actor->caller;
    assert_true(world_run_until(caller->world, has_ended, actor, 3 * caller->timeout_ns));
    return actor->acted.status;
}

enum torc_status actor_list(struct actor *actor, const struct torc_action *action, size_t count)
{
    actor_begin_list(actor, action, count);
    return actor_await(actor);
}

enum torc_status actor_end(struct actor *actor, struct client_ending_call call)
{
    prepare(actor);
    call.deadline_ns = deadline_of(actor);
    call.done = done;
    call.context = actor;
    assert_int_equal(client_acts_end(&actor->acts, &call), 0);
    return actor_await(actor);
}
