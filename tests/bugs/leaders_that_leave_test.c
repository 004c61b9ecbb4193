/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Two of three voters held nothing and were to leave, and the third had lost its disk. Each leader
 * handed over at once, to the other that was to leave, thousands of times: nobody led for long
 * enough to let the third learn and vote again.
 */
#include "tests/harness/group.h"
#include "tests/harness/membership_fixture.h"

static uint64_t elections(const struct sim *sim)
{
    uint64_t sum = 0;
    for (uint32_t i = 0; i < 3; i++)
        if (sim->node[i].control != NULL)
            sum += raft_counters(sim->node[i].control->membership->consensus.raft)->elections;
    return sum;
}

static void a_leader_that_leaves_hands_over_to_who_stays(void **unused)
{
    (void)unused;
    for (uint64_t seed = 1; seed < 5; seed++) {
        struct sim *sim = sim_begin(seed, 3, 4, 1);
        sim_boot(sim);
        (void)SIM_UNTIL(sim, sim_balanced(sim, 1), 2000 * MS);
        const uint32_t leader = sim_leader(sim);
        const uint32_t other = (leader + 1) % 3, stays = (leader + 2) % 3;
        assert_int_equal(sim_ask(sim, WIRE_VERB_DRAIN, other + 1, 1), TORC_STATUS_OK);
        assert_int_equal(sim_ask(sim, WIRE_VERB_DRAIN, leader + 1, 1), TORC_STATUS_OK);
        (void)SIM_UNTIL(sim, !sim_holds(sim, leader) && !sim_holds(sim, other), 2000 * MS);
        sim_kill(sim, stays);
        sim_wipe(sim, stays);
        sim_run(sim, 100 * MS);
        assert_int_equal(sim_ask(sim, WIRE_VERB_REMOVE, other + 1, 0), TORC_STATUS_OK);
        assert_int_equal(sim_ask(sim, WIRE_VERB_REMOVE, leader + 1, 0), TORC_STATUS_OK);
        sim_run(sim, 200 * MS);
        assert_true(elections(sim) < 10);
        sim_start(sim, stays);
        (void)SIM_UNTIL(
            sim, sim_member(sim, leader) == NULL && sim_member(sim, other) == NULL, 2000 * MS);
        sim_kill(sim, leader);
        sim_kill(sim, other);
        sim_run(sim, 100 * MS);
        assert_int_equal(sim_leader(sim), stays);
        sim_end(sim);
    }
}

TEST_GROUP(leaders_that_leave)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_leader_that_leaves_hands_over_to_who_stays),
    };
    return GROUP_RUN(tests);
}
