/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Restores a vnode from the records of a snapshot, which is a whole state or a delta to an older
 * one. Also clears a vnode.
 *
 * Records come from another node or a disk, and are checked. An item of several records is put
 * together in the heap, and enters the index with its last byte.
 */
#include "engine/store/kv/kv_change.h"
#include "engine/store/kv/kv_frozen.h"
#include "engine/store/kv/kv_mirror.h"
#include "engine/store/kv/tree/kv_elements.h"

/* ---- restore ---- */

static enum kv_kind kv_record_kind(const struct kv_record *record)
{
    return (enum kv_kind)(record->key_bytes >> KV_KIND_SHIFT);
}

static uint64_t kv_record_serial(const struct kv_record *record)
{
    return record->version | (uint64_t)record->index << KV_INDEX_SHIFT;
}

/* True if an item of the record's kind may have its lengths and its expiry. */
static bool kv_record_suits_kind(const struct kv_record *record)
{
    const enum kv_kind kind = kv_record_kind(record);
    const uint32_t key_bytes = record->key_bytes & KV_KEY_BITS, bytes = record->value_bytes;
    const bool expires = (record->key_bytes & KV_EXPIRES) != 0;
    if (key_bytes > TORC_KEY_BYTES_MAX || key_bytes <= kv_suffix_bytes(kind))
        return false;
    switch (kind) {
    case KV_KIND_STRING:
        return bytes <= TORC_VALUE_BYTES_MAX;
    case KV_KIND_COLLECTION:
        return bytes <= KV_ROOT_BYTES && key_bytes <= TORC_LIST_KEY_BYTES_MAX;
    case KV_KIND_PAGE:
        return bytes <= TORC_VALUE_BYTES_MAX && !expires;
    case KV_KIND_REMAINS:
        return bytes <= KV_ROOT_BYTES && expires;
    case KV_KIND_HOLD:
        return bytes >= sizeof(struct kv_hold_head) && bytes <= KV_HOLD_BYTES_MAX && !expires;
    case KV_KIND_COMMIT_RECORD:
        return bytes >= sizeof(struct kv_commit_head) &&
               bytes <= sizeof(struct kv_commit_head) + TORC_VALUE_BYTES_MAX && !expires;
    default:
        return false;
    }
}

static bool kv_record_is_sane(const struct kv_record *record, uint64_t sequence)
{
    if (record->version == 0 || record->version > sequence ||
        record->version != kv_serial_version(record->version) || !kv_record_suits_kind(record))
        return false;
    if (record->from > record->value_bytes || record->bytes > record->value_bytes - record->from)
        return false;
    return record->bytes != 0 || record->value_bytes == 0;
}

/* Adds bytes to the incomplete item. If they complete it, puts it into the index. */
static void kv_restore_fill(
    struct kv_store *kv, uint32_t vnode, const uint8_t *from, uint32_t bytes)
{
    struct kv_restoring *restoring = &kv->restoring[vnode];
    struct kv_item *item = restoring->filling;
    kv_item_fill(kv, item, restoring->filled, from, bytes);
    restoring->filled += bytes;
    if (restoring->filled != kv_item_key_bytes(item) + item->value_bytes)
        return;
    kv_item_enter(kv, vnode, restoring->filling_hash, restoring->filling);
    restoring->filling = NULL;
    if (TORC_UNLIKELY(kv->mirror != NULL))
        kv_mirror_report(kv, vnode, item, TORC_UPDATE_COPIED);
}

/* True if an item of the home bucket has this serial. Snapshots need serials to be unique. */
static bool kv_restore_has(
    const struct kv_store *kv, uint32_t vnode, uint32_t home, uint64_t serial)
{
    struct kv_walk walk = {.vnode = vnode, .home = home};
    for (const struct kv_item *item; (item = kv_walk_next(kv, &walk)) != NULL;)
        if (item->serial == serial)
            return true;
    return false;
}

/* Returns where home bucket `home` of `homes` begins, in the upper 32 bits of spread hashes. */
static uint64_t kv_range_first(uint64_t home, uint32_t homes)
{
    return ((home << 32) + homes - 1) / homes;
}

static bool kv_restore_is_anew(const struct kv_restoring *restoring, uint64_t hash)
{
    const uint64_t spread = hash * TORC_HASH_SPREAD >> 32;
    return spread >= restoring->anew && spread < restoring->anew_end;
}

/* Removes the items of a home bucket that are in the range. `version` is its last removal. */
static void kv_restore_empty(struct kv_store *kv, uint32_t vnode, uint32_t home, uint64_t version)
{
    const struct kv_walk first = {.vnode = vnode, .home = home};
    struct kv_walk walk = first;
    if (version < *kv_removed_at(kv, vnode, home))
        version = *kv_removed_at(kv, vnode, home);
    for (const struct kv_item *item; (item = kv_walk_next(kv, &walk)) != NULL;) {
        const uint64_t hash = kv_item_hash(kv, item);
        if (!kv_restore_is_anew(&kv->restoring[vnode], hash))
            continue;
        if (TORC_UNLIKELY(kv->mirror != NULL))
            kv_mirror_report(kv, vnode, item, TORC_UPDATE_DROPPED);
        kv_item_remove(kv, vnode, item, hash, version);
        walk = first;
    }
    kv_removed_set(kv, vnode, home, version);
}

/* Takes the record of a home bucket that lost keys. The sender's index may have another size, so a
 * delta empties that bucket's range of hashes (rule 7d). The remaining items follow. */
static int kv_restore_removed(
    struct kv_store *kv, uint32_t vnode, const struct kv_record *record, uint64_t sequence)
{
    struct kv_restoring *restoring = &kv->restoring[vnode];
    if (restoring->filling != NULL || record->bytes != 0 || record->index != 0 ||
        record->from >= record->value_bytes || record->version > sequence ||
        (restoring->since != 0 && record->version <= restoring->since))
        return -TORC_EINVAL;
    if (restoring->since != 0) {
        restoring->anew = kv_range_first(record->from, record->value_bytes);
        restoring->anew_end = kv_range_first(record->from + 1, record->value_bytes);
        const uint32_t last = kv_home_of_spread(kv, (restoring->anew_end - 1) << 32);
        for (uint32_t home = kv_home_of_spread(kv, restoring->anew << 32); home <= last; home++)
            kv_restore_empty(kv, vnode, home, record->version);
        return 0;
    }
    if (record->value_bytes != kv->homes)
        return 0; /* removals up to this state count as unknown */
    if (kv_walk_next(kv, &(struct kv_walk){.vnode = vnode, .home = record->from}) != NULL)
        return -TORC_EINVAL;
    kv_restore_empty(kv, vnode, record->from, record->version);
    if (record->from == 0) {
        restoring->has_removals = true;
        kv->vnode[vnode].restored = 0;
    }
    return 0;
}

static int kv_restore_counts(
    struct kv_store *kv, uint32_t vnode, const struct kv_record *record, const uint8_t *body)
{
    struct kv_counts *counts = &kv->hidden[vnode].counts;
    if (kv->restoring[vnode].filling != NULL || record->bytes != sizeof *counts ||
        record->value_bytes != sizeof *counts ||
        (record->version | record->from | record->bucket | record->index) != 0)
        return -TORC_EINVAL;
    memcpy(counts, body, sizeof *counts);
    return 0;
}

/* Removes the older item of a key that a delta brings. Its version may be the same, from a delta
 * that broke off. False if the record contradicts the vnode's state. */
static bool kv_restore_replaces(
    struct kv_store *kv, uint32_t vnode, const struct torc_command *command, enum kv_kind kind)
{
    const uint64_t since = kv->restoring[vnode].since;
    const uint64_t version = kv_serial_version(command->sequence);
    const uint32_t home = kv_home_number(kv, command->hash);
    if (since != 0 && version <= since && !kv_restore_is_anew(&kv->restoring[vnode], command->hash))
        return false; /* the state had it */
    const struct kv_item *older = kv_index_find_kind(kv, vnode, command, kind);
    if (older == NULL)
        return true;
    if (since == 0 || kv_item_version(older) > version)
        return false;
    if (TORC_UNLIKELY(kv->mirror != NULL))
        kv_mirror_report(kv, vnode, older, TORC_UPDATE_DROPPED);
    /* The key comes back at once, so the last removal from its home bucket stays the same. */
    kv_item_remove(kv, vnode, older, command->hash, *kv_removed_at(kv, vnode, home));
    return true;
}

/* Takes the first record of an item. `body` has its expiry, if any, its key, and bytes of its
 * value. */
static int kv_restore_first(
    struct kv_store *kv, uint32_t vnode, const struct kv_record *record, const uint8_t *body)
{
    struct kv_restoring *restoring = &kv->restoring[vnode];
    struct torc_command command = {.key_bytes = record->key_bytes & KV_KEY_BITS,
        .value_bytes = record->value_bytes,
        .sequence = kv_record_serial(record),
        .bucket = record->bucket};
    if ((record->key_bytes & KV_EXPIRES) != 0) {
        command.flags = TORC_COMMAND_EXPIRES;
        memcpy(&command.expiry_ms, body, sizeof command.expiry_ms);
        body += sizeof command.expiry_ms;
        if (command.expiry_ms == 0 ||
            (kv_record_kind(record) == KV_KIND_REMAINS && command.expiry_ms != KV_REMAINS_EXPIRY))
            return -TORC_EINVAL;
    }
    command.key = body;
    command.hash = kv->service.hash(record->bucket, body, command.key_bytes);
    if (restoring->filling != NULL ||
        !kv_restore_replaces(kv, vnode, &command, kv_record_kind(record)) ||
        kv_restore_has(kv, vnode, kv_home_number(kv, command.hash), command.sequence))
        return -TORC_EINVAL;
    if (!kv_quota_restore(kv, vnode, kv_command_bytes(&command)))
        return -TORC_ENOMEM;
    restoring->filling = kv_item_begin(kv, vnode, &command);
    restoring->filling->key_bytes = record->key_bytes;
    restoring->filling_hash = command.hash;
    restoring->filled = command.key_bytes;
    kv_restore_fill(kv, vnode, body + command.key_bytes, record->bytes);
    return 0;
}

/* Another record of the item that lacks its end. */
static int kv_restore_next(
    struct kv_store *kv, uint32_t vnode, const struct kv_record *record, const uint8_t *body)
{
    const struct kv_restoring *restoring = &kv->restoring[vnode];
    if (restoring->filling == NULL)
        return -TORC_EINVAL;
    const struct kv_item *item = restoring->filling;
    if (kv_record_serial(record) != item->serial || record->key_bytes != item->key_bytes ||
        record->value_bytes != item->value_bytes || record->bucket != item->bucket ||
        record->from != restoring->filled - kv_item_key_bytes(item))
        return -TORC_EINVAL;
    kv_restore_fill(kv, vnode, body, record->bytes);
    return 0;
}

/* Frees an item that is not in the index. */
static void kv_discard(struct kv_store *kv, uint32_t vnode, struct kv_item *item)
{
    kv_account(kv, vnode, kv_item_size(item), 0);
    kv_item_destroy(kv, item);
}

void kv_restore_since(struct torc_service *service, uint32_t vnode, uint64_t since)
{
    struct kv_store *kv = kv_of(service);
    struct kv_restoring *restoring = &kv->restoring[vnode];
    restoring->since = since;
    restoring->anew_end = 0;
    if (restoring->filling == NULL)
        return;
    kv_discard(kv, vnode, restoring->filling);
    restoring->filling = NULL;
}

/* Records that begin with `head` bytes of a struct kv_record. */
static int kv_restore_records(struct kv_store *kv, uint32_t vnode, uint64_t sequence,
    const uint8_t *records, uint32_t bytes, uint32_t head)
{
    struct kv_record record = {0};
    int result = kv->vnode[vnode].frozen == 0 ? 0 : -TORC_EINVAL;
    if (kv->restoring[vnode].since == 0 && !kv->restoring[vnode].has_removals)
        kv->vnode[vnode].restored = sequence;
    while (result == 0 && bytes != 0) {
        if (bytes < head)
            return -TORC_EINVAL;
        memcpy(&record, records, head);
        const bool expires = (record.key_bytes & KV_EXPIRES) != 0;
        const bool is_counts = record.key_bytes == KV_KIND_COUNTS << KV_KIND_SHIFT;
        uint32_t body = record.bytes;
        if (record.from == 0)
            body += (record.key_bytes & KV_KEY_BITS) + (expires ? KV_EXPIRY_BYTES : 0);
        if (bytes - head < body || (record.key_bytes > KV_KEY_BITS && head == KV_RECORD_FORMER) ||
            (record.key_bytes != 0 && !is_counts && !kv_record_is_sane(&record, sequence)))
            return -TORC_EINVAL;
        kv_settle(kv);
        if (record.key_bytes == 0)
            result = kv_restore_removed(kv, vnode, &record, sequence);
        else if (is_counts)
            result = kv_restore_counts(kv, vnode, &record, records + head);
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
    struct kv_restoring *restoring = &kv_of(service)->restoring[vnode];
    restoring->since = 0;
    restoring->has_removals = false;
    return restoring->filling == NULL ? 0 : -TORC_EINVAL;
}

/* ---- clear ---- */

/* Frees an item, or goes on to the next home bucket. */
static void kv_clear_next(struct kv_store *kv, uint32_t vnode)
{
    struct kv_restoring *restoring = &kv->restoring[vnode];
    if (restoring->filling != NULL) {
        kv_discard(kv, vnode, restoring->filling);
        restoring->filling = NULL;
        return;
    }
    TORC_ASSERT(restoring->cleared < kv->homes); /* for there are keys */
    struct kv_item *item = kv_index_pop(kv, vnode, restoring->cleared);
    if (item != NULL) {
        if (TORC_UNLIKELY(kv->mirror != NULL))
            kv_mirror_drop(kv, vnode, item);
        kv_tally_out(kv, vnode, item);
        kv_discard(kv, vnode, item);
        return;
    }
    const uint32_t parts =
        kv->expiring[vnode] != 0 ? kv_home_parts(kv, vnode, restoring->cleared) : 0;
    for (uint32_t part = 0; part < parts; part++)
        kv_due_look(kv, kv_home_part(kv, vnode, restoring->cleared, part));
    kv_removed_set(kv, vnode, restoring->cleared, 0);
    restoring->cleared = kv_home_next_since(kv, vnode, restoring->cleared + 1, UINT64_MAX);
}

bool kv_clear(struct torc_service *service, uint32_t vnode, uint32_t budget)
{
    struct kv_store *kv = kv_of(service);
    struct kv_vnode *owner = &kv->vnode[vnode];
    struct kv_restoring *restoring = &kv->restoring[vnode];
    kv_frozen_break(kv, vnode);
    if (kv->mirror != NULL)
        budget = kv_mirror_budget(kv, budget);
    for (; kv_used(owner) != 0 || restoring->cleared < kv->homes; budget--) {
        if (budget == 0)
            return false;
        kv_clear_next(kv, vnode);
    }
    TORC_ASSERT(owner->keys == 0 && kv->hidden[vnode].items == 0);
    kv->hidden[vnode] = (struct kv_hidden){0};
    kv->evictions[vnode].sequence = 0;
    kv_due_clear(kv, vnode);
    kv_segments_clear(kv, vnode);
    restoring->cleared = 0;
    restoring->since = 0;
    restoring->has_removals = false;
    owner->restored = 0;
    return true;
}
