/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The load generator, with a host that only notes what is submitted.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "tests/harness/group.h"
#include "tools/load/generator.h"

#define MS UINT64_C(1000000)

static struct load_generator generator;
static struct load_result result;
static struct load_call *submitted[8];
static unsigned taken, limit; /* the host refuses calls beyond the limit */

static bool submit(struct load_call *call)
{
    if (taken == limit)
        return false;
    submitted[taken++] = call;
    return true;
}

static void start(struct load_plan plan)
{
    plan.keys = 3;
    plan.prefix = "k";
    plan.distribution = LOAD_SEQUENTIAL;
    plan.shares.puts = 1;
    plan.sizes = (struct load_sizes){.min = 20, .max = 20};
    memset(&result, 0, sizeof result);
    taken = 0;
    limit = 8;
    assert_true(load_generator_init(&generator, &plan, 1, submit, NULL));
    load_start(&generator, &result, 0);
}

static void test_a_refused_call_skips_no_key(void **state)
{
    (void)state;
    start((struct load_plan){.window = 4, .calls = 3});
    for (limit = 1; limit <= 4; limit++)
        load_refill(&generator, 0, 0);
    assert_int_equal(taken, 3);
    assert_string_equal(submitted[1]->name, "k1");
    assert_string_equal(submitted[2]->name, "k2");
    load_generator_free(&generator);
}

static void test_latency_counts_from_when_a_call_was_due(void **state)
{
    (void)state;
    const struct torc_result done = {.outcome = TORC_DONE};
    start((struct load_plan){.window = 1, .pace = LOAD_CONSTANT, .rate = 1000, .calls = 2});
    load_begin_due(&generator, 5 * MS);
    assert_int_equal(taken, 1);
    load_end(&generator, submitted[0], &done, 6 * MS);
    load_begin_due(&generator, 6 * MS);
    load_end(&generator, submitted[1], &done, 9 * MS);
    assert_int_equal(result.pass[LOAD_PUT].latency.sum_ns, 6 * MS + 8 * MS);
    load_generator_free(&generator);
}

static void test_every_byte_of_a_value_is_checked(void **state)
{
    (void)state;
    uint8_t value[21]; /* a change of the last byte is outside the value */
    const struct torc_result found = {.outcome = TORC_DONE, .value = value, .value_bytes = 20};
    start((struct load_plan){.window = 1});
    for (unsigned i = 0; i < sizeof value; i++, taken = 0) {
        load_value_write(LOAD_MIXED, 7, value, sizeof value);
        value[i] ^= 1;
        assert_true(load_begin(&generator, 0, LOAD_GET, 0, 0));
        load_end(&generator, submitted[0], &found, 0);
        assert_int_equal(submitted[0]->number, i < 20 ? LOAD_WRONG : 7);
    }
    load_generator_free(&generator);
}

TEST_GROUP(load_generator)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_refused_call_skips_no_key),
        cmocka_unit_test(test_latency_counts_from_when_a_call_was_due),
        cmocka_unit_test(test_every_byte_of_a_value_is_checked),
    };
    return GROUP_RUN(tests);
}
