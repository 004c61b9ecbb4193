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
 * Applies the common case: the next request of its session, which the service can write to `place`.
 * False: nothing happened.
 */
static inline __attribute__((always_inline)) bool apply_in_place(struct vnode_set *set,
    struct chain *chain, const struct wire_entry *entry, struct session *home,
    struct service_place *place)
{
    const struct wire_request *request = &entry->request;
    struct session_table *sessions = set->sessions;
    struct session *session = session_find_from(sessions, chain->vnode, home, &request->session);
    if (TORC_UNLIKELY(session == NULL || !session_is_next(sessions, session, request)))
        return false;
    const struct torc_command command =
        vnode_command(request, entry->hash, entry->sequence + chain->ahead, wire_entry_time(entry));
    struct torc_answer answer;
    if (TORC_UNLIKELY(!service_put_at(place, &command, &answer)))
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
           apply_in_place(set, burst->of[i], burst->entry[i], burst->home[i], burst->place[i]))
        i++;
    return i;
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
    size_t done = 0;
    if (service_keys_ahead(set->service, burst->key, (uint32_t)count, burst->place))
        done = apply_all_in_place(set, count);
    /* Any other entry may move items and sessions, so what was found ahead is void. */
    for (; done < count; done++)
        vnode_apply_alone(set, burst->of[done], burst->entry[done]);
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
