/* SPDX-License-Identifier: BSD-3-Clause
 *
 * How far a join has got, and what it waits for, as its tail or its joiner sees it. This is only
 * for operators, and changes no vnode.
 */
#include "engine/replication/memory/memory.h"
#include "engine/replication/vnode_internal.h"

#define STATE_TRIES 3u /* a joiner that began again so often is outrun by writes */

static struct vnode_transfer look_at_joiner(const struct vnode_set *set, uint32_t vnode)
{
    const struct vnode *state = &set->vnode[vnode];
    const struct vnode_fetch *fetch = vnode_fetch_of(set, vnode);
    const struct chain *chain = &set->chains.chain[vnode];
    const struct chain_cold *cold = &set->chains.cold[vnode];
    const bool fetches = fetch != NULL && fetch->snapshot != 0;
    struct vnode_transfer out = {.tries = state->join_tries, .progress = state->join};
    if (state->join_tries >= STATE_TRIES && join_is_limited(set))
        out.why = TRANSFER_WRITES;
    if (state->join == VNODE_JOIN_NONE) { /* the joiner has the whole snapshot */
        const struct link *link = &set->chains.link[chain->link[CHAIN_UP]];

        out.progress += chain->applied;
        if (state->durable && (!cold->durable || cold->own_durable < chain->log.last))
            out.awaits = set->no_space ? TRANSFER_DISK_FULL : TRANSFER_DISK;
        else if (log_is_short(set->chains.log, chain->log_steps))
            out.awaits = TRANSFER_LOG_FULL;
        else if (link->in_flight > 0 || link->backoff > 0)
            out.awaits = TRANSFER_NO_ANSWER;
    } else if (state->join == VNODE_JOIN_CLEAR || state->join == VNODE_JOIN_EMPTY) {
        out.awaits = TRANSFER_CLEARING;
    } else if (cold->tail_blocks == RESERVE_NEVER) {
        out.why = TRANSFER_SESSIONS;
    } else if (cold->blocked_by != TRANSFER_MOVES) {
        out.why = cold->blocked_by;
    } else if (!fetches || fetch->asked_ns != 0) {
        out.awaits = TRANSFER_NO_ANSWER;
    } else if (join_is_limited(set)) {
        out.why = transfer_cause(out.why, out.tries < STATE_TRIES ? TRANSFER_BANDWIDTH : 0);
        out.awaits = TRANSFER_BANDWIDTH;
    } else {
        out.awaits = TRANSFER_TARGET_BUSY; /* it keeps to its share of the worker's time */
    }
    if (fetches) {
        out.copied = fetch->bytes;
        out.begun_ns = fetch->begun_ns;
        out.progress += 2 * fetch->bytes - fetch->stage.bytes; /* received, and restored */
    }
    return out;
}

static struct vnode_transfer look_at_tail(const struct vnode_set *set, uint32_t vnode)
{
    const struct chain *chain = &set->chains.chain[vnode];
    const struct chain_cold *cold = &set->chains.cold[vnode];
    const bool is_ready =
        cold->read_only ? chain_is_open(chain) : chain_is_ready(&set->chains, vnode);
    /* Entries that are uncommitted, or follow the report, are no progress of the join. */
    const uint64_t has = cold->joined < chain->committed ? cold->joined : chain->committed;
    struct vnode_transfer out = {
        .progress = cold->reported ? UINT64_MAX : (is_ready ? has : 0) + cold->heard,
        .why = cold->blocked_by};
    out.writers = join_exempts_writers(set, vnode) ? WRITERS_EXEMPT : cold->copy.writers;
    if (cold->read_only && !cold->is_resting) /* M9: a member lacks entries of the head */
        out.why = TRANSFER_CHAIN_WAITS;
    if (cold->reported)
        out.awaits = TRANSFER_PROMOTION;
    else if (cold->agreed && cold->heard && !is_ready)
        out.awaits = TRANSFER_CHAIN_WAITS;
    else if (cold->agreed ? cold->heard && cold->joined < log_last(set->chains.log, vnode)
                          : cold->serial != 0 && !vnode_feeds(set, vnode))
        out.awaits = TRANSFER_NO_ANSWER; /* to entries, or to the request to begin again */
    return out;
}

struct vnode_transfer vnode_transfer(const struct vnode_set *set, uint32_t vnode)
{
    return (set->chains.chain[vnode].special & CHAIN_JOINER) != 0 ? look_at_joiner(set, vnode)
                                                                  : look_at_tail(set, vnode);
}
