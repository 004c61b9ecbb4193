/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A cluster whose keys are served by a user's service of records: its members agree, also after
 * joins and restarts, and what it refuses changes nothing.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "engine/node/internal.h"
#include "engine/services/service.h"
#include "tests/harness/durable.h"
#include "tests/harness/group.h"

#define MS TALE_MS

enum { ADD = 16, APPEND = 17, SPOIL = 18, REMOVE = 19, BUSY = 20, LONG = 21 };
enum { TIMES = 129, REPEAT = 130, ECHO = 131 };
#define SPOILED (TORC_STATUS_OWN_FIRST + 5)

static uint16_t tally_write(const struct torc_command *command, struct torc_record *record)
{
    switch (command->operation) {
    case ADD:
        torc_record_set_number(record, torc_record_number(record) + (int64_t)command->argument);
        torc_record_answer(record, torc_record_number(record));
        return TORC_STATUS_OK;
    case APPEND:
        return torc_record_append(record, command->value, command->value_bytes) ? TORC_STATUS_OK
                                                                                : TORC_STATUS_FULL;
    case SPOIL:
        (void)torc_record_set(record, "spoiled", 7);
        torc_record_answer(record, 1);
        return SPOILED;
    case REMOVE:
        torc_record_remove(record);
        return TORC_STATUS_OK;
    case BUSY: /* no answer of a committed command: the client would wait for another */
        return TORC_STATUS_BUSY;
    case LONG:
        record->bytes = TORC_VALUE_BYTES_MAX + 1;
        return TORC_STATUS_OK;
    default:
        return TORC_STATUS_NO_SERVICE;
    }
}

static uint16_t tally_read(const struct torc_command *command, const struct torc_record *record,
    struct torc_record *answer)
{
    switch (command->operation) {
    case TIMES:
        if (!record->exists)
            return TORC_STATUS_NOT_FOUND;
        torc_record_set_number(answer, torc_record_number(record) * (int64_t)command->argument);
        return TORC_STATUS_OK;
    case REPEAT:
        for (uint64_t i = 0; i < command->argument; i++)
            (void)torc_record_append(answer, record->value, record->bytes);
        return TORC_STATUS_OK;
    case ECHO:
        (void)torc_record_append(answer, command->value, command->value_bytes);
        return TORC_STATUS_OK;
    default:
        return TORC_STATUS_NO_SERVICE;
    }
}

static uint16_t tally_accepts(uint16_t operation, uint64_t argument)
{
    return operation == ADD && argument == 0 ? TORC_STATUS_INVALID : TORC_STATUS_OK;
}

static const struct torc_service_type tally = {.version = TORC_SERVICE_VERSION,
    .size = sizeof tally,
    .name = "tally",
    .write = tally_write,
    .read = tally_read,
    .accepts = tally_accepts};

static struct world *tally_world(uint64_t seed, uint8_t durability)
{
    struct world *world = world_create(&(struct world_config){.seed = seed,
        .nodes = 3,
        .partitions = 1,
        .service = &tally,
        .class = {.durability = durability, .kv_blocks = 20000}});
    assert_true(world_serving(world, 5000 * MS));
    world_run(world, 100 * MS);
    return world;
}

static void reads(
    struct hand *hand, uint16_t operation, uint64_t argument, const char *key, const char *expected)
{
    const struct hand_reply reply = hand_do(hand, 0, operation, key, NULL, argument << 32);
    assert_int_equal(reply.status, TORC_STATUS_OK);
    assert_int_equal(reply.bytes, strlen(expected));
    assert_memory_equal(reply.value, expected, reply.bytes);
}

static int64_t number_of(const struct hand_reply *reply)
{
    int64_t number;
    assert_int_equal(reply->status, TORC_STATUS_OK);
    assert_int_equal(reply->bytes, sizeof number);
    memcpy(&number, reply->value, sizeof number);
    return number;
}

static void commands_do_what_the_service_says(void **state)
{
    (void)state;
    char key[16];
    struct world *world = tally_world(1, RING_DURABILITY_MEMORY);
    struct hand hand = tale_hand(world, 0, key);
    assert_int_equal(hand_do(&hand, 0, TIMES, key, NULL, 0).status, TORC_STATUS_NOT_FOUND);
    const struct hand_reply first = hand_do(&hand, 0, ADD, key, NULL, 7);
    assert_int_equal(first.status, TORC_STATUS_OK);
    const struct hand_reply second = hand_do(&hand, 0, ADD, key, NULL, (uint64_t)-19);
    assert_true(second.version > first.version);
    assert_int_equal(number_of(&first), 7);
    assert_int_equal(number_of(&second), -12);
    world_run(world, MS); /* until the head knows of the commit */
    hand_send(&hand, 0, 0, ADD, hand.number, key, NULL, (uint64_t)-19); /* again */
    const struct hand_reply again = hand_wait(&hand, hand.number, 100 * MS);
    assert_int_equal(number_of(&again), -12);
    reads(&hand, WIRE_OP_GET, 0, key, "-12");
    reads(&hand, TIMES, 5, key, "-60");
    assert_int_equal(hand_do(&hand, 0, APPEND, key, "3", 0).status, TORC_STATUS_OK);
    reads(&hand, WIRE_OP_GET, 0, key, "-123");
    reads(&hand, REPEAT, 2, key, "-123-123");
    assert_int_equal(hand_do(&hand, 0, REMOVE, key, NULL, 0).bytes, 0);
    assert_int_equal(hand_do(&hand, 0, WIRE_OP_GET, key, NULL, 0).status, TORC_STATUS_NOT_FOUND);
    assert_int_equal(hand_do(&hand, 0, REMOVE, key, NULL, 0).status, TORC_STATUS_OK);
    const struct hand_reply echo = hand_do(&hand, 0, ECHO, key, "a question", 0);
    assert_memory_equal(echo.value, "a question", 10);
    world_destroy(world);
}

static void what_is_refused_changes_nothing(void **state)
{
    (void)state;
    char key[16];
    static const struct {
        uint16_t operation, status;
    } cases[] = {{SPOIL, SPOILED}, {BUSY, TORC_STATUS_INVALID}, {LONG, TORC_STATUS_INVALID},
        {99, TORC_STATUS_NO_SERVICE}, {ADD, TORC_STATUS_INVALID}};
    struct world *world = tally_world(2, RING_DURABILITY_MEMORY);
    struct hand hand = tale_hand(world, 0, key);
    const uint64_t version = hand_do(&hand, 0, ADD, key, NULL, 42).version;
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++)
        assert_int_equal(
            hand_do(&hand, 0, cases[i].operation, key, NULL, 0).status, cases[i].status);
    reads(&hand, WIRE_OP_GET, 0, key, "42");
    assert_int_equal(hand_do(&hand, 0, WIRE_OP_GET, key, NULL, 0).version, version);
    assert_int_equal(hand_do(&hand, 0, 139, key, NULL, 0).status, TORC_STATUS_NO_SERVICE);
    world_destroy(world);
}

/* ---- members tell each other ---- */

static void hear_services(void *context, const struct world_heard *heard)
{
    struct wire_view view;
    unsigned *advertised = context;
    if (!heard->sent ||
        wire_open(heard->packet, heard->bytes, WORLD_CLUSTER, &view) != WIRE_TAKEN ||
        view.header.type != WIRE_PRESENT)
        return;
    const struct wire_present *present = (const struct wire_present *)view.frames;
    assert_true(present->service[0] == service_mark(tally.name, tally.revision) &&
                present->service[1] == 0);
    *advertised |= 1u << heard->id;
}

static void members_tell_which_services_they_have(void **state)
{
    (void)state;
    unsigned advertised = 0;
    struct world *world =
        world_create(&(struct world_config){.seed = 4, .nodes = 3, .service = &tally});
    world_overhear(world, hear_services, &advertised);
    assert_true(world_serving(world, 5000 * MS));
    assert_int_equal(advertised, 2 | 4 | 8);
    world_destroy(world);
}

/* ---- members agree ---- */

static uint64_t digest(struct world *world, unsigned id)
{
    struct vnode_set *set = &world_node(world, id)->worker[0]->vnodes;
    struct torc_cursor at = {{0}};
    uint64_t sum = 0;
    const uint32_t vnode = vnode_find(set, 0, 0);
    assert_int_not_equal(vnode, VNODE_NONE);
    while (!set->service->ops->digest(set->service, vnode, &at, &sum))
        ;
    return sum;
}

static void add_to_all(struct hand *hand, unsigned keys, uint64_t number)
{
    char key[16];
    for (unsigned i = 0; i < keys; i++) {
        hand_key(hand->world, 0, i, key);
        assert_int_equal(hand_do(hand, 0, ADD, key, NULL, number).status, TORC_STATUS_OK);
    }
}

/* More is written meanwhile than the log keeps: whoever comes back gets a snapshot. */
static void check_comes_back(uint8_t durability)
{
    char key[16];
    struct world *world = tally_world(3, durability);
    struct hand hand = tale_hand(world, 0, key);
    add_to_all(&hand, 100, 1);
    world_kill(world, 3);
    world_run(world, 1000 * MS);
    add_to_all(&hand, 400, 10);
    world_start(world, 3);
    durable_whole(world);
    assert_true(digest(world, 3) == digest(world, 1) && digest(world, 2) == digest(world, 1));
    world_kill(world, 1);
    world_kill(world, 2);
    world_run(world, 1000 * MS);
    world_start(world, 1);
    world_start(world, 2);
    if (durability == RING_DURABILITY_DISK) {
        durable_whole(world);
        assert_true(digest(world, 3) == digest(world, 1) && digest(world, 2) == digest(world, 1));
        assert_true(hand_open(&hand, 0, 5));
        reads(&hand, WIRE_OP_GET, 0, key, "11");
    }
    world_destroy(world);
}

static void who_comes_back_has_what_the_others_have(void **state)
{
    (void)state;
    check_comes_back(RING_DURABILITY_MEMORY);
    check_comes_back(RING_DURABILITY_DISK);
}

/* A service with memory of its own: each key has the version of its partition's last write. */
struct last_write {
    struct torc_service service;
    uint64_t sequence[];
};

static uint64_t last_bytes(const struct torc_service_config *config)
{
    return sizeof(struct last_write) + config->vnodes * sizeof(uint64_t);
}

static struct torc_service *last_create(void *memory, const struct torc_service_config *config)
{
    (void)config;
    return memory;
}

static void last_apply(struct torc_service *service, uint32_t vnode,
    const struct torc_command *command, struct torc_answer *answer)
{
    ((struct last_write *)service)->sequence[vnode] = command->sequence;
    *answer = (struct torc_answer){.version = command->sequence};
}

static void last_read(struct torc_service *service, uint32_t vnode,
    const struct torc_command *command, uint8_t *out, uint32_t out_bytes,
    struct torc_answer *answer)
{
    (void)command, (void)out, (void)out_bytes;
    *answer = (struct torc_answer){.version = ((struct last_write *)service)->sequence[vnode]};
}

static void a_read_of_own_memory_shows_writes_of_other_keys(void **state)
{
    (void)state;
    static const struct torc_service_ops ops = {
        .name = "last", .apply = last_apply, .read = last_read};
    static const struct torc_service_type type = {.version = TORC_SERVICE_VERSION,
        .size = sizeof type,
        .name = "last",
        .ops = &ops,
        .bytes = last_bytes,
        .create = last_create};
    char key[16];
    struct world *world =
        tale_world(&(struct world_config){.nodes = 3, .partitions = 1, .service = &type});
    struct hand hand = tale_hand(world, 0, key);
    for (unsigned id = 1; id <= 3; id++) {
        struct tale_loss loss = {.type = WIRE_FRAME_COMMITTED, .count = 1000};
        world_lose_if(world, tale_lose, &loss);
        const struct hand_reply written = hand_do(&hand, 0, ADD, key, NULL, 1);
        assert_true(written.version > 0);
        hand_send(&hand, id, 0, WIRE_OP_GET, ++hand.number, "another", NULL, 0);
        world_run(world, MS);
        world_lose_if(world, NULL, NULL);
        assert_int_equal(hand_wait(&hand, hand.number, 100 * MS).version, written.version);
    }
    world_destroy(world);
}

TEST_GROUP(service)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(commands_do_what_the_service_says),
        cmocka_unit_test(what_is_refused_changes_nothing),
        cmocka_unit_test(members_tell_which_services_they_have),
        cmocka_unit_test(who_comes_back_has_what_the_others_have),
        cmocka_unit_test(a_read_of_own_memory_shows_writes_of_other_keys),
    };
    return GROUP_RUN(tests);
}
