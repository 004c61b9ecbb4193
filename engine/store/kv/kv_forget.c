/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The keys of a bucket that was removed, a share at a time. Members may have different numbers of
 * home buckets, so a key's hash decides when it goes, not where it lies. Hidden items
 * go by their own hashes, so a collection leaves no remains.
 */
#include "engine/store/kv/kv_change.h"
#include "engine/store/kv/kv_mirror.h"
#include "engine/store/kv/tx/kv_actions.h"

static bool kv_is_of_commit(struct kv_store *kv, uint32_t vnode, const struct kv_item *item)
{
    return kv_item_is_commit(kv, item) || kv_is_piece_of_commit(kv, vnode, item);
}

static bool kv_spares(struct kv_store *kv, uint32_t vnode, const struct kv_item *item)
{
    if (!kv_is_of_commit(kv, vnode, item))
        return false;
    kv->hidden[vnode].spared = item->bucket;
    kv->hidden[vnode].spared_went = false;
    return true;
}

enum kv_spared kv_spared(const struct kv_store *kv, uint32_t vnode)
{
    const struct kv_hidden *hidden = &kv->hidden[vnode];
    if (hidden->spared == 0)
        return KV_SPARED_NONE;
    return hidden->spared_went ? KV_SPARED_AGAIN : KV_SPARED_WAIT;
}

static void kv_forget_home(
    struct kv_store *kv, uint32_t vnode, struct kv_bucket *home, const struct torc_forget *forget)
{
    struct kv_slot slot = {.bucket = home};
    while (slot.bucket != NULL) {
        if (slot.index == KV_BUCKET_SLOTS || slot.bucket->tag[slot.index] == 0) {
            slot = (struct kv_slot){.bucket = kv_bucket_next(kv, slot.bucket)};
            continue;
        }
        const struct kv_item *item = kv_slot_item(kv, slot);
        const uint64_t hash = item->bucket == forget->bucket ? kv_item_hash(kv, item) : 0;
        const uint64_t spread = hash * TORC_HASH_SPREAD;
        if (item->bucket == forget->bucket && spread >= forget->first && spread <= forget->last &&
            !kv_spares(kv, vnode, item)) {
            if (TORC_UNLIKELY(kv->mirror != NULL))
                kv_mirror_report(kv, vnode, item, TORC_UPDATE_DROPPED);
            kv_take_out(kv, vnode, home, slot, forget->sequence);
            /* Begin again: the last item moved to this slot, and its bucket may be gone. */
            slot = (struct kv_slot){.bucket = home};
        } else {
            slot.index++;
        }
    }
}

void kv_forget(struct torc_service *service, uint32_t vnode, const struct torc_forget *forget)
{
    struct kv_store *kv = kv_of(service);
    const uint32_t last = kv_home_of_spread(kv, forget->last);
    if (forget->first == 0)
        kv->hidden[vnode].spared = 0;
    for (uint32_t home = kv_home_of_spread(kv, forget->first); home <= last;
         home = kv_home_next(kv, vnode, home + 1))
        for (uint32_t part = 0; part < kv_home_parts(kv, vnode, home); part++)
            kv_forget_home(kv, vnode, kv_home_part(kv, vnode, home, part), forget);
}

uint16_t kv_find_bucket(struct kv_store *kv, uint32_t vnode, const struct torc_forget *share,
    bool (*matches)(const void *context, uint16_t bucket), const void *context)
{
    const uint32_t last = kv_home_of_spread(kv, share->last);
    for (uint32_t home = kv_home_of_spread(kv, share->first); home <= last;
         home = kv_home_next(kv, vnode, home + 1)) {
        struct kv_walk walk = {.vnode = vnode, .home = home};
        for (const struct kv_item *item; (item = kv_walk_next(kv, &walk)) != NULL;) {
            if (!matches(context, item->bucket) || kv_is_of_commit(kv, vnode, item))
                continue;
            const uint64_t spread = kv_item_hash(kv, item) * TORC_HASH_SPREAD;
            if (spread >= share->first && spread <= share->last)
                return item->bucket;
        }
    }
    return 0;
}
