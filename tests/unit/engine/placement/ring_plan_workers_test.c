/* SPDX-License-Identifier: BSD-3-Clause
 *
 * When a member is added, the workers of the others give up equally many replicas.
 */
#include "engine/base/prng.h"
#include "engine/placement/plan_workers.h"
#include "tests/harness/group.h"
#include "tests/unit/engine/placement/ring_plan_fixture.h"

enum { PARTITIONS = 1024, MEMBERS = 6, WORKERS = 16, REPLICAS = 3, NEW = MEMBERS - 1 };

static uint8_t worker[PARTITIONS][REPLICAS];

static uint8_t worker_of(void *context, uint32_t partition, unsigned position)
{
    (void)context;
    return worker[partition][position];
}

/* Plans for a new member. The others' replicas are on their workers evenly, but in no order. */
static void add_member(struct planned *planned, unsigned workers)
{
    unsigned replicas[MEMBERS] = {0};
    bool is_pinned[PARTITIONS] = {false};
    struct prng prng = {1};
    planned_init(planned, PARTITIONS, MEMBERS, REPLICAS);
    planned->member[NEW].state = PLAN_GONE;
    planned_reach(planned);
    for (uint32_t left = PARTITIONS; left > 0;) {
        const uint32_t p = prng_below(&prng, PARTITIONS);
        for (unsigned i = 0; i < REPLICAS && !is_pinned[p]; i++)
            worker[p][i] = (uint8_t)(replicas[planned->chain[p].member[i]]++ % workers);
        left -= !is_pinned[p];
        is_pinned[p] = true;
    }
    planned->member[NEW].state = PLAN_USABLE;
    planned_target(planned);
}

static unsigned most_kept(const struct planned *planned)
{
    unsigned kept[MEMBERS][WORKERS] = {{0}}, most = 0;
    for (uint32_t p = 0; p < PARTITIONS; p++) {
        for (unsigned i = 0; i < REPLICAS; i++) {
            const uint16_t member = planned->chain[p].member[i];
            unsigned *count = &kept[member][worker[p][i]];
            *count += planned_has(&planned->target[p], member);
            most = *count > most ? *count : most;
        }
    }
    return most;
}

/* A checksum of the pairs of chain and target, whichever partitions have them. */
static uint64_t changes(const struct planned *planned)
{
    uint64_t sum = 0;
    for (uint32_t p = 0; p < PARTITIONS; p++) {
        uint64_t pair = 0;
        for (unsigned i = 0; i < REPLICAS; i++)
            pair = (pair * MEMBERS + planned->chain[p].member[i]) * MEMBERS +
                   planned->target[p].member[i];
        sum += prng_next(&(struct prng){pair});
    }
    return sum;
}

static void even_out(struct planned *planned)
{
    plan_workers_begin(&planned->in, worker_of, NULL, planned->scratch, planned->target);
    assert_true(plan_workers_continue(planned->scratch, &(plan_budget){PLAN_UNLIMITED}));
}

static void workers_become_even_by_the_same_moves(void **state)
{
    (void)state;
    const unsigned mean = PARTITIONS * REPLICAS / MEMBERS / WORKERS;
    struct planned planned;
    add_member(&planned, WORKERS);
    const uint64_t before = changes(&planned);
    assert_true(most_kept(&planned) > mean + 2);
    even_out(&planned);
    assert_in_range(most_kept(&planned), mean, mean + 1);
    assert_int_equal(changes(&planned), before);
    planned_free(&planned);
}

static void members_with_one_worker_keep_their_target(void **state)
{
    (void)state;
    static struct plan_chain before[PARTITIONS];
    struct planned planned;
    add_member(&planned, 1);
    memcpy(before, planned.target, sizeof before);
    even_out(&planned);
    assert_memory_equal(planned.target, before, sizeof before);
    planned_free(&planned);
}

TEST_GROUP(ring_plan_workers)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(workers_become_even_by_the_same_moves),
        cmocka_unit_test(members_with_one_worker_keep_their_target),
    };
    return GROUP_RUN(tests);
}
