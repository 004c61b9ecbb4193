/* SPDX-License-Identifier: BSD-3-Clause */
#include "tests/harness/follower.h"

#include <stdlib.h>
#include <string.h>

#include "tests/harness/group.h"
#include "tests/harness/tale.h"
#include "tests/harness/upgrade.h"

#define PATIENCE_NS (20000 * TALE_MS)

static bool take(void *context, const struct torc_event *event)
{
    struct follower *follower = context;
    follower->is_ready |= event->kind == TORC_EVENT_READY;
    follower->gaps += event->kind == TORC_EVENT_GAP;
    follower->end = event->status;
    if (event->kind > TORC_EVENT_MESSAGE)
        return true;
    assert_true(follower->events < FOLLOWER_EVENTS_MAX);
    struct followed *kept = &follower->event[follower->events++];
    *kept = (struct followed){.kind = event->kind,
        .type = event->type,
        .version = event->version,
        .at_ns = world_now_ns(follower->caller->world),
        .value_bytes = event->has_value ? (int64_t)event->value.bytes : -1,
        .value_hash = ring_hash_in(0, event->value.data, event->value.bytes)};
    assert_true(event->key.bytes < sizeof kept->key);
    memcpy(kept->key, event->key.data, event->key.bytes);
    return follower->events != follower->stops_at;
}

static void step(void *context, struct torc_burst *burst)
{
    struct follower *follower = context;
    client_core_step(follower->caller->core, burst);
    const uint64_t wake_ns =
        follower->watch != NULL ? client_watch_step(follower->watch) : UINT64_MAX;
    burst->wake_ns = wake_ns < burst->wake_ns ? wake_ns : burst->wake_ns;
}

static void run_until(struct follower *follower, bool (*holds)(struct world *, void *), void *what)
{
    struct caller *caller = follower->caller;
    world_client(caller->world, caller->client, step, follower);
    assert_true(world_run_until(caller->world, holds, what, PATIENCE_NS));
}

static bool has_begun(struct world *world, void *context)
{
    const struct follower *follower = context;
    (void)world;
    return follower->is_ready || follower->end != TORC_STATUS_OK;
}

void follower_begin(struct follower *follower)
{
    struct client_core *core = follower->caller->core;
    follower->is_ready = false;
    follower->wanted.cursor = follower->cursor;
    follower->watch = calloc(1, client_watch_bytes(core, &follower->wanted));
    assert_int_equal(
        client_watch_init(follower->watch, core, &follower->wanted, take, follower), 0);
    world_client(follower->caller->world, follower->caller->client, step, follower);
}

void follower_resume(struct follower *follower)
{
    follower_begin(follower);
    run_until(follower, has_begun, follower);
}

struct follower *follower_create(struct caller *caller, const char *key, uint32_t flags)
{
    struct follower *follower = calloc(1, sizeof *follower);
    follower->caller = caller;
    follower->wanted = (struct torc_watch){.key = caller_text(key), .flags = flags};
    follower_resume(follower);
    return follower;
}

static bool has_no_call(struct world *world, void *context)
{
    (void)world;
    return ((const struct client_watch *)context)->calls_busy == 0;
}

void follower_stop(struct follower *follower)
{
    assert_true(client_watch_cursor(follower->watch, follower->cursor, sizeof follower->cursor) <
                sizeof follower->cursor);
    client_watch_end(follower->watch, TORC_STATUS_OK);
    run_until(follower, has_no_call, follower->watch);
    free(follower->watch);
    follower->watch = NULL;
}

void follower_destroy(struct follower *follower)
{
    caller_destroy(follower->caller);
    free(follower->watch);
    free(follower);
}

struct awaited {
    const struct follower *follower;
    unsigned events, gaps;
};

static bool has_events(struct world *world, void *context)
{
    const struct awaited *awaited = context;
    const struct follower *follower = awaited->follower;
    (void)world;
    return follower->events >= awaited->events || follower->gaps != awaited->gaps ||
           follower->end != TORC_STATUS_OK;
}

void follower_await(struct follower *follower, unsigned events)
{
    run_until(follower, has_events, &(struct awaited){follower, events, follower->gaps});
}

enum torc_status follower_feed(struct world *world, bool is_on)
{
    const struct ring_bucket bucket = {.name = RING_BUCKET_FIRST_NAME, .feed = is_on};
    struct wire_admin word = {
        .verb = WIRE_VERB_BUCKET, .first = WIRE_BUCKET_CHANGE, .last = WIRE_BUCKET_FEED};
    memcpy(word.bucket, &bucket, sizeof bucket);
    const struct wire_answer answer = operator_ask(world, &word);
    world_run(world, 200 * TALE_MS);
    return (enum torc_status)answer.status;
}
