/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Workers that charge an account in portions keep to its rate, and rarely write what they share.
 */
#include <stdlib.h>

#include "engine/base/prng.h"
#include "engine/seal/rate.h"
#include "tests/harness/group.h"

#define SECOND  UINT64_C(1000000000)
#define ACCOUNT 300u

struct outcome {
    uint64_t taken, shared_writes;
};

/* Offers so many requests to random workers, in one second. */
static struct outcome offer(uint32_t workers, uint32_t rate, uint32_t requests)
{
    static struct rates rates[TORC_WORKERS_MAX];
    static uint64_t used_ns[ACCOUNTS_MAX];
    uint64_t *shared = &used_ns[ACCOUNT % ACCOUNTS_MAX];
    struct outcome outcome = {0};
    struct prng prng = {1};
    *shared = 0;
    for (uint32_t i = 0; i < workers; i++)
        rates_init(&rates[i], used_ns, workers);
    for (uint64_t i = 0; i < requests; i++) {
        struct rates *own = &rates[prng_below(&prng, workers)];
        const uint64_t now_ns = SECOND + i * SECOND / requests, before = *shared;
        if (rate_wait_ns(own, ACCOUNT, now_ns) != 0)
            continue;
        rate_charge(own, ACCOUNT, SECOND / rate, now_ns);
        outcome.taken++;
        outcome.shared_writes += *shared != before;
    }
    return outcome;
}

static void workers_together_keep_to_the_rate(void **state)
{
    (void)state;
    for (uint32_t workers = 1; workers <= TORC_WORKERS_MAX; workers *= 4) {
        for (uint32_t rate = 10; rate <= 100000; rate *= 10) {
            assert_int_equal(offer(workers, rate, rate).taken, rate);
            assert_in_range(
                offer(workers, rate, 3 * rate).taken, rate * 109 / 100, rate * 111 / 100 + 1);
        }
    }
}

static void the_shared_time_changes_once_per_portion(void **state)
{
    (void)state;
    assert_in_range(offer(4, 500000, 500000).shared_writes, 990, 1000);
    assert_in_range(offer(64, 500000, 500000).shared_writes, 6000, 6400);
}

TEST_GROUP(seal_rate)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(workers_together_keep_to_the_rate),
        cmocka_unit_test(the_shared_time_changes_once_per_portion),
    };
    return GROUP_RUN(tests);
}
