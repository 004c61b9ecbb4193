/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Buckets with a service of their own, beside the key-value store in the same workers.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "engine/client/core.h"
#include "engine/node/internal.h"
#include "engine/ring/image.h"
#include "tests/harness/durable.h"
#include "tests/harness/group.h"
#include "tests/harness/load.h"
#include "tests/harness/upgrade.h"

#define MS TALE_MS

enum { ADD = 19, LEAVE = 21, TIMES = 129 };

/* Counts by twos, so that the key-value store's ADD of the same number gives another result. */
static uint16_t pairs_write(const struct torc_command *command, struct torc_record *record)
{
    if (command->operation != ADD)
        return TORC_STATUS_NO_SERVICE;
    torc_record_set_number(record, torc_record_number(record) + 2 * (int64_t)command->argument);
    return TORC_STATUS_OK;
}

static uint16_t pairs_read(const struct torc_command *command, const struct torc_record *record,
    struct torc_record *answer)
{
    if (command->operation != TIMES)
        return TORC_STATUS_NO_SERVICE;
    torc_record_set_number(answer, torc_record_number(record) * (int64_t)command->argument);
    return TORC_STATUS_OK;
}

static const struct torc_service_type pairs = {.version = TORC_SERVICE_VERSION,
    .size = sizeof pairs,
    .name = "pairs",
    .write = pairs_write,
    .read = pairs_read};

/* ---- calls ---- */

struct caller {
    struct world *world;
    struct client_core *core;
    void *memory;
    bool ended;
    enum torc_status status;
    char value[32];
};

static void step(void *context, struct torc_burst *burst)
{
    client_core_step(((struct caller *)context)->core, burst);
}

static void done(void *context, const struct client_result *result)
{
    struct caller *caller = context;
    caller->ended = true;
    caller->status = result->status;
    memset(caller->value, 0, sizeof caller->value);
    if (result->value_bytes > 0 && result->value_bytes < sizeof caller->value)
        memcpy(caller->value, result->value, result->value_bytes);
}

static bool has_ended(struct world *world, void *context)
{
    (void)world;
    return ((struct caller *)context)->ended;
}

static struct caller *caller_new(struct world *world)
{
    struct caller *caller = calloc(1, sizeof *caller);
    struct client_config config = {.seeds = 2, .random = 7, .requests = 8, .large = 1};
    config.seed[0] = world_address(1, 0);
    config.seed[1] = world_address(2, 0);
    client_config_defaults(&config);
    const size_t bytes = (client_core_bytes(&config) + 63) & ~(size_t)63;
    caller->world = world;
    caller->memory = aligned_alloc(64, bytes);
    memset(caller->memory, 0, bytes);
    caller->core = client_core_create(&config, caller->memory, bytes);
    world_client(world, 3, step, caller);
    return caller;
}

static void caller_end(struct caller *caller)
{
    free(caller->memory);
    free(caller);
}

static enum torc_status call(
    struct caller *caller, uint16_t bucket, uint16_t operation, unsigned key, uint64_t argument)
{
    char name[16];
    const uint64_t until_ns = world_now_ns(caller->world) + 1000 * MS;
    struct client_call request = {.key = name,
        .key_bytes = (uint16_t)snprintf(name, sizeof name, "key%u", key),
        .operation = operation,
        .bucket = bucket,
        .argument = argument,
        .deadline_ns = world_now_ns(caller->world) + 5000 * MS,
        .done = done,
        .context = caller};
    do {
        caller->ended = false;
        do
            world_run(caller->world, MS);
        while (client_core_submit(caller->core, &request) != 0);
        world_client(caller->world, 3, step, caller);
        assert_true(world_run_until(caller->world, has_ended, caller, 6000 * MS));
        /* a client learns of a new bucket when it asks for it */
    } while (caller->status == TORC_STATUS_NO_BUCKET && world_now_ns(caller->world) < until_ns);
    return caller->status;
}

static void reads(struct caller *caller, uint16_t bucket, unsigned key, const char *value)
{
    assert_int_equal(call(caller, bucket, WIRE_OP_GET, key, 0), TORC_STATUS_OK);
    assert_string_equal(caller->value, value);
}

/* ---- buckets ---- */

static enum torc_status create(struct world *world, struct load *load, const char *service)
{
    const struct ring_class *first = &world_newest(world)->class[0];
    const struct ring_bucket bucket = {.name = "counts"};
    struct ring_image_class class = {.replicas = first->replicas,
        .hash = first->hash,
        .durability = first->durability,
        .partitions = 5};
    struct wire_admin word = {.verb = WIRE_VERB_BUCKET, .first = WIRE_BUCKET_CREATE};
    memcpy(class.service, service, strlen(service));
    memcpy(word.bucket, &bucket, sizeof bucket);
    memcpy(word.class, &class, sizeof class);
    return load_admin(load, &word);
}

static struct world *begin(uint8_t durability, unsigned lacking)
{
    struct world *world = world_create(&(struct world_config){.seed = 8,
        .nodes = 4,
        .workers = 2,
        .places = 12,
        .other = &pairs,
        .lacking = lacking,
        .class = {.durability = durability, .kv_blocks = 2000}});
    durable_whole(world);
    return world;
}

static struct load *operator_of(struct world *world)
{
    return load_create(
        world, &(struct load_config){.keys = 1, .every_ns = 1000 * MS, .deadline_ns = 1000 * MS});
}

static void check_both(uint8_t durability)
{
    struct world *world = begin(durability, 0);
    struct load *load = operator_of(world);
    struct caller *caller = caller_new(world);
    assert_int_equal(create(world, load, "pairs"), TORC_STATUS_OK);
    durable_whole(world);
    for (unsigned key = 0; key < 40; key++) {
        assert_int_equal(call(caller, 0, ADD, key, 5), TORC_STATUS_OK);
        assert_int_equal(call(caller, 1, ADD, key, 5), TORC_STATUS_OK);
    }
    assert_int_equal(call(caller, 1, WIRE_OP_PUT, 1, 0), TORC_STATUS_NO_SERVICE);
    assert_int_equal(call(caller, 0, LEAVE, 1, 0), TORC_STATUS_NO_SERVICE);
    assert_int_equal(call(caller, 1, TIMES, 1, 3), TORC_STATUS_OK);
    assert_string_equal(caller->value, "30");
    for (unsigned id = 1; id <= 4; id++) {
        world_kill(world, id);
        if (durability == RING_DURABILITY_MEMORY) { /* the others have it */
            world_run(world, 200 * MS);
            world_start(world, id);
            durable_whole(world);
        }
    }
    for (unsigned id = 1; id <= 4 && durability == RING_DURABILITY_DISK; id++)
        world_start(world, id);
    durable_whole(world);
    for (unsigned key = 0; key < 40; key++) {
        assert_int_equal(call(caller, 1, ADD, key, 1), TORC_STATUS_OK);
        reads(caller, 0, key, "5");
        reads(caller, 1, key, "12");
    }
    caller_end(caller);
    load_destroy(load);
    world_destroy(world);
}

static void each_bucket_has_its_service(void **state)
{
    (void)state;
    check_both(RING_DURABILITY_MEMORY);
    check_both(RING_DURABILITY_DISK);
}

static void a_member_without_the_service_is_named(void **state)
{
    (void)state;
    struct world *world = begin(RING_DURABILITY_MEMORY, 1u << 3);
    struct load *load = operator_of(world);
    assert_int_equal(create(world, load, "pairs"), TORC_STATUS_INVALID);
    assert_int_equal(create(world, load, "others"), TORC_STATUS_INVALID);
    assert_int_equal(world_newest(world)->classes, 1);
    load_destroy(load);
    world_destroy(world);
}

/* It may be one that was down when the bucket was made. */
static void who_comes_without_the_service_gets_none_of_it(void **state)
{
    (void)state;
    struct world *world = begin(RING_DURABILITY_MEMORY, 1u << 3);
    struct load *load = operator_of(world);
    struct caller *caller = caller_new(world);
    world_kill(world, 3);
    world_run(world, 1000 * MS);
    assert_int_equal(create(world, load, "pairs"), TORC_STATUS_OK);
    world_start(world, 3);
    world_run(world, 3000 * MS);
    const struct state *newest = world_newest(world);
    const uint16_t slot = state_slot(newest, 3);
    assert_true(state_replicas_of(newest, slot) > 0);
    for (uint32_t p = newest->class[0].partitions; p < newest->places; p++) {
        assert_int_equal(newest->chain[p].length, 3);
        assert_true(state_position(newest, p, slot) < 0 && !state_is_joiner(newest, p, slot));
    }
    assert_int_equal(call(caller, 1, ADD, 1, 5), TORC_STATUS_OK);
    reads(caller, 1, 1, "10");
    caller_end(caller);
    load_destroy(load);
    world_destroy(world);
}

/* ---- revisions ---- */

#define KEYS 20u

/* Revision 0 is `pairs`. Each later one counts by one more. */
static uint16_t revised_write(const struct torc_command *command, struct torc_record *record)
{
    torc_record_set_number(
        record, torc_record_number(record) + (2 + command->revision) * (int64_t)command->argument);
    return TORC_STATUS_OK;
}

static void install(struct world *world, unsigned id, uint16_t revision, uint16_t earlier)
{
    static struct torc_service_type type[WORLD_NODES_MAX + 1];
    static const struct torc_service_type *installed[WORLD_NODES_MAX + 1];
    if (world_node(world, id) != NULL)
        world_kill(world, id);
    type[id] = pairs;
    type[id].write = revision != 0 ? revised_write : pairs_write;
    type[id].revision = revision;
    type[id].earlier_revisions = earlier;
    installed[id] = &type[id];
    world_service(world, id, &installed[id]);
    world_start(world, id);
}

/* Adds 1 to each key, and checks what it has then. */
static void count_to(struct caller *caller, uint16_t bucket, unsigned sum)
{
    char value[16];
    snprintf(value, sizeof value, "%u", sum);
    for (unsigned key = 0; key < KEYS; key++) {
        assert_int_equal(call(caller, bucket, ADD, key, 1), TORC_STATUS_OK);
        reads(caller, bucket, key, value);
    }
}

static void assert_unfinished(struct world *world, const char *words)
{
    const struct wire_answer answer = upgrade_ask(world);
    if (answer.status != TORC_STATUS_MISMATCH || strstr(answer.text, words) == NULL)
        fail_msg("status %u: %s", answer.status, answer.text);
}

/* Each restart makes other replicas answer, and on disk replays entries of both revisions. */
static void check_rolling(struct world *world, uint16_t bucket, unsigned nodes, bool is_on_disk)
{
    struct caller *caller = caller_new(world);
    unsigned sum = 0;
    for (unsigned id = 1; id <= nodes; id++) {
        if (id == nodes) {
            assert_unfinished(world, "has only revision 0 of the service pairs");
            world_kill(world, id);
            world_run(world, 2000 * MS);
            assert_unfinished(world, "is down");
        }
        install(world, id, 1, 1);
        durable_whole(world);
        count_to(caller, bucket, sum += 2);
    }
    assert_int_equal(upgrade_ask(world).status, TORC_STATUS_OK);
    world_run(world, 100 * MS);
    count_to(caller, bucket, sum += 3);
    for (unsigned id = 1; id <= nodes && is_on_disk; id++)
        world_kill(world, id);
    for (unsigned id = 1; id <= nodes && is_on_disk; id++)
        world_start(world, id);
    durable_whole(world);
    for (unsigned id = 1; id <= nodes; id++) {
        count_to(caller, bucket, sum += 3);
        install(world, id, 2, 2);
        durable_whole(world);
    }
    assert_int_equal(upgrade_ask(world).status, TORC_STATUS_OK);
    world_run(world, 100 * MS);
    count_to(caller, bucket, sum + 4);
    caller_end(caller);
}

static struct world *begin_alone(void)
{
    struct world *world = world_create(
        &(struct world_config){.nodes = 3, .service = &pairs, .class.kv_blocks = 2000});
    durable_whole(world);
    return world;
}

static void a_revision_changes_by_a_rolling_restart(void **state)
{
    (void)state;
    struct world *world = begin_alone();
    check_rolling(world, 0, 3, false);
    world_destroy(world);
}

static void a_revision_of_a_bucket_on_disk_changes_likewise(void **state)
{
    (void)state;
    struct world *world = begin(RING_DURABILITY_DISK, 0);
    struct load *load = operator_of(world);
    assert_int_equal(create(world, load, "pairs"), TORC_STATUS_OK);
    durable_whole(world);
    check_rolling(world, 1, 4, true);
    load_destroy(load);
    world_destroy(world);
}

static void a_node_needs_the_revision_in_force(void **state)
{
    (void)state;
    struct world *world = begin_alone();
    char trouble[CONTROL_TROUBLE_BYTES];
    for (unsigned id = 1; id <= 3; id++) {
        install(world, id, 1, 1);
        durable_whole(world);
    }
    install(world, 3, 2, 1); /* too early: it cannot act as revision 0 */
    world_run(world, 3000 * MS);
    assert_int_equal(state_member(world_newest(world), 3)->state, STATE_DOWN);
    install(world, 3, 1, 1);
    durable_whole(world);
    assert_int_equal(upgrade_ask(world).status, TORC_STATUS_OK);
    install(world, 2, 2, 1);
    durable_whole(world);
    install(world, 3, 0, 0);
    world_run(world, 3000 * MS);
    assert_int_equal(state_member(world_newest(world), 3)->state, STATE_DOWN);
    world_destroy(world);

    world = begin(RING_DURABILITY_MEMORY, 0); /* where only a bucket has the service */
    struct load *load = operator_of(world);
    assert_int_equal(create(world, load, "pairs"), TORC_STATUS_OK);
    for (unsigned id = 1; id <= 4; id++) {
        durable_whole(world);
        install(world, id, 1, 1);
    }
    durable_whole(world);
    assert_int_equal(upgrade_ask(world).status, TORC_STATUS_OK);
    install(world, 3, 0, 0);
    world_run(world, 3000 * MS);
    node_trouble(world_node(world, 3), trouble, sizeof trouble);
    assert_non_null(strstr(trouble, "uses revision 1 of the service pairs"));
    load_destroy(load);
    world_destroy(world);
}

TEST_GROUP(services)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_bucket_has_its_service),
        cmocka_unit_test(a_member_without_the_service_is_named),
        cmocka_unit_test(who_comes_without_the_service_gets_none_of_it),
        cmocka_unit_test(a_revision_changes_by_a_rolling_restart),
        cmocka_unit_test(a_revision_of_a_bucket_on_disk_changes_likewise),
        cmocka_unit_test(a_node_needs_the_revision_in_force),
    };
    return GROUP_RUN(tests);
}
