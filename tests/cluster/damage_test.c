/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Durability `disk`, and disks that change what they were given: every byte that flipped is found,
 * whatever one member lost its chain brings back, and what all lost is not made up.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

#include "drivers/disk/sim.h"
#include "engine/cluster/state.h"
#include "engine/shared/shared.h"
#include "engine/storage/batch.h"
#include "engine/wire/control.h"
#include "tests/harness/durable.h"
#include "tests/harness/group.h"
#include "tests/harness/tale.h"
#include "tests/sanitized.h"

#define MS TALE_MS

/*
 * A node restarts for each byte that flips, which takes ten times as long where a sanitizer
 * watches. There a run flips one byte in 13.
 */
#define FLIP_STEP (TESTS_SANITIZED ? 13u : 1u)

/* The newest segment of node's log, and how much of it was written. */
struct extent {
    struct torc_disk_segment segment;
    uint8_t *data;
    uint64_t used;
};

static struct extent newest(struct world *world, unsigned id)
{
    struct torc_disk *disk = world_disk(world, id);
    struct torc_disk_segment segment[64];
    const int count = disk->ops->list(disk, TORC_DISK_STREAM_WORKER, segment, 64);
    struct extent extent = {.segment = segment[count - 1]};
    extent.data = calloc(1, extent.segment.bytes);
    disk->ops->read(
        disk, TORC_DISK_STREAM_WORKER, &extent.segment, extent.data, extent.segment.bytes);
    for (uint64_t i = 0; i < extent.segment.bytes; i++)
        if (extent.data[i] != 0)
            extent.used = i + 1;
    return extent;
}

static void flip(
    struct world *world, unsigned id, const struct extent *extent, uint64_t at, uint8_t bits)
{
    assert_true(disk_sim_flip(
        world_disk(world, id), TORC_DISK_STREAM_WORKER, extent->segment.segment, at, bits));
}

static const struct shared_kept *kept(struct world *world, unsigned id, uint32_t partition)
{
    return &((const struct shared *)world_node(world, id))->kept[partition];
}

/* The log has the session, the quota, and three puts. */
static void every_flipped_byte_is_seen(void **state)
{
    (void)state;
    const uint64_t entries = 5;
    struct hand hand;
    struct world *world = durable_small(3, &hand, 3);
    world_kill(world, 2);
    const struct extent extent = newest(world, 2);
    /* Other bytes in each run. */
    const uint64_t first = (uint64_t)time(NULL) % FLIP_STEP;
    print_message("%llu bytes, one in %u flipped, from byte %llu on\n",
        (unsigned long long)extent.used, FLIP_STEP, (unsigned long long)first);
    for (uint64_t at = first; at < extent.used; at += FLIP_STEP) {
        flip(world, 2, &extent, at, (uint8_t)(1u << at % 8));
        world_start(world, 2);
        const struct node_restore_report *report = node_restore_report(world_node(world, 2));
        const struct shared_kept *log = kept(world, 2, 0);
        assert_true(report->damaged + report->torn > 0);
        assert_true(log->last <= entries);
        assert_true(log->is_present == 0 || log->last == entries || log->suspect != 0);
        world_kill(world, 2);
        flip(world, 2, &extent, at, (uint8_t)(1u << at % 8));
    }
    world_start(world, 2);
    assert_int_equal(node_restore_report(world_node(world, 2))->damaged, 0);
    assert_int_equal(kept(world, 2, 0)->last, entries);
    free(extent.data);
    world_destroy(world);
}

static void damage_on_one_is_repaired_by_the_others(void **state)
{
    (void)state;
    struct hand hand;
    struct world *world = durable_small(4, &hand, 6);
    for (unsigned turn = 0; turn < 40; turn++) {
        const unsigned id = 1 + turn % 3;
        world_kill(world, id);
        const struct extent extent = newest(world, id);
        flip(world, id, &extent, extent.used * turn / 40, 0x10);
        free(extent.data);
        world_start(world, id);
        durable_whole(world);
        durable_put(&hand, 0, turn % 6, turn);
        durable_is_there(&hand, 0, turn % 6, turn);
    }
    durable_down_and_up(world, 3);
    for (unsigned i = 34; i < 40; i++)
        durable_is_there(&hand, 0, i % 6, i);
    world_destroy(world);
}

/* As if nothing had ever been written there. */
static void blank(
    struct world *world, unsigned id, const struct extent *extent, uint64_t from, uint64_t to)
{
    for (uint64_t at = from; at < to; at++)
        if (extent->data[at] != 0)
            flip(world, id, extent, at, extent->data[at]);
}

/* The blocks of the last batch with records are as if they had never been written. */
static void lose_last_write(struct world *world, unsigned id)
{
    const struct extent extent = newest(world, id);
    uint64_t from = 0, to = 0;
    for (uint64_t at = TORC_DISK_BLOCK, next; at < extent.used; at = next) {
        const struct disk_batch *batch = (const struct disk_batch *)(extent.data + at);
        next = at + batch->bytes;
        from = batch->records > 0 ? at : from;
        to = batch->records > 0 ? next : to;
    }
    blank(world, id, &extent, from, to);
    free(extent.data);
}

/*
 * The head's disk lost the last write after it had said that it was there, and only the head comes
 * back. What was acknowledged is on the others: it must not go on without them.
 */
static void a_lost_write_is_missed(void **state)
{
    (void)state;
    struct hand hand;
    struct world *world = durable_small(6, &hand, 3);
    durable_put(&hand, 0, 1, 77);
    world_run(world, 200 * MS);
    for (unsigned id = 1; id <= 3; id++)
        world_kill(world, id);
    for (unsigned id = 1; id <= 3; id++)
        if (id != 3)
            lose_last_write(world, id);
    world_start(world, 1);
    world_start(world, 2);
    assert_true(kept(world, 1, 0)->suspect != 0 && kept(world, 2, 0)->suspect != 0);
    world_run(world, 1000 * MS);
    assert_true(state_halted(world_newest(world), 0));
    world_start(world, 3);
    durable_whole(world);
    durable_is_there(&hand, 0, 1, 77);
    world_destroy(world);
}

/* Leaves of the last batch, which has no records, one of the two sectors that are not 0. */
static void cut_vouching_batch(struct world *world, unsigned id, bool head)
{
    const struct extent extent = newest(world, id);
    const uint64_t last = (extent.used - 1) / TORC_DISK_BLOCK * TORC_DISK_BLOCK;
    const uint64_t from = head ? last + DISK_SECTOR : last;
    const uint64_t to = head ? last + TORC_DISK_BLOCK : last + DISK_SECTOR;
    assert_int_equal(((const struct disk_batch *)(extent.data + last))->records, 0);
    blank(world, id, &extent, from, to);
    free(extent.data);
}

/* The power goes while all vouch for their last batches, as they do at about the same time. */
static void a_vouching_batch_that_was_cut_is_no_loss(void **state)
{
    (void)state;
    struct hand hand;
    struct world *world = durable_small(6, &hand, 3);
    durable_put(&hand, 0, 1, 77);
    world_run(world, 200 * MS);
    for (unsigned id = 1; id <= 3; id++)
        world_kill(world, id);
    for (unsigned id = 1; id <= 3; id++)
        cut_vouching_batch(world, id, id != 2);
    world_start(world, 1);
    world_start(world, 2);
    assert_int_equal(kept(world, 1, 0)->suspect, 0);
    assert_int_equal(kept(world, 2, 0)->suspect, 0);
    world_run(world, 1000 * MS);
    assert_false(state_halted(world_newest(world), 0));
    durable_is_there(&hand, 0, 1, 77);
    world_destroy(world);
}

static void what_cannot_be_read_is_repaired_by_the_others(void **state)
{
    (void)state;
    struct hand hand;
    struct world *world = durable_small(6, &hand, 6);
    for (unsigned turn = 0; turn < 12; turn++) {
        const unsigned id = 1 + turn % 3;
        world_kill(world, id);
        const struct extent extent = newest(world, id);
        disk_sim_unreadable(world_disk(world, id), TORC_DISK_STREAM_WORKER, extent.segment.segment,
            extent.used * turn / 12);
        free(extent.data);
        world_start(world, id);
        assert_true(world_disk(world, id)->unreadable > 0);
        assert_true(node_restore_report(world_node(world, id))->damaged > 0);
        durable_whole(world);
        durable_put(&hand, 0, turn % 6, turn);
        durable_is_there(&hand, 0, turn % 6, turn);
    }
    world_destroy(world);
}

/* torc partition reset --accept-loss, said to whoever leads. */
static void accept_loss(struct world *world)
{
    tale_operate(world, &(struct wire_admin){.verb = WIRE_VERB_RESET, .epoch = UINT64_MAX});
}

static void damage_on_all_is_waited_with(void **state)
{
    (void)state;
    struct hand hand;
    struct world *world = durable_small(5, &hand, 6);
    for (unsigned id = 1; id <= 3; id++)
        world_kill(world, id);
    for (unsigned id = 1; id <= 3; id++) {
        const struct extent extent = newest(world, id);
        flip(world, id, &extent, extent.used - 3 * TORC_DISK_BLOCK + 100, 1);
        free(extent.data);
        world_start(world, id);
        assert_true(kept(world, id, 0)->suspect != 0);
    }
    world_run(world, 3000 * MS);
    assert_true(state_halted(world_newest(world), 0));
    accept_loss(world);
    durable_whole(world);
    durable_is_there(&hand, 0, 0, 0); /* what stands before the damage is not given up */
    durable_put(&hand, 0, 1, 9);
    world_destroy(world);
}

static bool is_listed(struct world *world, unsigned id, uint64_t number)
{
    struct torc_disk *disk = world_disk(world, id);
    struct torc_disk_segment segment[64];
    const int count = disk->ops->list(disk, TORC_DISK_STREAM_WORKER, segment, 64);
    for (int i = 0; i < count; i++)
        if (segment[i].segment == number)
            return true;
    return false;
}

/* As if somebody had found damage there, or wanted snapshots. */
static void renew_all(struct world *world)
{
    for (unsigned id = 1; id <= 3; id++)
        node_disk_renew(world_node(world, id), 0, UINT64_MAX);
    world_run(world, 500 * MS);
}

/* Each member lost another entry: every one is whole on two disks. */
static void what_a_chain_in_doubt_may_need_stays(void **state)
{
    (void)state;
    struct hand hand;
    uint64_t damaged[4];
    struct world *world = durable_small(16, &hand, 8);
    uint64_t last[4] = {0};
    for (unsigned id = 1; id <= 3; id++)
        world_kill(world, id);
    for (unsigned id = 1; id <= 3; id++) {
        const struct extent extent = newest(world, id);
        flip(world, id, &extent, extent.used - (2 + id) * TORC_DISK_BLOCK + 100, 1);
        damaged[id] = extent.segment.segment;
        free(extent.data);
    }
    for (unsigned turn = 0; turn < 3; turn++) {
        for (unsigned id = 1; id <= 3; id++) {
            if (turn > 0)
                world_kill(world, id);
            world_start(world, id);
            assert_true((kept(world, id, 0)->suspect & WIRE_KEPT_DAMAGED) != 0);
            assert_true(turn == 0 || kept(world, id, 0)->last == last[id]);
            last[id] = kept(world, id, 0)->last;
        }
        world_run(world, 1000 * MS);
        assert_true(state_halted(world_newest(world), 0));
        renew_all(world);
    }
    accept_loss(world);
    durable_whole(world);
    renew_all(world);
    for (unsigned id = 1; id <= 3; id++)
        assert_false(is_listed(world, id, damaged[id]));
    durable_is_there(&hand, 0, 0, 0);
    world_destroy(world);
}

/* One partition waits for its operator; the log serves the other one on, within its budget. */
static void who_waits_does_not_stop_the_others(void **state)
{
    (void)state;
    struct hand hand[2];
    uint64_t damaged[4];
    struct world *world = durable_world(17, 3, 1, 2);
    durable_open(hand, world, 2);
    for (unsigned i = 0; i < 9; i++)
        durable_put(&hand[i % 9 < 6], i % 9 < 6, i, i);
    durable_put(&hand[1], 1, 9, 9);
    world_run(world, 20 * MS);
    for (unsigned id = 1; id <= 3; id++)
        world_kill(world, id);
    for (unsigned id = 1; id <= 3; id++) {
        const struct extent extent = newest(world, id);
        flip(world, id, &extent, extent.used - 2 * TORC_DISK_BLOCK + 100, 1);
        damaged[id] = extent.segment.segment;
        free(extent.data);
        world_start(world, id);
        assert_int_equal(kept(world, id, 0)->suspect, WIRE_KEPT_DAMAGED);
        assert_int_equal(kept(world, id, 1)->suspect, 0);
    }
    world_run(world, 1000 * MS);
    for (unsigned i = 0; i < 9000; i++)
        durable_put(&hand[1], 1, i % 50, i);
    for (unsigned id = 1; id <= 3; id++) {
        world_kill(world, id);
        assert_false(is_listed(world, id, damaged[id]));
        assert_true(disk_sim_counters(world_disk(world, id))->deleted > 8);
        assert_int_equal(disk_sim_counters(world_disk(world, id))->misused, 0);
    }
    for (unsigned id = 1; id <= 3; id++) {
        world_start(world, id);
        assert_int_equal(kept(world, id, 0)->suspect, WIRE_KEPT_DAMAGED);
        assert_int_equal(kept(world, id, 1)->suspect & WIRE_KEPT_DAMAGED, 0);
    }
    world_run(world, 1000 * MS);
    assert_true(state_halted(world_newest(world), 0));
    for (unsigned i = 8950; i < 9000; i++)
        durable_is_there(&hand[1], 1, i % 50, i);
    accept_loss(world);
    durable_whole(world);
    durable_is_there(&hand[0], 0, 6, 6);
    world_destroy(world);
}

/* A batch had an entry of one partition; nothing was written of the others since. */
static void only_who_lost_something_is_in_doubt(void **state)
{
    (void)state;
    struct hand hand[4];
    uint64_t at[4];
    struct world *world = durable_world(19, 3, 1, 4);
    durable_open(hand, world, 4);
    for (unsigned i = 0; i < 12; i++)
        durable_put(&hand[3 - i / 3], 3 - i / 3, i, i);
    for (unsigned id = 1; id <= 3; id++) {
        const struct extent extent = newest(world, id);
        at[id] = extent.used - TORC_DISK_BLOCK + 100;
        free(extent.data);
    }
    world_run(world, 2000 * MS);
    for (unsigned id = 1; id <= 3; id++)
        world_kill(world, id);
    for (unsigned id = 1; id <= 3; id++) {
        const struct extent extent = newest(world, id);
        flip(world, id, &extent, at[id], 1);
        free(extent.data);
        world_start(world, id);
        assert_int_equal(kept(world, id, 0)->suspect, WIRE_KEPT_DAMAGED);
        for (uint32_t p = 1; p < 4; p++)
            assert_int_equal(kept(world, id, p)->suspect, 0);
    }
    world_run(world, 1000 * MS);
    for (unsigned i = 0; i < 9; i++)
        durable_is_there(&hand[3 - i / 3], 3 - i / 3, i, i);
    assert_true(state_halted(world_newest(world), 0));
    world_destroy(world);
}

static uint64_t find(const struct extent *extent, const char *text)
{
    for (uint64_t at = 0; at + strlen(text) <= extent->used; at++)
        if (memcmp(extent->data + at, text, strlen(text)) == 0)
            return at;
    fail_msg("%s is not there", text);
    return 0;
}

/* Many partitions share a batch, and one bit of it is wrong, on every member. */
static void of_a_damaged_batch_one_record_is_lost(void **state)
{
    (void)state;
    struct hand hand[4];
    struct world *world = durable_world(20, 3, 1, 4);
    char key[16], value[16];
    durable_open(hand, world, 4);
    for (uint32_t p = 0; p < 4; p++)
        durable_put(&hand[p], p, 0, 5);
    for (uint32_t p = 0; p < 4; p++) {
        hand_key(world, p, 1, key);
        (void)snprintf(value, sizeof value, "together %u", p);
        hand_send(&hand[p], 0, p, WIRE_OP_PUT, ++hand[p].number, key, value, 0);
    }
    world_run(world, 2000 * MS);
    for (unsigned id = 1; id <= 3; id++)
        world_kill(world, id);
    for (unsigned id = 1; id <= 3; id++) {
        const struct extent extent = newest(world, id);
        flip(world, id, &extent, find(&extent, "together 0"), 1);
        free(extent.data);
        world_start(world, id);
        for (uint32_t p = 0; p < 4; p++)
            assert_int_equal(kept(world, id, p)->suspect, p == 0 ? WIRE_KEPT_DAMAGED : 0);
    }
    world_run(world, 1000 * MS);
    durable_is_there(&hand[2], 2, 0, 5);
    hand_key(world, 3, 1, key);
    assert_memory_equal(hand_do(&hand[3], 3, WIRE_OP_GET, key, NULL, 0).value, "together 3", 10);
    assert_true(state_halted(world_newest(world), 0));
    accept_loss(world);
    durable_whole(world);
    durable_is_there(&hand[0], 0, 0, 5);
    world_destroy(world);
}

/* A bit flipped where no record is: nobody waits. */
static void damage_beside_all_records_costs_nothing(void **state)
{
    (void)state;
    struct hand hand;
    struct world *world = durable_small(21, &hand, 3);
    world_run(world, 100 * MS);
    for (unsigned id = 1; id <= 3; id++)
        world_kill(world, id);
    for (unsigned id = 1; id <= 3; id++) {
        const struct extent extent = newest(world, id);
        flip(world, id, &extent, extent.used - 100, 1);
        free(extent.data);
        world_start(world, id);
        assert_int_equal(node_restore_report(world_node(world, id))->damaged, 1);
        assert_int_equal(kept(world, id, 0)->suspect, 0);
    }
    durable_whole(world);
    durable_is_there(&hand, 0, 2, 2);
    world_destroy(world);
}

static void an_end_that_was_cut_anywhere_is_cut_off(void **state)
{
    (void)state;
    struct hand hand;
    struct world *world = durable_small(6, &hand, 3);
    world_kill(world, 2);
    const struct extent extent = newest(world, 2);
    const uint64_t batch = (extent.used - 1) / TORC_DISK_BLOCK * TORC_DISK_BLOCK;
    for (uint64_t sector = 0; sector < 8; sector++) {
        const uint64_t from = batch + sector * 512;
        for (uint64_t at = from; at < extent.used; at++)
            if (extent.data[at] != 0)
                flip(world, 2, &extent, at, extent.data[at]);
        world_start(world, 2);
        const struct node_restore_report *report = node_restore_report(world_node(world, 2));
        assert_int_equal(report->damaged, 0);
        assert_int_equal(report->torn, sector > 0);
        assert_int_equal(kept(world, 2, 0)->suspect, sector > 0 ? WIRE_KEPT_TORN : 0);
        world_kill(world, 2);
        for (uint64_t at = from; at < extent.used; at++)
            if (extent.data[at] != 0)
                flip(world, 2, &extent, at, extent.data[at]);
    }
    free(extent.data);
    world_destroy(world);
}

/*
 * Two members lost the end of their logs, though it was synced, and the third one's ends in what
 * was never: none is beyond doubt, all are back, and the longest has what was acknowledged.
 */
static void of_logs_in_doubt_the_longest_counts(void **state)
{
    (void)state;
    struct hand hand;
    struct world *world = durable_small(14, &hand, 3);
    for (unsigned id = 1; id <= 3; id++)
        world_kill(world, id);
    for (unsigned id = 1; id <= 3; id++) {
        const struct extent extent = newest(world, id);
        const uint64_t batch = (extent.used - 1) / TORC_DISK_BLOCK * TORC_DISK_BLOCK;
        for (uint64_t at = batch + 512; id < 3 && at < extent.used; at++)
            if (extent.data[at] != 0)
                flip(world, id, &extent, at, extent.data[at]);
        if (id == 3)
            flip(world, id, &extent, batch + TORC_DISK_BLOCK + 1024, 1);
        free(extent.data);
        world_start(world, id);
        assert_int_equal(kept(world, id, 0)->suspect, WIRE_KEPT_TORN);
    }
    durable_whole(world);
    durable_is_there(&hand, 0, 2, 2);
    world_destroy(world);
}

TEST_GROUP(damage)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lost_write_is_missed),
        cmocka_unit_test(a_vouching_batch_that_was_cut_is_no_loss),
        cmocka_unit_test(damage_on_one_is_repaired_by_the_others),
        cmocka_unit_test(what_cannot_be_read_is_repaired_by_the_others),
        cmocka_unit_test(damage_on_all_is_waited_with),
        cmocka_unit_test(what_a_chain_in_doubt_may_need_stays),
        cmocka_unit_test(who_waits_does_not_stop_the_others),
        cmocka_unit_test(only_who_lost_something_is_in_doubt),
        cmocka_unit_test(of_a_damaged_batch_one_record_is_lost),
        cmocka_unit_test(damage_beside_all_records_costs_nothing),
        cmocka_unit_test(of_logs_in_doubt_the_longest_counts),
        cmocka_unit_test(an_end_that_was_cut_anywhere_is_cut_off),
        cmocka_unit_test(every_flipped_byte_is_seen),
    };
    return GROUP_RUN(tests);
}
