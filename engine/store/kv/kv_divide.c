/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Divides a vnode. All vnodes of a worker share one heap, so only slots of the index
 * move, and no key or value is copied. An item keeps its version and its expiry.
 *
 * A move is no removal: nobody gets a delta to a state from before the division. Earlier removals
 * count in both heirs (T16).
 */
#include "engine/ring/range.h"
#include "engine/store/kv/kv_change.h"
#include "engine/store/kv/kv_mirror.h"

#define KV_DIVIDE_AHEAD 2u /* home buckets whose items are being loaded */

/* True if the item belongs to the upper half. Sets *hash to the one by which the index knows it. */
static bool kv_item_is_upper(const struct kv_store *kv, const struct kv_item *item,
    const struct ring_cut *cut, uint64_t *hash)
{
    const uint8_t *key = kv_item_key(item);
    const uint32_t key_bytes = kv_item_key_bytes(item);
    const uint32_t owner_bytes = kv_item_owner_bytes(item);
    *hash = kv->service.hash(item->bucket, key, key_bytes);
    const uint64_t owner_hash = /* C3 */
        owner_bytes == key_bytes ? *hash : kv->service.hash(item->bucket, key, owner_bytes);
    return ring_cut_is_upper(cut, item->bucket, owner_hash, key, owner_bytes);
}

static void kv_item_move(struct kv_store *kv, const struct kv_division *division,
    struct kv_bucket *home, struct kv_slot slot, struct kv_item *item, uint64_t hash)
{
    const uint32_t to = division->to;
    const uint32_t size = kv_item_size(item);
    kv_tally_out(kv, division->from, item);
    kv_index_remove(kv, home, slot);
    if (kv_item_is_timed(item))
        kv_due_drop(kv, division->from, home, item->serial);
    if (to == KV_NO_VNODE) {
        if (TORC_UNLIKELY(kv->mirror != NULL))
            kv_mirror_drop(kv, division->from, item);
        kv_account(kv, division->from, size, 0);
        kv_item_destroy(kv, item);
        return;
    }
    kv_tally_in(kv, to, item);
    for (int is_fine = 0; is_fine <= 1; is_fine++) { /* both halves have the same charge */
        kv->vnode[division->from].used[is_fine] -= kv_charge_of(is_fine, size);
        kv->vnode[to].used[is_fine] += kv_charge_of(is_fine, size);
    }
    item->vnode = to % KV_ITEM_VNODES;
    kv_segments_look(kv, to);
    kv_index_add(kv, to, hash, item);
    if (kv_item_is_timed(item))
        kv_due_add(kv, to, kv_home(kv, to, hash), item);
}

/* Returns the number of items that the home bucket had. */
static uint32_t kv_divide_home(
    struct kv_store *kv, const struct kv_division *division, struct kv_bucket *home)
{
    struct kv_slot slot = {.bucket = home};
    uint32_t items = 0;
    for (bool is_last = home->tag[0] == 0; !is_last; items++) {
        const bool is_end = slot.index + 1 == KV_BUCKET_SLOTS;
        struct kv_item *item = kv_slot_item(kv, slot);
        uint64_t hash;
        is_last = is_end ? slot.bucket->next == 0 : slot.bucket->tag[slot.index + 1] == 0;
        if (kv_item_is_upper(kv, item, division->cut, &hash) != division->moves_lower)
            kv_item_move(kv, division, home, slot, item, hash); /* the last item takes its slot */
        else if (is_end)
            slot = (struct kv_slot){.bucket = kv_bucket_next(kv, slot.bucket)};
        else
            slot.index++;
    }
    return items;
}

bool kv_divide(struct kv_store *kv, struct kv_division *division, uint32_t budget)
{
    const uint32_t from = division->from;
    TORC_ASSERT(kv->vnode[from].frozen == 0 && from != division->to);
    if (division->to != KV_NO_VNODE)
        kv->hidden[division->to].counts = kv->hidden[from].counts; /* T19 */
    if (division->to != KV_NO_VNODE)
        kv_charge_finely(kv, division->to, kv->vnode[from].is_fine);
    for (uint64_t work = 0; work < budget && division->home < kv->homes;
         division->home = kv_home_next_since(kv, from, division->home + 1, 0)) {
        if (division->to != KV_NO_VNODE)
            kv_removed_set(kv, division->to, division->home, kv_removed(kv, from, division->home));
        kv_settle(kv);
        kv_home_prefetch(kv, from, division->home + KV_DIVIDE_AHEAD);
        for (uint32_t part = 0; part < kv_home_parts(kv, from, division->home); part++)
            work += 1 + kv_divide_home(kv, division, kv_home_part(kv, from, division->home, part));
    }
    return division->home == kv->homes;
}
