/* SPDX-License-Identifier: BSD-3-Clause
 *
 * lib/backup in simulated clusters: a backup fits an equal cluster, and no restore destroys a
 * table.
 */
#include <string.h>
#include <unistd.h>

#include <torc/table.h>

#include "engine/base/prng.h"
#include "lib/backup/backup_counts.h"
#include "lib/backup/chunk_queue.h"
#include "lib/backup/frozen.h"
#include "lib/backup/key_writer.h"
#include "lib/backup/restore.h"
#include "lib/client/client_host.h"
#include "tests/harness/group.h"
#include "tests/harness/hand.h"
#include "tests/harness/program.h"

#define MS         UINT64_C(1000000)
#define TIMEOUT_NS (5000 * MS)
#define KIB        UINT64_C(1024)

static const struct world_config config = {.nodes = 1,
    .partitions = 4,
    .places = 32,
    .spare = 8,
    .heartbeat_ns = 10 * MS,
    .lease_ns = 100 * MS};
/* A node that restarts loses its partitions, which then continue empty. */
static struct world_config fragile = {.nodes = 3,
    .replicas = 1,
    .partitions = 4,
    .places = 32,
    .class.on_loss = RING_ON_LOSS_EMPTY,
    .heartbeat_ns = 10 * MS,
    .lease_ns = 100 * MS};
static struct world *world;
static struct torc_client *client;
static struct backup_job job;
static struct program_backup backup;
static char warning[1024]; /* the last one */
static struct torc_table *users;

static void notice(void *context, enum torc_notice kind, const char *text)
{
    (void)context;
    if (kind == TORC_NOTICE_WARNING)
        snprintf(warning, sizeof warning, "%s", text);
}

static int open_client(const struct world_config *cluster)
{
    client = program_open(&(struct program_config){.world = world, .cluster = cluster});
    assert_int_equal(torc_client_ring(client, TIMEOUT_NS, &(struct torc_ring_info){0}), 0);
    return torc_table_open(client, 0, "shop/users", &users);
}

static void close_client(void)
{
    torc_table_close(users);
    torc_client_close(client);
}

static int begin(void **state)
{
    const struct world_config *cluster = state != NULL && *state != NULL ? *state : &config;
    world = world_create(cluster);
    assert_true(world_serving(world, TIMEOUT_NS));
    world_run(world, 200 * MS);
    job =
        (struct backup_job){.options = {.timeout_ns = TIMEOUT_NS, .prefix = "", .notice = notice}};
    warning[0] = 0;
    return open_client(cluster);
}

static int end(void **state)
{
    (void)state;
    close_client();
    world_destroy(world);
    return 0;
}

static void back_up(void)
{
    if (!program_back_up(client, &job, &backup))
        fail_msg("%s", job.message);
}

static void restore(void)
{
    if (!program_restore(client, &job, &backup))
        fail_msg("%s", job.message);
    close(backup.file);
}

static void back_up_and_replace_cluster(void)
{
    back_up();
    end(NULL);
    begin(NULL);
}

/* ---- buckets and collections ---- */

static uint16_t change(enum torc_bucket_verb verb, struct torc_bucket_info wanted, uint32_t fields)
{
    struct torc_changed result = {0};
    if (torc_client_bucket_change(client, verb, &wanted, fields, TIMEOUT_NS, &result) != 0)
        fail_msg("%s: %s", wanted.name, result.text);
    world_run(world, 500 * MS);
    backup_renew_ring(client, TIMEOUT_NS);
    assert_int_equal(torc_client_bucket(client, wanted.name, TIMEOUT_NS, &wanted.id), 0);
    return wanted.id;
}
#define CREATE(...) change(TORC_BUCKET_CREATE, (struct torc_bucket_info){__VA_ARGS__}, 0)
#define CHANGE(fields, ...)                                                                        \
    change(TORC_BUCKET_CHANGE, (struct torc_bucket_info){__VA_ARGS__}, fields)

static struct torc_done act(uint16_t bucket, struct torc_action action)
{
    struct torc_acted acted;
    action.bucket = bucket;
    action.key = (struct torc_bytes){"large", 5};
    const int code = torc_act(client,
        &(struct torc_list){.action = &action, .count = 1, .timeout_ns = TIMEOUT_NS}, &acted);
    return code == 0 ? *acted.done : (struct torc_done){.status = acted.status};
}

/* Adds elements with rising names and random values until the partition is full. Returns how many.
 */
static uint32_t fill(uint16_t bucket, uint8_t type, uint32_t most)
{
    struct prng prng = {type};
    for (uint32_t count = 0; count < most; count++) {
        char name[40];
        uint8_t score[TORC_SCORE_BYTES];
        torc_score_write(prng_below(&prng, 1000000), score);
        const struct torc_done done =
            act(bucket, (struct torc_action){.verb = TORC_DO_SET,
                            .type = type,
                            .name = {name, (size_t)sprintf(name, "%032u", count)},
                            .value = {score, sizeof score}});
        if (done.status == TORC_STATUS_FULL)
            return count;
        assert_int_equal(done.status, TORC_STATUS_OK);
    }
    return most;
}

static void assert_elements(uint16_t bucket, uint32_t count)
{
    assert_true(count > 500);
    assert_int_equal(act(bucket, (struct torc_action){.verb = TORC_DO_LOOK}).number, count);
}

static void full_partitions_fit_again(void **state)
{
    static const uint8_t types[] = {TORC_TYPE_SORTED, TORC_TYPE_MAP, TORC_TYPE_HASH};
    uint32_t count[3];
    (void)state;
    for (unsigned i = 0; i < 3; i++)
        count[i] = fill(CREATE(.name = {(char)('a' + i)}, .partitions = 1, .memory = 256 * KIB),
            types[i], UINT32_MAX);
    back_up_and_replace_cluster();
    world_faults(world, 30, 0, 0, MS / 10);
    restore();
    for (uint16_t i = 0; i < 3; i++)
        assert_elements(i + 1, count[i]);
}

static void buckets_get_their_partitions_and_settings(void **state)
{
    struct torc_bucket_info was[7], is;
    (void)state;
    const uint32_t count =
        fill(CREATE(.name = "jobs", .partitions = 1, .memory = 128 * KIB), TORC_TYPE_MAP, 1800);
    CHANGE(TORC_BUCKET_PARTITIONS, .name = "jobs", .partitions = 3);
    CREATE(.name = "limited", .partitions = 1, .memory = 64 * KIB);
    CHANGE(TORC_BUCKET_PARTITIONS, .name = "limited", .partitions = config.partitions);
    CREATE(.name = "former-cache", .eviction = TORC_EVICTION_BY_AGE, .memory = 32 * KIB);
    CHANGE(TORC_BUCKET_EVICTION, .name = "former-cache");
    CREATE(.name = "one", .hash = TORC_HASH_SHA1, .partitions = 2, .memory = 32 * KIB);
    CREATE(.name = "other", .hash = TORC_HASH_SHA1, .ttl_ms = 9000);
    const uint16_t lossy = CHANGE(TORC_BUCKET_LOSS_EMPTY | TORC_BUCKET_SHARED, .name = "one");
    CREATE(.name = "plain", .part = TORC_PART_TAG);
    for (unsigned i = 0; i < 7; i++)
        assert_int_equal(torc_client_bucket_info(client, i, &was[i]), 0);
    assert_true(was[1].divisions == 2 && was[2].divisions == 3 && was[4].group == was[5].group);
    back_up_and_replace_cluster();
    restore();
    assert_string_equal(warning, "");
    assert_elements(1, count);
    assert_int_equal(client_bucket_class(client, lossy)->on_loss, RING_ON_LOSS_EMPTY);
    for (unsigned i = 0; i < 7; i++) {
        assert_int_equal(torc_client_bucket_info(client, i, &is), 0);
        assert_int_equal(is.group, was[i].group);
        assert_int_equal(is.partitions, was[i].partitions);
        assert_int_equal(is.memory, was[i].memory);
        assert_true(is.eviction == was[i].eviction && is.hash == was[i].hash &&
                    is.ttl_ms == was[i].ttl_ms && is.part == was[i].part);
    }
}

static void a_lost_memory_limit_is_named(void **state)
{
    (void)state;
    CREATE(.name = "jobs", .partitions = 1, .memory = 64 * KIB);
    back_up_and_replace_cluster();
    CREATE(.name = "jobs");
    restore();
    assert_non_null(strstr(warning, "--memory"));
}

static void other_settings_of_the_cluster_are_named(void **state)
{
    (void)state;
    back_up_and_replace_cluster();
    CHANGE(TORC_BUCKET_LOSS_EMPTY, .name = "default");
    struct backup_reader reader;
    assert_true(backup_open(&reader, &job, backup.path));
    reader.summary->bucket[0].replicas++;
    reader.summary->bucket[0].durability = TORC_DURABILITY_DISK;
    assert_true(restore_file(&reader, client, &(struct restore_report){0}));
    assert_non_null(strstr(warning, "--replicas, --durability"));
    backup_close(&reader);
    restore();
    assert_non_null(strstr(warning, "default differs from the backup in --on-loss:"));
}

/* Each list waits for the one before. So many sorted elements exceed the bounds of one entry. */
static void large_collections_take_few_lists(void **state)
{
    enum { COUNT = 8000 };
    static struct key_writer writer;
    (void)state;
    const uint16_t bucket = CREATE(.name = "jobs", .partitions = 1, .memory = 3072 * KIB);
    for (unsigned is_sorted = 0; is_sorted < 2; is_sorted++) {
        const struct stored_key key = {.key = {"large", 5},
            .bucket = bucket,
            .type = is_sorted ? TORC_TYPE_SORTED : TORC_TYPE_MAP};
        const uint64_t lists = client->acts.counters.lists;
        writer = (struct key_writer){.client = client, .timeout_ns = TIMEOUT_NS, .used_up = 1};
        assert_true(key_writer_begin(&writer, &key));
        for (uint32_t i = 0; i < COUNT; i++) {
            char name[101];
            uint8_t score[TORC_SCORE_BYTES];
            torc_score_write(COUNT - i, score);
            const struct torc_element element = {
                {name, (size_t)sprintf(name, "%0*u", is_sorted ? 100 : 8, i)},
                {score, sizeof score}};
            assert_true(key_writer_add(&writer, &element));
        }
        assert_true(key_writer_end(&writer, &key) && key_writer_settle(&writer));
        assert_in_range(
            client->acts.counters.lists - lists, is_sorted ? 11 : 1, is_sorted ? 25 : 10);
        assert_elements(bucket, COUNT);
    }
}

static void a_restore_outlasts_full_and_the_time_to_live(void **state)
{
    static const char ballast[100 * KIB];
    (void)state;
    const uint16_t bucket = CREATE(.name = "jobs", .partitions = 1, .memory = 128 * KIB);
    const uint32_t count = fill(bucket, TORC_TYPE_MAP, 1500);
    CHANGE(TORC_BUCKET_TTL, .name = "jobs", .ttl_ms = 1000);
    back_up();
    act(bucket, (struct torc_action){.verb = TORC_DO_DELETE});
    torc_client_use(client, bucket);
    assert_int_equal(torc_put_until(client, "b", 1, ballast, sizeof ballast, TORC_EXPIRY_IN(2000),
                         TIMEOUT_NS, NULL),
        0);
    job.options.overwrite = true;
    restore();
    assert_elements(bucket, count);
}

static void a_long_restore_waits_longer_for_memory(void **state)
{
    static const char value[100 * KIB];
    static struct key_writer writer;
    (void)state;
    const struct stored_key key = {.key = {"a", 1},
        .value = {value, sizeof value},
        .bucket = CREATE(.name = "jobs", .partitions = 1, .memory = 128 * KIB)};
    torc_client_use(client, key.bucket);
    assert_int_equal(torc_put_until(client, "b", 1, value, sizeof value, TORC_EXPIRY_IN(12000),
                         TIMEOUT_NS, NULL),
        0);
    for (uint64_t keys = 0; keys <= 1000000; keys += 1000000) {
        writer = (struct key_writer){.client = client, .timeout_ns = TIMEOUT_NS, .keys = keys};
        assert_true(key_writer_put(&writer, &key));
        assert_int_equal(key_writer_settle(&writer), keys != 0);
    }
}

/* ---- tables ---- */

static struct torc_table_result run(int error, struct torc_table_call call)
{
    struct torc_table_result result;
    if (torc_table_run(users, &call, &result) != error)
        fail_msg("verb %d: %d, %s", call.verb, result.error, result.message);
    return result;
}
#define RUN(...) run(0, (struct torc_table_call){.verb = __VA_ARGS__})

static const char *insert(int error, unsigned mail)
{
    char text[32];
    sprintf(text, "{\"mail\":%u}", mail);
    return run(error, (struct torc_table_call){.verb = TORC_TABLE_INSERT_ONE, .document = text})
        .json;
}

static void create_users(unsigned count)
{
    RUN(TORC_TABLE_CREATE, .shards = 4);
    RUN(TORC_TABLE_CREATE_INDEX, .index = "mail", .unique = true);
    for (unsigned i = 0; i < count; i++)
        insert(0, i);
    job.options.overwrite = true;
}

static bool add_keys(void *count, const struct torc_scanned *piece)
{
    *(uint64_t *)count += piece->keys;
    return true;
}

static uint64_t count_keys(void)
{
    uint64_t count = 0;
    assert_int_equal(
        torc_scan(client, &(struct torc_scan){.timeout_ns = TIMEOUT_NS}, add_keys, &count, NULL),
        0);
    return count;
}

static void reopen_users(void)
{
    torc_table_close(users);
    assert_int_equal(torc_table_open(client, 0, "shop/users", &users), 0);
}

static void a_table_returns_to_its_backup_but_its_ids_do_not(void **state)
{
    char later[64];
    (void)state;
    create_users(20);
    back_up();
    reopen_users();
    snprintf(later, sizeof later, "%s", insert(0, 20));
    RUN(TORC_TABLE_DELETE, .query = "{\"mail\":3}");
    RUN(TORC_TABLE_CREATE_INDEX, .index = "age");
    restore();
    assert_string_equal(warning, "");
    assert_int_equal(RUN(TORC_TABLE_COUNT, .query = "{\"age\":null}").count, 20);
    reopen_users();
    assert_string_not_equal(insert(0, 20), later);
    insert(-TORC_EINUSE, 3);
}

static bool stop_at_first_key(void *context, uint64_t done, uint64_t all, uint64_t keys)
{
    (void)context, (void)done, (void)all, (void)keys;
    return false;
}

static void ids_stay_used_after_an_interrupted_restore(void **state)
{
    struct backup_reader reader;
    char later[64];
    (void)state;
    create_users(5);
    back_up();
    reopen_users();
    snprintf(later, sizeof later, "%s", insert(0, 5));
    assert_true(backup_open(&reader, &job, backup.path));
    const uint64_t keys = count_keys();
    job.options.progress = stop_at_first_key;
    assert_false(restore_file(&reader, client, &(struct restore_report){0}));
    assert_true(count_keys() < keys);
    backup_close(&reader);
    job.options.progress = NULL;
    restore();
    reopen_users();
    assert_string_not_equal(insert(0, 5), later);
}

static void a_successor_leaves_nothing_and_other_keys_stay(void **state)
{
    (void)state;
    create_users(20);
    back_up();
    assert_int_equal(torc_put(client, "shop/users/u/alice", 18, "", 0, TIMEOUT_NS, NULL), 0);
    const uint64_t keys = count_keys();
    RUN(TORC_TABLE_REMOVE);
    create_users(30);
    restore();
    assert_int_equal(count_keys(), keys);
    assert_int_equal(RUN(TORC_TABLE_COUNT).count, 20);
}

static void assert_refused(const char *why)
{
    const uint64_t keys = count_keys();
    assert_false(program_restore(client, &job, &backup));
    assert_non_null(strstr(job.message, why));
    assert_int_equal(count_keys(), keys);
    close(backup.file);
}

static void other_data_does_not_replace_a_description(void **state)
{
    (void)state;
    assert_int_equal(torc_put(client, "shop/users/", 11, "x", 1, TIMEOUT_NS, NULL), 0);
    back_up();
    assert_int_equal(torc_delete(client, "shop/users/", 11, TIMEOUT_NS, NULL), 0);
    create_users(5);
    assert_refused("would destroy table shop/users");
}

static void a_table_goes_into_no_cache(void **state)
{
    (void)state;
    create_users(5);
    back_up_and_replace_cluster();
    CHANGE(TORC_BUCKET_EVICTION, .name = "default", .eviction = TORC_EVICTION_BY_AGE);
    assert_refused("would lose whole shards");
}

static void shards_alone_give_no_wrong_answer(void **state)
{
    (void)state;
    create_users(20);
    job.options.prefix = "shop/users/s/";
    back_up();
    insert(0, 20);
    RUN(TORC_TABLE_DELETE, .query = "{\"mail\":3}");
    RUN(TORC_TABLE_CREATE_INDEX, .index = "age");
    restore();
    assert_non_null(strstr(warning, "torc table repair"));
    assert_int_equal(RUN(TORC_TABLE_COUNT, .query = "{\"mail\":3}").count, 1);
    assert_int_equal(RUN(TORC_TABLE_COUNT, .query = "{\"age\":null}").count, 20);
    assert_int_not_equal(
        torc_table_run(users,
            &(struct torc_table_call){.verb = TORC_TABLE_INSERT_ONE, .document = "{\"mail\":3}"},
            NULL),
        0);
}

static void assert_has_index(void)
{
    assert_non_null(strstr(RUN(TORC_TABLE_DESCRIBE).json, "mail"));
}

/* Creates a unique index. After a loss, only the copies of the description know of it. */
static void set_description_back(void)
{
    static char first[4096];
    struct torc_result read;
    RUN(TORC_TABLE_CREATE, .shards = 4);
    assert_int_equal(
        torc_get(client, "shop/users/", 11, first, sizeof first, TIMEOUT_NS, &read), 0);
    RUN(TORC_TABLE_CREATE_INDEX, .index = "mail", .unique = true);
    world_kill(world, 2);
    world_start(world, 2);
    world_run(world, TIMEOUT_NS);
    close_client(); /* its sessions are lost, too */
    assert_int_equal(open_client(&fragile), 0);
    assert_int_not_equal(torc_client_loss_epoch(client, 0), 0);
    assert_int_equal(
        torc_put(client, "shop/users/", 11, first, read.value_bytes, TIMEOUT_NS, NULL), 0);
    assert_has_index();
}

static void a_backup_keeps_an_index_that_only_copies_know(void **state)
{
    (void)state;
    set_description_back();
    back_up_and_replace_cluster();
    restore();
    assert_has_index();
}

static void a_restore_of_shards_keeps_an_index_that_only_copies_know(void **state)
{
    (void)state;
    set_description_back();
    job.options.prefix = "shop/users/s/";
    job.options.overwrite = true;
    back_up();
    restore();
    assert_has_index();
}

/* ---- transactions ---- */

static bool transfer_to_new_bucket(void *context, uint64_t done, uint64_t all, uint64_t keys)
{
    uint16_t *bucket = context;
    (void)done, (void)all, (void)keys;
    if (*bucket != 0)
        return true;
    *bucket = CREATE(.name = "late", .partitions = 1, .memory = 64 * KIB);
    const struct torc_action transfer[] = {{.verb = TORC_DO_ADD, .key = {"large", 5}, .number = -7},
        {.verb = TORC_DO_ADD, .bucket = *bucket, .key = {"large", 5}, .number = 7}};
    const struct torc_list list = {.action = transfer, .count = 2, .timeout_ns = TIMEOUT_NS};
    return torc_act(client, &list, &(struct torc_acted){0}) == 0;
}

static void a_transfer_to_a_new_bucket_is_saved_whole(void **state)
{
    uint16_t bucket = 0;
    (void)state;
    create_users(5); /* its transactions make the backup read in rounds */
    job.options.progress = transfer_to_new_bucket;
    job.options.context = &bucket;
    back_up_and_replace_cluster();
    restore();
    assert_string_equal(warning, "");
    assert_int_equal(act(0, (struct torc_action){.verb = TORC_DO_ADD}).number, -7);
    assert_int_equal(act(bucket, (struct torc_action){.verb = TORC_DO_ADD}).number, 7);
}

/* ---- bounded memory ---- */

#define MANY 600u

static void chunks_beyond_the_memory_go_to_a_file(void **state)
{
    static struct chunk_pool pool;
    struct chunk_queue queue;
    struct torc_bytes chunk;
    (void)state;
    job.memory_bytes = 10 * sizeof(unsigned);
    for (unsigned has_files = 2; has_files-- > 0;) {
        pool = (struct chunk_pool){.job = &job, .beside = has_files ? NULL : "/nonexistent/file"};
        chunk_queue_begin(&queue, &pool);
        for (unsigned i = 0; i < MANY; i++)
            assert_true(chunk_queue_add(&queue, (struct torc_bytes){&i, sizeof i}));
        assert_int_equal(pool.bytes, has_files ? job.memory_bytes : MANY * sizeof(unsigned));
        assert_int_equal(warning[0] == 0, has_files);
        for (unsigned i = 0; i < MANY; i++) {
            assert_true(chunk_queue_take(&queue, &chunk) && chunk.bytes == sizeof i);
            assert_memory_equal(chunk.data, &i, sizeof i);
        }
        chunk_queue_end(&queue);
    }
}

struct many {
    uint16_t bucket;
    bool is_changed, is_saved[MANY];
};

static void put_many(unsigned key, uint8_t fill)
{
    uint8_t value[2000];
    memset(value, fill, sizeof value);
    assert_int_equal(torc_put(client, &key, sizeof key, value, sizeof value, TIMEOUT_NS, NULL), 0);
}

/* After the first round: of three keys one is deleted, and one replaced. */
static bool change_many(void *context, uint64_t done, uint64_t all, uint64_t keys)
{
    struct many *many = context;
    if (many->is_changed || done != all || keys < MANY)
        return true;
    many->is_changed = true;
    for (unsigned key = 0; key < MANY; key += 3) {
        assert_int_equal(torc_delete(client, &key, sizeof key, TIMEOUT_NS, NULL), 0);
        put_many(key + 1, 1);
    }
    for (unsigned i = 5; i < 10; i++)
        insert(0, i);
    return true;
}

static bool check_many(void *context, const struct stored_key *stored)
{
    struct many *many = context;
    unsigned key;
    if (stored->bucket != many->bucket)
        return true;
    memcpy(&key, stored->key.data, sizeof key);
    assert_true(!many->is_saved[key] && stored->value.bytes == 2000);
    assert_int_equal(((const uint8_t *)stored->value.data)[1999], key % 3);
    many->is_saved[key] = true;
    return true;
}

static void rounds_of_a_partition_larger_than_the_memory_are_merged(void **state)
{
    struct many many = {.bucket = CREATE(.name = "jobs", .partitions = 1, .memory = 2048 * KIB)};
    struct backup_reader reader;
    (void)state;
    create_users(5);
    torc_client_use(client, many.bucket);
    for (unsigned key = 0; key < MANY; key++)
        put_many(key, 2);
    job.memory_bytes = 200 * KIB;
    job.options.progress = change_many;
    job.options.context = &many;
    back_up();
    assert_true(
        backup_open(&reader, &job, backup.path) && backup_each_key(&reader, check_many, &many));
    for (unsigned key = 0; key < MANY; key++)
        assert_int_equal(many.is_saved[key], key % 3 != 0);
    backup_close(&reader);
    close(backup.file);
}

static bool take_slowly(void *keys, const struct frozen_partition *partition)
{
    world_run(world, 2100 * MS); /* other snapshots time out */
    *(uint64_t *)keys += partition->ends ? partition->keys : 0;
    return true;
}

static void a_slow_output_costs_no_partition(void **state)
{
    static const char value[1024 * KIB];
    const struct world_config large = {.nodes = 1, .partitions = 2, .class.kv_blocks = 400000};
    uint64_t keys = 0;
    (void)state;
    world = world_create(&large);
    assert_true(world_serving(world, TIMEOUT_NS));
    client = program_open(&(struct program_config){.world = world, .cluster = &large});
    job = (struct backup_job){.options = {.timeout_ns = TIMEOUT_NS, .notice = notice}};
    for (unsigned i = 0; i < 36; i++) {
        char key[16];
        hand_key(world, i == 0, i, key);
        assert_int_equal(
            torc_put(client, key, strlen(key), value, sizeof value, TIMEOUT_NS, NULL), 0);
    }
    struct frozen_scan scan = {
        .job = &job, .client = client, .scan.records = true, .take = take_slowly, .context = &keys};
    if (frozen_run(&scan) != 0)
        fail_msg("%s", job.message);
    assert_int_equal(keys, 36);
    torc_client_close(client);
    world_destroy(world);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

TEST_GROUP(backup)
{
    const struct CMUnitTest tests[] = {
        TEST(full_partitions_fit_again),
        TEST(buckets_get_their_partitions_and_settings),
        TEST(a_lost_memory_limit_is_named),
        TEST(other_settings_of_the_cluster_are_named),
        TEST(large_collections_take_few_lists),
        TEST(a_restore_outlasts_full_and_the_time_to_live),
        TEST(a_long_restore_waits_longer_for_memory),
        TEST(a_transfer_to_a_new_bucket_is_saved_whole),
        TEST(chunks_beyond_the_memory_go_to_a_file),
        TEST(rounds_of_a_partition_larger_than_the_memory_are_merged),
        cmocka_unit_test(a_slow_output_costs_no_partition),
        TEST(a_table_returns_to_its_backup_but_its_ids_do_not),
        TEST(ids_stay_used_after_an_interrupted_restore),
        TEST(a_successor_leaves_nothing_and_other_keys_stay),
        TEST(other_data_does_not_replace_a_description),
        TEST(a_table_goes_into_no_cache),
        TEST(shards_alone_give_no_wrong_answer),
        cmocka_unit_test_prestate_setup_teardown(
            a_backup_keeps_an_index_that_only_copies_know, begin, end, &fragile),
        cmocka_unit_test_prestate_setup_teardown(
            a_restore_of_shards_keeps_an_index_that_only_copies_know, begin, end, &fragile),
    };
    return GROUP_RUN(tests);
}
