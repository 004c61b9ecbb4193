/* SPDX-License-Identifier: BSD-3-Clause
 *
 * After a member had failed, the others had too little memory for all replicas under the quota. The
 * plan took replicas from complete chains to make room, a moment before the leader lowered the
 * quota so that all of them fitted. These chains lacked a copy for no reason.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "engine/cluster/state.h"
#include "tests/harness/group.h"
#include "tests/harness/world.h"

#define MS         1000000ull
#define PARTITIONS 12u
#define REPLICAS   3u

/* Fails if a chain that was complete is short. True if all are complete, and without node 3. */
static bool is_repaired(struct world *world, void *context)
{
    bool *was_complete = context, all = true;
    const struct state *state = world_newest(world);
    for (uint32_t p = 0; p < PARTITIONS; p++) {
        const bool is_complete = state->chain[p].length >= REPLICAS &&
                                 state_position(state, p, state_slot(state, 3)) < 0;
        if (was_complete[p] && !is_complete)
            fail_msg("partition %u lost a replica under quota %u", p, state->class[0].kv_blocks);
        was_complete[p] = is_complete;
        all &= is_complete;
    }
    return all;
}

static void complete_chains_stay_complete(void **unused)
{
    (void)unused;
    bool was_complete[PARTITIONS] = {false};
    struct world *world = world_create(&(struct world_config){.seed = 1,
        .nodes = 5,
        .partitions = PARTITIONS,
        .replicas = REPLICAS,
        .claim = TORC_CLAIM_SPREAD,
        .memory = 1,
        .class = {.kv_blocks = 100}});
    assert_true(world_serving(world, 3000 * MS));
    world_run(world, 500 * MS);
    const uint32_t before = world_newest(world)->class[0].kv_blocks;
    world_kill(world, 3);
    assert_true(world_run_until(world, is_repaired, was_complete, 8000 * MS));
    assert_true(world_newest(world)->class[0].kv_blocks < before);
    world_destroy(world);
}

TEST_GROUP(replicas_went_before_the_quota)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(complete_chains_stay_complete)};
    return GROUP_RUN(tests);
}
