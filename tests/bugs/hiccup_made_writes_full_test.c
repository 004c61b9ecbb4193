/* SPDX-License-Identifier: BSD-3-Clause
 *
 * After a hiccup, a member joins all of its chains at once, and a chain with a joiner lends no
 * memory. The leader took that for a lack of memory, so a nearly empty cluster answered FULL.
 */
#include "tests/cluster/lending_fixture.h"
#include "tests/harness/group.h"

#define CANDIDATES 400u /* keys, of which a ninth are in partition 0 */

static bool all_have_a_joiner(struct world *world, void *unused)
{
    (void)unused;
    const struct state *state = world_newest(world);
    for (uint32_t p = 0; p < state->places; p++)
        if (state->chain[p].joined == 0)
            return false;
    return true;
}

static void a_write_waits_for_chains_that_lend_after_their_join(void **unused)
{
    (void)unused;
    struct world_config config = world_shipped();
    config.partitions = 9;
    config.delay_ns = MS / 2;
    struct world *world = new_world(config);
    struct load_config calls = {
        .keys = 9, .value_bytes = 8, .deadline_ns = 5000 * MS, .is_signed = true, .every_ns = MS};
    struct load *small = load_create(world, &calls);
    calls.client = 1;
    calls.keys = CANDIDATES;
    calls.value_bytes = 1100;
    struct load *large = load_create(world, &calls);
    load_resume(small);
    world_run(world, 2 * config.lease_ns);

    bool wanted[CANDIDATES] = {0};
    unsigned count = 0;
    for (unsigned key = 0; key < CANDIDATES && count < 3 * FIRST / VALUE_BLOCKS; key++)
        count += wanted[key] = load_partition(large, key) == 0;
    world_pause(world, world_leader(world) % 3 + 1, 50 * MS);
    assert_true(world_run_until(world, all_have_a_joiner, NULL, 1000 * MS));
    assert_int_equal(load_all(large, LOAD_PUT, wanted, NULL), 3 * FIRST / VALUE_BLOCKS);
    load_destroy(small);
    load_destroy(large);
    world_destroy(world);
}

TEST_GROUP(hiccup_made_writes_full)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_write_waits_for_chains_that_lend_after_their_join),
    };
    return GROUP_RUN(tests);
}
