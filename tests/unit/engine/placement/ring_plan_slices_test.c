/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A plan in slices equals the plan that is made at once, and each slice keeps to its budget.
 */
#include "engine/base/prng.h"
#include "engine/placement/plan_workers.h"
#include "tests/harness/group.h"
#include "tests/unit/engine/placement/ring_plan_fixture.h"

#define CLUSTERS       150u
#define PARTITIONS_MAX 200u

static struct prng prng;

static uint32_t below(uint32_t bound)
{
    return (uint32_t)prng_below(&prng, bound);
}

static uint8_t worker_of(void *context, uint32_t partition, unsigned position)
{
    (void)context;
    return (uint8_t)((partition / 3 + position) % 4);
}

/* Some members come or go, move to another rack, or have little capacity. */
static void change_members(struct planned *planned, uint32_t racks)
{
    for (uint16_t i = 0; i < planned->in.members; i++)
        if (below(3) == 0)
            planned->member[i] =
                (struct plan_member){.state = below(2) == 0 ? PLAN_USABLE : (uint8_t)below(3),
                    .rack = (uint16_t)below(racks),
                    .capacity = below(3) == 0 ? below(planned->in.partitions) : UINT32_MAX};
}

static void compare_targets(struct planned *planned)
{
    static struct plan_chain target[PARTITIONS_MAX];
    const struct plan_input *in = &planned->in;
    struct plan_report report;
    unsigned slices = 0;
    planned_target(planned);
    plan_workers_begin(in, worker_of, NULL, planned->scratch, planned->target);
    assert_true(plan_workers_continue(planned->scratch, &(plan_budget){PLAN_UNLIMITED}));

    plan_target_begin(in, planned->scratch, target);
    for (bool is_done = false; !is_done; slices++) {
        plan_budget budget = 1 + below(8);
        is_done = plan_target_continue(planned->scratch, &budget, &report);
        assert_in_range(8 - budget, 0, in->partitions + 12u * in->members + 40);
    }
    plan_workers_begin(in, worker_of, NULL, planned->scratch, target);
    while (!plan_workers_continue(planned->scratch, &(plan_budget){1 + below(8)}))
        slices++;

    assert_true(slices > in->partitions / 4);
    assert_int_equal(report.joins, planned->report.joins);
    assert_int_equal(report.rotations, planned->report.rotations);
    for (uint32_t p = 0; p < in->partitions; p++) {
        assert_int_equal(target[p].length, planned->target[p].length);
        assert_memory_equal(target[p].member, planned->target[p].member, sizeof target[p].member);
    }
}

static void compare_steps(struct planned *planned)
{
    static struct plan_step step[PARTITIONS_MAX];
    const struct plan_limits limits = {.joins = below(64), .joins_member = 8, .min_members = 1};
    struct plan_progress progress;
    struct plan_steps sliced;
    const uint32_t count = plan_next(
        &planned->in, planned->target, &limits, planned->scratch, step, PARTITIONS_MAX, &progress);
    plan_next_begin(&planned->in, planned->target, &limits, planned->scratch, PARTITIONS_MAX);
    while (!plan_next_continue(planned->scratch, &(plan_budget){1 + below(8)}, &sliced)) {
    }
    assert_int_equal(sliced.count, count);
    assert_memory_equal(&sliced.progress, &progress, sizeof progress);
    for (uint32_t i = 0; i < count; i++) {
        assert_int_equal(sliced.step[i].partition, step[i].partition);
        assert_int_equal(sliced.step[i].member, step[i].member);
        assert_int_equal(sliced.step[i].action, step[i].action);
    }
}

static void the_budget_changes_no_result(void **unused)
{
    (void)unused;
    for (unsigned cluster = 0; cluster < CLUSTERS; cluster++) {
        struct planned planned;
        const uint32_t partitions = 1 + below(PARTITIONS_MAX);
        const uint32_t members = 1 + below(12);
        const uint32_t racks = below(2) == 0 ? 1 : 2 + below(3);
        planned_init(&planned, partitions, (uint16_t)members, (uint8_t)(1 + below(5)));
        planned.in.claim = below(4) == 0 ? TORC_CLAIM_BLOCKS : TORC_CLAIM_SPREAD;
        for (unsigned change = 0; change < 5; change++) {
            compare_targets(&planned);
            compare_steps(&planned);
            memcpy(planned.chain, planned.target, sizeof *planned.chain * partitions);
            change_members(&planned, racks);
        }
        planned_free(&planned);
    }
}

TEST_GROUP(ring_plan_slices)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_budget_changes_no_result)};
    return GROUP_RUN(tests);
}
