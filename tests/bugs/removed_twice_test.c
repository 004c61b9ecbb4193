/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A member was removed, added again, and removed a second time while it was away. On its return it
 * was told the epoch of the first removal, ignored that as old, and never reported its removal.
 */
#include "tests/harness/group.h"
#include "tests/harness/membership_fixture.h"

static void remove_member(struct sim *sim, uint32_t index)
{
    assert_int_equal(sim_ask(sim, WIRE_VERB_REMOVE, index + 1, 0), TORC_STATUS_OK);
    (void)SIM_UNTIL(sim, sim_member(sim, index) == NULL, 2000 * MS);
}

static void a_member_learns_of_its_second_removal(void **unused)
{
    (void)unused;
    struct sim *sim = sim_begin(1, 5, 5, 2);
    sim_boot(sim);
    (void)SIM_UNTIL(sim, sim_balanced(sim, 2), 2000 * MS);
    const uint32_t away = (sim_leader(sim) + 1) % 5;
    remove_member(sim, away);
    assert_int_equal(sim_ask(sim, WIRE_VERB_ADD, away + 1, 0), TORC_STATUS_OK);
    (void)SIM_UNTIL(sim, sim_holds(sim, away) && sim_balanced(sim, 2), 2000 * MS);

    sim_kill(sim, away);
    (void)SIM_UNTIL(sim, !sim_holds(sim, away), 1000 * MS);
    remove_member(sim, away);
    const uint64_t epoch = sim_newest(sim)->epoch;
    sim_start(sim, away);
    const struct membership *membership = sim->node[away].control->membership;
    (void)SIM_UNTIL(sim, membership->outside.removed_epoch == epoch, 1000 * MS);
    sim_end(sim);
}

TEST_GROUP(removed_twice)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_member_learns_of_its_second_removal),
    };
    return GROUP_RUN(tests);
}
