/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Buckets that were removed: heads clear their keys by CLEAR entries, each for a share of all
 * hashes, so that no entry takes long. Whoever becomes head begins anew, since another head, whose
 * ring was older, may have taken writes meanwhile.
 */
#include "engine/base/mutant.h"
#include "engine/replication/vnode_internal.h"

#define CLEAR_BLOCKS 4096u /* of the vnode's memory, that one entry looks through, at most */
#define CLEAR_SHARES 20u   /* as a power of 2: the most shares */

/* The argument of CLEAR: number of the share, and how many there are as a power of 2. */
static uint64_t clear_argument(uint32_t share, uint32_t bits)
{
    return share | (uint64_t)bits << 32;
}

static bool clear_is_sane(uint64_t argument)
{
    const uint64_t bits = argument >> 32;
    return bits <= CLEAR_SHARES && (uint32_t)argument < UINT32_C(1) << bits;
}

void vnode_clear_apply(struct vnode_set *set, uint32_t vnode, const struct wire_entry *entry)
{
    const struct torc_service_ops *ops = set->service->ops;
    const uint64_t argument = entry->request.argument;
    const uint32_t bits = (uint32_t)(argument >> 32);
    if (ops->forget == NULL || !clear_is_sane(argument))
        return;
    const uint64_t share = bits == 0 ? UINT64_MAX : (UINT64_C(1) << (64 - bits)) - 1;
    const uint64_t first = bits == 0 ? 0 : (argument & UINT32_MAX) << (64 - bits);
    ops->forget(set->service, vnode,
        &(struct torc_forget){.bucket = entry->request.bucket,
            .first = first,
            .last = first + share,
            .sequence = vnode_service_number(set, vnode, entry->sequence)});
}

/*
 * The removed bucket of the vnode's class that is to be cleared; NULL: there is none, or it waits
 * until the cluster has forgotten the first one. Buckets go in the order of their ids, not in that
 * in which they were removed.
 */
static const struct ring_bucket *next_gone(const struct vnode_set *set, uint32_t vnode)
{
    const struct ring *ring = set->ring;
    for (uint16_t i = 0; i < ring->buckets; i++) {
        const struct ring_bucket *bucket = &ring->bucket[i];
        if (bucket->state == RING_BUCKET_GOES && bucket->class == set->chains.chain[vnode].class)
            return bucket->id != set->vnode[vnode].cleared ? bucket : NULL;
    }
    return NULL;
}

static uint32_t share_bits(const struct vnode_set *set, uint32_t vnode)
{
    struct torc_usage usage = {0};
    uint32_t bits = 0;
    if (set->service->ops->usage != NULL)
        set->service->ops->usage(set->service, vnode, &usage);
    while (bits < CLEAR_SHARES && (usage.quota / 128 >> bits) > CLEAR_BLOCKS)
        bits++;
    return bits;
}

uint16_t vnode_cleared(const struct vnode_set *set, uint32_t vnode)
{
    const struct vnode *state = &set->vnode[vnode];
    const struct chain *chain = &set->chains.chain[vnode];
    const bool counts = chain_is_head(chain) && state->clears_epoch == chain->epoch;
    return counts && chain->applied >= state->cleared_at ? state->cleared : 0;
}

void vnode_buckets_scan(struct vnode_set *set, uint32_t vnode)
{
    struct vnode *state = &set->vnode[vnode];
    const struct chain *chain = &set->chains.chain[vnode];
    if (state->clears_epoch != chain->epoch) {
        state->clears_epoch = chain->epoch;
        state->cleared = state->clearing = 0;
    }
    if (set->ring == NULL || TORC_LIKELY(set->ring->buckets_gone == 0) || !chain_is_head(chain) ||
        state->gave_up != 0 || (chain->refuses & ~CHAIN_REFUSES_UNLEASED) != 0 ||
        (chain->refuses != 0 && !set->chains.lease) || !vnode_may_append(set, vnode))
        return;
    const struct ring_bucket *bucket = next_gone(set, vnode);
    if (bucket == NULL || MUTANT(removed_keys_stay))
        return;
    if (state->clearing != bucket->id) {
        state->clearing = bucket->id;
        state->clear_share = 0;
        state->clear_bits = share_bits(set, vnode) & UINT8_MAX; /* its quota may change meanwhile */
    }
    struct wire_request request = {.length = sizeof request,
        .operation = WIRE_OP_CLEAR,
        .bucket = bucket->id,
        .argument = clear_argument(state->clear_share, state->clear_bits)};
    vnode_append_own(set, vnode, &request);
    state->clear_share++;
    if (state->clear_share >> state->clear_bits != 0) {
        state->clearing = 0;
        state->cleared = bucket->id;
        state->cleared_at = log_last(set->chains.log, vnode);
    }
}
