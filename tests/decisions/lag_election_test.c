/* SPDX-License-Identifier: BSD-3-Clause
 *
 * When the voter B doubts its leader A, and when it campaigns (rule F7).
 */
#include "tests/decisions/control.h"

static void begin(void)
{
    begin_as(B);
}

static void step(uint64_t ns)
{
    pass(ns);
    (void)lag_election_step(m);
}

/* The leader answers no question meanwhile. */
static bool doubts(void)
{
    step(0);
    step(2 * MS);
    return around.doubts > around.trusts;
}

static void a_voter_doubts_an_accused_leader_that_does_not_answer(void **unused)
{
    (void)unused;
    CASE(!doubts() && m->lag.news_ns == 0);
    CASE(row[A].overdue_ns = START_NS, !doubts());
    CASE(accuse(C, A), doubts() && lag_election_step(m) == UINT64_MAX);
    THEN(row[A].overdue_ns = 0, !doubts());
    CASE(accuse(C, A), m->lag.trip[A].us = 2000, !doubts() && doubts());
    THEN(around.leader = ID(C), !doubts()); /* a rival candidate has won the same term */
    CASE(accuse_of(C, A, WIRE_LAG_DISK), !doubts());
    CASE(accuse(C, A), isolate(C), !doubts());
    CASE(accuse(C, A), isolate(A), !doubts());
    CASE(accuse(C, A), around.voters = BIT(A), !doubts());
    CASE(accuse(C, A), around.term++, around.leader = 0, !doubts());
    CASE(accuse(C, B), m->lag.election.leader = around.leader = ID(B), !doubts());
    CASE(accuse(C, STRANGER), m->lag.election.leader = ID(STRANGER), !doubts());
}

static void hear_doubt(uint16_t by)
{
    accuse(by, A);
    row[by].findings.doubted = ID(A);
}

static bool campaigns(void)
{
    (void)doubts();
    return around.campaigns > 0;
}

static void it_campaigns_with_a_majority_of_prompt_voters(void **unused)
{
    (void)unused;
    CASE(hear_doubt(C), step(0), around.campaigns == 0 && campaigns());
    CASE(accuse(C, A), !campaigns());
    CASE(hear_doubt(D), !campaigns());
    CASE(hear_doubt(C), row[C].prompt_ns = 0, !campaigns());
    CASE(accuse(D, A), hear_doubt(C), mark_down(C), !campaigns());
}

static void a_voter_that_would_not_keep_the_lead_comes_last(void **unused)
{
    (void)unused;
    CASE(hear_doubt(C), mark_lagging(B), !campaigns());
    CASE(hear_doubt(C), member[B].is_witness = true, !campaigns());
    THEN(lag_election_step(m) == membership_now(m) + 10 * MS);
}

/* Without a leader, the id is 0. */
static void begin_term(uint32_t leader)
{
    step(0);
    row[C].findings = (struct wire_lag_findings){0};
    around.term++;
    around.leader = leader;
    step(0);
}

static void it_follows_a_candidate_that_has_deposed_the_leader_and_lost(void **unused)
{
    (void)unused;
    CASE(hear_doubt(C), begin_term(0), step(19 * MS), around.campaigns == 0);
    THEN(step(MS), around.campaigns == 1);
    THEN(step(400 * MS), around.campaigns == 1);
    CASE(begin_term(0), step(20 * MS), around.campaigns == 1); /* as after a cancelled transfer */
    CASE(around.vote = ID(C), begin_term(0), step(20 * MS), around.campaigns == 0);
    THEN(accuse(A, C), doubts());
    THEN(around.leader = ID(A), step(0), m->lag.election.leader == ID(A));
    CASE(around.vote = ID(B), begin_term(0), m->lag.election.leader == ID(A));
    CASE(around.vote = ID(C), around.leader = 0, step(0), m->lag.election.leader == ID(A));
    CASE(m->lag.election.leader = around.leader = 0, begin_term(0), step(40 * MS),
        around.campaigns == 0);
    CASE(begin_term(ID(A)), accuse(C, A), doubts()); /* the leader has won the next term, too */
    CASE(m->control->now_ns = MS, step(0), step(40 * MS), around.campaigns == 0);
}

static void only_a_leader_that_was_doubted_has_lagged(void **unused)
{
    (void)unused;
    CASE(hear_doubt(C), begin_term(ID(C)), m->lag.noise.id == ID(A));
    CASE(begin_term(ID(C)), m->lag.noise.id == 0);
    CASE(hear_doubt(C), member[A] = (struct state_member){0}, begin_term(ID(C)),
        m->lag.noise.id == 0);
    CASE(hear_doubt(C), step(0), row[C].findings = (struct wire_lag_findings){0},
        step(m->consensus.config.election_min_ns), begin_term(ID(C)), m->lag.noise.id == 0);
    CASE(m->lag.election.leader = around.leader = 0, begin_term(ID(C)),
        !m->lag.election.has_deposed);
}

TEST_GROUP(lag_election)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_voter_doubts_an_accused_leader_that_does_not_answer),
        cmocka_unit_test(it_campaigns_with_a_majority_of_prompt_voters),
        cmocka_unit_test(a_voter_that_would_not_keep_the_lead_comes_last),
        cmocka_unit_test(it_follows_a_candidate_that_has_deposed_the_leader_and_lost),
        cmocka_unit_test(only_a_leader_that_was_doubted_has_lagged),
    };
    return GROUP_RUN(tests);
}
