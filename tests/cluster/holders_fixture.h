/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A cluster whose chains become read-only when a member fails. Unless a test says otherwise, it has
 * a pair with a witness, one partition, and min_members 2.
 */
#ifndef CLUSTER_HOLDERS_FIXTURE_H
#define CLUSTER_HOLDERS_FIXTURE_H

#include "tests/cluster/lending_fixture.h"
#include "tests/harness/divide.h"
#include "tests/harness/health.h"
#include "tests/harness/ledger.h"

#define S    (1000 * MS)
#define DISK RING_DURABILITY_DISK

struct scene {
    struct world *world;
    struct hand hand;
    unsigned head, tail; /* ids, as partition 0 began */
};

static inline struct vnode_set *set_of(struct world *world, unsigned id)
{
    return &world_node(world, id)->worker[0]->vnodes;
}

static inline void check_ledger(void *world, unsigned id, unsigned worker)
{
    const struct vnode_set *set = &world_node(world, id)->worker[worker]->vnodes;
    if (set->ledger.is_open && ledger_fault(set) != NULL)
        fail_msg("node %u: %s", id, ledger_fault(set));
}

static inline void check_state(void *world, unsigned id)
{
    assert_true(state_sound(world_state(world, id)));
}

/* Keys 0 and 1 have the value 1. */
static inline struct scene scene_of(struct world_config config)
{
    if (config.nodes == 0) {
        config.nodes = config.witness = 3;
        config.replicas = 2;
    }
    config.partitions = config.partitions != 0 ? config.partitions : 1;
    config.class.min_members = config.class.min_members != 0 ? config.class.min_members : 2;
    config.heartbeat_ns = 10 * MS;
    config.lease_ns = 100 * MS;
    config.restart_wait_ns = WORLD_NO_RESTART_WAIT;
    config.large_logs = true;
    struct scene scene = {.world = new_world(config)};
    world_watch(scene.world, check_ledger, scene.world);
    world_watch_control(scene.world, check_state, scene.world);
    world_run(scene.world, 300 * MS);
    scene.head = divide_member(scene.world, 0, 0);
    scene.tail = divide_member(scene.world, 0, world_newest(scene.world)->chain[0].length - 1u);
    scene.hand = hand_new(scene.world, 2);
    assert_true(hand_open(&scene.hand, 0, 1));
    durable_put(&scene.hand, 0, 0, 1);
    durable_put(&scene.hand, 0, 1, 1);
    world_run(scene.world, 5 * MS);
    return scene;
}

/* TIMED_OUT: no answer came. */
static inline uint16_t status_of(struct scene *scene, uint16_t operation, unsigned key)
{
    char name[16];
    hand_key(scene->world, 0, key, name);
    const struct hand_reply reply =
        hand_do(&scene->hand, 0, operation, name, operation == WIRE_OP_PUT ? "v2" : NULL, 0);
    return reply.came ? reply.status : TORC_STATUS_TIMED_OUT;
}

static inline void cut_off(struct world *world, unsigned id)
{
    for (unsigned other = 1; other <= world->config.nodes; other++) {
        world_cut(world, id, other, other != id);
        world_cut(world, other, id, other != id);
    }
    world_run(world, S);
}

static inline void dies(struct world *world, unsigned id)
{
    world_kill(world, id);
    world_run(world, S);
}

static inline void starts(struct world *world, unsigned id)
{
    world_start(world, id);
    world_run(world, S);
}

static inline void heals(struct world *world)
{
    world_heal(world);
    world_run(world, S);
}

static inline bool is_former(const struct world *world, unsigned id)
{
    return state_is_former(world_newest(world), 0, (uint16_t)(id - 1));
}

static inline void ends_without_loss(struct scene *scene)
{
    assert_int_equal(world_newest(scene->world)->losses.count, 0);
    assert_false(health_has(scene->world, HEALTH_CLUSTER, CONDITION(data_given_up)));
    world_destroy(scene->world);
}

#endif
