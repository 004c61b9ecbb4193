/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Classes in the cluster state: their chains lie side by side, and each has rules of its own.
 */
#include "tests/harness/group.h"
#include "tests/unit/engine/cluster/cluster_state_fixture.h"

#define FIRST  8u /* partitions of the first class, */
#define SECOND 6u /* and of the second */

static struct state_result *make(
    struct states *states, uint16_t number, uint32_t partitions, uint8_t replicas)
{
    uint8_t command[COMMAND_BYTES];
    return states_apply(states, command, command_class_of(command, number, partitions, replicas));
}

/* Four members, chains of three, and room for a class more. */
static void begin(struct states *states, uint8_t on_loss)
{
    states_begin(states, FIRST + SECOND, 4);
    states_go(states, FIRST, 3, 4, on_loss);
}

static void a_class_gets_chains_of_its_own_length(void **unused)
{
    (void)unused;
    struct states states;
    const struct state *state = &states.state;
    begin(&states, COMMAND_LOSS_WAIT);
    const uint64_t before = state->chain[3].epoch;
    assert_int_equal(make(&states, 1, SECOND, 2)->status, TORC_STATUS_OK);
    assert_int_equal(state->places, FIRST + SECOND);
    for (uint32_t p = 0; p < FIRST + SECOND; p++) {
        assert_int_equal(state->chain[p].length, p < FIRST ? 3 : 2);
        assert_int_equal(state_class_of(state, p)->number, p >= FIRST);
        assert_int_equal(state_place_of(state, state_name_of(state, p)), p);
    }
    assert_int_equal(state_name_of(state, FIRST + 2), 1u << 16 | 2u);
    assert_int_equal(state_place_of(state, SECOND | 1u << 16), RING_NO_PLACE);
    assert_int_equal(state_place_of(state, 2u << 16), RING_NO_PLACE);
    assert_true(state->chain[3].epoch == before); /* what is there is not disturbed */
    assert_true(state->chain[FIRST].epoch == state->epoch);
    for (uint16_t slot = 0; slot < 4; slot++)
        assert_int_equal(state_replicas_of(state, slot), (3 * FIRST + 2 * SECOND) / 4);
    states_end(&states);
}

static void the_same_class_is_made_once(void **unused)
{
    (void)unused;
    struct states states;
    begin(&states, COMMAND_LOSS_WAIT);
    assert_int_equal(make(&states, 1, 2, 2)->status, TORC_STATUS_OK);
    const uint64_t digest = state_digest(&states.state);
    assert_int_equal(make(&states, 1, 2, 2)->status, TORC_STATUS_MISMATCH);
    assert_int_equal(make(&states, 3, 2, 2)->status, TORC_STATUS_MISMATCH);
    assert_true(state_digest(&states.state) == digest);
    states_end(&states);
}

static void a_class_that_cannot_be_is_refused(void **unused)
{
    (void)unused;
    struct states states;
    begin(&states, COMMAND_LOSS_WAIT);
    const uint64_t digest = state_digest(&states.state);
    assert_int_equal(make(&states, 1, SECOND + 1, 2)->status, TORC_STATUS_INVALID);
    assert_non_null(strstr(states.result.text, "ask for fewer"));
    assert_int_equal(make(&states, 1, 0, 2)->status, TORC_STATUS_INVALID);
    assert_int_equal(make(&states, 1, 2, 0)->status, TORC_STATUS_INVALID);
    assert_int_equal(make(&states, 1, 2, 5)->status, TORC_STATUS_INVALID);
    assert_true(state_digest(&states.state) == digest);
    states_end(&states);
}

/* A cache beside a class that waits for what it lost. */
static void each_class_loses_data_in_its_own_way(void **unused)
{
    (void)unused;
    struct states states;
    const struct state *state = &states.state;
    begin(&states, COMMAND_LOSS_EMPTY);
    assert_int_equal(make(&states, 1, SECOND, 2)->status, TORC_STATUS_OK);
    for (uint32_t id = 1; id <= 4; id++)
        assert_true(states_up(&states, id, 2)->changed);
    for (uint32_t p = 0; p < FIRST + SECOND; p++) {
        assert_int_equal(state->chain[p].length, 0);
        assert_int_equal((state->chain[p].flags & STATE_CHAIN_RESET) != 0, p < FIRST);
    }
    /* by name, in one class alone */
    assert_int_equal(states_reset(&states, 1u << 16 | 1u, 1u << 16 | 2u)->lost_count, 2);
    assert_int_equal(states.result.lost[0], 1u << 16 | 1u);
    assert_int_equal(states_reset(&states, 0, UINT32_MAX)->lost_count, SECOND - 2);
    states_end(&states);
}

TEST_GROUP(membership_classes)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_class_gets_chains_of_its_own_length),
        cmocka_unit_test(the_same_class_is_made_once),
        cmocka_unit_test(a_class_that_cannot_be_is_refused),
        cmocka_unit_test(each_class_loses_data_in_its_own_way),
    };
    return GROUP_RUN(tests);
}
