/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Whoever is lost, its heads spread over those that are left: in clusters of 3 to 64 members, as
 * they are claimed, and after members have come and gone.
 */
#include "engine/base/prng.h"
#include "tests/harness/group.h"
#include "tests/unit/engine/placement/ring_plan_fixture.h"

#define REPLICAS 3u

/* Heads that each member has once `lost` is gone; the most of them. */
static uint32_t most_heads_without(const struct planned *planned, uint16_t lost)
{
    uint32_t heads[TORC_NODES_MAX] = {0}, max = 0;
    for (uint32_t p = 0; p < planned->in.partitions; p++) {
        const struct plan_chain *chain = &planned->chain[p];
        assert_int_equal(chain->length, REPLICAS);
        const uint16_t head = chain->member[chain->member[0] == lost ? 1 : 0];
        heads[head]++;
        max = heads[head] > max ? heads[head] : max;
    }
    return max;
}

/* Of the chains of a head that a member is in, too, it is second in about half: five eighths and a
 * chain or two at most. */
static void check_seconds(const struct planned *planned, uint16_t head)
{
    uint32_t second[TORC_NODES_MAX] = {0}, both[TORC_NODES_MAX] = {0};
    for (uint32_t p = 0; p < planned->in.partitions; p++) {
        const struct plan_chain *chain = &planned->chain[p];
        if (chain->member[0] != head)
            continue;
        second[chain->member[1]]++;
        both[chain->member[1]]++;
        both[chain->member[2]]++;
    }
    for (uint16_t i = 0; i < planned->in.members; i++)
        assert_true(8 * second[i] <= 5 * both[i] + 12);
}

static void check(struct planned *planned)
{
    uint16_t usable = 0;
    for (uint16_t i = 0; i < planned->in.members; i++)
        usable += planned->member[i].state == PLAN_USABLE;
    for (uint16_t i = 0; i < planned->in.members; i++) {
        if (planned->member[i].state != PLAN_USABLE)
            continue;
        check_seconds(planned, i);
        const uint32_t own = (planned->in.partitions + usable - 1u) / usable;
        assert_true(most_heads_without(planned, i) <= own + (5 * own + 12) / 8);
    }
    planned_target(planned); /* what was reached stays */
    assert_int_equal(planned->report.joins + planned->report.leaves, 0);
    assert_int_equal(planned->report.rotations, 0);
}

static void whoever_is_lost_its_heads_are_spread(void **state)
{
    (void)state;
    static const uint32_t partitions[] = {64, 256, 1000};
    for (uint16_t members = 3; members <= 64; members++) {
        for (unsigned i = 0; i < sizeof partitions / sizeof partitions[0]; i++) {
            struct planned planned;
            planned_init(&planned, partitions[i], members, REPLICAS);
            planned_reach(&planned);
            check(&planned);
            for (uint16_t gone = 0; members > 3 && gone < members; gone += members / 3u) {
                planned.member[gone].state = PLAN_GONE;
                planned_reach(&planned);
                check(&planned);
                planned.member[gone].state = PLAN_USABLE;
                planned_reach(&planned);
                check(&planned);
            }
            planned_free(&planned);
        }
    }
}

/* Racks and capacities may keep heads from spreading. Then chains are left as they are: each plan
 * that is made of what was reached would turn some again, for ever. */
static void where_heads_cannot_spread_chains_come_to_rest(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 60; seed++) {
        struct prng prng = {.state = seed};
        struct planned planned;
        const uint32_t partitions = 64 + prng_below(&prng, 1500);
        const uint16_t members = (uint16_t)(4 + prng_below(&prng, 13));
        const uint32_t racks = 1 + prng_below(&prng, 5), share = partitions * REPLICAS / members;
        planned_init(&planned, partitions, members, REPLICAS);
        for (uint16_t i = 0; i < members; i++) {
            planned.member[i].rack = (uint16_t)prng_below(&prng, racks);
            planned.member[i].capacity = share / 2 + prng_below(&prng, 3 * share);
        }
        planned_reach(&planned);
        (void)planned_kill(&planned, (uint16_t)prng_below(&prng, members));
        for (unsigned plans = 0; plans < 4; plans++)
            planned_reach(&planned);
        if (planned.report.joins + planned.report.leaves + planned.report.rotations > 0)
            fail_msg("seed %lu: %u rotations in the fourth plan", (unsigned long)seed,
                planned.report.rotations);
        planned_free(&planned);
    }
}

TEST_GROUP(ring_plan_seconds)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(whoever_is_lost_its_heads_are_spread),
        cmocka_unit_test(where_heads_cannot_spread_chains_come_to_rest),
    };
    return GROUP_RUN(tests);
}
