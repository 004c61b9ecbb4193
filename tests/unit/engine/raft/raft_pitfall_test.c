/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Ways in which others' Rafts went wrong, one test each. Messages are made by hand, so that the
 * order of things is the test's.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <torc/error.h>

#include "tests/harness/group.h"
#include "tests/harness/raft_sim.h"

static void append(struct raft_sim *sim, uint32_t to, uint64_t term, uint64_t previous,
    uint64_t previous_term, uint64_t commit, const struct raft_entry *entry)
{
    struct raft_message message = {.peer = to == 1 ? 2 : 1, .type = RAFT_APPEND, .term = term};
    message.append = (struct raft_append){.previous_index = previous,
        .previous_term = previous_term,
        .commit = commit,
        .round = 1,
        .count = entry != NULL};
    if (entry != NULL)
        message.append.entries[0] = *entry;
    raft_sim_inject(sim, to, &message);
}

static struct raft_entry command(uint64_t index, uint64_t term)
{
    return (struct raft_entry){.index = index,
        .term = term,
        .data = (const uint8_t *)"abcd",
        .bytes = 4,
        .kind = RAFT_COMMAND};
}

/* Node 1 of three, whose log (1 .. 3, of term 1, are the group's beginning) has entry 4 of term 2.
 */
static struct raft_sim *with_an_entry(void)
{
    struct raft_sim *sim = raft_sim_new(1, 3);
    const struct raft_entry entry = command(4, 2);
    raft_sim_start(sim, 1);
    append(sim, 1, 2, 3, 1, 3, &entry);
    raft_sim_run(sim, 2 * RAFT_SIM_MS);
    assert_int_equal(raft_last(sim->nodes[1].raft), 4);
    return sim;
}

static void elect(struct raft_sim *sim, uint32_t id, uint32_t voter)
{
    for (int i = 0; i < 100 && raft_role(sim->nodes[id].raft) != RAFT_LEADER; i++) {
        const struct raft *raft = sim->nodes[id].raft;
        const bool pre = raft_role(raft) == RAFT_PRE_CANDIDATE;
        struct raft_message message = {
            .peer = voter, .type = RAFT_VOTE_RESULT, .term = raft_term(raft)};
        message.vote_result = (struct raft_vote_result){
            .pre = pre, .granted = true, .asked_term = raft_term(raft) + pre};
        raft_sim_inject(sim, id, &message);
        raft_sim_run(sim, RAFT_SIM_MS);
    }
    assert_int_equal(raft_role(sim->nodes[id].raft), RAFT_LEADER);
}

static void answer(struct raft_sim *sim, uint32_t to, uint32_t from, uint64_t durable)
{
    const struct raft *raft = sim->nodes[to].raft;
    struct raft_message message = {
        .peer = from, .type = RAFT_APPEND_RESULT, .term = raft_term(raft)};
    message.append_result = (struct raft_append_result){
        .round = raft_round(raft), .received = durable, .durable = durable};
    raft_sim_inject(sim, to, &message);
}

/* ---- what a member says, and when ---- */

/* The last answer that node 1 sent. */
static struct raft_message said;

static bool listen(struct raft_sim *sim, uint32_t from, const struct raft_message *message)
{
    (void)sim;
    if (from == 1 && (message->type == RAFT_VOTE_RESULT || message->type == RAFT_APPEND_RESULT))
        said = *message;
    return true;
}

/* Node 1 with an entry 4 of term 2, listened to. */
static struct raft_sim *listened_to(void)
{
    struct raft_sim *sim = with_an_entry();
    sim->filter = listen;
    said = (struct raft_message){0};
    return sim;
}

/* `from` wants to lead, as the leader of before asked it to, with a log that ends so. */
static void ask_for_vote(
    struct raft_sim *sim, uint32_t from, uint64_t term, uint64_t last, uint64_t last_term)
{
    struct raft_message message = {.peer = from, .type = RAFT_VOTE, .term = term};
    message.vote = (struct raft_vote){.last_index = last, .last_term = last_term, .transfer = true};
    raft_sim_inject(sim, 1, &message);
}

static void a_vote_is_spoken_of_once_it_is_on_disk(void **state)
{
    (void)state;
    struct raft_sim *sim = listened_to();
    sim->nodes[1].disk.stuck = true;
    ask_for_vote(sim, 2, 3, 4, 2);
    raft_sim_run(sim, 5 * RAFT_SIM_MS);
    assert_int_equal(said.type, 0);
    sim->nodes[1].disk.stuck = false;
    raft_sim_run(sim, RAFT_SIM_MS);
    assert_int_equal(said.type, RAFT_VOTE_RESULT);
    assert_true(said.vote_result.granted);
    raft_sim_free(sim);
}

static void a_member_has_one_vote_a_term(void **state)
{
    (void)state;
    struct raft_sim *sim = listened_to();
    ask_for_vote(sim, 2, 3, 4, 2);
    raft_sim_run(sim, RAFT_SIM_MS);
    assert_true(said.vote_result.granted);
    ask_for_vote(sim, 3, 3, 4, 2);
    raft_sim_run(sim, RAFT_SIM_MS);
    assert_int_equal(said.peer, 3);
    assert_false(said.vote_result.granted);
    raft_sim_free(sim);
}

static void nobody_votes_for_one_whose_log_lacks_something(void **state)
{
    (void)state;
    struct raft_sim *sim = listened_to();
    for (int i = 0; i < 2; i++) { /* the first tells it of the term, which goes to disk first */
        ask_for_vote(sim, 2, 3, 3, 1);
        raft_sim_run(sim, RAFT_SIM_MS);
    }
    assert_int_equal(said.type, RAFT_VOTE_RESULT);
    assert_false(said.vote_result.granted);
    /* Longer, but of an older term. */
    ask_for_vote(sim, 3, 3, 9, 1);
    raft_sim_run(sim, RAFT_SIM_MS);
    assert_int_equal(said.peer, 3);
    assert_false(said.vote_result.granted);
    raft_sim_free(sim);
}

static void an_append_behind_another_entry_is_refused(void **state)
{
    (void)state;
    struct raft_sim *sim = listened_to();
    const struct raft_entry fifth = command(5, 3);
    for (int i = 0; i < 2; i++) {           /* as above */
        append(sim, 1, 3, 4, 3, 3, &fifth); /* its leader's entry 4 is of term 3 */
        raft_sim_run(sim, RAFT_SIM_MS);
    }
    assert_int_equal(raft_last(sim->nodes[1].raft), 4);
    assert_int_equal(said.type, RAFT_APPEND_RESULT);
    assert_true(said.append_result.refused);
    raft_sim_free(sim);
}

static void received_is_told_apart_from_written(void **state)
{
    (void)state;
    struct raft_sim *sim = listened_to();
    const struct raft_entry fifth = command(5, 2);
    sim->nodes[1].disk.stuck = true;
    append(sim, 1, 2, 4, 2, 3, &fifth);
    raft_sim_run(sim, RAFT_SIM_MS);
    assert_int_equal(said.append_result.received, 5);
    assert_int_equal(said.append_result.durable, 4);
    sim->nodes[1].disk.stuck = false;
    raft_sim_run(sim, RAFT_SIM_MS);
    assert_int_equal(said.append_result.durable, 5);
    raft_sim_free(sim);
}

static void a_leader_counts_only_what_others_have_written(void **state)
{
    (void)state;
    struct raft_sim *sim = with_an_entry();
    elect(sim, 1, 2);
    const struct raft *raft = sim->nodes[1].raft;
    struct raft_message message = {.peer = 2, .type = RAFT_APPEND_RESULT, .term = raft_term(raft)};
    message.append_result =
        (struct raft_append_result){.round = raft_round(raft), .received = 5, .durable = 4};
    raft_sim_inject(sim, 1, &message);
    assert_int_equal(raft_commit(raft), 3);
    answer(sim, 1, 2, 5);
    assert_int_equal(raft_commit(raft), 5);
    raft_sim_free(sim);
}

/* ---- what others got wrong ---- */

static void entries_of_old_terms_are_not_committed_by_counting(void **state)
{
    (void)state;
    struct raft_sim *sim = with_an_entry();
    elect(sim, 1, 2);
    const struct raft *raft = sim->nodes[1].raft;
    assert_int_equal(raft_last(raft), 5); /* the first entry of its term */
    answer(sim, 1, 2, 4);
    assert_int_equal(raft_commit(raft), 3);
    assert_false(raft_may_lead(raft));
    answer(sim, 1, 2, 5);
    assert_int_equal(raft_commit(raft), 5);
    assert_true(raft_may_lead(raft));
    raft_sim_free(sim);
}

static void no_change_of_the_configuration_before_the_first_commit_of_the_term(void **state)
{
    (void)state;
    struct raft_sim *sim = with_an_entry();
    elect(sim, 1, 2);
    assert_int_equal(raft_sim_change(sim, 1, 9, RAFT_LEARNER), -TORC_EAGAIN);
    answer(sim, 1, 2, 5);
    assert_int_equal(raft_sim_change(sim, 1, 9, RAFT_LEARNER), 0);
    /* And one at a time; what is so already needs no entry. */
    assert_int_equal(raft_sim_change(sim, 1, 10, RAFT_LEARNER), -TORC_EAGAIN);
    assert_int_equal(raft_sim_change(sim, 1, 9, RAFT_LEARNER), 0);
    assert_int_equal(raft_last(sim->nodes[1].raft), 6);
    raft_sim_free(sim);
}

static void a_campaign_uses_a_configuration_that_is_not_yet_applied(void **state)
{
    (void)state;
    const struct raft_change change = {.member = 3, .before = RAFT_VOTER, .after = RAFT_NO_MEMBER};
    const struct raft_entry entry = {.index = 5,
        .term = 2,
        .kind = RAFT_CHANGE,
        .data = (const uint8_t *)&change,
        .bytes = sizeof change};
    struct raft_sim *sim = with_an_entry();
    append(sim, 1, 2, 4, 2, 3, &entry);
    struct raft_message vote = {.peer = 3, .type = RAFT_VOTE_RESULT, .term = 2};
    vote.vote_result = (struct raft_vote_result){.pre = true, .granted = true, .asked_term = 3};
    for (int i = 0; i < 50; i++) {
        raft_sim_run(sim, RAFT_SIM_MS);
        raft_sim_inject(sim, 1, &vote);
    }
    /* Whom the change removes is not asked, and does not count. */
    assert_int_equal(raft_role(sim->nodes[1].raft), RAFT_PRE_CANDIDATE);
    elect(sim, 1, 2);
    raft_sim_free(sim);
}

static void a_truncation_takes_the_configuration_back(void **state)
{
    (void)state;
    const struct raft_change change = {
        .member = 9, .before = RAFT_NO_MEMBER, .after = RAFT_LEARNER};
    const struct raft_entry entry = {.index = 5,
        .term = 2,
        .kind = RAFT_CHANGE,
        .data = (const uint8_t *)&change,
        .bytes = sizeof change};
    const struct raft_entry other = command(5, 3);
    struct raft_sim *sim = with_an_entry();
    const struct raft *raft = sim->nodes[1].raft;
    append(sim, 1, 2, 4, 2, 3, &entry);
    assert_int_equal(raft_member_role(raft, 9), RAFT_LEARNER);
    append(sim, 1, 3, 4, 2, 3, &other);
    assert_int_equal(raft_member_role(raft, 9), RAFT_NO_MEMBER);
    raft_sim_free(sim);
}

static void an_empty_append_commits_nothing_that_was_not_matched(void **state)
{
    (void)state;
    struct raft_sim *sim = with_an_entry();
    append(sim, 1, 3, 3, 1, 4, NULL);
    assert_int_equal(raft_commit(sim->nodes[1].raft), 3);
    raft_sim_free(sim);
}

static void a_late_append_does_not_shorten_the_log(void **state)
{
    (void)state;
    struct raft_sim *sim = with_an_entry();
    const struct raft_entry fourth = command(4, 2), fifth = command(5, 2);
    append(sim, 1, 2, 4, 2, 3, &fifth);
    append(sim, 1, 2, 3, 1, 3, &fourth);
    assert_int_equal(raft_last(sim->nodes[1].raft), 5);
    raft_sim_free(sim);
}

static void five_with_only_one_that_reaches_all_elect_it(void **state)
{
    (void)state;
    struct raft_sim *sim = raft_sim_new(7, 5);
    raft_sim_start_all(sim, 5);
    const uint32_t first = raft_sim_leader(sim, 200 * RAFT_SIM_MS);
    assert_int_not_equal(first, 0);
    const uint32_t centre = first == 5 ? 1 : first + 1;
    for (uint32_t a = 1; a <= 5; a++)
        for (uint32_t b = 1; b < a; b++)
            raft_sim_cut(sim, a, b, a != centre && b != centre);
    for (int i = 0; i < 300 && raft_sim_any_leader(sim) != centre; i++)
        raft_sim_run(sim, RAFT_SIM_MS);
    assert_int_equal(raft_sim_any_leader(sim), centre);
    assert_int_equal(raft_sim_leader(sim, 100 * RAFT_SIM_MS), centre);
    assert_int_equal(raft_sim_propose(sim, centre, "abcd", 4), 0);
    const uint64_t index = raft_last(sim->nodes[centre].raft);
    for (uint32_t id = 1; id <= 5; id++)
        assert_true(raft_sim_applied(sim, id, index, 50 * RAFT_SIM_MS));
    raft_sim_free(sim);
}

static void a_leader_that_no_majority_answers_stands_down(void **state)
{
    (void)state;
    struct raft_sim *sim = raft_sim_new(3, 3);
    uint64_t sent_ns;
    raft_sim_start_all(sim, 3);
    const uint32_t leader = raft_sim_leader(sim, 200 * RAFT_SIM_MS);
    raft_sim_isolate(sim, leader, true);
    raft_sim_run(sim, 25 * RAFT_SIM_MS);
    assert_int_not_equal(raft_role(sim->nodes[leader].raft), RAFT_LEADER);
    assert_int_equal(raft_round_confirmed(sim->nodes[leader].raft, &sent_ns), 0);
    const uint64_t term = raft_term(sim->nodes[leader].raft);
    raft_sim_run(sim, 500 * RAFT_SIM_MS);
    /* Nor does it run up terms, with which it would unseat the others' leader when it is back. */
    assert_int_equal(raft_term(sim->nodes[leader].raft), term);
    raft_sim_free(sim);
}

/* Leases are counted from this time: an answer only says that its sender knew of no newer term some
 * time after the round was sent. */
static void a_round_counts_from_its_sending_not_from_its_answers(void **state)
{
    (void)state;
    struct raft_sim *sim = with_an_entry();
    elect(sim, 1, 2);
    const struct raft *raft = sim->nodes[1].raft;
    const uint64_t before = raft_round(raft);
    while (raft_round(raft) == before)
        raft_sim_run(sim, RAFT_SIM_MS / 10);
    const uint64_t round = raft_round(raft), begun_ns = sim->now_ns;
    raft_sim_run(sim, 5 * RAFT_SIM_MS);
    struct raft_message late = {.peer = 2, .type = RAFT_APPEND_RESULT, .term = raft_term(raft)};
    late.append_result = (struct raft_append_result){.round = round, .received = 5, .durable = 5};
    raft_sim_inject(sim, 1, &late);
    uint64_t sent_ns;
    assert_int_equal(raft_round_confirmed(raft, &sent_ns), round);
    /* Nor does who answered live now, for all that anybody knows. */
    for (uint32_t i = 0; i < raft_member_count(raft); i++)
        assert_true(raft_member(raft, i).id != 2 || raft_member(raft, i).heard_ns <= begun_ns);
    assert_true(sent_ns <= begun_ns);
    raft_sim_free(sim);
}

/* It alone may have the entry that removes it, and a log that others' votes depend on. */
static void a_voter_whose_removal_is_not_committed_still_campaigns(void **state)
{
    (void)state;
    const struct raft_change change = {.member = 1, .before = RAFT_VOTER, .after = RAFT_NO_MEMBER};
    const struct raft_entry entry = {.index = 5,
        .term = 2,
        .kind = RAFT_CHANGE,
        .data = (const uint8_t *)&change,
        .bytes = sizeof change};
    struct raft_sim *sim = with_an_entry();
    append(sim, 1, 2, 4, 2, 4, &entry);
    raft_sim_run(sim, 50 * RAFT_SIM_MS);
    assert_int_equal(raft_role(sim->nodes[1].raft), RAFT_PRE_CANDIDATE);
    /* Once it knows that it is committed it is none of the group any more. */
    append(sim, 1, 3, 5, 2, 5, NULL);
    raft_sim_run(sim, 50 * RAFT_SIM_MS);
    assert_int_equal(raft_role(sim->nodes[1].raft), RAFT_FOLLOWER);
    raft_sim_free(sim);
}

static bool reaches_no_voter(
    struct raft_sim *sim, uint32_t from, const struct raft_message *message)
{
    (void)sim;
    (void)from;
    return message->type != RAFT_APPEND || message->peer == 4;
}

/*
 * Only the old leader has the entry that gives node 4 a vote. Another voter is elected, reaches
 * only node 4, and is lost. The old leader then needs the vote of node 4, and has the log that the
 * third voter lacks. So node 4 must not be ahead of it.
 */
static void a_learner_does_not_get_ahead_of_all_voters(void **unused)
{
    (void)unused;
    struct raft_sim *sim = raft_sim_new(1, 3);
    raft_sim_start_all(sim, 4);
    const uint32_t old = raft_sim_leader(sim, 2000 * RAFT_SIM_MS);
    assert_int_equal(raft_sim_change(sim, old, 4, RAFT_LEARNER), 0);
    raft_sim_run(sim, 100 * RAFT_SIM_MS);
    raft_sim_isolate(sim, old, true);
    assert_int_equal(raft_sim_change(sim, old, 4, RAFT_VOTER), 0);
    sim->filter = reaches_no_voter;
    for (int ms = 0;
         ms < 2000 && (raft_sim_any_leader(sim) == old || raft_sim_any_leader(sim) == 0); ms++)
        raft_sim_run(sim, RAFT_SIM_MS);
    raft_sim_run(sim, 10 * RAFT_SIM_MS);
    const uint32_t lost = raft_sim_any_leader(sim);
    assert_true(lost != 0 && lost != old);
    raft_sim_crash(sim, lost);
    sim->filter = NULL;
    raft_sim_heal(sim);
    assert_int_equal(raft_sim_leader(sim, 5000 * RAFT_SIM_MS), old);
    raft_sim_free(sim);
}

static void a_failed_sync_silences_for_good(void **state)
{
    (void)state;
    struct raft_sim *sim = raft_sim_new(3, 3);
    raft_sim_start_all(sim, 3);
    const uint32_t leader = raft_sim_leader(sim, 200 * RAFT_SIM_MS);
    raft_sim_event(sim, leader, (struct raft_event){.kind = RAFT_EVENT_STORAGE_LOST});
    assert_int_equal(raft_role(sim->nodes[leader].raft), RAFT_SILENT);
    assert_int_equal(raft_sim_propose(sim, leader, "abcd", 4), -TORC_ESTOPPED);
    raft_sim_run(sim, 100 * RAFT_SIM_MS);
    assert_int_equal(raft_role(sim->nodes[leader].raft), RAFT_SILENT);
    assert_int_not_equal(raft_sim_any_leader(sim), 0);
    raft_sim_free(sim);
}

static void an_early_election_needs_doubt_until_it_begins(void **unused)
{
    (void)unused;
    for (unsigned withdraws = 0; withdraws < 2; withdraws++) {
        struct raft_sim *sim = raft_sim_new(3, 3);
        raft_sim_start_all(sim, 3);
        const uint32_t leader = raft_sim_leader(sim, 200 * RAFT_SIM_MS);
        const uint32_t candidate = leader % 3 + 1, voter = candidate % 3 + 1;
        const uint64_t term = raft_term(sim->nodes[leader].raft);
        raft_sim_run(sim, 10 * RAFT_SIM_MS);
        raft_sim_event(sim, voter, (struct raft_event){.kind = RAFT_EVENT_DOUBT});
        raft_sim_event(sim, candidate, (struct raft_event){.kind = RAFT_EVENT_DOUBT});
        raft_sim_cut(sim, leader, candidate, true);
        raft_sim_run(sim, RAFT_SIM_MS);
        raft_sim_event(sim, candidate, (struct raft_event){.kind = RAFT_EVENT_CAMPAIGN});
        if (withdraws)
            raft_sim_event(sim, candidate, (struct raft_event){.kind = RAFT_EVENT_TRUST});
        raft_sim_run(sim, 5 * RAFT_SIM_MS);
        assert_int_equal(raft_term(sim->nodes[candidate].raft), term + !withdraws);
        assert_int_equal(raft_sim_any_leader(sim), withdraws ? leader : candidate);
        raft_sim_free(sim);
    }
}

static void a_doubted_leaders_heartbeat_does_not_end_a_pre_vote(void **unused)
{
    (void)unused;
    const struct raft_message support = {.peer = 3,
        .type = RAFT_VOTE_RESULT,
        .term = 2,
        .vote_result = {.asked_term = 3, .pre = true, .granted = true}};
    for (unsigned withdraws = 0; withdraws < 2; withdraws++) {
        struct raft_sim *sim = with_an_entry();
        raft_sim_event(sim, 1, (struct raft_event){.kind = RAFT_EVENT_DOUBT});
        raft_sim_event(sim, 1, (struct raft_event){.kind = RAFT_EVENT_CAMPAIGN});
        append(sim, 1, 2, 4, 2, 3, NULL);
        if (withdraws)
            raft_sim_event(sim, 1, (struct raft_event){.kind = RAFT_EVENT_TRUST});
        raft_sim_inject(sim, 1, &support);
        assert_int_equal(raft_role(sim->nodes[1].raft), withdraws ? RAFT_FOLLOWER : RAFT_CANDIDATE);
        raft_sim_free(sim);
    }
}

static void terms_of_another_generation_are_not_compared(void **unused)
{
    (void)unused;
    const uint64_t foreign = UINT64_C(7) << 32 | 3;
    const struct raft_entry entry = command(4, foreign);
    const struct raft_message vote = {.peer = 2,
        .type = RAFT_VOTE,
        .term = foreign,
        .vote = {.last_index = 9, .last_term = foreign, .transfer = true}};
    struct raft_sim *sim = with_an_entry();
    const struct raft *raft = sim->nodes[1].raft;
    append(sim, 1, foreign, 3, 1, 3, &entry);
    raft_sim_inject(sim, 1, &vote);
    assert_int_equal(raft_term(raft), 2);
    assert_int_equal(raft_entry(raft, 4).term, 2);
    assert_int_equal(raft_counters(raft)->drop_generation, 2);
    raft_sim_free(sim);
}

TEST_GROUP(raft_pitfall)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(terms_of_another_generation_are_not_compared),
        cmocka_unit_test(a_vote_is_spoken_of_once_it_is_on_disk),
        cmocka_unit_test(a_member_has_one_vote_a_term),
        cmocka_unit_test(nobody_votes_for_one_whose_log_lacks_something),
        cmocka_unit_test(an_append_behind_another_entry_is_refused),
        cmocka_unit_test(received_is_told_apart_from_written),
        cmocka_unit_test(a_leader_counts_only_what_others_have_written),
        cmocka_unit_test(entries_of_old_terms_are_not_committed_by_counting),
        cmocka_unit_test(no_change_of_the_configuration_before_the_first_commit_of_the_term),
        cmocka_unit_test(a_campaign_uses_a_configuration_that_is_not_yet_applied),
        cmocka_unit_test(a_truncation_takes_the_configuration_back),
        cmocka_unit_test(an_empty_append_commits_nothing_that_was_not_matched),
        cmocka_unit_test(a_late_append_does_not_shorten_the_log),
        cmocka_unit_test(five_with_only_one_that_reaches_all_elect_it),
        cmocka_unit_test(a_leader_that_no_majority_answers_stands_down),
        cmocka_unit_test(a_round_counts_from_its_sending_not_from_its_answers),
        cmocka_unit_test(a_voter_whose_removal_is_not_committed_still_campaigns),
        cmocka_unit_test(an_early_election_needs_doubt_until_it_begins),
        cmocka_unit_test(a_doubted_leaders_heartbeat_does_not_end_a_pre_vote),
        cmocka_unit_test(a_learner_does_not_get_ahead_of_all_voters),
        cmocka_unit_test(a_failed_sync_silences_for_good),
    };
    return GROUP_RUN(tests);
}
