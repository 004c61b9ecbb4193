/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What only a head knows of its sessions: which requests are in its log and not applied yet, and
 * when a session was last used.
 *
 * All numbers up to the highest appended one count as appended, unless they are marked as skipped.
 * So a request that comes in order writes no mark.
 */
#include <string.h>

#include "engine/base/assert.h"
#include "engine/base/mutant.h"
#include "engine/replication/session/session_table.h"

/*
 * The mark in the slot of a skipped number; never 0. If the request never comes, its mark may stay,
 * and fit again 2^32 numbers later. A retry is then appended twice, and still applied once.
 */
static inline uint32_t session_skipped_mark(uint64_t number)
{
    return (uint32_t)number | 1;
}

/* Forgets what a head of an earlier chain knew, if the vnode has changed since the last check. */
static __attribute__((noinline)) void session_head_check(
    const struct session_table *table, uint32_t vnode, struct session *session)
{
    const uint32_t since_check = table->changes - session->checked;
    session->checked = table->changes;
    if (table->changes - table->vnodes[vnode].changed >= since_check)
        return;
    session->appended = 0;
    session->used_ns = session->life == 0 ? 0 : table->now_ns;
    memset(session_skipped_slot(table, session, 0), 0, table->window * sizeof(uint32_t));
}

/* Call before the head's fields are used: the log of an earlier chain had other entries. */
static inline void session_head_renew(
    const struct session_table *table, uint32_t vnode, struct session *session)
{
    if (TORC_UNLIKELY(session->checked != table->changes))
        session_head_check(table, vnode, session);
}

static inline enum session_verdict session_asked(const struct session_table *table,
    const struct session *session, const struct wire_request *request, struct torc_answer *answer)
{
    const uint64_t number = request->number;
    const enum session_verdict verdict = session_numbers(table, request);
    if (TORC_UNLIKELY(verdict != SESSION_NEW))
        return verdict;
    if (TORC_LIKELY(number > session_span_highest(session->appended) &&
                    number > session_span_highest(session->applied)))
        return SESSION_NEW;
    if (number < session_span_lowest(session->applied) ||
        number < session_span_lowest(session->appended))
        return MUTANT(stale_taken) ? SESSION_NEW : SESSION_STALE;
    if (MUTANT(dedupe_off) || MUTANT(dedupe_at_head_off))
        return SESSION_NEW;
    if (session_answered(table, session, number, answer))
        return SESSION_ANSWERED;
    if (number <= session_span_highest(session->appended) &&
        *session_skipped_slot(table, session, number) != session_skipped_mark(number))
        return SESSION_IN_FLIGHT;
    return SESSION_NEW;
}

/* Notes a request that skips numbers, or has one that was skipped. */
static __attribute__((noinline)) void session_appended_elsewhere(
    const struct session_table *table, struct session *session, const struct wire_request *request)
{
    const uint64_t highest = session_span_highest(session->appended);
    session->appended = session_span_with(session->appended, request);
    const uint64_t lowest = session_span_lowest(session->appended);
    if (request->number < lowest)
        return; /* its slot may be another number's */
    *session_skipped_slot(table, session, request->number) = 0;
    for (uint64_t skipped = highest < lowest ? lowest : highest + 1; skipped < request->number;
         skipped++)
        *session_skipped_slot(table, session, skipped) = session_skipped_mark(skipped);
}

static inline void session_appended(
    const struct session_table *table, struct session *session, const struct wire_request *request)
{
    if (MUTANT(in_flight_forgotten) || MUTANT(dedupe_at_apply_off))
        return;
    if (TORC_LIKELY(request->number == session_span_highest(session->appended) + 1))
        session->appended = session_span_next(session->appended, request);
    else
        session_appended_elsewhere(table, session, request);
}

/* Returns the session of a request, and marks it as used. NULL: this client has no such session. */
static inline struct session *session_used(struct session_table *table, uint32_t vnode,
    const struct wire_request *request, uint64_t life, uint64_t now_ns)
{
    struct session *session = session_of_request(table, vnode, request, life);
    if (session == NULL || (session->life != life && !MUTANT(session_of_anybody)))
        return NULL;
    session_head_renew(table, vnode, session);
    session->used_ns = now_ns;
    return session;
}

enum session_verdict session_request(struct session_table *table, uint32_t vnode,
    const struct wire_request *request, uint64_t life, uint64_t now_ns, struct torc_answer *answer)
{
    const struct session *session = session_used(table, vnode, request, life, now_ns);
    return session == NULL ? SESSION_UNKNOWN : session_asked(table, session, request, answer);
}

void session_in_flight(
    struct session_table *table, uint32_t vnode, const struct wire_request *request)
{
    struct session *session = session_find(table, vnode, &request->session);
    if (session == NULL || session_numbers(table, request) != SESSION_NEW)
        return;
    session_head_renew(table, vnode, session);
    session_appended(table, session, request);
}

bool session_take(struct session_table *table, uint32_t vnode, const struct wire_request *request,
    uint64_t life, uint64_t now_ns)
{
    struct torc_answer unused;
    struct session *session = session_used(table, vnode, request, life, now_ns);
    if (session == NULL || session_asked(table, session, request, &unused) != SESSION_NEW)
        return false;
    session_appended(table, session, request);
    return true;
}

/* The session unused for longest among the next `looks` places, being closed or not; or NULL. */
static struct session *session_idlest(struct session_table *table, uint32_t vnode, uint32_t looks)
{
    struct session_vnode *owner = &table->vnodes[vnode];
    struct session *places = session_vnode_places(table, vnode);
    struct session *idlest = NULL;
    for (uint32_t i = 0; i < looks && owner->count != 0; i++) {
        struct session *session = &places[owner->idle_cursor++ & table->places_mask];
        if (session->number == 0)
            continue;
        session_head_renew(table, vnode, session);
        if (idlest == NULL || session->used_ns < idlest->used_ns)
            idlest = session;
    }
    return idlest;
}

bool session_idle(
    struct session_table *table, uint32_t vnode, uint64_t before_ns, struct wire_session *id)
{
    struct session_vnode *owner = &table->vnodes[vnode];
    const bool all = table->places_mask < SESSION_IDLE_LOOKS;
    if (before_ns <= owner->idle_from_ns)
        return false;
    struct session *session =
        session_idlest(table, vnode, all ? table->places_mask + 1 : SESSION_IDLE_LOOKS);
    if (session != NULL && session->used_ns < before_ns) {
        session->used_ns = UINT64_MAX;
        *id = session_id(session);
        return true;
    }
    if (all)
        owner->idle_from_ns =
            session != NULL && session->used_ns < table->now_ns ? session->used_ns : table->now_ns;
    return false;
}

static bool session_is_of(const struct session *session, uint16_t account)
{
    return session->number != 0 && session->epoch >> WIRE_ACCOUNT_SHIFT == account;
}

bool session_idle_of(struct session_table *table, uint32_t vnode, uint16_t account,
    uint64_t before_ns, struct wire_session *id)
{
    struct session *places = session_vnode_places(table, vnode);
    for (uint32_t i = 0; i <= table->places_mask; i++) {
        if (!session_is_of(&places[i], account))
            continue;
        session_head_renew(table, vnode, &places[i]);
        if (places[i].used_ns >= before_ns)
            continue;
        places[i].used_ns = UINT64_MAX;
        *id = session_id(&places[i]);
        return true;
    }
    return false;
}

uint32_t session_count_of(const struct session_table *table, uint32_t vnode, uint16_t account)
{
    const struct session *places = session_vnode_places(table, vnode);
    uint32_t count = 0;
    for (uint32_t i = 0; i <= table->places_mask; i++)
        count += session_is_of(&places[i], account);
    return count;
}

bool session_leave(
    struct session_table *table, uint32_t vnode, const struct wire_session *id, uint64_t life)
{
    struct session *session = session_find(table, vnode, id);
    if (session == NULL || (session->life != life && !MUTANT(session_of_anybody)))
        return false;
    session_head_renew(table, vnode, session);
    if (session->used_ns == UINT64_MAX)
        return false;
    session->used_ns = UINT64_MAX;
    return true;
}

void session_forget_in_flight(struct session_table *table, uint32_t vnode)
{
    table->vnodes[vnode].changed = ++table->changes;
    table->vnodes[vnode].idle_from_ns = 0;
}
