/* SPDX-License-Identifier: BSD-3-Clause
 *
 * How the values of Redis are stored as elements of collections. torc-redis and torc import share
 * this layout. It is a stored format.
 *
 *   Type        Name     Value          Value, if the field or member is long
 *   hash        field    value          length of the field, field, value
 *   set         member   empty          member
 *   sorted set  member   score          score, member
 *   list        none     element
 *   stream      id       length and bytes of each field and value in turn
 *   long string index    REDIS_PIECE_BYTES, or the rest
 *
 * A field or member is long if it has TORC_NAME_BYTES_MAX bytes or more. Its name then has exactly
 * that length: its first 104 bytes, and 24 bytes of its SHA-256. Lengths have 4 bytes,
 * little-endian.
 *
 * Context: any thread.
 */
#ifndef COMMON_REDIS_LAYOUT_H
#define COMMON_REDIS_LAYOUT_H

#include <torc/actions.h>

#define REDIS_PREFIX_BYTES 104u

/* A string above TORC_VALUE_BYTES_MAX is long, and has TORC_TYPE_PIECES. */
#define REDIS_PIECE_BYTES      (512u << 10)
#define REDIS_STRING_BYTES_MAX (16u << 20)

/* A field with its value, a member of a set, or a member with its score (torc_score_write). */
struct redis_member {
    struct torc_bytes text, payload;
};

/* The id of a stream's entry. */
struct redis_id {
    uint64_t ms, count;
};

static inline bool redis_is_long(struct torc_bytes text)
{
    return text.bytes >= TORC_NAME_BYTES_MAX;
}

/* Returns the name of a field or member: `text` itself, or bytes in `room` if the text is long. */
struct torc_bytes redis_name(struct torc_bytes text, uint8_t room[TORC_NAME_BYTES_MAX]);

/* Returns how much room redis_value needs; 0 unless the text is long. */
size_t redis_value_room(enum torc_type type, struct redis_member member);

/* Returns the value of a member's element: the payload itself, or bytes in `room`. */
struct torc_bytes redis_value(enum torc_type type, struct redis_member member, uint8_t *room);

/*
 * Reads an element of a hash, set or sorted set. The result points into the element. If another
 * program has written an element that lacks the layout of a long text, its name is the text.
 */
struct redis_member redis_member(enum torc_type type, struct torc_element element);

void redis_id_write(struct redis_id id, uint8_t bytes[TORC_ID_BYTES]);
/* Returns 0-0 unless `name` has TORC_ID_BYTES. */
struct redis_id redis_id_read(struct torc_bytes name);

/* Each field and each value of a stream's entry takes this many bytes more than it has. */
#define REDIS_LENGTH_BYTES 4u

/* Writes a field or value of an entry at `at`, and returns the position behind it. */
uint8_t *redis_entry_add(uint8_t *at, struct torc_bytes text);

/* Takes the first field or value from an entry. False: no whole one is left. */
bool redis_entry_next(struct torc_bytes *entry, struct torc_bytes *text);

#endif
