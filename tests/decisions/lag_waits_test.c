/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Whose control thread a node waits for, and when it accuses that member (rule F15).
 */
#include "tests/decisions/control.h"

#include "engine/control/peers/peers.h"

static void begin(void)
{
    begin_as(A);
}

static uint32_t awaited(void)
{
    uint32_t slots = 0;
    (void)lag_waits_step(m);
    for (uint16_t i = 0; i < state->slots; i++)
        slots |= lag_wait_question_ns(m, i) != UINT64_MAX ? BIT(i) : 0;
    return slots;
}

static void the_leader_awaits_reports_heartbeats_and_its_successor(void **unused)
{
    (void)unused;
    CASE(awaited() == 0);
    CASE(chain->leaver = 3, awaited() == BIT(C));
    THEN(chain->leaver = 0, state->epoch++, awaited() == 0);
    CASE(set_chain("BCA"), chain->flags = STATE_CHAIN_PAUSED, awaited() == BIT(B));
    CASE(split_chain(), awaited() == (BIT(B) | BIT(C)));
    CASE(around.silent = BIT(D), pass(130 * MS), awaited() == 0);
    THEN(pass(10 * MS), awaited() == BIT(D));
    THEN(member[D].is_witness = true, awaited() == 0);
    CASE(around.transfer_to = ID(C), member[C].is_witness = true, awaited() == BIT(C));
    CASE(row[B].wait.is_mute = true, awaited() == BIT(B));
    CASE(chain->leaver = 3, mark_down(C), awaited() == 0);
}

static void a_voter_awaits_only_the_leader_or_its_candidate(void **unused)
{
    (void)unused;
    CASE(begin_as(B), awaited() == 0);
    CASE(begin_as(B), chain->leaver = 3, awaited() == BIT(A));
    CASE(begin_as(D), chain->leaver = 3, awaited() == 0);
    CASE(begin_as(B), around.silent = BIT(A) | BIT(C), pass(140 * MS), awaited() == BIT(A));
    CASE(begin_as(B), around.term++, around.leader = 0, around.vote = ID(C), lag_election_step(m),
        awaited() == BIT(C));
}

static bool accuses_c_after(unsigned steps, uint64_t step_ns)
{
    while (steps-- > 0) {
        pass(step_ns);
        (void)lag_step(m);
    }
    return lag_accusation(m, A, ID(C)) == WIRE_LAG_LINK;
}

static void c_answers(void)
{
    const struct peer peer = {.id = ID(C), .incarnation = 1};
    lag_receive(m, &peer, &(struct wire_lag){.echo_ns = START_NS});
}

static void only_its_own_running_time_counts_against_a_member(void **unused)
{
    (void)unused;
    CASE(chain->leaver = 3, !accuses_c_after(10, MS) && accuses_c_after(4, MS));
    THEN(c_answers(), !accuses_c_after(9, MS));
    CASE(chain->leaver = 3, mark_lagging(A), !accuses_c_after(20, MS));
    CASE(chain->leaver = 3, !accuses_c_after(5, MS) && !accuses_c_after(1, 100 * MS));
}

TEST_GROUP(lag_waits)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_leader_awaits_reports_heartbeats_and_its_successor),
        cmocka_unit_test(a_voter_awaits_only_the_leader_or_its_candidate),
        cmocka_unit_test(only_its_own_running_time_counts_against_a_member),
    };
    return GROUP_RUN(tests);
}
