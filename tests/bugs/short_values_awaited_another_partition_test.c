/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Long values of an unavailable partition kept their slots, and further long values waited for one.
 * Short values of healthy partitions queued behind those until the outage ended, although there
 * were slots for them.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "engine/client/core.h"
#include "tests/harness/client_fake.h"
#include "tests/harness/group.h"

#define SICK    0u /* a partition whose members never answer */
#define HEALTHY 2u /* its head and its tail are other members */

#define LONG_BYTES  TORC_VALUE_BYTES_MAX
#define SHORT_BYTES 2000u
#define LONG_SLOTS  8u   /* by default */
#define SLOTS       256u /* by default */
#define CALLS       512u

static const uint8_t value[LONG_BYTES];
static struct fake_result results[CALLS];
static uint32_t calls;

/* Returns the call's request, once its session is open. */
static const struct client_request *submit(
    struct fake *fake, uint16_t operation, uint32_t partition, uint32_t bytes)
{
    assert_true(calls < CALLS);
    const char *key = fake_key(fake, partition, 0);
    struct client_core *core = fake->core;
    assert_int_equal(
        fake_submit(fake, operation, key, value, bytes, 0, 10000 * MS, &results[calls++]), 0);
    const uint32_t index = core->submitted[(core->submitted_put - 1) & core->submitted_mask];
    fake_forget(fake);
    if (operation == WIRE_OP_GET)
        fake_step(fake);
    else
        fake_settle(fake);
    return &core->requests[index];
}

static const struct client_request *put(struct fake *fake, uint32_t partition, uint32_t bytes)
{
    return submit(fake, WIRE_OP_PUT, partition, bytes);
}

static void put_many(struct fake *fake, uint32_t count, uint32_t partition, uint32_t bytes)
{
    for (uint32_t i = 0; i < count; i++)
        (void)put(fake, partition, bytes);
}

/* A get that is answered with the first fragment of its value, and then no more. */
static const struct client_request *get(struct fake *fake, uint32_t partition, uint32_t bytes)
{
    const struct client_request *request = submit(fake, WIRE_OP_GET, partition, 0);
    const struct fake_frame *read = fake_last(fake, WIRE_OP_GET);
    assert_non_null(read);
    struct wire_reply reply = fake_answer(read, TORC_STATUS_OK);
    reply.version = 1;
    reply.total = bytes;
    reply.bytes = WIRE_REPLY_VALUE_MAX;
    fake_reply(fake, read->member, &reply, value);
    fake_step(fake);
    return request;
}

static void end(struct fake *fake, const struct client_request *write)
{
    const struct fake_frame frame = {
        .frame = {.type = WIRE_FRAME_WRITE, .partition = write->partition, .epoch = 1},
        .request = {.operation = WIRE_OP_PUT,
            .session = fake->core->sessions[write->partition].id,
            .number = write->number}};
    const struct wire_reply reply = fake_answer(&frame, TORC_STATUS_OK);
    const struct fake_result *result = write->context;
    fake_reply(fake, fake->core->destinations[write->destination].member, &reply, NULL);
    fake_step(fake);
    assert_int_equal(result->outcome, TORC_DONE);
}

static bool waits(const struct client_request *request)
{
    assert_int_not_equal(request->state, CLIENT_FREE);
    assert_true((request->state == CLIENT_LARGE) == (request->large == CLIENT_NO_LARGE));
    return request->state == CLIENT_LARGE;
}

static void a_short_write_passes_a_long_one_that_awaits_another_partition(void **state)
{
    struct fake *fake = *state;
    put_many(fake, LONG_SLOTS, SICK, LONG_BYTES);
    assert_true(waits(put(fake, HEALTHY, LONG_BYTES)));
    assert_false(waits(put(fake, HEALTHY, SHORT_BYTES)));
}

static void a_short_write_keeps_its_turn_only_while_its_partition_holds_it_up(void **state)
{
    struct fake *fake = *state;
    const struct client_request *own[LONG_SLOTS];
    (void)put(fake, SICK, 1); /* opens its session */
    for (uint32_t i = 0; i < LONG_SLOTS; i++)
        own[i] = put(fake, HEALTHY, LONG_BYTES);
    const struct client_request *before = put(fake, HEALTHY, LONG_BYTES);
    put_many(fake, LONG_SLOTS, SICK, LONG_BYTES);
    const struct client_request *passed = put(fake, HEALTHY, LONG_BYTES);
    const struct client_request *first = put(fake, HEALTHY, SHORT_BYTES);
    const struct client_request *second = put(fake, HEALTHY, SHORT_BYTES);
    end(fake, own[0]);
    assert_true(!waits(before) && waits(first) && waits(second));
    end(fake, own[1]); /* the other partition gets its bytes */
    assert_true(waits(passed) && !waits(first) && !waits(second));
    assert_true(first->number < second->number);

    /* The long writes have kept their order, although this one would fit. */
    end(fake, first);
    assert_true(waits(put(fake, HEALTHY, CLIENT_SHORT_BYTES + 1)));
}

static void a_short_write_passes_a_queue_that_begins_with_a_long_read(void **state)
{
    struct fake *fake = *state;
    for (uint32_t i = 0; i <= LONG_SLOTS; i++)
        assert_int_equal(waits(get(fake, SICK, LONG_BYTES)), i == LONG_SLOTS);
    put_many(fake, LONG_SLOTS, SICK, LONG_BYTES);
    assert_true(waits(put(fake, SICK, LONG_BYTES)));
    assert_false(waits(put(fake, HEALTHY, SHORT_BYTES)));
}

/* Leaves no slot to long writes, and a queue of them. A session has at most 64 in flight. */
static void fill_with_long_writes(struct fake *fake)
{
    for (uint32_t i = 0; i < SLOTS; i++)
        (void)put(fake, 3 * (i % 4), CLIENT_SHORT_BYTES + 1);
    assert_false(client_list_empty(&fake->core->large_waiting));
}

static void long_writes_leave_as_many_slots_as_in_release_0_6(void **state)
{
    struct fake *fake = *state;
    fill_with_long_writes(fake);
    for (uint32_t i = 0; i < 56; i++)
        assert_false(waits(put(fake, HEALTHY, SHORT_BYTES)));
}

static void short_values_that_found_no_slot_get_the_next_ones_in_order(void **state)
{
    struct fake *fake = *state;
    const struct client_request *busy[SLOTS];
    uint32_t count = 0;
    fill_with_long_writes(fake);
    while (fake->core->large_active < SLOTS)
        busy[count++] = put(fake, HEALTHY, SHORT_BYTES);
    TORC_ASSERT(count >= 2);
    const struct client_request *waiting[] = {
        put(fake, HEALTHY, SHORT_BYTES), get(fake, 1, SHORT_BYTES), put(fake, 1, SHORT_BYTES)};
    for (uint32_t i = 0; i < 2; i++) {
        assert_true(waits(waiting[i]));
        end(fake, busy[i]);
        assert_true(!waits(waiting[i]) && waits(waiting[i + 1]));
    }
}

static int setup(void **state)
{
    struct fake *fake = fake_new();
    fake->config.large = 0; /* the default slots */
    fake->config.requests = CALLS;
    fake->spec.class.session_window = CLIENT_SESSION_MAX;
    fake_start(fake);
    fake_settle(fake);
    calls = 0;
    *state = fake;
    return 0;
}

static int teardown(void **state)
{
    fake_free(*state);
    return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

TEST_GROUP(short_values_awaited_another_partition)
{
    const struct CMUnitTest tests[] = {
        TEST(a_short_write_passes_a_long_one_that_awaits_another_partition),
        TEST(a_short_write_keeps_its_turn_only_while_its_partition_holds_it_up),
        TEST(a_short_write_passes_a_queue_that_begins_with_a_long_read),
        TEST(long_writes_leave_as_many_slots_as_in_release_0_6),
        TEST(short_values_that_found_no_slot_get_the_next_ones_in_order),
    };
    return GROUP_RUN(tests);
}
