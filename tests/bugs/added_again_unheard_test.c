/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A member was removed, and added again while one led that it had not known as a member: it took
 * whoever led before for the leader for ever, and listened to nobody else.
 */
#include "tests/harness/group.h"
#include "tests/harness/membership_fixture.h"

static void take_out(struct sim *sim, uint32_t index)
{
    assert_int_equal(sim_ask(sim, WIRE_VERB_REMOVE, index + 1, 0), TORC_STATUS_OK);
    (void)SIM_UNTIL(sim, sim_member(sim, index) == NULL, 2000 * MS);
}

static void take_in(struct sim *sim, uint32_t index)
{
    assert_int_equal(sim_ask(sim, WIRE_VERB_ADD, index + 1, 0), TORC_STATUS_OK);
    (void)SIM_UNTIL(sim, sim_holds(sim, index), 2000 * MS);
}

static void who_is_a_member_again_listens_to_a_leader_it_did_not_know(void **unused)
{
    (void)unused;
    struct sim *sim = sim_begin(1, 5, 5, 2);
    sim_boot(sim);
    (void)SIM_UNTIL(sim, sim_balanced(sim, 2), 2000 * MS);
    uint32_t away = (sim_leader(sim) + 1) % 5, other = (sim_leader(sim) + 2) % 5;
    take_out(sim, away);
    take_out(sim, other);
    take_in(sim, away);
    sim_run(sim, 200 * MS); /* it votes again */
    assert_int_equal(sim_ask(sim, WIRE_VERB_TRANSFER, away + 1, 0), TORC_STATUS_OK);
    (void)SIM_UNTIL(sim, sim_leader(sim) == away, 1000 * MS);
    take_in(sim, other);
    sim_end(sim);
}

TEST_GROUP(added_again_unheard)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(who_is_a_member_again_listens_to_a_leader_it_did_not_know),
    };
    return GROUP_RUN(tests);
}
