/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Operators' words: brought to the leader, whoever is asked first, and asked again until answered.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include <torc/error.h>

#include "tests/harness/client_fake.h"
#include "tests/harness/group.h"

struct heard {
    uint32_t count;
    enum torc_status status;
    bool answer;
    struct wire_answer what;
};

static int setup(void **state)
{
    struct fake *fake = fake_new();
    *state = fake;
    fake_start(fake);
    fake_run(fake, 10 * MS, 0);
    return 0;
}

static int teardown(void **state)
{
    fake_free(*state);
    return 0;
}

static void done(void *context, enum torc_status status, const struct wire_answer *answer)
{
    struct heard *heard = context;
    heard->count++;
    heard->status = status;
    heard->answer = answer != NULL;
    if (answer != NULL)
        heard->what = *answer;
}

static void drain(struct fake *fake, struct heard *heard)
{
    const struct wire_admin question = {.verb = WIRE_VERB_DRAIN, .id = 11, .first = 1};
    *heard = (struct heard){0};
    assert_int_equal(
        client_core_admin(fake->core, &question, fake->now_ns + 1000 * MS, done, heard), 0);
    fake_step(fake);
    assert_int_equal(fake->admins, 1);
}

static void answer(struct fake *fake, uint64_t request, uint16_t status, uint32_t leader)
{
    uint8_t packet[WIRE_PACKET_BYTES];
    struct wire_builder builder;
    const struct wire_packet header = {.type = WIRE_ANSWER, .sender = 10};
    wire_start(&builder, packet, sizeof packet, &header);
    struct wire_answer *what =
        (struct wire_answer *)wire_add(&builder, WIRE_FRAME_ANSWER, sizeof *what);
    const struct wire_frame frame = what->frame;
    *what = (struct wire_answer){
        .frame = frame, .request = request, .status = status, .text = "because", .lost_count = 2};
    if (leader < FAKE_MEMBERS) {
        what->leader = fake->member[leader].id;
        what->leader_ip = fake->member[leader].address.ip;
        what->leader_port = fake->member[leader].address.port;
    }
    const uint32_t bytes = wire_seal(&builder, fake->spec.cluster);
    fake_inject(fake, packet, bytes, fake->member[0].address);
}

#define NOBODY FAKE_MEMBERS

static void it_goes_to_the_leader_that_is_named(void **state)
{
    struct fake *fake = *state;
    struct heard heard;
    drain(fake, &heard);
    const struct wire_admin first = fake->admin;
    assert_int_equal(first.verb, WIRE_VERB_DRAIN);
    assert_int_equal(first.id, 11);
    assert_int_equal(first.first, 1);
    assert_int_equal(first.cluster, FAKE_CLUSTER);
    assert_int_not_equal(first.request, 0);
    assert_true(fake->admin_bytes >= WIRE_PACKET_MIN + sizeof(struct wire_answer));
    answer(fake, first.request, TORC_STATUS_WRONG_NODE, 2);
    fake_step(fake);
    assert_int_equal(fake->admins, 2);
    assert_int_equal(fake->admin_to.port, fake->member[2].address.port);
    assert_int_equal(fake->admin.request, first.request);
    answer(fake, first.request, TORC_STATUS_OK, NOBODY);
    fake_step(fake);
    assert_int_equal(heard.count, 1);
    assert_true(heard.answer);
    assert_int_equal(heard.status, TORC_STATUS_OK);
    assert_string_equal(heard.what.text, "because");
    fake_run(fake, 1000 * MS, 0);
    assert_int_equal(fake->admins, 2);
}

static void silence_is_asked_again_elsewhere(void **state)
{
    struct fake *fake = *state;
    struct heard heard;
    bool asked[FAKE_MEMBERS] = {0};
    drain(fake, &heard);
    const uint64_t request = fake->admin.request;
    for (uint32_t i = 0; i < 40 && heard.count == 0; i++) {
        for (uint32_t member = 0; member < FAKE_MEMBERS; member++)
            asked[member] |= fake->admin_to.port == fake->member[member].address.port;
        fake_run(fake, 24 * MS, 0);
        assert_int_equal(fake->admin.request, request);
    }
    assert_in_range(fake->admins, 4, 6);
    assert_true(asked[0] + asked[1] + asked[2] >= 2);
    fake_run(fake, 100 * MS, 0);
    assert_int_equal(heard.count, 1);
    assert_int_equal(heard.status, TORC_STATUS_TIMED_OUT);
    assert_false(heard.answer);
}

static void no_leader_is_said_at_the_deadline(void **state)
{
    struct fake *fake = *state;
    struct heard heard;
    drain(fake, &heard);
    for (uint32_t i = 0; i < 110 && heard.count == 0; i++) {
        answer(fake, fake->admin.request, TORC_STATUS_NOT_READY, NOBODY);
        fake_run(fake, 10 * MS, 0);
    }
    assert_int_equal(heard.count, 1);
    assert_int_equal(heard.status, TORC_STATUS_NOT_READY);
    assert_in_range(fake->admins, 20, 60);
}

static void two_that_name_each_other_are_no_storm(void **state)
{
    struct fake *fake = *state;
    struct heard heard;
    drain(fake, &heard);
    for (uint32_t i = 0; i < 1000; i++) {
        const bool second = fake->admin_to.port == fake->member[1].address.port;
        answer(fake, fake->admin.request, TORC_STATUS_WRONG_NODE, second ? 0 : 1);
        fake->now_ns += MS / 10;
        fake_step(fake);
    }
    assert_in_range(fake->admins, 5, 30); /* of a thousand answers in 100 ms */
}

static void answers_to_others_are_dropped(void **state)
{
    struct fake *fake = *state;
    struct heard heard;
    drain(fake, &heard);
    answer(fake, fake->admin.request + 1, TORC_STATUS_OK, NOBODY);
    fake_step(fake);
    assert_int_equal(heard.count, 0);
    answer(fake, fake->admin.request, TORC_STATUS_MISMATCH, NOBODY);
    answer(fake, fake->admin.request, TORC_STATUS_OK, NOBODY);
    fake_step(fake);
    assert_int_equal(heard.count, 1);
    assert_int_equal(heard.status, TORC_STATUS_MISMATCH);
    assert_int_equal(client_core_counters(fake->core)->drop_unasked, 2);
}

static void one_at_a_time_and_ended_by_stopping(void **state)
{
    struct fake *fake = *state;
    struct heard heard;
    drain(fake, &heard);
    assert_int_equal(client_core_admin(fake->core, &fake->admin, 0, done, &heard), -TORC_EAGAIN);
    client_core_stop(fake->core);
    assert_int_equal(heard.count, 1);
    assert_int_equal(heard.status, TORC_STATUS_STOPPED);
    assert_int_equal(client_core_admin(fake->core, &fake->admin, 0, done, &heard), -TORC_ESTOPPED);
}

TEST_GROUP(client_admin)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(it_goes_to_the_leader_that_is_named, setup, teardown),
        cmocka_unit_test_setup_teardown(silence_is_asked_again_elsewhere, setup, teardown),
        cmocka_unit_test_setup_teardown(no_leader_is_said_at_the_deadline, setup, teardown),
        cmocka_unit_test_setup_teardown(two_that_name_each_other_are_no_storm, setup, teardown),
        cmocka_unit_test_setup_teardown(answers_to_others_are_dropped, setup, teardown),
        cmocka_unit_test_setup_teardown(one_at_a_time_and_ended_by_stopping, setup, teardown),
    };
    return GROUP_RUN(tests);
}
