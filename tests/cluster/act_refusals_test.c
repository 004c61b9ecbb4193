/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Lists that lack something: a bucket, or a session.
 */
#include <stdio.h>
#include <string.h>

#include "engine/ring/image.h"
#include "tests/harness/actor.h"
#include "tests/harness/divide.h"
#include "tests/harness/group.h"
#include "tests/harness/upgrade.h"

#define MS         TALE_MS
#define PARTITIONS 3u

static struct world *world;
static struct actor *one;
static char key[PARTITIONS][16]; /* key i is in partition i */

static int start(void **state)
{
    (void)state;
    world = divide_world((struct world_config){.partitions = PARTITIONS, .class.sessions = 2});
    one = actor_create(world, 1, 0);
    for (unsigned i = 0; i < PARTITIONS; i++)
        hand_key(world, i, 0, key[i]);
    return 0;
}

static int finish(void **state)
{
    (void)state;
    actor_destroy(one);
    world_destroy(world);
    return 0;
}

static struct torc_action add_in(uint16_t bucket, const char *name)
{
    return (struct torc_action){
        .verb = TORC_DO_ADD, .bucket = bucket, .key = caller_text(name), .number = 1};
}

static void operate(enum wire_bucket_verb verb)
{
    struct wire_admin word = {.verb = WIRE_VERB_BUCKET, .first = verb};
    memcpy(word.bucket, &(struct ring_bucket){.name = "new"}, sizeof(struct ring_bucket));
    assert_int_equal(operator_ask(world, &word).status, TORC_STATUS_OK);
}

/* Fills in two actions of one partition. The second is in the new bucket. */
static void list_of_two_buckets(uint32_t partition, struct torc_action list[2])
{
    static char name[16];
    for (unsigned ms = 0; client_core_bucket(one->caller->core, 1) == NULL; ms++) {
        assert_true(ms < 400);
        client_core_look(one->caller->core);
        caller_wake(one->caller);
        world_run(world, MS);
    }
    unsigned i = 0;
    do
        snprintf(name, sizeof name, "n%u", i++);
    while (client_core_place(one->caller->core, 1, caller_text(name)) != partition);
    list[0] = add_in(0, key[partition]);
    list[1] = add_in(1, name);
}

/* A refusal would let the client drop its holds, although a later copy of the request counts. */
static void a_head_with_an_old_ring_refuses_no_list_for_good(void **state)
{
    (void)state;
    const uint32_t partition = divide_member(world, 0, 0) == world_leader(world);
    struct torc_action list[2];
    assert_int_equal(caller_plain(one->caller, WIRE_OP_PUT, key[partition], "0"), TORC_STATUS_OK);
    world_stall(world, divide_member(world, partition, 0), 500 * MS);
    operate(WIRE_BUCKET_CREATE);
    list_of_two_buckets(partition, list);
    caller_begin_part(one->caller, WIRE_OP_COMMIT, (struct wire_part){0}, list, 2);
    world_run(world, 5 * MS);
    assert_false(one->caller->has_ended);
    assert_int_equal(caller_await(one->caller), TORC_STATUS_OK);
    caller_finds(one->caller, key[partition], "1");
}

static void a_list_ends_when_a_later_keys_bucket_is_removed(void **state)
{
    (void)state;
    struct torc_action list[2];
    operate(WIRE_BUCKET_CREATE);
    list_of_two_buckets(0, list);
    assert_int_equal(actor_list(one, list, 2), TORC_STATUS_OK);
    world_run(world, 100 * MS);
    operate(WIRE_BUCKET_REMOVE);
    world_run(world, 100 * MS);
    assert_int_equal(actor_list(one, list, 2), TORC_STATUS_NO_BUCKET);
    assert_in_range(one->took_ns, 0, 200 * MS);
    caller_finds(one->caller, key[0], "1");
}

/* T3 */
static void no_key_is_held_while_a_session_is_awaited(void **state)
{
    (void)state;
    const struct torc_action list[] = {add_in(0, key[0]), add_in(0, key[1])};
    struct caller *other[] = {caller_create(world, 2, 0), caller_create(world, 3, 0)};
    for (unsigned i = 0; i < 2; i++)
        assert_int_equal(caller_plain(other[i], WIRE_OP_PUT, key[0], "0"), TORC_STATUS_OK);
    one->caller->timeout_ns = 10000 * MS;
    actor_begin_list(one, list, 2);
    world_run(world, 100 * MS);
    assert_false(one->has_ended);
    assert_int_equal(world_doubts(world, 3), 0);
    assert_int_equal(actor_await(one), TORC_STATUS_OK);
    caller_finds(other[0], key[1], "1");
    caller_destroy(other[0]);
    caller_destroy(other[1]);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, start, finish)

TEST_GROUP(act_refusals)
{
    const struct CMUnitTest tests[] = {
        TEST(a_head_with_an_old_ring_refuses_no_list_for_good),
        TEST(a_list_ends_when_a_later_keys_bucket_is_removed),
        TEST(no_key_is_held_while_a_session_is_awaited),
    };
    return GROUP_RUN(tests);
}
