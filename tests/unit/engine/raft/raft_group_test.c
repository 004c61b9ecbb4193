/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A group that elects, commits, loses its leader and goes on.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <torc/error.h>

#include "tests/harness/group.h"
#include "tests/harness/raft_sim.h"

static void three_elect_a_leader_and_commit(void **state)
{
    (void)state;
    struct raft_sim *sim = raft_sim_new(1, 3);
    raft_sim_start_all(sim, 3);
    const uint32_t leader = raft_sim_leader(sim, 200 * RAFT_SIM_MS);
    assert_int_not_equal(leader, 0);
    assert_int_equal(raft_sim_propose(sim, leader, "abc", 3), 0);
    const uint64_t index = raft_last(sim->nodes[leader].raft);
    for (uint32_t id = 1; id <= 3; id++)
        assert_true(raft_sim_applied(sim, id, index, 20 * RAFT_SIM_MS));
    raft_sim_free(sim);
}

static void one_alone_commits_on_its_own_disk(void **state)
{
    (void)state;
    struct raft_sim *sim = raft_sim_new(1, 1);
    raft_sim_start(sim, 1);
    assert_int_equal(raft_sim_leader(sim, 5 * RAFT_SIM_MS), 1);
    sim->nodes[1].disk.stuck = true;
    assert_int_equal(raft_sim_propose(sim, 1, "abc", 3), 0);
    const uint64_t index = raft_last(sim->nodes[1].raft);
    assert_false(raft_sim_applied(sim, 1, index, 20 * RAFT_SIM_MS));
    sim->nodes[1].disk.stuck = false;
    assert_true(raft_sim_applied(sim, 1, index, 20 * RAFT_SIM_MS));
    raft_sim_crash(sim, 1);
    raft_sim_start(sim, 1);
    assert_true(raft_sim_applied(sim, 1, index, 20 * RAFT_SIM_MS));
    raft_sim_free(sim);
}

static void the_others_go_on_when_the_leader_dies(void **state)
{
    (void)state;
    struct raft_sim *sim = raft_sim_new(2, 3);
    raft_sim_start_all(sim, 3);
    const uint32_t first = raft_sim_leader(sim, 200 * RAFT_SIM_MS);
    raft_sim_crash(sim, first);
    const uint64_t died_ns = sim->now_ns;
    const uint32_t second = raft_sim_leader(sim, 200 * RAFT_SIM_MS);
    assert_int_not_equal(second, 0);
    assert_int_not_equal(second, first);
    assert_true(sim->now_ns - died_ns < 60 * RAFT_SIM_MS);
    assert_int_equal(raft_sim_propose(sim, second, "abc", 3), 0);
    raft_sim_start(sim, first);
    assert_true(raft_sim_applied(sim, first, raft_last(sim->nodes[second].raft), 50 * RAFT_SIM_MS));
    raft_sim_free(sim);
}

TEST_GROUP(raft_group)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(three_elect_a_leader_and_commit),
        cmocka_unit_test(one_alone_commits_on_its_own_disk),
        cmocka_unit_test(the_others_go_on_when_the_leader_dies),
    };
    return GROUP_RUN(tests);
}
