/* SPDX-License-Identifier: BSD-3-Clause
 *
 * With `claim: blocks`, the leader made a new target whenever a join could not begin, as for a
 * partition that has no replica up. Each target undid the steps of the last. So other chains moved
 * a replica back and forth, or changed their order, for as long as the fault lasted.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "engine/cluster/state.h"
#include "tests/harness/group.h"
#include "tests/harness/world.h"

#define MS 1000000ull

static void chains_come_to_rest_beside_a_lost_partition(void **state)
{
    (void)state;
    for (uint32_t seed = 1; seed <= 12; seed++) {
        struct world *world = world_create(&(struct world_config){.seed = seed,
            .nodes = 5,
            .partitions = 6 + seed % 6,
            .replicas = 2,
            .claim = TORC_CLAIM_BLOCKS,
            .memory = seed > 6 ? 4 : 0,
            .voter_away_ns = 50 * MS});
        assert_true(world_serving(world, 1000 * MS));
        world_kill(world, 1);
        world_kill(world, 2);
        world_run(world, 400 * MS);
        const uint64_t epoch = world_newest(world)->epoch;
        world_run(world, 100 * MS);
        assert_int_equal(world_newest(world)->epoch, epoch);
        world_destroy(world);
    }
}

TEST_GROUP(replica_moves_for_ever)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(chains_come_to_rest_beside_a_lost_partition),
    };
    return GROUP_RUN(tests);
}
