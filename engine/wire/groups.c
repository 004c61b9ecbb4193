/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/wire/groups.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "engine/base/assert.h"

static void add_bytes(struct wire_record_name *name, const void *data, uint32_t bytes)
{
    memcpy(name->data + name->bytes, data, bytes);
    name->bytes += bytes;
}

static void add_hash(struct wire_record_name *name, const struct torc_bytes *text)
{
    if (text == NULL)
        return;
    const uint64_t hash = XXH3_64bits(text->data, text->bytes);
    add_bytes(name, &hash, WIRE_RECORD_HASH_BYTES);
}

struct wire_record_name wire_record_name(enum wire_record_kind kind, const struct torc_bytes *group,
    const struct torc_bytes *consumer, const uint8_t *id)
{
    const bool is_nested =
        kind == WIRE_RECORD_CONSUMER || kind == WIRE_RECORD_PENDING || kind == WIRE_RECORD_OWNED;
    struct wire_record_name name = {.bytes = TORC_ID_BYTES};
    name.data[name.bytes++] = (uint8_t)(is_nested ? WIRE_RECORD_OF_GROUP : kind);
    add_hash(&name, group);
    if (is_nested)
        name.data[name.bytes++] = (uint8_t)kind;
    add_hash(&name, consumer);
    if (id != NULL)
        add_bytes(&name, id, TORC_ID_BYTES);
    return name;
}

struct wire_record_name wire_record_end(struct wire_record_name prefix)
{
    memset(prefix.data + prefix.bytes, 0xff, sizeof prefix.data - prefix.bytes);
    prefix.bytes = sizeof prefix.data;
    return prefix;
}

struct wire_record_value wire_record_value(const void *head, size_t bytes, struct torc_bytes name)
{
    struct wire_record_value value = {.bytes = (uint32_t)(bytes + name.bytes)};
    TORC_ASSERT(bytes + name.bytes <= sizeof value.data);
    memcpy(value.data, head, bytes);
    if (name.bytes != 0)
        memcpy(value.data + bytes, name.data, name.bytes);
    return value;
}

bool wire_record_take(struct torc_bytes *value, void *head, size_t bytes)
{
    if (value->bytes < bytes) {
        memset(head, 0, bytes);
        return false;
    }
    memcpy(head, value->data, bytes);
    *value = (struct torc_bytes){(const uint8_t *)value->data + bytes, value->bytes - bytes};
    return true;
}

bool wire_group_action_is_sound(const struct torc_action *action)
{
    static const uint8_t lowest[TORC_ID_BYTES];
    if (action->type != TORC_TYPE_STREAM)
        return false;
    switch (action->verb) {
    case TORC_DO_ELEMENT:
    case TORC_DO_SET:
    case TORC_DO_UNSET:
        return wire_is_record(action->type, action->name) &&
               memcmp(action->name.data, lowest, sizeof lowest) == 0;
    case WIRE_DO_REDELIVER:
    case WIRE_DO_ACK:
        return action->value.bytes == TORC_ID_BYTES;
    case WIRE_DO_CLAIM:
        return action->value.bytes == sizeof(struct wire_claim);
    default:
        return true;
    }
}
