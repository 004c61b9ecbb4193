/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A voter that held no replica was no member from the moment it was to be removed: nobody spoke to
 * it any more, though Raft still needed its vote. With two voters that was the end.
 */
#include "tests/harness/group.h"
#include "tests/harness/membership_fixture.h"

static void who_votes_is_spoken_to_until_it_votes_no_more(void **unused)
{
    (void)unused;
    struct sim *sim = sim_begin(1, 3, 3, 1);
    sim_boot(sim);
    (void)SIM_UNTIL(sim, sim_balanced(sim, 1), 2000 * MS);
    uint32_t first = (sim_leader(sim) + 1) % 3;
    assert_int_equal(sim_ask(sim, WIRE_VERB_REMOVE, first + 1, 0), TORC_STATUS_OK);
    (void)SIM_UNTIL(sim, sim_member(sim, first) == NULL, 2000 * MS);
    sim_kill(sim, first);
    uint32_t second = sim_leader(sim);
    assert_int_equal(sim_ask(sim, WIRE_VERB_DRAIN, second + 1, 1), TORC_STATUS_OK);
    (void)SIM_UNTIL(sim, !sim_holds(sim, second), 2000 * MS);
    assert_int_equal(sim_ask(sim, WIRE_VERB_REMOVE, second + 1, 0), TORC_STATUS_OK);
    (void)SIM_UNTIL(sim, sim_member(sim, second) == NULL, 2000 * MS);
    sim_kill(sim, second);
    (void)SIM_UNTIL(sim, sim_leader(sim) == 3 - first - second, 2000 * MS);
    sim_end(sim);
}

TEST_GROUP(empty_voter_forgotten)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(who_votes_is_spoken_to_until_it_votes_no_more),
    };
    return GROUP_RUN(tests);
}
