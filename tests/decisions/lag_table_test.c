/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What a voter concludes from heartbeats, and from the commands that it applies (rules F4 and F8).
 */
#include "tests/decisions/control.h"

static void begin(void)
{
    begin_as(A);
    state->slots = 3;
}

static void report_sync(uint16_t slot, uint32_t ms)
{
    send_heartbeat(slot, ms, NULL);
}

static bool is_slow(uint16_t slot)
{
    return lag_disk_exceeds(m, slot, 100);
}

static void a_disk_is_slow_beside_half_of_those_that_count(void **unused)
{
    (void)unused;
    CASE(report_sync(C, 99), !is_slow(C));
    CASE(report_sync(C, 100), is_slow(C));
    THEN(report_sync(B, 100), is_slow(C));
    THEN(isolate(A), !is_slow(C));
    CASE(member[C].incarnation++, report_sync(C, 100), !is_slow(C));
    CASE(report_sync(C, 100), member[C].incarnation++, lag_applied(m, false), !is_slow(C));
    CASE(report_sync(C, 100), mark_down(C), !is_slow(C));
    CASE(report_sync(C, 100), row[A].report.count = row[B].report.count = 0, !is_slow(C));
    CASE(report_sync(C, 100), mark_down(A), mark_down(B), !is_slow(C));
}

static bool delays_after(unsigned looks)
{
    while (looks-- > 0)
        lag_compare_disks(m);
    return lag_disk_delays_chains(m, C);
}

static void a_disk_delays_chains_if_it_stays_slow_and_they_wait_for_it(void **unused)
{
    (void)unused;
    CASE(report_sync(C, 100), !delays_after(3) && delays_after(1));
    THEN(class->durability = RING_DURABILITY_MEMORY, !delays_after(1));
    THEN(row[C].report.unlocked = true, delays_after(1));
    THEN(m->leader.leading = false, !delays_after(0));
    CASE(report_sync(C, 100), isolate(C), delays_after(1));
}

static void a_clock_that_has_just_begun_proves_nothing(void **unused)
{
    (void)unused;
    CASE(m->control->now_ns = MS, row[B].prompt_ns = 0, !lag_is_prompt(m, B));
    THEN(around.term++, lag_election_step(m), !m->lag.election.has_deposed);
}

/* Notes that the member has lagged. True if that is a sign of general noise. */
static bool is_noise(uint16_t slot)
{
    lag_note_lagged(m, &member[slot]);
    return m->lag.noise.seen_ns != 0;
}

static void lag_is_noise_soon_after_a_false_alarm_about_another(void **unused)
{
    (void)unused;
    CASE(!is_noise(B) && !is_noise(B) && is_noise(C));
    CASE(is_noise(B), mark_down(B), !is_noise(C));
    CASE(is_noise(B), member[B].incarnation++, !is_noise(C));
    CASE(is_noise(B), mark_lagging(B), !is_noise(C));
    CASE(is_noise(B), pass(10000 * MS), !is_noise(C));
}

static void apply(void)
{
    pass(MS);
    state->epoch++;
    lag_applied(m, false);
}

static void change_chain(const char *text)
{
    set_chain(text);
    chain->epoch = state->epoch + 1;
    apply();
}

static void hiccup(void)
{
    mark_lagging(C);
    apply();
    member[C].lag = WIRE_LAG_NONE;
    apply();
}

static unsigned interruptions(void)
{
    return row[C].patience.interruptions;
}

static void a_member_keeps_its_longer_time_until_a_copy_ends_without_it(void **unused)
{
    (void)unused;
    CASE(hiccup(), interruptions() == 0);
    CASE(change_chain("ABC+D"), hiccup(), hiccup(), interruptions() == 2);
    THEN(change_chain("ABCD"), change_chain("ABC+D"), interruptions() == 2);
    THEN(pass(AWAY_NS), apply(), interruptions() == 2);
    THEN(change_chain("ABCD"), interruptions() == 0);
    CASE(change_chain("AB+C"), mark_lagging(C), change_chain("AB"), apply(), interruptions() == 1);
    THEN(member[C].lag = WIRE_LAG_NONE, apply(), interruptions() == 1);
    THEN(pass(AWAY_NS), apply(), interruptions() == 0);
    CASE(change_chain("ABC+D"), row[C].patience.interruptions = 23, hiccup(), hiccup(),
        interruptions() == 24);
}

static void each_lag_counts_once_and_not_in_a_replay(void **unused)
{
    (void)unused;
    CASE(mark_lagging(C), apply(), apply(), m->lag.lags == 1);
    THEN(member[C].lag = WIRE_LAG_NONE, apply(), m->lag.lags == 1);
    CASE(m->control->config.incarnation++, mark_lagging(C), apply(), m->lag.lags == 0);
    CASE(apply(), leave_c_behind(), apply(), apply(), m->lag.short_ns == MS);
    THEN(state->max_lag.base_us = 0, apply(), m->lag.short_since_ns == 0);
    CASE(leave_c_behind(), add_chain("ABD"), apply(), apply(), m->lag.short_ns == MS);
}

/* Returns how many relapses of the noise are counted after that change. */
static unsigned doubled(uint8_t doublings)
{
    state->max_lag.doublings = doublings;
    apply();
    return m->lag.noise.rises.times;
}

static void only_a_rise_after_a_fall_is_a_relapse(void **unused)
{
    (void)unused;
    CASE(doubled(0) == 0 && doubled(1) == 1 && doubled(2) == 1);
    THEN(doubled(1) == 1 && doubled(2) == 2 && doubled(3) == 2);
    CASE(m->control->config.incarnation++, doubled(1) == 0);
}

static void a_member_that_goes_down_while_it_lags_has_not_returned(void **unused)
{
    (void)unused;
    CASE(hiccup(), row[C].penalty.of[PENALTY_LAG].count.ended_ns == membership_now(m));
    CASE(mark_lagging(C), apply(), mark_down(C), apply(),
        row[C].penalty.of[PENALTY_LAG].count.ended_ns == 0);
}

static void a_longer_setting_forgets_the_false_alarms(void **unused)
{
    (void)unused;
    CASE(is_noise(B), apply(), is_noise(C));
    THEN(state->max_lag.base_us *= 2, apply(), !is_noise(B));
}

/* C says that B has not answered for 900 ms. Returns how much of that counts. */
static uint32_t counted_silence_ms(void)
{
    const struct {
        struct wire_heartbeat head;
        struct wire_silent silent;
    } beat = {.head.frame.length = sizeof beat.head + sizeof beat.silent,
        .silent = {.id = ID(B), .for_ms = 900}};
    lag_note_heartbeat(m, C, member[C].incarnation, &beat.head);
    assert_int_equal(row[C].report.wait[0].why, WAIT_LINK);
    return row[C].report.wait[0].for_ms;
}

static void go_down_and_up(void)
{
    mark_down(C);
    apply();
    member[C].state = STATE_UP;
    apply();
}

static void a_members_links_are_silent_only_since_it_came_up(void **unused)
{
    (void)unused;
    CASE(counted_silence_ms() == 900);
    CASE(mark_down(C), counted_silence_ms() == 0);
    CASE(counted_silence_ms(), go_down_and_up(), row[C].report.wait[0].for_ms == 0);
    CASE(go_down_and_up(), counted_silence_ms() == 0);
    THEN(pass(300 * MS), counted_silence_ms() == 300);
    THEN(report_sync(C, 900), row[C].report.wait[0].for_ms == 900); /* its disk was slow anyway */
    THEN(pass(1000 * MS), counted_silence_ms() == 900);
    /* A node that has just started cannot tell since when the others are up. */
    CASE(m->control->config.incarnation++, go_down_and_up(), m->control->now_ns = 100 * MS,
        counted_silence_ms() == 900);
}

TEST_GROUP(lag_table)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_disk_is_slow_beside_half_of_those_that_count),
        cmocka_unit_test(a_disk_delays_chains_if_it_stays_slow_and_they_wait_for_it),
        cmocka_unit_test(a_clock_that_has_just_begun_proves_nothing),
        cmocka_unit_test(lag_is_noise_soon_after_a_false_alarm_about_another),
        cmocka_unit_test(a_member_keeps_its_longer_time_until_a_copy_ends_without_it),
        cmocka_unit_test(each_lag_counts_once_and_not_in_a_replay),
        cmocka_unit_test(only_a_rise_after_a_fall_is_a_relapse),
        cmocka_unit_test(a_member_that_goes_down_while_it_lags_has_not_returned),
        cmocka_unit_test(a_longer_setting_forgets_the_false_alarms),
        cmocka_unit_test(a_members_links_are_silent_only_since_it_came_up),
    };
    return GROUP_RUN(tests);
}
