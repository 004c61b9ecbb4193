/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The end of a log was cut, and its node crashed again soon after its start: a new segment was
 * there, and nothing in it yet. So the log seemed to end as it should, and nobody doubted it any
 * more.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/node/internal.h"
#include "engine/replication/journal/vnode_journal.h"
#include "engine/shared/shared.h"
#include "engine/wire/control.h"
#include "tests/harness/durable.h"
#include "tests/harness/group.h"
#include "tests/harness/scar.h"

#define US 1000u
#define MS UINT64_C(1000000)

enum { PARTITIONS = 64 }; /* more snapshots than one loop writes */

static uint8_t suspect_of(struct world *world, unsigned id)
{
    return ((const struct shared *)world_node(world, id))->kept[0].suspect;
}

static void it_is_known_after_another_crash(void **state)
{
    (void)state;
    for (uint64_t after_ns = 60 * US; after_ns < 400 * US; after_ns += 5 * US) {
        struct hand hand;
        struct world *world = durable_small(after_ns, &hand, 3);
        for (unsigned id = 1; id <= 3; id++)
            world_kill(world, id);
        scar_tear(world, 1);
        world_start(world, 1);
        assert_int_equal(suspect_of(world, 1), WIRE_KEPT_TORN);
        world_run(world, after_ns);
        world_kill(world, 1);
        world_start(world, 1);
        assert_int_equal(suspect_of(world, 1), WIRE_KEPT_TORN);
        world_destroy(world);
    }
}

static const struct journal *journal_of(struct world *world, unsigned id)
{
    return world_node(world, id)->worker[0]->vnodes.disk->journal;
}

/* Node 1 has just started. It syncs one batch, and nothing of the next reaches its disk. */
static void assert_torn_after_one_batch(struct world *world)
{
    const struct disk_writer *writer = journal_of(world, 1)->writer;
    const uint64_t before = disk_writer_synced(writer);
    for (uint64_t ns = 0; disk_writer_synced(writer) == before; ns += US) {
        assert_true(ns < 100 * MS);
        world_run(world, US);
    }
    world_kill(world, 1);
    scar_shorten(world, 1, TORC_DISK_STREAM_WORKER, 1, DISK_SIM_ZEROED);
    world_start(world, 1);
    for (unsigned partition = 0; partition < PARTITIONS; partition++)
        assert_int_equal(world_node(world, 1)->shared.kept[partition].suspect, WIRE_KEPT_TORN);
}

/* A segment whose first batch is torn has nothing that counts. Still it must outlast the start,
 * since the power may fail again before the DOUBT is synced. */
static void it_is_known_of_a_segments_first_batch(void **state)
{
    (void)state;
    struct hand hand;
    struct world *world = durable_small(1, &hand, 3);
    durable_down_and_up(world, 3);
    durable_whole(world);
    for (unsigned id = 1; id <= 3; id++)
        world_kill(world, id);
    scar_shorten(world, 1, TORC_DISK_STREAM_WORKER, 0, DISK_SIM_ZEROED);
    scar_tear(world, 1);
    for (unsigned starts = 0; starts < 3; starts++) {
        world_start(world, 1);
        assert_int_equal(suspect_of(world, 1), WIRE_KEPT_TORN);
        for (uint64_t ns = 0; journal_of(world, 1)->writer->batches == 0; ns += US) {
            assert_true(ns < 100 * MS);
            world_run(world, US);
        }
        world_kill(world, 1);
        scar_shorten(world, 1, TORC_DISK_STREAM_WORKER, 0, DISK_SIM_ZEROED);
    }
    world_destroy(world);
}

/* A disk that has only its reserve left takes no entries, but snapshots, which hide the end. */
static void it_is_known_on_a_nearly_full_disk(void **state)
{
    (void)state;
    struct world *world = durable_world(1, 3, 1, PARTITIONS);
    struct hand hand;
    for (unsigned segment = 0; segment < 3; segment++) {
        durable_down_and_up(world, 3);
        durable_whole(world);
        durable_open(&hand, world, 1);
        durable_put(&hand, 0, 0, segment);
    }
    world_run(world, 20 * MS);
    for (unsigned id = 1; id <= 3; id++)
        world_kill(world, id);
    scar_tear(world, 1);
    world_start(world, 1);
    node_set_disk_free(world_node(world, 1), 0, 0);
    assert_torn_after_one_batch(world);
    world_destroy(world);
}

/* Behind an ANEW whose snapshot was torn off, no DOUBT counts. */
static void it_is_known_of_a_closed_log(void **state)
{
    (void)state;
    struct world *world = durable_world(1, 3, 1, PARTITIONS);
    world_run(world, 100 * MS);
    static _Alignas(TORC_DISK_BLOCK) uint8_t memory[2 * TORC_DISK_BLOCK];
    struct disk_builder builder;
    disk_batch_begin(&builder, memory, sizeof memory);
    const struct chain *chain = world_node(world, 1)->worker[0]->vnodes.chains.chain;
    for (unsigned vnode = 0; vnode < PARTITIONS; vnode++) {
        struct journal_head *anew = disk_batch_add(&builder, JOURNAL_ANEW, sizeof *anew);
        *anew = (struct journal_head){.partition = chain[vnode].partition,
            .place = journal_of(world, 1)->vnode[vnode].place + 1};
    }
    for (unsigned id = 1; id <= 3; id++)
        world_kill(world, id);
    scar_append(world, 1, &builder);
    scar_tear(world, 1);
    world_start(world, 1);
    assert_torn_after_one_batch(world);
    world_destroy(world);
}

/* The torn segment may stay for months. With only torn logs, a chain waits for all its members. */
static void it_counts_no_more_once_the_chain_has_resumed(void **state)
{
    (void)state;
    struct hand hand;
    struct world *world = durable_small(1, &hand, 3);
    for (unsigned id = 1; id <= 3; id++) {
        world_kill(world, id);
        scar_tear(world, id);
    }
    for (unsigned id = 1; id <= 3; id++)
        world_start(world, id);
    durable_whole(world);
    durable_put(&hand, 0, 0, 77);
    world_run(world, 20 * MS);
    for (unsigned id = 1; id <= 3; id++)
        world_kill(world, id);
    for (unsigned id = 1; id <= 2; id++) {
        world_start(world, id);
        assert_int_equal(suspect_of(world, id), 0);
    }
    world_run(world, 2000 * MS);
    durable_is_there(&hand, 0, 0, 77);
    world_destroy(world);
}

TEST_GROUP(cut_end_forgotten)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_is_known_after_another_crash),
        cmocka_unit_test(it_is_known_of_a_segments_first_batch),
        cmocka_unit_test(it_is_known_on_a_nearly_full_disk),
        cmocka_unit_test(it_is_known_of_a_closed_log),
        cmocka_unit_test(it_counts_no_more_once_the_chain_has_resumed),
    };
    return GROUP_RUN(tests);
}
