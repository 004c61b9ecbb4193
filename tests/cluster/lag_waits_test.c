/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Each wait is charged to the node that has to act next (rules F7, F14 and F15), max_lag follows
 * the round trip (F16), and a member that keeps relapsing is dealt with (F17). All times are
 * simulated.
 */
#include <string.h>

#include "engine/control/leader/leader.h"
#include "engine/node/internal.h"
#include "tests/harness/group.h"
#include "tests/harness/health.h"
#include "tests/harness/sick.h"
#include "tests/harness/world_inside.h"

#define MS SICK_MS
#define S  (1000 * MS)

static struct sick sick;

static void begin(struct world_config config, unsigned rate)
{
    config.partitions = 4;
    sick = sick_begin(config, rate);
    while (world_leader(sick.world) == config.witness || world_leader(sick.world) == 0)
        sick_run(&sick, config.lease_ns);
}

static struct membership *control_of(unsigned id)
{
    return world_node(sick.world, id)->control->membership;
}

static const struct state_member *member_of(unsigned id)
{
    return state_member(world_newest(sick.world), id);
}

static void transfer_to(unsigned id)
{
    struct raft_event event = {
        .kind = RAFT_EVENT_TRANSFER, .member = state_raft_id(member_of(id)->disk)};
    assert_int_equal(consensus_event(control_of(world_leader(sick.world)), &event), 0);
}

static void end_with_pause(uint64_t limit_ns)
{
    const struct sick_calls calls = sick_calls(&sick);
    assert_int_equal(calls.failed, 0);
    assert_in_range(calls.put_ns, 1, limit_ns);
    assert_in_range(calls.get_ns, 1, limit_ns);
    sick_end(&sick);
}

/* ---- who has to act next ---- */

static void a_hung_control_thread_is_left_behind_before_its_lease_ends(void **unused)
{
    (void)unused;
    for (unsigned id = 1; id <= 3; id++) {
        begin(world_shipped(), 1000);
        world_stall(sick.world, id, 2 * S);
        sick_run(&sick, 60 * MS);
        assert_false(state_is_lagging(member_of(id))); /* nothing waits for it yet */
        sick_run(&sick, 190 * MS);
        assert_true(state_is_lagging(member_of(id)));
        sick_run(&sick, 500 * MS);
        end_with_pause(30 * MS);
    }
}

static void the_target_of_a_transfer_may_crash_at_any_step(void **unused)
{
    (void)unused;
    for (uint64_t ns = 0; ns <= 6 * MS; ns += MS) {
        begin(world_shipped(), 1000);
        const unsigned target = sick_follower(&sick, 1);
        transfer_to(target);
        sick_run(&sick, ns);
        sick_strike(&sick, target, SICK_CRASH, 100 * MS);
        end_with_pause(50 * MS);
    }
}

/* The other server has the only copy by then, and needs a leader that reaches it. */
static void a_stopping_leader_that_is_cut_off_hands_over_to_the_witness(void **unused)
{
    (void)unused;
    struct world_config config = world_shipped_pair();
    config.lag_copies = 1;
    begin(config, 1000);
    const unsigned leader = world_leader(sick.world);
    node_leave(world_node(sick.world, leader));
    for (unsigned i = 0; i < 10000 && world_newest(sick.world)->chain[0].leaver == 0; i++)
        sick_run(&sick, MS / 20);
    sick_run(&sick, MS);
    sick_strike(&sick, leader, SICK_CUT, 50 * MS);
    assert_int_equal(world_leader(sick.world), config.witness);
    end_with_pause(50 * MS);
}

/* ---- round trips ---- */

static uint64_t max_lag_ms(void)
{
    return state_max_lag_ns(world_newest(sick.world)) / MS;
}

static void set_round_trip(uint64_t ns)
{
    sick.world->config.delay_ns = ns / 2;
    world_faults(sick.world, 0, 0, 0, 0);
}

static void auto_follows_the_round_trip_in_both_directions(void **unused)
{
    (void)unused;
    struct world_config config = world_shipped();
    config.class.durability = RING_DURABILITY_MEMORY;
    config.delay_ns = 7 * MS;
    begin(config, 20);
    sick_run(&sick, 3 * S);
    assert_int_equal(max_lag_ms(), 60);
    const uint64_t epoch = world_newest(sick.world)->chain[0].epoch;
    transfer_to(sick_follower(&sick, 1));
    set_round_trip(9 * MS);
    sick_run(&sick, 2 * S);
    assert_int_equal(world_newest(sick.world)->chain[0].epoch, epoch);
    set_round_trip(MS);
    sick_run(&sick, S);
    assert_int_equal(max_lag_ms(), 10);
    sick_end(&sick);
}

/* ---- relapses ---- */

static unsigned lines_logged; /* by node 1 */

/* The member falls behind again as soon as it has returned. */
static void relapse(unsigned id, uint64_t for_ns)
{
    for (uint64_t ns = 0; ns < for_ns; ns += 200 * MS) {
        if (!state_is_lagging(member_of(id)))
            (void)world_accuse(sick.world, id);
        sick_run(&sick, 200 * MS);
        for (const char *line; (line = control_event(control_of(1)->control)) != NULL;)
            lines_logged += strstr(line, " lag") != NULL || strstr(line, "keeps up") != NULL;
    }
}

static void a_member_that_keeps_relapsing_is_reported_and_replaced(void **unused)
{
    (void)unused;
    struct world_config config = world_shipped();
    config.nodes = 4;
    config.voter_away_ns = 60 * S;
    begin(config, 10);
    load_pause(sick.load);
    relapse(4, 15 * S);
    assert_false(health_has(sick.world, HEALTH_CLUSTER, CONDITION(member_relapsing)));
    relapse(4, 15 * S);
    ASSERT_CONDITION(sick.world, HEALTH_CLUSTER, member_relapsing);
    lines_logged = 0;
    for (unsigned i = 0; i < 40; i++) {
        if (i % 10 == 0)
            transfer_to(world_leader(sick.world) % 3 + 1);
        relapse(4, S);
        assert_true(health_has(sick.world, HEALTH_CLUSTER, CONDITION(member_relapsing)));
    }
    assert_int_equal(lines_logged, 0);
    assert_false(state_is_isolated(member_of(4)));
    relapse(4, 50 * S);
    assert_true(health_member_has(sick.world, 4, "replicas=0"));
    assert_false(sick.is_short);
    sick_run(&sick, 240 * S);
    assert_true(health_member_has(sick.world, 4, "replicas=3"));
    assert_true(health_is_ok(sick.world));
    sick_end(&sick);
}

static long long one_copy_ms(void)
{
    json_t *status = health_verdict(sick.world, HEALTH_CLUSTER);
    const long long ms = status_number(status, "live.one_copy_ms");
    json_decref(status);
    return ms;
}

static void the_status_has_a_pairs_time_on_one_copy(void **unused)
{
    (void)unused;
    struct world_config config = world_shipped_pair();
    config.lag_copies = 1;
    begin(config, 1000);
    assert_int_equal(one_copy_ms(), 0);
    sick_strike(&sick, sick_follower(&sick, 1), SICK_FREEZE, 100 * MS);
    sick_run(&sick, 500 * MS);
    assert_in_range(one_copy_ms(), 80, 150);
    end_with_pause(30 * MS);
}

TEST_GROUP(lag_waits)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_hung_control_thread_is_left_behind_before_its_lease_ends),
        cmocka_unit_test(the_target_of_a_transfer_may_crash_at_any_step),
        cmocka_unit_test(auto_follows_the_round_trip_in_both_directions),
        cmocka_unit_test(a_member_that_keeps_relapsing_is_reported_and_replaced),
        cmocka_unit_test(the_status_has_a_pairs_time_on_one_copy),
        cmocka_unit_test(a_stopping_leader_that_is_cut_off_hands_over_to_the_witness),
    };
    return GROUP_RUN(tests);
}
