/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Many commands at a time: their keys are loaded together, and most puts then need no lookup.
 */
#include "engine/kv/kv_in_place.h"

/* Starts loading the first item with each key's tag. The home buckets are on their way. */
static inline void kv_items_ahead(const struct kv_store *kv, const struct torc_ahead *key,
    size_t count, const struct kv_bucket *const *home, struct kv_item **item)
{
    for (size_t i = 0; i < count; i++) {
        struct kv_item *found = kv_bucket_guess(kv, home[i], key[i].hash);
        __builtin_prefetch(found, 1);
        __builtin_prefetch((const void *)((uintptr_t)found + 64), 1); /* NULL: none is there */
        item[i] = found;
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
    /* A snapshot may need the old value, and each command frees some keys that have expired. */
    for (size_t i = 0; i < count; i++)
        if ((kv->vnode[key[i].vnode].frozen != 0 && !MUTANT(frozen_put_in_place)) ||
            (kv->expiring[key[i].vnode] != 0 && !MUTANT(expiring_put_in_place)))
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

inline __attribute__((always_inline)) bool kv_put_at(
    struct kv_item *item, const struct torc_command *command, struct torc_answer *answer)
{
    if (TORC_UNLIKELY(!kv_is_in_place(item, command)))
        return false;
    kv_put_in_place(item, command, answer);
    return true;
}
