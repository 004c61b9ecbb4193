/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Commands of services: which member answers a read that names one, what is sent, and how a
 * service's own statuses end a call.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/harness/client_fake.h"
#include "tests/harness/group.h"
#include <torc/error.h>
#include <torc/service.h>

#define WRITE 77
#define READ  201

static int setup(void **state)
{
    struct fake *fake = fake_new();
    fake->config.spread_reads = true;
    fake_start(fake);
    fake_run(fake, 10 * MS, 0);
    *state = fake;
    return 0;
}

static int teardown(void **state)
{
    fake_free(*state);
    return 0;
}

static uint32_t id_at(const struct fake *fake, uint32_t place)
{
    return fake->ring->member[ring_chain(fake->ring, 0)[place].member].id;
}

struct ended {
    struct fake *fake;
    struct client_result result;
    uint32_t answering;
    unsigned count;
};

static void done(void *context, const struct client_result *result)
{
    struct ended *ended = context;
    ended->result = *result;
    ended->answering = client_core_answering(ended->fake->core);
    ended->count++;
}

static struct client_call a_call(struct fake *fake, uint16_t operation, struct ended *ended)
{
    const char *key = fake_key(fake, 0, 0);
    *ended = (struct ended){.fake = fake};
    return (struct client_call){.key = key,
        .key_bytes = (uint16_t)strlen(key),
        .operation = operation,
        .deadline_ns = fake->now_ns + 1000 * MS,
        .done = done,
        .context = ended};
}

/* Submits the call, and returns the frame that goes out. */
static struct fake_frame sent(struct fake *fake, const struct client_call *call)
{
    fake_forget(fake);
    assert_int_equal(client_core_submit(fake->core, call), 0);
    fake_step(fake);
    const struct fake_frame *frame = fake_last(fake, call->operation);
    assert_non_null(frame);
    return *frame;
}

static void answer(struct fake *fake, const struct fake_frame *frame, uint16_t status)
{
    const struct wire_reply reply = fake_answer(frame, status);
    fake_reply(fake, frame->member, &reply, NULL);
    fake_step(fake);
}

static void a_read_goes_to_the_member_that_it_names(void **state)
{
    struct fake *fake = *state;
    struct ended ended;
    for (uint32_t i = 0; i < 12; i++) {
        struct client_call call = a_call(fake, READ, &ended);
        const uint32_t place = i % 3;
        call.to = i < 6 && place == 0   ? CLIENT_TO_HEAD
                  : i < 6 && place == 2 ? CLIENT_TO_TAIL
                                        : CLIENT_TO_MEMBER;
        call.member = call.to == CLIENT_TO_MEMBER ? id_at(fake, place) : 0;
        call.argument = 0x89abcdef;
        call.value = "question";
        call.value_bytes = 8;
        const struct fake_frame frame = sent(fake, &call);
        assert_int_equal(fake->ring->member[frame.member].id, id_at(fake, place));
        assert_true(frame.request.argument == UINT64_C(0x89abcdef) << 32);
        assert_int_equal(frame.value_bytes, 8);
        assert_memory_equal(frame.value, "question", 8);
        answer(fake, &frame, TORC_STATUS_NOT_FOUND);
        assert_int_equal(ended.count, 1);
        assert_int_equal(ended.result.outcome, TORC_DONE);
        assert_int_equal(ended.answering, id_at(fake, place));
    }
}

/* The tail answers for a head without a lease: the head is asked again. */
static void an_answer_of_another_does_not_count(void **state)
{
    struct fake *fake = *state;
    struct ended ended;
    struct client_call call = a_call(fake, READ, &ended);
    call.to = CLIENT_TO_HEAD;
    struct fake_frame frame = sent(fake, &call);
    const struct wire_reply reply = fake_answer(&frame, TORC_STATUS_NOT_FOUND);
    fake_reply(fake, ring_chain(fake->ring, 0)[2].member, &reply, NULL);
    fake_forget(fake);
    fake_run(fake, 20 * MS, 0);
    assert_int_equal(ended.count, 0);
    assert_non_null(fake_last(fake, READ));
    frame = *fake_last(fake, READ);
    answer(fake, &frame, TORC_STATUS_NOT_FOUND);
    assert_int_equal(ended.count, 1);
    assert_int_equal(ended.answering, id_at(fake, 0));
}

/* A member without a lease: others are asked nothing, it is asked again. */
static void nobody_else_answers_for_it(void **state)
{
    struct fake *fake = *state;
    struct ended ended;
    struct client_call call = a_call(fake, READ, &ended);
    call.to = CLIENT_TO_MEMBER;
    call.member = id_at(fake, 1);
    struct fake_frame frame = sent(fake, &call);
    answer(fake, &frame, TORC_STATUS_NO_LEASE);
    fake_forget(fake);
    fake_run(fake, 500 * MS, 0);
    assert_true(fake_count(fake, READ) > 1);
    for (uint32_t i = 0; i < fake->frames; i++)
        if (fake->frame[i].request.operation == READ)
            assert_int_equal(fake->frame[i].member, frame.member);
    fake_run(fake, 600 * MS, 0);
    assert_int_equal(ended.count, 1);
    assert_int_equal(ended.answering, 0);
}

static void a_member_without_the_key_is_refused(void **state)
{
    struct fake *fake = *state;
    struct ended ended;
    struct client_call call = a_call(fake, READ, &ended);
    call.to = CLIENT_TO_MEMBER;
    call.member = 99;
    assert_int_equal(client_core_submit(fake->core, &call), 0);
    fake_step(fake);
    assert_int_equal(ended.count, 1);
    assert_int_equal(ended.result.outcome, TORC_REFUSED);
    assert_int_equal(ended.result.status, TORC_STATUS_WRONG_NODE);
    /* It leaves while it is asked. */
    const uint32_t member = ring_chain(fake->ring, 0)[1].member;
    call = a_call(fake, READ, &ended);
    call.to = CLIENT_TO_MEMBER;
    call.member = id_at(fake, 1);
    sent(fake, &call);
    fake_without(fake, member);
    client_core_look(fake->core);
    fake_run(fake, 900 * MS, 0);
    assert_int_equal(client_core_ring(fake->core)->epoch, 2);
    assert_int_equal(ended.count, 1);
    assert_int_equal(ended.result.status, TORC_STATUS_WRONG_NODE);
}

static void a_services_own_status_is_final(void **state)
{
    struct fake *fake = *state;
    static const struct {
        uint16_t status;
        enum torc_outcome outcome;
    } cases[] = {{TORC_STATUS_OK, TORC_DONE}, {TORC_STATUS_NOT_FOUND, TORC_DONE},
        {TORC_STATUS_OWN_FIRST, TORC_REFUSED}, {TORC_STATUS_OWN_LAST, TORC_REFUSED},
        {TORC_STATUS_OWN_FIRST - 1, TORC_OUTCOME_UNKNOWN},
        {TORC_STATUS_OWN_LAST + 1, TORC_OUTCOME_UNKNOWN}};
    struct fake_result warm;
    assert_int_equal(fake_put(fake, fake_key(fake, 0, 0), "", &warm), 0);
    fake_settle(fake);
    answer(fake, fake_last(fake, WIRE_OP_PUT), TORC_STATUS_OK);
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct ended ended;
        const struct client_call call = a_call(fake, WRITE, &ended);
        const struct fake_frame frame = sent(fake, &call);
        answer(fake, &frame, cases[i].status);
        assert_int_equal(ended.count, 1);
        assert_int_equal(ended.result.outcome, cases[i].outcome);
        assert_int_equal(ended.result.status, cases[i].status);
    }
}

static void refused(struct fake *fake, struct client_call call, int status)
{
    assert_int_equal(client_core_submit(fake->core, &call), status);
}

#define REFUSED(operation, status, ...)                                                            \
    do {                                                                                           \
        struct client_call call = a_call(fake, operation, &ended);                                 \
        __VA_ARGS__;                                                                               \
        refused(fake, call, status);                                                               \
    } while (0)

static void calls_that_cannot_be_are_refused(void **state)
{
    struct fake *fake = *state;
    struct ended ended;
    REFUSED(15, -TORC_EINVAL, (void)0);
    REFUSED(240, -TORC_EINVAL, (void)0);
    REFUSED(300, -TORC_EINVAL, (void)0);
    REFUSED(WRITE, -TORC_EINVAL, call.to = CLIENT_TO_HEAD);
    REFUSED(WRITE, -TORC_EINVAL, call.member = 10);
    REFUSED(WRITE, -TORC_EINVAL, call.level = WIRE_READ_LOCAL);
    REFUSED(WRITE, -TORC_EINVAL, call.value_bytes = 1);
    REFUSED(READ, -TORC_EINVAL, call.to = CLIENT_TO_MEMBER);
    REFUSED(READ, -TORC_EINVAL, call.member = 10);
    REFUSED(READ, -TORC_EINVAL, call.to = CLIENT_TO_MEMBER + 1);
    REFUSED(READ, -TORC_EINVAL, call.argument = UINT64_C(1) << 32);
    static const uint8_t value[TORC_KEY_BYTES_MAX];
    REFUSED(READ, -TORC_ETOOBIG, call.value = value; call.value_bytes = sizeof value);
    assert_int_equal(client_core_pending(fake->core), 0);
}

TEST_GROUP(client_service)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_read_goes_to_the_member_that_it_names, setup, teardown),
        cmocka_unit_test_setup_teardown(an_answer_of_another_does_not_count, setup, teardown),
        cmocka_unit_test_setup_teardown(nobody_else_answers_for_it, setup, teardown),
        cmocka_unit_test_setup_teardown(a_member_without_the_key_is_refused, setup, teardown),
        cmocka_unit_test_setup_teardown(a_services_own_status_is_final, setup, teardown),
        cmocka_unit_test_setup_teardown(calls_that_cannot_be_are_refused, setup, teardown),
    };
    return GROUP_RUN(tests);
}
