/* SPDX-License-Identifier: BSD-3-Clause
 *
 * C8: a read that waits gets a hint, and a lost hint costs only time.
 */
#include "engine/node/internal.h"
#include "engine/store/watch/watches.h"
#include "tests/harness/caller.h"
#include "tests/harness/divide.h"
#include "tests/harness/group.h"
#include "tests/harness/trips.h"

#define MS TALE_MS

static struct world *world;
static struct caller *writer, *waiter;

static void start(void)
{
    world = divide_world((struct world_config){.lease_ns = 200 * MS});
    writer = caller_create(world, 1, 0);
    waiter = caller_create(world, 2, 0);
}

static void finish(void)
{
    world_destroy(world);
    caller_destroy(writer);
    caller_destroy(waiter);
}

static void begin_wait(const char *key, uint64_t version)
{
    static uint64_t known;
    known = version;
    caller_begin(waiter, (struct client_call){.operation = WIRE_OP_WAIT,
                             .key = key,
                             .key_bytes = (uint16_t)caller_text(key).bytes,
                             .value = &known,
                             .value_bytes = sizeof known});
    world_run(world, 10 * MS);
}

static uint64_t put(const char *key)
{
    assert_int_equal(caller_plain(writer, WIRE_OP_PUT, key, "v"), TORC_STATUS_OK);
    return writer->result.version;
}

static void ends_at_once(enum torc_status status)
{
    world_run(world, MS / 10);
    assert_true(waiter->has_ended);
    assert_int_equal(waiter->result.outcome, TORC_DONE);
    assert_int_equal(waiter->result.status, status);
}

static unsigned waiters_of_tail(void)
{
    return world_node(world, divide_member(world, 0, 2))
        ->worker[0]
        ->vnodes.machine->watches->waiters.used;
}

static void a_wait_ends_when_its_key_changes(void **state)
{
    (void)state;
    uint64_t version = 0;
    start();
    for (unsigned i = 0; i < 2; i++) { /* the second put fits in place */
        begin_wait("k", version);
        put("other");
        assert_false(waiter->has_ended);
        version = put("k");
        ends_at_once(TORC_STATUS_OK);
        assert_int_equal(waiter->result.version, version);
    }
    begin_wait("k", version - 1);
    ends_at_once(TORC_STATUS_OK);
    begin_wait("k", version);
    assert_int_equal(caller_plain(writer, WIRE_OP_DELETE, "k", ""), TORC_STATUS_OK);
    ends_at_once(TORC_STATUS_NOT_FOUND);
    finish();
}

static void a_wait_in_vain_has_one_waiter_and_leaves_none(void **state)
{
    (void)state;
    start();
    begin_wait("k", 0);
    for (unsigned i = 0; i < 25; i++) {
        assert_int_equal(waiters_of_tail(), 1);
        world_run(world, 100 * MS);
    }
    assert_int_equal(caller_await(waiter), TORC_STATUS_BUSY);
    world_run(world, 1000 * MS);
    assert_int_equal(waiters_of_tail(), 0);
    finish();
}

static void a_lost_hint_costs_only_time(void **state)
{
    (void)state;
    struct tale_loss loss = {.to = TALE_CLIENT(2), .type = WIRE_FRAME_REPLY, .count = 1};
    start();
    begin_wait("k", 0);
    world_lose_if(world, tale_lose, &loss);
    put("k");
    world_run(world, 400 * MS);
    assert_false(waiter->has_ended);
    world_run(world, 300 * MS);
    ends_at_once(TORC_STATUS_OK);
    finish();
}

static void a_wait_outlasts_a_failure_and_a_division(void **state)
{
    (void)state;
    char key[16];
    divide_key(true, 0, key);
    start();
    waiter->timeout_ns = 20000 * MS;
    begin_wait(key, 0);
    divide_to(world, 2);
    world_kill(world, divide_member(world, 1, 2));
    const uint64_t version = put(key);
    assert_int_equal(caller_await(waiter), TORC_STATUS_OK);
    assert_int_equal(waiter->result.version, version);
    finish();
}

static void waits_outlast_lasting_loss_and_each_member_with_the_shipped_settings(void **state)
{
    (void)state;
    const struct world_config config = trips_config(TRIPS_CLUSTERS - 1);
    uint64_t version = 0;
    world = divide_world(config);
    writer = caller_create(world, 1, 0);
    waiter = caller_create(world, 2, 0);
    writer->timeout_ns = waiter->timeout_ns = 20000 * MS;
    world_faults(world, 50, 50, 0, 2 * config.delay_ns);
    for (unsigned i = 0; i < 60; i++) {
        begin_wait("k", version);
        assert_false(waiter->has_ended);
        if (i % 20 == 10)
            world_kill(world, 1 + i / 20);
        version = put("k");
        const uint64_t written_ns = world_now_ns(world);
        assert_int_equal(caller_await(waiter), TORC_STATUS_OK);
        assert_int_equal(waiter->result.version, version);
        assert_true(world_now_ns(world) - written_ns < 1000 * MS);
        if (i % 20 == 19) {
            world_start(world, 1 + i / 20);
            durable_whole(world);
        }
    }
    finish();
}

static void a_read_of_a_held_key_is_told_when_the_hold_ends(void **state)
{
    (void)state;
    const struct wire_tx_name name = {.number = 1};
    start();
    put("k");
    assert_int_equal(caller_hold(writer, name, "a", "k", "new"), TORC_STATUS_OK);
    waiter->to = CLIENT_TO_TAIL;
    caller_begin(
        waiter, (struct client_call){.operation = WIRE_OP_GET, .key = "k", .key_bytes = 1});
    world_run(world, 50 * MS);
    assert_false(waiter->has_ended);
    assert_int_equal(caller_end(writer, WIRE_END_DROP, name, "k"), TORC_STATUS_OK);
    ends_at_once(TORC_STATUS_OK);
    finish();
}

static void count_change(void *context, const struct client_result *result)
{
    *(unsigned *)context += result->outcome == TORC_DONE;
}

static void reads_that_find_no_room_among_the_waiters_poll(void **state)
{
    (void)state;
    enum { ROOM = 64, CLIENTS = 10, WAITS = CLIENTS * 8 };
    static const uint64_t absent = 0;
    struct caller *callers[CLIENTS];
    unsigned changes = 0;
    world = divide_world(
        (struct world_config){.lease_ns = 200 * MS, .places = 1, .class.kv_blocks = 100});
    writer = caller_create(world, 1, 0);
    waiter = caller_create(world, 2, 0);
    for (unsigned i = 0; i < CLIENTS; i++)
        callers[i] = caller_create(world, 3 + i, 0);
    for (unsigned i = 0; i < WAITS; i++) {
        assert_int_equal(client_core_submit(callers[i % CLIENTS]->core,
                             &(struct client_call){.operation = WIRE_OP_WAIT,
                                 .key = "k",
                                 .key_bytes = 1,
                                 .value = &absent,
                                 .value_bytes = sizeof absent,
                                 .deadline_ns = UINT64_MAX,
                                 .done = count_change,
                                 .context = &changes}),
            0);
        caller_wake(callers[i % CLIENTS]);
    }
    world_run(world, 20 * MS);
    assert_int_equal(waiters_of_tail(), ROOM);
    put("k");
    world_run(world, 10 * MS);
    assert_int_equal(changes, ROOM);
    world_run(world, 150 * MS);
    assert_int_equal(changes, WAITS);
    assert_int_equal(waiters_of_tail(), 0);
    finish();
    for (unsigned i = 0; i < CLIENTS; i++)
        caller_destroy(callers[i]);
}

TEST_GROUP(wait)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_wait_ends_when_its_key_changes),
        cmocka_unit_test(a_wait_in_vain_has_one_waiter_and_leaves_none),
        cmocka_unit_test(reads_that_find_no_room_among_the_waiters_poll),
        cmocka_unit_test(a_lost_hint_costs_only_time),
        cmocka_unit_test(a_wait_outlasts_a_failure_and_a_division),
        cmocka_unit_test(waits_outlast_lasting_loss_and_each_member_with_the_shipped_settings),
        cmocka_unit_test(a_read_of_a_held_key_is_told_when_the_hold_ends),
    };
    return GROUP_RUN(tests);
}
