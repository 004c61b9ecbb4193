/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Keys of a bucket end as the bucket says, unless a call says otherwise.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/harness/client_fake.h"
#include "tests/harness/group.h"

#define TTL_MS 5000u

static const struct ring_bucket buckets[] = {
    {.name = RING_BUCKET_FIRST_NAME}, {.id = 1, .name = "short", .ttl_ms = TTL_MS}};

static int setup(void **state)
{
    struct fake *fake = fake_new();
    fake->spec.bucket = buckets;
    fake->spec.buckets = 2;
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

static void done(void *context, const struct client_result *result)
{
    (void)context;
    (void)result;
}

/* The request that goes out for a call. */
static struct wire_request sent(
    struct fake *fake, uint16_t bucket, uint16_t operation, uint8_t flags, uint64_t expiry)
{
    const bool stores = operation == WIRE_OP_PUT || operation == WIRE_OP_CAS;
    const struct client_call call = {.key = "key",
        .key_bytes = 3,
        .value = "value",
        .value_bytes = stores ? 5 : 0,
        .operation = operation,
        .bucket = bucket,
        .flags = flags,
        .expiry = expiry,
        .deadline_ns = fake->now_ns + 1000 * MS,
        .done = done};
    fake_forget(fake);
    assert_int_equal(client_core_submit(fake->core, &call), 0);
    fake_step(fake);
    fake_open_sessions(fake);
    fake_step(fake);
    const struct fake_frame *frame = fake_last(fake, operation);
    assert_non_null(frame);
    assert_int_equal(frame->request.bucket, bucket);
    assert_int_equal(frame->request.length,
        sizeof frame->request + 3 + call.value_bytes +
            ((frame->request.flags & WIRE_EXPIRES) != 0 ? WIRE_EXPIRY_BYTES : 0));
    return frame->request;
}

static void writes_get_the_expiry_of_their_bucket(void **state)
{
    struct fake *fake = *state;
    assert_int_equal(sent(fake, 0, WIRE_OP_PUT, 0, 0).flags, 0);
    assert_int_equal(sent(fake, 1, WIRE_OP_PUT, 0, 0).flags, WIRE_EXPIRES);
    assert_int_equal(sent(fake, 1, WIRE_OP_CAS, 0, 0).flags, WIRE_EXPIRES);
    assert_int_equal(sent(fake, 1, WIRE_OP_ADD, 0, 0).flags, WIRE_EXPIRES | WIRE_KEEPS_EXPIRY);
    assert_int_equal(sent(fake, 1, WIRE_OP_DELETE, 0, 0).flags, 0);
    assert_int_equal(sent(fake, 1, WIRE_OP_EXPIRE, 0, 0).flags, 0);
    assert_int_equal(sent(fake, 1, WIRE_OP_PUT, WIRE_RESTORES, 0).flags, WIRE_RESTORES);
}

static void a_write_that_keeps_an_expiry_gives_one_to_a_new_key(void **state)
{
    struct fake *fake = *state;
    const uint8_t both = WIRE_EXPIRES | WIRE_KEEPS_EXPIRY;
    assert_int_equal(sent(fake, 1, WIRE_OP_ADD, WIRE_KEEPS_EXPIRY, 0).flags, both);
    assert_int_equal(sent(fake, 1, WIRE_OP_PUT, WIRE_KEEPS_EXPIRY, 0).flags, both);
    assert_int_equal(sent(fake, 1, WIRE_OP_CAS, WIRE_KEEPS_EXPIRY, 0).flags, both);
    assert_int_equal(sent(fake, 0, WIRE_OP_ADD, WIRE_KEEPS_EXPIRY, 0).flags, WIRE_KEEPS_EXPIRY);
}

static void the_default_bucket_has_a_ttl_also_for_a_call_before_the_first_ring(void **state)
{
    (void)state;
    static const struct ring_bucket first = {.name = RING_BUCKET_FIRST_NAME, .ttl_ms = TTL_MS};
    struct fake *fake = fake_new();
    struct fake_result early;
    fake->spec.bucket = &first;
    fake->spec.buckets = 1;
    fake_start(fake);
    assert_null(client_core_ring(fake->core));
    assert_int_equal(fake_put(fake, "key", "v", &early), 0);
    fake_settle(fake);
    assert_int_equal(fake_last(fake, WIRE_OP_PUT)->request.flags, WIRE_EXPIRES);
    assert_int_equal(sent(fake, 0, WIRE_OP_PUT, 0, 0).flags, WIRE_EXPIRES);
    fake_free(fake);
}

TEST_GROUP(client_bucket)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(writes_get_the_expiry_of_their_bucket, setup, teardown),
        cmocka_unit_test_setup_teardown(
            a_write_that_keeps_an_expiry_gives_one_to_a_new_key, setup, teardown),
        cmocka_unit_test(the_default_bucket_has_a_ttl_also_for_a_call_before_the_first_ring),
    };
    return GROUP_RUN(tests);
}
