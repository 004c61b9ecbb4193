/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Retries that waited for the window were sent newest first. The head refused the later writes of a
 * session until it had the oldest, and their retries kept that one waiting until its deadline.
 */
#include "tests/harness/client_fake.h"
#include "tests/harness/group.h"

#define CALLS 8u

static void calls_that_are_refused_take_turns(void **state)
{
    (void)state;
    struct fake *fake = fake_new();
    struct fake_result result[CALLS];
    fake->config.packet_window = fake->config.packet_requests = 1;
    fake_start(fake);
    fake_run(fake, 1 * MS, MS / 10);
    for (uint32_t i = 0; i < CALLS; i++)
        assert_int_equal(fake_put(fake, fake_key(fake, 5, i), "v", &result[i]), 0);
    fake_settle(fake);
    uint32_t seen = 0;
    /* Quick answers make retries of all calls. Then slow ones make them queue. */
    for (uint32_t i = 0; i < 10 * CALLS; i++) {
        while (fake_last(fake, WIRE_OP_PUT) == NULL)
            fake_run(fake, MS / 100, MS / 100);
        const struct fake_frame put = *fake_last(fake, WIRE_OP_PUT);
        const struct wire_reply busy = fake_answer(&put, TORC_STATUS_BUSY);
        fake_forget(fake);
        if (i >= CALLS)
            fake_run(fake, fake->config.rto_min_ns / 2, MS / 100);
        if (i >= 9 * CALLS)
            seen |= 1u << put.request.number % CALLS;
        fake_reply(fake, put.member, &busy, NULL);
        fake_step(fake);
    }
    assert_int_equal(seen, (1u << CALLS) - 1);
    fake_free(fake);
}

TEST_GROUP(retry_starved_by_retries)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(calls_that_are_refused_take_turns)};
    return GROUP_RUN(tests);
}
