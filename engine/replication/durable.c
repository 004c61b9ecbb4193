/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Durability `disk` (rule 4). Each member sends down the chain the number up to which it and all
 * members before it have synced (STORED). The tail commits the lower of that number and its own.
 * Entries are forwarded at once and never wait for a disk.
 */
#include <string.h>
#include <torc/error.h>

#include "engine/base/assert.h"
#include "engine/base/mutant.h"
#include "engine/replication/chain.h"
#include "engine/replication/chain_internal.h"

/* While memory is free, the log keeps committed entries: one part in so many of the window. A
 * member that restarts with its log, and lacks no more than these, needs no snapshot. */
#define CHAIN_KEPT 4u

void chain_unwritten(struct chain_set *set, uint32_t vnode)
{
    struct chain_live *live = &set->live[vnode];
    if (live->unwritten)
        return;
    live->unwritten = true;
    live->unwritten_next = set->unwritten;
    set->unwritten = vnode;
}

uint64_t chain_stored_here(const struct chain_set *set, uint32_t vnode)
{
    const struct chain *chain = &set->chain[vnode];
    const struct chain_live *live = &set->live[vnode];
    const uint64_t own = MUTANT(unsynced_vouched) ? log_last(set->log, vnode) : live->stored;
    if (chain_is_head(chain) || MUTANT(predecessor_unsynced))
        return own;
    return live->vouched < own ? live->vouched : own;
}

uint64_t chain_spares(const struct chain_set *set, uint32_t vnode, uint64_t number)
{
    const struct log_stream *log = set->log;
    const uint64_t kept = (log->mask + 1) / CHAIN_KEPT;
    const uint64_t written = set->live[vnode].written;
    if (log_roomy(log) && !set->live[vnode].agreed) /* a joiner needs the whole window */
        number = number > kept ? number - kept : 0;
    return written < number && !MUTANT(released_unwritten) ? written : number;
}

/* ---- STORED frames ---- */

void chain_saying(struct chain_set *set, uint32_t vnode)
{
    struct chain_live *live = &set->live[vnode];
    const uint32_t number = set->chain[vnode].link[CHAIN_DOWN];
    struct link *link = &set->link[number];
    if (live->saying)
        return;
    live->saying = true;
    live->saying_next =
        (link->pending_classes & LINK_SAYING) != 0 ? link->saying_first : CHAIN_NO_ITEM;
    link->saying_first = vnode;
    link->pending_classes |= LINK_SAYING;
    chain_activate(set, number);
}

void chain_unsay(struct chain_set *set, uint32_t vnode)
{
    struct chain_live *live = &set->live[vnode];
    if (!live->saying)
        return;
    struct link *link = &set->link[set->chain[vnode].link[CHAIN_DOWN]];
    uint32_t *place = &link->saying_first;
    while (*place != vnode)
        place = &set->live[*place].saying_next;
    *place = live->saying_next;
    live->saying = false;
    if (link->saying_first == CHAIN_NO_ITEM)
        link->pending_classes &= ~LINK_SAYING;
}

void chain_unsay_link(struct chain_set *set, uint32_t number)
{
    struct link *link = &set->link[number];
    while ((link->pending_classes & LINK_SAYING) != 0)
        chain_unsay(set, link->saying_first);
}

/* The number that this member and all before it have synced may have grown. */
static void chain_stored_say(struct chain_set *set, uint32_t vnode)
{
    const struct chain *chain = &set->chain[vnode];
    const uint8_t silent = CHAIN_UNSYNCED | CHAIN_JOINED | CHAIN_JOINER | CHAIN_CLOSED;
    if (chain->link[CHAIN_DOWN] != CHAIN_NO_LINK && (chain->special & silent) == 0)
        chain_saying(set, vnode);
    chain_commit(set, vnode);
}

void chain_is_stored(struct chain_set *set, uint32_t vnode, uint64_t number)
{
    struct chain *chain = &set->chain[vnode];
    struct chain_live *live = &set->live[vnode];
    TORC_ASSERT(number <= log_last(set->log, vnode));
    live->durable = true;
    live->stored = number;
    if ((chain->special & CHAIN_CLOSED) != 0)
        return;
    if ((chain->special & CHAIN_JOINER) != 0) {
        if (live->whole)
            chain_pend(set, vnode, CHAIN_UP);
        return;
    }
    chain_stored_say(set, vnode);
}

void chain_is_not_stored(struct chain_set *set, uint32_t vnode)
{
    set->live[vnode].durable = false;
    set->live[vnode].stored = 0;
}

enum chain_result chain_stored(
    struct chain_set *set, uint32_t vnode, uint32_t from, const struct wire_stored *stored)
{
    struct chain_live *live = &set->live[vnode];
    if ((set->chain[vnode].special & CHAIN_JOINER) != 0 ||
        !chain_from(set, &set->chain[vnode], from, CHAIN_UP))
        return CHAIN_TAKEN;
    if (stored->sequence <= live->vouched)
        return CHAIN_TAKEN; /* a repetition */
    live->vouched = stored->sequence;
    chain_stored_say(set, vnode);
    return CHAIN_TAKEN;
}

/* ---- at start ---- */

void chain_restore_begin(
    struct chain_set *set, uint32_t vnode, uint64_t number, const struct chain_marks *marks)
{
    struct chain *chain = &set->chain[vnode];
    log_begin(set->log, vnode, number);
    chain->committed = chain->sent = number;
    set->live[vnode].marks = *marks;
    chain->mark_epoch = marks_newest(marks);
}

int chain_restore_entry(struct chain_set *set, uint32_t vnode, const struct wire_entry *entry)
{
    const uint32_t bytes = wire_entry_bytes(entry);
    struct chain *chain = &set->chain[vnode];
    if (log_window_full(set->log, &chain->log) || !log_room(set->log, bytes, 0))
        return -TORC_ENOMEM;
    memcpy(log_append(set->log, &chain->log, chain->vnode, bytes), entry, bytes);
    if (entry->epoch != chain->mark_epoch)
        chain_mark(set, vnode, entry->epoch);
    return 0;
}

void chain_restore_cut(struct chain_set *set, uint32_t vnode, uint64_t number)
{
    log_cut(set->log, vnode, number);
    marks_cut(&set->live[vnode].marks, number);
    set->chain[vnode].mark_epoch = marks_newest(&set->live[vnode].marks);
}
