/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A leader whose Raft log could not be written went silent, but still named itself as the leader.
 * So its status of long ago counted as that of the cluster.
 */
#include "tests/harness/group.h"
#include "tests/harness/membership_fixture.h"

static void a_node_that_has_failed_is_no_leader(void **unused)
{
    (void)unused;
    struct sim *sim = sim_begin(1, 3, 3, 2);
    sim_boot(sim);
    (void)SIM_UNTIL(sim, sim_balanced(sim, 2), 2000 * MS);
    const uint32_t leader = sim_leader(sim);
    struct membership *failed = sim->node[leader].control->membership;
    sim_kill(sim, (leader + 1) % 3); /* the fixture compares the nodes that run */
    sim_kill(sim, (leader + 2) % 3);
    consensus_fail(failed, FAULT_STORAGE);
    sim_run(sim, 10 * MS);
    assert_int_equal(consensus_leader_id(failed), 0);
    sim_end(sim);
}

TEST_GROUP(failed_leader_leads_on)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_node_that_has_failed_is_no_leader),
    };
    return GROUP_RUN(tests);
}
