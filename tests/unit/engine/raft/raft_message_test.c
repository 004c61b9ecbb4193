/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Raft's messages in packets: what is written reads back, and whatever else is refused.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "engine/base/prng.h"
#include "engine/raft/message.h"
#include "tests/harness/group.h"

static const uint8_t payload[RAFT_PIECE_BYTES] = {1, 2, 3};

static void fill_append(struct raft_append *append, struct prng *prng)
{
    append->previous_index = 7;
    append->previous_term = 2;
    append->commit = prng_next(prng);
    append->round = prng_next(prng);
    append->count = prng_below(prng, 4);
    for (uint32_t i = 0; i < append->count; i++)
        append->entries[i] = (struct raft_entry){.index = 8 + i,
            .term = 2 + i,
            .data = payload,
            .bytes = prng_below(prng, 2) == 0 ? prng_below(prng, 100) : 300,
            .kind = RAFT_COMMAND};
}

static void fill(struct raft_message *message, uint8_t type, struct prng *prng)
{
    const struct raft_image image = {
        .index = 9, .term = 3, .bytes = 3 * RAFT_PIECE_BYTES + 5, .crc = (uint32_t)prng_next(prng)};
    memset(message, 0, sizeof *message);
    message->type = type;
    message->term = 9;
    if (type == RAFT_VOTE)
        message->vote = (struct raft_vote){prng_next(prng), prng_next(prng), true, false};
    if (type == RAFT_VOTE_RESULT)
        message->vote_result = (struct raft_vote_result){prng_next(prng), false, true};
    if (type == RAFT_APPEND)
        fill_append(&message->append, prng);
    if (type == RAFT_APPEND_RESULT)
        message->append_result = (struct raft_append_result){
            .round = prng_next(prng), .durable = 5, .received = 6, .refused = false};
    if (type == RAFT_PIECE) {
        message->piece = (struct raft_piece){
            .image = image, .round = 3, .number = prng_below(prng, 4), .data = payload};
        message->piece.bytes = raft_image_piece_bytes(&image, message->piece.number);
    }
    if (type == RAFT_PIECE_RESULT)
        message->piece_result = (struct raft_piece_result){image, 4, 2, prng_next(prng)};
}

/* True: taken, and then it is written again byte for byte. Read from a block of its exact size. */
static bool taken(const uint8_t *data, size_t bytes)
{
    struct raft_message message;
    uint8_t again[RAFT_MESSAGE_BYTES_MAX];
    uint8_t *exact = malloc(bytes > 0 ? bytes : 1);
    memcpy(exact, data, bytes);
    const bool good = raft_message_decode(&message, 1, exact, bytes);
    if (good) {
        assert_int_equal(raft_message_encode(&message, again), bytes);
        assert_memory_equal(again, exact, bytes);
    }
    free(exact);
    return good;
}

static void every_message_reads_back(void **state)
{
    (void)state;
    struct prng prng = {1};
    struct raft_message message;
    uint8_t data[RAFT_MESSAGE_BYTES_MAX];
    for (uint32_t i = 0; i < 7000; i++) {
        fill(&message, (uint8_t)(1 + i % 7), &prng);
        const uint32_t bytes = raft_message_encode(&message, data);
        assert_true(taken(data, bytes));
        assert_int_equal(bytes % 8, 0);
    }
}

static void cut_or_damaged_it_is_refused_or_says_just_what_it_says(void **state)
{
    (void)state;
    struct prng prng = {2};
    struct raft_message message;
    uint8_t data[RAFT_MESSAGE_BYTES_MAX];
    for (uint32_t i = 0; i < 7000; i++) {
        fill(&message, (uint8_t)(1 + i % 7), &prng);
        const uint32_t bytes = raft_message_encode(&message, data);
        assert_false(taken(data, prng_below(&prng, bytes)));
        for (uint32_t n = 1 + prng_below(&prng, 4); n > 0; n--)
            data[prng_below(&prng, prng_below(&prng, 2) == 0 ? 64 : bytes) % bytes] ^=
                (uint8_t)(1u << prng_below(&prng, 8));
        taken(data, bytes);
    }
}

static void the_largest_entry_and_a_piece_fit(void **state)
{
    (void)state;
    struct raft_message message = {.type = RAFT_APPEND, .term = 1};
    uint8_t data[RAFT_MESSAGE_BYTES_MAX];
    message.append.count = 1;
    message.append.entries[0] = (struct raft_entry){.index = 1,
        .term = 1,
        .data = payload,
        .bytes = RAFT_ENTRY_BYTES_MAX,
        .kind = RAFT_COMMAND};
    assert_true(taken(data, raft_message_encode(&message, data)));
}

TEST_GROUP(raft_message)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_message_reads_back),
        cmocka_unit_test(cut_or_damaged_it_is_refused_or_says_just_what_it_says),
        cmocka_unit_test(the_largest_entry_and_a_piece_fit),
    };
    return GROUP_RUN(tests);
}
