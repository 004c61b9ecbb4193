/* SPDX-License-Identifier: BSD-3-Clause
 *
 * When the leader takes the disk of C for hung, in a cluster without max_lag.
 */
#include "tests/decisions/control.h"

static void begin(void)
{
    begin_as(A);
    state->max_lag.base_us = 0;
}

/* In each heartbeat, C reports a sync that is `growth_ms` longer than in the one before. */
static bool is_stuck_after(unsigned looks, uint32_t last_ms, uint32_t growth_ms)
{
    while (looks-- > 0) {
        const struct {
            struct wire_heartbeat head;
            struct wire_silent own;
        } beat = {{.frame.length = sizeof beat.head + sizeof beat.own, .adopted = EPOCH},
            {.id = ID(C), .for_ms = last_ms - looks * growth_ms}};
        pass(AWAY_NS / ISOLATION_LOOKS);
        lag_note_heartbeat(m, C, member[C].incarnation, &beat.head);
        view_update(m);
    }
    return m->isolation.view.member[C].is_stuck;
}

static bool is_stuck(void)
{
    return is_stuck_after(4, 3000, 375);
}

static void a_disk_hangs_if_one_sync_has_lasted_for_data_away(void **unused)
{
    (void)unused;
    CASE(is_stuck());
    CASE(!is_stuck_after(4, 2999, 375));
    CASE(!is_stuck_after(4, 3000, 0)); /* it is merely slow */
    CASE(!is_stuck_after(3, 3000, 375));
}

static void it_counts_only_if_a_chain_could_write_without_it(void **unused)
{
    (void)unused;
    CASE(set_chain("C"), !is_stuck());
    CASE(set_chain("ABD"), !is_stuck());
    CASE(state->level = LEVEL_0_4, !is_stuck());
}

TEST_GROUP(hung_disks)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_disk_hangs_if_one_sync_has_lasted_for_data_away),
        cmocka_unit_test(it_counts_only_if_a_chain_could_write_without_it),
    };
    return GROUP_RUN(tests);
}
