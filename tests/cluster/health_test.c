/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Health conditions begin and end with their causes.
 */
#include <string.h>

#include "drivers/disk/sim.h"
#include "engine/control/control.h"
#include "engine/node/reports.h"
#include "tests/harness/caller.h"
#include "tests/harness/durable.h"
#include "tests/harness/group.h"
#include "tests/harness/health.h"
#include "tests/harness/parts.h"

#define MS TALE_MS
#define S  (1000 * MS)

static struct world *cluster(struct world_config config)
{
    config.seed = 46;
    config.nodes = config.nodes != 0 ? config.nodes : 3;
    config.heartbeat_ns = 20 * MS;
    config.lease_ns = 400 * MS;
    struct world *world = world_create(&config);
    durable_whole(world);
    world_run(world, 300 * MS);
    assert_true(health_is_ok(world));
    for (unsigned id = 1; id <= config.nodes; id++)
        assert_true(health_is_ready(world, id));
    return world;
}

static unsigned follower(const struct world *world)
{
    return world_leader(world) % 3 + 1;
}

static void end_healthy(struct world *world)
{
    assert_true(health_await_ok(world));
    world_destroy(world);
}

static void begin_put(struct caller *caller)
{
    caller->timeout_ns = 30 * S;
    caller_begin(
        caller, (struct client_call){.operation = WIRE_OP_PUT, .key = "k", .key_bytes = 1});
}

/* ---- members ---- */

static void a_dead_member_counts_before_and_after_its_lease_ends(void **state)
{
    (void)state;
    struct world *world = cluster((struct world_config){.class.min_members = 3});
    const unsigned id = follower(world);
    world_kill(world, id);
    ASSERT_CONDITION(world, HEALTH_CLUSTER, node_unreachable);
    ASSERT_CONDITION(world, HEALTH_CLUSTER, member_down);
    ASSERT_CONDITION(world, HEALTH_CLUSTER, replicas_missing);
    ASSERT_CONDITION(world, HEALTH_CLUSTER, too_few_replicas);
    world_start(world, id);
    end_healthy(world);
}

static void a_node_that_is_cut_off_is_not_ready(void **state)
{
    (void)state;
    struct world *world = cluster((struct world_config){.replicas = 1});
    const unsigned id = follower(world);
    for (unsigned other = 1; other <= 3; other++)
        world_cut(world, other, id, other != id);
    ASSERT_CONDITION(world, id, no_leader);
    ASSERT_CONDITION(world, id, no_lease);
    assert_false(health_is_ready(world, id));
    assert_false(health_has(world, HEALTH_CLUSTER, CONDITION(no_leader)));
    world_kill(world, id);
    ASSERT_CONDITION(world, HEALTH_CLUSTER, partitions_not_served);
    world_run(world, S);
    assert_true(health_is_ready(world, world_leader(world)));
    world_destroy(world);
}

static void a_slow_election_makes_no_node_unready(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 4; seed++) {
        struct world *world = world_create(&(struct world_config){
            .seed = seed, .nodes = 3, .heartbeat_ns = 500 * MS, .lease_ns = 5 * S});
        world_run(world, 40 * S);
        const unsigned id = follower(world);
        world_kill(world, world_leader(world));
        for (unsigned i = 0; i < 300; i++) {
            assert_true(health_is_ready(world, id));
            world_run(world, 100 * MS);
        }
        world_destroy(world);
    }
}

static void a_node_is_ready_once_it_has_its_replicas(void **state)
{
    (void)state;
    struct world *world = cluster((struct world_config){0});
    struct tale_loss loss = {.type = WIRE_FRAME_JOINED, .count = UINT32_MAX};
    const unsigned id = follower(world);
    world_kill(world, id);
    world_lose_if(world, tale_lose, &loss);
    world_start(world, id);
    for (unsigned i = 0; i < 80; i++) {
        world_run(world, 100 * MS);
        assert_false(health_is_ready(world, id));
    }
    ASSERT_CONDITION(world, id, catching_up);
    world_lose_if(world, NULL, NULL);
    assert_true(health_await_ok(world));
    world_run(world, 300 * MS);
    assert_true(health_is_ready(world, id));
    world_destroy(world);
}

static void a_removed_node_does_not_harm_the_cluster(void **state)
{
    (void)state;
    struct world *world = cluster((struct world_config){.nodes = 4});
    tale_operate(world, &(struct wire_admin){.verb = WIRE_VERB_REMOVE, .id = 4});
    ASSERT_CONDITION(world, 4, node_removed);
    assert_false(health_is_ready(world, 4));
    end_healthy(world);
}

static void notices_leave_the_status_ok(void **state)
{
    (void)state;
    struct world *world = cluster((struct world_config){.racks = 2});
    node_disk_stats(
        world_node(world, follower(world)), &(struct control_disk){.damaged_segments = 1});
    ASSERT_CONDITION(world, HEALTH_CLUSTER, disk_damaged);
    ASSERT_CONDITION(world, HEALTH_CLUSTER, critical_rack);
    ASSERT_CONDITION(world, HEALTH_CLUSTER, unsigned_packets);
    end_healthy(world);
}

/* ---- a node's resources ---- */

static void a_link_that_is_down_is_a_warning(void **state)
{
    (void)state;
    struct world *world = cluster((struct world_config){0});
    node_net_stats(world_node(world, 2), &(struct torc_net_stats){0}, TORC_LINK_DOWN);
    ASSERT_CONDITION(world, HEALTH_CLUSTER, link_down);
    assert_false(health_is_ok(world));
    node_net_stats(world_node(world, 2), &(struct torc_net_stats){0}, TORC_LINK_UP);
    assert_true(health_await_ok(world));
    node_bond_stats(world_node(world, 2), 2, 1, 0);
    ASSERT_CONDITION(world, HEALTH_CLUSTER, bond_degraded);
    assert_false(health_is_ok(world));
    assert_true(health_is_ready(world, 2));
    node_bond_stats(world_node(world, 2), 2, 2, 1);
    assert_true(health_await_ok(world));
    node_bypass_fault(world_node(world, 2), "xdp: the interface was removed");
    ASSERT_CONDITION(world, HEALTH_CLUSTER, bypass_lost);
    assert_false(health_is_ok(world));
    assert_true(health_is_ready(world, 2));
    node_bypass_fault(world_node(world, 2), NULL);
    end_healthy(world);
}

static void a_stalled_worker_differs_from_a_paused_process(void **state)
{
    (void)state;
    struct world *world = cluster((struct world_config){.nodes = 1});
    const uint64_t later_ns = world_now_ns(world) + 3600 * S;
    (void)node_control_step(world_node(world, 1), later_ns);
    (void)node_control_step(world_node(world, 1), 2 * later_ns);
    assert_false(health_has(world, 1, CONDITION(thread_stalled)));
    for (unsigned i = 1; i <= 60; i++)
        (void)node_control_step(world_node(world, 1), 2 * later_ns + 100 * MS * i);
    ASSERT_CONDITION(world, 1, thread_stalled);
    world_destroy(world);
}

static void the_full_disk_of_a_follower_counts_for_the_cluster(void **state)
{
    (void)state;
    struct world *world = cluster((struct world_config){.class.durability = RING_DURABILITY_DISK});
    struct caller *caller = caller_create(world, 0, 0);
    struct torc_disk *disk = world_disk(world, follower(world));
    disk_sim_hold(disk, 4096);
    disk_sim_fail(disk, TORC_DISK_STREAM_WORKER, TORC_DISK_WRITE, 0, TORC_DISK_NO_SPACE);
    begin_put(caller);
    ASSERT_CONDITION(world, HEALTH_CLUSTER, disk_full);
    assert_false(health_is_ok(world));
    disk_sim_hold(disk, 0);
    end_healthy(world);
    caller_destroy(caller);
}

static void a_hung_disk_is_isolated_unless_it_is_needed(void **state)
{
    (void)state;
    for (uint8_t needed = 2; needed <= 3; needed++) {
        struct world *world = cluster((struct world_config){.data_away_ns = S,
            .class = {.durability = RING_DURABILITY_DISK, .min_members = needed}});
        struct caller *caller = caller_create(world, 0, 0);
        struct torc_disk *disk = world_disk(world, follower(world));
        disk_sim_sick(disk, world_now_ns(world) + 4 * S, 0);
        begin_put(caller);
        if (needed == 3)
            ASSERT_CONDITION(world, HEALTH_CLUSTER, disk_slow);
        else
            ASSERT_CONDITION(world, HEALTH_CLUSTER, member_isolated);
        assert_false(health_is_ok(world));
        end_healthy(world);
        caller_destroy(caller);
    }
}

static void memory_fills_up(void **state)
{
    (void)state;
    static char large[20000];
    char key[16];
    struct world *world = cluster((struct world_config){.partitions = 1, .class.kv_blocks = 100});
    struct caller *caller = caller_create(world, 0, 0);
    memset(large, 'x', sizeof large - 1);
    assert_int_equal(caller_plain(caller, WIRE_OP_PUT, "large", large), TORC_STATUS_FULL);
    ASSERT_CONDITION(world, HEALTH_CLUSTER, values_refused);
    assert_true(health_is_ok(world));
    world_run(world, 61 * S); /* the refusal is forgotten */
    for (unsigned i = 0; i < 100; i++) {
        snprintf(key, sizeof key, "k%u", i);
        assert_int_equal(
            caller_plain(caller, WIRE_OP_PUT, key, hand_block_value(strlen(key))), TORC_STATUS_OK);
        if (i == 90)
            ASSERT_CONDITION(world, HEALTH_CLUSTER, memory_nearly_full);
    }
    assert_int_equal(caller_plain(caller, WIRE_OP_PUT, "more", "v"), TORC_STATUS_FULL);
    ASSERT_CONDITION(world, HEALTH_CLUSTER, partitions_full);
    assert_int_equal(caller_plain(caller, WIRE_OP_DELETE, key, ""), TORC_STATUS_OK);
    assert_int_equal(caller_plain(caller, WIRE_OP_DELETE, "k0", ""), TORC_STATUS_OK);
    end_healthy(world);
    caller_destroy(caller);
}

/* ---- calls ---- */

static void writes_that_are_not_committed_fail_without_a_known_cause(void **state)
{
    (void)state;
    struct world *world = cluster((struct world_config){.data_away_ns = 60 * S});
    struct caller *caller = caller_create(world, 0, 0);
    struct tale_loss loss = {.type = WIRE_FRAME_FORWARD, .count = UINT32_MAX};
    world_lose_if(world, tale_lose, &loss);
    begin_put(caller);
    world_run(world, 2 * S);
    assert_true(health_is_ok(world));
    ASSERT_CONDITION(world, HEALTH_CLUSTER, calls_failing);
    world_lose_if(world, NULL, NULL);
    assert_int_equal(caller_await(caller), TORC_STATUS_OK);
    end_healthy(world);
    caller_destroy(caller);
}

static void an_overloaded_chain_that_commits_is_healthy(void **state)
{
    (void)state;
    char key[16];
    struct world *world =
        cluster((struct world_config){.partitions = 1, .delay_ns = 5 * MS, .class.window = 2});
    struct hand hand = tale_hand(world, 0, key);
    for (unsigned i = 0; i < 1500; i++) {
        hand_send(&hand, 0, 0, WIRE_OP_PUT, ++hand.number, key, "v", 0);
        world_run(world, 3 * MS);
        assert_true(i % 100 != 0 || health_is_ok(world));
    }
    assert_true(WORLD_COUNTER(world, 1, busy_window) > 500);
    world_destroy(world);
}

static void refused_clients_count_although_others_write(void **state)
{
    (void)state;
    struct world *world = cluster((struct world_config){.partitions = 1, .class.sessions = 1});
    struct caller *writer = caller_create(world, 0, 0), *refused = caller_create(world, 1, 0);
    refused->has_ended = true;
    for (unsigned i = 0; i < 500; i++) {
        assert_int_equal(caller_plain(writer, WIRE_OP_PUT, "k", "v"), TORC_STATUS_OK);
        if (refused->has_ended)
            begin_put(refused);
        world_run(world, 10 * MS);
    }
    assert_true(health_has(world, HEALTH_CLUSTER, CONDITION(calls_failing)));
    end_healthy(world);
    caller_destroy(writer);
    caller_destroy(refused);
}

static void large_writes_that_find_no_buffer_count(void **state)
{
    (void)state;
    char key[16];
    struct parts put[20];
    struct world *world = cluster((struct world_config){.partitions = 1});
    struct hand hand = tale_hand(world, 0, key);
    for (unsigned i = 0; i < 20; i++)
        put[i] = parts_put(&hand, 0, key, 1000000, 1);
    for (unsigned i = 0; i < 200; i++) {
        parts_send(&put[i % 20], 0);
        world_run(world, 20 * MS);
        parts_listen(&put[i % 20]);
    }
    assert_int_not_equal(put[19].delay_us, 0);
    for (unsigned i = 0; i < 20; i++)
        parts_free(&put[i]);
    assert_true(health_has(world, HEALTH_CLUSTER, CONDITION(calls_failing)));
    end_healthy(world);
}

TEST_GROUP(health)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_dead_member_counts_before_and_after_its_lease_ends),
        cmocka_unit_test(a_node_that_is_cut_off_is_not_ready),
        cmocka_unit_test(a_slow_election_makes_no_node_unready),
        cmocka_unit_test(a_node_is_ready_once_it_has_its_replicas),
        cmocka_unit_test(a_removed_node_does_not_harm_the_cluster),
        cmocka_unit_test(notices_leave_the_status_ok),
        cmocka_unit_test(a_link_that_is_down_is_a_warning),
        cmocka_unit_test(a_stalled_worker_differs_from_a_paused_process),
        cmocka_unit_test(the_full_disk_of_a_follower_counts_for_the_cluster),
        cmocka_unit_test(a_hung_disk_is_isolated_unless_it_is_needed),
        cmocka_unit_test(memory_fills_up),
        cmocka_unit_test(writes_that_are_not_committed_fail_without_a_known_cause),
        cmocka_unit_test(an_overloaded_chain_that_commits_is_healthy),
        cmocka_unit_test(refused_clients_count_although_others_write),
        cmocka_unit_test(large_writes_that_find_no_buffer_count),
    };
    return GROUP_RUN(tests);
}
