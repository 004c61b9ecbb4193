/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Changes of members that are staged in the cluster state: nothing comes of them before the commit,
 * and then all of them at once.
 */
#include "tests/harness/group.h"
#include "tests/unit/engine/cluster/cluster_state_fixture.h"

static struct state_result *plan(struct states *states, uint32_t id, enum command_stage stage)
{
    return states_member(states, COMMAND_PLAN, id, stage);
}

static struct state_result *stage_add(struct states *states, uint32_t id)
{
    uint8_t command[COMMAND_BYTES];
    const uint16_t bytes = command_add_of(command, id);
    ((struct command_add *)command)->staged = 1;
    return states_apply(states, command, bytes);
}

static const struct state_member *member(const struct states *states, uint32_t id)
{
    const uint16_t slot = state_slot(&states->state, id);
    assert_int_not_equal(slot, STATE_NO_SLOT);
    return &states->state.member[slot];
}

static void nothing_comes_of_it_before_the_commit(void **unused)
{
    (void)unused;
    struct states states;
    states_serve(&states, 8, 2, 3, COMMAND_LOSS_WAIT);
    assert_true(stage_add(&states, 4)->ring);
    assert_true(states_up(&states, 4, 1)->ring);
    assert_true(plan(&states, 1, COMMAND_STAGE_REMOVE)->changed);
    assert_true(plan(&states, 2, COMMAND_STAGE_DRAIN)->changed);
    assert_false(plan(&states, 2, COMMAND_STAGE_DRAIN)->changed);
    assert_int_equal(member(&states, 4)->flags, STATE_DRAINING); /* it may join no chain */
    assert_false(states_step(&states, COMMAND_JOIN, 0, state_slot(&states.state, 4))->changed);
    assert_int_equal(member(&states, 1)->flags, 0);
    assert_int_equal(member(&states, 2)->flags, 0);
    assert_true(plan(&states, 77, COMMAND_PLAN_COMMIT)->changed);
    assert_int_equal(states.state.committed, 77);
    assert_int_equal(member(&states, 4)->flags, 0);
    assert_int_equal(member(&states, 1)->flags, STATE_DRAINING | STATE_LEAVING);
    assert_int_equal(member(&states, 2)->flags, STATE_DRAINING);
    assert_int_equal(plan(&states, 78, COMMAND_PLAN_COMMIT)->status, TORC_STATUS_MISMATCH);
    assert_int_equal(states.state.committed, 77);
    states_end(&states);
}

static void what_is_cleared_is_as_before(void **unused)
{
    (void)unused;
    struct states states;
    states_serve(&states, 8, 2, 3, COMMAND_LOSS_WAIT);
    assert_true(states_member(&states, COMMAND_DRAIN, 3, COMMAND_DRAIN_ON)->changed);
    assert_true(plan(&states, 1, COMMAND_STAGE_REMOVE)->changed);
    assert_true(plan(&states, 3, COMMAND_STAGE_RETURN)->changed);
    assert_true(stage_add(&states, 4)->changed);
    assert_true(plan(&states, 0, COMMAND_PLAN_CLEAR)->changed);
    assert_int_equal(member(&states, 1)->flags, 0);
    assert_int_equal(member(&states, 3)->flags, STATE_DRAINING);
    assert_int_equal(member(&states, 4)->flags, STATE_DRAINING | STATE_LEAVING); /* it goes */
    assert_int_equal(plan(&states, 0, COMMAND_PLAN_CLEAR)->status, TORC_STATUS_OK);
    assert_false(states.result.changed);
    states_end(&states);
}

/* What is ordered at once takes the place of what is staged for the same member. */
static void an_order_at_once_counts(void **unused)
{
    (void)unused;
    struct states states;
    states_serve(&states, 8, 2, 3, COMMAND_LOSS_WAIT);
    assert_true(stage_add(&states, 4)->changed);
    assert_true(states_add(&states, 4)->changed);
    assert_int_equal(member(&states, 4)->flags, 0);
    assert_true(plan(&states, 1, COMMAND_STAGE_REMOVE)->changed);
    assert_true(states_member(&states, COMMAND_DRAIN, 1, COMMAND_DRAIN_ON)->changed);
    assert_int_equal(member(&states, 1)->stage, COMMAND_STAGE_NONE);
    assert_true(plan(&states, 2, COMMAND_STAGE_DRAIN)->changed);
    assert_true(states_member(&states, COMMAND_REMOVE, 2, 0)->changed);
    assert_int_equal(plan(&states, 5, COMMAND_PLAN_COMMIT)->status, TORC_STATUS_MISMATCH);
    states_end(&states);
}

static void one_may_think_better_of_it(void **unused)
{
    (void)unused;
    struct states states;
    states_serve(&states, 8, 2, 3, COMMAND_LOSS_WAIT);
    assert_true(plan(&states, 1, COMMAND_STAGE_DRAIN)->changed);
    assert_true(plan(&states, 1, COMMAND_STAGE_REMOVE)->changed);
    assert_true(stage_add(&states, 1)->changed); /* it is to stay */
    assert_int_equal(member(&states, 1)->stage, COMMAND_STAGE_NONE);
    assert_int_equal(stage_add(&states, 1)->status, TORC_STATUS_OK);
    assert_non_null(strstr(states.result.text, "is a member already"));
    assert_true(stage_add(&states, 4)->changed);
    assert_true(plan(&states, 4, COMMAND_STAGE_REMOVE)->changed); /* nor is that one to join */
    assert_int_equal(member(&states, 4)->flags, STATE_DRAINING | STATE_LEAVING);
    assert_int_equal(plan(&states, 4, COMMAND_STAGE_RETURN)->status, TORC_STATUS_MISMATCH);
    assert_int_equal(plan(&states, 9, COMMAND_STAGE_DRAIN)->status, TORC_STATUS_NOT_FOUND);
    assert_int_equal(plan(&states, 9, COMMAND_STAGES)->status, TORC_STATUS_INVALID);
    states_end(&states);
}

TEST_GROUP(cluster_state_plan)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nothing_comes_of_it_before_the_commit),
        cmocka_unit_test(what_is_cleared_is_as_before),
        cmocka_unit_test(an_order_at_once_counts),
        cmocka_unit_test(one_may_think_better_of_it),
    };
    return GROUP_RUN(tests);
}
