/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A worker with nothing to do sleeps until it is needed. Each such sleep was counted as a pause,
 * which is what operators look at for cores that are taken away.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "engine/node/internal.h"
#include "engine/node/worker.h"
#include "tests/harness/group.h"
#include "tests/harness/world.h"

#define MS 1000000ull

/* A loop that begins `after_ns` after the last one, of which `slept_ns` were asleep. */
static void step(struct node *node, uint64_t *now_ns, uint64_t after_ns, uint64_t slept_ns)
{
    uint8_t buffer[WIRE_PACKET_BYTES];
    struct torc_tx tx = {.data = buffer, .capacity = sizeof buffer};
    *now_ns += after_ns;
    struct torc_burst burst = {.tx = &tx, .tx_count = 1, .now_ns = *now_ns, .slept_ns = slept_ns};
    node_worker_step(node, 0, &burst);
}

static void only_what_exceeds_its_own_sleep_is_a_pause(void **state)
{
    (void)state;
    struct world *world = world_create(&(struct world_config){.nodes = 1});
    assert_true(world_serving(world, 100 * MS));
    struct node *node = world_node(world, 1);
    const struct histogram *pause = &node->worker[0]->side->durations.pause;
    uint64_t now_ns = world_now_ns(world);
    step(node, &now_ns, 1, 0);
    const uint64_t before = pause->count;
    step(node, &now_ns, 50 * MS, 50 * MS);
    assert_int_equal(pause->count, before);
    step(node, &now_ns, 5 * MS, 0);
    assert_int_equal(pause->count, before + 1);
    step(node, &now_ns, 50 * MS, 10 * MS); /* woken 40 ms late */
    assert_int_equal(pause->count, before + 2);
    assert_true(pause->max_ns >= 40 * MS && pause->max_ns < 50 * MS);
    world_destroy(world);
}

TEST_GROUP(own_sleep_counted_as_pause)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_what_exceeds_its_own_sleep_is_a_pause),
    };
    return GROUP_RUN(tests);
}
