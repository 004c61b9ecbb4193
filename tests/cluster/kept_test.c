/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What the formats keep for later releases: a client is told by name that this one does not know
 * it, and no log has it.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "tests/harness/forge.h"
#include "tests/harness/group.h"
#include "tests/harness/tale.h"

#define MS TALE_MS

static void writes_that_no_service_knows_are_not_logged(void **unused)
{
    static const struct {
        uint16_t operation;
        uint64_t argument;
        uint16_t status;
    } later[] = {
        {22, 1, TORC_STATUS_NO_SERVICE},
        {100, 0, TORC_STATUS_NO_SERVICE},
        {WIRE_OP_PUT, 7, TORC_STATUS_INVALID},
    };
    (void)unused;
    struct world *world = tale_chain(3);
    char key[16];
    struct hand hand = tale_hand(world, 0, key);
    hand_do(&hand, 0, WIRE_OP_PUT, key, "v", 0);
    const uint64_t entries = WORLD_COUNTER(world, 1, entries_created);
    for (unsigned i = 0; i < sizeof later / sizeof *later; i++) {
        const struct hand_reply reply =
            hand_do(&hand, 0, later[i].operation, key, NULL, later[i].argument);
        assert_true(reply.came);
        assert_int_equal(reply.status, later[i].status);
        assert_int_equal(WORLD_COUNTER(world, 1, entries_created), entries);
    }
    world_destroy(world);
}

static void a_bucket_is_answered_by_name(void **unused)
{
    (void)unused;
    struct world *world = tale_chain(3);
    char key[16];
    struct hand hand = tale_hand(world, 0, key);
    struct forge forge;
    forge_request(&forge, world, 0, 1);
    const uint32_t bytes = (uint32_t)(sizeof(struct wire_request) + strlen(key));
    struct wire_frame *frame =
        forge_frame(&forge, WIRE_FRAME_WRITE, 0, (uint32_t)sizeof *frame + bytes);
    struct wire_request *request = (struct wire_request *)(frame + 1);
    *request = (struct wire_request){.length = bytes,
        .session = hand.session,
        .number = 1,
        .bucket = 5,
        .operation = WIRE_OP_PUT,
        .key_bytes = (uint16_t)strlen(key)};
    memcpy(request + 1, key, strlen(key));
    wire_request_sign(request);
    forge_send(&forge);
    const struct hand_reply reply = hand_wait(&hand, 1, 50 * MS);
    assert_true(reply.came);
    assert_int_equal(reply.status, TORC_STATUS_NO_BUCKET);
    world_destroy(world);
}

/* An entry that is sound, but for one field that must be 0 or below a bound. */
static void entries_with_wrong_fields_are_refused(void **unused)
{
    (void)unused;
    const struct wire_entry sound = {.kind = WIRE_ENTRY_REQUEST,
        .epoch = 1,
        .sequence = 1,
        .request = {.length = sizeof(struct wire_request),
            .session = {1, 1},
            .operation = WIRE_OP_SESSION_CLOSE}};
    struct wire_entry entry[8] = {sound, sound, sound, sound, sound, sound, sound, sound};
    entry[1].hash = 1;
    entry[2].position = 1;
    entry[3].sequence = UINT64_C(1) << 48;
    entry[4].request.argument = 1;
    entry[5].request.number = 1;
    entry[6].request.bucket = 1;
    entry[7].request.operation = WIRE_OP_DIVIDE;
    for (unsigned i = 0; i < 8; i++) {
        wire_request_sign(&entry[i].request);
        wire_entry_sign(&entry[i]);
        assert_int_equal(wire_entry_check(&entry[i], sizeof sound) == WIRE_TAKEN, i == 0);
    }
}

TEST_GROUP(kept)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(writes_that_no_service_knows_are_not_logged),
        cmocka_unit_test(a_bucket_is_answered_by_name),
        cmocka_unit_test(entries_with_wrong_fields_are_refused),
    };
    return GROUP_RUN(tests);
}
