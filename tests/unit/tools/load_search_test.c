/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The search finds the highest rate that passes: of a plain limit, and of a server with a queue.
 */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "engine/base/histogram.h"
#include "tests/harness/group.h"
#include "tools/load/arrivals.h"
#include "tools/load/search.h"

#define PRECISION 0.02

static double find_limit(double low, double high, double limit, unsigned *trials)
{
    struct search search;
    double rate;
    search_init(&search, low, high, PRECISION);
    for (*trials = 0; (rate = search_rate(&search)) > 0; ++*trials) {
        assert_true(rate >= low && rate <= high);
        assert_true(*trials < 100);
        search_tell(&search, rate <= limit);
    }
    return search.best;
}

static void test_finds_a_limit_anywhere(void **state)
{
    (void)state;
    unsigned trials;
    double limit = 15;
    while (limit < 1000) {
        const double best = find_limit(10, 1000, limit, &trials);
        assert_true(best <= limit && best >= limit * (1 - 1.5 * PRECISION));
        assert_true(trials <= 14);
        limit *= 1.07;
    }
}

static void test_the_highest_passes_at_once(void **state)
{
    (void)state;
    unsigned trials;
    assert_true(find_limit(10, 1000, 1000, &trials) == 1000);
    assert_int_equal(trials, 1);
}

static void test_nothing_passes(void **state)
{
    (void)state;
    unsigned trials;
    assert_true(find_limit(10, 1000, 5, &trials) == 0);
}

/* p99 of an open loop upon one server that takes 10 us a call: its queue grows near 100,000/s. */
static double server_p99_us(double rate)
{
    static struct histogram histogram;
    struct prng prng = {.state = 1};
    struct load_arrivals arrivals;
    uint64_t free_ns = 0;
    histogram_init(&histogram);
    load_arrivals_init(&arrivals, LOAD_POISSON, rate, 0);
    for (unsigned i = 0; i < 200000; i++) {
        const uint64_t due = load_arrivals_next(&arrivals, &prng);
        free_ns = (due > free_ns ? due : free_ns) + 10000;
        histogram_record(&histogram, free_ns - due);
    }
    return (double)histogram_percentile(&histogram, 99) / 1e3;
}

static void test_finds_what_a_server_bears(void **state)
{
    (void)state;
    struct search search;
    double rate;
    search_init(&search, 1000, 150000, PRECISION);
    while ((rate = search_rate(&search)) > 0)
        search_tell(&search, server_p99_us(rate) <= 100);
    /* 99 % of M/D/1's waits are at most 9 service times up to a load of 0.7735 (Erlang, 1909). */
    assert_in_range((uint64_t)search.best, 77350 * 0.97, 77350 * 1.02);
    assert_true(server_p99_us(search.best) <= 100);
    assert_true(server_p99_us(search.best * (1 + 2 * PRECISION)) > 100);
}

TEST_GROUP(load_search)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_finds_a_limit_anywhere),
        cmocka_unit_test(test_the_highest_passes_at_once),
        cmocka_unit_test(test_nothing_passes),
        cmocka_unit_test(test_finds_what_a_server_bears),
    };
    return GROUP_RUN(tests);
}
