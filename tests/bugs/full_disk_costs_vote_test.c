/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A voter with a full disk could append to Raft's log only until its reserve was used up. It then
 * confirmed nothing, so the crash of a second voter left no majority (rule J12).
 */
#include "drivers/disk/sim.h"
#include "tests/harness/durable.h"
#include "tests/harness/group.h"
#include "tests/harness/upgrade.h"

#define CHANGES 1500u /* a segment takes 255 */

static void a_voter_with_a_full_disk_keeps_counting(void **unused)
{
    (void)unused;
    struct world *world = durable_world(1, 3, 1, 3);
    const unsigned full = world_leader(world) % 3 + 1, crashed = full % 3 + 1;
    struct torc_disk *disk = world_disk(world, full);
    const uint64_t started = disk_sim_counters(disk)->started;
    disk_sim_hold(disk, 1);
    world_kill(world, crashed);
    for (unsigned i = 0; i < CHANGES; i++) {
        const struct wire_admin word = {.verb = WIRE_VERB_TRANSFER_LIMITS,
            .bucket = {i % 2 == 0 ? WIRE_TRANSFERS_PAUSE : WIRE_TRANSFERS_RESUME}};
        assert_int_equal(operator_ask(world, &word).status, TORC_STATUS_OK);
        if (i == CHANGES / 2) {
            world_kill(world, full);
            world_start(world, full);
            world_run(world, 3000 * TALE_MS);
        }
    }
    assert_true(disk_sim_counters(disk)->started >= started + 10); /* in both copies together */
    world_destroy(world);
}

TEST_GROUP(full_disk_costs_vote)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_voter_with_a_full_disk_keeps_counting),
    };
    return GROUP_RUN(tests);
}
