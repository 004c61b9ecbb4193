/* SPDX-License-Identifier: BSD-3-Clause
 *
 * After timeouts, a client keeps its doubled timeout until it can measure a round trip. If the head
 * failed in the meantime, the next write waited for three such timeouts before it fetched the ring.
 * And a client whose session was refused again and again never measured one.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "tests/harness/client_fake.h"
#include "tests/harness/group.h"

static void put(struct fake *fake, struct fake_result *result)
{
    assert_int_equal(
        fake_submit(fake, WIRE_OP_PUT, fake_key(fake, 0, 0), "v", 1, 0, 5000 * MS, result), 0);
}

static void answer_last(struct fake *fake, uint16_t operation, uint16_t status)
{
    const struct fake_frame *request = fake_last(fake, operation);
    struct wire_reply reply = fake_answer(request, status);
    reply.version = request->request.argument;
    fake_reply(fake, request->member, &reply, NULL);
    fake_step(fake);
}

static void one_long_timeout_fetches_the_ring(void **state)
{
    (void)state;
    struct fake *fake = fake_new();
    struct fake_result slow, next;
    fake_start(fake);
    put(fake, &slow);
    fake_settle(fake);
    fake_run(fake, 20 * MS, 0); /* three timeouts, so the next one takes 16 to 20 ms */
    answer_last(fake, WIRE_OP_PUT, TORC_STATUS_OK);
    fake_run(fake, 100 * MS, 0);
    assert_true(slow.ended);

    fake->spec.epoch++;
    fake_ring(fake);
    put(fake, &next);
    fake_run(fake, 25 * MS, 0);
    assert_int_equal(client_core_ring(fake->core)->epoch, 2);
    fake_free(fake);
    fake_result_free(&slow);
    fake_result_free(&next);
}

static void a_refused_session_is_asked_for_without_back_off(void **state)
{
    (void)state;
    struct fake *fake = fake_new();
    struct fake_result result;
    fake_start(fake);
    put(fake, &result);
    fake_run(fake, 200 * MS, 0);
    answer_last(fake, WIRE_OP_SESSION_OPEN, TORC_STATUS_SESSIONS_FULL);
    fake_forget(fake);
    fake_run(fake, 30 * MS, 0); /* the repetition, and the timeout of a new client */
    assert_int_equal(fake_count(fake, WIRE_OP_SESSION_OPEN), 2);
    fake_free(fake);
    fake_result_free(&result);
}

static void losses_between_refusals_do_not_add_up(void **state)
{
    (void)state;
    struct fake *fake = fake_new();
    struct fake_result result;
    fake_start(fake);
    put(fake, &result);
    fake_run(fake, MS, 0);
    for (unsigned i = 0; i < 6; i++) {
        answer_last(fake, WIRE_OP_SESSION_OPEN, TORC_STATUS_SESSIONS_FULL);
        fake_forget(fake);
        fake_run(fake, 30 * MS, 0); /* one timeout */
    }
    fake_open_sessions(fake);
    fake_run(fake, 30 * MS, 0);
    assert_true(fake_count(fake, WIRE_OP_PUT) > 1);
    fake_free(fake);
    fake_result_free(&result);
}

static void a_call_that_inherits_a_long_timeout_fetches_the_ring_at_once(void **state)
{
    (void)state;
    struct fake *fake = fake_new();
    struct fake_result slow, next;
    fake_start(fake);
    put(fake, &slow);
    fake_settle(fake);
    fake_run(fake, 200 * MS, 0);
    answer_last(fake, WIRE_OP_PUT, TORC_STATUS_OK);
    fake_run(fake, 1000 * MS, 0);
    assert_true(slow.ended);

    fake->spec.epoch++;
    fake_ring(fake);
    put(fake, &next);
    fake_run(fake, 5 * MS, 0);
    assert_int_equal(client_core_ring(fake->core)->epoch, 2);
    fake_free(fake);
    fake_result_free(&slow);
    fake_result_free(&next);
}

TEST_GROUP(back_off_outlived_its_cause)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_long_timeout_fetches_the_ring),
        cmocka_unit_test(a_refused_session_is_asked_for_without_back_off),
        cmocka_unit_test(losses_between_refusals_do_not_add_up),
        cmocka_unit_test(a_call_that_inherits_a_long_timeout_fetches_the_ring_at_once),
    };
    return GROUP_RUN(tests);
}
