/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The log's part of a join (rules 7 and 8), at the tail and at the joiner: where their logs begin
 * to differ, what the joiner has acknowledged, and when commits wait for it. joiner.c and
 * join_source.c do the rest: snapshots, and the messages of both sides.
 */
#include "engine/base/assert.h"
#include "engine/base/mutant.h"
#include "engine/replication/chain.h"
#include "engine/replication/chain_internal.h"

/* Commits wait for a joiner that lacks less than one part in so many of the window. */
#define CHAIN_NEAR 8u

/* ---- at the tail ---- */

void chain_join_agree(struct chain_set *set, uint32_t vnode, uint64_t serial, uint64_t number)
{
    struct chain *chain = &set->chain[vnode];
    struct chain_live *live = &set->live[vnode];
    TORC_ASSERT((chain->special & CHAIN_JOINED) != 0 && serial > live->serial);
    TORC_ASSERT(number >= log_released(set->log, vnode) && number <= log_last(set->log, vnode));
    live->serial = serial;
    live->joined = number; /* the joiner has these entries, or gets them by a snapshot */
    live->agreed = true;
    live->heard = false;
    chain->sent = number;
    live->parts_sent = 0;
    chain_say(set, vnode, CHAIN_DOWN, CHAIN_DUE_TOLD);
}

void chain_join_cancel(struct chain_set *set, uint32_t vnode)
{
    struct chain_live *live = &set->live[vnode];
    TORC_ASSERT(!live->counted);
    live->agreed = live->heard = false;
    set->chain[vnode].due[CHAIN_DOWN] = 0;
}

enum chain_result chain_joined(
    struct chain_set *set, uint32_t vnode, uint32_t from, const struct wire_joined *joined)
{
    struct chain *chain = &set->chain[vnode];
    struct chain_live *live = &set->live[vnode];
    if ((chain->special & CHAIN_JOINED) == 0 || !chain_from(set, chain, from, CHAIN_DOWN))
        return CHAIN_TAKEN;
    if (!live->agreed || joined->serial != live->serial) {
        /* The agreement that it belongs to is void. A snapshot of it is needed no more. */
        live->heard |= !live->agreed && joined->serial == live->serial;
        return CHAIN_TAKEN;
    }
    if (joined->number > log_last(set->log, vnode) || joined->number < live->joined) {
        if (joined->number > log_last(set->log, vnode))
            COUNT(set->counters->drop_bad_committed);
        return CHAIN_TAKEN;
    }
    live->joined = joined->number;
    if (!live->heard) { /* the joiner ignored what was sent before it agreed */
        live->heard = true;
        chain->sent = joined->number;
        live->parts_sent = 0;
        chain_say(set, vnode, CHAIN_DOWN, CHAIN_DUE_TOLD);
    }
    if (chain->sent < live->joined) {
        chain->sent = live->joined;
        live->parts_sent = 0;
    }
    chain_commit(set, vnode);
    return CHAIN_TAKEN;
}

bool chain_join_caught_up(struct chain_set *set, uint32_t vnode)
{
    struct chain *chain = &set->chain[vnode];
    struct chain_live *live = &set->live[vnode];
    if ((chain->special & CHAIN_JOINED) == 0 || live->reported || !live->agreed)
        return false;
    bool ready = (chain_is_open(chain) && chain_is_settled(set, vnode)) || MUTANT(report_unready);
    if (!ready || (!live->heard && !MUTANT(report_unheard)))
        return false;
    if (!live->counted && live->joined + (set->log->mask + 1) / CHAIN_NEAR < chain->committed &&
        !MUTANT(report_unheard))
        return false;
    live->counted = true;
    if (live->joined < chain->committed && !MUTANT(report_unheard))
        return false;
    live->reported = true;
    return true;
}

/* ---- at the joiner ---- */

void chain_join_commit(struct chain_set *set, uint32_t vnode)
{
    struct chain *chain = &set->chain[vnode];
    const struct chain_live *live = &set->live[vnode];
    uint64_t last = log_last(set->log, vnode);
    uint64_t committed = live->told < last ? live->told : last;
    if (live->whole && committed > chain->committed)
        chain->committed = committed;
}

void chain_join_keep(struct chain_set *set, uint32_t vnode, uint64_t serial, uint64_t number)
{
    struct chain *chain = &set->chain[vnode];
    struct chain_live *live = &set->live[vnode];
    TORC_ASSERT((chain->special & CHAIN_JOINER) != 0 && number >= chain->committed);
    chain_drop_waiting(set, vnode);
    if (!MUTANT(suffix_kept))
        log_cut(set->log, vnode, number);
    marks_cut(&live->marks, log_last(set->log, vnode));
    chain->mark_epoch = marks_newest(&live->marks);
    live->serial = serial;
    live->agreed = live->whole = true;
    chain_pend(set, vnode, CHAIN_UP);
}

void chain_join_drop(struct chain_set *set, uint32_t vnode, uint64_t serial, uint64_t number)
{
    struct chain *chain = &set->chain[vnode];
    struct chain_live *live = &set->live[vnode];
    TORC_ASSERT((chain->special & CHAIN_JOINER) != 0 && !live->whole);
    chain_drop_waiting(set, vnode);
    log_cut(set->log, vnode, log_released(set->log, vnode));
    log_begin(set->log, vnode, number);
    live->marks = (struct chain_marks){0};
    chain->mark_epoch = 0;
    chain->committed = number;
    live->serial = serial;
    live->told = 0;
    live->agreed = true;
}

void chain_join_whole(struct chain_set *set, uint32_t vnode, const struct chain_marks *before)
{
    struct chain_live *live = &set->live[vnode];
    struct chain_marks since = live->marks; /* of entries that arrived during the transfer */
    TORC_ASSERT(live->agreed && !live->whole);
    live->marks = *before;
    for (uint32_t i = 0; i < since.count; i++)
        if (since.mark[i].epoch > marks_newest(&live->marks))
            marks_note(&live->marks, since.mark[i].epoch, since.mark[i].first);
    set->chain[vnode].mark_epoch = marks_newest(&live->marks);
    live->whole = true;
    chain_pend(set, vnode, CHAIN_UP);
    chain_join_commit(set, vnode);
}
