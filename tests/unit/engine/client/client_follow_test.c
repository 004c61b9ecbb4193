/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Members that go: calls follow the ring, and looking for it costs little.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/harness/client_fake.h"
#include "tests/harness/group.h"

static int setup(void **state)
{
    *state = fake_new();
    return 0;
}

static int teardown(void **state)
{
    fake_free(*state);
    return 0;
}

static uint32_t member_of(const struct fake *fake, uint32_t partition, uint32_t place)
{
    return ring_chain(fake->ring, partition)[place].member;
}

static const struct client_counters *counters(const struct fake *fake)
{
    return client_core_counters(fake->core);
}

/* A put to partition 0 that its head has, and does not answer. */
static struct fake_frame under_way(struct fake *fake, struct fake_result *result)
{
    fake_start(fake);
    assert_int_equal(fake_put(fake, fake_key(fake, 0, 0), "v", result), 0);
    fake_settle(fake);
    assert_int_equal(fake->frames, 1);
    assert_int_equal(fake->frame[0].member, member_of(fake, 0, 0));
    return fake->frame[0];
}

static void a_write_goes_to_the_new_head_as_the_request_that_it_was(void **state)
{
    struct fake *fake = *state;
    struct fake_result result;
    const struct fake_frame first = under_way(fake, &result);
    const uint32_t heir = member_of(fake, 0, 1);
    fake_without(fake, first.member);
    fake_forget(fake);
    fake_run(fake, 60 * MS, 0); /* nobody says so: silence makes the client look */
    assert_int_equal(client_core_ring(fake->core)->epoch, 2);
    const struct fake_frame *again = fake_last(fake, WIRE_OP_PUT);
    assert_int_equal(again->member, heir);
    assert_int_equal(again->frame.epoch, 2);
    assert_int_equal(again->request.number, first.request.number);
    assert_int_equal(again->request.session.epoch, first.request.session.epoch);
    assert_int_equal(again->request.session.number, first.request.session.number);
    assert_int_equal(counters(fake)->moved, 1);
    const struct wire_reply reply = fake_answer(again, TORC_STATUS_OK);
    fake_reply(fake, heir, &reply, NULL);
    fake_step(fake);
    assert_int_equal(result.outcome, TORC_DONE);
    /* The session lives on. */
    fake_forget(fake);
    assert_int_equal(fake_put(fake, fake_key(fake, 0, 1), "w", &result), 0);
    fake_step(fake);
    assert_int_equal(fake_count(fake, WIRE_OP_SESSION_OPEN), 0);
    assert_int_equal(fake_last(fake, WIRE_OP_PUT)->request.number, first.request.number + 1);
}

static void a_session_that_was_opening_opens_at_the_new_head(void **state)
{
    struct fake *fake = *state;
    struct fake_result result;
    fake_start(fake);
    fake_run(fake, 10 * MS, 0);
    assert_int_equal(fake_put(fake, fake_key(fake, 0, 0), "v", &result), 0);
    fake_step(fake);
    const struct fake_frame first = *fake_last(fake, WIRE_OP_SESSION_OPEN);
    fake_without(fake, first.member);
    fake_forget(fake);
    fake_run(fake, 60 * MS, 0);
    const struct fake_frame *again = fake_last(fake, WIRE_OP_SESSION_OPEN);
    assert_int_equal(again->member, member_of(fake, 0, 0));
    assert_int_equal(again->request.argument, first.request.argument);
}

static void writes_that_wait_keep_their_order_in_a_new_ring(void **state)
{
    struct fake *fake = *state;
    struct fake_result result[4];
    fake_start(fake);
    for (uint32_t i = 0; i < 4; i++) /* the next calls get these slots in reverse order */
        assert_int_equal(
            fake_submit(fake, WIRE_OP_GET, "key", NULL, 0, 0, (1 + i) * MS, &result[i]), 0);
    fake_run(fake, 10 * MS, 0);
    for (uint32_t i = 0; i < 4; i++)
        assert_int_equal(fake_put(fake, fake_key(fake, 0, i), "v", &result[i]), 0);
    fake_without(fake, member_of(fake, 0, 0));
    fake_run(fake, 60 * MS, 0);
    assert_int_equal(client_core_ring(fake->core)->epoch, 2);
    fake_open_sessions(fake);
    fake_forget(fake);
    fake_step(fake);
    assert_int_equal(fake_count(fake, WIRE_OP_PUT), 4);
    for (uint32_t i = 0; i < 4; i++)
        assert_string_equal((const char *)fake->frame[i].key, fake_key(fake, 0, i));
}

static void a_moved_write_waits_for_the_initial_timeout_only_once(void **state)
{
    struct fake *fake = *state;
    struct fake_result result;
    fake_without(fake, under_way(fake, &result).member);
    while (counters(fake)->moved == 0 && !result.ended)
        fake_run(fake, MS, 0);
    const uint64_t timeouts = counters(fake)->timeouts;
    fake_run(fake, 27 * MS, 0);
    assert_int_equal(counters(fake)->timeouts, timeouts + 1);
}

static void only_the_present_head_can_refuse_a_long_value(void **state)
{
    struct fake *fake = *state;
    struct fake_result result = {0};
    const struct fake_frame first = under_way(fake, &result);
    fake_without(fake, first.member);
    fake_run(fake, 200 * MS, 0);
    const struct fake_frame second = *fake_last(fake, WIRE_OP_PUT);
    assert_int_not_equal(second.member, first.member);
    struct wire_reply reply = fake_answer(&first, TORC_STATUS_VALUE_TOO_LONG);
    fake_reply(fake, first.member, &reply, NULL);
    fake_step(fake);
    assert_int_equal(result.outcome, 0);
    reply = fake_answer(&second, TORC_STATUS_VALUE_TOO_LONG);
    fake_reply(fake, second.member, &reply, NULL);
    fake_step(fake);
    assert_int_equal(result.outcome, TORC_REFUSED);
}

static void a_ring_that_leaves_a_chain_alone_leaves_its_calls_alone(void **state)
{
    struct fake *fake = *state;
    struct fake_result result;
    const struct fake_frame first = under_way(fake, &result);
    const uint32_t tail = member_of(fake, 0, 2);
    fake_without(fake, tail); /* the head stays */
    fake_forget(fake);
    const struct wire_reply reply = fake_answer(&first, TORC_STATUS_WRONG_EPOCH);
    fake_run(fake, 1 * MS, 0);
    assert_int_equal(fake_count(fake, WIRE_OP_PUT), 0);
    assert_int_equal(counters(fake)->moved, 0);
    fake_reply(fake, first.member, &reply, NULL);
    fake_run(fake, 60 * MS, 0);
    assert_int_equal(client_core_ring(fake->core)->epoch, 2);
    assert_int_equal(counters(fake)->moved, 0);
    assert_int_equal(fake_last(fake, WIRE_OP_PUT)->member, first.member);
    assert_int_equal(fake_last(fake, WIRE_OP_PUT)->frame.epoch, 2);
}

/* Nobody but the answer to another call says that there is a newer ring. */
static void an_answer_of_a_newer_chain_moves_the_calls_of_others(void **state)
{
    struct fake *fake = *state;
    struct fake_result dead, live;
    const struct fake_frame first = under_way(fake, &dead);
    uint32_t other = 1;
    while (member_of(fake, other, 0) == first.member)
        other++;
    assert_int_equal(fake_put(fake, fake_key(fake, other, 0), "v", &live), 0);
    fake_forget(fake);
    fake_settle(fake);
    const struct fake_frame put = *fake_last(fake, WIRE_OP_PUT);
    assert_int_equal(put.frame.partition, other);
    fake_without(fake, first.member);
    struct wire_reply reply = fake_answer(&put, TORC_STATUS_OK);
    reply.frame.epoch = fake->spec.epoch;
    fake_forget(fake);
    fake_reply(fake, put.member, &reply, NULL);
    fake_run(fake, MS / 2, 0); /* sooner than any timeout */
    assert_true(live.ended);
    assert_int_equal(client_core_ring(fake->core)->epoch, 2);
    assert_int_not_equal(fake_last(fake, WIRE_OP_PUT)->member, first.member);
    assert_int_equal(fake_last(fake, WIRE_OP_PUT)->request.number, first.request.number);
    const uint32_t infos = fake->infos;
    fake_reply(fake, put.member, &reply, NULL); /* no news any more */
    fake_run(fake, MS / 2, 0);
    assert_int_equal(fake->infos, infos);
}

static void a_dead_node_does_not_delay_calls_to_others(void **state)
{
    struct fake *fake = *state;
    struct fake_result dead[64], live;
    fake_start(fake);
    fake->gone = 1u << member_of(fake, 0, 0);
    for (uint32_t i = 0; i < 64; i++)
        assert_int_equal(fake_put(fake, fake_key(fake, 0, i), "v", &dead[i]), 0);
    fake_settle(fake);
    fake_run(fake, 100 * MS, 0);
    uint32_t partition = 1;
    while (member_of(fake, partition, 0) == member_of(fake, 0, 0))
        partition++;
    assert_int_equal(fake_put(fake, fake_key(fake, partition, 0), "v", &live), 0);
    fake_forget(fake);
    fake_step(fake);
    fake_open_sessions(fake);
    fake_forget(fake);
    fake_step(fake);
    uint32_t put = 0;
    while (put < fake->frames && fake->frame[put].frame.partition != partition)
        put++;
    assert_true(put < fake->frames);
    const struct wire_reply reply = fake_answer(&fake->frame[put], TORC_STATUS_OK);
    fake_reply(fake, fake->frame[put].member, &reply, NULL);
    fake_step(fake);
    assert_true(live.ended);
    assert_false(dead[0].ended);
}

/* 64 partitions: an image of more than one piece. */
static void looking_in_vain_costs_a_packet_and_not_often(void **state)
{
    struct fake *fake = *state;
    struct fake_result result;
    fake->spec.partitions = 64;
    const struct fake_frame first = under_way(fake, &result);
    assert_true(fake->image_bytes > WIRE_CHUNK_BYTES_MAX);
    fake->gone = 1u << first.member;
    const uint32_t infos = fake->infos;
    const uint64_t rings = counters(fake)->rings;
    fake_run(fake, 900 * MS, 0);
    assert_in_range(fake->infos - infos, 900 / 25, 900 / 10);
    assert_true(counters(fake)->ring_same >= 900 / 50);
    assert_int_equal(counters(fake)->rings, rings);
}

static void nobody_looks_for_a_ring_while_no_call_waits(void **state)
{
    struct fake *fake = *state;
    struct fake_result result;
    under_way(fake, &result);
    fake_run(fake, 1100 * MS, 0);
    assert_true(result.ended);
    assert_int_equal(result.outcome, TORC_OUTCOME_UNKNOWN);
    assert_int_equal(result.status, TORC_STATUS_TIMED_OUT);
    fake_run(fake, 100 * MS, 0);
    const uint32_t infos = fake->infos;
    fake_run(fake, 2000 * MS, 0);
    assert_int_equal(fake->infos, infos);
}

static void an_old_ring_of_one_node_does_not_hide_the_new_ring_of_another(void **state)
{
    struct fake *fake = *state;
    struct fake_result result;
    const struct fake_frame first = under_way(fake, &result);
    fake->spec.epoch = 3;
    fake_ring(fake);
    const struct wire_reply reply = fake_answer(&first, TORC_STATUS_WRONG_EPOCH);
    fake_reply(fake, first.member, &reply, NULL);
    fake_run(fake, 60 * MS, 0);
    assert_int_equal(client_core_ring(fake->core)->epoch, 3);
    fake->spec.epoch = 2; /* of a node that lags */
    fake_ring(fake);
    fake_reply(fake, first.member, &reply, NULL);
    fake_run(fake, 60 * MS, 0);
    assert_int_equal(client_core_ring(fake->core)->epoch, 3);
    assert_true(counters(fake)->ring_old > 0);
    fake->spec.epoch = 4;
    fake_ring(fake);
    fake_run(fake, 60 * MS, 0); /* it goes on looking */
    assert_int_equal(client_core_ring(fake->core)->epoch, 4);
}

static void all_members_that_answer_are_asked_for_the_ring(void **state)
{
    struct fake *fake = *state;
    struct fake_result result;
    const struct fake_frame first = under_way(fake, &result);
    bool asked[FAKE_MEMBERS] = {0};
    fake->gone = 1u << first.member;
    fake_run(fake, 40 * MS, 0);
    for (uint32_t i = 0; i < 80; i++) {
        const uint32_t infos = fake->infos;
        fake_run(fake, 10 * MS, 0);
        for (uint32_t member = 0; member < FAKE_MEMBERS && fake->infos != infos; member++)
            asked[member] |= fake->info_to.port == fake->member[member].address.port;
    }
    for (uint32_t member = 0; member < FAKE_MEMBERS; member++)
        assert_true(asked[member] || member == first.member);
}

TEST_GROUP(client_follow)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            only_the_present_head_can_refuse_a_long_value, setup, teardown),
        cmocka_unit_test_setup_teardown(
            a_write_goes_to_the_new_head_as_the_request_that_it_was, setup, teardown),
        cmocka_unit_test_setup_teardown(
            a_session_that_was_opening_opens_at_the_new_head, setup, teardown),
        cmocka_unit_test_setup_teardown(
            writes_that_wait_keep_their_order_in_a_new_ring, setup, teardown),
        cmocka_unit_test_setup_teardown(
            a_moved_write_waits_for_the_initial_timeout_only_once, setup, teardown),
        cmocka_unit_test_setup_teardown(
            a_ring_that_leaves_a_chain_alone_leaves_its_calls_alone, setup, teardown),
        cmocka_unit_test_setup_teardown(
            an_answer_of_a_newer_chain_moves_the_calls_of_others, setup, teardown),
        cmocka_unit_test_setup_teardown(
            a_dead_node_does_not_delay_calls_to_others, setup, teardown),
        cmocka_unit_test_setup_teardown(
            looking_in_vain_costs_a_packet_and_not_often, setup, teardown),
        cmocka_unit_test_setup_teardown(
            nobody_looks_for_a_ring_while_no_call_waits, setup, teardown),
        cmocka_unit_test_setup_teardown(
            an_old_ring_of_one_node_does_not_hide_the_new_ring_of_another, setup, teardown),
        cmocka_unit_test_setup_teardown(
            all_members_that_answer_are_asked_for_the_ring, setup, teardown),
    };
    return GROUP_RUN(tests);
}
