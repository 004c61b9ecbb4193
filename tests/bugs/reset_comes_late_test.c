/* SPDX-License-Identifier: BSD-3-Clause
 *
 * An operator accepted the loss of a chain; the word came once more, late, and met the chain that
 * had begun anew meanwhile, while its only member was away for a moment: what it held was given up.
 */
#include "tests/harness/group.h"
#include "tests/unit/engine/cluster/cluster_state_fixture.h"

static void a_late_word_spares_the_chain_that_followed(void **context)
{
    (void)context;
    struct states states;
    states_serve(&states, 4, 1, 2, COMMAND_LOSS_WAIT);
    const struct state *state = &states.state;
    uint32_t id = state->member[state_replicas(state, 0)[0].member].id;
    assert_true(states_down(&states, id, 1)->ring);
    const uint64_t looked = state->epoch;
    assert_int_equal(states_reset_of(&states, 0, 0, looked)->lost_count, 1);
    /* it begins anew at the other member, which then is silent for a moment */
    const uint16_t other = state_slot(state, 3 - id);
    assert_true(states_step(&states, COMMAND_RESTART, 0, other)->ring);
    assert_true(states_down(&states, 3 - id, 1)->ring);
    assert_int_equal(states_reset_of(&states, 0, 0, looked)->status, TORC_STATUS_MISMATCH);
    assert_int_equal(state->chain[0].length, 1);
    assert_int_equal(states_reset_of(&states, 0, 0, state->epoch)->lost_count, 1);
    states_end(&states);
}

TEST_GROUP(reset_comes_late)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_late_word_spares_the_chain_that_followed)};
    return GROUP_RUN(tests);
}
