/* SPDX-License-Identifier: BSD-3-Clause
 *
 * While its disk was slow, or full, a member left a chain and came back: both states waited in one
 * batch. At the next start pieces of the first were taken for some of the second, and the node
 * refused its own log.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/harness/durable.h"
#include "tests/harness/group.h"
#include "tests/harness/scar.h"

static void the_later_one_counts(void **state)
{
    (void)state;
    struct hand hand;
    struct world *world = durable_small(31, &hand, 20);
    node_disk_renew(world_node(world, 2), 0, 2); /* a snapshot that holds something */
    world_run(world, 100 * TALE_MS);
    world_kill(world, 2);
    scar_return(world, 2, 0);
    world_start(world, 2);
    durable_whole(world);
    durable_put(&hand, 0, 1, 99);
    durable_is_there(&hand, 0, 1, 99);
    world_destroy(world);
}

TEST_GROUP(two_states_in_one_batch)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_later_one_counts)};
    return GROUP_RUN(tests);
}
