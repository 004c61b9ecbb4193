/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What a node makes of a log with missing files or damaged lists (rules J5 to J9).
 */
#include "engine/node/internal.h"
#include "engine/replication/journal/vnode_journal.h"
#include "engine/replication/vnode_internal.h"
#include "tests/harness/durable.h"
#include "tests/harness/group.h"
#include "tests/harness/load.h"
#include "tests/harness/scar.h"
#include "tests/harness/world_inside.h"

#define MS         TALE_MS
#define FIRST      TORC_DISK_STREAM_WORKER
#define PARTITIONS 2u
#define SEGMENTS   3u

struct scene {
    struct world *world;
    unsigned nodes;
    struct hand hand[PARTITIONS];
};

static struct vnode_set *set_of(const struct scene *scene, unsigned id)
{
    return &world_node(scene->world, id)->worker[0]->vnodes;
}

static const struct shared_kept *log_of(const struct scene *scene, unsigned id, uint32_t partition)
{
    return &world_node(scene->world, id)->shared.kept[partition];
}

static uint64_t damage_of(const struct scene *scene, unsigned id)
{
    return node_restore_report(world_node(scene->world, id))->damaged;
}

static void each_node(const struct scene *scene, void (*act)(struct world *, unsigned))
{
    for (unsigned id = 1; id <= scene->nodes; id++)
        act(scene->world, id);
}

static void restart_all(const struct scene *scene)
{
    each_node(scene, world_kill);
    each_node(scene, world_start);
}

/* The first worker of each node has three segments, and each of them a key of each partition. */
static struct scene begin(unsigned nodes, unsigned workers)
{
    struct scene scene = {.world = durable_world(1, nodes, workers, PARTITIONS), .nodes = nodes};
    durable_open(scene.hand, scene.world, PARTITIONS);
    for (unsigned key = 0; key < SEGMENTS; key++) {
        for (unsigned id = 1; id <= nodes && key > 0; id++)
            disk_writer_turn(set_of(&scene, id)->disk->journal->writer);
        for (uint32_t p = 0; p < PARTITIONS; p++)
            durable_put(&scene.hand[p], p, key, key);
    }
    return scene;
}

static void has_all_keys(struct scene *scene)
{
    durable_whole(scene->world);
    for (unsigned key = 0; key < SEGMENTS; key++)
        for (uint32_t p = 0; p < PARTITIONS; p++)
            durable_is_there(&scene->hand[p], p, key, key);
}

/* Each node replaces all its segments, as it does when the newest one is deleted. */
static void compact(const struct scene *scene)
{
    world_run(scene->world, 50 * MS);
    for (unsigned id = 1; id <= scene->nodes; id++)
        node_disk_renew(world_node(scene->world, id), 0, set_of(scene, id)->disk->journal->started);
    world_run(scene->world, 200 * MS);
}

static void one_node_gets_its_data_back(void **unused)
{
    (void)unused;
    for (enum scar_files which = 0; which < SCAR_CHOICES; which++) {
        struct scene scene = begin(3, 1);
        each_node(&scene, world_kill);
        assert_true(scar_delete_files(scene.world, 1, FIRST, which) > 0);
        each_node(&scene, world_start);
        assert_int_equal(log_of(&scene, 1, 0)->suspect, WIRE_KEPT_DAMAGED);
        has_all_keys(&scene);
        compact(&scene);
        restart_all(&scene);
        assert_int_equal(damage_of(&scene, 1), 0);
        assert_int_equal(log_of(&scene, 1, 0)->suspect, 0);
        assert_int_equal(world_node(scene.world, 1)->shared.kept_else, 0);
        world_destroy(scene.world);
    }
}

/* The warning files_missing lasts until the log has let go of the segment. */
static void earlier_snapshots_hold_no_missing_segment(void **unused)
{
    (void)unused;
    struct scene scene = begin(1, 1);
    struct journal *journal = set_of(&scene, 1)->disk->journal;
    const uint64_t missing = journal->segment[0].segment;
    journal->config.snapshots = 2;
    journal->config.stream_bytes = 64 * journal->config.writer.segment_bytes;
    for (unsigned looks = 0; looks < 2; looks++) {
        node_disk_renew(world_node(scene.world, 1), 0, missing);
        world_run(scene.world, 200 * MS);
    }
    assert_true(journal->segment[0].segment > missing);
    restart_all(&scene);
    has_all_keys(&scene);
    world_destroy(scene.world);
}

/* Without any list and without a majority, a worker does not know that its log is of level 5. */
static void a_node_that_runs_alone_remembers_its_loss(void **unused)
{
    (void)unused;
    for (unsigned i = 0; i < 2 * SCAR_CHOICES; i++) {
        struct scene scene = begin(3, 1);
        each_node(&scene, world_kill);
        assert_true(scar_delete_files(scene.world, 1, FIRST, (enum scar_files)(i / 2)) > 0);
        world_start(scene.world, 1);
        struct journal *journal = set_of(&scene, 1)->disk->journal;
        if (i % 2 != 0) /* as the scrubber does */
            node_disk_renew(world_node(scene.world, 1), 0, journal->segment[0].segment);
        world_run(scene.world, 3000 * MS);
        world_kill(scene.world, 1);
        world_start(scene.world, 1);
        assert_int_equal(log_of(&scene, 1, 0)->suspect, WIRE_KEPT_DAMAGED);
        world_destroy(scene.world);
    }
}

static bool is_served(const struct scene *scene, uint32_t partition)
{
    for (unsigned id = 1; id <= scene->nodes; id++)
        if (set_of(scene, id)->by_place[partition] != VNODE_NONE)
            return true;
    return false;
}

static void the_same_loss_on_all_nodes_waits_for_an_operator(void **unused)
{
    (void)unused;
    for (unsigned i = 0; i < 2 * SCAR_CHOICES; i++) {
        struct scene scene = begin(3, 1);
        each_node(&scene, i % 2 == 0 ? world_kill : world_stop);
        for (unsigned id = 1; id <= scene.nodes; id++)
            assert_true(scar_delete_files(scene.world, id, FIRST, (enum scar_files)(i / 2)) > 0);
        each_node(&scene, world_start);
        assert_true(damage_of(&scene, 1) > 0);
        for (unsigned starts = 0; starts < 2; starts++) {
            world_run(scene.world, 600 * MS);
            assert_int_not_equal(world_leader(scene.world), 0);
            assert_false(is_served(&scene, 0) || is_served(&scene, 1));
            compact(&scene);
            restart_all(&scene);
            assert_int_equal(damage_of(&scene, 1), 0);
        }
        world_destroy(scene.world);
    }
}

/* The node has no leader, and is killed at each moment while it frees the signs of its loss. */
static void a_loss_outlasts_the_segments_that_showed_it(void **unused)
{
    (void)unused;
    struct scene scene = begin(3, 1);
    world_run(scene.world, 1100 * MS);
    each_node(&scene, world_kill);
    assert_int_equal(scar_delete_files(scene.world, 1, FIRST, SCAR_OLDEST), 1);
    for (uint64_t ns = MS / 20; ns < 200 * MS; ns += ns / 2) {
        world_start(scene.world, 1);
        assert_int_equal(log_of(&scene, 1, 0)->suspect, WIRE_KEPT_DAMAGED);
        world_run(scene.world, ns);
        world_kill(scene.world, 1);
    }
    world_start(scene.world, 1);
    assert_int_equal(damage_of(&scene, 1), 0);
    world_destroy(scene.world);
}

static void the_list_shows_a_lost_snapshot_without_the_span_mark(void **unused)
{
    (void)unused;
    struct scene scene = begin(1, 1);
    world_run(scene.world, 1100 * MS);
    world_kill(scene.world, 1);
    disk_sim_lock(world_disk(scene.world, 1))->level = 0;
    assert_int_equal(scar_delete_files(scene.world, 1, FIRST, SCAR_OLDEST), 1);
    world_start(scene.world, 1);
    assert_int_equal(log_of(&scene, 1, 0)->suspect, WIRE_KEPT_DAMAGED);
    world_destroy(scene.world);
}

static void a_running_node_writes_its_newest_file_again(void **unused)
{
    (void)unused;
    struct scene scene = begin(1, 1);
    assert_int_equal(scar_delete_files(scene.world, 1, FIRST, SCAR_NEWEST), 1);
    compact(&scene);
    restart_all(&scene);
    assert_int_equal(damage_of(&scene, 1), 0);
    has_all_keys(&scene);
    world_destroy(scene.world);
}

static void a_damaged_replica_keeps_its_flag_and_no_segment(void **unused)
{
    (void)unused;
    struct scene scene = begin(1, 1);
    world_run(scene.world, 1100 * MS);
    world_kill(scene.world, 1);
    assert_int_equal(scar_delete_files(scene.world, 1, FIRST, SCAR_MIDDLE), 1);
    world_start(scene.world, 1);
    const struct shared_kept before = *log_of(&scene, 1, 0);
    assert_true(before.is_present && before.last_commit.index > before.last);
    for (unsigned starts = 0; starts < 2; starts++) {
        compact(&scene);
        assert_int_equal(set_of(&scene, 1)->disk->journal->segments, 1);
        restart_all(&scene);
        const struct shared_kept *now = log_of(&scene, 1, 0);
        assert_int_equal(now->suspect, WIRE_KEPT_DAMAGED);
        assert_int_equal(now->last, before.last);
        assert_memory_equal(&now->last_commit, &before.last_commit, sizeof now->last_commit);
    }
    world_destroy(scene.world);
}

/* All replicas are damaged, and the disk has room for half of their data. The oldest snapshots
 * are those of the last slots. */
static void damaged_replicas_are_rewritten_on_a_nearly_full_disk(void **unused)
{
    (void)unused;
    const uint32_t partitions = 16;
    struct world *world = world_create(&(struct world_config){.seed = 1,
        .nodes = 1,
        .partitions = partitions,
        .large_logs = true,
        .class = {.durability = RING_DURABILITY_DISK, .kv_blocks = 30000}});
    const struct scene scene = {.world = world, .nodes = 1};
    durable_whole(world);
    struct load *load = load_create(world, &(struct load_config){.clients = 1,
                                               .keys = 100000,
                                               .operations = 1000,
                                               .in_flight = 16,
                                               .only_puts = true,
                                               .value_bytes = 10000,
                                               .deadline_ns = 5000 * MS});
    assert_true(load_run(load, 5000 * MS));
    struct vnode_set *set = set_of(&scene, 1);
    for (uint32_t p = partitions; p-- > 0;) {
        vnode_disk_supersede(set, set->by_place[p]);
        vnode_disk_wants(set, set->by_place[p]);
        world_run(world, 100 * MS);
    }
    const uint64_t segment = set->disk->journal->config.writer.segment_bytes;
    disk_writer_turn(set->disk->journal->writer);
    assert_true(disk_writer_probe(set->disk->journal->writer));
    world_run(world, 100 * MS);
    world_kill(world, 1);
    assert_int_equal(scar_delete_files(world, 1, FIRST, SCAR_NEWEST), 1);
    world_start(world, 1);
    world_disk_holds(world, 1, disk_sim_bytes(world_disk(world, 1)) + 5 * segment);
    assert_int_equal(node_restore_report(world_node(world, 1))->vnodes_damaged, partitions);
    world_run(world, 3000 * MS);
    assert_true(vnode_disk_renewed(set_of(&scene, 1)));
    assert_int_equal(
        disk_writer_proven(set_of(&scene, 1)->disk->journal->writer), DISK_WRITER_FINE);
    world_destroy(world);
    load_destroy(load);
}

/* Node 1 runs alone and drops a copy. The list that first said so is damaged. */
static void a_replica_that_left_stays_away_after_damage(void **unused)
{
    (void)unused;
    struct scene scene = begin(3, 1);
    each_node(&scene, world_kill);
    world_start(scene.world, 1);
    world_run(scene.world, 20 * MS);
    struct vnode_set *set = set_of(&scene, 1);
    const uint16_t left = set->chains.chain[0].partition;
    vnode_leave_chain(set, 0);
    set->disk->places_ns = set->chains.now_ns + 150 * MS;
    world_run(scene.world, 80 * MS);
    assert_true(scar_records(scene.world, 1, FIRST, JOURNAL_LIST, 0) > 0);
    world_run(scene.world, 200 * MS);
    world_kill(scene.world, 1);
    world_start(scene.world, 1);
    assert_false(log_of(&scene, 1, left)->is_present);
    assert_true(log_of(&scene, 1, 1u - left)->is_present);
    assert_int_equal(log_of(&scene, 1, 1u - left)->suspect, 0);
    world_destroy(scene.world);
}

/* The damage is from a later start than the second worker's last record. */
static void damage_does_not_spread_to_a_removed_worker(void **unused)
{
    (void)unused;
    struct scene scene = begin(1, 2);
    const uint32_t second = set_of(&scene, 1)->by_place[0] == VNODE_NONE ? 0 : 1;
    restart_all(&scene);
    durable_whole(scene.world);
    durable_put(&scene.hand[1 - second], 1 - second, 7, 7);
    world_run(scene.world, 10 * MS);
    assert_true(scar_records(scene.world, 1, FIRST, JOURNAL_ENTRY, 1 - second) > 0);
    durable_put(&scene.hand[1 - second], 1 - second, 8, 8);
    world_run(scene.world, 1100 * MS);
    world_kill(scene.world, 1);
    world_workers(scene.world, 1, 1);
    world_start(scene.world, 1);
    assert_int_equal(log_of(&scene, 1, 1 - second)->suspect, WIRE_KEPT_DAMAGED);
    assert_int_equal(log_of(&scene, 1, second)->suspect, 0);
    world_destroy(scene.world);
}

static void a_class_that_cannot_exist_is_an_error(void **unused)
{
    (void)unused;
    static _Alignas(TORC_DISK_BLOCK) uint8_t memory[TORC_DISK_BLOCK];
    struct world *world = world_create(&(struct world_config){.seed = 1,
        .nodes = 1,
        .partitions = 1,
        .places = 4,
        .class.durability = RING_DURABILITY_DISK});
    struct disk_builder builder;
    durable_whole(world);
    world_run(world, 200 * MS);
    world_kill(world, 1);
    disk_batch_begin(&builder, memory, sizeof memory);
    struct journal_begin *record = disk_batch_add(&builder, JOURNAL_BEGIN, sizeof *record);
    *record = (struct journal_begin){.head.class = RING_CLASSES_MAX};
    scar_append(world, 1, &builder);
    world->restore_may_fail = true;
    world_start(world, 1);
    assert_int_equal(world->restore_error, -TORC_EINVAL);
    world_destroy(world);
}

TEST_GROUP(missing_files)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_node_gets_its_data_back),
        cmocka_unit_test(earlier_snapshots_hold_no_missing_segment),
        cmocka_unit_test(a_node_that_runs_alone_remembers_its_loss),
        cmocka_unit_test(the_same_loss_on_all_nodes_waits_for_an_operator),
        cmocka_unit_test(a_loss_outlasts_the_segments_that_showed_it),
        cmocka_unit_test(the_list_shows_a_lost_snapshot_without_the_span_mark),
        cmocka_unit_test(a_running_node_writes_its_newest_file_again),
        cmocka_unit_test(a_damaged_replica_keeps_its_flag_and_no_segment),
        cmocka_unit_test(damaged_replicas_are_rewritten_on_a_nearly_full_disk),
        cmocka_unit_test(a_replica_that_left_stays_away_after_damage),
        cmocka_unit_test(damage_does_not_spread_to_a_removed_worker),
        cmocka_unit_test(a_class_that_cannot_exist_is_an_error),
    };
    return GROUP_RUN(tests);
}
