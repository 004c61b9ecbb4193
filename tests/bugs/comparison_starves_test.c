/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A chain was compared only when all its workers happened to be free. Where comparisons took longer
 * than their interval, other chains always had one of these workers, and the chain was never
 * compared.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "engine/control/control.h"
#include "engine/node/internal.h"
#include "tests/harness/durable.h"
#include "tests/harness/group.h"

#define PARTITIONS 14u

static bool all_are_compared(struct world *world, void *context)
{
    const struct membership *m = world_node(world, world_leader(world))->control->membership;
    (void)context;
    for (uint32_t place = 0; place < PARTITIONS; place++)
        if (m->digests.chain[place].outcome != DIGEST_EQUAL)
            return false;
    return true;
}

static void each_chain_gets_its_turn(void **state)
{
    (void)state;
    for (unsigned nodes = 4; nodes <= 7; nodes++) {
        struct world *world = world_create(&(struct world_config){.seed = nodes,
            .nodes = nodes,
            .replicas = 2,
            .partitions = PARTITIONS,
            .claim = TORC_CLAIM_SPREAD,
            .compare_ns = TALE_MS});
        durable_whole(world);
        assert_true(world_run_until(world, all_are_compared, NULL, PARTITIONS * 50 * TALE_MS));
        world_destroy(world);
    }
}

TEST_GROUP(comparison_starves)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(each_chain_gets_its_turn)};
    return GROUP_RUN(tests);
}
