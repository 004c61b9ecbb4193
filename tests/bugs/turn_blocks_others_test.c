/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The plan chose a temporary replica by the number of replicas alone. If the chain's data did not
 * fit that member, the join was refused, and no later chain ever changed its order. In the same
 * way, joins that a member's limit on transfers refused kept others from beginning.
 */
#include "tests/cluster/lending_fixture.h"
#include "tests/harness/group.h"

#define PARTITIONS 20u

/* Fills two large partitions on four members. No member has memory for both. */
static struct world *world_with_two_large(unsigned nodes, uint32_t large[2])
{
    struct hand hand;
    struct world *world =
        new_world((struct world_config){.nodes = nodes, .partitions = PARTITIONS, .replicas = 2});
    unsigned count = 0, holders = 0;
    for (uint32_t p = 0; p < PARTITIONS; p++) {
        const struct ring_replica *replica = state_replicas(world_newest(world), p);
        const unsigned both = 1u << replica[0].member | 1u << replica[1].member;
        const unsigned keys = (holders & both) != 0 ? 4 : 100;
        if (keys == 100) {
            large[count++] = p;
            holders |= both;
        }
        assert_int_equal(fill(&hand, world, p, keys), keys * VALUE_BLOCKS);
    }
    assert_int_equal(count, 2);
    world_run(world, 50 * MS);
    return world;
}

/* Makes the leader want the chain's tail as its head. Returns that order. */
static struct plan_chain plan_turn(struct world *world, uint32_t place)
{
    struct membership *leader = leader_of(world);
    const struct ring_replica *replica = state_replicas(&leader->state, place);
    leader->plan.target[place].member[0] = replica[1].member;
    leader->plan.target[place].member[1] = replica[0].member;
    leader_note_input(leader);
    return leader->plan.target[place];
}

static bool has_order(struct world *world, uint32_t place, const struct plan_chain *order)
{
    const struct state *state = world_newest(world);
    return state->chain[place].length == 2 && state_position(state, place, order->member[0]) == 0 &&
           state_position(state, place, order->member[1]) == 1;
}

static void a_chain_that_fits_nowhere_else_changes_its_order(void **state)
{
    (void)state;
    uint32_t large[2] = {0};
    struct world *world = world_with_two_large(4, large);
    for (unsigned i = 0; i < 2; i++) {
        const struct plan_chain order = plan_turn(world, large[i]);
        world_run(world, 300 * MS);
        assert_true(has_order(world, large[i], &order));
    }
    world_destroy(world);
}

_Alignas(4096) static uint8_t scratch[1 << 20];

static void a_repair_that_fits_nowhere_holds_up_no_other(void **unused)
{
    (void)unused;
    const struct plan_member usable = {.state = PLAN_USABLE, .capacity = 2, .room = 5};
    const struct plan_chain alone = {.length = 1, .joiner = RING_NO_MEMBER};
    const struct plan_chain both = {.length = 2, .member = {0, 1}, .joiner = RING_NO_MEMBER};
    const struct plan_input in = {.partitions = 2,
        .members = 2,
        .blocks = (uint32_t[]){6, 5},
        .replicas = 2,
        .member = (struct plan_member[]){usable, usable},
        .chain = (struct plan_chain[]){alone, alone}};
    const struct plan_limits limits = {.joins = 1, .joins_member = 1};
    struct plan_step step[2];
    assert_true(plan_scratch_bytes(2, 2) <= sizeof scratch);
    const struct plan_chain target[] = {both, both};
    assert_int_equal(plan_next(&in, target, &limits, scratch, step, 2, NULL), 1);
    assert_int_equal(step[0].action, PLAN_JOIN);
    assert_int_equal(step[0].partition, 1);
}

/* Members 0 and 1 each hand one partition to member 2, while transfers of other classes keep some
 * of them busy. Member 3 could stand in, but that would copy the data twice. */
static void a_join_between_busy_members_waits_and_holds_up_no_other(void **unused)
{
    (void)unused;
    const struct plan_member draining = {.state = PLAN_DRAINING};
    struct plan_member member[] = {draining, draining, {.state = PLAN_USABLE, .capacity = 2},
        {.state = PLAN_USABLE, .repair_capacity = 2}};
    struct plan_chain on[3];
    for (uint16_t i = 0; i < 3; i++)
        on[i] = (struct plan_chain){.length = 1, .member = {i}, .joiner = RING_NO_MEMBER};
    const struct plan_chain target[] = {on[2], on[2]};
    const struct plan_input in = {
        .partitions = 2, .members = 4, .replicas = 1, .member = member, .chain = on};
    const struct plan_limits limits = {.joins = 1, .joins_member = 1};
    struct plan_step step[2];
    assert_true(plan_scratch_bytes(2, 4) <= sizeof scratch);

    member[0].cannot_send = true;
    assert_int_equal(plan_next(&in, target, &limits, scratch, step, 2, NULL), 1);
    assert_int_equal(step[0].partition, 1);
    assert_int_equal(step[0].member, 2);
    member[2].cannot_receive = true;
    assert_int_equal(plan_next(&in, target, &limits, scratch, step, 2, NULL), 0);

    /* Without a planned member, the stand-in is the one that can begin. */
    member[2].capacity = 0;
    member[2].repair_capacity = 2;
    assert_int_equal(plan_next(&in, target, &limits, scratch, step, 2, NULL), 1);
    assert_int_equal(step[0].member, 3);
}

TEST_GROUP(turn_blocks_others)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_chain_that_fits_nowhere_else_changes_its_order),
        cmocka_unit_test(a_repair_that_fits_nowhere_holds_up_no_other),
        cmocka_unit_test(a_join_between_busy_members_waits_and_holds_up_no_other),
    };
    return GROUP_RUN(tests);
}
