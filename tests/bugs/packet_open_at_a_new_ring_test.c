/* SPDX-License-Identifier: BSD-3-Clause
 *
 * An answer made the client begin a packet, and a new ring came in the same burst. The client then
 * forgot the packet and sent it unfinished. A client that signs its packets ended at an assertion.
 */
#include "tests/harness/client_fake.h"
#include "tests/harness/group.h"

static void a_packet_that_an_answer_began_is_finished(void **state)
{
    struct fake *fake = fake_new();
    struct fake_result result[16];
    (void)state;
    fake->config.spread_reads = true;
    fake_start(fake);
    fake_settle(fake);
    fake->now_ns += 100000000u; /* so that it may look for a ring again */
    const uint32_t head = ring_chain(fake->ring, 0)->member;
    unsigned calls = 0;
    do {
        assert_true(calls < 16);
        fake_forget(fake);
        assert_int_equal(fake_get(fake, fake_key(fake, 0, 0), &result[calls++]), 0);
        fake_step(fake);
    } while (fake->frame[0].member == head);
    const struct fake_frame asked = fake->frame[0];
    fake->spec.epoch++;
    fake_ring(fake);
    client_core_look(fake->core);
    fake_step(fake);
    const struct wire_reply reply = fake_answer(&asked, TORC_STATUS_NO_LEASE);
    fake_reply(fake, asked.member, &reply, NULL);
    fake_step(fake); /* checks each packet that is sent */
    assert_int_equal(client_core_counters(fake->core)->read_fallbacks, 1);
    assert_int_equal(client_core_ring(fake->core)->epoch, fake->spec.epoch);
    client_core_stop(fake->core);
    fake_free(fake);
}

TEST_GROUP(packet_open_at_a_new_ring)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_packet_that_an_answer_began_is_finished)};
    return GROUP_RUN(tests);
}
