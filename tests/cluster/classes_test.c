/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Several classes in one cluster: chains of different length, on disk and in memory, side by side
 * in each worker.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "engine/control/control.h"
#include "engine/control/leader/leader.h"
#include "engine/node/internal.h"
#include "engine/replication/journal/vnode_journal.h"
#include "engine/ring/image.h"
#include "tests/harness/durable.h"
#include "tests/harness/group.h"
#include "tests/harness/health.h"
#include "tests/harness/load.h"
#include "tests/harness/world_inside.h"

#define MS         TALE_MS
#define PARTITIONS 6u
#define KEYS       200u

/* Beside the first class, whose chains have three members and are on disk. */
static const struct ring_class in_memory = {.replicas = 2,
    .partitions = 5,
    .hash = TORC_HASH_SHA1,
    .durability = RING_DURABILITY_MEMORY,
    .on_loss = RING_ON_LOSS_WAIT,
    .min_members = 1,
    .kv_blocks = 1000};

/* As long as the first, but one. */
static const struct ring_class on_disk = {.replicas = 2,
    .partitions = 5,
    .hash = TORC_HASH_SHA1,
    .durability = RING_DURABILITY_DISK,
    .on_loss = RING_ON_LOSS_WAIT,
    .min_members = 1,
    .kv_blocks = 1000};

struct wish {
    const struct ring_class *class;
    uint16_t number;
    const char *why;
};

static bool is_made(struct world *world, void *context)
{
    struct wish *wish = context;
    const unsigned leader = world_leader(world);
    return leader != 0 && class_choose(world_node(world, leader)->control->membership, wish->class,
                              "kv", &wish->number, &wish->why) != CLASS_PENDING;
}

/* Its number, once all nodes serve it. */
static uint16_t make(struct world *world, const struct ring_class *class)
{
    struct wish wish = {.class = class};
    assert_true(world_run_until(world, is_made, &wish, 1000 * MS));
    assert_null(wish.why);
    durable_whole(world);
    return wish.number;
}

static struct world *create(uint64_t seed, uint8_t durability)
{
    struct world *world = world_create(&(struct world_config){.seed = seed,
        .nodes = 4,
        .workers = 2,
        .replicas = 3,
        .partitions = PARTITIONS,
        .places = 32,
        .claim = TORC_CLAIM_SPREAD,
        .restart_wait_ns = WORLD_NO_RESTART_WAIT, /* a storm may hit one node three times */
        .logs = true,
        .class = {.durability = durability, .kv_blocks = 2000}});
    durable_whole(world);
    return world;
}

static struct load *client(struct world *world, unsigned number, uint16_t class)
{
    return load_create(world, &(struct load_config){.keys = KEYS,
                                  .reads = 30,
                                  .value_bytes = 100,
                                  .every_ns = MS / 5,
                                  .deadline_ns = 2000 * MS,
                                  .class = (uint8_t) class,
                                  .client = number});
}

/* Each that began has ended, and none in vain. */
static void check_calls(struct load *load)
{
    size_t count;
    const struct load_record *call = load_records(load, &count);
    assert_true(count > 100);
    for (size_t i = 0; i < count; i++)
        if (!call[i].done)
            fail_msg("call %zu of %zu, for key %u: not done", i, count, call[i].key);
}

/* Vnodes of each class in all workers; of the second none may be known to a disk. */
static void check_vnodes(struct world *world, unsigned nodes, uint32_t *first, uint32_t *second)
{
    *first = *second = 0;
    for (unsigned id = 1; id <= nodes; id++) {
        for (unsigned w = 0; w < 2; w++) {
            const struct vnode_set *set = &world_node(world, id)->worker[w]->vnodes;
            for (uint32_t i = 0; i < set->chains.vnodes; i++) {
                const bool is_first = set->chains.chain[i].class == 0;
                if (set->vnode[i].use != VNODE_IN_CHAIN)
                    continue;
                *first += is_first;
                *second += !is_first;
                assert_int_equal(set->disk->vnode[i].known, is_first);
            }
        }
    }
}

static void both_go_on_when_a_node_dies(void **state)
{
    (void)state;
    struct world *world = create(1, RING_DURABILITY_DISK);
    const uint16_t number = make(world, &in_memory);
    struct load *load[2] = {client(world, 0, 0), client(world, 1, number)};
    uint32_t first, second;
    assert_int_equal(number, 1);
    assert_int_equal(make(world, &in_memory), number); /* there is one now */
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(load_all(load[i], LOAD_PUT, NULL, NULL), KEYS);
        (void)load_records(load[i], &(size_t){0});
        load_resume(load[i]);
    }
    check_vnodes(world, 4, &first, &second);
    assert_int_equal(first, 3 * PARTITIONS);
    assert_int_equal(second, 2 * in_memory.partitions);
    world_run(world, 50 * MS);
    world_kill(world, 2);
    world_run(world, 300 * MS);
    world_start(world, 2);
    world_run(world, 300 * MS);
    for (unsigned i = 0; i < 2; i++)
        load_pause(load[i]);
    durable_whole(world);
    for (unsigned i = 0; i < 2; i++) {
        check_calls(load[i]);
        assert_int_equal(load_all(load[i], LOAD_GET, NULL, NULL), KEYS);
    }
    check_vnodes(world, 4, &first, &second);
    assert_int_equal(second, 2 * in_memory.partitions);
    for (unsigned i = 0; i < 2; i++)
        load_destroy(load[i]);
    world_destroy(world);
}

/* A node goes down, or the leader does, and comes back, while packets are lost; again and again. */
static void nothing_is_lost_in_a_storm(void **state)
{
    (void)state;
    for (uint64_t seed = 10; seed < 14; seed++) {
        struct world *world = create(seed, RING_DURABILITY_DISK);
        assert_int_equal(make(world, &in_memory), 1);
        struct load *load = load_create(world, &(struct load_config){.clients = 4,
                                                   .keys = 40,
                                                   .operations = 1500,
                                                   .in_flight = 4,
                                                   .value_bytes = 200,
                                                   .deadline_ns = 20000 * MS,
                                                   .classes = 2});
        world_faults(world, 20, 20, 5, 20000);
        for (unsigned i = 0; i < 4; i++) {
            const unsigned id = 1 + (unsigned)world_random(world, 4);
            world_run(world, world_random(world, 60 * MS));
            world_kill(world, id);
            world_run(world, world_random(world, 200 * MS));
            world_start(world, id);
            durable_whole(world);
        }
        assert_true(load_run(load, 60000 * MS));
        world_faults(world, 0, 0, 0, 0);
        assert_true(load_verify(load, 10000 * MS));
        const struct load_counts result = load_counts(load);
        assert_int_equal(result.mismatches, 0);
        assert_true(result.hits > 0);
        load_destroy(load);
        world_destroy(world);
    }
}

/* Three classes, two of them on disk; all nodes lose their power, at once or one after the other.
 */
static void what_is_on_disk_comes_back(void **state)
{
    (void)state;
    struct world *world = create(3, RING_DURABILITY_DISK);
    struct load *load[3];
    assert_int_equal(make(world, &in_memory), 1);
    assert_int_equal(make(world, &on_disk), 2);
    for (unsigned i = 0; i < 3; i++) {
        load[i] = client(world, i, (uint16_t)i);
        assert_int_equal(load_all(load[i], LOAD_PUT, NULL, NULL), KEYS);
    }
    for (unsigned turn = 0; turn < 4; turn++) {
        for (unsigned i = 0; i < 4; i++) {
            world_kill(world, 1 + (turn + i) % 4);
            world_run(world, turn % 2 * 20 * MS);
        }
        for (unsigned i = 0; i < 4; i++) {
            world_start(world, 1 + (2 * turn + i) % 4);
            world_run(world, 30 * MS);
        }
        if (turn == 0) { /* what only memory had is gone, and is given up */
            const struct wire_admin word = {
                .verb = WIRE_VERB_RESET, .first = 1u << 16, .last = 1u << 16 | UINT16_MAX};
            do
                world_run(world, 500 * MS); /* the client may have an older ring */
            while (load_admin(load[0], &word) == TORC_STATUS_MISMATCH);
        }
        world_run(world, 1000 * MS);
        assert_int_equal(load_all(load[0], LOAD_GET, NULL, NULL), KEYS);
        assert_int_equal(load_all(load[2], LOAD_GET, NULL, NULL), KEYS);
        assert_int_equal(load_all(load[2], LOAD_PUT, NULL, NULL), KEYS);
    }
    for (unsigned i = 0; i < 3; i++)
        load_destroy(load[i]);
    world_destroy(world);
}

/* The first class is in memory, another one on disk. */
static void a_class_may_be_on_disk_beside_memory(void **state)
{
    (void)state;
    struct world *world = create(4, RING_DURABILITY_MEMORY);
    struct load *load[2];
    assert_int_equal(make(world, &on_disk), 1);
    for (unsigned i = 0; i < 2; i++) {
        load[i] = client(world, i, (uint16_t)i);
        assert_int_equal(load_all(load[i], LOAD_PUT, NULL, NULL), KEYS);
    }
    for (unsigned turn = 0; turn < 4; turn++) {
        for (unsigned i = 0; i < 4; i++) {
            world_kill(world, 1 + (turn + i) % 4);
            world_run(world, turn % 2 * 20 * MS);
        }
        for (unsigned i = 0; i < 4; i++) {
            world_start(world, 1 + (2 * turn + i) % 4);
            world_run(world, 30 * MS);
        }
        const struct wire_admin word = {
            .verb = WIRE_VERB_RESET, .first = 0, .last = PARTITIONS - 1};
        do
            world_run(world, 500 * MS); /* the client may have an older ring */
        while (load_admin(load[0], &word) == TORC_STATUS_MISMATCH);
        world_run(world, 1000 * MS);
        assert_int_equal(load_all(load[1], LOAD_GET, NULL, NULL), KEYS);
        assert_int_equal(load_all(load[0], LOAD_GET, NULL, NULL), 0);
        (void)load_all(load[0], LOAD_PUT, NULL, NULL); /* its sessions are gone as well */
        assert_int_equal(load_all(load[0], LOAD_PUT, NULL, NULL), KEYS);
        assert_int_equal(load_all(load[1], LOAD_PUT, NULL, NULL), KEYS);
    }
    for (unsigned i = 0; i < 2; i++)
        load_destroy(load[i]);
    world_destroy(world);
}

static void add(struct load *load, unsigned id)
{
    const struct torc_addr address = world_address(id, 0);
    struct wire_admin word = {
        .verb = WIRE_VERB_ADD, .id = id, .ip = address.ip, .port = address.port, .workers = 2};
    snprintf(word.name, sizeof word.name, "n%u", id);
    assert_int_equal(load_admin(load, &word), TORC_STATUS_OK);
}

/* Three replicas are wanted from the beginning, and one member is there. */
static void chains_grow_as_members_come(void **state)
{
    (void)state;
    struct world *world = world_create(&(struct world_config){.seed = 2,
        .nodes = 4,
        .members = 1,
        .workers = 2,
        .replicas = 3,
        .partitions = PARTITIONS,
        .places = 32,
        .claim = TORC_CLAIM_SPREAD});
    durable_whole(world);
    const uint16_t number = make(world, &in_memory);
    struct load *load[2] = {client(world, 0, 0), client(world, 1, number)};
    for (unsigned members = 1; members <= 4; members++) {
        const struct state *seen = world_newest(world);
        for (uint32_t p = 0; p < seen->places; p++) {
            const unsigned replicas = state_class_of(seen, p)->replicas;
            assert_int_equal(seen->chain[p].length, members < replicas ? members : replicas);
        }
        for (unsigned i = 0; i < 2; i++) {
            assert_int_equal(
                load_all(load[i], members > 1 ? LOAD_GET : LOAD_PUT, NULL, NULL), KEYS);
            assert_int_equal(load_all(load[i], LOAD_PUT, NULL, NULL), KEYS);
        }
        if (members < 4)
            add(load[0], members + 1);
        durable_whole(world);
    }
    for (unsigned i = 0; i < 2; i++)
        load_destroy(load[i]);
    world_destroy(world);
}

/* Repeats the request as an operator does. `blocks` is for each vnode; 0: the default. */
static void ask_about_trial(struct world *world, enum wire_bucket_verb what, uint32_t blocks)
{
    const struct ring_bucket row = {.name = "trial"};
    const struct ring_image_class class = {
        .partitions = 2, .replicas = 2, .hash = TORC_HASH_XXH3, .kv_blocks = blocks};
    struct wire_admin request = {.verb = WIRE_VERB_BUCKET, .first = what};
    memcpy(request.bucket, &row, sizeof row);
    memcpy(request.class, &class, sizeof class);
    for (unsigned i = 0; i < 5; i++) {
        tale_operate(world, &request);
        world_run(world, 200 * MS);
    }
    assert_int_equal(world_newest(world)->buckets, what == WIRE_BUCKET_CREATE ? 2 : 1);
}

static void a_removed_bucket_gives_its_memory_back(void **state)
{
    (void)state;
    struct world *world = create(1, RING_DURABILITY_MEMORY);
    ask_about_trial(world, WIRE_BUCKET_CREATE, 1500);
    assert_int_equal(world_newest(world)->class[1].kv_blocks, 1500);
    ask_about_trial(world, WIRE_BUCKET_REMOVE, 0);
    assert_int_equal(world_newest(world)->class[1].kv_blocks, 1);
    world_kill(world, 2);
    world_start(world, 2);
    durable_whole(world);
    assert_true(health_await_ok(world));

    ask_about_trial(world, WIRE_BUCKET_CREATE, 0);
    assert_int_equal(world_newest(world)->classes, 2);
    struct load *load = client(world, 0, 1);
    assert_int_equal(load_all(load, LOAD_PUT, NULL, NULL), KEYS);
    load_destroy(load);
    world_destroy(world);
}

TEST_GROUP(classes)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(both_go_on_when_a_node_dies),
        cmocka_unit_test(nothing_is_lost_in_a_storm),
        cmocka_unit_test(what_is_on_disk_comes_back),
        cmocka_unit_test(a_class_may_be_on_disk_beside_memory),
        cmocka_unit_test(chains_grow_as_members_come),
        cmocka_unit_test(a_removed_bucket_gives_its_memory_back),
    };
    return GROUP_RUN(tests);
}
