/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Three nodes with one partition, and a client that measures when its keys end.
 */
#ifndef CLUSTER_CLOCKS_FIXTURE_H
#define CLUSTER_CLOCKS_FIXTURE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "tests/harness/tale.h"

#define MS      TALE_MS
#define DAY_MS  INT64_C(86400000)
#define HOUR_NS INT64_C(3600000000000)
#define NODES   3u

struct scene {
    struct world *world;
    struct hand hand;
    char key[16], other[16]; /* of partition 0 */
};

static inline void all_ahead(struct world *world, int64_t ahead_ms)
{
    for (unsigned id = 1; id <= NODES; id++)
        world_day_ahead(world, id, ahead_ms);
}

static inline struct scene scene_of(struct world_config config)
{
    config.nodes = NODES;
    config.partitions = 1;
    config.heartbeat_ns = 10 * MS;
    config.lease_ns = 100 * MS;
    struct scene scene = {.world = tale_world(&config)};
    scene.hand = tale_hand(scene.world, 0, scene.key);
    hand_key(scene.world, 0, 1, scene.other);
    world_run(scene.world, 200 * MS);
    return scene;
}

static inline struct scene in_memory(uint64_t seed)
{
    return scene_of((struct world_config){.seed = seed});
}

static inline struct scene on_disk(uint64_t seed)
{
    return scene_of((struct world_config){.seed = seed, .class.durability = RING_DURABILITY_DISK});
}

static inline bool is_final(const struct hand_reply *reply)
{
    return reply->came &&
           (reply->status == TORC_STATUS_OK || reply->status == TORC_STATUS_NOT_FOUND ||
               reply->status == TORC_STATUS_MISMATCH);
}

/* Repeats a request, as libtorc does, until it has an outcome. */
static inline struct hand_reply call(struct scene *scene, uint16_t operation, const char *key)
{
    const uint64_t number =
        WIRE_OP_IS_READ(operation) ? 1000000 + world_now_ns(scene->world) : ++scene->hand.number;
    for (unsigned i = 0; i < 5000; i++) {
        const bool has_value = operation == WIRE_OP_PUT || operation == WIRE_OP_CAS;
        hand_send(&scene->hand, 0, 0, operation, number, key, has_value ? "1" : NULL, 0);
        const struct hand_reply reply = hand_wait(&scene->hand, number, 50 * MS);
        if (is_final(&reply))
            return reply;
        world_run(scene->world, MS);
    }
    fail_msg("no outcome");
    return (struct hand_reply){0};
}

/* Returns when the put began. */
static inline uint64_t put_until(struct scene *scene, const char *key, uint64_t expiry)
{
    const uint64_t begun_ns = world_now_ns(scene->world);
    scene->hand.flags = WIRE_EXPIRES;
    scene->hand.expiry = expiry;
    assert_int_equal(call(scene, WIRE_OP_PUT, key).status, TORC_STATUS_OK);
    scene->hand.flags = 0;
    return begun_ns;
}

static inline uint64_t put_for(struct scene *scene, const char *key, uint64_t ms)
{
    return put_until(scene, key, WIRE_EXPIRY_IN | ms) + ms * MS;
}

static inline uint64_t expiry_of(struct scene *scene, const char *key)
{
    const struct hand_reply reply = call(scene, WIRE_OP_LOOK, key);
    uint64_t expiry_ms;
    assert_int_equal(reply.status, TORC_STATUS_OK);
    memcpy(&expiry_ms, reply.value, sizeof expiry_ms);
    return expiry_ms;
}

/* The key is there shortly before that moment, and gone `late_ms` after it. */
static inline void ends_at(struct scene *scene, const char *key, uint64_t end_ns, uint64_t late_ms)
{
    assert_true(world_now_ns(scene->world) + 5 * MS < end_ns);
    world_run(scene->world, end_ns - 5 * MS - world_now_ns(scene->world));
    assert_int_equal(call(scene, WIRE_OP_GET, key).status, TORC_STATUS_OK);
    world_run(scene->world, (5 + late_ms) * MS);
    assert_int_equal(call(scene, WIRE_OP_GET, key).status, TORC_STATUS_NOT_FOUND);
}

/* Both kinds of expiry work for a client whose clock is that far ahead. */
static inline void new_expiries_are_right(struct scene *scene, int64_t ahead_ms)
{
    ends_at(scene, scene->other, put_for(scene, scene->other, 300), 30);
    const uint64_t day_ms = world_day_ms(scene->world) + (uint64_t)ahead_ms + 300;
    const uint64_t begun_ns = put_until(scene, scene->other, day_ms);
    assert_true(expiry_of(scene, scene->other) == day_ms);
    ends_at(scene, scene->other, begun_ns + 290 * MS, 70);
}

static inline void kill_all(struct scene *scene)
{
    for (unsigned id = 1; id <= NODES; id++)
        world_kill(scene->world, id);
}

static inline void start_all(struct scene *scene)
{
    for (unsigned id = 1; id <= NODES; id++)
        world_start(scene->world, id);
}

#endif
