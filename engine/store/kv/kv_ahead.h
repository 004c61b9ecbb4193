/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The steps of kv_keys_ahead for one key, for a caller that has other work to do between them.
 */
#ifndef KV_KV_AHEAD_H
#define KV_KV_AHEAD_H

#include <stdint.h>

struct kv_bucket;
struct kv_store;

/* Starts loading the home bucket of a key, and returns it. */
const struct kv_bucket *kv_ahead_home(const struct kv_store *kv, uint32_t vnode, uint64_t hash);

/*
 * Starts loading the key's likely item in a bucket, and returns NULL. If the search has to go on in
 * an overflow bucket, it starts loading that instead, and returns it. `bucket` may have been freed
 * since it was returned, but then the result must not be passed in again.
 */
const struct kv_bucket *kv_ahead_item(
    const struct kv_store *kv, const struct kv_bucket *bucket, uint64_t hash);

#endif
