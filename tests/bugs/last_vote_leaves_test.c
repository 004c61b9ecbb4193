/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A voter's disk was gone, and another voter was removed: it gave up its vote at once, although of
 * the two that were left only one lived. No majority was to be had ever again.
 * Later it was the same where the disk was lost a moment before, and nobody had noticed.
 */
#include "tests/harness/group.h"
#include "tests/harness/membership_fixture.h"

/* The disk was lost so long before the other voter is removed. Four members: none of their chains
 * has a replica less for the sake of its order. */
static void remove_after_loss(uint64_t seed, uint64_t noticed_ns)
{
    struct sim *sim = sim_begin(seed, 4, 4, 2);
    sim_boot(sim);
    (void)SIM_UNTIL(sim, sim_balanced(sim, 2), 2000 * MS);
    uint32_t leader = sim_leader(sim);
    uint32_t gone = (leader + 1) % 3, leaving = (leader + 2) % 3; /* the first three vote */
    sim_kill(sim, gone);
    sim_wipe(sim, gone);
    sim_run(sim, noticed_ns);
    assert_int_equal(sim_ask(sim, WIRE_VERB_REMOVE, leaving + 1, 0), TORC_STATUS_OK);
    sim_run(sim, 300 * MS);
    sim_start(sim, gone);
    (void)SIM_UNTIL(sim, sim_member(sim, leaving) == NULL, 2000 * MS);
    sim_kill(sim, leaving);
    (void)SIM_UNTIL(sim, sim_balanced(sim, 2), 2000 * MS);
    sim_end(sim);
}

static void a_vote_is_given_up_only_if_those_left_are_a_majority(void **unused)
{
    (void)unused;
    remove_after_loss(1, 500 * MS);
}

static void nor_if_one_of_those_left_died_a_moment_ago(void **unused)
{
    (void)unused;
    for (unsigned before_ms = 1; before_ms < 6; before_ms++)
        remove_after_loss(before_ms, before_ms * MS);
}

TEST_GROUP(last_vote_leaves)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_vote_is_given_up_only_if_those_left_are_a_majority),
        cmocka_unit_test(nor_if_one_of_those_left_died_a_moment_ago),
    };
    return GROUP_RUN(tests);
}
