/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A large put whose head dropped the parts that it had never ended. What the client had been told
 * of them it believed for good, and sent only others again; what the head said of those reaches no
 * further than 64 parts behind the first that it lacks, so the ones beyond came again and again
 * without an end (seed 272694368034987 of the simulator).
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/harness/client_fake.h"
#include "tests/harness/group.h"

#define VALUE_BYTES (100u * 1024u) /* 77 parts */
#define PARTS_MAX   100u
#define DROPPED_AT  20u /* parts that the head has when it drops them */

/* A head that puts one request together. */
struct head {
    bool came[PARTS_MAX];
    uint32_t gapless, times_dropped;
};

static uint64_t bitmap(const struct head *head, uint32_t parts)
{
    uint64_t bits = 0;
    for (uint32_t i = 0; i < 64 && head->gapless + 1 + i < parts; i++)
        bits |= (uint64_t)head->came[head->gapless + 1 + i] << i;
    return bits;
}

static void acknowledge(
    struct fake *fake, const struct head *head, const struct fake_frame *frame, uint32_t parts)
{
    const struct wire_fragment_ack ack = {.frame = {.type = WIRE_FRAME_FRAGMENT_ACK,
                                              .class = frame->frame.class,
                                              .partition = frame->frame.partition,
                                              .epoch = 1},
        .session = frame->part.session,
        .number = frame->part.number,
        .fragments = head->gapless,
        .bitmap = bitmap(head, parts)};
    fake_part_ack(fake, frame->member, &ack);
}

static void head_takes(struct fake *fake, const struct fake_frame *frame)
{
    struct head *head = fake->context;
    if (frame->frame.type != WIRE_FRAME_WRITE_FRAGMENT)
        return;
    uint32_t parts = (frame->part.total + WIRE_FRAGMENT_BYTES - 1) / WIRE_FRAGMENT_BYTES;
    assert_true(parts > 65 && parts < PARTS_MAX);
    head->came[frame->part.offset / WIRE_FRAGMENT_BYTES] = true;
    while (head->came[head->gapless])
        head->gapless++;
    acknowledge(fake, head, frame, parts);
    if (head->gapless == DROPPED_AT && head->times_dropped == 0)
        *head = (struct head){.times_dropped = 1};
    if (head->gapless < parts)
        return;
    const struct wire_reply reply = fake_answer(frame, TORC_STATUS_OK);
    fake_reply(fake, frame->member, &reply, NULL);
}

static void a_put_ends_though_its_head_dropped_what_it_had(void **state)
{
    (void)state;
    struct fake *fake = fake_new();
    struct head head = {0};
    struct fake_result result;
    static uint8_t value[VALUE_BYTES];
    fake_start(fake);
    int refused =
        fake_submit(fake, WIRE_OP_PUT, "key", value, sizeof value, 0, 10000 * MS, &result);
    assert_int_equal(refused, 0);
    fake_settle(fake); /* what was sent by now is lost */
    fake->context = &head;
    fake->serve = head_takes;
    fake_run(fake, 3000 * MS, 0);
    assert_int_equal(head.times_dropped, 1);
    assert_true(result.ended);
    assert_int_equal(result.outcome, TORC_DONE);
    fake_result_free(&result);
    fake_free(fake);
}

TEST_GROUP(large_put_of_dropped_parts)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_put_ends_though_its_head_dropped_what_it_had),
    };
    return GROUP_RUN(tests);
}
