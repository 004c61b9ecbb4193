/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Requests and entries outside a packet: as parts put together give them, up to the limits.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "engine/wire/wire.h"
#include "tests/harness/group.h"

/* A signed request in a block of exactly its size; the caller frees it. */
static struct wire_request *make_request(uint8_t operation, uint32_t key, uint32_t value)
{
    const uint32_t length = (uint32_t)sizeof(struct wire_request) + key + value;
    struct wire_request *request = calloc(1, length);
    assert_non_null(request);
    request->length = length;
    if (!WIRE_OP_IS_READ(operation))
        request->session = (struct wire_session){1, 1};
    request->number = operation != WIRE_OP_SESSION_CLOSE;
    request->operation = operation;
    request->key_bytes = (uint16_t)key;
    wire_request_sign(request);
    return request;
}

static enum wire_drop check_of(uint8_t operation, uint32_t key, uint32_t value)
{
    struct wire_request *request = make_request(operation, key, value);
    const enum wire_drop drop = wire_request_check(request, request->length);
    free(request);
    return drop;
}

static void key_and_value_reach_their_limits_and_no_further(void **state)
{
    (void)state;
    assert_int_equal(check_of(WIRE_OP_PUT, 1, 0), WIRE_TAKEN);
    assert_int_equal(check_of(WIRE_OP_PUT, 0, 1), WIRE_DROP_bad_request);
    assert_int_equal(check_of(WIRE_OP_PUT, TORC_KEY_BYTES_MAX, 0), WIRE_TAKEN);
    assert_int_equal(check_of(WIRE_OP_PUT, TORC_KEY_BYTES_MAX + 1, 0), WIRE_DROP_bad_request);
    assert_int_equal(check_of(WIRE_OP_PUT, 1, TORC_VALUE_BYTES_MAX), WIRE_TAKEN);
    assert_int_equal(check_of(WIRE_OP_PUT, 1, TORC_VALUE_BYTES_MAX + 1), WIRE_DROP_bad_request);
    assert_int_equal(check_of(WIRE_OP_PUT, 1024, TORC_VALUE_BYTES_MAX), WIRE_TAKEN);
    assert_int_equal(check_of(WIRE_OP_PUT, 1024, TORC_VALUE_BYTES_MAX + 1), WIRE_DROP_bad_request);
    assert_int_equal(check_of(WIRE_OP_GET, 1024, 0), WIRE_TAKEN);
}

static bool has_body(uint32_t operation)
{
    return operation >= WIRE_OP_HOLD && operation <= WIRE_OP_END;
}

static void operations_of_services_are_not_the_wires_business(void **state)
{
    (void)state;
    for (uint32_t operation = 0; operation <= UINT8_MAX; operation++) {
        const enum wire_drop drop = check_of((uint8_t)operation, 4, 4);
        assert_int_equal(
            drop, operation < 16 && !has_body(operation) ? WIRE_DROP_bad_request : WIRE_TAKEN);
    }
}

static void operations_of_the_engine_have_one_shape(void **state)
{
    (void)state;
    struct wire_request *request = make_request(WIRE_OP_NOOP, 0, 0);
    for (uint8_t operation = 0; operation < 16; operation++) {
        const bool open_or_noop = operation == WIRE_OP_SESSION_OPEN || operation == WIRE_OP_NOOP ||
                                  operation == WIRE_OP_TIME || operation == WIRE_OP_CLOCK;
        const bool kept = operation > WIRE_OP_TIME && !has_body(operation) &&
                          operation != WIRE_OP_LIMITS && operation != WIRE_OP_CLOCK &&
                          operation != WIRE_OP_RAISE && operation != WIRE_OP_DIVIDE &&
                          operation != WIRE_OP_CLEAR; /* which needs a bucket */
        request->operation = operation;
        request->session = (struct wire_session){0, 0};
        request->number = 0;
        wire_request_sign(request);
        assert_int_equal(wire_request_check(request, sizeof *request),
            open_or_noop || kept ? WIRE_TAKEN : WIRE_DROP_bad_request);
        request->session = (struct wire_session){1, UINT16_MAX + 1}; /* and so no account */
        wire_request_sign(request);
        assert_int_equal(wire_request_check(request, sizeof *request),
            operation == WIRE_OP_SESSION_CLOSE || kept ? WIRE_TAKEN : WIRE_DROP_bad_request);
    }
    free(request);
}

static void a_quota_is_neither_0_nor_beyond_its_bits(void **state)
{
    (void)state;
    static const struct {
        uint64_t argument;
        enum wire_drop drop;
    } limits[] = {{0, WIRE_DROP_bad_request}, {1, WIRE_TAKEN}, {WIRE_LIMITS_BLOCKS, WIRE_TAKEN},
        {WIRE_LIMITS_BLOCKS + 1, WIRE_DROP_bad_request}, {UINT64_MAX, WIRE_DROP_bad_request}};
    struct wire_request *request = make_request(WIRE_OP_LIMITS, 0, 0);
    for (unsigned i = 0; i < sizeof limits / sizeof *limits; i++) {
        request->session = (struct wire_session){0, 0};
        request->number = 0;
        request->argument = limits[i].argument;
        wire_request_sign(request);
        assert_int_equal(wire_request_check(request, sizeof *request), limits[i].drop);
        request->number = 1;
        wire_request_sign(request);
        assert_int_equal(wire_request_check(request, sizeof *request), WIRE_DROP_bad_request);
    }
    free(request);
}

static void operations_of_the_engine_have_no_key_and_no_value(void **state)
{
    (void)state;
    struct wire_request *request = make_request(WIRE_OP_SESSION_CLOSE, 0, 0);
    assert_int_equal(wire_request_check(request, request->length), WIRE_TAKEN);
    request->number = 1;
    wire_request_sign(request);
    assert_int_equal(wire_request_check(request, request->length), WIRE_DROP_bad_request);
    request->number = 0;
    request->key_bytes = 1; /* of none */
    wire_request_sign(request);
    assert_int_equal(wire_request_check(request, request->length), WIRE_DROP_bad_request);
    free(request);
    assert_int_equal(check_of(WIRE_OP_SESSION_CLOSE, 0, 1), WIRE_DROP_bad_request);
    assert_int_equal(check_of(WIRE_OP_SESSION_CLOSE, 1, 0), WIRE_DROP_bad_request);
}

static void awaited_numbers_start_at_1(void **state)
{
    (void)state;
    struct wire_request *request = make_request(WIRE_OP_PUT, 1, 0);
    for (request->number = 0; request->number < 4; request->number++)
        for (uint16_t behind = 0; behind < 6; behind++) {
            request->awaited_behind = behind;
            wire_request_sign(request);
            assert_int_equal(wire_request_check(request, request->length),
                behind < request->number ? WIRE_TAKEN : WIRE_DROP_bad_request);
        }
    free(request);
}

static void every_length_but_the_right_one_is_refused(void **state)
{
    (void)state;
    struct wire_request *request = make_request(WIRE_OP_PUT, 5, 7);
    for (size_t bytes = 0; bytes < request->length; bytes++)
        assert_int_equal(wire_request_check(request, bytes), WIRE_DROP_bad_request);
    assert_int_equal(wire_request_check(request, request->length), WIRE_TAKEN);
    assert_int_equal(wire_request_check(request, request->length + 1), WIRE_DROP_bad_request);
    request->length = 47;
    assert_int_equal(wire_request_check(request, 47), WIRE_DROP_bad_request);
    free(request);
}

/* With the longest key, and an expiry. */
static struct wire_entry *make_entry(uint32_t value)
{
    const uint32_t length =
        (uint32_t)sizeof(struct wire_request) + WIRE_EXPIRY_BYTES + 1024 + value;
    struct wire_entry *entry = calloc(1, sizeof *entry - sizeof entry->request + length);
    assert_non_null(entry);
    entry->kind = WIRE_ENTRY_REQUEST;
    entry->epoch = 1;
    entry->sequence = 1;
    entry->request.length = length;
    entry->request.session.epoch = 1;
    entry->request.number = 1;
    entry->request.operation = WIRE_OP_PUT;
    entry->request.flags = WIRE_EXPIRES;
    entry->request.key_bytes = 1024;
    wire_request_sign(&entry->request);
    wire_entry_sign(entry);
    return entry;
}

static void an_entry_reaches_its_limit_and_no_further(void **state)
{
    (void)state;
    struct wire_entry *entry = make_entry(TORC_VALUE_BYTES_MAX);
    assert_int_equal(wire_entry_bytes(entry), WIRE_ENTRY_BYTES_MAX);
    assert_int_equal(wire_entry_check(entry, WIRE_ENTRY_BYTES_MAX), WIRE_TAKEN);
    assert_int_equal(wire_entry_check(entry, WIRE_ENTRY_BYTES_MAX - 1), WIRE_DROP_bad_request);
    ((uint8_t *)entry)[WIRE_ENTRY_BYTES_MAX - 1] ^= 1;
    assert_int_equal(wire_entry_check(entry, WIRE_ENTRY_BYTES_MAX), WIRE_DROP_bad_request_crc);
    free(entry);
    entry = make_entry(TORC_VALUE_BYTES_MAX + 1);
    assert_int_equal(wire_entry_check(entry, WIRE_ENTRY_BYTES_MAX + 1), WIRE_DROP_bad_request);
    free(entry);
}

static void an_entry_shorter_than_its_header_is_refused_unread(void **state)
{
    (void)state;
    for (size_t bytes = 0; bytes < sizeof(struct wire_entry); bytes++) {
        void *entry = calloc(1, bytes + 1);
        assert_non_null(entry);
        assert_int_equal(wire_entry_check(entry, bytes), WIRE_DROP_bad_request);
        free(entry);
    }
}

static void an_entry_carries_no_read(void **state)
{
    (void)state;
    struct wire_entry *entry = make_entry(0);
    entry->request.session.epoch = 0;
    for (uint8_t operation = 120; operation < 136; operation++) {
        entry->request.operation = operation;
        wire_request_sign(&entry->request);
        wire_entry_sign(entry);
        assert_int_equal(wire_entry_check(entry, wire_entry_bytes(entry)),
            operation < 128 ? WIRE_TAKEN : WIRE_DROP_bad_request);
    }
    free(entry);
}

/* The client's CRC stays as the client made it: the head signs it with the rest of the header. */
static void the_head_signs_the_clients_crc(void **state)
{
    (void)state;
    struct wire_entry *entry = make_entry(9);
    const uint32_t by_client = entry->request.crc;
    entry->sequence = 99;
    wire_entry_sign(entry);
    assert_int_equal(entry->request.crc, by_client);
    assert_int_equal(wire_entry_check(entry, wire_entry_bytes(entry)), WIRE_TAKEN);
    ((uint8_t *)(entry + 1))[3] ^= 1;
    wire_request_sign(&entry->request); /* a member that changed the request and signed it anew */
    assert_int_equal(wire_entry_check(entry, wire_entry_bytes(entry)), WIRE_DROP_bad_entry_crc);
    free(entry);
}

TEST_GROUP(wire_request)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(key_and_value_reach_their_limits_and_no_further),
        cmocka_unit_test(operations_of_services_are_not_the_wires_business),
        cmocka_unit_test(operations_of_the_engine_have_one_shape),
        cmocka_unit_test(a_quota_is_neither_0_nor_beyond_its_bits),
        cmocka_unit_test(operations_of_the_engine_have_no_key_and_no_value),
        cmocka_unit_test(awaited_numbers_start_at_1),
        cmocka_unit_test(every_length_but_the_right_one_is_refused),
        cmocka_unit_test(an_entry_reaches_its_limit_and_no_further),
        cmocka_unit_test(an_entry_shorter_than_its_header_is_refused_unread),
        cmocka_unit_test(an_entry_carries_no_read),
        cmocka_unit_test(the_head_signs_the_clients_crc),
    };
    return GROUP_RUN(tests);
}
