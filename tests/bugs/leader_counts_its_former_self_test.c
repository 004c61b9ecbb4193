/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A leader restarted and led again before anybody noticed. For the state it was up, as the one that
 * it had been; so it let the other member of a chain of two leave, and nothing was left of it.
 */
#include "tests/harness/group.h"
#include "tests/harness/membership_fixture.h"

/* Restarts the leader, the only one with whom another can agree. Does it lead again? */
static bool restart_leader(struct sim *sim, uint32_t leader)
{
    const uint32_t one = (leader + 1) % 3, other = (leader + 2) % 3;
    /* It gets the longest log, by a command that changes nothing. */
    const struct command_member stays =
        command_member(COMMAND_DRAIN, leader + 1, COMMAND_DRAIN_OFF);
    sim->cut[leader][one] = sim->cut[leader][other] = true;
    (void)consensus_propose(sim->node[leader].control->membership, &stays);
    sim_run(sim, 3 * MS);
    sim_kill(sim, leader);
    sim_run(sim, MS);
    sim->cut[leader][one] = sim->cut[leader][other] = false;
    sim_start(sim, leader);
    sim->cut[one][other] = sim->cut[other][one] = true;
    (void)SIM_UNTIL(sim, sim_leader(sim) < SIM_NODES, 2000 * MS);
    sim->cut[one][other] = sim->cut[other][one] = false;
    const struct state_member *member = sim_member(sim, leader);
    return sim_leader(sim) == leader && member != NULL &&
           member->incarnation != sim->node[leader].incarnation;
}

/* Chains of two, none of which has the third; false: the leader was not the same again. */
static bool tell_the_other_to_leave(uint64_t seed)
{
    struct sim *sim = sim_begin(seed, 3, 3, 2);
    sim_boot(sim);
    (void)SIM_UNTIL(sim, sim_balanced(sim, 2), 2000 * MS);
    const uint32_t leader = sim_leader(sim);
    const uint32_t spare = (leader + 1) % 3, other = (leader + 2) % 3;
    assert_int_equal(sim_ask(sim, WIRE_VERB_DRAIN, spare + 1, 1), TORC_STATUS_OK);
    (void)SIM_UNTIL(sim, !sim_holds(sim, spare), 2000 * MS);
    const bool again = sim_leader(sim) == leader && restart_leader(sim, leader);
    if (again)
        assert_int_equal(sim_ask(sim, WIRE_VERB_DRAIN, other + 1, 1), TORC_STATUS_OK);
    for (uint64_t end_ns = sim->now_ns + 500 * MS; again && sim->now_ns < end_ns;) {
        sim_tick(sim);
        const struct state *state = sim_newest(sim);
        for (uint32_t p = 0; p < state->class[0].partitions; p++)
            assert_true(state->chain[p].length > 0);
    }
    sim_end(sim);
    return again;
}

static void it_does_not_take_itself_for_who_it_was(void **unused)
{
    (void)unused;
    unsigned notified = 0;
    for (uint64_t seed = 1; seed <= 6; seed++)
        notified += tell_the_other_to_leave(seed);
    assert_true(notified >= 3);
}

/* With logs, its earlier incarnation goes down only after another member has answered it. That one
 * refused to, since the leader came from a forwarded address and was up as another incarnation. */
static void behind_a_forwarded_address_it_gets_the_answer_that_it_needs(void **unused)
{
    (void)unused;
    unsigned led_again = 0;
    for (uint64_t seed = 1; seed <= 6; seed++) {
        struct sim *sim = sim_begin(seed, 3, 3, 3);
        sim->on_disk = true;
        sim_boot(sim);
        (void)SIM_UNTIL(sim, sim_balanced(sim, 3), 2000 * MS);
        const uint32_t leader = sim_leader(sim);
        sim->node[leader].is_forwarded = true;
        sim_run(sim, 100 * MS);
        led_again += restart_leader(sim, leader);
        (void)SIM_UNTIL(
            sim, sim_member(sim, leader)->incarnation == sim->node[leader].incarnation, 2000 * MS);
        sim_end(sim);
    }
    assert_true(led_again >= 3);
}

TEST_GROUP(leader_counts_its_former_self)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_does_not_take_itself_for_who_it_was),
        cmocka_unit_test(behind_a_forwarded_address_it_gets_the_answer_that_it_needs),
    };
    return GROUP_RUN(tests);
}
