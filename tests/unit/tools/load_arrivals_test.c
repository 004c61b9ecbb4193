/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Calls are due at the rate asked for, at even distances or as Poisson has it.
 */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "tests/harness/group.h"
#include "tools/load/arrivals.h"

#define BEGUN_NS 1000000000000u

static void test_constant_never_drifts(void **state)
{
    (void)state;
    struct prng prng = {0};
    struct load_arrivals arrivals;
    load_arrivals_init(&arrivals, LOAD_CONSTANT, 3, BEGUN_NS);
    assert_int_equal(load_arrivals_next(&arrivals, &prng), BEGUN_NS);
    assert_int_equal(load_arrivals_next(&arrivals, &prng), BEGUN_NS + 333333333);
    uint64_t last = 0;
    for (unsigned i = 2; i <= 3000000; i++)
        last = load_arrivals_next(&arrivals, &prng);
    assert_in_range(last, BEGUN_NS + 1000000000000000 - 1, BEGUN_NS + 1000000000000000);
}

/* Gaps have the mean asked for, and as much deviation; 1 in e^2 is longer than twice the mean. */
static void test_poisson_knows_nothing_of_what_came(void **state)
{
    (void)state;
    const unsigned draws = 400000;
    const double mean = 1e9 / 250000;
    struct prng prng = {.state = 7};
    struct load_arrivals arrivals;
    double squares = 0;
    unsigned longer = 0;
    uint64_t last = BEGUN_NS;
    load_arrivals_init(&arrivals, LOAD_POISSON, 250000, BEGUN_NS);
    for (unsigned i = 0; i < draws; i++) {
        const uint64_t next = load_arrivals_next(&arrivals, &prng);
        assert_true(next >= last);
        const double gap = (double)(next - last);
        squares += (gap - mean) * (gap - mean);
        longer += gap > 2 * mean;
        last = next;
    }
    assert_true(fabs((double)(last - BEGUN_NS) / draws / mean - 1) < 0.01);
    assert_true(fabs(sqrt(squares / draws) / mean - 1) < 0.02);
    assert_true(fabs((double)longer / draws - exp(-2)) < 0.003);
}

TEST_GROUP(load_arrivals)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_constant_never_drifts),
        cmocka_unit_test(test_poisson_knows_nothing_of_what_came),
    };
    return GROUP_RUN(tests);
}
