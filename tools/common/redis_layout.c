/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/common/redis_layout.h"

#include <openssl/sha.h>
#include <string.h>

static uint8_t *append(uint8_t *at, struct torc_bytes text)
{
    if (text.bytes != 0)
        memcpy(at, text.data, text.bytes);
    return at + text.bytes;
}

/* ---- hashes, sets and sorted sets ---- */

struct torc_bytes redis_name(struct torc_bytes text, uint8_t room[TORC_NAME_BYTES_MAX])
{
    uint8_t hash[SHA256_DIGEST_LENGTH];
    if (!redis_is_long(text))
        return text;
    SHA256(text.data, text.bytes, hash);
    memcpy(room, text.data, REDIS_PREFIX_BYTES);
    memcpy(room + REDIS_PREFIX_BYTES, hash, TORC_NAME_BYTES_MAX - REDIS_PREFIX_BYTES);
    return (struct torc_bytes){room, TORC_NAME_BYTES_MAX};
}

size_t redis_value_room(enum torc_type type, struct redis_member member)
{
    if (!redis_is_long(member.text))
        return 0;
    return (type == TORC_TYPE_HASH ? REDIS_LENGTH_BYTES : 0) + member.text.bytes +
           member.payload.bytes;
}

struct torc_bytes redis_value(enum torc_type type, struct redis_member member, uint8_t *room)
{
    if (!redis_is_long(member.text))
        return member.payload;
    if (type == TORC_TYPE_HASH)
        append(redis_entry_add(room, member.text), member.payload);
    else
        append(append(room, member.payload), member.text);
    return (struct torc_bytes){room, redis_value_room(type, member)};
}

struct redis_member redis_member(enum torc_type type, struct torc_element element)
{
    struct redis_member as_named = {element.name, element.value};
    struct redis_member as_long = {.payload = element.value};
    const size_t score = type == TORC_TYPE_SORTED ? TORC_SCORE_BYTES : 0;
    if (score != 0 && element.value.bytes > score)
        as_named.payload.bytes = score;
    if (!redis_is_long(element.name) || element.value.bytes < score + TORC_NAME_BYTES_MAX)
        return as_named;
    if (type != TORC_TYPE_HASH) {
        as_long.text = (struct torc_bytes){
            (const uint8_t *)element.value.data + score, element.value.bytes - score};
        as_long.payload.bytes = score;
    } else if (!redis_entry_next(&as_long.payload, &as_long.text)) {
        return as_named;
    }
    const bool fits = redis_is_long(as_long.text) &&
                      memcmp(as_long.text.data, element.name.data, REDIS_PREFIX_BYTES) == 0;
    return fits ? as_long : as_named;
}

/* ---- streams ---- */

void redis_id_write(struct redis_id id, uint8_t bytes[TORC_ID_BYTES])
{
    for (unsigned i = 0; i < 8; i++) {
        bytes[i] = (uint8_t)(id.ms >> (56 - 8 * i));
        bytes[8 + i] = (uint8_t)(id.count >> (56 - 8 * i));
    }
}

struct redis_id redis_id_read(struct torc_bytes name)
{
    const uint8_t *bytes = name.data;
    struct redis_id id = {0};
    for (unsigned i = 0; i < 8 && name.bytes == TORC_ID_BYTES; i++) {
        id.ms = id.ms << 8 | bytes[i];
        id.count = id.count << 8 | bytes[8 + i];
    }
    return id;
}

uint8_t *redis_entry_add(uint8_t *at, struct torc_bytes text)
{
    for (unsigned i = 0; i < REDIS_LENGTH_BYTES; i++)
        *at++ = (uint8_t)(text.bytes >> 8 * i);
    return append(at, text);
}

bool redis_entry_next(struct torc_bytes *entry, struct torc_bytes *text)
{
    const uint8_t *at = entry->data;
    size_t bytes = 0;
    if (entry->bytes < REDIS_LENGTH_BYTES)
        return false;
    for (unsigned i = 0; i < REDIS_LENGTH_BYTES; i++)
        bytes |= (size_t)*at++ << 8 * i;
    if (bytes > entry->bytes - REDIS_LENGTH_BYTES)
        return false;
    *text = (struct torc_bytes){at, bytes};
    *entry = (struct torc_bytes){at + bytes, entry->bytes - REDIS_LENGTH_BYTES - bytes};
    return true;
}
