/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Many commands at a time: their keys are loaded together, and most puts then need no lookup.
 */

#include "engine/store/kv/kv_ahead.h"
#include "engine/store/kv/kv_frozen.h"
#include "engine/store/kv/kv_in_place.h"

/* Starts loading the bucket's first item with the key's tag. False: the search goes on in the next
 * bucket, which is on its way. */
static inline __attribute__((always_inline)) bool kv_bucket_ahead(const struct kv_store *kv,
    uint64_t hash, const struct kv_bucket **bucket, struct kv_item **item)
{
    const uint32_t match = kv_bucket_match(*bucket, kv_tag(hash));
    if (TORC_UNLIKELY(match == 0)) {
        *item = NULL;
        *bucket = kv_bucket_next(kv, *bucket);
        __builtin_prefetch(*bucket, 1);
        return *bucket == NULL;
    }
    *item = kv_bucket_item(kv, *bucket, __builtin_ctz(match));
    __builtin_prefetch(*item, 1);
    __builtin_prefetch((const uint8_t *)*item + 64, 1);
    return true;
}

/* The home buckets are on their way. Overflow buckets are loaded together, too, in rounds. */
static inline void kv_items_ahead(const struct kv_store *kv, const struct torc_ahead *key,
    size_t count, const struct kv_bucket **bucket, struct kv_item **item)
{
    static_assert(TORC_AHEAD_MOST <= 32, "a bit for each key");
    uint32_t later = 0;
    for (size_t i = 0; i < count; i++)
        if (TORC_UNLIKELY(!kv_bucket_ahead(kv, key[i].hash, &bucket[i], &item[i])))
            later |= 1u << i;
    while (later != 0)
        for (uint32_t rest = later; rest != 0; rest &= rest - 1) {
            const int i = __builtin_ctz(rest);
            later ^= (uint32_t)kv_bucket_ahead(kv, key[i].hash, &bucket[i], &item[i]) << i;
        }
}

/* The common paths keep no old value for a snapshot, and report nothing. */
static inline bool kv_needs_apply(const struct kv_store *kv, uint32_t vnode)
{
    return kv->vnode[vnode].frozen != 0 || kv->observers[vnode] != 0;
}

static __attribute__((noinline)) void kv_keys_ahead_special(
    const struct kv_store *kv, const struct torc_ahead *key, size_t count, struct kv_item **item)
{
    const struct kv_bucket *home[TORC_AHEAD_MOST];
    for (size_t i = 0; i < count; i++) {
        home[i] = kv_home(kv, key[i].vnode, key[i].hash);
        __builtin_prefetch(home[i], 1);
    }
    kv_frozen_prefetch(kv, key, (uint32_t)count);
    kv_items_ahead(kv, key, count, home, item);
    for (size_t i = 0; i < count; i++)
        if (kv_needs_apply(kv, key[i].vnode))
            item[i] = NULL;
}

inline __attribute__((always_inline)) void kv_keys_ahead(
    const struct kv_store *kv, const struct torc_ahead *key, size_t count, struct kv_item **item)
{
    TORC_ASSERT(count <= TORC_AHEAD_MOST);
    if (TORC_UNLIKELY(kv->special != 0)) {
        kv_keys_ahead_special(kv, key, count, item);
        return;
    }
    const struct kv_bucket *home[TORC_AHEAD_MOST];
#pragma GCC unroll 2
    for (size_t i = 0; i < count; i++) {
        home[i] = kv_home_plain(kv, key[i].vnode, key[i].hash);
        __builtin_prefetch(home[i], 1);
    }
    kv_items_ahead(kv, key, count, home, item);
}

const struct kv_bucket *kv_ahead_home(const struct kv_store *kv, uint32_t vnode, uint64_t hash)
{
    const struct kv_bucket *home = kv_home(kv, vnode, hash);
    __builtin_prefetch(home);
    return home;
}

const struct kv_bucket *kv_ahead_item(
    const struct kv_store *kv, const struct kv_bucket *bucket, uint64_t hash)
{
    struct kv_item *item;
    return kv_bucket_ahead(kv, hash, &bucket, &item) ? NULL : bucket;
}

void kv_prefetch(struct torc_service *service, const struct torc_ahead *ahead, uint32_t count)
{
    struct kv_item *unused[TORC_AHEAD_MOST];
    kv_keys_ahead(kv_of(service), ahead, count, unused);
}

void kv_puts_begin(const struct kv_store *kv, const struct torc_ahead *key,
    struct kv_item *const *item, size_t count)
{
    for (size_t i = 0; i < count && kv->expiring_vnodes != 0; i++)
        __builtin_prefetch(&kv->due[kv_home(kv, key[i].vnode, key[i].hash) - kv->home], 1);
    for (size_t i = 0; i < count; i++)
        if (item[i] != NULL && TORC_UNLIKELY(item[i]->value_bytes > KV_SMALL_BYTES))
            kv_item_ahead(item[i]);
}

bool kv_has_expiries(const struct kv_store *kv)
{
    return kv->expiring_vnodes != 0;
}

bool kv_takes_remains(struct kv_store *kv)
{
    if (TORC_LIKELY(!kv->has_new_remains))
        return false;
    kv->has_new_remains = false;
    return true;
}

bool kv_may_be_due(const struct kv_store *kv, uint32_t vnode, uint64_t time_ms)
{
    return time_ms >= kv->due_floor[vnode];
}

/* True for the string of a put's key, if it is not held and both have an expiry or neither. */
static inline bool kv_is_put_over(const struct kv_item *item, const struct torc_command *command)
{
    return command->operation == KV_PUT && item->key_bytes == kv_command_key_bytes(command) &&
           item->bucket == command->bucket &&
           kv_key_same(
               item->bytes + kv_command_expiry_bytes(command), command->key, command->key_bytes);
}

inline __attribute__((always_inline)) bool kv_put_at(struct kv_store *kv, struct kv_item *item,
    const struct torc_command *command, struct torc_answer *answer)
{
    if (TORC_UNLIKELY(command->flags != 0 || item == NULL ||
                      command->key_bytes > TORC_KEY_BYTES_MAX ||
                      item->value_bytes != command->value_bytes || !kv_is_put_over(item, command)))
        return false;
    kv_item_overwrite(kv, item, command);
    kv_answer(answer, TORC_STATUS_OK, command->sequence);
    return true;
}

/* True if a put makes its key no earlier in the order of expiry. */
static inline bool kv_is_no_earlier(const struct torc_command *command, struct kv_due old)
{
    return TORC_LIKELY(command->expiry_ms >= old.expiry && command->sequence >= old.serial);
}

/* Call it after such a put. */
static inline void kv_due_postponed(
    struct kv_store *kv, const struct kv_bucket *home, struct kv_due old)
{
    if (kv->due[home - kv->home].serial == old.serial)
        kv_due_look_later(kv, home);
}

inline __attribute__((always_inline)) bool kv_renew_at(struct kv_store *kv, uint32_t vnode,
    struct kv_item *item, const struct torc_command *command, struct torc_answer *answer)
{
    if (TORC_UNLIKELY(command->flags != TORC_COMMAND_EXPIRES || item == NULL ||
                      command->key_bytes > TORC_KEY_BYTES_MAX ||
                      item->value_bytes != command->value_bytes || !kv_is_put_over(item, command)))
        return false;
    const struct kv_due old = {.expiry = kv_item_expiry(item), .serial = item->serial};
    if (!kv_is_no_earlier(command, old))
        return false;
    kv_item_overwrite(kv, item, command);
    kv_due_postponed(kv, kv_home(kv, vnode, command->hash), old);
    kv_answer(answer, TORC_STATUS_OK, command->sequence);
    return true;
}

/* Adds a key, if the quota has room. */
static __attribute__((noinline, flatten)) bool kv_add_key(
    struct kv_store *kv, uint32_t vnode, const struct torc_command *restrict put)
{
    if (put->value_bytes > TORC_VALUE_BYTES_MAX || !kv_quota(kv, vnode, 0, kv_command_bytes(put)))
        return false;
    kv_puts_end(kv); /* the index may grow */
    kv_string_add(kv, vnode, put);
    return true;
}

/* No item has the key's tag, so the key has no hold either. Passes a copy on, so that the caller's
 * command can stay in registers. */
static inline __attribute__((always_inline)) bool kv_put_new(struct kv_store *kv, uint32_t vnode,
    const struct torc_command *command, struct torc_answer *answer)
{
    struct torc_command put; /* field by field: an item needs no others */
    put.flags = command->flags;
    put.bucket = command->bucket;
    put.key_bytes = command->key_bytes;
    put.value_bytes = command->value_bytes;
    put.key = command->key;
    put.value = command->value;
    put.hash = command->hash;
    put.sequence = command->sequence;
    put.expiry_ms = kv_command_expires(command) ? command->expiry_ms : 0;
    if (command->operation != KV_PUT || !kv_add_key(kv, vnode, &put))
        return false;
    kv_answer(answer, TORC_STATUS_OK, command->sequence);
    return true;
}

/* Gives *item a value of another length, if the quota has room. */
static inline __attribute__((always_inline)) bool kv_resize(
    struct kv_store *kv, uint32_t vnode, struct kv_item **item, const struct torc_command *command)
{
    if (!kv_quota(kv, vnode, kv_item_size(*item), kv_command_bytes(command)))
        return false;
    *item = kv_item_set(kv, vnode, *item, command);
    return true;
}

/* Compiles that once more for small items, which have no chunks and the same coarse charge. */
static inline __attribute__((always_inline)) bool kv_put_resized(
    struct kv_store *kv, uint32_t vnode, struct kv_item **item, const struct torc_command *command)
{
    if (TORC_LIKELY(command->value_bytes <= KV_SMALL_BYTES &&
                    kv_command_bytes(command) <= KV_SMALL_BYTES &&
                    kv_item_size(*item) - 1 < KV_SMALL_BYTES))
        return kv_resize(kv, vnode, item, command);
    return command->value_bytes <= TORC_VALUE_BYTES_MAX && kv_resize(kv, vnode, item, command);
}

inline __attribute__((always_inline)) bool kv_put_over(struct kv_store *kv, uint32_t vnode,
    const struct torc_command *command, struct torc_answer *answer)
{
    if (TORC_UNLIKELY((command->flags & ~TORC_COMMAND_EXPIRES) != 0 ||
                      command->key_bytes - 1u >= TORC_KEY_BYTES_MAX ||
                      (kv->special != 0 && kv_needs_apply(kv, vnode))))
        return false;
    kv_settle(kv);
    struct kv_bucket *home = kv_home(kv, vnode, command->hash);
    struct kv_slot slot = {.bucket = home};
    uint32_t match;
    while (TORC_UNLIKELY((match = kv_bucket_match(slot.bucket, kv_tag(command->hash))) == 0))
        if ((slot.bucket = kv_bucket_next(kv, slot.bucket)) == NULL)
            return kv_put_new(kv, vnode, command, answer);
    slot.index = (uint32_t)__builtin_ctz(match);
    struct kv_item *item = kv_slot_item(kv, slot);
    if (TORC_UNLIKELY(!kv_is_put_over(item, command)))
        return false;
    const struct kv_due old = {.expiry = kv_item_expiry(item), .serial = item->serial};
    if (item->value_bytes == command->value_bytes)
        kv_item_overwrite(kv, item, command);
    else if (kv_put_resized(kv, vnode, &item, command))
        kv_slot_set(kv, slot, item);
    else
        return false;
    kv_answer(answer, TORC_STATUS_OK, command->sequence);
    if (!kv_command_expires(command))
        return true;
    if (kv_is_no_earlier(command, old))
        kv_due_postponed(kv, home, old);
    else
        kv_due_replaced(kv, vnode, item, command, true, old.serial);
    return true;
}
