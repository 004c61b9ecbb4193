/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Applying: what is committed, in log order, with the same result on every member (rule 11).
 *
 * Entries of many vnodes are collected: from the log or, at a tail, from the packets in which they
 * came. Then their sessions and keys are loaded together, and the entries are applied one by one.
 */
#include "engine/base/assert.h"
#include "engine/base/mutant.h"
#include "engine/replication/journal/vnode_journal.h"
#include "engine/replication/session/session_table.h"
#include "engine/replication/tail.h"

/* ---- entries that were collected ---- */

/*
 * Applies the common case: the next request of its session, whose value the store can write into
 * `item`. False: nothing happened.
 */
static inline __attribute__((always_inline)) bool apply_in_place(struct vnode_set *set,
    struct chain *chain, const struct wire_entry *entry, struct session *home, struct kv_item *item)
{
    const struct wire_request *request = &entry->request;
    struct session_table *sessions = set->sessions;
    struct session *session = session_find_from(sessions, chain->vnode, home, &request->session);
    if (TORC_UNLIKELY(session == NULL || !session_is_next(session, request)))
        return false;
    const struct torc_command command =
        vnode_command(request, entry->hash, entry->sequence + chain->ahead, wire_entry_time(entry));
    struct torc_answer answer;
    if (TORC_UNLIKELY(!kv_put_at(item, &command, &answer)))
        return false;
    chain->time_ms = wire_entry_time(entry);
    session_applied_next(sessions, chain->vnode, session, request, &answer);
    tail_answer(set, chain, entry, &request->session, &answer);
    return true;
}

/* Returns how many of the first entries it has applied. */
static __attribute__((noinline)) size_t apply_all_in_place(struct vnode_set *set, size_t count)
{
    const struct vnode_burst *burst = &set->burst;
    size_t i = 0;
    while (i < count &&
           apply_in_place(set, burst->of[i], burst->entry[i], burst->home[i], burst->item[i]))
        i++;
    return i;
}

/* Applies the entries from `first` on. An entry that is not applied in place may move the items of
 * its vnode, so those that were found ahead are void for that vnode, but not for others. */
static __attribute__((noinline)) void apply_mixed(struct vnode_set *set, size_t first, size_t count)
{
    const struct vnode_burst *burst = &set->burst;
    uint64_t moved = 0; /* bit (vnode % 64) */
    for (size_t i = first; i < count; i++) {
        struct chain *chain = burst->of[i];
        const uint64_t bit = UINT64_C(1) << chain->vnode % 64;
        if (burst->item[i] != NULL && ((moved & bit) == 0 || MUTANT(moved_put_in_place)) &&
            apply_in_place(set, chain, burst->entry[i], burst->home[i], burst->item[i]))
            continue;
        moved |= bit;
        vnode_apply_alone(set, chain, burst->entry[i]);
    }
}

__attribute__((noinline)) void vnode_apply_burst(struct vnode_set *set)
{
    struct vnode_burst *burst = &set->burst;
    const size_t count = burst->entries;
    const struct session_places places = session_places_of(set->sessions);
    for (size_t i = 0; i < count; i++) {
        burst->home[i] =
            session_at_home(places, burst->of[i]->vnode, &burst->entry[i]->request.session);
        __builtin_prefetch(burst->home[i], 1);
    }
    services_keys_ahead(&set->services, burst->key, count, burst->item);
    const size_t done = apply_all_in_place(set, count);
    if (done < count)
        apply_mixed(set, done, count);
    COUNT_ADD(set->counters->entries_applied, count);
    burst->entries = 0;
}

/* ---- where they come from ---- */

uint64_t vnode_releases(const struct vnode_set *set, uint32_t vnode)
{
    uint64_t committed = chain_releasable(&set->chains, vnode);
    if (MUTANT(released_early) && committed < log_last(set->chains.log, vnode))
        committed++;
    return committed;
}

/* Releases applied entries, and lets the joiner and the journal know of the commit index. */
static void vnode_advanced(struct vnode_set *set, uint32_t vnode)
{
    log_release(set->chains.log, vnode, vnode_releases(set, vnode));
    if ((set->chains.chain[vnode].special & CHAIN_JOINED) != 0)
        vnode_joiner_look(set, vnode);
    if (set->vnode[vnode].durable)
        vnode_disk_committed(set, vnode);
}

/* Entries may have been released already. They stay readable until the next append, so nothing may
 * be appended between their commit and this call. */
__attribute__((noinline)) void vnode_apply_committed(struct vnode_set *set, uint32_t vnode)
{
    struct chain *chain = &set->chains.chain[vnode];
    const uint64_t committed = MUTANT(apply_uncommitted) ? chain->log.last : chain->committed;
    TORC_ASSERT(committed >= chain->applied && committed <= chain->log.last);
    while (chain->applied < committed)
        vnode_burst_add(set, chain, log_entry(set->chains.log, vnode, ++chain->applied));
    if (set->burst.entries != 0)
        vnode_apply_burst(set);
    vnode_advanced(set, vnode);
    if (chain->read_first != VNODE_NO_WAIT)
        vnode_waits_answer(set, vnode);
}

__attribute__((noinline)) void vnode_apply_all(struct vnode_set *set)
{
    struct vnode_burst *burst = &set->burst;
    struct log_stream *log = set->chains.log;
    for (size_t i = 0, count = burst->chains; i < count; i++) {
        struct chain *chain = burst->chain[i];
        if (TORC_UNLIKELY(chain->unusual != 0 || chain->log.released != chain->applied) ||
            MUTANT(released_early) || MUTANT(apply_uncommitted)) {
            vnode_apply_committed(set, chain->vnode);
            continue;
        }
        /* Only the service needs these entries, so each leaves the log as it is collected. */
        while (chain->applied < chain->committed) {
            chain->applied++;
            vnode_burst_add(set, chain, log_release_next(log, &chain->log));
        }
    }
    burst->chains = 0;
    if (burst->entries != 0)
        vnode_apply_burst(set);
}
