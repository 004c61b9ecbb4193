/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The leader chose a member to isolate, and waited for the end of its lease. An operator removed
 * the member meanwhile, and the leader ended at an assertion when it came to the empty slot.
 */
#include "tests/harness/group.h"
#include "tests/harness/membership_fixture.h"

static void a_choice_ends_with_its_member(void **unused)
{
    (void)unused;
    struct sim *sim = sim_begin(1, 4, 4, 2);
    sim_boot(sim);
    (void)SIM_UNTIL(sim, sim_balanced(sim, 2), 2000 * MS);
    const uint16_t slot = state_slot(sim_newest(sim), 4);
    assert_int_equal(sim_ask(sim, WIRE_VERB_REMOVE, 4, 0), TORC_STATUS_OK);
    (void)SIM_UNTIL(sim, sim_member(sim, 3) == NULL, 2000 * MS);
    struct membership *leader = sim->node[sim_leader(sim)].control->membership;
    leader->isolation.next = leader->isolation.back = slot;
    leader->isolation.look_ns = UINT64_MAX; /* it does not choose again */
    sim_run(sim, 100 * MS);
    assert_int_equal(leader->isolation.next, STATE_NO_SLOT);
    assert_int_equal(leader->counters.members_severed + leader->counters.members_rejoined, 0);
    sim_end(sim);
}

TEST_GROUP(removed_member_isolated)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_choice_ends_with_its_member),
    };
    return GROUP_RUN(tests);
}
