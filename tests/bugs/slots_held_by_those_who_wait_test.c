/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Large puts kept their slots while they waited for their session. When the path's MTU fell, writes
 * that were already numbered in that session needed slots too, and neither could go on before the
 * other: all of them waited until their deadlines.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/harness/client_fake.h"
#include "tests/harness/group.h"

#define WINDOW 16u /* of the session */
#define SLOTS  2u  /* for large values */

#define SOME_BYTES 1200u /* fit a packet at an MTU of 1500, and not at one of 1280 */
#define MANY_BYTES 3000u /* fit none */

static void put(struct fake *fake, uint32_t index, uint32_t bytes, struct fake_result *result)
{
    static const uint8_t value[MANY_BYTES];
    const int refused = fake_submit(
        fake, WIRE_OP_PUT, fake_key(fake, 1, index), value, bytes, 0, 5000 * MS, result);
    assert_int_equal(refused, 0);
}

/* A cluster that answers all: a put in parts once its last part is there. */
static void serve(struct fake *fake, const struct fake_frame *frame)
{
    if (frame->frame.type == WIRE_FRAME_WRITE_FRAGMENT &&
        frame->part.offset + frame->value_bytes < frame->part.total)
        return;
    struct wire_reply reply = fake_answer(frame, TORC_STATUS_OK);
    if (frame->frame.type == WIRE_FRAME_WRITE && frame->request.operation == WIRE_OP_SESSION_OPEN)
        reply.session = (struct wire_session){.epoch = 1, .number = 100};
    fake_reply(fake, frame->member, &reply, NULL);
}

static void all_are_done(struct fake *fake, const struct fake_result *result, uint32_t results)
{
    fake->serve = serve;
    fake_run(fake, 2000 * MS, 0);
    for (uint32_t i = 0; i < results; i++) {
        assert_true(result[i].ended);
        assert_int_equal(result[i].outcome, TORC_DONE);
    }
}

static void writes_of_a_full_window_get_slots(void **state)
{
    struct fake *fake = *state;
    struct fake_result result[WINDOW + SLOTS];
    for (uint32_t i = 0; i < WINDOW; i++)
        put(fake, i, SOME_BYTES, &result[i]);
    fake_settle(fake);
    assert_int_equal(fake_count(fake, WIRE_OP_PUT), WINDOW);
    client_core_mtu(fake->core, fake->member[0].address, WIRE_MTU_MIN);
    for (uint32_t i = WINDOW; i < WINDOW + SLOTS; i++)
        put(fake, i, SOME_BYTES, &result[i]);
    all_are_done(fake, result, WINDOW + SLOTS);
}

static void a_write_that_opens_the_session_needs_no_slot(void **state)
{
    struct fake *fake = *state;
    struct fake_result result[1 + SLOTS];
    put(fake, 0, SOME_BYTES, &result[0]);
    for (unsigned i = 0; i < 4; i++)
        fake_step(fake);
    assert_int_equal(fake_count(fake, WIRE_OP_SESSION_OPEN), 1); /* which is lost */
    client_core_mtu(fake->core, fake->member[0].address, WIRE_MTU_MIN);
    for (uint32_t i = 1; i < 1 + SLOTS; i++)
        put(fake, i, SOME_BYTES, &result[i]);
    all_are_done(fake, result, 1 + SLOTS);
}

/* Its slot among the calls was last used for a core that the ring does not have any more. */
static void a_large_put_may_end_before_it_was_sent_anywhere(void **state)
{
    struct fake *fake = *state;
    struct fake_result result[8];
    for (uint32_t i = 0; i < 8; i++)
        assert_int_equal(fake_put(fake, fake_key(fake, 2 + i, 0), "v", &result[i]), 0);
    fake->serve = serve;
    fake_run(fake, 100 * MS, 0);
    fake->serve = NULL;
    fake->spec.epoch++;
    for (unsigned i = 0; i < FAKE_MEMBERS; i++)
        fake->member[i].workers = 1;
    fake_ring(fake);
    client_core_look(fake->core);
    fake_run(fake, 100 * MS, 0);
    assert_int_equal(client_core_ring(fake->core)->epoch, 2);
    fake_forget(fake);
    for (uint32_t i = 0; i < 8; i++)
        put(fake, i, MANY_BYTES, &result[i]);
    fake_run(fake, 6000 * MS, 0);
    for (uint32_t i = 0; i < 8; i++)
        assert_int_equal(result[i].outcome, TORC_REFUSED);
    assert_int_equal(fake_count(fake, WIRE_OP_PUT), 0);
}

static int setup(void **state)
{
    struct fake *fake = fake_new();
    fake->config.large = SLOTS;
    fake_start(fake);
    *state = fake;
    return 0;
}

static int teardown(void **state)
{
    fake_free(*state);
    return 0;
}

TEST_GROUP(slots_held_by_those_who_wait)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(writes_of_a_full_window_get_slots, setup, teardown),
        cmocka_unit_test_setup_teardown(
            a_write_that_opens_the_session_needs_no_slot, setup, teardown),
        cmocka_unit_test_setup_teardown(
            a_large_put_may_end_before_it_was_sent_anywhere, setup, teardown),
    };
    return GROUP_RUN(tests);
}
