/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What operators are told: what waits and why, and when a member is safe to stop.
 */
#include "tests/harness/group.h"
#include "tests/unit/engine/control/membership_story.h"

static void a_chain_whose_members_are_all_down_is_not_full(void **unused)
{
    (void)unused;
    struct sim *sim = story_served(5, 5, 2);
    const struct state *state = sim_newest(sim);
    const uint32_t leader = sim_leader(sim);
    uint32_t partition = 0;
    while (state_position(state, partition, (uint16_t)leader) >= 0)
        partition++;
    const uint32_t first = state_replicas(state, partition)[0].member;
    const uint32_t second = state_replicas(state, partition)[1].member;
    char line[32];
    (void)snprintf(line, sizeof line, "chain.%u ", partition);
    assert_true(story_says(sim, "chains.waiting", " 0"));
    assert_false(story_says(sim, line, "why="));
    sim_kill(sim, first);
    sim_kill(sim, second);
    (void)SIM_UNTIL(sim, sim_is_down(sim, first) && sim_is_down(sim, second), FAILOVER);
    sim_run(sim, 200 * MS);
    assert_false(story_says(sim, "chains.waiting", " 0"));
    assert_true(story_says(sim, line, "has=2 of=2 why=waits_for_member member="));
    sim_end(sim);
}

/* With one of three members down all chains lack the same: one line, not one for each. */
static void chains_that_lack_the_same_share_a_line(void **unused)
{
    (void)unused;
    struct sim *sim = story_served(3, 3, 3);
    const uint32_t victim = (sim_leader(sim) + 1) % 3;
    char last[64];
    (void)snprintf(last, sizeof last, "has=2 of=3 why=no_member_free last=%u", SIM_PARTS - 1);
    sim_kill(sim, victim);
    (void)SIM_UNTIL(sim, story_says(sim, "chain.0 ", last), FAILOVER);
    assert_true(story_says(sim, "chains.unlisted", " 0"));
    assert_false(story_says(sim, "chain.1 ", "why="));
    sim_end(sim);
}

static void a_member_that_is_down_is_told_so_also_if_it_was_to_leave(void **unused)
{
    (void)unused;
    struct sim *sim = story_served(3, 3, 3);
    const uint32_t victim = (sim_leader(sim) + 1) % 3;
    char line[32];
    (void)snprintf(line, sizeof line, "member.%u ", victim + 1);
    assert_int_equal(sim_ask(sim, WIRE_VERB_REMOVE, victim + 1, 0), TORC_STATUS_OK);
    assert_true(story_says(sim, line, "state=leaving"));
    sim_kill(sim, victim);
    (void)SIM_UNTIL(sim, sim_member(sim, victim) == NULL || sim_is_down(sim, victim), FAILOVER);
    assert_false(story_says(sim, line, "state=leaving"));
    sim_end(sim);
}

/* Who restarts nodes in turn looks at the status before the next one. */
static void a_member_that_restarted_does_not_count_as_the_one_before(void **unused)
{
    (void)unused;
    struct sim *sim = story_served(3, 3, 3);
    const uint32_t victim = (sim_leader(sim) + 1) % 3;
    char line[32];
    (void)snprintf(line, sizeof line, "member.%u ", victim + 1);
    assert_true(story_says(sim, "chains.short", " 0"));
    sim_kill(sim, victim);
    sim_start(sim, victim);
    sim_run(sim, 4 * MS); /* less than its lease lasts */
    assert_true(story_says(sim, line, "state=down"));
    assert_false(story_says(sim, "chains.short", " 0"));
    (void)SIM_UNTIL(sim, story_says(sim, line, "state=up"), FAILOVER);
    assert_false(story_says(sim, line, "state=down"));
    sim_end(sim);
}

/* The host's clock is told once: control counts on from there. */
static void tell_day(struct sim *sim, uint32_t node, int64_t ahead_ms)
{
    const uint64_t day_ms = UINT64_C(1700000000000) + sim->now_ns / MS + (uint64_t)ahead_ms;
    sim->node[node].control->wall_ns = day_ms * MS - sim_clock(sim, &sim->node[node]);
}

/* One wrong clock of three is named, and no other for its sake; nor is one that is nearly right. */
static void a_clock_apart_from_the_others_is_named(void **unused)
{
    (void)unused;
    static const int64_t apart[] = {0, 230, -5000};
    for (unsigned turn = 0; turn < 3; turn++) {
        struct sim *sim = story_served(3, 3, 3);
        const uint32_t wrong = (sim_leader(sim) + turn) % 3;
        tell_day(sim, 0, 40);
        tell_day(sim, 1, -40);
        tell_day(sim, 2, 0);
        tell_day(sim, wrong, apart[turn]);
        sim_run(sim, 1000 * MS);
        for (uint32_t i = 0; i < 3; i++) {
            char line[32];
            (void)snprintf(line, sizeof line, "member.%u ", i + 1);
            const bool named = i == wrong && apart[turn] != 0;
            assert_int_equal(story_says(sim, line, "clock_ahead_ms="), named && apart[turn] > 0);
            assert_int_equal(story_says(sim, line, "clock_behind_ms="), named && apart[turn] < 0);
        }
        sim_end(sim);
    }
}

#define YEAR_MS (INT64_C(365) * 24 * 3600 * 1000)

/* For some ticks no worker is told a time far ahead of the right clocks: keys would end by it. */
static void check_days(struct sim *sim, uint32_t ticks)
{
    for (uint32_t tick = 0; tick < ticks; tick++) {
        sim_tick(sim);
        for (uint32_t i = 0; i < 3; i++) {
            const uint64_t reported_ns = sim->node[i].shared.time.time.earliest_ns;
            const uint64_t day_ns = UINT64_C(1700000000000) * MS + sim->now_ns;
            assert_true(reported_ns < day_ns + 2000 * MS);
        }
    }
}

/* A member whose clock is a year ahead becomes the leader, and hears the clocks of others late. */
static void a_new_leader_with_a_wrong_clock_changes_no_time(void **unused)
{
    (void)unused;
    for (uint32_t turn = 0; turn < 20; turn++) {
        struct sim *sim = story_served(3, 3, 3);
        const uint32_t wrong = (sim_leader(sim) + 1) % 3;
        for (uint32_t i = 0; i < 3; i++)
            tell_day(sim, i, i == wrong ? YEAR_MS : 0);
        sim_run(sim, (1000 + turn) * MS);
        assert_int_equal(sim_ask(sim, WIRE_VERB_TRANSFER, wrong + 1, 0), TORC_STATUS_OK);
        sim->loss = 400;
        check_days(sim, 500);
        sim_end(sim);
    }
}

/* Nor does a wrong clock count while all members start, whoever of them leads. */
static void a_wrong_clock_does_not_count_at_the_start(void **unused)
{
    (void)unused;
    for (uint32_t wrong = 0; wrong < 3; wrong++) {
        struct sim *sim = sim_begin(wrong, 3, 3, 3);
        sim_boot(sim);
        for (uint32_t i = 0; i < 3; i++)
            tell_day(sim, i, i == wrong ? YEAR_MS : 0);
        check_days(sim, 3000);
        for (uint32_t i = 0; i < 3; i++)
            assert_int_not_equal(sim->node[i].shared.time.time.earliest_ns, 0);
        sim_end(sim);
    }
}

static void a_member_whose_vote_is_needed_is_not_safe_to_stop(void **unused)
{
    (void)unused;
    struct sim *sim = sim_begin(11, 3, 3, 1);
    sim->on_loss = COMMAND_LOSS_EMPTY;
    sim_boot(sim);
    (void)SIM_UNTIL(sim, sim_balanced(sim, 1), 2000 * MS);
    const uint32_t leader = sim_leader(sim), drained = (leader + 1) % 3;
    char line[32];
    (void)snprintf(line, sizeof line, "member.%u ", drained + 1);
    assert_int_equal(sim_ask(sim, WIRE_VERB_DRAIN, drained + 1, 1), TORC_STATUS_OK);
    (void)SIM_UNTIL(sim, story_says(sim, line, "safe_to_stop=yes"), 2000 * MS);
    sim_kill(sim, (leader + 2) % 3);
    (void)SIM_UNTIL(sim, story_says(sim, line, "vote_needed=yes"), FAILOVER);
    assert_false(story_says(sim, line, "safe_to_stop"));
    sim_end(sim);
}

/* Whoever was drained first was said to be safe to stop, whatever its number, and stays so. */
static void of_two_drained_voters_the_first_stays_safe_to_stop(void **unused)
{
    (void)unused;
    for (unsigned turn = 0; turn < 2; turn++) {
        struct sim *sim = story_served(3, 3, 1);
        const uint32_t leader = sim_leader(sim);
        const uint32_t first = (leader + 1 + turn) % 3, second = (leader + 2 - turn) % 3;
        char lines[2][32];
        (void)snprintf(lines[0], sizeof lines[0], "member.%u ", first + 1);
        (void)snprintf(lines[1], sizeof lines[1], "member.%u ", second + 1);
        assert_int_equal(sim_ask(sim, WIRE_VERB_DRAIN, first + 1, 1), TORC_STATUS_OK);
        (void)SIM_UNTIL(sim, story_says(sim, lines[0], "safe_to_stop=yes"), 2000 * MS);
        assert_int_equal(sim_ask(sim, WIRE_VERB_DRAIN, second + 1, 1), TORC_STATUS_OK);
        (void)SIM_UNTIL(sim, story_says(sim, lines[1], "vote_needed=yes"), 2000 * MS);
        assert_true(story_says(sim, lines[0], "safe_to_stop=yes"));
        sim_end(sim);
    }
}

/* Each alone may be stopped, but not both. */
static void of_two_drained_voters_one_is_safe_to_stop(void **unused)
{
    (void)unused;
    struct sim *sim = story_served(3, 3, 1);
    const uint32_t leader = sim_leader(sim);
    const uint32_t one = (leader + 1) % 3, two = (leader + 2) % 3;
    char lines[2][32];
    (void)snprintf(lines[0], sizeof lines[0], "member.%u ", one + 1);
    (void)snprintf(lines[1], sizeof lines[1], "member.%u ", two + 1);
    assert_int_equal(sim_ask(sim, WIRE_VERB_DRAIN, one + 1, 1), TORC_STATUS_OK);
    assert_int_equal(sim_ask(sim, WIRE_VERB_DRAIN, two + 1, 1), TORC_STATUS_OK);
    (void)SIM_UNTIL(sim, !sim_holds(sim, one) && !sim_holds(sim, two), 2000 * MS);
    sim_run(sim, 50 * MS);
    assert_int_not_equal(story_says(sim, lines[0], "safe_to_stop=yes"),
        story_says(sim, lines[1], "safe_to_stop=yes"));
    sim_end(sim);
}

static void a_leader_that_is_drained_hands_over_first(void **unused)
{
    (void)unused;
    struct sim *sim = story_served(3, 3, 1);
    const uint32_t leader = sim_leader(sim);
    char line[32];
    (void)snprintf(line, sizeof line, "member.%u ", leader + 1);
    assert_int_equal(sim_ask(sim, WIRE_VERB_DRAIN, leader + 1, 1), TORC_STATUS_OK);
    (void)SIM_UNTIL(sim, story_says(sim, line, "safe_to_stop=yes"), 2000 * MS);
    assert_int_not_equal(sim_leader(sim), leader);
    sim_end(sim);
}

/* Two that are to be stopped do not hand over to each other: somebody leads, and it stays so. */
static void leaders_that_are_all_drained_lead_on(void **unused)
{
    (void)unused;
    struct sim *sim = story_served(3, 3, 1);
    for (uint32_t id = 1; id <= 3; id++)
        assert_int_equal(sim_ask(sim, WIRE_VERB_DRAIN, id, 1), TORC_STATUS_OK);
    sim_run(sim, 500 * MS);
    const uint64_t term = raft_term(sim->node[sim_leader(sim)].control->membership->consensus.raft);
    sim_run(sim, 500 * MS);
    assert_int_equal(
        raft_term(sim->node[sim_leader(sim)].control->membership->consensus.raft), term);
    assert_true(story_says(sim, "chain.", "why=cannot_leave member="));
    sim_end(sim);
}

static void nobody_is_removed_who_alone_could_hold_what_it_has(void **unused)
{
    (void)unused;
    struct sim *sim = story_served(3, 3, 1);
    for (uint32_t id = 1; id <= 2; id++) {
        assert_int_equal(sim_ask(sim, WIRE_VERB_DRAIN, id, 1), TORC_STATUS_OK);
        (void)SIM_UNTIL(sim, !sim_holds(sim, id - 1), 2000 * MS);
    }
    assert_int_equal(sim_ask(sim, WIRE_VERB_REMOVE, 3, 0), TORC_STATUS_MISMATCH);
    assert_int_equal(sim->answer.lost_count, SIM_PARTS);
    assert_non_null(strstr(sim->answer.text, "no other member could take them"));
    assert_false(story_says(sim, "member.3 ", "state=leaving"));
    assert_int_equal(sim_ask(sim, WIRE_VERB_DRAIN, 1, 0), TORC_STATUS_OK);
    assert_int_equal(sim_ask(sim, WIRE_VERB_REMOVE, 3, 0), TORC_STATUS_OK);
    (void)SIM_UNTIL(sim, sim_member(sim, 2) == NULL, 3000 * MS);
    sim_end(sim);
}

/* Whoever restarts with fewer partitions has workers that no ring fits. */
static void restart_with(uint32_t partitions)
{
    struct sim *sim = story_served(3, 3, 3);
    const uint32_t other = (sim_leader(sim) + 1) % 3;
    struct sim_node *node = &sim->node[other];
    char text[1024];
    sim_kill(sim, other);
    node->ring.spec.partitions = partitions;
    free(node->plan);
    node->plan = fixture_build(&node->ring);
    sim_start(sim, other);
    for (unsigned i = 0; i < 5000; i++) /* by itself: the others' states are not of its shape */
        sim_tick(sim);
    assert_true(node->control->membership->consensus.phase == PHASE_FAILED);
    assert_null(node->adopted);
    control_trouble(node->control, text, sizeof text);
    assert_non_null(strstr(text, "set cluster.partitions of this node back") != NULL
                        ? text
                        : strstr(text, "cluster.partitions is "));
    sim_end(sim);
}

static void fewer_partitions_are_refused(void **unused)
{
    (void)unused;
    restart_with(SIM_PARTS / 2);
}

static void one_who_waits_for_a_leader_names_those_who_do_not_answer(void **unused)
{
    (void)unused;
    struct sim *sim = story_served(3, 3, 3);
    const struct sim_node *node = &sim->node[1];
    char text[1024];
    for (uint32_t i = 0; i < 3; i++)
        sim_kill(sim, i);
    sim_start(sim, 1);
    sim_run(sim, 500 * MS);
    control_trouble(node->control, text, sizeof text);
    assert_null(strstr(text, "no answer from")); /* an election may take that long */
    sim_run(sim, 2000 * MS);
    control_trouble(node->control, text, sizeof text);
    assert_non_null(
        strstr(text, "no leader is known: more than half of the voters must be up and reach each "
                     "other; no answer from member 1 (node1), member 3 (node3)"));
    sim_start(sim, 0);
    (void)SIM_UNTIL(sim, node->adopted != NULL, 3000 * MS);
    control_trouble(node->control, text, sizeof text);
    assert_null(strstr(text, "no leader"));
    sim_end(sim);
}

TEST_GROUP(membership_status)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_chain_whose_members_are_all_down_is_not_full),
        cmocka_unit_test(chains_that_lack_the_same_share_a_line),
        cmocka_unit_test(a_member_that_is_down_is_told_so_also_if_it_was_to_leave),
        cmocka_unit_test(a_member_that_restarted_does_not_count_as_the_one_before),
        cmocka_unit_test(a_clock_apart_from_the_others_is_named),
        cmocka_unit_test(a_new_leader_with_a_wrong_clock_changes_no_time),
        cmocka_unit_test(a_wrong_clock_does_not_count_at_the_start),
        cmocka_unit_test(a_member_whose_vote_is_needed_is_not_safe_to_stop),
        cmocka_unit_test(of_two_drained_voters_the_first_stays_safe_to_stop),
        cmocka_unit_test(of_two_drained_voters_one_is_safe_to_stop),
        cmocka_unit_test(a_leader_that_is_drained_hands_over_first),
        cmocka_unit_test(leaders_that_are_all_drained_lead_on),
        cmocka_unit_test(fewer_partitions_are_refused),
        cmocka_unit_test(one_who_waits_for_a_leader_names_those_who_do_not_answer),
        cmocka_unit_test(nobody_is_removed_who_alone_could_hold_what_it_has),
    };
    return GROUP_RUN(tests);
}
