/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A head whose disk was full took no new sessions; but, where none was free, it ended an idle one
 * each time that a new client asked, until the clients that were there had lost all of theirs.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "drivers/disk/sim.h"
#include "engine/ring/ring.h"
#include "tests/harness/durable.h"
#include "tests/harness/group.h"

#define MS       TALE_MS
#define SESSIONS 8u /* of a partition */

static void disk_of_the_head(struct world *world, uint64_t capacity)
{
    const struct ring *ring = world_ring(world);
    struct torc_disk *disk = world_disk(world, ring->member[ring_chain(ring, 0)[0].member].id);
    disk_sim_faults(disk, &(struct disk_sim_faults){.delay_ns = 20000, .capacity = capacity});
    if (capacity != 0)
        disk_sim_fail(disk, TORC_DISK_STREAM_WORKER, TORC_DISK_WRITE, 0, TORC_DISK_NO_SPACE);
}

static void sessions_outlive_a_full_disk(void **state)
{
    (void)state;
    struct hand client[SESSIONS], late;
    char key[16];
    struct world *world = durable_small(9, &client[0], 3);
    hand_key(world, 0, 0, key);
    for (unsigned i = 1; i < SESSIONS; i++) {
        client[i] = hand_new(world, i);
        assert_true(hand_open(&client[i], 0, 100 + i));
    }
    world_run(world, RING_SESSION_KEPT_MS * MS);
    disk_of_the_head(world, 4096);
    hand_send(&client[0], 0, 0, WIRE_OP_PUT, ++client[0].number, key, "v", 0);
    world_run(world, 50 * MS);
    late = hand_new(world, SESSIONS);
    for (unsigned i = 0; i < SESSIONS; i++) {
        hand_send(&late, 0, 0, WIRE_OP_SESSION_OPEN, 0, NULL, NULL, 200);
        assert_int_equal(hand_wait(&late, 0, 10 * MS).status, TORC_STATUS_NO_SPACE);
        world_run(world, 50 * MS);
    }
    disk_of_the_head(world, 0);
    world_run(world, 700 * MS);
    for (unsigned i = 0; i < SESSIONS; i++)
        assert_int_equal(hand_do(&client[i], 0, WIRE_OP_PUT, key, "w", 0).status, TORC_STATUS_OK);
    world_destroy(world);
}

TEST_GROUP(full_disk_ends_sessions)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(sessions_outlive_a_full_disk)};
    return GROUP_RUN(tests);
}
