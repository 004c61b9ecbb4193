/* SPDX-License-Identifier: BSD-3-Clause
 *
 * For the tests of torc/log.h: a simulated cluster, and three replicas that share one client.
 */
#ifndef CLUSTER_LOG_REPLICAS_H
#define CLUSTER_LOG_REPLICAS_H

#include <string.h>

#include "lib/client/client_host.h"
#include "lib/log/copy.h"
#include "tests/harness/group.h"
#include "tests/harness/program.h"

#define MS         UINT64_C(1000000)
#define TIMEOUT_NS (5000 * MS)

/* Polls until the condition holds. */
#define UNTIL(condition)                                                                           \
    for (const uint64_t until_ns = world_now_ns(world) + TIMEOUT_NS; !(condition); turn())         \
    assert_true(world_now_ns(world) < until_ns)

/* Its state is the first byte of each entry. */
struct replica {
    struct torc_log *log;
    char state[4 * OLOG_PIECE_BYTES];
    size_t bytes;
    struct torc_log_mark at;
    unsigned loads, saves;
    enum torc_status status;
};

static const struct world_config config = {.nodes = 1,
    .partitions = 4,
    .places = 32,
    .spare = 8,
    .class = {.kv_blocks = 12000, .session_idle_ms = 1000},
    .heartbeat_ns = 10 * MS,
    .lease_ns = 100 * MS};
static struct world *world;
static struct torc_client *client;
static struct replica one, two, three;
static struct olog_copy copy;
static char large[TORC_LOG_ENTRY_BYTES_MAX + 1];

static inline void turn(void)
{
    assert_true(torc_client_poll(client, copy.from != NULL ? MS / 10 : MS) >= 0);
    if (copy.from != NULL)
        olog_copy_step(&copy);
}

static inline void pass(uint64_t ns)
{
    const uint64_t end_ns = world_now_ns(world) + ns;
    UNTIL(world_now_ns(world) >= end_ns);
}

static inline void apply(void *context, const struct torc_log_entry *entry)
{
    struct replica *replica = context;
    if (entry->data.bytes != 0)
        replica->state[replica->bytes++] = *(const char *)entry->data.data;
    replica->at = entry->at;
    if (entry->data.bytes != 0 && *(const char *)entry->data.data == '!')
        torc_log_close(replica->log);
    if (entry->data.bytes != 0 && *(const char *)entry->data.data == '~')
        world_run(world, 500 * MS);
}

static inline void load(void *context, const struct torc_log_piece *piece)
{
    struct replica *replica = context;
    memcpy(replica->state + piece->offset, piece->data.data, piece->data.bytes);
    replica->bytes = piece->offset + piece->data.bytes;
    replica->at = piece->at;
    replica->loads += piece->offset == 0;
}

static inline void ended(void *context, enum torc_status status)
{
    ((struct replica *)context)->status = status;
}

static inline void note(void *context, const struct torc_result *result)
{
    *(struct torc_result *)context = *result;
}

static inline void open_with(struct replica *replica, struct torc_log_options options)
{
    torc_log_close(replica->log);
    memset(replica, 0, sizeof *replica);
    options.name = options.name != NULL ? options.name : "log";
    options.ended = ended;
    options.context = replica;
    assert_int_equal(torc_log_open(client, &options, &replica->log), 0);
}
#define OPEN(replica, ...) open_with(replica, (struct torc_log_options){__VA_ARGS__})

static inline enum torc_status await(int error, const struct torc_result *result)
{
    assert_int_equal(error, 0);
    UNTIL(result->outcome != 0);
    assert_int_equal(result->outcome, result->status == TORC_STATUS_OK ? TORC_DONE : TORC_REFUSED);
    return result->status;
}

/* Submits an entry for each letter. */
static inline void submit(
    struct replica *replica, const char *text, uint32_t flags, struct torc_result *last)
{
    for (; *text != 0; text++)
        assert_int_equal(torc_log_append(replica->log, (struct torc_bytes){text, 1}, flags,
                             text[1] == 0 && last != NULL ? note : NULL, last),
            0);
}

static inline enum torc_status try_append(struct replica *replica, const char *text, uint32_t flags)
{
    struct torc_result result = {0};
    submit(replica, text, flags, &result);
    return await(0, &result);
}

static inline void append(struct replica *replica, const char *text)
{
    assert_int_equal(try_append(replica, text, 0), TORC_STATUS_OK);
}

static inline enum torc_status try_sync(struct replica *replica)
{
    struct torc_result result = {0};
    return await(torc_log_sync(replica->log, note, &result), &result);
}

static inline void has(struct replica *replica, const char *state)
{
    assert_int_equal(try_sync(replica), TORC_STATUS_OK);
    replica->state[replica->bytes] = 0;
    assert_string_equal(replica->state, state);
}

static inline enum torc_status try_save(struct replica *replica, struct torc_log_piece piece)
{
    struct torc_result result = {0};
    piece.at = replica->at;
    return await(torc_log_checkpoint(replica->log, &piece, note, &result), &result);
}

static inline void save(struct replica *replica)
{
    const struct torc_log_piece piece = {.data = {replica->state, replica->bytes}, .is_last = true};
    assert_int_equal(try_save(replica, piece), TORC_STATUS_OK);
}

static inline enum torc_status try_trim(struct replica *replica, uint64_t position)
{
    struct torc_result result = {0};
    return await(torc_log_trim(replica->log, position, note, &result), &result);
}

static inline int remove_key(const char *key)
{
    return torc_delete(client, key, strlen(key), TIMEOUT_NS, NULL);
}

static inline uint16_t make_bucket(struct torc_bucket_info wanted)
{
    uint16_t id = 0;
    assert_int_equal(torc_client_bucket_change(client, TORC_BUCKET_CREATE, &wanted, 0, TIMEOUT_NS,
                         &(struct torc_changed){0}),
        0);
    assert_int_equal(torc_client_bucket(client, wanted.name, TIMEOUT_NS, &id), 0);
    return id;
}

static inline int begin(void **state)
{
    const struct world_config *cluster = *state != NULL ? *state : &config;
    world = world_create(cluster);
    assert_true(world_serving(world, TIMEOUT_NS));
    world_run(world, 200 * MS);
    client = program_open(&(struct program_config){.world = world, .cluster = cluster});
    one.log = two.log = three.log = NULL;
    copy = (struct olog_copy){0};
    memset(large, 'x', sizeof large);
    OPEN(&one, .apply = apply, .load = load);
    return 0;
}

static inline int end(void **state)
{
    (void)state;
    torc_client_close(client);
    world_destroy(world);
    return 0;
}

static inline void stop_copy(void)
{
    torc_log_close(copy.from);
    torc_log_close(copy.to);
    copy = (struct olog_copy){0};
}

/* Copies until the standby has caught up, and returns the status of the source's handle. */
static inline enum torc_status try_copy(void)
{
    assert_int_equal(
        torc_log_open(client, &(struct torc_log_options){.name = "log"}, &copy.from), 0);
    assert_int_equal(
        torc_log_open(client, &(struct torc_log_options){.name = "standby"}, &copy.to), 0);
    UNTIL((copy.has_caught_up && copy.to->calls == 0) || copy.from->status != TORC_STATUS_OK);
    const enum torc_status status = copy.from->status;
    stop_copy();
    return status;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

#endif
