/* SPDX-License-Identifier: BSD-3-Clause
 *
 * With `claim: blocks`, the leader made a new target whenever a join could not begin, as for a
 * partition that has no replica up. Each target undid the steps of the last. So other chains moved
 * a replica back and forth, or changed their order, for as long as the fault lasted.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "engine/cluster/state.h"
#include "engine/ring/image.h"
#include "tests/harness/group.h"
#include "tests/harness/upgrade.h"
#include "tests/harness/world.h"

#define MS 1000000ull

/* Its only partition is on nodes 1 and 2, as the first layout has it. */
static void add_small_class(struct world *world)
{
    struct wire_admin word = {.verb = WIRE_VERB_BUCKET, .first = WIRE_BUCKET_CREATE};
    const struct ring_image_class class = {.replicas = 2, .partitions = 1, .hash = TORC_HASH_XXH3};
    memcpy(word.bucket, &(struct ring_bucket){.name = "small"}, sizeof(struct ring_bucket));
    memcpy(word.class, &class, sizeof class);
    assert_int_equal(operator_ask(world, &word).status, TORC_STATUS_OK);
    world_run(world, 50 * MS);
}

static void lose_two_nodes(uint32_t seed, bool has_small_class)
{
    struct world *world = world_create(&(struct world_config){.seed = seed,
        .nodes = 5,
        .partitions = 6 + seed % 6,
        .places = has_small_class ? 7 + seed % 6 : 0,
        .replicas = 2,
        .claim = TORC_CLAIM_BLOCKS,
        .memory = seed > 6 ? 4 : 0,
        .voter_away_ns = 50 * MS});
    assert_true(world_serving(world, 1000 * MS));
    if (has_small_class)
        add_small_class(world);
    world_kill(world, 1);
    world_kill(world, 2);
    world_run(world, 400 * MS);
    const uint64_t epoch = world_newest(world)->epoch;
    world_run(world, 100 * MS);
    assert_int_equal(world_newest(world)->epoch, epoch);
    world_destroy(world);
}

static void chains_come_to_rest_beside_a_lost_partition(void **state)
{
    (void)state;
    for (uint32_t seed = 1; seed <= 12; seed++)
        lose_two_nodes(seed, false);
}

static void chains_come_to_rest_beside_a_lost_class(void **state)
{
    (void)state;
    for (uint32_t seed = 1; seed <= 12; seed++)
        lose_two_nodes(seed, true);
}

TEST_GROUP(replica_moves_for_ever)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(chains_come_to_rest_beside_a_lost_partition),
        cmocka_unit_test(chains_come_to_rest_beside_a_lost_class),
    };
    return GROUP_RUN(tests);
}
