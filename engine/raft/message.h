/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The messages of a Raft group, and their bytes: each is the body of one of the caller's frames.
 * Sender and receiver are not in it. The packet names them, and refuses earlier incarnations and
 * other clusters. The transport may lose, repeat and reorder messages.
 *
 *   message   head (16 bytes) | body of its type | for APPEND: entries, each a head and its bytes
 *
 * Context: any; nothing here keeps state.
 */
#ifndef RAFT_MESSAGE_H
#define RAFT_MESSAGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define RAFT_MESSAGE_BYTES_MAX 1376u /* with a frame's head it fits 1,400 bytes of frames */
#define RAFT_APPEND_BYTES_MAX  1152u /* of an append that is sent: it fits an MTU of 1,280 */
#define RAFT_ENTRY_BYTES_MAX   1024u /* payload of one entry */
#define RAFT_BATCH_MAX         32u   /* entries in one message */
#define RAFT_PIECE_BYTES       1024u /* of a snapshot; each piece but the last is this long */

/* Counting never reaches these limits. They keep sums from wrapping. */
#define RAFT_TERM_MAX  (UINT64_MAX / 2)
#define RAFT_INDEX_MAX (UINT64_MAX / 2)

enum raft_entry_kind {
    RAFT_NOOP = 1,    /* the first entry of a leader's term; says nothing */
    RAFT_COMMAND = 2, /* the state machine's */
    RAFT_CHANGE = 3,  /* of the configuration: struct raft_change */
};

enum raft_member_role {
    RAFT_NO_MEMBER = 0,
    RAFT_LEARNER = 1, /* receives the log, is not counted */
    RAFT_VOTER = 2,
};

/*
 * Payload of a RAFT_CHANGE entry: one member's role, before and after, so that a truncation can
 * undo it.
 */
struct __attribute__((packed)) raft_change {
    uint32_t member;
    uint8_t before; /* enum raft_member_role */
    uint8_t after;
    uint16_t reserved; /* 0 */
};

struct raft_entry {
    uint64_t index; /* from 1 */
    uint64_t term;
    const uint8_t *data;
    uint32_t bytes; /* to RAFT_ENTRY_BYTES_MAX */
    uint8_t kind;   /* enum raft_entry_kind */
};

enum raft_message_type {
    RAFT_VOTE = 1,
    RAFT_VOTE_RESULT = 2,
    RAFT_APPEND = 3, /* also the heartbeat */
    RAFT_APPEND_RESULT = 4,
    RAFT_PIECE = 5, /* of a snapshot */
    RAFT_PIECE_RESULT = 6,
    RAFT_TIMEOUT_NOW = 7, /* the leader asks for its succession */
};

/* Asks for a vote, or whether one would be given (pre-vote). */
struct raft_vote {
    uint64_t last_index;
    uint64_t last_term;
    bool pre;
    bool transfer; /* the leader asked for this election, so its followers may vote */
};

struct raft_vote_result {
    uint64_t asked_term; /* the request's term; the message has the voter's */
    bool pre;
    bool granted;
};

struct raft_append {
    uint64_t previous_index;
    uint64_t previous_term;
    uint64_t commit;
    uint64_t round; /* heartbeat round of the leader */
    uint32_t count;
    struct raft_entry entries[RAFT_BATCH_MAX]; /* previous_index + 1 on */
};

/* Accepted: the log equals the leader's up to `received`, and is on disk up to `durable`. Refused:
 * `received` is the last index at which both logs may agree, and `received_term` is its term. */
struct raft_append_result {
    uint64_t round; /* the append's */
    uint64_t durable;
    uint64_t received;
    uint64_t received_term;  /* refused only */
    uint64_t previous_index; /* refused only: the append's */
    bool refused;
};

/* Identifies a snapshot's image, and lets a receiver check that it is complete. */
struct raft_image {
    uint64_t index; /* of the last entry it stands for */
    uint64_t term;  /* of that entry */
    uint64_t bytes;
    uint32_t crc; /* CRC32C of all bytes */
};

#define RAFT_IMAGE_BYTES_MAX (UINT64_C(1) << 30)

static inline uint32_t raft_image_pieces(const struct raft_image *image)
{
    return (uint32_t)((image->bytes + RAFT_PIECE_BYTES - 1) / RAFT_PIECE_BYTES);
}

/* Bytes of a piece, by its number below raft_image_pieces. */
static inline uint32_t raft_image_piece_bytes(const struct raft_image *image, uint32_t number)
{
    const uint64_t left = image->bytes - (uint64_t)number * RAFT_PIECE_BYTES;
    return left < RAFT_PIECE_BYTES ? (uint32_t)left : RAFT_PIECE_BYTES;
}

struct raft_piece {
    struct raft_image image;
    uint64_t round;
    uint32_t number; /* from 0 */
    uint32_t bytes;
    const uint8_t *data;
};

struct raft_piece_result {
    struct raft_image image;
    uint64_t round;
    uint32_t base;   /* pieces 0 .. base - 1 are there */
    uint64_t beyond; /* bit i: so is base + 1 + i */
};

struct raft_message {
    uint32_t peer; /* member id: the receiver of what goes out, the sender of what comes in */
    uint8_t type;  /* enum raft_message_type */
    uint64_t term;
    union {
        struct raft_vote vote;
        struct raft_vote_result vote_result;
        struct raft_append append;
        struct raft_append_result append_result;
        struct raft_piece piece;
        struct raft_piece_result piece_result;
    };
};

/* What the head of an append, and an entry of it, take of RAFT_MESSAGE_BYTES_MAX. */
#define RAFT_APPEND_BYTES 56u
static inline uint32_t raft_append_entry_bytes(uint32_t payload)
{
    return 12u + payload;
}

/* Writes the message to `out` of RAFT_MESSAGE_BYTES_MAX bytes. Returns its length, a multiple of
 * 8. */
uint32_t raft_message_encode(const struct raft_message *message, uint8_t *out);

/*
 * Reads a message of member `peer` from `bytes` bytes at `data`, at any alignment. Returns false,
 * and leaves `message` undefined, for any bytes that raft_message_encode would not have written.
 * The data of entries and pieces point into `data`.
 */
bool raft_message_decode(
    struct raft_message *message, uint32_t peer, const uint8_t *data, size_t bytes);

#endif
