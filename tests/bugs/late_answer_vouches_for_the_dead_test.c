/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A read was asked of another member, which was dead, and then answered by the first one after all.
 * The client took that for a sign of life of the dead one, asked it for the ring that no longer had
 * it, and waited.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "engine/client/core.h"
#include "tests/harness/client_fake.h"
#include "tests/harness/group.h"

static uint32_t timeouts_of(const struct fake *fake, uint32_t member)
{
    return fake->core->destinations[fake->core->member_destination[member]].timeouts;
}

static void a_late_answer_says_nothing_of_another_member(void **state)
{
    (void)state;
    struct fake *fake = fake_new();
    struct fake_result result;
    fake->config.spread_reads = true;
    fake_start(fake);
    fake_run(fake, 5 * MS, 0);
    assert_int_equal(fake_get(fake, fake_key(fake, 0, 0), &result), 0);
    fake_step(fake);
    const struct fake_frame first = *fake_last(fake, WIRE_OP_GET);
    const struct fake_frame *next = &first;
    while (next == NULL || next->member == first.member) { /* until another one is asked */
        fake_run(fake, MS, 0);
        next = fake_last(fake, WIRE_OP_GET);
    }
    const uint32_t dead = next->member;
    for (uint32_t i = 0; i < fake->core->destinations_used; i++)
        fake->core->destinations[i].timeouts = 2;
    const struct wire_reply reply = fake_answer(&first, TORC_STATUS_NOT_FOUND);
    fake_reply(fake, first.member, &reply, NULL);
    fake_step(fake);
    assert_true(result.ended);
    assert_int_equal(timeouts_of(fake, dead), 2);
    fake_free(fake);
    fake_result_free(&result);
}

TEST_GROUP(late_answer_vouches_for_the_dead)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_late_answer_says_nothing_of_another_member)};
    return GROUP_RUN(tests);
}
