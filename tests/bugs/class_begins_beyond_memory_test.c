/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A class more takes its memory off the first one, whose vnodes lower their quotas one by one.
 * Vnodes of the new class took writes before that, so that all together could hold more than their
 * worker has: it would have stopped in an assertion.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "engine/control/control.h"
#include "engine/control/leader/leader.h"
#include "engine/node/internal.h"
#include "tests/harness/group.h"
#include "tests/harness/world.h"

#define MS 1000000ull

static const struct ring_class wanted = {
    .replicas = 2, .partitions = 8, .hash = TORC_HASH_SHA1, .min_members = 1, .kv_blocks = 100};

static bool is_made(struct world *world, void *context)
{
    const unsigned leader = world_leader(world);
    uint16_t number;
    const char *why;
    (void)context;
    return leader != 0 && class_choose(world_node(world, leader)->control->membership, &wanted,
                              "kv", &number, &why) == CLASS_EXISTS;
}

/* After each step of a worker: what its vnodes may hold together. */
static void look(void *context, unsigned id, unsigned worker)
{
    const struct vnode_set *set = &world_node(context, id)->worker[worker]->vnodes;
    uint64_t sum = 0;
    for (uint32_t i = 0; i < set->chains.vnodes; i++)
        if (set->vnode[i].use == VNODE_IN_CHAIN)
            sum += set->limits[i] == 0 ? set->first_blocks[set->chains.chain[i].class]
                                       : set->limits[i] & WIRE_LIMITS_BLOCKS;
    if (sum > set->service_blocks)
        fail_msg("node %u promised %lu blocks, and has %lu", id, (unsigned long)sum,
            (unsigned long)set->service_blocks);
}

static void a_new_class_waits_for_memory(void **state)
{
    (void)state;
    struct world *world = world_create(&(struct world_config){
        .seed = 6, .nodes = 3, .places = 20, .memory = 1, .class = {.kv_blocks = 100}});
    world_watch(world, look, world);
    assert_true(world_serving(world, 3000 * MS));
    world_run(world, 3000 * MS);
    const uint32_t before = world_newest(world)->class[0].kv_blocks;
    assert_true(before > 400); /* it has taken what there is */
    assert_true(world_run_until(world, is_made, NULL, 1000 * MS));
    assert_true(world_serving(world, 3000 * MS));
    world_run(world, 1000 * MS);
    assert_true(world_newest(world)->class[0].kv_blocks < before);
    world_watch(world, NULL, NULL);
    world_destroy(world);
}

TEST_GROUP(class_begins_beyond_memory)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_new_class_waits_for_memory),
    };
    return GROUP_RUN(tests);
}
