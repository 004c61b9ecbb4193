/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Many commands at a time: their keys are loaded together, and most puts then need no lookup.
 */
#include "engine/kv/kv_frozen.h"
#include "engine/kv/kv_in_place.h"

/* Starts loading the first item with each key's tag. The home buckets are on their way. */
static inline void kv_items_ahead(const struct kv_store *kv, const struct torc_ahead *key,
    size_t count, const struct kv_bucket *const *home, struct kv_item **item)
{
    for (const struct torc_ahead *end = key + count; key != end; key++) {
        struct kv_item *found = kv_bucket_guess(kv, *home++, key->hash);
        __builtin_prefetch(found, 1);
        __builtin_prefetch((const void *)((uintptr_t)found + 64), 1); /* NULL: none is there */
        *item++ = found;
    }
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
    for (size_t i = 0; i < count; i++) {
        if (kv->vnode[key[i].vnode].frozen != 0 && !MUTANT(frozen_put_in_place))
            item[i] = NULL; /* a snapshot may need the old value */
        if (kv->observers[key[i].vnode] != 0 && !MUTANT(observed_put_in_place))
            item[i] = NULL; /* kv_put_at reports nothing */
    }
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

void kv_prefetch(struct torc_service *service, const struct torc_ahead *ahead, uint32_t count)
{
    struct kv_item *unused[TORC_AHEAD_MOST];
    kv_keys_ahead(kv_of(service), ahead, count, unused);
}

void kv_blocks_ahead(const struct kv_store *kv, struct kv_item *const *item, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (item[i] != NULL && TORC_UNLIKELY(item[i]->next != 0))
            kv_item_ahead(kv, item[i]);
}

bool kv_has_expiries(const struct kv_store *kv)
{
    return kv->expiring_vnodes != 0 && !MUTANT(expiries_overlooked);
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

/* `item` is the first with the key's tag, or NULL. An empty key fits no item. */
static inline bool kv_is_in_place(const struct kv_item *item, const struct torc_command *command)
{
    if (command->operation != KV_PUT || (command->flags & ~TORC_COMMAND_EXPIRES) != 0 ||
        item == NULL)
        return false;
    if (kv_command_bytes(command) > KV_ITEM_PAYLOAD &&
        (command->key_bytes > KV_SHORT_KEY || command->value_bytes > TORC_VALUE_BYTES_MAX))
        return false;
    return kv_item_fits(item, command) && item->bucket == command->bucket &&
           kv_key_same(item->bytes, command->key, command->key_bytes);
}

inline __attribute__((always_inline)) bool kv_put_at(struct kv_store *kv, uint32_t vnode,
    struct kv_item *item, const struct torc_command *command, struct torc_answer *answer)
{
    if (TORC_UNLIKELY(!kv_is_in_place(item, command)))
        return false;
    const uint64_t serial = item->serial;
    kv_item_overwrite(kv, item, command);
    if (kv_command_expires(command))
        kv_due_replaced(kv, vnode, item, command, kv_command_expires(command), serial);
    kv_answer(answer, TORC_STATUS_OK, command->sequence);
    return true;
}
