/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A cluster with a writer and a watch, for the tests of C9.
 */
#ifndef TESTS_CLUSTER_WATCH_FIXTURE_H
#define TESTS_CLUSTER_WATCH_FIXTURE_H

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/client/core.h"
#include "engine/cluster/state.h"
#include "tests/harness/divide.h"
#include "tests/harness/follower.h"
#include "tests/harness/group.h"
#include "tests/harness/upgrade.h"

#define MS     TALE_MS
#define KEYS   8u
#define SMALL  1000u /* blocks of a partition whose feed has 16 KiB */
#define PREFIX TORC_WATCH_PREFIX

/* Write number n puts n under the key "k" and n % KEYS. */
static struct scene {
    struct world *world;
    struct caller *writer;
    struct follower *follower;
    unsigned writes;
    uint64_t version[FOLLOWER_EVENTS_MAX];
} scene;

static uint8_t large[60000];

static inline void open_world(struct world_config config)
{
    config.class.kv_blocks = config.class.kv_blocks != 0 ? config.class.kv_blocks : 10000;
    config.lease_ns = config.lease_ns != 0 ? config.lease_ns : 200 * MS;
    scene = (struct scene){.world = divide_world(config)};
    scene.writer = caller_create(scene.world, 1, 0);
    scene.writer->timeout_ns = 20000 * MS;
    for (size_t i = 0; i < sizeof large; i++)
        large[i] = (uint8_t)(i * 131 >> 5);
}

static inline struct follower *follow(const char *key, uint32_t flags)
{
    return scene.follower = follower_create(caller_create(scene.world, 2, 0), key, flags);
}

static inline struct follower *start(struct world_config config, const char *key, uint32_t flags)
{
    open_world(config);
    assert_int_equal(follower_feed(scene.world, true), TORC_STATUS_OK);
    assert_true(follow(key, flags)->is_ready);
    return scene.follower;
}

static inline void finish(void)
{
    world_destroy(scene.world);
    caller_destroy(scene.writer);
    follower_destroy(scene.follower);
}

static inline void act(struct torc_action action)
{
    assert_int_equal(caller_list(scene.writer, WIRE_OP_COMMIT, &action, 1), TORC_STATUS_OK);
}

static inline void put_other(size_t bytes)
{
    act((struct torc_action){.verb = TORC_DO_PUT, .key = TORC_TEXT("x"), .value = {large, bytes}});
}

static inline void publish(const char *key, size_t bytes)
{
    act((struct torc_action){
        .verb = TORC_DO_PUBLISH, .key = caller_text(key), .value = {large, bytes}});
}

static inline void write_some(unsigned count)
{
    char key[16], value[16];
    for (; count != 0; count--) {
        snprintf(key, sizeof key, "k%u", scene.writes % KEYS);
        snprintf(value, sizeof value, "%u", scene.writes);
        assert_int_equal(caller_plain(scene.writer, WIRE_OP_PUT, key, value), TORC_STATUS_OK);
        scene.version[scene.writes++] = scene.writer->result.version;
    }
}

/* Asserts that the watch gets each write once, and those of a key in their order. */
static inline void has_all(void)
{
    const struct follower *follower = scene.follower;
    unsigned seen[KEYS] = {0};
    char value[16];
    follower_await(scene.follower, scene.writes);
    world_run(scene.world, 10 * MS);
    assert_int_equal(follower->gaps, 0);
    assert_int_equal(follower->events, scene.writes);
    for (unsigned i = 0; i < follower->events; i++) {
        const unsigned key = (unsigned)(follower->event[i].key[1] - '0');
        const unsigned write = seen[key]++ * KEYS + key;
        const int bytes = snprintf(value, sizeof value, "%u", write);
        assert_int_equal(follower->event[i].version, scene.version[write]);
        assert_int_equal(follower->event[i].value_hash, ring_hash_in(0, value, (size_t)bytes));
    }
}

/* Resumes the watch. Asserts that it reports a gap, and then goes on. */
static inline void resumes_with_gap(void)
{
    struct follower *follower = scene.follower;
    follower_resume(follower);
    world_run(scene.world, 3000 * MS);
    assert_int_not_equal(follower->gaps, 0);
    const unsigned events = follower->events;
    write_some(1);
    follower_await(follower, events + 1);
    assert_int_equal(follower->event[events].version, scene.version[scene.writes - 1]);
}

/* The member leaves all its chains and joins them again, without a restart. */
static inline void rejoin(unsigned id)
{
    for (unsigned drains = 2; drains-- > 0;) {
        const struct wire_admin drain = {.verb = WIRE_VERB_DRAIN, .id = id, .first = drains};
        assert_int_equal(operator_ask(scene.world, &drain).status, TORC_STATUS_OK);
        world_run(scene.world, 20 * MS);
    }
    durable_whole(scene.world);
}

static inline void restart(unsigned id)
{
    world_kill(scene.world, id);
    world_run(scene.world, 500 * MS);
    world_start(scene.world, id);
    durable_whole(scene.world);
}

#endif
