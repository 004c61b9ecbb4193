/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A vnode moves to another worker's stream, and every trace of that is lost. Its outdated log looks
 * whole, but restarts no chain alone. The tests are named after the cases in verdict.c.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "engine/cluster/state.h"
#include "engine/storage/journal.h"
#include "tests/harness/durable.h"
#include "tests/harness/group.h"
#include "tests/harness/scar.h"
#include "tests/harness/world_inside.h"

#define MS         TALE_MS
#define NODES      3u
#define PARTITIONS 2u
#define FIRST      TORC_DISK_STREAM_WORKER

struct scene {
    struct world *world;
    struct hand hand[PARTITIONS];
    uint32_t moved;        /* the partition that was on the second worker of `node` */
    unsigned node, second; /* the members of its chain */
    unsigned suspect;      /* what a start makes of the outdated log */
    uint64_t last;         /* entry of the outdated log */
};

static const struct shared_kept *log_of(const struct scene *scene)
{
    return &world_meeting(scene->world, scene->node)->kept[scene->moved];
}

static void each_node(const struct scene *scene, void (*act)(struct world *, unsigned))
{
    for (unsigned id = 1; id <= NODES; id++)
        act(scene->world, id);
}

static void find_second_worker(struct scene *scene)
{
    const struct ring *ring = world_ring(scene->world);
    for (uint32_t p = 0; p < PARTITIONS; p++)
        for (unsigned i = 0; i < 2; i++)
            if (ring_chain(ring, p)[i].worker == 1) {
                scene->moved = p;
                scene->node = ring->member[ring_chain(ring, p)[i].member].id;
                scene->second = ring->member[ring_chain(ring, p)[1 - i].member].id;
            }
    assert_int_not_equal(scene->node, 0);
}

/* The key is 1 in the second stream, and 2 in the first. All nodes run. */
static struct scene scene_after_move(void)
{
    struct world *world = world_create(&(struct world_config){.seed = 1,
        .nodes = NODES,
        .workers = 2,
        .replicas = 2,
        .partitions = PARTITIONS,
        .claim = TORC_CLAIM_SPREAD,
        .class = {.durability = RING_DURABILITY_DISK, .kv_blocks = 2000}});
    struct scene scene = {.world = world};
    durable_whole(world);
    durable_open(scene.hand, world, PARTITIONS);
    find_second_worker(&scene);
    durable_put(&scene.hand[scene.moved], scene.moved, 1, 1);
    each_node(&scene, world_kill);
    world_workers(world, scene.node, 1);
    world_memory(world, scene.node, 4 * (PARTITIONS + 1)); /* or the vnode would move back */
    world_start(world, scene.node);
    scene.last = log_of(&scene)->last;
    world_run(world, 5 * MS); /* enough for the new snapshot, but not to remove the old stream */
    world_kill(world, scene.node);
    world_workers(world, scene.node, 2);
    each_node(&scene, world_start);
    durable_whole(world);
    durable_put(&scene.hand[scene.moved], scene.moved, 1, 2);
    for (unsigned i = 0; i < 3; i++) /* these records show that the other log is complete */
        durable_put(&scene.hand[1 - scene.moved], 1 - scene.moved, 1, i);
    return scene;
}

static struct scene scene_with_damage(void)
{
    struct scene scene = scene_after_move();
    each_node(&scene, world_stop);
    for (uint16_t kind = JOURNAL_BEGIN; kind <= (uint16_t)JOURNAL_STAMP; kind++)
        (void)scar_records(
            scene.world, scene.node, FIRST, kind, journal_is_list(kind) ? 0 : scene.moved);
    return scene;
}

/* The node frees its old segments. It does not become a member, since there is no leader. */
static void run_alone(const struct scene *scene)
{
    world_start(scene->world, scene->node);
    world_run(scene->world, 50 * MS);
    node_disk_renew(world_node(scene->world, scene->node), 0, UINT64_MAX);
    world_run(scene->world, 200 * MS);
    world_kill(scene->world, scene->node);
}

static void needs_second_log(struct scene *scene)
{
    for (unsigned id = 1; id <= NODES; id++)
        if (id != scene->second)
            world_start(scene->world, id);
    assert_int_equal(log_of(scene)->last, scene->last);
    assert_int_equal(log_of(scene)->suspect, scene->suspect);
    world_run(scene->world, 600 * MS);
    assert_true(state_halted(world_newest(scene->world), scene->moved));
    world_start(scene->world, scene->second);
    durable_whole(scene->world);
    durable_is_there(&scene->hand[scene->moved], scene->moved, 1, 2);
    world_destroy(scene->world);
}

static void beside_damage(void **state)
{
    (void)state;
    struct scene scene = scene_with_damage();
    needs_second_log(&scene);
}

static void beside_damage_that_was_freed(void **state)
{
    (void)state;
    struct scene scene = scene_with_damage();
    run_alone(&scene);
    needs_second_log(&scene);
}

static void beside_a_torn_end(void **state)
{
    (void)state;
    struct scene scene = scene_with_damage();
    run_alone(&scene);
    scar_tear(scene.world, scene.node);
    needs_second_log(&scene);
}

/* The first start copies the outdated log to the first stream, as damaged, and frees the damage. */
static void closed(void **state)
{
    (void)state;
    for (unsigned starts = 1; starts <= 2; starts++) {
        struct scene scene = scene_with_damage();
        world_workers(scene.world, scene.node, 1);
        scene.suspect = WIRE_KEPT_DAMAGED;
        for (unsigned i = 0; i < starts; i++)
            run_alone(&scene);
        needs_second_log(&scene);
    }
}

/* Without damage the mark counts, although the second stream was idle in the last run. */
static void stopped(void **state)
{
    (void)state;
    struct scene scene = scene_after_move();
    each_node(&scene, world_stop);
    world_start(scene.world, scene.node);
    assert_true(log_of(&scene)->is_marked);
    assert_int_equal(log_of(&scene)->worker, 0);
    assert_true(log_of(&scene)->last > scene.last);
    world_destroy(scene.world);
}

TEST_GROUP(outdated_log)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(beside_damage),
        cmocka_unit_test(beside_damage_that_was_freed),
        cmocka_unit_test(beside_a_torn_end),
        cmocka_unit_test(closed),
        cmocka_unit_test(stopped),
    };
    return GROUP_RUN(tests);
}
