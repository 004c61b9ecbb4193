/* SPDX-License-Identifier: BSD-3-Clause
 *
 * For the tests of restores into a cluster that has keys: a simulated cluster, its client, and one
 * backup.
 */
#ifndef CLUSTER_RESTORE_FIXTURE_H
#define CLUSTER_RESTORE_FIXTURE_H

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "engine/wire/groups.h"
#include "lib/client/client_host.h"
#include "tests/harness/group.h"
#include "tests/harness/program.h"

#define MS           UINT64_C(1000000)
#define TIMEOUT_NS   (5000 * MS)
#define PREFIX(text) .flags = TORC_RESTORE_SELECTED | TORC_RESTORE_MISSING, .prefix = (text)

static const struct world_config config = {.nodes = 1,
    .partitions = 4,
    .places = 32,
    .spare = 8,
    .class.kv_blocks = 16384,
    .heartbeat_ns = 10 * MS,
    .lease_ns = 100 * MS};
static struct world *world;
static struct torc_client *client;
static struct backup_job job;
static struct program_backup backup;
static struct restore_report report;
static uint16_t bucket; /* of `act` */

static inline int begin_with(const struct world_config *cluster)
{
    world = world_create(cluster);
    assert_true(world_serving(world, TIMEOUT_NS));
    world_run(world, 200 * MS);
    client = program_open(&(struct program_config){.world = world, .cluster = cluster});
    bucket = 0;
    return torc_client_ring(client, TIMEOUT_NS, &(struct torc_ring_info){0});
}

static inline int begin(void **state)
{
    (void)state;
    return begin_with(&config);
}

static inline int end(void **state)
{
    (void)state;
    torc_client_close(client);
    world_destroy(world);
    return 0;
}

static inline void back_up(void)
{
    if (backup.file > 0)
        close(backup.file);
    job = (struct backup_job){.options = {.timeout_ns = TIMEOUT_NS, .prefix = ""}};
    assert_true(program_back_up(client, &job, &backup));
}

/* Returns the error's message, or "". */
static inline const char *restore(struct torc_backup_options options)
{
    struct backup_reader reader;
    options.timeout_ns = TIMEOUT_NS;
    options.prefix = options.prefix != NULL ? options.prefix : "";
    job = (struct backup_job){.options = options};
    report = (struct restore_report){0};
    const bool fine =
        backup_open(&reader, &job, backup.path) && restore_file(&reader, client, &report);
    backup_close(&reader);
    assert_int_equal(fine, *job.message == 0);
    return job.message;
}
#define RESTORE(...) assert_string_equal(restore((struct torc_backup_options){__VA_ARGS__}), "")
#define REFUSED(why, ...)                                                                          \
    assert_non_null(strstr(restore((struct torc_backup_options){__VA_ARGS__}), why))

static inline struct torc_done act(const char *key, struct torc_action action)
{
    struct torc_acted acted;
    action.bucket = bucket;
    action.key = (struct torc_bytes){key, strlen(key)};
    const int code = torc_act(client,
        &(struct torc_list){.action = &action, .count = 1, .timeout_ns = TIMEOUT_NS}, &acted);
    assert_int_not_equal(code, -TORC_EINVAL);
    return code == 0 ? *acted.done : (struct torc_done){.status = acted.status};
}
#define ACT(key, ...) act(key, (struct torc_action){.verb = __VA_ARGS__})
#define MUST(...)     assert_int_equal(ACT(__VA_ARGS__).status, TORC_STATUS_OK)

/* These tests tell values apart by their lengths. 0: the key is missing. */
static inline int64_t length(const char *key)
{
    return ACT(key, TORC_DO_LOOK).number;
}

static inline void put(const char *key, size_t bytes)
{
    static const char value[TORC_VALUE_BYTES_MAX];
    assert_int_equal(torc_client_use(client, bucket), 0);
    assert_int_equal(torc_put(client, key, strlen(key), value, bytes, TIMEOUT_NS, NULL), 0);
}

static inline void fill_map(const char *key, unsigned elements)
{
    for (unsigned i = 0; i < elements; i++)
        MUST(key, TORC_DO_SET, .type = TORC_TYPE_MAP, .name = {&i, sizeof i});
}

static inline void create_bucket(struct torc_bucket_info wanted)
{
    assert_int_equal(torc_client_bucket_change(client, TORC_BUCKET_CREATE, &wanted, 0, TIMEOUT_NS,
                         &(struct torc_changed){0}),
        0);
    world_run(world, 500 * MS);
    assert_int_equal(torc_client_bucket(client, wanted.name, TIMEOUT_NS, &bucket), 0);
}

static inline enum torc_status add_record(const char *key, uint32_t number)
{
    static const struct wire_pending pending;
    uint8_t name[TORC_ID_BYTES + 26] = {[TORC_ID_BYTES] = 'R', [TORC_ID_BYTES + 9] = 'P'};
    number = __builtin_bswap32(number);
    memcpy(name + sizeof name - sizeof number, &number, sizeof number);
    return ACT(key, TORC_DO_SET, .type = TORC_TYPE_STREAM, .flags = TORC_GROUPS,
        .name = {name, sizeof name}, .value = {&pending, sizeof pending})
        .status;
}

static inline enum torc_status add_entry(const char *key)
{
    static const char entry[200];
    return ACT(key, TORC_DO_APPEND, .type = TORC_TYPE_STREAM, .value = {entry, sizeof entry})
        .status;
}

/* With 0 bytes, it deletes the keys. The nodes' figures are up to date afterwards. */
static inline void put_many(const char *prefix, unsigned from, unsigned to, size_t bytes)
{
    for (unsigned i = from; i < to; i++) {
        char key[32];
        snprintf(key, sizeof key, "%s%u", prefix, i);
        if (bytes != 0)
            put(key, bytes);
        else
            MUST(key, TORC_DO_DELETE);
    }
    world_run(world, 1200 * MS);
}

/* Returns the bytes of which 1,000 values fill the cluster's own partitions. */
static inline size_t thousandth(void)
{
    return (size_t)world_ring(world)->class[0].kv_blocks * config.partitions * 120 / 1000;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

#endif
