/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A node that restarts may have less memory than the quotas in its logs (Q7). A member cannot
 * refuse a committed entry, so the worker checks its memory before a recovered vnode can grow: for
 * each entry of the replay, before the vnode joins its chain, and before a chain that continues
 * from the vnode takes writes.
 */
#include "engine/base/mutant.h"
#include "engine/kv/kv_draft.h"
#include "engine/replication/vnode_internal.h"

#define RESUME_WAIT_NS      2000000000u /* for lower quotas from the leader */
#define REPLAY_BURST_BLOCKS 64u         /* entries that need no more are applied in bursts */

/* ---- entries ---- */

/* Returns the most blocks that applying the entry can add, whatever the quota. */
static uint64_t growth_of(
    const struct vnode_set *set, uint32_t vnode, const struct wire_entry *entry)
{
    const uint8_t operation = entry->request.operation;
    const uint32_t bytes = wire_entry_bytes(entry);
    if (MUTANT(growth_by_length))
        return bytes / KV_BLOCK_BYTES + 2;
    if (operation == WIRE_OP_HOLD || operation == WIRE_OP_COMMIT) {
        /* Each page and record repeats a key. A hold is padded to the blocks that it will add. */
        const uint64_t items = KV_DRAFT_PAGES + 2 * TORC_LIST_KEYS_MAX;
        return items * (kv_blocks(TORC_KEY_BYTES_MAX, 0) + 2) +
               kv_blocks(0, 2 * (KV_DRAFT_BYTES + bytes));
    }
    if (operation < WIRE_OP_PUT || services_is_store(&set->services, vnode))
        return kv_blocks(0, bytes) + 1;
    /* A service writes one record, unless it has memory of its own. */
    return set->services.store != NULL ? kv_blocks(TORC_KEY_BYTES_MAX, TORC_VALUE_BYTES_MAX) + 1
                                       : UINT32_MAX;
}

static uint64_t blocks_unused(const struct vnode_set *set)
{
    uint64_t used = 0;
    for (uint32_t i = 0; i < set->chains.vnodes; i++)
        used += set->vnode[i].use != VNODE_FREE ? vnode_limits_used(set, i) : 0;
    return used < set->service_blocks ? set->service_blocks - used : 0;
}

/* Applies the next entry alone, so that it counts with what it takes, and not with its bound. */
static bool replay_exactly(struct vnode_set *set, uint32_t vnode, uint64_t bound)
{
    if (!MUTANT(replay_counts_too_early))
        vnode_advance(set, vnode);
    const uint64_t used = vnode_limits_used(set, vnode), quota = vnode_limits_blocks(set, vnode);
    if (used + bound > quota && !MUTANT(full_replay_refused))
        bound = quota > used ? quota - used : 0; /* the service refuses more as FULL */
    if (bound > set->replay_free_blocks)
        set->replay_free_blocks = blocks_unused(set);
    if (bound > set->replay_free_blocks)
        return false;
    set->chains.chain[vnode].committed++;
    vnode_advance(set, vnode);
    const uint64_t had = used + set->replay_free_blocks, uses = vnode_limits_used(set, vnode);
    set->replay_free_blocks = had > uses ? had - uses : 0;
    return true;
}

bool vnode_limits_replay(struct vnode_set *set, uint32_t vnode)
{
    struct chain *chain = &set->chains.chain[vnode];
    const uint64_t bound =
        growth_of(set, vnode, log_entry(set->chains.log, vnode, chain->committed + 1));
    if (bound > set->replay_free_blocks || bound > REPLAY_BURST_BLOCKS)
        return replay_exactly(set, vnode, bound);
    set->replay_free_blocks -= bound;
    chain->committed++;
    return true;
}

uint64_t vnode_limits_logged(const struct vnode_set *set, uint32_t vnode)
{
    const struct log_stream *log = set->chains.log;
    uint64_t blocks = vnode_limits_used(set, vnode);
    const uint8_t use = set->vnode[vnode].use;
    if (use == VNODE_CLEARING || use == VNODE_HEIR || MUTANT(uncommitted_needs_no_memory))
        return blocks;
    for (uint64_t i = set->chains.chain[vnode].applied + 1; i <= log_last(log, vnode); i++)
        blocks += growth_of(set, vnode, log_entry(log, vnode, i));
    const uint64_t holds = vnode_limits_holds(set, vnode);
    return blocks < holds ? blocks : holds;
}

/* ---- vnodes ---- */

/* Returns the blocks that a vnode can come to use before this worker checks its memory again. */
static uint64_t claim_of(const struct vnode_set *set, uint32_t vnode)
{
    const struct vnode *state = &set->vnode[vnode];
    const bool is_joiner = state->join != VNODE_JOIN_NONE;
    if (state->rests || state->use == VNODE_CLEARING || state->resumes || state->awaits_room ||
        (is_joiner && vnode_fetch_of(set, vnode) == NULL)) {
        const uint64_t logged = vnode_limits_logged(set, vnode);
        return logged == 0 && state->resumes ? 1 : logged; /* no quota is lower */
    }
    const uint64_t own =
        is_joiner ? vnode_limits_logged(set, vnode) : vnode_limits_holds(set, vnode);
    if (chain_is_head(&set->chains.chain[vnode]))
        return own; /* a head checks before it raises the quota */
    const uint64_t ring = ring_quota(set->ring, state->place);
    return own > ring ? own : ring;
}

/* Returns the blocks that the vnodes other than `except` leave. */
static uint64_t blocks_unclaimed(const struct vnode_set *set, uint32_t except)
{
    uint64_t claimed = 0;
    for (uint32_t i = 0; i < set->chains.vnodes; i++)
        claimed += i != except && set->vnode[i].use != VNODE_FREE ? claim_of(set, i) : 0;
    return claimed < set->service_blocks ? set->service_blocks - claimed : 0;
}

bool vnode_limits_may_claim(const struct vnode_set *set, uint32_t vnode, uint64_t blocks)
{
    return blocks <= claim_of(set, vnode) || blocks <= blocks_unclaimed(set, vnode) ||
           set->service->ops->limit == NULL || MUTANT(former_quota_joins);
}

bool vnode_limits_snapshot_fits(const struct vnode_set *set, uint32_t vnode)
{
    if (set->ring == NULL || set->service->ops->limit == NULL || set->service->ops->usage == NULL ||
        MUTANT(outgrown_snapshot_joins))
        return true;
    const uint64_t used = vnode_limits_used(set, vnode);
    return used <= ring_quota(set->ring, set->vnode[vnode].place) ||
           used <= blocks_unclaimed(set, vnode);
}

void vnode_limits_resume(struct vnode_set *set, uint32_t vnode)
{
    set->vnode[vnode].resumes = set->service->ops->limit != NULL && !MUTANT(former_quota_serves);
    set->vnode[vnode].waits_ns = set->chains.now_ns;
    set->has_resumed = true;
}

void vnode_limits_admit_resumed(struct vnode_set *set)
{
    uint64_t left = blocks_unclaimed(set, VNODE_NONE);
    set->has_resumed = false;
    for (uint32_t i = 0; i < set->chains.vnodes; i++) {
        if (set->vnode[i].use != VNODE_IN_CHAIN || !set->vnode[i].resumes)
            continue;
        const uint64_t more = vnode_limits_holds(set, i) - claim_of(set, i);
        if (more > left)
            continue;
        left -= more;
        set->vnode[i].resumes = false;
        if (!vnode_limits_are_awaited(set, i))
            set->chains.chain[i].refuses &= (uint8_t)~CHAIN_REFUSES_NO_QUOTA;
    }
}

uint64_t vnode_limits_of_resumed(const struct vnode_set *set, uint32_t vnode, uint64_t limits)
{
    if (set->chains.now_ns - set->vnode[vnode].waits_ns < RESUME_WAIT_NS ||
        MUTANT(resumed_waits_for_ever))
        return limits;
    const uint64_t fits = claim_of(set, vnode) + blocks_unclaimed(set, VNODE_NONE);
    return fits < (limits & WIRE_LIMITS_BLOCKS) ? (limits & ~WIRE_LIMITS_BLOCKS) | fits : limits;
}
