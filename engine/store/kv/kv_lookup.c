/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/store/kv/kv_lookup.h"

#include "engine/store/kv/kv_draft.h"
#include "engine/store/kv/kv_in_place.h"

static inline void answer(const struct kv_item *item, const struct kv_lookup *key)
{
    struct torc_lookup *asked = key->asked;
    if (item == NULL || TORC_UNLIKELY(kv_item_is_over(item, key->time_ms))) {
        asked->status = TORC_STATUS_NOT_FOUND;
        return;
    }
    asked->version = kv_item_version(item);
    asked->value_bytes = item->value_bytes;
    if (TORC_UNLIKELY(!kv_item_is_whole(item))) {
        asked->status = TORC_STATUS_TOO_LARGE;
        return;
    }
    asked->status = TORC_STATUS_OK;
    asked->value = kv_item_key(item) + asked->key_bytes;
}

/* A get has no use for the expiry, and does not pay for it. */
static inline void answer_with_expiry(const struct kv_item *item, const struct kv_lookup *key)
{
    const uint64_t expiry_ms = item != NULL ? kv_item_expiry(item) : 0;
    answer(item, key);
    key->asked->expiry_ms = expiry_ms;
}

/* True if the first item with the key's tag is its string, and is not held; or if there is none. */
static inline bool is_answer(
    const struct kv_item *item, uint16_t bucket, const struct torc_lookup *asked)
{
    return item == NULL ||
           TORC_LIKELY((item->key_bytes & ~KV_EXPIRES) == asked->key_bytes &&
                       item->bucket == bucket && kv_item_is(item, asked->key, asked->key_bytes));
}

/* The first item with the key's tag belongs to another key, is held, or is no string. */
static __attribute__((noinline)) void search(
    const struct kv_store *kv, uint16_t bucket, const struct kv_lookup *key)
{
    const struct torc_command get = {.operation = KV_GET,
        .flags = KV_READS_LOCALLY,
        .key = key->asked->key,
        .key_bytes = key->asked->key_bytes,
        .bucket = bucket,
        .hash = key->hash,
        .time_ms = key->time_ms};
    const struct kv_item *hold = kv_index_find_kind(kv, key->vnode, &get, KV_KIND_HOLD);
    const struct kv_item *item = kv_index_find_kind(kv, key->vnode, &get, KV_KIND_STRING);
    if (hold != NULL && kv_hold_shows(kv, key->vnode, hold, item, &get) != TORC_STATUS_OK)
        item = NULL;
    if (item != NULL && !kv_item_is_over(item, key->time_ms) &&
        kv_item_kind(item) != KV_KIND_STRING)
        key->asked->status = TORC_STATUS_WRONG_TYPE;
    else
        answer_with_expiry(item, key);
}

/* Three passes, so that the cache misses of all keys overlap. */
void kv_lookup(
    const struct kv_store *kv, uint16_t bucket, const struct kv_lookup *key, uint32_t count)
{
    const struct kv_bucket *home[TORC_AHEAD_MOST];
    const struct kv_item *guess[TORC_AHEAD_MOST];
    TORC_ASSERT(count <= TORC_AHEAD_MOST);
    for (size_t i = 0; i < count; i++) {
        home[i] = kv_home(kv, key[i].vnode, key[i].hash);
        __builtin_prefetch(home[i]);
    }
    for (size_t i = 0; i < count; i++) {
        guess[i] = kv_bucket_guess(kv, home[i], key[i].hash);
        __builtin_prefetch(guess[i]);
        __builtin_prefetch((const void *)((uintptr_t)guess[i] + 64));
    }
    for (size_t i = 0; i < count; i++) {
        const struct kv_item *item = guess[i];
        const struct torc_lookup *asked = key[i].asked;
        if (is_answer(item, bucket, asked))
            answer_with_expiry(item, &key[i]);
        else
            search(kv, bucket, &key[i]);
    }
}

bool kv_get_in_place(const struct kv_store *kv, uint32_t vnode, const struct torc_command *get,
    struct torc_lookup *got)
{
    const struct kv_item *item = kv_bucket_guess(kv, kv_home(kv, vnode, get->hash), get->hash);
    *got = (struct torc_lookup){.key = get->key, .key_bytes = get->key_bytes};
    if (!is_answer(item, get->bucket, got))
        return false;
    answer(item, &(struct kv_lookup){.asked = got, .time_ms = get->time_ms});
    return got->status != TORC_STATUS_TOO_LARGE;
}
