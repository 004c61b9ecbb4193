/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Keys are drawn as often as their distribution says.
 */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#include "tests/harness/group.h"
#include "tools/load/keys.h"

#define DRAWS 400000u

/* How often each of the first `ranks` numbers came; none may be out of range. */
static void draw(struct load_keys *keys, uint32_t *seen, uint64_t ranks)
{
    struct prng prng = {.state = 42};
    for (uint32_t i = 0; i < DRAWS; i++) {
        const uint64_t number = load_keys_next(keys, &prng);
        assert_true(number < keys->count);
        if (number < ranks)
            seen[number]++;
    }
}

/* Five standard deviations of what counting DRAWS of them scatters by. */
static void assert_share(uint32_t seen, double share)
{
    const double wanted = share * DRAWS;
    assert_true(fabs(seen - wanted) <= 5 * sqrt(wanted * (1 - share)) + 1);
}

static void check_zipfian(uint64_t count, double exponent)
{
    struct load_keys keys;
    uint32_t seen[10] = {0};
    double sum = 0;
    const uint64_t ranks = count < 10 ? count : 10;
    for (uint64_t k = 1; k <= count; k++)
        sum += pow((double)k, -exponent);
    load_keys_init(&keys, LOAD_ZIPFIAN, count, exponent, 0);
    draw(&keys, seen, ranks);
    for (uint64_t k = 0; k < ranks; k++)
        assert_share(seen[k], pow((double)(k + 1), -exponent) / sum);
}

static void test_zipfian_is_as_frequent_as_the_law_says(void **state)
{
    (void)state;
    check_zipfian(1, 0.99);
    check_zipfian(2, 0.99);
    check_zipfian(100, 1);
    check_zipfian(1000, 0.99);
    check_zipfian(1000000, 0.5);
    check_zipfian(50, 3);
}

/* Of a thousand keys the first gets 13.4 % with YCSB's 0.99: H = 7.7289. */
static void test_zipfian_known_value(void **state)
{
    (void)state;
    struct load_keys keys;
    uint32_t seen = 0;
    load_keys_init(&keys, LOAD_ZIPFIAN, 1000, 0.99, 0);
    draw(&keys, &seen, 1);
    assert_share(seen, 1 / 7.7289);
}

static void test_uniform_is_even(void **state)
{
    (void)state;
    struct load_keys keys;
    uint32_t seen[7] = {0};
    load_keys_init(&keys, LOAD_UNIFORM, 7, 0, 0);
    draw(&keys, seen, 7);
    for (unsigned i = 0; i < 7; i++)
        assert_share(seen[i], 1.0 / 7);
}

static void test_sequential_goes_round_from_where_it_begins(void **state)
{
    (void)state;
    static const uint64_t wanted[] = {3, 4, 0, 1, 2, 3};
    struct prng prng = {0};
    struct load_keys keys;
    load_keys_init(&keys, LOAD_SEQUENTIAL, 5, 0, 3);
    for (unsigned i = 0; i < 6; i++)
        assert_int_equal(load_keys_next(&keys, &prng), wanted[i]);
}

TEST_GROUP(load_keys)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_zipfian_is_as_frequent_as_the_law_says),
        cmocka_unit_test(test_zipfian_known_value),
        cmocka_unit_test(test_uniform_is_even),
        cmocka_unit_test(test_sequential_goes_round_from_where_it_begins),
    };
    return GROUP_RUN(tests);
}
