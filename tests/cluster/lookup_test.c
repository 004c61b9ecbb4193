/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Local lookups, after each step of each worker.
 */
#include <string.h>

#include "engine/node/lookup.h"
#include "tests/harness/divide.h"
#include "tests/harness/group.h"
#include "tests/harness/world_inside.h"

#define MS   TALE_MS
#define KEYS (TORC_AHEAD_MOST + 6)

struct reader {
    struct world *world;
    char key[KEYS][16];
    uint64_t found, passed_on, absent;
};

static void read_all(void *context, unsigned id, unsigned worker)
{
    struct reader *reader = context;
    struct torc_lookup lookup[KEYS];
    for (unsigned i = 0; i < KEYS; i++)
        lookup[i] = (struct torc_lookup){
            .key = reader->key[i], .key_bytes = (uint16_t)strlen(reader->key[i])};
    node_lookup(world_node(reader->world, id), worker, 0, lookup, KEYS);
    for (unsigned i = 0; i < KEYS; i++) {
        if (lookup[i].status == TORC_STATUS_WRONG_NODE) {
            assert_true(lookup[i].worker == TORC_NO_WORKER || lookup[i].worker == 1 - worker);
            ++*(lookup[i].worker == TORC_NO_WORKER ? &reader->absent : &reader->passed_on);
            continue;
        }
        assert_int_equal(lookup[i].status, TORC_STATUS_OK);
        assert_int_equal(lookup[i].value_bytes, lookup[i].key_bytes);
        assert_memory_equal(lookup[i].value, lookup[i].key, lookup[i].key_bytes);
        reader->found++;
    }
}

static void no_key_is_missing_during_joins_and_divisions(void **unused)
{
    (void)unused;
    for (unsigned durability = 0; durability <= RING_DURABILITY_DISK; durability++) {
        struct world *world = divide_world((struct world_config){.seed = 1,
            .workers = 2,
            .has_mirrors = true,
            .lease_ns = 40 * MS,
            .class.durability = (uint8_t)durability,
            .class.kv_blocks = 1024});
        struct reader reader = {.world = world};
        struct hand hand;
        durable_open(&hand, world, 1);
        for (unsigned i = 0; i < KEYS; i++) {
            divide_key(i % 2 != 0, i / 2, reader.key[i]);
            assert_int_equal(hand_do(&hand, 0, WIRE_OP_PUT, reader.key[i], reader.key[i], 0).status,
                TORC_STATUS_OK);
        }
        world_run(world, 20 * MS);
        world_watch(world, read_all, &reader);
        for (unsigned id = 1; id <= 2; id++) {
            world_kill(world, id);
            world_run(world, 200 * MS);
            world_start(world, id);
            durable_whole(world);
            divide_to(world, 2 * id);
        }
        world_run(world, 20 * MS);
        assert_true(reader.absent > 0);
        reader.found = reader.passed_on = 0;
        for (unsigned i = 0; i < 6; i++)
            read_all(&reader, 1 + i / 2, i % 2);
        assert_int_equal(reader.found, 3 * KEYS);
        assert_int_equal(reader.passed_on, 3 * KEYS);
        assert_string_equal(world_mirror_fault(world), "");
        assert_true(world->updates[TORC_UPDATE_COPIED] >= 2 * KEYS);
        world_destroy(world);
    }
}

static uint16_t status_at(struct world *world, unsigned id, const char *key)
{
    struct torc_lookup lookup = {.key = key, .key_bytes = (uint16_t)strlen(key)};
    node_lookup(world_node(world, id), 0, 0, &lookup, 1);
    return lookup.status;
}

static void keys_stay_and_expire_without_a_quorum(void **unused)
{
    (void)unused;
    struct world *world = divide_world((struct world_config){.seed = 1});
    const unsigned tail = divide_member(world, 0, 2);
    struct hand hand;
    world_run(world, 1000 * MS);
    durable_open(&hand, world, 1);
    assert_int_equal(hand_do(&hand, 0, WIRE_OP_PUT, "stays", "v", 0).status, TORC_STATUS_OK);
    hand.flags = WIRE_EXPIRES;
    hand.expiry = WIRE_EXPIRY_IN | 2000;
    assert_int_equal(hand_do(&hand, 0, WIRE_OP_PUT, "ends", "v", 0).status, TORC_STATUS_OK);
    world_kill(world, tail % 3 + 1);
    world_kill(world, (tail + 1) % 3 + 1);
    world_run(world, 1900 * MS);
    assert_int_equal(status_at(world, tail, "ends"), TORC_STATUS_OK);
    world_run(world, 500 * MS);
    assert_int_equal(status_at(world, tail, "ends"), TORC_STATUS_NOT_FOUND);
    assert_int_equal(status_at(world, tail, "stays"), TORC_STATUS_OK);
    world_destroy(world);
}

TEST_GROUP(lookup)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_key_is_missing_during_joins_and_divisions),
        cmocka_unit_test(keys_stay_and_expire_without_a_quorum),
    };
    return GROUP_RUN(tests);
}
