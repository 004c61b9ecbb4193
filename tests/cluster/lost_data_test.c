/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What the loss of a partition, or of most voters, does to the data that survives (V1 to V3, T1,
 * T20, T24).
 */
#include <string.h>

#include "engine/cluster/state.h"
#include "engine/node/internal.h"
#include "engine/ring/image.h"
#include "engine/wire/eras.h"
#include "tests/harness/actor.h"
#include "tests/harness/divide.h"
#include "tests/harness/group.h"
#include "tests/harness/health.h"
#include "tests/harness/rescue.h"
#include "tests/harness/upgrade.h"

#define MS         TALE_MS
#define PARTITIONS 2u
#define SCRATCH    1u /* the bucket and class with one replica of one partition */

static const struct world_config config = {.nodes = 3,
    .partitions = PARTITIONS,
    .places = PARTITIONS + 1,
    .spare = 1,
    .class.sessions = 16,
    .logs = true,
    .heartbeat_ns = 10 * MS,
    .lease_ns = 100 * MS};
static const struct torc_action put_both[] = {
    {.verb = TORC_DO_PUT, .bucket = SCRATCH, .key = {"k", 1}, .value = {"new", 3}},
    {.verb = TORC_DO_PUT, .key = {"k", 1}, .value = {"new", 3}}};

static struct world *world;
static struct actor *actor;
static struct caller *other;
static uint8_t withheld; /* the actor's requests with this operation are lost; 0: none */

static bool lose(
    void *context, struct torc_addr from, struct torc_addr to, const void *packet, uint32_t bytes)
{
    const struct wire_view view = {.frames = (const uint8_t *)packet + WIRE_PACKET_MIN,
        .end = (const uint8_t *)packet + bytes};
    const struct wire_frame *frame;
    (void)context, (void)to;
    if (from.ip != world_client_address(1).ip)
        return false;
    for (const uint8_t *at = view.frames; (frame = wire_next(&view, &at)) != NULL;)
        if (frame->type == WIRE_FRAME_WRITE &&
            ((const struct wire_request *)(frame + 1))->operation == withheld)
            return true;
    return false;
}

static void start(enum ring_durability of_scratch)
{
    struct wire_admin word = {.verb = WIRE_VERB_BUCKET, .first = WIRE_BUCKET_CREATE};
    const struct ring_image_class class = {
        .replicas = 1, .partitions = 1, .hash = TORC_HASH_XXH3, .durability = (uint8_t)of_scratch};
    memcpy(word.bucket, &(struct ring_bucket){.name = "scratch"}, sizeof(struct ring_bucket));
    memcpy(word.class, &class, sizeof class);
    world = divide_world(config);
    assert_int_equal(operator_ask(world, &word).status, TORC_STATUS_OK);
    world_run(world, 300 * MS);
    withheld = 0;
    world_lose_if(world, lose, NULL);
    actor = actor_create(world, 1, 0);
    actor->caller->timeout_ns = 30000 * MS;
    other = caller_create(world, 2, 0);
    assert_int_equal(caller_plain(other, WIRE_OP_PUT, "k", "old"), TORC_STATUS_OK);
}

static int finish(void **state)
{
    (void)state;
    actor_destroy(actor);
    caller_destroy(other);
    world_destroy(world);
    return 0;
}

/* Returns the node that had the only replica. */
static unsigned kill_scratch(void)
{
    const unsigned id = divide_member(world, PARTITIONS, 0);
    world_kill(world, id);
    world_run(world, 600 * MS);
    return id;
}

static void lose_scratch(void)
{
    const unsigned id = kill_scratch();
    struct wire_admin reset = {.verb = WIRE_VERB_RESET,
        .first = SCRATCH << 16,
        .last = SCRATCH << 16,
        .epoch = world_newest(world)->epoch};
    assert_int_equal(operator_ask(world, &reset).status, TORC_STATUS_OK);
    world_start(world, id);
    world_run(world, 600 * MS);
    assert_true(world_serving(world, 5000 * MS));
}

/* Returns the version. Unless `used` is 0, the put is that of a restored record. */
static uint64_t put_scratch(uint64_t used)
{
    struct caller *caller = caller_create(world, 3, 0);
    caller_begin(caller, (struct client_call){.operation = WIRE_OP_PUT,
                             .bucket = SCRATCH,
                             .key = "k",
                             .key_bytes = 1,
                             .flags = used != 0 ? WIRE_RESTORES : 0,
                             .argument = used});
    assert_int_equal(caller_await(caller), TORC_STATUS_OK);
    const uint64_t version = caller->result.version;
    world_run(world, 200 * MS);
    caller_destroy(caller);
    return version;
}

static void versions_rise_through_each_loss(void **state)
{
    (void)state;
    start(RING_DURABILITY_MEMORY);
    for (unsigned i = 0; i < 3; i++) {
        (void)put_scratch(0);
        const uint64_t before = put_scratch(0);
        lose_scratch();
        assert_in_range(put_scratch(0), before + 1, UINT64_MAX);
    }
    caller_finds(other, "k", "old");
}

static void versions_rise_above_restored_ones(void **state)
{
    (void)state;
    start(RING_DURABILITY_MEMORY);
    const uint64_t before = put_scratch(100 * WIRE_ERA_VERSIONS);
    lose_scratch();
    assert_in_range(put_scratch(0), before + 1, UINT64_MAX);
}

static void one_record_cannot_use_up_the_eras(void **state)
{
    (void)state;
    start(RING_DURABILITY_MEMORY);
    (void)put_scratch(WIRE_RESTORED_MAX);
    lose_scratch();
    assert_int_equal(put_scratch(0) / WIRE_ERA_VERSIONS, 3);
}

static void a_lock_that_was_lost_guards_no_commit(void **state)
{
    (void)state;
    start(RING_DURABILITY_MEMORY);
    const struct torc_action guarded[] = {{.verb = TORC_DO_EXPECT,
                                              .bucket = SCRATCH,
                                              .key = TORC_TEXT("k"),
                                              .number = (int64_t)put_scratch(0)},
        put_both[1]};
    withheld = WIRE_OP_COMMIT;
    actor_begin_list(actor, guarded, 2);
    world_run(world, 20 * MS);
    assert_int_not_equal(world_doubts(world, config.nodes), 0);
    lose_scratch();
    withheld = 0;
    assert_int_equal(actor_await(actor), TORC_STATUS_MISMATCH);
    caller_finds(other, "k", "old");
}

static char from[16], to[16];

static void begin_transfer(void)
{
    const struct torc_action transfer[] = {
        {.verb = TORC_DO_ADD, .key = caller_text(from), .number = -30},
        {.verb = TORC_DO_ADD, .key = caller_text(to), .number = 30}};
    actor_begin_list(actor, transfer, 2);
}

/* Node 1 is the anchor's head, and will be the survivor. */
static void start_with_transfer(void)
{
    start(RING_DURABILITY_MEMORY);
    assert_int_equal(divide_member(world, 0, 0), 1);
    hand_key(world, 0, 0, from);
    hand_key(world, 1, 0, to);
    begin_transfer();
    assert_int_equal(actor_await(actor), TORC_STATUS_OK);
    world_run(world, 50 * MS);
}

static void cut_survivor_off(void)
{
    for (unsigned id = 2; id <= 3; id++) {
        world_cut(world, id, 1, true);
        world_cut(world, 1, id, true);
    }
}

/* Asserts that the second transfer ends so, and takes effect once and as a whole. */
static void recover_with(enum torc_outcome outcome)
{
    world_kill(world, 2);
    world_kill(world, 3);
    world_heal(world);
    struct rescue *rescue = rescue_create(world, &config, 6);
    const struct rescue_report report = rescue_ask(rescue, 1);
    rescue_accept(rescue, &report);
    assert_int_equal(rescue_wait(rescue), TORC_STATUS_OK);
    withheld = 0;
    (void)actor_await(actor);
    caller_finds(other, from, "-60");
    caller_finds(other, to, "60");
    assert_int_equal(actor->acted.outcome, outcome);
    rescue_destroy(rescue);
}

static void no_half_transfer_commits_after_a_recovery(void **state)
{
    (void)state;
    start_with_transfer();
    cut_survivor_off();
    world_cut(world, WORLD_CLIENT_HOST + 1, 1, true);
    world_run(world, 600 * MS);
    withheld = WIRE_OP_COMMIT;
    begin_transfer();
    world_run(world, 500 * MS);
    assert_int_equal(world_doubts(world, config.nodes), 2);
    recover_with(TORC_DONE);
}

static void no_transfer_commits_twice_after_a_recovery(void **state)
{
    (void)state;
    start_with_transfer();
    withheld = WIRE_OP_COMMIT;
    begin_transfer();
    world_run(world, MS);
    cut_survivor_off();
    withheld = 0;
    world_run(world, 50 * MS); /* only the survivor's log gets the COMMIT */
    withheld = WIRE_OP_COMMIT;
    world_run(world, 3000 * MS); /* the others void it */
    withheld = WIRE_OP_HOLD;
    world_run(world, 1500 * MS);
    assert_int_equal(actor->acts.counters.voided, 1);
    recover_with(TORC_OUTCOME_UNKNOWN);
}

static void one_replica_does_not_decide_for_three(void **state)
{
    (void)state;
    start(RING_DURABILITY_MEMORY);
    withheld = WIRE_OP_END;
    assert_int_equal(actor_list(actor, put_both, 2), TORC_STATUS_OK);
    (void)kill_scratch();
    caller_finds(other, "k", "new");
}

/* The only replica on disk decides, and no END reaches the three in memory. */
static void commit_without_ends(uint64_t timeout_ns)
{
    start(RING_DURABILITY_DISK);
    withheld = WIRE_OP_END;
    actor->caller->timeout_ns = timeout_ns;
    actor_begin_list(actor, put_both, 2);
    world_run(world, 50 * MS);
    assert_false(actor->has_ended);
}

static void a_weaker_anchor_waits_for_the_ends(void **state)
{
    (void)state;
    commit_without_ends(30000 * MS);
    (void)kill_scratch();
    world_run(world, 6000 * MS); /* longer than an ending lasts that nobody waits for */
    withheld = 0;
    assert_int_equal(actor_await(actor), TORC_STATUS_OK);
    assert_int_equal(actor->acted.count, 2);
    caller_finds(other, "k", "new");
}

static void that_wait_ends_at_the_deadline(void **state)
{
    (void)state;
    commit_without_ends(100 * MS);
    assert_int_equal(actor_await(actor), TORC_STATUS_TIMED_OUT);
    assert_int_equal(actor->acted.outcome, TORC_OUTCOME_UNKNOWN);
    withheld = 0;
    caller_finds(other, "k", "new");
}

static void that_wait_can_be_settled(void **state)
{
    (void)state;
    commit_without_ends(2000 * MS);
    actor->settles = true;
    world_run(world, 2100 * MS);
    withheld = 0;
    assert_int_equal(actor_await(actor), TORC_STATUS_OK);
}

static void a_hold_that_was_dropped_is_not_acknowledged(void **state)
{
    (void)state;
    commit_without_ends(30000 * MS);
    lose_scratch();
    caller_finds(other, "k", "old");
    withheld = 0;
    assert_int_equal(actor_await(actor), TORC_STATUS_UNKNOWN_SESSION);
    assert_int_equal(actor->acted.outcome, TORC_OUTCOME_UNKNOWN);
}

/* The key is held in an era whose report does not reach the leader before the loss. */
static void nor_is_one_of_an_unreported_era(void **state)
{
    (void)state;
    start(RING_DURABILITY_DISK);
    for (unsigned id = 1; id <= config.nodes; id++) /* reports have only the lower half */
        world_node(world, id)->shared.worker[0].era = UINT64_C(1) << 32;
    caller_begin(other, (struct client_call){.operation = WIRE_OP_PUT,
                            .key = "k",
                            .key_bytes = 1,
                            .flags = WIRE_RESTORES,
                            .argument = 2 * WIRE_ERA_VERSIONS - 1000});
    assert_int_equal(caller_await(other), TORC_STATUS_OK);
    withheld = WIRE_OP_END;
    actor_begin_list(actor, put_both, 2);
    world_run(world, 50 * MS);
    assert_int_equal(world_newest(world)->eras.reached, 0);
    lose_scratch();
    caller_finds(other, "k", "");
    withheld = 0;
    assert_int_equal(actor_await(actor), TORC_STATUS_UNKNOWN_SESSION);
}

static void the_status_warns_before_the_eras_end(void **state)
{
    (void)state;
    start(RING_DURABILITY_MEMORY);
    assert_false(health_has(world, HEALTH_CLUSTER, CONDITION(losses_near_limit)));
    for (unsigned id = 1; id <= config.nodes; id++) { /* in place of 20,000 losses */
        struct state *own = (struct state *)world_state(world, id);
        own->eras.lowest = own->eras.reached = 60000;
    }
    ASSERT_CONDITION(world, HEALTH_CLUSTER, losses_near_limit);
}

#define TEST(name) cmocka_unit_test_teardown(name, finish)

TEST_GROUP(lost_data)
{
    const struct CMUnitTest tests[] = {
        TEST(versions_rise_through_each_loss),
        TEST(versions_rise_above_restored_ones),
        TEST(one_record_cannot_use_up_the_eras),
        TEST(the_status_warns_before_the_eras_end),
        TEST(a_lock_that_was_lost_guards_no_commit),
        TEST(no_half_transfer_commits_after_a_recovery),
        TEST(no_transfer_commits_twice_after_a_recovery),
        TEST(one_replica_does_not_decide_for_three),
        TEST(a_weaker_anchor_waits_for_the_ends),
        TEST(that_wait_ends_at_the_deadline),
        TEST(that_wait_can_be_settled),
        TEST(a_hold_that_was_dropped_is_not_acknowledged),
        TEST(nor_is_one_of_an_unreported_era),
    };
    return GROUP_RUN(tests);
}
