/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Lists of actions and their results read back as they were written, and nothing else is taken.
 */
#include <math.h>
#include <string.h>

#include "engine/wire/actions.h"
#include "tests/harness/group.h"

static const struct torc_action samples[] = {
    {.verb = TORC_DO_PUT, .key = TORC_TEXT("a"), .value = TORC_TEXT("1"), .expiry = UINT64_MAX},
    {.verb = TORC_DO_ADD, .key = TORC_TEXT("a"), .number = INT64_MIN},
    {.verb = TORC_DO_GET, .bucket = UINT16_MAX, .key = TORC_TEXT("a"), .flags = TORC_MUST},
    {.verb = TORC_DO_RANGE,
        .type = TORC_TYPE_LIST,
        .key = TORC_TEXT("list"),
        .number = INT64_MAX,
        .last_number = -1,
        .skip = UINT32_MAX,
        .limit = 7},
    {.verb = TORC_DO_RANGE,
        .type = TORC_TYPE_MAP,
        .key = TORC_TEXT("map"),
        .flags = TORC_BY_NAME,
        .name = TORC_TEXT("from"),
        .last = TORC_TEXT("to")},
};
#define SAMPLES (sizeof samples / sizeof *samples)

static void assert_same_bytes(struct torc_bytes one, struct torc_bytes other)
{
    assert_int_equal(one.bytes, other.bytes);
    if (one.bytes != 0)
        assert_memory_equal(one.data, other.data, one.bytes);
}

static size_t write_samples(uint8_t *out, size_t capacity)
{
    struct wire_writer writer = {.capacity = capacity};
    writer.out = out;
    for (size_t i = 0; i < SAMPLES; i++)
        wire_action_put(&writer, &samples[i], i > 0 ? &samples[i - 1] : NULL);
    return writer.bytes;
}

static void a_list_reads_back(void **state)
{
    (void)state;
    uint8_t bytes[256];
    struct torc_bytes list = {bytes, write_samples(bytes, sizeof bytes)};
    struct torc_action action = {0};
    assert_int_equal(write_samples(NULL, 0), list.bytes);
    assert_int_equal(wire_actions_count(list), SAMPLES);
    for (const struct torc_action *sample = samples; sample < samples + SAMPLES; sample++) {
        assert_true(wire_action_next(&list, &action));
        assert_true(action.verb == sample->verb && action.type == sample->type &&
                    action.flags == sample->flags && action.expiry == sample->expiry);
        assert_true(action.number == sample->number && action.last_number == sample->last_number &&
                    action.skip == sample->skip && action.limit == sample->limit);
        assert_true(wire_action_same_key(&action, sample));
        assert_same_bytes(action.name, sample->name);
        assert_same_bytes(action.last, sample->last);
        assert_same_bytes(action.value, sample->value);
    }
    assert_false(wire_action_next(&list, &action));
}

static void a_list_that_is_cut_within_an_action_is_refused(void **state)
{
    (void)state;
    uint8_t bytes[256];
    const size_t whole = write_samples(bytes, sizeof bytes);
    size_t taken = 0;
    for (size_t cut = 0; cut <= whole; cut++)
        taken += wire_actions_count((struct torc_bytes){bytes, cut}) != 0;
    assert_int_equal(taken, SAMPLES);
}

static void fields_that_a_verb_does_not_use_are_refused(void **state)
{
    (void)state;
    static const char key[TORC_KEY_BYTES_MAX] = "";
    const struct torc_bytes k = TORC_TEXT("k");
    const struct torc_action invalid[] = {{.verb = 0, .key = k}, {.verb = UINT8_MAX, .key = k},
        {.verb = TORC_DO_GET}, {.verb = TORC_DO_GET, .key = {NULL, 1}},
        {.verb = TORC_DO_GET, .key = k, .value = k},
        {.verb = TORC_DO_GET, .key = k, .type = TORC_TYPE_SET},
        {.verb = TORC_DO_GET, .key = k, .flags = TORC_REMOVES}, {.verb = TORC_DO_SET, .key = k},
        {.verb = TORC_DO_SET, .key = k, .type = UINT8_MAX},
        {.verb = TORC_DO_SET, .key = k, .type = TORC_TYPE_SORTED, .value = k},
        {.verb = TORC_DO_RANGE, .key = k, .type = TORC_TYPE_HASH, .flags = TORC_BY_SCORE}};
    for (size_t i = 0; i < sizeof invalid / sizeof *invalid; i++)
        assert_int_equal(wire_action_fault(&invalid[i]), TORC_STATUS_INVALID);
    struct torc_action longest = {.verb = TORC_DO_GET, .key = {key, sizeof key}};
    assert_int_equal(wire_action_fault(&longest), TORC_STATUS_OK);
    longest = (struct torc_action){.verb = TORC_DO_SET, .type = TORC_TYPE_SET, .key = longest.key};
    assert_int_equal(wire_action_fault(&longest), TORC_STATUS_TOO_LARGE);
}

static void results_read_back(void **state)
{
    (void)state;
    uint8_t elements[16], bytes[64];
    struct wire_writer writer = {.out = elements, .capacity = sizeof elements};
    wire_element_head_put(&writer, 1, 2);
    wire_bytes_put(&writer, "nvv", 3);
    const struct torc_done sample = {.status = TORC_STATUS_MISMATCH,
        .type = TORC_TYPE_MAP,
        .more = true,
        .examined = 3,
        .version = 1ull << 47,
        .expiry_ms = 5,
        .number = -9,
        .value = TORC_TEXT("v"),
        .elements = {elements, writer.bytes}};
    writer = (struct wire_writer){.out = bytes, .capacity = sizeof bytes};
    wire_done_put(&writer, &sample);
    struct torc_bytes results = {bytes, writer.bytes};
    struct torc_done done;
    struct torc_element element;
    assert_true(wire_done_next(&results, &done) && results.bytes == 0);
    assert_true(done.status == sample.status && done.type == sample.type && done.more &&
                done.examined == 3 && done.version == sample.version && done.expiry_ms == 5 &&
                done.number == -9);
    assert_same_bytes(done.value, sample.value);
    assert_true(torc_elements_next(&done.elements, &element));
    assert_same_bytes(element.name, (struct torc_bytes)TORC_TEXT("n"));
    assert_same_bytes(element.value, (struct torc_bytes)TORC_TEXT("vv"));
    assert_false(torc_elements_next(&done.elements, &element));
}

static void the_bytes_of_scores_sort_as_the_numbers(void **state)
{
    (void)state;
    const double rising[] = {-INFINITY, -1e300, -1, -5e-324, 0, 5e-324, 1, 1.5, 1e300, INFINITY};
    uint8_t before[TORC_SCORE_BYTES] = {0}, bytes[TORC_SCORE_BYTES];
    for (size_t i = 0; i < sizeof rising / sizeof *rising; i++) {
        torc_score_write(rising[i], bytes);
        assert_true(memcmp(before, bytes, sizeof bytes) < 0);
        assert_true(torc_score_read(bytes) == rising[i]);
        memcpy(before, bytes, sizeof bytes);
    }
    torc_score_write(0.0, before);
    torc_score_write(-0.0, bytes);
    assert_memory_equal(before, bytes, sizeof bytes);
}

TEST_GROUP(wire_actions)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_list_reads_back),
        cmocka_unit_test(a_list_that_is_cut_within_an_action_is_refused),
        cmocka_unit_test(fields_that_a_verb_does_not_use_are_refused),
        cmocka_unit_test(results_read_back),
        cmocka_unit_test(the_bytes_of_scores_sort_as_the_numbers),
    };
    return GROUP_RUN(tests);
}
