/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Whom a seal knows: places of senders, the forms of packets that addresses take, and how old an
 * operator's command may be.
 */
#include "drivers/keys/seal.h"
#include "engine/base/prng.h"
#include "engine/seal/inside.h"
#include "tests/unit/engine/seal/seal_fixture.h"

#define UNIT (UINT64_C(1) << SEAL_TIME_BITS)

/* Places are in sets. A sender whose set is full would stay locked out while the others talk. */
static void thousands_talk_at_once(void **state)
{
    enum { MANY = 3000 };
    struct host_seal made;
    struct seal_keys *keys = aligned_alloc(64, sizeof *keys);
    struct prng prng = {1};
    (void)state;
    memset(keys, 0, sizeof *keys);
    assert_true(host_seal_make(&made, keys, 1001, 0));
    made.seal->now_ns = 10 * UNIT;
    for (unsigned i = 0; i < MANY; i++) {
        const struct seal_name name = {.life = prng_next(&prng) | 1, .core = i % 2};
        struct seal_sender *sender = seal_sender_add(made.seal, &name);
        if (sender == NULL)
            fail_msg("sender %u has no place", i);
        seal_sender_heard(sender, 10 * UNIT + 1);
        assert_ptr_equal(seal_sender_find(made.seal, &name), sender);
    }
    host_seal_free(&made);
    free(keys);
}

/* One secret after the other: an end that was quiet meanwhile still thinks that the other has only
 * the first. */
static void whoever_was_quiet_finds_the_newer_key(void **state)
{
    struct seal_end *a = seal_end_create(1001, SEAL_SIGN), *b = seal_end_create(1002, SEAL_SIGN);
    (void)state;
    seal_end_policy(a, SEAL_SIGN, 1, 2);
    seal_end_send(b, a, SAMPLE_WRITE, 0);
    assert_int_equal(seal_end_hear(a, b), 1);
    seal_end_policy(b, SEAL_SIGN, 2, 0);
    uint32_t heard = 0;
    for (unsigned i = 0; i < SEAL_TRY_OF && heard == 0; i++) {
        seal_end_send(a, b, SAMPLE_WRITE, 0);
        heard += seal_end_hear(b, a);
    }
    assert_int_equal(heard, 1);
    seal_end_send(b, a, SAMPLE_WRITE, 0); /* whose answer says it */
    assert_int_equal(seal_end_hear(a, b), 1);
    assert_int_equal(seal_end_send(a, b, SAMPLE_WRITE, 0), 1);
    assert_int_equal(seal_end_hear(b, a), 1);
    seal_end_destroy(a);
    seal_end_destroy(b);
}

/* An end that hears nothing backs off, and would take long for SEAL_TRY_OF packets. */
static void a_slow_sender_tries_the_newer_key_each_time(void **state)
{
    struct seal_end *a = seal_end_create(1001, SEAL_SIGN), *b = seal_end_create(1002, SEAL_SIGN);
    (void)state;
    seal_end_policy(a, SEAL_SIGN, 1, 2);
    seal_end_send(b, a, SAMPLE_WRITE, 0);
    assert_int_equal(seal_end_hear(a, b), 1);
    seal_end_policy(b, SEAL_SIGN, 2, 0);
    for (unsigned i = 0; i < 4; i++) {
        a->now_ns += 2000000;
        b->now_ns += 2000000;
        seal_end_send(a, b, SAMPLE_WRITE, 0);
        assert_int_equal(seal_end_hear(b, a), 1);
    }
    seal_end_destroy(a);
    seal_end_destroy(b);
}

/* Questions may be repeated, and from any address: they say nothing of who is there. */
static void an_old_question_speaks_for_no_address(void **state)
{
    struct seal_end *a = seal_end_create(1001, SEAL_SIGN), *b = seal_end_create(1002, SEAL_SIGN);
    struct seal_end *old = seal_end_create(1003, SEAL_SIGN);
    (void)state;
    a->now_ns = b->now_ns = 10 * UNIT;
    seal_end_send(old, a, SAMPLE_INFO_RING, 0); /* with key 1, which was the only one */
    seal_end_policy(a, SEAL_SIGN, 1, 2);
    seal_end_policy(b, SEAL_SIGN, 2, 0);
    seal_end_send(b, a, SAMPLE_WRITE, 0);
    assert_int_equal(seal_end_hear(a, b), 1);
    a->seal->floor = 5; /* it forgot a sender */
    assert_int_equal(seal_end_take(a, b->address, old->tx[0].data, old->tx[0].bytes), 1);
    assert_int_equal(seal_peer(a->seal, b->address), 2 | SEAL_PEER_STRICT);
    seal_end_destroy(a);
    seal_end_destroy(b);
    seal_end_destroy(old);
}

/* An INFO also makes a node write snapshots. That one counts once, and only where it was sent to.
 */
static void snapshots_are_not_asked_for_twice(void **state)
{
    struct seal_end *a = seal_end_create(1001, SEAL_SIGN), *b = seal_end_create(1002, SEAL_SIGN);
    struct seal_end *other = seal_end_create(1003, SEAL_SIGN);
    (void)state;
    a->asks = WIRE_INFO_SNAPSHOT;
    a->now_ns = b->now_ns = other->now_ns = 10 * UNIT;
    seal_end_send(a, b, SAMPLE_INFO_STATS, 0);
    assert_int_equal(seal_end_hear(other, a), 0);
    assert_int_equal(seal_end_hear(b, a), 1);
    b->seal->floor = 10; /* it forgot the sender */
    *seal_sender_find(b->seal, &(struct seal_name){.life = a->life, .core = 0}) =
        (struct seal_sender){0};
    assert_int_equal(seal_end_hear(b, a), 0);
    a->asks = WIRE_INFO_STATS;
    seal_end_send(a, b, SAMPLE_INFO_STATS, 0);
    assert_int_equal(seal_end_hear(b, a), 1);
    assert_int_equal(seal_end_hear(b, a), 1);
    seal_end_destroy(a);
    seal_end_destroy(b);
    seal_end_destroy(other);
}

/* Beats of a dead member, sent to worker after worker, would keep it alive. */
static void control_hears_a_packet_by_one_worker(void **state)
{
    struct seal_end *a = seal_end_create(1001, SEAL_SIGN), *b = seal_end_create(1002, SEAL_SIGN);
    struct seal_end *second = seal_end_create(1002, SEAL_SIGN);
    (void)state;
    second->seal->config.core = 1;
    for (unsigned i = 0; i < 2; i++) {
        seal_end_send(a, b, SAMPLE_INFO_STATS, i == 0 ? WIRE_CONTROL : WIRE_ADMIN);
        assert_int_equal(seal_end_hear(b, a), 1);
        assert_int_equal(seal_end_hear(second, a), 0);
    }
    assert_int_equal(second->seal->counters.drop_for_another, 2);
    seal_end_destroy(a);
    seal_end_destroy(b);
    seal_end_destroy(second);
}

/* Who holds a command back must not have it carried out when it was long taken back. */
static void an_old_command_does_not_count(void **state)
{
    struct seal_end *a = seal_end_create(1001, SEAL_SIGN), *b = seal_end_create(1002, SEAL_SIGN);
    (void)state;
    a->now_ns = b->now_ns = 10 * UNIT;
    seal_end_send(a, b, SAMPLE_INFO_STATS, WIRE_ADMIN);
    b->now_ns += SEAL_FRESH * UNIT;
    assert_int_equal(seal_end_hear(b, a), 1);
    seal_end_send(a, b, SAMPLE_INFO_STATS, WIRE_ADMIN);
    b->now_ns += UNIT;
    assert_int_equal(seal_end_hear(b, a), 0);
    assert_int_equal(b->seal->counters.drop_repeated, 1);
    seal_end_destroy(a);
    seal_end_destroy(b);
}

TEST_GROUP(seal_senders)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(thousands_talk_at_once),
        cmocka_unit_test(whoever_was_quiet_finds_the_newer_key),
        cmocka_unit_test(a_slow_sender_tries_the_newer_key_each_time),
        cmocka_unit_test(an_old_question_speaks_for_no_address),
        cmocka_unit_test(snapshots_are_not_asked_for_twice),
        cmocka_unit_test(control_hears_a_packet_by_one_worker),
        cmocka_unit_test(an_old_command_does_not_count),
    };
    return GROUP_RUN(tests);
}
