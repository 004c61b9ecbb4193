/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/raft/message.h"

#include <assert.h>
#include <string.h>

#include "engine/base/assert.h"

#define PACKED __attribute__((packed))

/* All little-endian, at any alignment; whatever is reserved is 0. */
struct PACKED wire_head {
    uint8_t type;
    uint8_t flags;
    uint16_t bytes; /* of the message, unpadded */
    uint32_t reserved;
    uint64_t term;
};
static_assert(sizeof(struct wire_head) == 16, "head");

#define FLAG_PRE      1u
#define FLAG_TRANSFER 2u /* of VOTE */
#define FLAG_GRANTED  2u /* of VOTE_RESULT */
#define FLAG_REFUSED  1u /* of APPEND_RESULT */

struct PACKED wire_vote {
    struct wire_head head;
    uint64_t last_index;
    uint64_t last_term;
};

struct PACKED wire_vote_result {
    struct wire_head head;
    uint64_t asked_term;
};

struct PACKED wire_append {
    struct wire_head head;
    uint64_t previous_index;
    uint64_t previous_term;
    uint64_t commit;
    uint64_t round;
    uint32_t count;
    uint32_t reserved;
};

/* Followed by its bytes, not padded. */
struct PACKED wire_append_entry {
    uint64_t term;
    uint16_t bytes;
    uint8_t kind;
    uint8_t reserved;
};

struct PACKED wire_append_result {
    struct wire_head head;
    uint64_t round;
    uint64_t durable;
    uint64_t received;
    uint64_t received_term;
    uint64_t previous_index;
};

struct PACKED wire_image {
    uint64_t index;
    uint64_t term;
    uint64_t bytes;
    uint32_t crc;
    uint32_t reserved;
};

/* Followed by its bytes. */
struct PACKED wire_piece {
    struct wire_head head;
    struct wire_image image;
    uint64_t round;
    uint32_t number;
    uint32_t bytes;
};

struct PACKED wire_piece_result {
    struct wire_head head;
    struct wire_image image;
    uint64_t round;
    uint64_t beyond;
    uint32_t base;
    uint32_t reserved;
};

static_assert(sizeof(struct wire_append) == RAFT_APPEND_BYTES, "append");
static_assert(sizeof(struct wire_append_entry) == 12, "entry");
/* One entry of the largest size, and a whole piece, fit. */
static_assert(
    sizeof(struct wire_append) + sizeof(struct wire_append_entry) + RAFT_ENTRY_BYTES_MAX <=
        RAFT_MESSAGE_BYTES_MAX,
    "an entry a message");
static_assert(sizeof(struct wire_piece) + RAFT_PIECE_BYTES <= RAFT_MESSAGE_BYTES_MAX, "piece");
static_assert(RAFT_MESSAGE_BYTES_MAX % 8 == 0, "padding");

union wire_message {
    struct wire_head head;
    struct wire_vote vote;
    struct wire_vote_result vote_result;
    struct wire_append append;
    struct wire_append_result append_result;
    struct wire_piece piece;
    struct wire_piece_result piece_result;
};

/* By type: the length of the fixed part, and the flags that may be set. */
static const struct {
    uint8_t bytes;
    uint8_t flags;
} layouts[] = {
    [RAFT_VOTE] = {sizeof(struct wire_vote), FLAG_PRE | FLAG_TRANSFER},
    [RAFT_VOTE_RESULT] = {sizeof(struct wire_vote_result), FLAG_PRE | FLAG_GRANTED},
    [RAFT_APPEND] = {sizeof(struct wire_append), 0},
    [RAFT_APPEND_RESULT] = {sizeof(struct wire_append_result), FLAG_REFUSED},
    [RAFT_PIECE] = {sizeof(struct wire_piece), 0},
    [RAFT_PIECE_RESULT] = {sizeof(struct wire_piece_result), 0},
    [RAFT_TIMEOUT_NOW] = {sizeof(struct wire_head), 0},
};

static uint32_t padded(uint32_t bytes)
{
    return (bytes + 7u) & ~7u;
}

/* ---- writing ---- */

/* Writes the entries behind the fixed part of an append. Returns the length of the message. */
static uint32_t encode_entries(const struct raft_append *append, uint8_t *out)
{
    uint32_t bytes = sizeof(struct wire_append);
    TORC_ASSERT(append->count <= RAFT_BATCH_MAX);
    for (uint32_t i = 0; i < append->count; i++) {
        const struct raft_entry *entry = &append->entries[i];
        const struct wire_append_entry wire = {
            .term = entry->term, .bytes = (uint16_t)entry->bytes, .kind = entry->kind};
        TORC_ASSERT(entry->bytes <= RAFT_ENTRY_BYTES_MAX);
        TORC_ASSERT(bytes + raft_append_entry_bytes(entry->bytes) <= RAFT_MESSAGE_BYTES_MAX);
        memcpy(out + bytes, &wire, sizeof wire);
        if (entry->bytes > 0)
            memcpy(out + bytes + sizeof wire, entry->data, entry->bytes);
        bytes += raft_append_entry_bytes(entry->bytes);
    }
    return bytes;
}

static struct wire_image encode_image(const struct raft_image *image)
{
    return (struct wire_image){
        .index = image->index, .term = image->term, .bytes = image->bytes, .crc = image->crc};
}

uint32_t raft_message_encode(const struct raft_message *message, uint8_t *out)
{
    TORC_ASSERT(message->type >= RAFT_VOTE && message->type <= RAFT_TIMEOUT_NOW);
    union wire_message wire = {.head = {0}};
    uint32_t bytes = layouts[message->type].bytes;
    switch ((enum raft_message_type)message->type) {
    case RAFT_VOTE: {
        const struct raft_vote *vote = &message->vote;
        wire.vote = (struct wire_vote){
            .head.flags = (vote->pre ? FLAG_PRE : 0) | (vote->transfer ? FLAG_TRANSFER : 0),
            .last_index = vote->last_index,
            .last_term = vote->last_term};
        break;
    }
    case RAFT_VOTE_RESULT: {
        const struct raft_vote_result *result = &message->vote_result;
        wire.vote_result = (struct wire_vote_result){
            .head.flags = (result->pre ? FLAG_PRE : 0) | (result->granted ? FLAG_GRANTED : 0),
            .asked_term = result->asked_term};
        break;
    }
    case RAFT_APPEND: {
        const struct raft_append *append = &message->append;
        wire.append = (struct wire_append){.previous_index = append->previous_index,
            .previous_term = append->previous_term,
            .commit = append->commit,
            .round = append->round,
            .count = append->count};
        bytes = encode_entries(append, out);
        break;
    }
    case RAFT_APPEND_RESULT: {
        const struct raft_append_result *result = &message->append_result;
        wire.append_result =
            (struct wire_append_result){.head.flags = result->refused ? FLAG_REFUSED : 0,
                .round = result->round,
                .durable = result->durable,
                .received = result->received,
                .received_term = result->refused ? result->received_term : 0,
                .previous_index = result->refused ? result->previous_index : 0};
        break;
    }
    case RAFT_PIECE: {
        const struct raft_piece *piece = &message->piece;
        TORC_ASSERT(piece->bytes > 0 && piece->bytes <= RAFT_PIECE_BYTES);
        wire.piece = (struct wire_piece){.image = encode_image(&piece->image),
            .round = piece->round,
            .number = piece->number,
            .bytes = piece->bytes};
        memcpy(out + bytes, piece->data, piece->bytes);
        bytes += piece->bytes;
        break;
    }
    case RAFT_PIECE_RESULT: {
        const struct raft_piece_result *result = &message->piece_result;
        wire.piece_result = (struct wire_piece_result){.image = encode_image(&result->image),
            .round = result->round,
            .beyond = result->beyond,
            .base = result->base};
        break;
    }
    case RAFT_TIMEOUT_NOW:
        break;
    }
    wire.head.type = message->type;
    wire.head.bytes = (uint16_t)bytes;
    wire.head.term = message->term;
    memcpy(out, &wire, layouts[message->type].bytes);
    memset(out + bytes, 0, padded(bytes) - bytes);
    return padded(bytes);
}

/* ---- reading ---- */

/* The entries are the `bytes` at `data`. Their terms never fall, and never exceed the leader's. */
static bool decode_append(
    struct raft_append *append, const struct wire_append *wire, const uint8_t *data, size_t bytes)
{
    if (wire->count > RAFT_BATCH_MAX || wire->reserved != 0 || wire->head.term == 0 ||
        wire->previous_index > RAFT_INDEX_MAX || wire->previous_term > wire->head.term ||
        (wire->previous_index == 0) != (wire->previous_term == 0))
        return false;
    append->previous_index = wire->previous_index;
    append->previous_term = wire->previous_term;
    append->commit = wire->commit;
    append->round = wire->round;
    append->count = wire->count;
    uint64_t term = wire->previous_term;
    for (uint32_t i = 0; i < append->count; i++) {
        struct wire_append_entry entry;
        if (bytes < sizeof entry)
            return false;
        memcpy(&entry, data, sizeof entry);
        if (entry.bytes > RAFT_ENTRY_BYTES_MAX || entry.bytes > bytes - sizeof entry ||
            entry.kind < RAFT_NOOP || entry.kind > RAFT_CHANGE || entry.reserved != 0 ||
            entry.term == 0 || entry.term < term || entry.term > wire->head.term)
            return false;
        append->entries[i] = (struct raft_entry){.index = append->previous_index + 1 + i,
            .term = entry.term,
            .data = data + sizeof entry,
            .bytes = entry.bytes,
            .kind = entry.kind};
        term = entry.term;
        data += sizeof entry + entry.bytes;
        bytes -= sizeof entry + entry.bytes;
    }
    return bytes == 0;
}

static bool decode_image(struct raft_image *image, const struct wire_image *wire, uint64_t term)
{
    *image = (struct raft_image){
        .index = wire->index, .term = wire->term, .bytes = wire->bytes, .crc = wire->crc};
    return wire->index > 0 && wire->index <= RAFT_INDEX_MAX && wire->term > 0 &&
           wire->term <= term && wire->bytes > 0 && wire->bytes <= RAFT_IMAGE_BYTES_MAX &&
           wire->reserved == 0;
}

/* `wire` is the fixed part, and `rest` what follows it. */
static bool decode_body(struct raft_message *message, const union wire_message *wire,
    const uint8_t *rest, size_t rest_bytes)
{
    const uint8_t flags = wire->head.flags;
    if (rest_bytes != 0 && message->type != RAFT_APPEND && message->type != RAFT_PIECE)
        return false;
    switch ((enum raft_message_type)message->type) {
    case RAFT_VOTE:
        message->vote = (struct raft_vote){.last_index = wire->vote.last_index,
            .last_term = wire->vote.last_term,
            .pre = (flags & FLAG_PRE) != 0,
            .transfer = (flags & FLAG_TRANSFER) != 0};
        return message->term > 0;
    case RAFT_VOTE_RESULT:
        message->vote_result = (struct raft_vote_result){.asked_term = wire->vote_result.asked_term,
            .pre = (flags & FLAG_PRE) != 0,
            .granted = (flags & FLAG_GRANTED) != 0};
        return true;
    case RAFT_APPEND:
        return decode_append(&message->append, &wire->append, rest, rest_bytes);
    case RAFT_APPEND_RESULT: {
        struct raft_append_result *result = &message->append_result;
        *result = (struct raft_append_result){.round = wire->append_result.round,
            .durable = wire->append_result.durable,
            .received = wire->append_result.received,
            .received_term = wire->append_result.received_term,
            .previous_index = wire->append_result.previous_index,
            .refused = (flags & FLAG_REFUSED) != 0};
        return result->refused || (result->durable <= result->received &&
                                      result->received_term == 0 && result->previous_index == 0);
    }
    case RAFT_PIECE: {
        struct raft_piece *piece = &message->piece;
        *piece = (struct raft_piece){.round = wire->piece.round,
            .number = wire->piece.number,
            .bytes = wire->piece.bytes,
            .data = rest};
        return decode_image(&piece->image, &wire->piece.image, message->term) &&
               piece->number < raft_image_pieces(&piece->image) && piece->bytes == rest_bytes &&
               piece->bytes == raft_image_piece_bytes(&piece->image, piece->number);
    }
    case RAFT_PIECE_RESULT: {
        struct raft_piece_result *result = &message->piece_result;
        *result = (struct raft_piece_result){.round = wire->piece_result.round,
            .base = wire->piece_result.base,
            .beyond = wire->piece_result.beyond};
        return decode_image(&result->image, &wire->piece_result.image, message->term) &&
               wire->piece_result.reserved == 0 &&
               result->base <= raft_image_pieces(&result->image);
    }
    case RAFT_TIMEOUT_NOW:
        break;
    }
    return true;
}

bool raft_message_decode(
    struct raft_message *message, uint32_t peer, const uint8_t *data, size_t bytes)
{
    struct wire_head head;
    union wire_message wire;
    if (bytes < sizeof head || bytes > RAFT_MESSAGE_BYTES_MAX || peer == 0)
        return false;
    memcpy(&head, data, sizeof head);
    if (head.type < RAFT_VOTE || head.type > RAFT_TIMEOUT_NOW || head.reserved != 0 ||
        padded(head.bytes) != bytes || head.term > RAFT_TERM_MAX)
        return false;
    const size_t fixed = layouts[head.type].bytes;
    if (head.bytes < fixed || (head.flags & ~layouts[head.type].flags) != 0)
        return false;
    for (size_t i = head.bytes; i < bytes; i++) {
        if (data[i] != 0)
            return false;
    }
    memcpy(&wire, data, fixed);
    message->peer = peer;
    message->type = head.type;
    message->term = head.term;
    return decode_body(message, &wire, data + fixed, head.bytes - fixed);
}
