/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What an append to an ordered log expects of it, and what a refusal means (rules L5, L8, L17, L22
 * and L28).
 */
#include <stdlib.h>

#include "engine/node/internal.h"
#include "engine/store/store.h"
#include "tests/cluster/log_replicas.h"

#define WHOLE_BYTES 40000u /* an entry of this length shares its batch with no other such entry */

/* Replica one then reads only when it has to. */
static void open_one(void)
{
    UNTIL(torc_client_pending(client) == 0);
    OPEN(&one, .apply = apply, .read_interval_ns = UINT64_MAX);
}

static void act(struct torc_action action)
{
    const struct torc_list list = {.action = &action, .count = 1, .timeout_ns = TIMEOUT_NS};
    assert_int_equal(torc_act(client, &list, NULL), 0);
}

static void submit_long(size_t bytes, uint32_t flags, struct torc_result *result)
{
    assert_int_equal(torc_log_append(one.log, (struct torc_bytes){large, bytes}, flags,
                         result != NULL ? note : NULL, result),
        0);
}

static void submit_atomic(size_t count, size_t bytes, uint64_t after, struct torc_result *result)
{
    const struct torc_bytes entries[] = {{large, bytes}, {large, bytes}};
    assert_int_equal(torc_log_append_atomic(
                         one.log, entries, count, after, result != NULL ? note : NULL, result),
        0);
}

/* ---- calls ---- */

static void wrong_appends_are_refused(void **state)
{
    const struct torc_bytes entry = TORC_TEXT("a");
    (void)state;
    OPEN(&two, .name = "log");
    assert_int_equal(torc_log_append(NULL, entry, 0, NULL, NULL), -TORC_EINVAL);
    assert_int_equal(
        torc_log_append(one.log, (struct torc_bytes){NULL, 1}, 0, NULL, NULL), -TORC_EINVAL);
    assert_int_equal(torc_log_append(one.log, entry, UINT32_MAX, NULL, NULL), -TORC_EINVAL);
    assert_int_equal(
        torc_log_append(two.log, entry, TORC_LOG_IF_CURRENT, NULL, NULL), -TORC_EINVAL);
    olog_end(one.log, TORC_STATUS_MISMATCH);
    assert_int_equal(torc_log_append(one.log, entry, 0, NULL, NULL), -TORC_ESTOPPED);
}

static void an_entry_joins_only_a_plain_batch_with_the_same_conditions(void **state)
{
    struct torc_result result = {0};
    (void)state;
    open_one();
    submit_atomic(2, 1, TORC_LOG_ANYWHERE, NULL);
    submit(&one, "a", 0, &result);
    assert_int_equal(await(0, &result), TORC_STATUS_OK);
    assert_int_equal(result.version, UINT64_C(2) << OLOG_INDEX_BITS);
    OPEN(&two, .apply = apply);
    append(&two, "b");
    submit(&one, "c", 0, NULL);
    assert_int_equal(try_append(&one, "X", TORC_LOG_IF_CURRENT), TORC_STATUS_CHANGED);
    has(&two, "xxabc");
}

/* ---- the log's history ---- */

static void the_first_batch_expects_an_empty_stream(void **state)
{
    (void)state;
    OPEN(&one, .name = "log");
    one.log->writer.phase = OLOG_APPENDING; /* it has looked, and found no stream */
    act(olog_on_stream(one.log, TORC_DO_APPEND, 0));
    assert_int_equal(try_append(&one, "a", 0), TORC_STATUS_DAMAGED);
}

static void an_append_expects_what_the_reader_has_applied(void **state)
{
    (void)state;
    open_one();
    append(&one, "a");
    OPEN(&two, .name = "log");
    append(&two, "b");
    has(&one, "ab");
    struct torc_action removal = olog_on_stream(one.log, TORC_DO_RANGE, TORC_REMOVES);
    removal.number = removal.last_number = -1;
    act(removal);
    assert_int_equal(try_append(&one, "X", 0), TORC_STATUS_MISMATCH);
}

/* Replaces the log by one with a single batch. */
static void begin_history(const char *text)
{
    (void)remove_key("log/batches");
    OPEN(&two, .name = "log");
    append(&two, text);
}

/* The writer's look at the log's end says nothing about the history that the reader has applied. */
static void the_first_append_notices_another_history(void **state)
{
    (void)state;
    for (unsigned longer = 0; longer <= 1; longer++) {
        begin_history("a");
        open_one();
        has(&one, "a");
        begin_history("b");
        if (longer)
            append(&two, "c");
        assert_int_equal(try_append(&one, "X", 0), TORC_STATUS_MISMATCH);
        OPEN(&three, .apply = apply);
        has(&three, longer ? "bc" : "b");
    }
}

static void the_first_append_goes_on_if_what_was_applied_is_trimmed(void **state)
{
    (void)state;
    begin_history("a");
    open_one();
    has(&one, "a");
    append(&two, "b");
    struct torc_action removal = olog_on_stream(one.log, TORC_DO_RANGE, TORC_REMOVES);
    removal.number = removal.last_number = 0;
    act(removal);
    one.log->reader.request.due_ns = UINT64_MAX; /* as if it were loading a large checkpoint */
    submit(&one, "c", 0, NULL);
    UNTIL(one.log->writer.has_written);
}

static void a_fenced_append_notices_another_history_of_the_same_length(void **state)
{
    (void)state;
    begin_history("a");
    open_one();
    has(&one, "a");
    begin_history("b");
    one.log->writer.has_met_trim = true; /* so that only the fence takes the reader's anchor */
    assert_int_equal(try_append(&one, "X", TORC_LOG_IF_CURRENT), TORC_STATUS_MISMATCH);
}

static void a_later_append_expects_the_writers_own_last_batch(void **state)
{
    (void)state;
    open_one();
    append(&one, "a");
    one.log->writer.anchor.stamp++; /* as if the log had lost that batch */
    assert_int_equal(try_append(&one, "X", 0), TORC_STATUS_MISMATCH);
}

static void a_position_that_has_passed_is_refused_without_a_request(void **state)
{
    struct torc_result result = {0};
    (void)state;
    append(&one, "ab");
    world_cut(world, WORLD_CLIENT_HOST, 1, true);
    submit_atomic(1, 1, one.at.position - 1, &result);
    assert_int_equal(await(0, &result), TORC_STATUS_CHANGED);
}

/* ---- terms ---- */

static void an_entry_needs_the_term_in_which_it_was_submitted(void **state)
{
    struct torc_result early = {0}, late = {0};
    (void)state;
    for (unsigned i = 0; i < 10; i++) /* each travels alone, so the claim overtakes some */
        submit_atomic(2, 1, TORC_LOG_ANYWHERE, NULL);
    submit(&one, "a", 0, &early);
    assert_int_equal(torc_log_campaign(one.log, 0, NULL, NULL), 0);
    assert_int_equal(await(0, &early), TORC_STATUS_OK);
    UNTIL(torc_log_term(one.log) != 0);
    submit(&one, "X", 0, &late);
    olog_primary_refused(one.log, torc_log_term(one.log)); /* a restore brings its fence back */
    assert_int_equal(await(0, &late), TORC_LOG_NOT_PRIMARY);
}

/* ---- followers ---- */

/* Leaves one batch in flight, of a writer that may send followers. */
static void send_first(void)
{
    append(&one, "a");
    one.log->writer.caution = 0;
    submit_long(WHOLE_BYTES, 0, NULL);
    olog_writer_send(one.log);
    assert_true(one.log->writer.request->is_sent);
}

/* True if the batch that was just submitted follows the first, once it is complete. */
static bool follows(void)
{
    submit_long(WHOLE_BYTES, 0, NULL);
    olog_writer_send(one.log);
    return one.log->writer.followers != 0;
}

/* The same, if that number of the reader is one higher. */
static bool follows_despite(uint64_t *number)
{
    ++*number;
    const bool has_followed = follows();
    --*number;
    return has_followed;
}

#define CASE(...) assert_true((open_one(), send_first(), __VA_ARGS__))

static void a_batch_follows_only_if_the_one_in_flight_cannot_break_its_conditions(void **state)
{
    const uint32_t fenced = TORC_LOG_IF_CURRENT;
    (void)state;
    CASE(submit_long(WHOLE_BYTES, 0, NULL), follows_despite(&one.log->reader.whole));
    CASE(submit_long(WHOLE_BYTES, fenced, NULL), follows());
    CASE(submit_long(WHOLE_BYTES, fenced, NULL), !follows_despite(&one.log->reader.foreign));
    CASE(submit_long(WHOLE_BYTES, fenced, NULL), !follows_despite(&one.log->reader.whole));
    CASE(submit_long(WHOLE_BYTES, fenced, NULL), !follows_despite(&one.log->reader.taken.stamp));
    CASE(submit_atomic(2, WHOLE_BYTES, TORC_LOG_ANYWHERE, NULL), !follows());
    CASE(submit_atomic(1, WHOLE_BYTES, one.at.position, NULL), !follows());
}

static void a_batch_that_the_reader_has_seen_does_not_follow_again(void **state)
{
    static uint8_t bytes[OLOG_LENGTH_BYTES_MAX + WHOLE_BYTES];
    const uint8_t *end = olog_entry_write(bytes, (struct torc_bytes){large, WHOLE_BYTES});
    (void)state;
    CASE(submit_long(WHOLE_BYTES, 0, NULL), follows());
    const struct olog_batch seen = {
        .number = 3, .nonce = one.log->nonce, .entries = {bytes, (size_t)(end - bytes)}};
    assert_non_null(olog_writer_recognize(one.log, &seen));
    one.log->writer.followers = 0; /* as if the first batch were being sent again */
    olog_writer_send(one.log);
    assert_int_equal(one.log->writer.followers, 0);
    one.log->writer.followers = 1;
}

/* ---- refusals ---- */

static void an_entry_that_is_too_long_fails_none_before_it(void **state)
{
    struct torc_result before = {0}, own = {0};
    (void)state;
    world_node(world, 1)->worker[0]->vnodes.machine->largest_value = 256;
    submit(&one, "ab", 0, &before);
    submit_long(257, 0, &own);
    assert_int_equal(try_append(&one, "X", 0), TORC_STATUS_VALUE_TOO_LONG);
    assert_int_equal(await(0, &before), TORC_STATUS_OK);
    assert_int_equal(await(0, &own), TORC_STATUS_VALUE_TOO_LONG);
    has(&one, "ab");
}

static void a_full_log_refuses_a_batch_as_a_whole(void **state)
{
    struct torc_result result;
    (void)state;
    do {
        result = (struct torc_result){0};
        submit(&one, "a", 0, &result);
        submit_long(WHOLE_BYTES, 0, NULL);
        UNTIL(torc_client_pending(client) == 0);
    } while (!one.log->writer.is_full);
    assert_int_equal(await(0, &result), TORC_STATUS_FULL);
    append(&one, "a");
}

/* ---- answers to single requests ---- */

#define REQUEST(...) ((struct olog_request){.log = one.log, __VA_ARGS__})

static struct olog_request request;

static enum olog_answer answer(void)
{
    UNTIL(request.answer != OLOG_NONE);
    free(request.bytes);
    return request.answer;
}

static enum olog_answer ask(struct olog_anchor anchor, struct torc_action action)
{
    olog_ask(&request, anchor, (struct torc_action[]){[1] = action}, 1);
    return answer();
}

static void only_a_missing_anchor_is_another_history(void **state)
{
    const struct olog_id start = olog_id(0, 0);
    (void)state;
    append(&one, "a");
    const struct olog_anchor known = olog_anchor_at(one.at), other = {1, known.stamp + 1};
    OPEN(&one, .name = "log");
    const struct torc_action look = olog_on_stream(one.log, TORC_DO_LOOK, 0);
    request = REQUEST(.guesses = false);
    assert_int_equal(ask(other, look), OLOG_DIVERGED);
    request = REQUEST(.guesses = true);
    assert_int_equal(ask(other, look), OLOG_AGAIN);
    request = REQUEST(.guesses = false);
    assert_int_equal(ask((struct olog_anchor){0}, olog_expect_end(one.log, &start)), OLOG_REFUSED);
    assert_int_equal(torc_put(client, "log/batches", 11, "", 0, TIMEOUT_NS, NULL), 0);
    request = REQUEST(.guesses = false);
    assert_int_equal(ask(known, olog_on_stream(one.log, TORC_DO_LOOK, 0)), OLOG_REFUSED);
    assert_int_equal(request.status, TORC_STATUS_WRONG_TYPE);
}

static void only_a_refusal_for_its_fence_deposes_a_primary(void **state)
{
    struct olog_note fence;
    const struct torc_action expect = olog_expect_term(one.log, 1, &fence);
    (void)state;
    request = REQUEST(.has_fence = true);
    assert_int_equal(ask((struct olog_anchor){0}, expect), OLOG_REFUSED);
    assert_int_equal(request.status, TORC_LOG_NOT_PRIMARY);
    request = REQUEST(.has_fence = false);
    assert_int_equal(ask((struct olog_anchor){0}, expect), OLOG_AGAIN);
    request = REQUEST(.has_fence = true);
    assert_true(olog_ask_value(&request, 0, (struct torc_bytes)TORC_TEXT("missing")));
    assert_int_equal(answer(), OLOG_DONE);
}

static void an_unknown_write_is_settled_only_for_a_handle_that_needs_that(void **state)
{
    const struct torc_action write = olog_on_stream(one.log, TORC_DO_APPEND, 0);
    (void)state;
    append(&one, "a");
    world_cut(world, WORLD_CLIENT_HOST, 1, true);
    request = REQUEST(.patience_ns = 10 * MS);
    assert_int_equal(ask((struct olog_anchor){0}, write), OLOG_UNKNOWN);
    olog_end(one.log, TORC_STATUS_TIMED_OUT);
    request = REQUEST(.patience_ns = 10 * MS, .settles = true);
    assert_int_equal(ask((struct olog_anchor){0}, write), OLOG_UNKNOWN);
    assert_int_equal(client->acts.counters.settled, 0);
}

TEST_GROUP(log_fence)
{
    const struct CMUnitTest tests[] = {
        TEST(wrong_appends_are_refused),
        TEST(an_entry_joins_only_a_plain_batch_with_the_same_conditions),
        TEST(the_first_batch_expects_an_empty_stream),
        TEST(an_append_expects_what_the_reader_has_applied),
        TEST(the_first_append_notices_another_history),
        TEST(the_first_append_goes_on_if_what_was_applied_is_trimmed),
        TEST(a_fenced_append_notices_another_history_of_the_same_length),
        TEST(a_later_append_expects_the_writers_own_last_batch),
        TEST(a_position_that_has_passed_is_refused_without_a_request),
        TEST(an_entry_needs_the_term_in_which_it_was_submitted),
        TEST(a_batch_follows_only_if_the_one_in_flight_cannot_break_its_conditions),
        TEST(a_batch_that_the_reader_has_seen_does_not_follow_again),
        TEST(an_entry_that_is_too_long_fails_none_before_it),
        TEST(a_full_log_refuses_a_batch_as_a_whole),
        TEST(only_a_missing_anchor_is_another_history),
        TEST(only_a_refusal_for_its_fence_deposes_a_primary),
        TEST(an_unknown_write_is_settled_only_for_a_handle_that_needs_that),
    };
    return GROUP_RUN(tests);
}
