/* SPDX-License-Identifier: BSD-3-Clause
 *
 * All members that an operator's client knew had been removed since. They said that they know no
 * leader, and it asked them for ever, and never for a newer ring.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "tests/harness/client_fake.h"
#include "tests/harness/group.h"

static void done(void *context, enum torc_status status, const struct wire_answer *answer)
{
    (void)context;
    (void)status;
    (void)answer;
}

/* The member of the last question knows of no leader. */
static void know_none(struct fake *fake)
{
    uint8_t packet[WIRE_PACKET_BYTES];
    struct wire_builder builder;
    const struct wire_packet header = {.type = WIRE_ANSWER, .sender = fake->member[0].id};
    wire_start(&builder, packet, sizeof packet, &header);
    struct wire_answer *what =
        (struct wire_answer *)wire_add(&builder, WIRE_FRAME_ANSWER, sizeof *what);
    const struct wire_frame frame = what->frame;
    *what = (struct wire_answer){
        .frame = frame, .request = fake->admin.request, .status = TORC_STATUS_NOT_READY};
    const uint32_t bytes = wire_seal(&builder, fake->spec.cluster);
    fake_inject(fake, packet, bytes, fake->member[0].address);
}

static void who_hears_of_no_leader_asks_for_a_newer_ring(void **state)
{
    (void)state;
    const struct wire_admin question = {.verb = WIRE_VERB_ADD, .id = 1};
    struct fake *fake = fake_new();
    fake_start(fake);
    fake_run(fake, 10 * MS, 0);
    fake_without(fake, 1);
    assert_int_equal(
        client_core_admin(fake->core, &question, fake->now_ns + 1000 * MS, done, NULL), 0);
    for (unsigned i = 0; i < 10; i++) {
        fake_run(fake, 25 * MS, 0);
        know_none(fake);
    }
    assert_int_equal(client_core_ring(fake->core)->epoch, 2);
    fake_free(fake);
}

TEST_GROUP(operator_asks_the_removed)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(who_hears_of_no_leader_asks_for_a_newer_ring)};
    return GROUP_RUN(tests);
}
