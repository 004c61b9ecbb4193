/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A chain changed twice within a millisecond, as when a member stops. The client fetched the first
 * ring at once and the second 10 ms later: the pause after fetches that had brought nothing stayed
 * in force after one that brought a ring.
 *
 * A path began to drop long packets while calls were refused for an old ring. Each refusal began
 * the fetch again, so it never timed out, and the client never tried shorter packets.
 *
 * A client asked the next node after 25 ms at most, and dropped the answer of the one before. With
 * longer round trips it kept its first ring for ever.
 *
 * A new client searched for the MTU after 50 ms, and the answers began the fetch of the ring again.
 * With longer round trips it never got a ring of several pieces.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "tests/harness/client_fake.h"
#include "tests/harness/group.h"

/* Refuses the last put until the client has the ring of that epoch. Returns how long it took. */
static uint64_t refused_until(struct fake *fake, uint64_t epoch, uint64_t max_ns)
{
    const uint64_t begun_ns = fake->now_ns;
    while (client_core_ring(fake->core)->epoch < epoch && fake->now_ns < begun_ns + max_ns) {
        const struct fake_frame *put = fake_last(fake, WIRE_OP_PUT);
        const struct wire_reply reply = fake_answer(put, TORC_STATUS_WRONG_EPOCH);
        fake_reply(fake, put->member, &reply, NULL);
        fake_run(fake, MS / 10, 0);
    }
    return fake->now_ns - begun_ns;
}

static void next_ring(struct fake *fake)
{
    fake->spec.epoch++;
    fake_ring(fake);
}

static void a_second_change_is_fetched_as_soon_as_the_first(void **state)
{
    (void)state;
    struct fake *fake = fake_new();
    struct fake_result result;
    fake_start(fake);
    assert_int_equal(
        fake_submit(fake, WIRE_OP_PUT, fake_key(fake, 0, 0), "v", 1, 0, 1000 * MS, &result), 0);
    fake_settle(fake);
    /* A node that is ahead of the one that is asked for the ring: nothing new for a while. */
    assert_int_equal(refused_until(fake, 2, 100 * MS) / MS, 100);
    next_ring(fake);
    (void)refused_until(fake, 2, 100 * MS);
    next_ring(fake);
    assert_true(refused_until(fake, 3, 100 * MS) < MS);
    fake_free(fake);
    fake_result_free(&result);
}

static bool is_too_long(struct fake *fake, struct fake_packet *packet)
{
    (void)fake;
    return packet->bytes + WIRE_IP_UDP_BYTES > 1400;
}

static void refused_calls_do_not_hide_a_smaller_mtu(void **state)
{
    (void)state;
    struct fake *fake = fake_new();
    struct fake_result result;
    fake->config.ring_poll_ns = 20 * MS; /* every timeout is longer than the longest pause */
    fake_start(fake);
    assert_int_equal(
        fake_submit(fake, WIRE_OP_PUT, fake_key(fake, 0, 0), "v", 1, 0, 1000 * MS, &result), 0);
    fake_settle(fake);
    fake->harm = is_too_long;
    next_ring(fake);
    assert_true(refused_until(fake, 2, 150 * MS) < 100 * MS);
    fake_free(fake);
    fake_result_free(&result);
}

/* Runs the client for a millisecond. What nodes answer meanwhile arrives `ms` later. */
static void run_far_away(struct fake *fake, uint32_t ms)
{
    static struct fake_packet way[256];
    static uint64_t due_ns[256];
    fake_step(fake);
    uint32_t at = 0;
    for (uint32_t sent = 0; sent < fake->in_count; at++) {
        assert_true(at < 256);
        if (due_ns[at] != 0)
            continue;
        way[at] = fake->in[sent++];
        due_ns[at] = fake->now_ns + ms * MS;
    }
    fake->in_count = 0;
    fake->now_ns += MS;
    for (at = 0; at < 256; at++) {
        if (due_ns[at] == 0 || due_ns[at] > fake->now_ns)
            continue;
        fake_inject(fake, way[at].data, way[at].bytes, way[at].address);
        due_ns[at] = 0;
    }
}

static void a_distant_client_gets_a_newer_ring(void **state)
{
    (void)state;
    for (uint32_t ms = 30; ms <= 270; ms += 120) {
        struct fake *fake = fake_new();
        fake->spec.partitions = fake->config.partitions_max;
        fake_start(fake);
        fake_settle(fake);
        next_ring(fake);
        assert_true(fake->image_bytes > WIRE_PACKET_BYTES);
        client_core_look(fake->core);
        for (uint32_t i = 0; i < 20 + 2 * ms; i++)
            run_far_away(fake, ms);
        assert_int_equal(client_core_ring(fake->core)->epoch, 2);
        /* A look that finds nothing new ends, too. */
        client_core_look(fake->core);
        for (uint32_t i = 0; i < 20 + 3 * ms; i++)
            run_far_away(fake, ms);
        const uint32_t infos = fake->infos;
        fake_run(fake, 1000 * MS, 0);
        assert_int_equal(fake->infos, infos);
        fake_free(fake);
    }
}

static void a_distant_client_gets_its_first_ring(void **state)
{
    (void)state;
    for (uint32_t seeds = 1; seeds <= 3; seeds++) {
        for (uint32_t ms = 20; ms <= 520; ms += 50) {
            struct fake *fake = fake_new();
            fake->spec.partitions = fake->config.partitions_max;
            fake->config.seeds = seeds;
            fake_start(fake);
            assert_true(fake->image_bytes > WIRE_PACKET_BYTES);
            client_core_look(fake->core);
            uint32_t waited = 0;
            for (; client_core_ring(fake->core) == NULL && waited < 5000; waited++)
                run_far_away(fake, ms);
            assert_in_range(waited, 2 * ms, 3 * ms);
            for (uint32_t i = 0; i < 500 + ms; i++) /* leaves nothing under way */
                run_far_away(fake, ms);
            fake_free(fake);
        }
    }
}

TEST_GROUP(ring_fetched_late)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_second_change_is_fetched_as_soon_as_the_first),
        cmocka_unit_test(refused_calls_do_not_hide_a_smaller_mtu),
        cmocka_unit_test(a_distant_client_gets_a_newer_ring),
        cmocka_unit_test(a_distant_client_gets_its_first_ring),
    };
    return GROUP_RUN(tests);
}
