/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Compaction on a disk with a rate, under clients that write as fast as they can (rules J1 and J2).
 * Waits are counted in the bytes that the disk writes meanwhile.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "drivers/disk/sim.h"
#include "engine/node/internal.h"
#include "engine/replication/journal/vnode_journal.h"
#include "engine/store/kv/kv_frozen.h"
#include "tests/harness/durable.h"
#include "tests/harness/group.h"
#include "tests/harness/load.h"
#include "tests/harness/world_inside.h"

#define MS          TALE_MS
#define MIB         (UINT64_C(1) << 20)
#define RATE        50000000u
#define SEGMENTS    256u
#define VALUE_BYTES 8000u

struct shape {
    uint32_t partitions;
    uint64_t data_bytes;
    uint64_t log_bytes; /* disk.log */
    uint32_t buffers;   /* of the journal; 0: the default */
    uint32_t spare;     /* as in struct world_config; a 32nd of the store is for old values */
    unsigned in_flight;
    unsigned times; /* that the clients write the data */
    bool overruns;  /* the first attempt at each snapshot fails */
    uint64_t removal_ns;
};

struct outcome {
    uint64_t longest; /* bytes written during one small put */
    uint64_t longest_ns;
    uint64_t peak;    /* bytes of the batches in all segments */
    uint64_t written; /* bytes */
    uint64_t snapshots, paced, overruns;
};

/* Segments hold about one batch here, so their unused ends must not count. */
struct gauge {
    const struct journal *journal;
    uint64_t until[SEGMENTS]; /* bytes written up to the end of each segment */
    uint64_t peak;
};

static void measure(void *context, unsigned id, unsigned worker)
{
    struct gauge *gauge = context;
    const struct disk_writer *writer = gauge->journal->writer;
    (void)id;
    (void)worker;
    gauge->until[writer->segment % SEGMENTS] = writer->bytes;
    const uint64_t bytes =
        writer->bytes - gauge->until[(gauge->journal->segment[0].segment - 1) % SEGMENTS];
    gauge->peak = bytes > gauge->peak ? bytes : gauge->peak;
}

static struct world *one_node(const struct shape *shape)
{
    struct world *world = world_create(&(struct world_config){.seed = 1,
        .nodes = 1,
        .mtu = 9000,
        .spare = shape->spare,
        .partitions = shape->partitions,
        .class = {.durability = RING_DURABILITY_DISK,
            .window = 256,
            .session_window = 64,
            .kv_blocks = (uint32_t)(shape->data_bytes / shape->partitions / 112 + 3000)}});
    world_kill(world, 1);
    world->node[1].config.disk.stream_bytes = shape->log_bytes;
    if (shape->buffers != 0)
        world->node[1].config.disk.buffers = shape->buffers;
    world_start(world, 1);
    durable_whole(world);
    disk_sim_faults(world_disk(world, 1),
        &(struct disk_sim_faults){
            .delay_ns = MS / 10, .rate = RATE, .removal_ns = shape->removal_ns});
    return world;
}

/* Puts a small value again and again, beside the load. Then restarts the node, and verifies. */
static struct outcome run(struct shape shape)
{
    struct world *world = one_node(&shape);
    const struct torc_disk *disk = world_disk(world, 1);
    const struct vnode_set *set = &world_node(world, 1)->worker[0]->vnodes;
    struct gauge gauge = {.journal = set->disk->journal};
    const unsigned keys = (unsigned)(shape.data_bytes / VALUE_BYTES);
    struct hand hand = hand_new(world, 1);
    struct outcome outcome = {0};
    char key[16];
    assert_true(hand_open(&hand, 0, 1));
    hand_key(world, 0, 0, key);
    struct load *load = load_create(world, &(struct load_config){.clients = 1,
                                               .keys = keys,
                                               .operations = shape.times * keys,
                                               .in_flight = shape.in_flight,
                                               .value_bytes = VALUE_BYTES,
                                               .only_puts = true,
                                               .deadline_ns = 5000 * MS});
    world_watch(world, measure, &gauge);
    while (!load_run(load, MS / 10)) {
        if (shape.overruns && set->disk->vnode[0].overruns == 0 && set->disk->save.frozen != NULL) {
            kv_frozen_break(store_kv(set), 0);
            outcome.overruns++;
        }
        const uint64_t before = disk_sim_counters(disk)->bytes, sent_ns = world_now_ns(world);
        hand_send(&hand, 0, 0, WIRE_OP_PUT, ++hand.number, key, "v", 0);
        const struct hand_reply reply = hand_wait(&hand, hand.number, 5000 * MS);
        assert_true(reply.came);
        assert_int_equal(reply.status, TORC_STATUS_OK);
        if (world_now_ns(world) - sent_ns > outcome.longest_ns)
            outcome.longest_ns = world_now_ns(world) - sent_ns;
        outcome.written = disk_sim_counters(disk)->bytes;
        if (outcome.written - before > outcome.longest)
            outcome.longest = outcome.written - before;
    }
    world_watch(world, NULL, NULL);
    outcome.peak = gauge.peak;
    outcome.paced = WORLD_COUNTER(world, 1, disk_paced);
    outcome.snapshots = WORLD_COUNTER(world, 1, disk_snapshots) - shape.partitions;
    assert_int_equal(load_counts(load).done, shape.times * keys);
    durable_down_and_up(world, 1);
    assert_true(load_verify(load, 5000 * MS));
    assert_int_equal(load_counts(load).mismatches, 0);
    load_destroy(load);
    world_destroy(world);
    print_message(
        "longest wait %.2f MiB, peak %.2f of the data, %.2f bytes per byte, %u snapshots\n",
        (double)outcome.longest / MIB, (double)outcome.peak / (double)shape.data_bytes,
        (double)outcome.written / (double)(shape.times * shape.data_bytes),
        (unsigned)outcome.snapshots);
    return outcome;
}

static void no_put_waits_for_a_round_of_snapshots(void **state)
{
    (void)state;
    const struct outcome outcome = run((struct shape){.partitions = 32,
        .data_bytes = 16 * MIB,
        .log_bytes = 9 * MIB,
        .in_flight = 8,
        .times = 3});
    assert_true(outcome.snapshots >= 64);
    assert_in_range(outcome.longest, 1, 3 * MIB / 2);
}

/* The disk could write 5 MB during each removal. */
static void no_put_waits_for_a_removal(void **state)
{
    (void)state;
    const struct outcome outcome = run((struct shape){.partitions = 8,
        .data_bytes = 4 * MIB,
        .log_bytes = 9 * MIB,
        .in_flight = 8,
        .times = 6,
        .removal_ns = 100 * MS});
    assert_true(outcome.snapshots >= 8);
    assert_in_range(outcome.longest_ns, 1, 40 * MS);
}

/* On a saturated disk, each snapshot begins before the previous one is synced. */
static void a_request_for_snapshots_ends_while_compaction_continues(void **state)
{
    (void)state;
    const struct shape shape = {.partitions = 16, .data_bytes = 16 * MIB, .log_bytes = 9 * MIB};
    struct world *world = one_node(&shape);
    struct shared *shared = &world_node(world, 1)->shared;
    struct load *load = load_create(world, &(struct load_config){.clients = 1,
                                               .keys = (unsigned)(shape.data_bytes / VALUE_BYTES),
                                               .operations = 20000,
                                               .in_flight = 250,
                                               .value_bytes = VALUE_BYTES,
                                               .only_puts = true,
                                               .deadline_ns = 5000 * MS});
    while (WORLD_COUNTER(world, 1, disk_snapshots) < UINT64_C(4) * shape.partitions)
        assert_false(load_run(load, MS));
    const uint64_t before = WORLD_COUNTER(world, 1, disk_snapshots);
    for (shared->renew++; shared->worker[0].renewed != shared->renew;)
        assert_false(load_run(load, MS));
    assert_in_range(
        WORLD_COUNTER(world, 1, disk_snapshots) - before, shape.partitions, shape.partitions + 4);
    world_destroy(world);
    load_destroy(load);
}

/* The clients alone would fill each batch. */
static void the_log_stays_bounded_on_a_saturated_disk(void **state)
{
    (void)state;
    const struct outcome outcome = run((struct shape){.partitions = 32,
        .data_bytes = 16 * MIB,
        .log_bytes = 9 * MIB,
        .buffers = 1,
        .in_flight = 400,
        .times = 3});
    assert_in_range(outcome.peak, 1, 16 * MIB * 22 / 10);
    assert_true(outcome.paced > 0);
}

static void an_automatic_budget_writes_each_byte_about_twice(void **state)
{
    (void)state;
    const struct outcome outcome = run((struct shape){.partitions = 32,
        .data_bytes = 16 * MIB,
        .log_bytes = JOURNAL_BUDGET_AUTO,
        .in_flight = 64,
        .times = 4});
    assert_in_range(outcome.peak, 1, 16 * MIB * 26 / 10);
    assert_in_range(outcome.written, 1, 64 * MIB * 5 / 2);
}

/* Among so many keys, the clients hardly write one twice. */
static void neither_a_fill_nor_the_next_start_compacts(void **state)
{
    (void)state;
    const struct shape shape = {
        .partitions = 8, .data_bytes = 32 * MIB, .log_bytes = JOURNAL_BUDGET_AUTO};
    struct world *world = one_node(&shape);
    const uint64_t before = WORLD_COUNTER(world, 1, disk_snapshots);
    struct load *load = load_create(world, &(struct load_config){.clients = 1,
                                               .keys = 100000,
                                               .operations = 3000,
                                               .in_flight = 16,
                                               .value_bytes = VALUE_BYTES,
                                               .only_puts = true,
                                               .deadline_ns = 5000 * MS});
    assert_true(load_run(load, 5000 * MS));
    assert_true(
        world_node(world, 1)->worker[0]->vnodes.disk->journal->segments > JOURNAL_BUDGET_MIN);
    assert_int_equal(WORLD_COUNTER(world, 1, disk_snapshots), before);
    durable_down_and_up(world, 1);
    assert_int_equal(WORLD_COUNTER(world, 1, disk_snapshots), 0);
    load_destroy(load);
    world_destroy(world);
}

/* Old values may take only an eighth of the store, which is less than the clients replace. */
static void a_snapshot_ends_although_its_partition_changes_fast(void **state)
{
    (void)state;
    const struct outcome outcome = run((struct shape){
        .partitions = 1, .data_bytes = 8 * MIB, .log_bytes = 9 * MIB, .in_flight = 16, .times = 6});
    assert_true(outcome.snapshots >= 3);
    assert_in_range(outcome.longest, 1, 2 * MIB);
}

static void no_put_waits_for_the_attempt_after_an_overrun(void **state)
{
    (void)state;
    const struct outcome outcome = run((struct shape){.partitions = 1,
        .data_bytes = 8 * MIB,
        .log_bytes = 9 * MIB,
        .in_flight = 16,
        .times = 6,
        .overruns = true});
    assert_true(outcome.overruns >= 3 && outcome.snapshots >= 3);
    assert_in_range(outcome.longest, 1, 3 * MIB);
}

/* The writes that wait would alone replace more than a snapshot can keep. */
static void waiting_writes_do_not_overrun_each_attempt(void **state)
{
    (void)state;
    const struct outcome outcome = run((struct shape){.partitions = 1,
        .data_bytes = 2 * MIB,
        .log_bytes = 9 * MIB,
        .spare = 2,
        .in_flight = 64,
        .times = 15});
    assert_true(outcome.snapshots >= 3);
    assert_in_range(outcome.peak, 1, 12 * MIB);
}

TEST_GROUP(compaction)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_put_waits_for_a_round_of_snapshots),
        cmocka_unit_test(no_put_waits_for_a_removal),
        cmocka_unit_test(neither_a_fill_nor_the_next_start_compacts),
        cmocka_unit_test(a_request_for_snapshots_ends_while_compaction_continues),
        cmocka_unit_test(the_log_stays_bounded_on_a_saturated_disk),
        cmocka_unit_test(an_automatic_budget_writes_each_byte_about_twice),
        cmocka_unit_test(a_snapshot_ends_although_its_partition_changes_fast),
        cmocka_unit_test(no_put_waits_for_the_attempt_after_an_overrun),
        cmocka_unit_test(waiting_writes_do_not_overrun_each_attempt),
    };
    return GROUP_RUN(tests);
}
