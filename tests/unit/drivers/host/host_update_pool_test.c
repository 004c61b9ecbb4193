/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/host/threads/update_pool.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "engine/base/prng.h"
#include "tests/harness/group.h"

#define HELD 16u

static struct update_pool pool;

/* Gives pieces back in random order, and checks that none was overwritten. Returns the most bytes
 * that came from malloc at one time. */
static uint64_t churn(unsigned steps, size_t bytes_max)
{
    struct prng prng = {1};
    uint8_t *held[HELD] = {0};
    size_t bytes[HELD] = {0};
    uint64_t most = 0;
    for (unsigned step = 0; step < steps + HELD; step++) {
        const unsigned i = step < steps ? prng_next(&prng) % HELD : step - steps;
        if (held[i] != NULL) {
            assert_true(held[i][0] == i && memcmp(held[i], held[i] + 1, bytes[i] - 1) == 0);
            update_pool_give(&pool, held[i]);
        }
        bytes[i] = 1 + prng_next(&prng) % bytes_max;
        if (step < steps)
            held[i] = memset(update_pool_take(&pool, bytes[i]), (int)i, bytes[i]);
        most = pool.overflow_bytes > most ? pool.overflow_bytes : most;
    }
    assert_int_equal(pool.overflow_bytes, 0);
    return most;
}

static void receivers_that_keep_up_need_no_malloc(void **state)
{
    (void)state;
    assert_int_equal(churn(20000, 4000), 0);
}

static void what_does_not_fit_comes_from_malloc(void **state)
{
    (void)state;
    assert_true(churn(500, UPDATE_POOL_BYTES / 8) > 0);
    assert_true(churn(8, 2 * UPDATE_POOL_BYTES) > 0);
    assert_int_equal(churn(100, 4000), 0);
}

TEST_GROUP(host_update_pool)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(receivers_that_keep_up_need_no_malloc),
        cmocka_unit_test(what_does_not_fit_comes_from_malloc),
    };
    return GROUP_RUN(tests);
}
