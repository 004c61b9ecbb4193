/* SPDX-License-Identifier: BSD-3-Clause
 *
 * All nodes were restarted with one worker instead of two, and wrote anew what the second had.
 * Before they had done so for all, a record of that was damaged: so the older log of the former
 * worker counted, and nobody doubted it.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "drivers/disk/sim.h"
#include "engine/shared/shared.h"
#include "engine/storage/journal.h"
#include "engine/wire/control.h"
#include "tests/harness/durable.h"
#include "tests/harness/group.h"
#include "tests/harness/scar.h"

#define MS         TALE_MS
#define PARTITIONS 8u
#define KEYS       2500u

/* Partitions of node 1's second worker: the first and the last. */
static void find(const struct ring *ring, uint32_t *small, uint32_t *big)
{
    *small = PARTITIONS;
    *big = 0;
    for (uint32_t p = 0; p < PARTITIONS; p++)
        for (unsigned i = 0; i < 3; i++)
            if (ring->member[ring_chain(ring, p)[i].member].id == 1 &&
                ring_chain(ring, p)[i].worker == 1) {
                *small = *small == PARTITIONS ? p : *small;
                *big = p;
            }
    assert_true(*small < *big);
}

static void fill(struct world *world, struct hand *hand, uint32_t partition)
{
    char key[16], text[1001];
    memset(text, 'x', sizeof text);
    text[sizeof text - 1] = 0;
    for (unsigned i = 0; i < KEYS; i++) {
        hand_key(world, partition, 10 + i, key);
        assert_int_equal(
            hand_do(hand, partition, WIRE_OP_PUT, key, text, 0).status, TORC_STATUS_OK);
    }
}

/* As soon as node 1 has written the partition anew, that is damaged. */
static void damage_what_is_new(struct world *world, uint32_t partition)
{
    for (unsigned i = 0; i < 10000; i++) {
        world_run(world, MS / 10);
        if (scar_records(world, 1, TORC_DISK_STREAM_WORKER, JOURNAL_WHOLE, partition) > 0)
            return;
    }
    fail_msg("node 1 does not write partition %u anew", partition);
}

static void what_may_be_newer_and_is_damaged_is_missed(void **state)
{
    (void)state;
    struct hand hand[PARTITIONS];
    uint32_t small, big;
    struct world *world = world_create(&(struct world_config){.seed = 22,
        .nodes = 5,
        .workers = 2,
        .partitions = PARTITIONS,
        .claim = TORC_CLAIM_BLOCKS,
        .large_logs = true,
        .class = {.durability = RING_DURABILITY_DISK, .kv_blocks = 200000}});
    durable_whole(world);
    durable_open(hand, world, PARTITIONS);
    find(world_ring(world), &small, &big);
    fill(world, &hand[big], big);
    durable_put(&hand[small], small, 1, 1);
    world_run(world, 200 * MS);
    for (unsigned id = 1; id <= 5; id++)
        world_kill(world, id);
    for (unsigned id = 1; id <= 5; id++) {
        const struct disk_sim_faults slow = {.delay_ns = (id == 1 ? 20 : 1) * MS};
        world_workers(world, id, 1);
        disk_sim_faults(world_disk(world, id), &slow);
        world_start(world, id);
    }
    damage_what_is_new(world, small);
    for (unsigned id = 1; id <= 5; id++)
        world_kill(world, id);
    world_start(world, 1);
    const struct shared_kept *kept = &((const struct shared *)world_node(world, 1))->kept[small];
    assert_true((kept->suspect & WIRE_KEPT_DAMAGED) != 0);
    world_destroy(world);
}

/* One node with two workers, each with one partition. Gets the partition of the second. */
static struct world *two_streams(struct hand *hand, uint32_t *second)
{
    struct world *world = world_create(&(struct world_config){.seed = 22,
        .nodes = 1,
        .workers = 2,
        .partitions = 2,
        .class = {.replicas = 1, .durability = RING_DURABILITY_DISK}});
    durable_whole(world);
    durable_open(hand, world, 2);
    *second = ring_chain(world_ring(world), 1)[0].worker;
    assert_int_equal(ring_chain(world_ring(world), *second)[0].worker, 1);
    for (unsigned i = 0; i < 6; i++)
        durable_put(&hand[i % 2], i % 2, 1, i / 2);
    world_kill(world, 1);
    world_workers(world, 1, 1);
    return world;
}

/* The damaged batch was written while the second worker still had its partition. */
static void older_damage_in_another_stream_does_not_count(void **state)
{
    (void)state;
    struct hand hand[2];
    uint32_t second;
    struct world *world = two_streams(hand, &second);
    assert_true(scar_records(world, 1, TORC_DISK_STREAM_WORKER, JOURNAL_WHOLE, 1 - second) > 0);
    world_start(world, 1);
    const struct shared_kept *kept = ((const struct shared *)world_node(world, 1))->kept;
    assert_true((kept[1 - second].suspect & WIRE_KEPT_DAMAGED) != 0);
    assert_int_equal(kept[second].suspect, 0);
    world_run(world, 500 * MS);
    durable_is_there(&hand[second], second, 1, 2);
    world_destroy(world);
}

/* The only record with the second start's boot count is lost. */
static void damage_without_a_date_counts(void **state)
{
    (void)state;
    struct hand hand[2];
    uint32_t second;
    struct world *world = two_streams(hand, &second);
    world_start(world, 1);
    while (scar_records(world, 1, TORC_DISK_STREAM_WORKER, JOURNAL_BEGIN, second) == 0)
        world_run(world, MS / 100);
    world_kill(world, 1);
    world_start(world, 1);
    const struct shared_kept *kept = &((const struct shared *)world_node(world, 1))->kept[second];
    assert_true(kept->is_present);
    assert_true((kept->suspect & WIRE_KEPT_DAMAGED) != 0);
    world_destroy(world);
}

static uint32_t suspect_of(struct world *world, uint32_t partition)
{
    const struct shared_kept *kept =
        &((const struct shared *)world_node(world, 1))->kept[partition];
    assert_true(kept->is_present);
    return kept->suspect;
}

/* True if the first worker has such a record. The second flip undoes the first. */
static bool has_record(struct world *world, uint16_t kind, uint32_t partition)
{
    (void)scar_records(world, 1, TORC_DISK_STREAM_WORKER, kind, partition);
    return scar_records(world, 1, TORC_DISK_STREAM_WORKER, kind, partition) > 0;
}

/* The partition moves to the first worker. The second one returns before its stream is removed. */
static struct world *moved(struct hand *hand, uint32_t *second)
{
    struct world *world = two_streams(hand, second);
    world_start(world, 1);
    while (!has_record(world, JOURNAL_WHOLE, *second))
        world_run(world, MS / 100);
    world_run(world, 5 * MS);
    world_kill(world, 1);
    world_workers(world, 1, 2);
    return world;
}

static void a_worker_that_returns_has_an_outdated_log(void **state)
{
    (void)state;
    struct hand hand[2];
    uint32_t second;
    struct world *world = moved(hand, &second);
    world_start(world, 1);
    durable_whole(world);
    durable_put(&hand[second], second, 1, 77);
    world_run(world, 1200 * MS);
    world_kill(world, 1);
    assert_true(scar_records(world, 1, TORC_DISK_STREAM_WORKER, JOURNAL_WHOLE, second) > 0);
    world_start(world, 1);
    if (suspect_of(world, second) == 0) {
        durable_whole(world);
        durable_is_there(&hand[second], second, 1, 77);
    }
    assert_int_equal(suspect_of(world, second), WIRE_KEPT_DAMAGED);
    assert_int_equal(suspect_of(world, 1 - second), 0);
    world_run(world, 200 * MS);
    /* One ends the outdated log, and one is in its new snapshot. */
    assert_int_equal(scar_records(world, 1, TORC_DISK_STREAM_WORKER + 1, JOURNAL_DOUBT, second), 2);
    world_destroy(world);
}

static void a_move_shows_without_any_record_of_its_snapshot(void **state)
{
    (void)state;
    static const uint16_t lost[] = {
        JOURNAL_ANEW, JOURNAL_BEGIN, JOURNAL_PIECE, JOURNAL_ENTRY, JOURNAL_WHOLE};
    struct hand hand[2];
    uint32_t second;
    struct world *world = moved(hand, &second);
    for (size_t i = 0; i < sizeof lost / sizeof *lost; i++)
        (void)scar_records(world, 1, TORC_DISK_STREAM_WORKER, lost[i], second);
    (void)scar_records(world, 1, TORC_DISK_STREAM_WORKER, JOURNAL_LIST, 0);
    world_start(world, 1);
    assert_int_equal(suspect_of(world, second), WIRE_KEPT_DAMAGED);
    world_destroy(world);
}

static void damage_to_the_outdated_log_does_not_count(void **state)
{
    (void)state;
    struct hand hand[2];
    uint32_t second;
    struct world *world = moved(hand, &second);
    assert_true(scar_records(world, 1, TORC_DISK_STREAM_WORKER + 1, JOURNAL_WHOLE, second) > 0);
    world_start(world, 1);
    assert_int_equal(suspect_of(world, 0) | suspect_of(world, 1), 0);
    world_destroy(world);
}

/* All records of the move are lost. Those behind them have no boot count. */
static void a_former_log_is_suspect_without_orphans(void **state)
{
    (void)state;
    struct hand hand[2];
    uint32_t second;
    struct world *world = moved(hand, &second);
    world_start(world, 1);
    durable_whole(world);
    for (unsigned i = 0; i < 3; i++)
        durable_put(&hand[1 - second], 1 - second, 1, i);
    world_kill(world, 1);
    for (uint16_t kind = JOURNAL_BEGIN; kind <= (uint16_t)JOURNAL_STAMP; kind++)
        (void)scar_records(
            world, 1, TORC_DISK_STREAM_WORKER, kind, journal_is_list(kind) ? 0 : second);
    world_workers(world, 1, 1);
    world_start(world, 1);
    assert_int_equal(suspect_of(world, second), WIRE_KEPT_DAMAGED);
    world_destroy(world);
}

TEST_GROUP(older_log_believed)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(what_may_be_newer_and_is_damaged_is_missed),
        cmocka_unit_test(older_damage_in_another_stream_does_not_count),
        cmocka_unit_test(damage_without_a_date_counts),
        cmocka_unit_test(a_worker_that_returns_has_an_outdated_log),
        cmocka_unit_test(a_move_shows_without_any_record_of_its_snapshot),
        cmocka_unit_test(damage_to_the_outdated_log_does_not_count),
        cmocka_unit_test(a_former_log_is_suspect_without_orphans)};
    return GROUP_RUN(tests);
}
