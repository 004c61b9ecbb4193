/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A head measures whatever a client sends, so packed values may be cut off or malformed.
 */
#include <stdlib.h>
#include <string.h>

#include "engine/store/passed_bytes.h"
#include "tests/harness/group.h"

/* The value is copied, so that a sanitizer sees any read behind its end. */
static size_t measure(const char *value, size_t bytes)
{
    char *copy = memcpy(malloc(bytes), value, bytes);
    const size_t passed = store_passed_bytes(&(struct torc_action){.verb = TORC_DO_APPEND,
        .type = TORC_TYPE_STREAM,
        .key = TORC_TEXT("events/batches"),
        .value = {copy, bytes}});
    free(copy);
    return passed;
}

static void a_cut_batch_counts_as_a_whole(void **state)
{
    (void)state;
    const char batch[20 + 4 + 2 + 200] = "LOG1nonce...time....\3abc\310\1";
    assert_int_equal(measure(batch, sizeof batch), 200);
    for (size_t bytes = 21; bytes < sizeof batch; bytes++)
        assert_int_equal(measure(batch, bytes), bytes == 24 ? 3 : bytes);
    assert_int_equal(measure("LOG1nonce...time....\200\200\200\0", 24), 24);
}

static void a_cut_stream_entry_counts_as_a_whole(void **state)
{
    (void)state;
    const char entry[] = "\1\0\0\0f\5\0\0\0value", zeros[400] = "";
    assert_int_equal(measure(entry, sizeof entry - 1), 5);
    for (size_t bytes = 1; bytes < sizeof entry - 1; bytes++)
        assert_int_equal(measure(entry, bytes), bytes == 5 ? 1 : bytes);
    assert_int_equal(measure(zeros, sizeof zeros), sizeof zeros);
}

TEST_GROUP(passed_bytes)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_cut_batch_counts_as_a_whole),
        cmocka_unit_test(a_cut_stream_entry_counts_as_a_whole),
    };
    return GROUP_RUN(tests);
}
