/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A client whose calls one worker of a node did not answer looked for a newer ring, and asked that
 * very node for it, several times running, each time waiting as long as for any other. So calls
 * took up to 90 ms more than the cluster did to go on without that node.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "tests/harness/client_fake.h"
#include "tests/harness/group.h"

#define NEWS_MS 15u /* at least so long until there is a ring without it */
#define LATE_MS 35u /* one question just before the news, one to the dead, one to the living */

/* How long after there was a ring without it a client heard of that. */
static uint64_t heard_after(uint64_t random)
{
    struct fake *fake = fake_new();
    struct fake_result opened, result;
    fake->config.random = random;
    fake->config.large = 1;
    fake_start(fake);
    fake_run(fake, 5 * MS, 0);
    const char *key = fake_key(fake, (uint32_t)random % 12, 0);
    assert_int_equal(fake_put(fake, key, "a", &opened), 0);
    fake_settle(fake);
    const struct fake_frame *put = fake_last(fake, WIRE_OP_PUT);
    const uint32_t dead = put->member;
    const struct wire_reply reply = fake_answer(put, TORC_STATUS_OK);
    fake_reply(fake, dead, &reply, NULL);
    fake_step(fake);
    assert_true(opened.ended);
    fake->gone = 1u << dead;
    assert_int_equal(fake_put(fake, key, "b", &result), 0);
    fake_run(fake, (NEWS_MS + random % 25) * MS, 0);
    fake_without(fake, dead);
    const uint64_t news_ns = fake->now_ns;
    while (client_core_ring(fake->core)->epoch < 2 && fake->now_ns < news_ns + 200 * MS)
        fake_run(fake, MS / 10, 0);
    const uint64_t late_ns = fake->now_ns - news_ns;
    fake_free(fake);
    fake_result_free(&opened);
    fake_result_free(&result);
    return late_ns;
}

static void a_client_hears_soon_of_a_ring_without_the_dead(void **state)
{
    (void)state;
    uint64_t worst_ns = 0;
    for (uint64_t random = 1; random <= 1000; random++) {
        const uint64_t late_ns = heard_after(random);
        worst_ns = late_ns > worst_ns ? late_ns : worst_ns;
    }
    assert_true(worst_ns <= LATE_MS * MS);
}

/* Writes that wait for disks have long timeouts. The client waited for three, each twice as long.
 */
static void a_client_of_slow_disks_looks_soon(void **state)
{
    (void)state;
    struct fake *fake = fake_new();
    struct fake_result first, second;
    fake->config.rto_min_ns = 8 * MS;
    fake_start(fake);
    fake_run(fake, 5 * MS, 0);
    const char *key = fake_key(fake, 0, 0);
    assert_int_equal(fake_put(fake, key, "a", &first), 0);
    fake_settle(fake);
    const uint32_t head = fake_last(fake, WIRE_OP_PUT)->member;
    const struct wire_reply reply = fake_answer(fake_last(fake, WIRE_OP_PUT), TORC_STATUS_OK);
    fake_reply(fake, head, &reply, NULL);
    fake_step(fake);
    assert_true(first.ended);
    fake->gone = 1u << head;
    fake_without(fake, head);
    assert_int_equal(fake_put(fake, key, "b", &second), 0);
    fake_run(fake, 40 * MS, 0);
    assert_int_equal(client_core_ring(fake->core)->epoch, 2);
    fake_free(fake);
    fake_result_free(&first);
    fake_result_free(&second);
}

TEST_GROUP(ring_asked_of_the_dead)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_client_hears_soon_of_a_ring_without_the_dead),
        cmocka_unit_test(a_client_of_slow_disks_looks_soon)};
    return GROUP_RUN(tests);
}
