/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A new leader at another site continues the cluster time as it has heard it, which is late by the
 * delay between the sites. The members at the first site kept the former leader's time, and so
 * ended keys early by that delay. Seed 9800750061 showed it.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "engine/control/leader/leader.h"
#include "engine/node/internal.h"
#include "tests/harness/durable.h"
#include "tests/harness/group.h"

#define MS TALE_MS

/* All hosts of this world have the same monotonic clock. */
static uint64_t time_minus_clock(struct world *world, unsigned id)
{
    const struct cluster_clock *clock = &world_node(world, id)->control->membership->clocks.own;
    return clock->likely_ns - clock->time.at_ns;
}

static void no_member_stays_ahead_of_a_new_leader(void **state)
{
    (void)state;
    struct world *world = world_create(&(struct world_config){.seed = 1,
        .nodes = 5,
        .partitions = 1,
        .far_hosts = 1u << 2 | 1u << 3,
        .far_ns = 10 * MS,
        .heartbeat_ns = 40 * MS,
        .lease_ns = 400 * MS});
    durable_whole(world);
    world_run(world, 1000 * MS);
    unsigned steps_back = 0;
    for (unsigned round = 0; round < 10; round++) {
        const uint64_t before_ns = time_minus_clock(world, world_leader(world));
        world_pause(world, world_leader(world), 1500 * MS);
        world_run(world, 3000 * MS);
        const uint64_t after_ns = time_minus_clock(world, world_leader(world));
        assert_in_range(after_ns, before_ns - 11 * MS, before_ns + MS);
        steps_back += after_ns < before_ns - 5 * MS;
        for (unsigned id = 1; id <= 5; id++)
            assert_in_range(time_minus_clock(world, id), after_ns - 11 * MS, after_ns + MS);
    }
    assert_true(steps_back > 0);
    world_destroy(world);
}

/* After a pause, the leader takes the time from the members' votes, which are late. Returns how far
 * that sets the time back. One member hears nothing from the leader for `deaf_ns`. */
static uint64_t pause_leader(uint64_t delay_ns, uint64_t deaf_ns)
{
    struct world *world = world_create(&(struct world_config){.seed = 1,
        .nodes = 3,
        .partitions = 1,
        .delay_ns = delay_ns,
        .heartbeat_ns = 30 * MS,
        .lease_ns = 2000 * MS});
    world_run(world, 10000 * MS);
    durable_whole(world);
    const unsigned leader = world_leader(world);
    const uint64_t before_ns = time_minus_clock(world, leader);
    world_pause(world, leader, 200 * MS);
    world_cut(world, leader, leader % 3 + 1, true);
    world_run(world, deaf_ns);
    world_heal(world);
    world_run(world, 1000 * MS);
    assert_int_equal(world_leader(world), leader);
    const uint64_t after_ns = time_minus_clock(world, leader);
    for (unsigned id = 1; id <= 3; id++)
        assert_in_range(time_minus_clock(world, id), after_ns - delay_ns - MS, after_ns + MS);
    world_destroy(world);
    return before_ns - after_ns;
}

static void the_usual_delay_does_not_set_the_time_back(void **state)
{
    (void)state;
    assert_int_equal(pause_leader(15 * MS, 0), 0);
}

static void no_member_stays_ahead_of_a_leader_that_paused(void **state)
{
    (void)state;
    assert_in_range(pause_leader(45 * MS, 0), 20 * MS, 91 * MS);
    assert_in_range(pause_leader(45 * MS, 600 * MS), 20 * MS, 91 * MS);
}

TEST_GROUP(time_of_former_leader)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_member_stays_ahead_of_a_new_leader),
        cmocka_unit_test(no_member_stays_ahead_of_a_leader_that_paused),
        cmocka_unit_test(the_usual_delay_does_not_set_the_time_back),
    };
    return GROUP_RUN(tests);
}
