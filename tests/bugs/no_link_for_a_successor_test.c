/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A worker with one vnode had three links: to predecessor, successor and tail. When the successor
 * died there was none for the next one, for the chain named the old ones until it had changed: an
 * assertion ended the node.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/harness/group.h"
#include "tests/harness/world.h"

#define S 1000000000ull

static bool whole(struct world *world, void *context)
{
    (void)context;
    return world_whole(world);
}

static void a_chain_of_five_loses_its_middle(void **state)
{
    (void)state;
    struct world *world =
        world_create(&(struct world_config){.seed = 1, .nodes = 5, .replicas = 5, .partitions = 1});
    assert_true(world_run_until(world, whole, NULL, 3 * S));
    world_kill(world, 3);
    world_run(world, S);
    world_start(world, 3);
    assert_true(world_run_until(world, whole, NULL, 3 * S));
    world_destroy(world);
}

TEST_GROUP(no_link_for_a_successor)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_chain_of_five_loses_its_middle)};
    return GROUP_RUN(tests);
}
