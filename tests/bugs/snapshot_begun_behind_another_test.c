/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A snapshot of the cluster's state was still being written when the next one was wanted: the end
 * of the first and the beginning of the second came into one batch. The first was then taken to
 * begin there, and segments with most of it were removed. After a power cut the member took itself
 * for one that had forgotten what it promised.
 */
#define IMAGE_BYTES (4096u * 1024)
#include "tests/harness/group.h"
#include "tests/unit/engine/raft/raft_home.h"

static uint8_t images[2][IMAGE_BYTES];
static struct raft_image heads[2];

static void snapshot(struct home *home, unsigned which, uint64_t index, uint32_t bytes)
{
    struct raft_persist persist = {.snapshot = &heads[which], .snapshot_data = images[which]};
    struct member *now = &home->raft.now;
    now->snapshot = index;
    now->snapshot_term = now->entry[index];
    now->snapshot_bytes = bytes;
    fill_image(images[which], index, bytes);
    heads[which] = (struct raft_image){.index = index,
        .term = now->snapshot_term,
        .bytes = bytes,
        .crc = wire_crc(WIRE_CRC_START, images[which], bytes)};
    if (which == 0)
        home_append(home, &persist, 10);
    home_persist(home, &persist);
}

/* Both are under way; the power goes after so many events on the disk. */
static void cut_after(unsigned events)
{
    static const struct disk_sim_faults calm = {.delay_ns = 100};
    struct home *home = home_begin(1, &calm);
    struct raft_persist persist = {0};
    home_vote(home, &persist);
    home_append(home, &persist, 300);
    home_persist(home, &persist);
    home_settle(home);
    snapshot(home, 0, 300, 614000);
    snapshot(home, 1, 305, 2000000);
    home_turn(home);
    for (unsigned i = 0; i < events && disk_sim_next_ns(home->disk) != UINT64_MAX; i++) {
        home->now_ns = disk_sim_next_ns(home->disk);
        home_turn(home);
    }
    home_crash(home, DISK_SIM_POWER);
    home_end(home);
}

static void each_begins_where_it_does(void **state)
{
    (void)state;
    for (unsigned events = 0; events < 40; events++)
        cut_after(events);
}

TEST_GROUP(snapshot_begun_behind_another)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(each_begins_where_it_does)};
    return GROUP_RUN(tests);
}
