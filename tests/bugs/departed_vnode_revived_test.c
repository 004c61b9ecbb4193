/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A damaged log pinned a segment, which also had the snapshot of another vnode. That vnode left the
 * node, and the segment with its LEFT was removed. The next start restored the vnode, although
 * others had its memory by then, and so the node refused to start.
 */
#include "engine/node/internal.h"
#include "engine/replication/journal/vnode_journal.h"
#include "tests/harness/durable.h"
#include "tests/harness/group.h"
#include "tests/harness/scar.h"

#define PARTITIONS 4u
#define DAMAGED    0u

static struct vnode_set *set_of(struct world *world)
{
    return &world_node(world, 1)->worker[0]->vnodes;
}

static void restart(struct world *world)
{
    world_kill(world, 1);
    world_start(world, 1);
}

/* Node 1 has the only replica of each partition. One is damaged, and waits for an operator. */
static struct world *with_a_damaged_log(void)
{
    struct hand hand[PARTITIONS];
    struct world *world = world_create(&(struct world_config){.seed = 1,
        .nodes = 2,
        .members = 1,
        .voters = 1,
        .replicas = 1,
        .partitions = PARTITIONS,
        .class.durability = RING_DURABILITY_DISK});
    durable_whole(world);
    durable_open(hand, world, PARTITIONS);
    for (uint32_t p = 0; p < PARTITIONS; p++)
        durable_put(&hand[p], p, 0, 0);
    world_run(world, 1100 * TALE_MS); /* for a list, which shows whose records are lost */
    world_kill(world, 1);
    assert_true(scar_records(world, 1, TORC_DISK_STREAM_WORKER, JOURNAL_ENTRY, DAMAGED) > 0);
    world_start(world, 1);
    world_run(world, 1000 * TALE_MS);
    assert_int_equal(node_restore_report(world_node(world, 1))->vnodes_damaged, 1);
    return world;
}

/* Returns a partition that serves on this member. */
static uint32_t partition_on(const struct world *world, unsigned id)
{
    const struct ring *ring = world_ring(world);
    for (uint32_t p = DAMAGED + 1; p < PARTITIONS; p++)
        if (ring->member[ring_chain(ring, p)->member].id == id)
            return p;
    fail_msg("member %u has no partition", id);
    return 0;
}

/* Writes until the log has begun three more segments, and lets it remove all that it can. */
static void write_and_compact(struct world *world, uint32_t partition)
{
    struct hand hand = hand_new(world, 3);
    assert_true(hand_open(&hand, partition, world_now_ns(world)));
    const struct journal *journal = set_of(world)->disk->journal;
    const uint64_t last = journal->started + 3;
    for (unsigned i = 0; journal->started < last; i++)
        durable_put(&hand, partition, 0, i);
    node_disk_renew(world_node(world, 1), 0, UINT64_MAX);
    world_run(world, 500 * TALE_MS);
}

static void a_vnode_that_left_is_not_restored(void **unused)
{
    (void)unused;
    for (int restarts_between = 0; restarts_between < 2; restarts_between++) {
        struct world *world = with_a_damaged_log();
        tale_operate(world, &(struct wire_admin){.verb = WIRE_VERB_ADD,
                                .id = 2,
                                .workers = 1,
                                .ip = world_address(2, 0).ip,
                                .port = world_address(2, 0).port});
        world_run(world, 63000 * TALE_MS); /* what has moved stays as a stale copy for a minute */
        const uint32_t left = partition_on(world, 2);
        assert_int_equal(set_of(world)->stale.by_place[left], VNODE_NONE);
        if (restarts_between) {
            restart(world);
            world_run(world, 1000 * TALE_MS);
        }
        write_and_compact(world, partition_on(world, 1));
        assert_in_range(set_of(world)->disk->journal->segments, 1, 2);
        restart(world);
        assert_false(world_node(world, 1)->shared.kept[left].is_present);
        assert_true(world_node(world, 1)->shared.kept[DAMAGED].is_present);
        assert_int_equal(world_node(world, 1)->shared.kept[DAMAGED].suspect, WIRE_KEPT_DAMAGED);
        world_destroy(world);
    }
}

TEST_GROUP(departed_vnode_revived)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_vnode_that_left_is_not_restored),
    };
    return GROUP_RUN(tests);
}
