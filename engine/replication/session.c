/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Exactly once (rule 11). The head recognizes a repeated request here, and every member checks
 * again before it applies an entry (vnode_apply_request).
 *
 * A vnode's sessions lie in an open-addressing table of cache lines, by the id's hash, never more
 * than two thirds full; removal shifts back what follows, so there are no tombstones. Answers and
 * requests in flight lie apart, 16 and 8 bytes a slot, by the session's index, which it keeps when
 * its line is moved. The line says up to which number there can be any, so that a new request, the
 * common case, reads the line alone, and four answers in a row are written to one more.
 */
#include <string.h>

#include "engine/base/assert.h"
#include "engine/base/mutant.h"
#include "engine/replication/session_record.h"
#include "engine/replication/session_table.h"

static uint32_t session_places_for(uint32_t sessions)
{
    uint32_t places = 2;
    while (places < sessions + sessions / 2 + 1)
        places *= 2;
    return places;
}

static void session_vnode_init(struct session_table *table, uint32_t vnode)
{
    uint32_t *unused = &table->unused[(size_t)vnode * table->sessions];
    uint32_t *where = &table->where[(size_t)vnode * table->sessions];
    for (uint32_t i = 0; i < table->sessions; i++) {
        unused[i] = (vnode + 1) * table->sessions - 1 - i;
        where[i] = SESSION_NOWHERE;
    }
    table->generation[vnode] = 1;
}

struct session_table *session_create(
    struct arena *arena, uint32_t vnodes, uint32_t sessions, uint32_t window)
{
    TORC_ASSERT(window != 0 && (window & (window - 1)) == 0);
    TORC_ASSERT(sessions != 0 && (uint64_t)vnodes * sessions < UINT32_MAX / 4);
    uint32_t places = session_places_for(sessions);
    size_t all = (size_t)vnodes * sessions;
    struct session_table *table = ARENA_ARRAY(arena, struct session_table, 1);
    struct session_table made = {
        .place = ARENA_ARRAY(arena, struct session, (size_t)vnodes * places),
        .answer = ARENA_ARRAY(arena, struct session_slot, all * window),
        .in_flight = ARENA_ARRAY(arena, uint32_t, all * window),
        .nonce = ARENA_ARRAY(arena, uint64_t, all),
        .where = ARENA_ARRAY(arena, uint32_t, all),
        .unused = ARENA_ARRAY(arena, uint32_t, all),
        .vnodes = ARENA_ARRAY(arena, struct session_vnode, vnodes),
        .generation = ARENA_ARRAY(arena, uint32_t, vnodes),
        .sessions = sessions,
        .places_mask = places - 1,
        .places_log2 = (uint32_t)__builtin_ctz(places),
        .window = window,
        .window_shift = (uint32_t)__builtin_ctz(window),
    };
    session_take_snapshots(&made, arena, vnodes);
    if (table == NULL)
        return NULL;
    *table = made;
    for (uint32_t i = 0; i < vnodes; i++)
        session_vnode_init(table, i);
    return table;
}

void session_clock(struct session_table *table, uint64_t now_ns)
{
    if (now_ns > table->now_ns)
        table->now_ns = now_ns;
}

/* ---- the table of places ---- */

struct session *session_look_further(
    const struct session_table *table, uint32_t vnode, const struct wire_session *id)
{
    struct session *places = session_vnode_places(table, vnode);
    uint64_t at = session_home(table->places_log2, id);
    while (places[at].number != 0) {
        if (places[at].number == id->number && places[at].epoch == id->epoch)
            return &places[at];
        at = (at + 1) & table->places_mask;
    }
    return NULL;
}

struct session *session_look_up(
    const struct session_table *table, uint32_t vnode, const struct wire_session *id)
{
    return session_find(table, vnode, id);
}

void session_prefetch(
    const struct session_table *table, uint32_t vnode, const struct wire_session *id)
{
    __builtin_prefetch(session_at_home(session_places_of(table), vnode, id), 1);
}

static uint32_t *session_in_flight_slot(
    const struct session_table *table, const struct session *session, uint64_t number)
{
    size_t first = (size_t)session->index << table->window_shift;
    return &table->in_flight[first + (number & (table->window - 1))];
}

/*
 * What a slot has while the request with that number is in flight; never 0. Two numbers of one slot
 * differ in a bit above the lowest, unless the window is 1, when only the last one matters. They
 * cannot differ in the upper half alone, since each request overwrites the one a window before it.
 */
static inline uint32_t session_in_flight_mark(uint64_t number)
{
    return (uint32_t)number | 1;
}

/* ---- opening and closing ---- */

static const struct session *session_opened_by(
    const struct session_table *table, uint32_t vnode, struct session_opener opener)
{
    size_t first = (size_t)vnode * table->sessions;
    for (size_t i = first; i < first + table->sessions; i++) {
        if (table->nonce[i] != opener.nonce || table->where[i] == SESSION_NOWHERE)
            continue;
        const struct session *session = &session_vnode_places(table, vnode)[table->where[i]];
        const struct wire_session id = session_id(session);
        if (session->life == opener.life &&
            (wire_session_account(&id) == opener.account || MUTANT(opener_of_any_account)))
            return session;
    }
    return NULL;
}

bool session_by_opener(const struct session_table *table, uint32_t vnode,
    struct session_opener opener, struct wire_session *id)
{
    const struct session *session = session_opened_by(table, vnode, opener);
    if (session == NULL)
        return false;
    *id = session_id(session);
    return true;
}

static struct session *session_put(struct session_table *table, uint32_t vnode, struct session made)
{
    struct session *places = session_vnode_places(table, vnode);
    const struct wire_session id = session_id(&made);
    uint32_t at = (uint32_t)session_home(table->places_log2, &id);
    while (places[at].number != 0)
        at = (at + 1) & table->places_mask;
    places[at] = made;
    table->where[made.index] = at;
    return &places[at];
}

struct session *session_make(struct session_table *table, uint32_t vnode,
    const struct wire_session *id, struct session_opener opener)
{
    struct session_vnode *owner = &table->vnodes[vnode];
    const uint32_t *unused = &table->unused[(size_t)vnode * table->sessions];
    TORC_ASSERT(owner->count < table->sessions);
    struct session made = {.epoch = id->epoch,
        .number = id->number,
        .life = opener.life,
        .lowest = 1,
        .used_ns = opener.life == 0 ? 0 : table->now_ns, /* nobody's: it ends first */
        .index = unused[table->sessions - 1 - owner->count],
        .generation = table->generation[vnode]};
    if (TORC_UNLIKELY(table->frozen_now != 0))
        session_keep(table, vnode, made.index);
    table->nonce[made.index] = opener.nonce;
    memset(session_answer_slot(table, &made, 0), 0, table->window * sizeof(struct session_slot));
    memset(session_in_flight_slot(table, &made, 0), 0, table->window * sizeof(uint32_t));
    owner->count++;
    return session_put(table, vnode, made);
}

uint16_t session_open(struct session_table *table, uint32_t vnode, uint64_t epoch, uint64_t number,
    struct session_opener opener, struct wire_session *id)
{
    TORC_ASSERT(number != 0);
    if (session_by_opener(table, vnode, opener, id))
        return TORC_STATUS_OK;
    if (table->vnodes[vnode].count == table->sessions)
        return TORC_STATUS_SESSIONS_FULL;
    *id = (struct wire_session){.epoch = epoch, .number = number};
    session_make(table, vnode, id, opener);
    return TORC_STATUS_OK;
}

/* Empties a place, and moves back those after it that would not be found across the hole. */
static void session_place_clear(struct session_table *table, uint32_t vnode, uint32_t hole)
{
    struct session *places = session_vnode_places(table, vnode);
    uint32_t mask = table->places_mask;
    for (uint32_t at = (hole + 1) & mask; places[at].number != 0; at = (at + 1) & mask) {
        const struct wire_session id = session_id(&places[at]);
        uint32_t home = (uint32_t)session_home(table->places_log2, &id);
        if (((at - home) & mask) < ((at - hole) & mask))
            continue;
        places[hole] = places[at];
        table->where[places[hole].index] = hole;
        hole = at;
    }
    memset(&places[hole], 0, sizeof places[hole]);
}

void session_close(struct session_table *table, uint32_t vnode, const struct wire_session *id)
{
    const struct session *session = session_find(table, vnode, id);
    if (session == NULL)
        return;
    struct session_vnode *owner = &table->vnodes[vnode];
    uint32_t *unused = &table->unused[(size_t)vnode * table->sessions];
    if (TORC_UNLIKELY(table->frozen_now != 0))
        session_keep(table, vnode, session->index);
    owner->count--;
    unused[table->sessions - 1 - owner->count] = session->index;
    table->where[session->index] = SESSION_NOWHERE;
    session_place_clear(table, vnode, (uint32_t)(session - session_vnode_places(table, vnode)));
}

uint32_t session_count(const struct session_table *table, uint32_t vnode)
{
    return table->vnodes[vnode].count;
}

/* ---- what a head keeps beside it ---- */

/* Of another generation: the head that it speaks of had other entries. */
static void session_head_renew(struct session_table *table, uint32_t vnode, struct session *session)
{
    if (TORC_LIKELY(session->generation == table->generation[vnode]))
        return;
    session->generation = table->generation[vnode];
    session->appended = 0;
    session->used_ns = session->life == 0 ? 0 : table->now_ns;
    memset(session_in_flight_slot(table, session, 0), 0, table->window * sizeof(uint32_t));
}

static inline enum session_verdict session_asked(const struct session_table *table,
    const struct session *session, const struct wire_request *request, struct torc_answer *answer)
{
    const uint64_t number = request->number;
    enum session_verdict verdict = session_numbers(table, request);
    if (verdict != SESSION_NEW)
        return verdict;
    if ((number < session->lowest || number < session_span_lowest(session->appended)) &&
        !MUTANT(stale_taken))
        return SESSION_STALE;
    if (MUTANT(dedupe_off) || MUTANT(dedupe_at_head_off))
        return SESSION_NEW;
    if (session_answered(table, session, number, answer))
        return SESSION_ANSWERED;
    if (number <= session_span_highest(session->appended) &&
        *session_in_flight_slot(table, session, number) == session_in_flight_mark(number))
        return SESSION_IN_FLIGHT;
    return SESSION_NEW;
}

/* The span with a request in it that is within the window of its lowest. */
static inline uint64_t session_span_with(uint64_t span, const struct wire_request *request)
{
    uint64_t lowest = session_span_lowest(span), highest = session_span_highest(span);
    if (request->number > highest)
        highest = request->number;
    if (session_lowest(request) > lowest && !MUTANT(lowest_not_raised))
        lowest = session_lowest(request);
    return session_span(lowest, highest);
}

static inline void session_appended(
    struct session_table *table, struct session *session, const struct wire_request *request)
{
    if (MUTANT(in_flight_forgotten) || MUTANT(dedupe_at_apply_off))
        return;
    session->appended = session_span_with(session->appended, request);
    if (request->number >= session_span_lowest(session->appended)) /* else its slot may be
                                                                      another's */
        *session_in_flight_slot(table, session, request->number) =
            session_in_flight_mark(request->number);
}

/* The session of a client's request, which marks it as used; NULL: it has none such. */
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
    table->generation[vnode]++;
    table->vnodes[vnode].idle_from_ns = 0;
}
