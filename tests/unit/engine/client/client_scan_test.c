/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Scans of a partition: where they go, also when the ring changes.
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

enum { PARTITIONS = 12 };

static const struct ring_bucket buckets[] = {
    {.name = RING_BUCKET_FIRST_NAME}, {.id = 1, .name = "other"}};

static int setup(void **state)
{
    struct fake *fake = fake_new();
    fake->config.spread_reads = true;
    fake->spec.bucket = buckets;
    fake->spec.buckets = 2;
    fake_start(fake);
    *state = fake;
    return 0;
}

static int teardown(void **state)
{
    fake_free(*state);
    return 0;
}

static void done(void *context, const struct client_result *from)
{
    struct fake_result *result = context;
    result->ended = true;
    result->count++;
    result->outcome = from->outcome;
    result->status = from->status;
}

static int scan(struct fake *fake, uint16_t bucket, uint16_t partition, struct fake_result *result)
{
    static const uint8_t wanted = TORC_SCAN_KEYS;
    struct client_call call = {.key = &wanted,
        .key_bytes = 1,
        .value = "user:",
        .value_bytes = 5,
        .bucket = bucket,
        .argument = 7000,
        .deadline_ns = fake->now_ns + 1000 * MS,
        .done = done,
        .context = result};
    *result = (struct fake_result){0};
    fake_forget(fake);
    return client_core_scan(fake->core, &call, partition);
}

/* The question went to a member of the partition's chain. */
static const struct fake_frame *check_sent(struct fake *fake, uint16_t bucket, uint16_t partition)
{
    const struct fake_frame *frame = fake_last(fake, WIRE_OP_SCAN);
    assert_non_null(frame);
    assert_int_equal(frame->frame.partition, partition);
    assert_int_equal(frame->request.bucket, bucket);
    assert_true(frame->request.argument == UINT64_C(7000) << 32);
    assert_int_equal(frame->value_bytes, 5);
    bool is_member = false;
    for (uint32_t i = 0; i < fake->ring->chain_length[partition]; i++)
        is_member |= ring_chain(fake->ring, partition)[i].member == frame->member;
    assert_true(is_member);
    return frame;
}

static void answer(struct fake *fake, const struct fake_frame *frame)
{
    const struct torc_scan_head head = {.next = TORC_SCAN_PLACES};
    struct wire_reply reply = fake_answer(frame, TORC_STATUS_OK);
    reply.bytes = sizeof head;
    reply.total = sizeof head;
    fake_reply(fake, frame->member, &reply, &head);
    fake_step(fake);
}

static void a_scan_goes_to_the_partition_that_it_names(void **state)
{
    struct fake *fake = *state;
    struct fake_result result;
    assert_int_equal(scan(fake, 0, 0, &result), -TORC_EAGAIN); /* there is no ring yet */
    fake_run(fake, 10 * MS, 0);
    for (uint32_t i = 0; i < 2 * PARTITIONS; i++) {
        assert_int_equal(scan(fake, i % 2, i / 2, &result), 0);
        fake_step(fake);
        answer(fake, check_sent(fake, i % 2, i / 2));
        assert_int_equal(result.outcome, TORC_DONE);
        assert_int_equal(result.count, 1);
    }
}

static void a_scan_follows_its_partition_to_other_members(void **state)
{
    struct fake *fake = *state;
    struct fake_result result;
    fake_run(fake, 10 * MS, 0);
    for (uint16_t i = 0; i < 6; i++) {
        assert_int_equal(scan(fake, i % 2, i, &result), 0);
        fake_step(fake);
        const uint32_t asked = check_sent(fake, i % 2, i)->member;
        if (i == 2)
            fake_without(fake, asked);
        fake_forget(fake);
        fake_run(fake, 200 * MS, 0); /* nobody answers */
        answer(fake, check_sent(fake, i % 2, i));
        assert_int_equal(result.outcome, TORC_DONE);
    }
}

static void what_the_cluster_does_not_have_is_refused(void **state)
{
    struct fake *fake = *state;
    struct fake_result result;
    fake_run(fake, 10 * MS, 0);
    assert_int_equal(scan(fake, 0, PARTITIONS, &result), 0);
    fake_step(fake);
    assert_int_equal(result.outcome, TORC_REFUSED);
    assert_int_equal(scan(fake, 2, 0, &result), 0);
    fake_step(fake);
    assert_int_equal(result.outcome, TORC_REFUSED);
    assert_int_equal(result.status, TORC_STATUS_NO_BUCKET);
}

TEST_GROUP(client_scan)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            a_scan_goes_to_the_partition_that_it_names, setup, teardown),
        cmocka_unit_test_setup_teardown(
            a_scan_follows_its_partition_to_other_members, setup, teardown),
        cmocka_unit_test_setup_teardown(what_the_cluster_does_not_have_is_refused, setup, teardown),
    };
    return GROUP_RUN(tests);
}
