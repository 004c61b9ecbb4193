/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A chain had a member more than it needs, and one was told to leave; then another was lost. Who
 * was to leave stayed named, and left: the chain went below N, on purpose. Or, where min_members
 * forbade that, it stayed and served no more, for ever.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "tests/harness/group.h"
#include "tests/unit/engine/cluster/cluster_state_fixture.h"

static void nobody_is_to_leave_a_chain_that_lost_another(void **unused)
{
    (void)unused;
    struct states states;
    states_serve(&states, 1, 2, 3, COMMAND_LOSS_WAIT);
    const struct ring_replica *place = state_replicas(&states.state, 0);
    const uint16_t head = place[0].member, tail = place[1].member;
    const uint16_t spare = (uint16_t)(3 - head - tail);
    assert_true(states_step(&states, COMMAND_JOIN, 0, spare)->ring);
    assert_true(states_step(&states, COMMAND_PROMOTE, 0, spare)->ring);
    assert_true(states_step(&states, COMMAND_LEAVER, 0, head)->ring);
    assert_true(states_down(&states, tail + 1u, 1)->ring);
    assert_int_equal(states.state.chain[0].length, 2);
    assert_int_equal(states.state.chain[0].leaver, 0);
    assert_false(states_step(&states, COMMAND_LEAVE, 0, head)->changed);
    states_end(&states);
}

TEST_GROUP(leaver_after_a_loss)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nobody_is_to_leave_a_chain_that_lost_another)};
    return GROUP_RUN(tests);
}
