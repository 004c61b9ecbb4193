/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Whole states: taken in from another member's records, and dropped. And deltas, which make
 * of an older state the one that was frozen.
 *
 * Records are another node's bytes. An item whose value comes in several is put together where it
 * will stay, and is in the index from its last byte on.
 */
#include "engine/services/kv_store.h"

/* ---- restore ---- */

static bool kv_record_is_sane(const struct kv_record *record, uint64_t sequence)
{
    if (record->version == 0 || record->version > sequence)
        return false;
    if ((record->key_bytes & ~KV_EXPIRES) > TORC_KEY_BYTES_MAX ||
        (record->key_bytes & ~KV_EXPIRES) == 0 || record->value_bytes > TORC_VALUE_BYTES_MAX)
        return false;
    if (record->from > record->value_bytes || record->bytes > record->value_bytes - record->from)
        return false;
    return record->bytes != 0 || record->value_bytes == 0;
}

static void kv_restore_whole(struct kv_store *kv, uint32_t vnode)
{
    struct kv_moving *moving = &kv->moving[vnode];
    const struct kv_item *item = kv_item_at(kv, moving->filling);
    kv_segments_look(kv, vnode);
    kv_index_add(kv, vnode, moving->filling_hash, moving->filling);
    if (kv_item_expires(item) && !MUTANT(due_forgotten))
        kv_due_add(kv, vnode, kv_home(kv, vnode, moving->filling_hash), item);
    kv->vnode[vnode].keys++;
    moving->filling = 0;
}

/* Takes `bytes` more of the item that lacks its end. */
static void kv_restore_fill(
    struct kv_store *kv, uint32_t vnode, const uint8_t *from, uint32_t bytes)
{
    struct kv_moving *moving = &kv->moving[vnode];
    struct kv_item *item = kv_item_at(kv, moving->filling);
    kv_item_fill(kv, item, moving->filled, from, bytes);
    moving->filled += bytes;
    if (moving->filled == kv_item_key_bytes(item) + item->value_bytes)
        kv_restore_whole(kv, vnode);
}

static bool kv_restore_part_has(
    const struct kv_store *kv, const struct kv_bucket *bucket, uint64_t version)
{
    for (; bucket != NULL; bucket = kv_bucket_next(kv, bucket))
        for (uint32_t i = 0; i < KV_BUCKET_SLOTS && bucket->tag[i] != 0; i++)
            if (kv_item_at(kv, bucket->block[i])->version == version)
                return true;
    return false;
}

/* Has an item in this home bucket this version? Snapshots go by that. */
static bool kv_restore_has(
    const struct kv_store *kv, uint32_t vnode, uint32_t home, uint64_t version)
{
    const uint32_t parts = kv_home_parts(kv, vnode, home);
    for (uint32_t part = 0; part < parts; part++)
        if (kv_restore_part_has(kv, kv_home_part(kv, vnode, home, part), version))
            return true;
    return false;
}

static bool kv_restore_is_empty(const struct kv_store *kv, uint32_t vnode, uint32_t home)
{
    const uint32_t parts = kv_home_parts(kv, vnode, home);
    for (uint32_t part = 0; part < parts; part++)
        if (kv_home_part(kv, vnode, home, part)->tag[0] != 0)
            return false;
    return true;
}

/* Gives an item back that is in the index no more. */
static void kv_restore_drop(struct kv_store *kv, uint32_t vnode, uint32_t number)
{
    struct kv_vnode *owner = &kv->vnode[vnode];
    owner->keys--;
    owner->blocks_used -= kv_item_blocks(kv_item_at(kv, number));
    kv_item_destroy(kv, number);
}

/* A home bucket is empty now, and had so many items with an expiry. */
static void kv_restore_ended(struct kv_store *kv, uint32_t vnode, uint32_t home, uint32_t expired)
{
    const uint32_t parts = kv_home_parts(kv, vnode, home);
    for (uint32_t part = 0; part < parts && expired != 0; part++)
        kv_due_look(kv, kv_home_part(kv, vnode, home, part));
    for (; expired != 0; expired--)
        kv_due_drop(kv, vnode, kv_home_part(kv, vnode, home, 0), UINT64_MAX);
}

/* A home bucket lost keys. In a delta its items go: those that there still are will follow. */
static int kv_restore_removed(
    struct kv_store *kv, uint32_t vnode, const struct kv_record *record, uint64_t sequence)
{
    struct kv_moving *moving = &kv->moving[vnode];
    if (moving->filling != 0 || record->bytes != 0 || record->from >= record->value_bytes ||
        record->version > sequence || (moving->since != 0 && record->version <= moving->since))
        return -TORC_EINVAL;
    if (record->value_bytes != kv->homes) /* a log on disk may be older than the configuration */
        return moving->since == 0 ? 0 : -TORC_EINVAL;
    if (moving->since == 0 && !kv_restore_is_empty(kv, vnode, record->from))
        return -TORC_EINVAL;
    uint32_t number, expired = 0;
    while ((number = kv_index_pop(kv, vnode, record->from)) != 0) {
        expired += kv_item_expires(kv_item_at(kv, number));
        kv_restore_drop(kv, vnode, number);
    }
    kv_restore_ended(kv, vnode, record->from, expired);
    *kv_removed_at(kv, vnode, record->from) = record->version;
    moving->anew = 1 + record->from;
    if (moving->since == 0 && record->from == 0) {
        moving->told = true;
        kv->vnode[vnode].restored = 0;
    }
    return 0;
}

/*
 * A delta: is there room in its home bucket for an item of that version? An older one of the same
 * key goes, and nothing else does; the same one may have come with a delta that broke off.
 */
static bool kv_restore_replaces(
    struct kv_store *kv, uint32_t vnode, const struct torc_command *command)
{
    const uint64_t since = kv->moving[vnode].since;
    struct kv_place place;
    if (since != 0 && command->sequence <= since &&
        kv->moving[vnode].anew != 1 + kv_home_number(kv, command->hash))
        return false; /* the state had it */
    const struct kv_item *older = kv_index_find(kv, vnode, command, &place);
    if (older == NULL)
        return true;
    if (since == 0 || older->version > command->sequence)
        return false;
    const uint32_t number = place.bucket->block[place.slot];
    const bool expired = kv_item_expires(older);
    const uint64_t version = older->version;
    struct kv_bucket *home = kv_home(kv, vnode, command->hash);
    kv_index_remove(kv, home, place);
    kv_restore_drop(kv, vnode, number);
    if (expired)
        kv_due_drop(kv, vnode, home, version);
    return true;
}

/* The first record of an item: body is its expiry, if it has one, its key, and a part of its value.
 */
static int kv_restore_first(
    struct kv_store *kv, uint32_t vnode, const struct kv_record *record, const uint8_t *body)
{
    struct kv_moving *moving = &kv->moving[vnode];
    struct torc_command command = {.key_bytes = record->key_bytes & (KV_EXPIRES - 1),
        .value_bytes = record->value_bytes,
        .sequence = record->version,
        .bucket = record->bucket};
    if ((record->key_bytes & KV_EXPIRES) != 0) {
        command.flags = TORC_COMMAND_EXPIRES;
        memcpy(&command.expiry_ms, body, sizeof command.expiry_ms);
        body += sizeof command.expiry_ms;
        if (command.expiry_ms == 0)
            return -TORC_EINVAL;
    }
    command.key = body;
    command.hash = kv->service.hash(record->bucket, body, command.key_bytes);
    if (moving->filling != 0 || !kv_restore_replaces(kv, vnode, &command) ||
        kv_restore_has(kv, vnode, kv_home_number(kv, command.hash), record->version))
        return -TORC_EINVAL;
    const uint32_t blocks = kv_command_blocks(&command);
    if (!kv_quota_restore(kv, &kv->vnode[vnode], blocks))
        return -TORC_ENOMEM;
    moving->filling = kv_item_begin(kv, &command);
    moving->filling_hash = command.hash;
    moving->filled = command.key_bytes;
    kv_restore_fill(kv, vnode, body + command.key_bytes, record->bytes);
    return 0;
}

/* Another record of the item that lacks its end. */
static int kv_restore_next(
    struct kv_store *kv, uint32_t vnode, const struct kv_record *record, const uint8_t *body)
{
    const struct kv_moving *moving = &kv->moving[vnode];
    if (moving->filling == 0)
        return -TORC_EINVAL;
    const struct kv_item *item = kv_item_at(kv, moving->filling);
    if (record->version != item->version || record->key_bytes != item->key_bytes ||
        record->value_bytes != item->value_bytes || record->bucket != item->bucket ||
        record->from != moving->filled - kv_item_key_bytes(item))
        return -TORC_EINVAL;
    kv_restore_fill(kv, vnode, body, record->bytes);
    return 0;
}

void kv_restore_since(struct torc_service *service, uint32_t vnode, uint64_t since)
{
    struct kv_store *kv = kv_of(service);
    struct kv_moving *moving = &kv->moving[vnode];
    moving->since = since;
    moving->anew = 0;
    if (moving->filling == 0)
        return;
    kv->vnode[vnode].blocks_used -= kv_item_blocks(kv_item_at(kv, moving->filling));
    kv_item_destroy(kv, moving->filling);
    moving->filling = 0;
}

/* Records that begin with `head` bytes of a struct kv_record. */
static int kv_restore_records(struct kv_store *kv, uint32_t vnode, uint64_t sequence,
    const uint8_t *records, uint32_t bytes, uint32_t head)
{
    struct kv_record record = {0};
    int result = kv->vnode[vnode].frozen == 0 ? 0 : -TORC_EINVAL;
    if (kv->moving[vnode].since == 0 && !kv->moving[vnode].told)
        kv->vnode[vnode].restored = sequence;
    while (result == 0 && bytes != 0) {
        if (bytes < head)
            return -TORC_EINVAL;
        memcpy(&record, records, head);
        const bool expires = (record.key_bytes & KV_EXPIRES) != 0;
        uint32_t body = record.bytes;
        if (record.from == 0)
            body += (record.key_bytes & ~KV_EXPIRES) + (expires ? KV_EXPIRY_BYTES : 0);
        if (bytes - head < body || record.reserved != 0 || (expires && head == KV_RECORD_FORMER) ||
            (record.key_bytes != 0 && !kv_record_is_sane(&record, sequence)))
            return -TORC_EINVAL;
        if (record.key_bytes == 0)
            result = kv_restore_removed(kv, vnode, &record, sequence);
        else if (record.from == 0)
            result = kv_restore_first(kv, vnode, &record, records + head);
        else
            result = kv_restore_next(kv, vnode, &record, records + head);
        records += head + body;
        bytes -= head + body;
    }
    return result;
}

int kv_restore(struct torc_service *service, uint32_t vnode, uint64_t sequence,
    const uint8_t *records, uint32_t bytes)
{
    return kv_restore_records(
        kv_of(service), vnode, sequence, records, bytes, (uint32_t)sizeof(struct kv_record));
}

int kv_restore_former(struct torc_service *service, uint32_t vnode, uint64_t sequence,
    const uint8_t *records, uint32_t bytes)
{
    return kv_restore_records(kv_of(service), vnode, sequence, records, bytes, KV_RECORD_FORMER);
}

int kv_restore_end(struct torc_service *service, uint32_t vnode)
{
    struct kv_moving *moving = &kv_of(service)->moving[vnode];
    moving->since = 0;
    moving->told = false;
    return moving->filling == 0 ? 0 : -TORC_EINVAL;
}

/* ---- clear ---- */

/* Takes out an item, whose blocks are then to be given back, or goes on to the next home bucket. */
static void kv_clear_next(struct kv_store *kv, uint32_t vnode)
{
    struct kv_moving *moving = &kv->moving[vnode];
    if (moving->filling != 0) {
        moving->dropping = moving->filling;
        moving->filling = 0;
        return;
    }
    TORC_ASSERT(moving->cleared < kv->homes); /* for there are keys */
    moving->dropping = kv_index_pop(kv, vnode, moving->cleared);
    if (moving->dropping != 0) {
        kv->vnode[vnode].keys--;
        return;
    }
    const uint32_t parts = kv->expiring[vnode] != 0 ? kv_home_parts(kv, vnode, moving->cleared) : 0;
    for (uint32_t part = 0; part < parts; part++)
        kv_due_look(kv, kv_home_part(kv, vnode, moving->cleared, part));
    *kv_removed_at(kv, vnode, moving->cleared++) = 0;
}

bool kv_clear(struct torc_service *service, uint32_t vnode, uint32_t budget)
{
    struct kv_store *kv = kv_of(service);
    struct kv_vnode *owner = &kv->vnode[vnode];
    struct kv_moving *moving = &kv->moving[vnode];
    kv_frozen_break(kv, vnode);
    for (; owner->blocks_used != 0 || moving->cleared < kv->homes; budget--) {
        if (budget == 0)
            return false;
        if (moving->dropping == 0) {
            kv_clear_next(kv, vnode);
        } else {
            moving->dropping = kv_chain_shorten(kv, moving->dropping);
            owner->blocks_used--;
        }
    }
    TORC_ASSERT(owner->keys == 0 && moving->dropping == 0);
    kv_due_clear(kv, vnode);
    kv_segments_clear(kv, vnode);
    moving->cleared = 0;
    moving->since = 0;
    moving->told = false;
    owner->restored = 0;
    return true;
}
