/* SPDX-License-Identifier: BSD-3-Clause
 *
 * torc/log.h in a simulated cluster: each rule of docs/internals/log.md, and misuse.
 */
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
/* The client is 20 ms away. */
static struct world_config distant = {.nodes = 3,
    .replicas = 1,
    .partitions = 6,
    .class = {.kv_blocks = 100000},
    .far_hosts = UINT64_C(1) << WORLD_CLIENT_HOST,
    .far_ns = 10 * MS,
    .heartbeat_ns = 10 * MS,
    .lease_ns = 100 * MS};
/* Each round trip takes 1 ms, also between the nodes. */
static struct world_config spread = {.nodes = 3,
    .replicas = 3,
    .partitions = 1,
    .class = {.kv_blocks = 100000, .session_idle_ms = 1000},
    .delay_ns = MS / 2,
    .heartbeat_ns = 10 * MS,
    .lease_ns = 100 * MS};
static struct world *world;
static struct torc_client *client;
static struct replica one, two, three;
static struct olog_copy copy;
static char large[TORC_LOG_ENTRY_BYTES_MAX + 1];

static void turn(void)
{
    assert_true(torc_client_poll(client, copy.from != NULL ? MS / 10 : MS) >= 0);
    if (copy.from != NULL)
        olog_copy_step(&copy);
}

static void pass(uint64_t ns)
{
    const uint64_t end_ns = world_now_ns(world) + ns;
    UNTIL(world_now_ns(world) >= end_ns);
}

static void apply(void *context, const struct torc_log_entry *entry)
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

static void load(void *context, const struct torc_log_piece *piece)
{
    struct replica *replica = context;
    memcpy(replica->state + piece->offset, piece->data.data, piece->data.bytes);
    replica->bytes = piece->offset + piece->data.bytes;
    replica->at = piece->at;
    replica->loads += piece->offset == 0;
}

static void ended(void *context, enum torc_status status)
{
    ((struct replica *)context)->status = status;
}

static void note(void *context, const struct torc_result *result)
{
    *(struct torc_result *)context = *result;
}

static void open_with(struct replica *replica, struct torc_log_options options)
{
    torc_log_close(replica->log);
    memset(replica, 0, sizeof *replica);
    options.name = options.name != NULL ? options.name : "log";
    options.ended = ended;
    options.context = replica;
    assert_int_equal(torc_log_open(client, &options, &replica->log), 0);
}
#define OPEN(replica, ...) open_with(replica, (struct torc_log_options){__VA_ARGS__})

static enum torc_status await(int error, const struct torc_result *result)
{
    assert_int_equal(error, 0);
    UNTIL(result->outcome != 0);
    assert_int_equal(result->outcome, result->status == TORC_STATUS_OK ? TORC_DONE : TORC_REFUSED);
    return result->status;
}

/* Submits an entry for each letter. */
static void submit(
    struct replica *replica, const char *text, uint32_t flags, struct torc_result *last)
{
    for (; *text != 0; text++)
        assert_int_equal(torc_log_append(replica->log, (struct torc_bytes){text, 1}, flags,
                             text[1] == 0 && last != NULL ? note : NULL, last),
            0);
}

static enum torc_status try_append(struct replica *replica, const char *text, uint32_t flags)
{
    struct torc_result result = {0};
    submit(replica, text, flags, &result);
    return await(0, &result);
}

static void append(struct replica *replica, const char *text)
{
    assert_int_equal(try_append(replica, text, 0), TORC_STATUS_OK);
}

static enum torc_status try_sync(struct replica *replica)
{
    struct torc_result result = {0};
    return await(torc_log_sync(replica->log, note, &result), &result);
}

static void has(struct replica *replica, const char *state)
{
    assert_int_equal(try_sync(replica), TORC_STATUS_OK);
    replica->state[replica->bytes] = 0;
    assert_string_equal(replica->state, state);
}

static enum torc_status try_save(struct replica *replica, struct torc_log_piece piece)
{
    struct torc_result result = {0};
    piece.at = replica->at;
    return await(torc_log_checkpoint(replica->log, &piece, note, &result), &result);
}

static void save(struct replica *replica)
{
    const struct torc_log_piece piece = {.data = {replica->state, replica->bytes}, .is_last = true};
    assert_int_equal(try_save(replica, piece), TORC_STATUS_OK);
}

static enum torc_status try_trim(struct replica *replica, uint64_t position)
{
    struct torc_result result = {0};
    return await(torc_log_trim(replica->log, position, note, &result), &result);
}

static int remove_key(const char *key)
{
    return torc_delete(client, key, strlen(key), TIMEOUT_NS, NULL);
}

static uint16_t make_bucket(struct torc_bucket_info wanted)
{
    uint16_t id = 0;
    assert_int_equal(torc_client_bucket_change(client, TORC_BUCKET_CREATE, &wanted, 0, TIMEOUT_NS,
                         &(struct torc_changed){0}),
        0);
    assert_int_equal(torc_client_bucket(client, wanted.name, TIMEOUT_NS, &id), 0);
    return id;
}

static int begin(void **state)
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

static int end(void **state)
{
    (void)state;
    torc_client_close(client);
    world_destroy(world);
    return 0;
}

/* ---- order ---- */

static void entries_fill_the_next_batch(void **state)
{
    (void)state;
    append(&one, "a");
    const uint64_t lists = client->acts.counters.lists;
    submit(&one, "bc", 0, NULL);
    (void)torc_client_poll(client, 0);
    submit(&one, "def", 0, NULL);
    assert_int_equal(torc_client_pending(client), 5);
    UNTIL(torc_client_pending(client) == 0);
    assert_int_equal(client->acts.counters.lists - lists, 2); /* and no read */
    OPEN(&two, .apply = apply);
    has(&two, "abcdef");
    assert_memory_equal(&one.at, &two.at, sizeof one.at);
}

static void an_own_entry_waits_for_those_of_others(void **state)
{
    (void)state;
    OPEN(&two, .apply = apply, .read_interval_ns = UINT64_MAX);
    append(&two, "a");
    append(&one, "b");
    append(&two, "c");
    assert_string_equal(two.state, "abc");
    pass(100 * MS);
    append(&two, "d");
    pass(MS); /* an idle reader is woken */
    assert_string_equal(one.state, "abcd");
}

static void a_forgotten_append_takes_effect_once(void **state)
{
    (void)state;
    OPEN(&one, .name = "log");
    append(&one, "a");
    for (unsigned arrives = 0; arrives < 2; arrives++) {
        const uint64_t unknown = client_core_counters(client->core)->unknown;
        world_cut(world, 1, WORLD_CLIENT_HOST, true);
        world_cut(world, WORLD_CLIENT_HOST, 1, arrives == 0);
        submit(&one, "b", 0, NULL);
        pass(MS);
        world_run(world, 4000 * MS); /* its session ends */
        world_heal(world);
        append(&one, "c");
        assert_true(client_core_counters(client->core)->unknown > unknown);
    }
    OPEN(&two, .apply = apply);
    has(&two, "abcbc");
}

static void a_former_primary_is_fenced(void **state)
{
    (void)state;
    OPEN(&two, .apply = apply, .read_interval_ns = UINT64_MAX);
    append(&two, "a");
    submit(&two, "b", TORC_LOG_IF_CURRENT, NULL);
    (void)torc_client_poll(client, 0);
    assert_int_equal(try_append(&two, "c", TORC_LOG_IF_CURRENT), TORC_STATUS_OK);
    append(&one, "D");
    submit(&two, "e", TORC_LOG_IF_CURRENT, NULL);
    assert_int_equal(try_append(&two, "f", 0), TORC_STATUS_CHANGED);
    assert_int_equal(try_append(&two, "g", TORC_LOG_IF_CURRENT), TORC_STATUS_OK);
    has(&one, "abcDg");
}

/* The read has a long answer, so an append overtakes it. */
static void a_sync_needs_a_read_of_its_own(void **state)
{
    struct torc_result result = {0};
    (void)state;
    assert_int_equal(await(torc_log_append(one.log, (struct torc_bytes){large, sizeof large - 1}, 0,
                               note, &result),
                         &result),
        TORC_STATUS_OK);
    OPEN(&two, .apply = apply);
    (void)torc_client_poll(client, 0);
    append(&one, "b");
    assert_int_equal(two.bytes, 0);
    has(&two, "xb");
}

static void another_history_ends_readers_and_writers(void **state)
{
    (void)state;
    OPEN(&one, .apply = apply, .read_interval_ns = UINT64_MAX);
    OPEN(&two, .name = "log");
    append(&two, "a");
    append(&one, "b");
    assert_int_equal(remove_key("log/batches"), 0);
    OPEN(&three, .apply = apply);
    for (unsigned i = 0; i < 3; i++)
        append(&three, "x");
    assert_int_equal(try_sync(&one), TORC_STATUS_MISMATCH);
    assert_int_equal(try_append(&two, "c", 0), TORC_STATUS_MISMATCH);
    assert_int_equal(torc_log_sync(one.log, NULL, NULL), -TORC_ESTOPPED);
    OPEN(&two, .apply = apply, .after = one.at);
    assert_int_equal(try_append(&two, "c", 0), TORC_STATUS_MISMATCH);
    has(&three, "xxx");
}

/* Replaces the log by the batches of one writer per letter, as their repeated requests would. */
static void replay(const char *order)
{
    (void)remove_key("log/batches");
    for (; *order != 0; order++) {
        const uint64_t nonce = (uint8_t)*order;
        const struct {
            struct olog_header header;
            char entry[2];
        } batch = {{.format = OLOG_FORMAT, .nonce = nonce}, {1, *order}};
        struct torc_action add = olog_on_stream(one.log, TORC_DO_APPEND, TORC_CHAINED | TORC_MUST);
        add.name = (struct torc_bytes){&nonce, sizeof nonce};
        add.value = (struct torc_bytes){&batch, sizeof batch};
        const struct torc_list list = {.action = &add, .count = 1, .timeout_ns = TIMEOUT_NS};
        assert_int_equal(torc_act(client, &list, NULL), 0);
    }
}

static void reordered_batches_are_another_history(void **state)
{
    (void)state;
    replay("abc");
    has(&one, "abc");
    const struct torc_log_mark at = one.at;
    replay("abcd");
    OPEN(&two, .apply = apply, .after = at);
    has(&two, "d");
    replay("bacd");
    OPEN(&two, .apply = apply, .after = at);
    assert_int_equal(try_sync(&two), TORC_STATUS_MISMATCH);
}

/* ---- pipelined appends ---- */

/* Appends entries that begin with a letter and a count. Each is a batch of its own. */
struct pump {
    struct torc_log *log;
    char letter;
    uint32_t flags, bytes, total;
    uint32_t submitted, done, refused, read;
    uint32_t followers; /* the most that it had between two turns */
    enum torc_status status;
};
static struct pump pumps[2];

static void pumped(void *context, const struct torc_result *result)
{
    struct pump *pump = context;
    assert_true(
        result->outcome == TORC_REFUSED || (result->outcome == TORC_DONE && pump->refused == 0));
    pump->done += result->outcome == TORC_DONE;
    pump->refused += result->outcome == TORC_REFUSED;
    pump->status = result->status;
}

static struct pump *pump_begin(const struct replica *replica, uint32_t total)
{
    struct pump *pump = &pumps[replica != &one];
    if (replica == &one)
        pumps[1] = (struct pump){0};
    *pump = (struct pump){
        .log = replica->log, .letter = replica == &one ? 'a' : 'b', .bytes = 33000, .total = total};
    return pump;
}

/* Keeps eight entries of each pump queued, until one is refused. True: all have ended. */
static bool pump_all(void)
{
    bool have_ended = true;
    for (struct pump *pump = pumps; pump < pumps + 2 && pump->log != NULL; pump++) {
        for (; pump->submitted < pump->total && pump->submitted < pump->done + 8 &&
               pump->refused == 0;
             pump->submitted++) {
            large[0] = pump->letter;
            memcpy(large + 1, &pump->submitted, sizeof pump->submitted);
            assert_int_equal(torc_log_append(pump->log, (struct torc_bytes){large, pump->bytes},
                                 pump->flags, pumped, pump),
                0);
        }
        if (pump->log->writer.followers > pump->followers)
            pump->followers = pump->log->writer.followers;
        have_ended &= pump->done + pump->refused == pump->submitted;
    }
    return have_ended;
}

static void await_followers(void)
{
    UNTIL(!pump_all() && one.log->writer.followers >= 2);
}

static void count_pumped(void *context, const struct torc_log_entry *entry)
{
    const char *data = entry->data.data;
    struct pump *pump = &pumps[*data - 'a'];
    (void)context;
    assert_memory_equal(data + 1, &pump->read, sizeof pump->read);
    pump->read++;
}

/* The log must have exactly the entries that were acknowledged, each pump's in their order. */
static void pumps_end_with(enum torc_status status)
{
    UNTIL(pump_all());
    assert_int_equal(pumps[0].status, status);
    assert_true(pumps[0].followers >= 2);
    OPEN(&three, .apply = count_pumped);
    assert_int_equal(try_sync(&three), TORC_STATUS_OK);
    assert_int_equal(pumps[0].read, pumps[0].done);
    assert_int_equal(pumps[1].read, pumps[1].total);
}

/* In simulated time. */
static void one_writer_appends_60_mb_per_second(void **state)
{
    static const uint32_t sizes[] = {100, 1024, 40000, 65536};
    (void)state;
    append(&one, "a");
    for (unsigned i = 0; i < sizeof sizes / sizeof *sizes; i++) {
        const uint64_t begun_ns = world_now_ns(world), entries = 8000000 / sizes[i];
        for (uint64_t sent = 0; sent < entries; sent++)
            UNTIL(
                torc_log_append(one.log, (struct torc_bytes){large, sizes[i]}, 0, NULL, NULL) == 0);
        UNTIL(one.log->calls == 0);
        const unsigned rate =
            (unsigned)(entries * sizes[i] * 1000 / (world_now_ns(world) - begun_ns));
        print_message("entries of %u bytes: %u MB/s\n", sizes[i], rate);
        assert_true(rate >= 60);
        assert_int_equal(try_trim(&one, one.at.position), TORC_STATUS_OK);
    }
}

static void competing_writers_keep_their_order(void **state)
{
    (void)state;
    OPEN(&two, .name = "log");
    struct pump *first = pump_begin(&one, 120);
    await_followers();
    const uint64_t nonce = one.log->nonce;
    const struct pump *second = pump_begin(&two, 50);
    UNTIL(pump_all() || second->done == second->total);
    first->followers = 0; /* it gets some again, now that it is alone */
    UNTIL(pump_all());
    assert_in_range(one.log->nonce - nonce, 110, 130); /* few batches are sent twice */
    pumps_end_with(TORC_STATUS_OK);
}

static void pipelined_appends_survive_loss_and_failovers(void **state)
{
    (void)state;
    struct pump *pump = pump_begin(&one, UINT32_MAX);
    for (unsigned id = 1; id <= 3; id++) {
        await_followers();
        world_kill(world, id);
        world_faults(world, 20, 10, 0, 0);
        pump->total = pump->submitted + 40;
        UNTIL(pump_all());
        world_faults(world, 0, 0, 0, 0);
        world_start(world, id);
        pass(300 * MS);
        UNTIL(world_whole(world));
        pump->total += 30;
    }
    pumps_end_with(TORC_STATUS_OK);
}

/* The session ends while more or less of the pipeline has arrived. */
static void forgotten_followers_take_effect_once(void **state)
{
    (void)state;
    OPEN(&one, .name = "log");
    struct pump *pump = pump_begin(&one, UINT32_MAX);
    for (unsigned round = 0; round < 6; round++) {
        const uint64_t unknown = client_core_counters(client->core)->unknown;
        await_followers();
        pass(round * MS / 5);
        for (unsigned id = 1; id <= 3; id++)
            world_cut(world, id, WORLD_CLIENT_HOST, true);
        pass(round % 2 * MS);
        world_run(world, 4000 * MS);
        world_heal(world);
        pump->total = pump->submitted;
        UNTIL(pump_all());
        assert_true(client_core_counters(client->core)->unknown > unknown + 1);
        pump->total += 30;
    }
    pumps_end_with(TORC_STATUS_OK);
}

static void no_follower_passes_a_fence(void **state)
{
    (void)state;
    OPEN(&two, .name = "log");
    pump_begin(&one, 100)->flags = TORC_LOG_IF_CURRENT;
    await_followers();
    pump_begin(&two, 1)->bytes = 8;
    pumps_end_with(TORC_STATUS_CHANGED);
    assert_int_equal(try_sync(&one), TORC_STATUS_OK);
    assert_string_equal(one.state + pumps[0].done, "b");
}

static void a_full_log_refuses_all_followers(void **state)
{
    (void)state;
    (void)pump_begin(&one, UINT32_MAX);
    pumps_end_with(TORC_STATUS_FULL);
}

/* ---- checkpoints ---- */

static void a_reader_behind_the_trim_loads_or_ends(void **state)
{
    (void)state;
    append(&one, "a");
    const struct torc_log_mark early = one.at;
    append(&one, "bc");
    struct torc_log_mark middle = one.at;
    middle.position--;
    save(&one);
    append(&one, "d");
    save(&one);
    append(&one, "e");
    OPEN(&two, .apply = apply, .after = middle);
    has(&two, "cde");
    OPEN(&two, .apply = apply, .flags = TORC_LOG_FROM_OLDEST);
    has(&two, "bcde");
    OPEN(&two, .apply = apply, .load = load, .after = early);
    has(&two, "abcde");
    OPEN(&two, .apply = apply, .after = early);
    assert_int_equal(try_sync(&two), TORC_STATUS_TOO_OLD);
    OPEN(&two, .apply = apply);
    assert_int_equal(try_sync(&two), TORC_STATUS_TOO_OLD);
    assert_int_equal(try_trim(&one, 2 * one.at.position), TORC_STATUS_OUT_OF_RANGE);
    assert_int_equal(try_trim(&one, one.at.position), TORC_STATUS_OK);
    OPEN(&two, .apply = apply, .load = load);
    assert_int_equal(try_sync(&two), TORC_STATUS_TOO_OLD);
}

/* Keeps the replica from asking for the second piece of a checkpoint, or lets it. */
static void stall_loader(struct replica *replica, bool stalls)
{
    replica->log->loader.fetch[1].request.due_ns = stalls ? UINT64_MAX : 0;
    replica->log->wake_ns = 0;
}

/* The checkpoints come before the loader has pinned its own. */
static void a_slow_loader_begins_again(void **state)
{
    (void)state;
    one.bytes = 2 * (size_t)OLOG_PIECE_BYTES;
    for (int round = 0; round < 3; round++) {
        append(&one, "a");
        memset(one.state, '0' + round, one.bytes);
        save(&one);
        if (round == 0)
            OPEN(&two, .apply = apply, .load = load);
        stall_loader(&two, true);
        UNTIL(two.loads == 1);
    }
    stall_loader(&two, false);
    UNTIL(two.loads == 2 || two.bytes != OLOG_PIECE_BYTES);
    assert_int_equal(two.loads, 2);
    has(&two, one.state);
    assert_int_equal(remove_key("log/checkpoint/1/1"), 0);
    OPEN(&two, .apply = apply, .load = load);
    assert_int_equal(try_sync(&two), TORC_STATUS_DAMAGED);
}

static void an_abandoned_checkpoint_leaves_nothing(void **state)
{
    struct torc_log_piece piece = {.data = {large, 3 * (size_t)OLOG_PIECE_BYTES}};
    (void)state;
    OPEN(&two, .apply = apply, .timeout_ns = 200 * MS);
    append(&two, "a");
    append(&one, "b");
    assert_int_equal(try_save(&one, piece), TORC_STATUS_OK);
    assert_int_equal(try_save(&two, piece), TORC_STATUS_BUSY);
    pass(200 * MS);
    save(&two);
    piece.offset = piece.data.bytes;
    assert_int_equal(try_save(&one, piece), TORC_STATUS_CHANGED);
    piece.at = one.at;
    assert_int_equal(torc_log_checkpoint(one.log, &piece, NULL, NULL), -TORC_EINVAL);
    assert_int_equal(remove_key("log/checkpoint/1/1"), -TORC_ENOTFOUND);
    assert_int_equal(remove_key("log/checkpoint/1/0"), 0);
}

static void a_slow_loader_keeps_its_checkpoint(void **state)
{
    const struct torc_log_piece small = {.is_last = true};
    (void)state;
    one.bytes = 2 * (size_t)OLOG_PIECE_BYTES;
    memset(one.state, 's', one.bytes);
    for (int dies = 0; dies < 2; dies++) {
        append(&one, "a");
        save(&one);
        OPEN(&two, .apply = apply, .load = load);
        stall_loader(&two, true);
        pass(200 * MS);
        append(&one, "b");
        save(&one);
        append(&one, "c");
        assert_int_equal(try_save(&one, small), TORC_STATUS_BUSY);
        if (dies) {
            OPEN(&two, .name = "log");
            world_run(world, 11000 * MS);
        } else {
            stall_loader(&two, false);
            has(&two, one.state);
            assert_int_equal(two.loads, 1);
            UNTIL(torc_client_pending(client) == 0);
        }
        save(&one);
    }
}

static void a_refused_checkpoint_frees_its_memory(void **state)
{
    struct torc_log_piece piece = {.data = {large, sizeof large}};
    enum torc_status status;
    char key[OLOG_KEY_BYTES];
    (void)state;
    append(&one, "a");
    save(&one);
    append(&one, "b");
    while ((status = try_save(&one, piece)) == TORC_STATUS_OK)
        piece.offset += piece.data.bytes;
    assert_int_equal(status, TORC_STATUS_FULL);
    for (uint32_t i = 0; i < 200; i++)
        assert_int_equal(remove_key(olog_piece_key("log", 0, i, key).data), -TORC_ENOTFOUND);
    OPEN(&two, .apply = apply, .load = load);
    has(&two, "ab");
    save(&two); /* the claim is gone, too */
}

static void save_when_asked(void *context, struct torc_log *log, const struct torc_log_mark *at)
{
    struct replica *replica = context;
    const struct torc_log_piece all = {
        .at = *at, .data = {replica->state, replica->bytes}, .is_last = true};
    assert_memory_equal(at, &replica->at, sizeof *at);
    assert_int_equal(torc_log_checkpoint(log, &all, NULL, NULL), 0);
    replica->saves++;
}

static enum torc_status try_append_large(struct replica *replica, size_t bytes)
{
    struct torc_result result = {0};
    return await(torc_log_append(replica->log, (struct torc_bytes){large, bytes}, 0, note, &result),
        &result);
}

static void one_replica_saves_before_the_log_is_full(void **state)
{
    (void)state;
    OPEN(&one, .apply = apply, .load = load, .save = save_when_asked);
    OPEN(&two, .apply = apply, .load = load, .save = save_when_asked);
    OPEN(&three, .name = "log");
    assert_int_equal(try_append_large(&three, 600000), TORC_STATUS_OK);
    pass(100 * MS);
    assert_int_equal(one.saves + two.saves, 1);
    for (unsigned i = 0; i < 800; i++) /* twice the partition */
        assert_int_equal(try_append_large(i % 2 == 0 ? &one : &two, 10000), TORC_STATUS_OK);
    assert_in_range(one.saves + two.saves, 6, 30);
    OPEN(&three, .apply = apply, .load = load);
    has(&three, two.state);
    const struct torc_log_options wrong = {.name = "log", .apply = apply, .save = save_when_asked};
    assert_int_equal(torc_log_open(client, &wrong, &(struct torc_log *){NULL}), -TORC_EINVAL);
}

static void a_replica_that_saves_frees_a_full_log(void **state)
{
    (void)state;
    while (try_append_large(&one, 50000) == TORC_STATUS_OK)
        continue;
    OPEN(&two, .apply = apply, .load = load, .save = save_when_asked);
    has(&two, one.state);
    UNTIL(try_append_large(&two, 600000) == TORC_STATUS_OK);
    OPEN(&three, .apply = apply, .load = load);
    has(&three, two.state);
}

static struct olog_survey survey(void)
{
    struct olog_request *request = &one.log->loader.request;
    olog_ask_survey(request);
    UNTIL(olog_take(request) == OLOG_DONE);
    return olog_take_survey(request);
}

static void a_log_records_where_its_checkpoints_are(void **state)
{
    (void)state;
    OPEN(&one, .apply = apply,
        .checkpoint_bucket = make_bucket((struct torc_bucket_info){.name = "saved"}));
    append(&one, "a");
    assert_false(survey().needs_checkpoints);
    OPEN(&two, .apply = apply, .load = load);
    append(&two, "b");
    assert_true(survey().needs_checkpoints);
    save(&one);
    const struct olog_survey found = survey();
    assert_string_equal(found.bucket, "saved");
}

/* ---- time ---- */

static uint64_t wrong_day_ms(void *ahead_ms)
{
    return world_day_ms(world) + (uint64_t) * (int64_t *)ahead_ms;
}

static void a_wrong_clock_does_not_move_the_time(void **state)
{
    static const int64_t errors_ms[] = {31536000000, -31536000000, 0, 5000};
    static int64_t ahead_ms;
    (void)state;
    one.log->host.day_ms = wrong_day_ms;
    one.log->host.context = &ahead_ms;
    for (size_t i = 0; i < sizeof errors_ms / sizeof *errors_ms; i++) {
        ahead_ms = errors_ms[i];
        pass(500 * MS);
        append(&one, "a");
        assert_in_range(one.at.time_ms, world_day_ms(world) - 100, world_day_ms(world) + 100);
    }
}

/* ---- misuse ---- */

static void a_full_log_takes_a_checkpoint_and_a_trim(void **state)
{
    const uint16_t bucket =
        make_bucket((struct torc_bucket_info){.name = "saved", .partitions = 1, .memory = 1 << 20});
    (void)state;
    OPEN(&one, .apply = apply, .checkpoint_bucket = bucket);
    for (size_t bytes = 100000; bytes > 0; bytes /= 4) {
        do
            assert_int_equal(
                torc_log_append(one.log, (struct torc_bytes){large, bytes}, 0, NULL, NULL), 0);
        while (try_append(&one, "y", 0) == TORC_STATUS_OK);
    }
    assert_null(strstr(one.state, "yy"));
    assert_int_equal(try_append(&one, "yyyy", 0), TORC_STATUS_FULL);
    save(&one);
    assert_true(one.log->saver.is_full);
    assert_int_equal(WORLD_COUNTER(world, 1, tx_committed), 1); /* which a backup notices */
    assert_int_equal(try_trim(&one, one.at.position), TORC_STATUS_OK);
    append(&one, "z");
    OPEN(&two, .apply = apply, .load = load, .checkpoint_bucket = bucket);
    has(&two, one.state);
}

static void caches_and_other_keys_are_refused(void **state)
{
    const uint16_t bucket[] = {
        make_bucket((struct torc_bucket_info){.name = "ttl", .ttl_ms = 9000}),
        make_bucket((struct torc_bucket_info){.name = "cache",
            .partitions = 1,
            .memory = 1 << 20,
            .eviction = TORC_EVICTION_BY_AGE})};
    const struct torc_action add = {
        .verb = TORC_DO_APPEND, .type = TORC_TYPE_STREAM, .key = TORC_TEXT("stream/batches")};
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        OPEN(&two, .bucket = bucket[i]);
        assert_int_equal(try_append(&two, "a", 0), TORC_STATUS_INVALID);
        OPEN(&two, .apply = apply, .checkpoint_bucket = bucket[i]);
        assert_int_equal(try_sync(&two), TORC_STATUS_INVALID);
    }
    OPEN(&two, .bucket = 77);
    assert_int_equal(try_append(&two, "a", 0), TORC_STATUS_NO_BUCKET);
    assert_int_equal(torc_put(client, "string/batches", 14, "", 0, TIMEOUT_NS, NULL), 0);
    OPEN(&two, .name = "string", .apply = apply);
    assert_int_equal(try_sync(&two), TORC_STATUS_WRONG_TYPE);
    assert_int_equal(
        torc_act(client, &(struct torc_list){.action = &add, .count = 1, .timeout_ns = TIMEOUT_NS},
            NULL),
        0);
    OPEN(&two, .name = "stream");
    assert_int_equal(try_append(&two, "a", 0), TORC_STATUS_DAMAGED);
}

static void a_bucket_with_a_log_becomes_no_cache(void **state)
{
    static const struct torc_bucket_info wanted[] = {{.name = "entries", .ttl_ms = 9000},
        {.name = "saved", .ttl_ms = 9000}, {.name = "default", .ttl_ms = 9000}};
    struct torc_changed changed;
    (void)state;
    OPEN(&one, .apply = apply, .bucket = make_bucket((struct torc_bucket_info){.name = "entries"}),
        .checkpoint_bucket = make_bucket((struct torc_bucket_info){.name = "saved"}));
    append(&one, "a");
    save(&one);
    assert_int_equal(torc_put(client, "no/batches", 10, "LOG1.", 5, TIMEOUT_NS, NULL), 0);
    for (size_t i = 0; i < 3; i++) {
        const int error = torc_client_bucket_change(
            client, TORC_BUCKET_CHANGE, &wanted[i], TORC_BUCKET_TTL, TIMEOUT_NS, &changed);
        assert_int_equal(error != 0, i < 2);
        assert_int_equal(strstr(changed.text, "has the log log,") != NULL, i < 2);
    }
}

static void the_queue_and_entries_have_limits(void **state)
{
    (void)state;
    assert_int_equal(
        torc_log_append(one.log, (struct torc_bytes){large, sizeof large}, 0, NULL, NULL),
        -TORC_ETOOBIG);
    assert_int_equal(
        torc_log_open(client, &(struct torc_log_options){.name = ""}, &two.log), -TORC_EINVAL);
    while (torc_log_append(one.log, (struct torc_bytes){0}, 0, NULL, NULL) != -TORC_EAGAIN)
        assert_true(torc_client_pending(client) < 300000);
    UNTIL(torc_client_pending(client) == 0);
    append(&one, "a");
    OPEN(&two, .apply = apply);
    has(&two, "a");
}

static void apply_may_block_and_close(void **state)
{
    (void)state;
    OPEN(&one, .name = "log");
    OPEN(&two, .apply = apply, .timeout_ns = 100 * MS);
    append(&two, "~");
    append(&two, "a");
    append(&one, "b!c");
    pass(10 * MS);
    assert_string_equal(two.state, "~ab!");
    assert_int_equal(two.status, TORC_STATUS_OK);
}

static void calls_end_at_the_timeout_and_with_the_client(void **state)
{
    struct torc_result sent = {0}, queued = {0}, endless = {0};
    (void)state;
    OPEN(&two, .timeout_ns = 100 * MS);
    append(&two, "a");
    world_cut(world, 1, WORLD_CLIENT_HOST, true);
    submit(&two, "b", 0, &sent);
    submit(&one, "c", 0, &endless);
    pass(MS);
    submit(&two, "d", 0, &queued);
    pass(150 * MS);
    assert_int_equal(two.status, TORC_STATUS_TIMED_OUT);
    assert_int_equal(sent.outcome, TORC_OUTCOME_UNKNOWN);
    assert_int_equal(queued.outcome, TORC_REFUSED);
    assert_int_equal(endless.outcome, 0);
    torc_client_close(client);
    client = NULL;
    assert_int_equal(endless.status, TORC_STATUS_STOPPED);
    assert_int_equal(one.status, TORC_STATUS_STOPPED);
}

/* ---- a standby ---- */

static void a_copy_ends_once_the_standby_was_written(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 600; i++) {
        append(&one, "a");
        if (i == 10 || i == 20)
            save(&one);
    }
    OPEN(&three, .name = "log");
    copy.from = three.log;
    assert_int_equal(
        torc_log_open(client, &(struct torc_log_options){.name = "standby"}, &copy.to), 0);
    UNTIL(copy.has_caught_up);
    OPEN(&two, .name = "standby", .apply = apply, .load = load);
    has(&two, one.state);
    append(&one, "b");
    UNTIL(two.bytes == one.bytes);
    save(&one);
    assert_int_equal(try_trim(&one, one.at.position), TORC_STATUS_OK);
    pass(300 * MS);
    OPEN(&two, .name = "standby", .apply = apply, .flags = TORC_LOG_FROM_OLDEST);
    append(&two, "S");
    append(&one, "c");
    append(&one, "d");
    UNTIL(three.status == TORC_STATUS_MISMATCH);
    has(&two, "bS");
}

static void stop_copy(void)
{
    torc_log_close(copy.from);
    torc_log_close(copy.to);
    copy = (struct olog_copy){0};
}

/* Copies until the standby has caught up, and returns the status of the source's handle. */
static enum torc_status try_copy(void)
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

static void standby_has(const char *state)
{
    OPEN(&two, .name = "standby", .apply = apply, .load = load);
    has(&two, state);
}

static void save_after_each(const char *text)
{
    for (; *text != 0; text++) {
        append(&one, (char[]){*text, 0});
        save(&one);
    }
}

static void an_overtaken_standby_recovers_unless_it_was_written(void **state)
{
    (void)state;
    save_after_each("a");
    assert_int_equal(try_copy(), TORC_STATUS_OK);
    standby_has("a");
    save_after_each("bcd");
    append(&one, "e");
    assert_int_equal(try_copy(), TORC_STATUS_OK);
    has(&two, "abcde"); /* a replica that kept running */
    append(&two, "S");
    save_after_each("fghi");
    assert_int_equal(try_copy(), TORC_STATUS_TOO_OLD);
    standby_has("abcdeS");
}

static void a_ruined_source_leaves_the_standby_whole(void **state)
{
    (void)state;
    save_after_each("a");
    append(&one, "b");
    append(&one, "c");
    assert_int_equal(try_copy(), TORC_STATUS_OK);
    assert_int_equal(try_trim(&one, one.at.position), TORC_STATUS_OK);
    assert_int_equal(try_copy(), TORC_STATUS_OK);
    standby_has("abc");
    append(&one, "d");
    assert_int_equal(try_trim(&one, one.at.position), TORC_STATUS_OK);
    assert_int_equal(try_copy(), TORC_STATUS_TOO_OLD);
    assert_int_equal(remove_key("log/batches"), 0);
    assert_int_equal(remove_key("log/checkpoint"), 0);
    OPEN(&one, .apply = apply);
    save_after_each("another");
    assert_int_equal(try_copy(), TORC_STATUS_TOO_OLD);
    standby_has("abc");
}

/* ---- pipelining, in simulated time ---- */

#define PIECES 128u /* 8 MiB */

static void must_be_done(void *context, const struct torc_result *result)
{
    (void)context;
    assert_int_equal(result->status, TORC_STATUS_OK);
}

static uint64_t plain_calls_ns(bool writes)
{
    static uint32_t key[PIECES];
    const uint64_t begun_ns = world_now_ns(world);
    for (uint32_t i = 0; i < PIECES; i++) {
        key[i] = i;
        UNTIL(torc_client_pending(client) < 48); /* more than the client sends at once */
        assert_int_equal(
            writes ? torc_client_put(client, &key[i], sizeof *key, large, OLOG_PIECE_BYTES,
                         TIMEOUT_NS, must_be_done, NULL)
                   : torc_client_get(client, &key[i], sizeof *key, TIMEOUT_NS, must_be_done, NULL),
            0);
    }
    UNTIL(torc_client_pending(client) == 0);
    return world_now_ns(world) - begun_ns;
}

static void count_bytes(void *context, const struct torc_log_piece *piece)
{
    ((struct replica *)context)->bytes += piece->data.bytes;
}

static void took_about(const char *what, uint64_t begun_ns, uint64_t plain_ns)
{
    const uint64_t took_ns = world_now_ns(world) - begun_ns;
    print_message("%s: %u ms; plain calls: %u ms\n", what, (unsigned)(took_ns / MS),
        (unsigned)(plain_ns / MS));
    assert_true(2 * took_ns <= 3 * plain_ns);
}

static void checkpoints_move_like_pipelined_calls(void **state)
{
    static char image[PIECES * OLOG_PIECE_BYTES];
    (void)state;
    append(&one, "a");
    const uint64_t puts_ns = plain_calls_ns(true), gets_ns = plain_calls_ns(false);
    assert_int_equal(client_core_counters(client->core)->timeouts, 0); /* at their full speed */
    for (size_t bytes = sizeof image; bytes >= OLOG_PIECE_BYTES; bytes /= PIECES) {
        append(&one, "b");
        const uint64_t begun_ns = world_now_ns(world);
        for (struct torc_log_piece piece = {.data = {image, bytes}}; !piece.is_last;
             piece.offset += bytes) {
            piece.is_last = piece.offset + bytes == sizeof image;
            assert_int_equal(try_save(&one, piece), TORC_STATUS_OK);
        }
        took_about(bytes == sizeof image ? "saved at once" : "saved in pieces", begun_ns, puts_ns);
    }
    uint64_t begun_ns = world_now_ns(world);
    OPEN(&two, .apply = apply, .load = count_bytes);
    UNTIL(two.bytes == sizeof image);
    took_about("loaded", begun_ns, gets_ns);
    begun_ns = world_now_ns(world);
    assert_int_equal(try_copy(), TORC_STATUS_OK);
    took_about("copied", begun_ns, gets_ns + puts_ns); /* here both share one client */
}

#define SPREAD_TEST(name) cmocka_unit_test_prestate_setup_teardown(name, begin, end, &spread)
#define TEST(name)        cmocka_unit_test_setup_teardown(name, begin, end)

TEST_GROUP(log)
{
    const struct CMUnitTest tests[] = {
        TEST(entries_fill_the_next_batch),
        TEST(an_own_entry_waits_for_those_of_others),
        TEST(a_forgotten_append_takes_effect_once),
        TEST(a_former_primary_is_fenced),
        TEST(a_sync_needs_a_read_of_its_own),
        TEST(another_history_ends_readers_and_writers),
        TEST(reordered_batches_are_another_history),
        SPREAD_TEST(one_writer_appends_60_mb_per_second),
        SPREAD_TEST(competing_writers_keep_their_order),
        SPREAD_TEST(pipelined_appends_survive_loss_and_failovers),
        SPREAD_TEST(forgotten_followers_take_effect_once),
        SPREAD_TEST(no_follower_passes_a_fence),
        SPREAD_TEST(a_full_log_refuses_all_followers),
        TEST(a_reader_behind_the_trim_loads_or_ends),
        TEST(a_slow_loader_begins_again),
        TEST(an_abandoned_checkpoint_leaves_nothing),
        TEST(a_full_log_takes_a_checkpoint_and_a_trim),
        TEST(caches_and_other_keys_are_refused),
        TEST(a_bucket_with_a_log_becomes_no_cache),
        TEST(the_queue_and_entries_have_limits),
        TEST(apply_may_block_and_close),
        TEST(calls_end_at_the_timeout_and_with_the_client),
        TEST(a_copy_ends_once_the_standby_was_written),
        TEST(a_slow_loader_keeps_its_checkpoint),
        TEST(a_refused_checkpoint_frees_its_memory),
        TEST(one_replica_saves_before_the_log_is_full),
        TEST(a_replica_that_saves_frees_a_full_log),
        TEST(a_log_records_where_its_checkpoints_are),
        TEST(a_wrong_clock_does_not_move_the_time),
        TEST(an_overtaken_standby_recovers_unless_it_was_written),
        TEST(a_ruined_source_leaves_the_standby_whole),
        cmocka_unit_test_prestate_setup_teardown(
            checkpoints_move_like_pipelined_calls, begin, end, &distant),
    };
    return GROUP_RUN(tests);
}
