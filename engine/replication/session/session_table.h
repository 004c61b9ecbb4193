/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The table of sessions, as the files session*.c share it.
 */
#ifndef SESSION_SESSION_TABLE_H
#define SESSION_SESSION_TABLE_H

#include "engine/base/assert.h"
#include "engine/replication/session/session.h"

/* All that the next request of a session touches, if its client awaits no earlier answer. */
struct session {
    uint64_t epoch; /* the id */
    uint64_t number;
    uint64_t life;
    /* committed: changed by entries only */
    uint64_t applied; /* session_span of the requests that were applied */
    uint64_t answer;  /* to the highest number, as in a slot; its result is in its slot */
    /* this member's own */
    uint64_t appended; /* at the head: session_span of requests appended */
    uint64_t used_ns;  /* last request that it took or applied; UINT64_MAX: being closed */
    /* Its slots: one of its own, or a window. Members may differ in these. */
    uint32_t first; /* in session_table.answer */
    uint32_t mask;  /* their number minus 1 */
};
static_assert(sizeof(struct session) == 64, "one cache line");

/* A span is a range of request numbers in one word. The lower 48 bits have the highest number, the
 * others its distance from the lowest number that the client awaits. 0: no request yet. */
static inline uint64_t session_span_highest(uint64_t span)
{
    return span & SESSION_NUMBER_MAX;
}

static inline uint64_t session_span_lowest(uint64_t span)
{
    return (span & SESSION_NUMBER_MAX) - (span >> 48);
}

static inline uint64_t session_span(uint64_t lowest, uint64_t highest)
{
    return (highest - lowest) << 48 | highest;
}

/*
 * The answer to a number: the version in the lower 48 bits, SESSION_HAS_RESULT, and above it the
 * status plus 1; 0: none. Each number within a session's span has a slot of its own. The answer to
 * the highest number is in the session itself.
 */
struct session_slot {
    uint64_t answer;
    uint64_t result; /* torc_answer.result, if it has one */
};
#define SESSION_HAS_RESULT (UINT64_C(1) << 48)
#define SESSION_STATUS     49u /* bits below the status */
static_assert(sizeof(struct session_slot) == 16, "four in a cache line");

/* Indices count within a vnode. A session keeps its index while it is open. A link is 1 + an
 * index, and 0 for none. */
struct session_vnode {
    uint32_t count;
    uint32_t made;   /* indices below it have been in use since the vnode last had no session */
    uint32_t unused; /* link to the first of these that is not in use */
    uint32_t lent;   /* windows that have a holder */
    uint32_t window_cursor, idle_cursor, account_cursor; /* where these searches continue */
    bool overlooks;                                      /* see session_may_overlook */
    uint64_t idle_from_ns; /* no session was last used before that; 0: not known */
    uint64_t round_ns;     /* the same among those before idle_cursor */
    uint64_t changed_ns;   /* all sessions count as used then, when the chain last changed */
};

/* What a request does not need of a session. */
struct session_cold {
    uint64_t nonce;
    uint32_t place; /* 1 + its place; 0: it is not open */
    uint32_t next;  /* link to the next one in its list of by_opener, or of unused ones */
};

/* Progress of restoring or clearing a vnode's sessions. */
struct session_moving {
    uint64_t filled;  /* the last number whose answer was restored */
    uint32_t filling; /* 1 + index of the session whose next record is to come; 0: none */
    uint32_t cleared; /* sessions that clear has gone through */
};

/* The committed part of a session as it was at a freeze. */
struct session_kept {
    uint64_t epoch;
    uint64_t number;  /* 0: it was not open */
    uint64_t applied; /* session_span */
    uint64_t answer;  /* to the highest */
    uint64_t life, nonce;
    const struct session_slot *slots;
    uint32_t mask;
};

/* A snapshot: copies of the sessions that changed since the freeze, by index within the vnode. */
struct session_frozen {
    uint8_t *is_kept;
    struct session_kept *kept;
    struct session_slot *answer; /* `stride`: the slots of `kept`, valid within their spans */
    uint32_t answers;            /* of these, in use */
    uint32_t vnode;
    uint32_t done; /* sessions before it are not read any more */
    uint32_t end;  /* no session from this index on was open */
    bool used;
};

struct session_table {
    struct session *place;       /* per vnode: places */
    struct session_slot *answer; /* per vnode: stride; its windows, then one for each index */
    uint32_t *skipped;           /* a mark for each of these slots (session_head.c) */
    uint32_t places_log2;
    uint32_t frozen_now; /* snapshots in use */
    uint64_t now_ns;
    uint32_t places_mask;
    uint32_t sessions, windows, window, stride;
    uint32_t *index_at;        /* per vnode and place */
    uint32_t *by_opener;       /* per vnode: places / 2 links, by the hash of life and nonce */
    struct session_cold *cold; /* per vnode and index */
    uint16_t *account;         /* likewise; 0 if it is not open */
    uint32_t *holder;          /* per vnode and window: link to the session that has it */
    struct session_vnode *vnodes;
    struct session_moving *moving; /* per vnode */
    struct session_frozen frozen[SESSION_FROZEN_MAX];
};

static inline struct session *session_vnode_places(
    const struct session_table *table, uint32_t vnode)
{
    return &table->place[(size_t)vnode << table->places_log2];
}

static inline struct session_cold *session_cold(
    const struct session_table *table, uint32_t vnode, uint32_t index)
{
    return &table->cold[(size_t)vnode * table->sessions + index];
}

/* Returns the open session with that index. */
static inline struct session *session_of_index(
    const struct session_table *table, uint32_t vnode, uint32_t index)
{
    return &session_vnode_places(table, vnode)[session_cold(table, vnode, index)->place - 1];
}

/* Returns the session with that index, or NULL if it is not open. */
static inline struct session *session_at(
    const struct session_table *table, uint32_t vnode, uint32_t index)
{
    const bool is_open = session_cold(table, vnode, index)->place != 0;
    return is_open ? session_of_index(table, vnode, index) : NULL;
}

static inline uint32_t session_index(
    const struct session_table *table, const struct session *session)
{
    return table->index_at[session - table->place];
}

/* The list of the vnode that has the session of this opener. */
static inline uint32_t *session_list_of(
    const struct session_table *table, uint32_t vnode, uint64_t life, uint64_t nonce)
{
    const uint64_t home =
        (life ^ nonce) * UINT64_C(0x9E3779B97F4A7C15) >> (64 - table->places_log2);
    return &table->by_opener[(((size_t)vnode << table->places_log2) + home) / 2];
}

/* The slot that the session with that index has while it has no window. */
static inline uint32_t session_own_slot(
    const struct session_table *table, uint32_t vnode, uint32_t index)
{
    return vnode * table->stride + table->windows * table->window + index;
}

static inline struct session_slot *session_answer_slot(
    const struct session_table *table, const struct session *session, uint64_t number)
{
    return &table->answer[session->first + ((uint32_t)number & session->mask)];
}

static inline uint32_t *session_skipped_slot(
    const struct session_table *table, const struct session *session, uint64_t number)
{
    return &table->skipped[session->first + ((uint32_t)number & session->mask)];
}

/* session_window.c: gives the session a window, unless it has one. False: it finds none. */
enum session_borrower { SESSION_AT_APPEND, SESSION_AT_APPLY };
bool session_borrow(struct session_table *table, uint32_t vnode, struct session *session,
    enum session_borrower when);
/* Takes the session's window back, if it has one. It must need only its last answer. */
void session_give_back(struct session_table *table, uint32_t vnode, struct session *session);

static inline struct wire_session session_id(const struct session *session)
{
    return (struct wire_session){.epoch = session->epoch, .number = session->number};
}

/* What it takes to find a session's first place. Loops use this copy, since the compiler would
 * otherwise read the table again after each write to memory. */
struct session_places {
    struct session *place;
    uint32_t log2;
};
static inline struct session_places session_places_of(const struct session_table *table)
{
    return (struct session_places){table->place, table->places_log2};
}

/* The first place of an id among those of its vnode. */
static inline uint64_t session_home(uint32_t places_log2, const struct wire_session *id)
{
    const uint64_t mixed = id->number + (id->epoch << 40 | id->epoch >> 24);
    return mixed * UINT64_C(0x9E3779B97F4A7C15) >> (64 - places_log2);
}
static inline struct session *session_at_home(
    struct session_places places, uint32_t vnode, const struct wire_session *id)
{
    return &places.place[((size_t)vnode << places.log2) + session_home(places.log2, id)];
}

/* Returns the session with this id, or NULL. The search begins at its first place. */
struct session *session_look_further(
    const struct session_table *table, uint32_t vnode, const struct wire_session *id);
static inline struct session *session_find_from(const struct session_table *table, uint32_t vnode,
    struct session *home, const struct wire_session *id)
{
    if (TORC_LIKELY(home->number == id->number && home->epoch == id->epoch && id->number != 0))
        return home;
    return session_look_further(table, vnode, id);
}
static inline struct session *session_find(
    const struct session_table *table, uint32_t vnode, const struct wire_session *id)
{
    return session_find_from(
        table, vnode, session_at_home(session_places_of(table), vnode, id), id);
}

static inline uint64_t session_lowest(const struct wire_request *request)
{
    return request->number - request->awaited_behind;
}

/* Judges a request by its numbers alone, for mask + 1 slots: NEW, STALE or AHEAD. */
static inline enum session_verdict session_numbers(
    uint32_t mask, const struct wire_request *request)
{
    if (TORC_UNLIKELY(request->awaited_behind >= request->number))
        return SESSION_STALE;
    if (TORC_UNLIKELY(request->awaited_behind > mask || request->number > SESSION_NUMBER_MAX))
        return SESSION_AHEAD;
    return SESSION_NEW;
}

/* Returns the span with one more request, which is within the window of its lowest number. */
static inline uint64_t session_span_with(uint64_t span, const struct wire_request *request)
{
    uint64_t lowest = session_span_lowest(span), highest = session_span_highest(span);
    if (request->number > highest)
        highest = request->number;
    if (session_lowest(request) > lowest)
        lowest = session_lowest(request);
    return session_span(lowest, highest);
}

/* The same for a request whose number follows the highest. Both candidates end in that number. */
static inline uint64_t session_span_next(uint64_t span, const struct wire_request *request)
{
    const uint64_t same_lowest = span + (UINT64_C(1) << 48) + 1;
    const uint64_t its_lowest = (uint64_t)request->awaited_behind << 48 | request->number;
    return its_lowest < same_lowest ? its_lowest : same_lowest;
}

/* The answer to a number that is not above the highest that was applied; false: it has none. */
bool session_answered_before(const struct session_table *table, const struct session *session,
    uint64_t number, struct torc_answer *answer);

/* Fills in the answer to a number, if it has one. */
static inline bool session_answered(const struct session_table *table,
    const struct session *session, uint64_t number, struct torc_answer *answer)
{
    return TORC_UNLIKELY(number <= session_span_highest(session->applied)) &&
           session_answered_before(table, session, number, answer);
}

/* "An unknown session is refused, never created" (rule 11). */
static inline struct session *session_of_request(
    struct session_table *table, uint32_t vnode, const struct wire_request *request)
{
    return session_find(table, vnode, &request->session);
}

/* session_find, not inline. */
struct session *session_look_up(
    const struct session_table *table, uint32_t vnode, const struct wire_session *id);
/* Adds a session with a new id. The vnode must have fewer than the maximum. */
struct session *session_make(struct session_table *table, uint32_t vnode,
    const struct wire_session *id, struct session_opener opener);

/*
 * Call it before a session changes while a snapshot exists. Keeps a copy if the snapshot needs it.
 */
void session_keep(struct session_table *table, uint32_t vnode, const struct session *session);
void session_keep_index(struct session_table *table, uint32_t vnode, uint32_t index);

/* Returns any answer as a slot has it, and writes its result to the slot of `number`. */
uint64_t session_answer_any(const struct session_table *table, const struct session *session,
    uint64_t number, struct torc_answer *answer);

/* The same, inline for an OK without a result. */
static inline uint64_t session_answer_word(const struct session_table *table,
    const struct session *session, uint64_t number, struct torc_answer *answer)
{
    if (TORC_LIKELY((answer->version >> 48 | answer->status | answer->bytes) == 0))
        return UINT64_C(1) << SESSION_STATUS | answer->version;
    struct torc_answer copy = *answer; /* so that the caller's can stay in registers */
    const uint64_t word = session_answer_any(table, session, number, &copy);
    answer->version = copy.version;
    answer->status = copy.status;
    return word;
}

/* True if a committed request follows the highest that was applied, and its session has a slot for
 * it. */
static inline bool session_is_next(
    const struct session *session, const struct wire_request *request)
{
    return request->number == session_span_highest(session->applied) + 1 &&
           session_numbers(session->mask, request) == SESSION_NEW;
}

/* session_applied for such a request. */
static inline __attribute__((always_inline)) void session_applied_next(struct session_table *table,
    uint32_t vnode, struct session *session, const struct wire_request *request,
    struct torc_answer *answer)
{
    if (TORC_UNLIKELY(table->frozen_now != 0))
        session_keep(table, vnode, session);
    session->applied = session_span_next(session->applied, request);
    session->used_ns = table->now_ns;
    if (request->awaited_behind != 0) /* else the client no longer awaits the earlier answer */
        session_answer_slot(table, session, request->number - 1)->answer = session->answer;
    session->answer = session_answer_word(table, session, request->number, answer);
}

/* The answer to a number of a session that session_live or a snapshot gave. */
static inline struct session_slot session_kept_answer(
    const struct session_kept *session, uint64_t number)
{
    struct session_slot slot = session->slots[number & session->mask];
    if (number == session_span_highest(session->applied))
        slot.answer = session->answer;
    return slot;
}

/* The committed part of a session as it is now. Number 0: it is not open. */
struct session_kept session_live(const struct session_table *table, uint32_t vnode, uint32_t index);

void session_take_snapshots(struct session_table *table, struct arena *arena, uint32_t vnodes);

#endif
