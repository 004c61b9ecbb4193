/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What other systems' claims were seen to do, or to get wrong, with the same numbers.
 */
#include "tests/harness/group.h"
#include "tests/unit/engine/placement/ring_plan_fixture.h"

static int falling(const void *one, const void *other)
{
    uint32_t a = *(const uint32_t *)one, b = *(const uint32_t *)other;
    return (a < b) - (a > b);
}

/* Replicas of the members in the target, most first. */
static void assert_shares(const struct planned *planned, const uint32_t *shares)
{
    struct planned_count count;
    planned_count(planned, planned->target, &count);
    qsort(count.replicas, planned->in.members, sizeof *count.replicas, falling);
    assert_memory_equal(count.replicas, shares, sizeof *shares * planned->in.members);
}

/* Members 0..members-1, of whom the last are not there yet; chains as they should be. */
static void settled(struct planned *planned, uint32_t partitions, uint16_t members, uint16_t later,
    uint8_t replicas)
{
    planned_init(planned, partitions, members, replicas);
    for (uint16_t i = members - later; i < members; i++)
        planned->member[i].state = PLAN_GONE;
    planned_reach(planned);
}

/* The new one gets its share, and nothing else moves. */
static void partitions_32_from_4_to_5_nodes_end_at_7_7_6_6_6(void **state)
{
    (void)state;
    static const uint32_t before[5] = {8, 8, 8, 8, 0}, after[5] = {7, 7, 6, 6, 6};
    struct planned planned;
    settled(&planned, 32, 5, 1, 1);
    assert_shares(&planned, before);
    planned.member[4].state = PLAN_USABLE;
    planned_target(&planned);
    assert_shares(&planned, after);
    assert_int_equal(planned.report.joins, 6);
    planned_free(&planned);
}

/* With three replicas 96 are to be shared: 20, 19, 19, 19, 19, and heads still 7, 7, 6, 6, 6. */
static void partitions_32_of_3_replicas_from_4_to_5_nodes_move_19(void **state)
{
    (void)state;
    static const uint32_t after[5] = {20, 19, 19, 19, 19};
    struct planned planned;
    settled(&planned, 32, 5, 1, 3);
    planned.member[4].state = PLAN_USABLE;
    planned_target(&planned);
    assert_shares(&planned, after);
    assert_int_equal(planned.report.joins, 19);
    planned_check(&planned, planned.target);
    planned_free(&planned);
}

/* Only what the dead one had finds another place; when it returns only its share moves back. */
static void one_of_5_that_dies_and_returns_moves_only_its_share(void **state)
{
    (void)state;
    for (uint8_t replicas = 1; replicas <= 3; replicas += 2) {
        struct planned planned;
        settled(&planned, 64, 5, 0, replicas);
        uint32_t lost = planned_kill(&planned, 2);
        assert_in_range(lost, 64u * replicas / 5, 64u * replicas / 5 + 1);
        planned_target(&planned);
        assert_int_equal(planned.report.joins, lost);
        assert_int_equal(planned.report.leaves, 0);
        planned_reach(&planned);
        planned_check(&planned, planned.chain);

        planned.member[2].state = PLAN_USABLE;
        planned_target(&planned);
        assert_in_range(planned.report.joins, 64u * replicas / 5, 64u * replicas / 5 + 1);
        assert_int_equal(planned.report.leaves, planned.report.joins);
        planned_free(&planned);
    }
}

static void a_sixth_node_takes_its_share_and_nothing_else_moves(void **state)
{
    (void)state;
    for (uint8_t replicas = 1; replicas <= 3; replicas += 2) {
        struct planned planned;
        settled(&planned, 64, 6, 1, replicas);
        planned.member[5].state = PLAN_USABLE;
        planned_target(&planned);
        assert_int_equal(planned.report.joins, 64u * replicas / 6);
        assert_int_equal(planned.report.joins, planned_optimum(&planned, planned.chain));
        planned_check(&planned, planned.target);
        planned_free(&planned);
    }
}

/* A bit for each chain that has a member twice if it is the owners of N partitions in a row. */
static uint64_t clashes(const uint16_t *owner, uint32_t partitions, uint32_t replicas)
{
    uint64_t found = 0;
    for (uint32_t p = 0; p < partitions; p++)
        for (uint32_t i = 0; i < replicas; i++)
            for (uint32_t j = 0; j < i; j++)
                if (owner[(p + i) % partitions] == owner[(p + j) % partitions])
                    found |= UINT64_C(1) << p;
    return found;
}

/* Dealt round robin these chains would have a member twice; with the claim none has. */
static void check_seam(uint32_t partitions, uint16_t members, uint16_t replicas, uint64_t dealt)
{
    uint16_t owner[64];
    struct planned planned;
    for (uint32_t p = 0; p < partitions; p++)
        owner[p] = (uint16_t)(p % members);
    assert_int_equal(clashes(owner, partitions, replicas), dealt);
    ring_claim(TORC_CLAIM_SPREAD, partitions, members, replicas, owner);
    assert_int_equal(clashes(owner, partitions, replicas), 0);
    settled(&planned, partitions, members, 0, (uint8_t)replicas);
    planned_check(&planned, planned.chain); /* distinct members, all within one of even */
    planned_free(&planned);
}

static void partitions_64_have_distinct_neighbours_on_3_4_and_5_nodes(void **state)
{
    (void)state;
    static const uint32_t five[5] = {13, 13, 13, 13, 12};
    struct planned planned;
    check_seam(64, 4, 2, 0);
    check_seam(64, 5, 2, 0);
    check_seam(64, 3, 2, UINT64_C(1) << 63); /* 63 and 0 share one */
    settled(&planned, 64, 5, 0, 1);
    assert_shares(&planned, five);
    planned_free(&planned);
}

static void partitions_16_on_5_nodes_have_chains_of_4_that_round_robin_breaks(void **state)
{
    (void)state;
    check_seam(16, 5, 4, 1 << 13 | 1 << 14 | 1 << 15); /* 15 and 0 share one */
}

TEST_GROUP(ring_plan_reference)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(partitions_32_from_4_to_5_nodes_end_at_7_7_6_6_6),
        cmocka_unit_test(partitions_32_of_3_replicas_from_4_to_5_nodes_move_19),
        cmocka_unit_test(one_of_5_that_dies_and_returns_moves_only_its_share),
        cmocka_unit_test(a_sixth_node_takes_its_share_and_nothing_else_moves),
        cmocka_unit_test(partitions_64_have_distinct_neighbours_on_3_4_and_5_nodes),
        cmocka_unit_test(partitions_16_on_5_nodes_have_chains_of_4_that_round_robin_breaks),
    };
    return GROUP_RUN(tests);
}
