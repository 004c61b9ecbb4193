/* SPDX-License-Identifier: BSD-3-Clause
 *
 * torc/log.h in a simulated cluster: the order and time of entries, and misuse.
 */
#include "tests/cluster/log_replicas.h"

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
    const struct torc_action login = {.verb = TORC_DO_APPEND,
        .type = TORC_TYPE_STREAM,
        .key = TORC_TEXT("audit/batches"),
        .value = TORC_TEXT("LOGIN anna")};
    const struct torc_list audit = {.action = &login, .count = 1, .timeout_ns = TIMEOUT_NS};
    assert_int_equal(torc_act(client, &audit, NULL), 0);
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
        TEST(a_wrong_clock_does_not_move_the_time),
        TEST(a_full_log_takes_a_checkpoint_and_a_trim),
        TEST(caches_and_other_keys_are_refused),
        TEST(a_bucket_with_a_log_becomes_no_cache),
        TEST(the_queue_and_entries_have_limits),
        TEST(apply_may_block_and_close),
        TEST(calls_end_at_the_timeout_and_with_the_client),
    };
    return GROUP_RUN(tests);
}
