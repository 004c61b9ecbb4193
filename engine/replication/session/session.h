/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The sessions of one worker's vnodes: which requests were answered, and how (rule 11). This state
 * changes only by committed entries, and is equal on every member. In addition, a head keeps which
 * requests are in flight, and when a session was last used.
 *
 * A session has memory for one answer. While its client awaits several, it borrows one of its
 * vnode's windows (rules S1 and S2).
 *
 * Context: the worker that owns the vnodes.
 */
#ifndef SESSION_SESSION_H
#define SESSION_SESSION_H

#include <stdbool.h>

#include <torc/service.h>

#include "engine/base/arena.h"
#include "engine/wire/messages.h"

struct session_table; /* of all vnodes of a worker */
struct session;       /* one of them */
struct session_slot;  /* for the answer to a request */

/*
 * A request names the lowest number that its client still awaits: number - awaited_behind. The
 * lowest number of a session is the maximum of these. A number below it is STALE, and a number
 * `window` or more above it is AHEAD. So each number in between has a slot of its own.
 *
 * Malformed requests get the same verdict on every member. A number of 0, or a lowest number below
 * 1, is STALE. A lowest number `window` or more behind, or a number above SESSION_NUMBER_MAX, is
 * AHEAD.
 */
#define SESSION_NUMBER_MAX ((UINT64_C(1) << 48) - 1)

/*
 * Returns the second half of a session's id: the number of the entry that opened it, and above 48
 * bits the partition. So two vnodes never have the same id, even if one inherits the other's
 * sessions. An entry without a life is of disk format 1, whose ids had only the number.
 */
static inline uint64_t session_number(const struct wire_entry *open)
{
    const uint64_t partition = open->request.session.epoch != 0 ? open->partition : 0;
    return open->sequence | partition << 48;
}

/* The client that opened a session. Only its packets may use it, since the id can be guessed. */
struct session_opener {
    uint64_t life;    /* of the client; 0: of protocol version 1, so no client can use it */
    uint64_t nonce;   /* tells the client's SESSION_OPENs apart */
    uint16_t account; /* of the client; 0: none. The session's id has it, too */
    uint16_t limit;   /* sessions that the head allowed the vnode; 0: as many as it has windows */
};
static inline struct session_opener session_opener(const struct wire_request *open)
{
    return (struct session_opener){.life = open->session.epoch,
        .nonce = open->argument,
        .account = (uint16_t)open->session.number};
}

static inline struct session_opener session_opener_of_entry(const struct wire_entry *open)
{
    struct session_opener opener = session_opener(&open->request);
    opener.limit = (uint16_t)open->hash;
    return opener;
}

/* The other half of the id of the session that an entry opens. */
static inline uint64_t session_epoch(const struct wire_entry *open)
{
    return open->epoch | wire_no_session(open->request.session.number).epoch;
}

enum session_verdict {
    SESSION_NEW,       /* never seen: append it */
    SESSION_IN_FLIGHT, /* an entry of it is in the log, not committed as far as is known here */
    SESSION_ANSWERED,  /* applied: here is the first answer */
    SESSION_STALE,     /* the client no longer awaits this number */
    SESSION_AHEAD,     /* outside the window: the client must wait for answers first */
    SESSION_UNKNOWN,   /* no such session: never opened here, ended, or another client's */
    SESSION_NO_WINDOW, /* new, but its client awaits other answers, and all windows are in use */
};

#define SESSION_FROZEN_MAX TORC_FROZEN_MOST

/* SESSION_OPENs that a head may have in its log once sessions grow. A member has memory for so many
 * sessions more than it reports, since the entries of an earlier ring may still arrive (S4). */
#define SESSION_OPENS_MAX 30u

struct session_shape {
    uint32_t vnodes;
    uint32_t sessions; /* of each vnode */
    uint32_t windows;  /* of each vnode; also the limit of sessions where an entry names none */
    uint32_t window;   /* answers in a window; a power of 2 */
};

/*
 * Returns NULL when the arena only counts. A session takes 38 bytes, and 70 for each slot of a
 * table that is at most two thirds full. A window takes 20 bytes for each answer. Each of
 * SESSION_FROZEN_MAX snapshots has a copy of one vnode's sessions.
 */
struct session_table *session_create(struct arena *arena, struct session_shape shape);

/* The most sessions for which a vnode's table has `places` slots, a power of 2. */
static inline uint32_t session_fitting(uint32_t places)
{
    return (uint32_t)((2 * (uint64_t)places - 1) / 3);
}

/* Sets the time of last use for new sessions, and for those that a new head has not seen in use.
 * Call it once a loop. The time never goes back. */
void session_clock(struct session_table *table, uint64_t now_ns);

/* ---- committed state: on every member, in log order ---- */

/* Opens the session (epoch, number), and sets *id. Returns OK, or SESSIONS_FULL if the vnode has
 * `opener.limit` sessions. If the same opener has a session of this vnode, *id is that one. */
uint16_t session_open(struct session_table *table, uint32_t vnode, uint64_t epoch, uint64_t number,
    struct session_opener opener, struct wire_session *id);

/* Ends a session, if it exists. */
void session_close(struct session_table *table, uint32_t vnode, const struct wire_session *id);

/*
 * Call it before an entry's operation is applied. NEW: apply it, and call session_applied with
 * *session. ANSWERED: an earlier entry had the same request, and *answer is its answer. Requests in
 * flight do not matter here. session_applied keeps the answer, and the lowest number that the
 * client awaits. It cuts a version or status that is too long to keep.
 *
 * After NO_WINDOW, and if a NEW request has no effect yet, call session_deferred instead: the
 * session keeps no answer, and the head appends the request again when the client repeats it.
 */
enum session_verdict session_apply(struct session_table *table, uint32_t vnode,
    const struct wire_request *request, struct session **session, struct torc_answer *answer);
void session_applied(struct session_table *table, uint32_t vnode, struct session *session,
    const struct wire_request *request, struct torc_answer *answer);
void session_deferred(struct session_table *table, struct session *session, uint64_t number);
/* For an entry that was applied; changes nothing. ANSWERED: with *answer. NEW: it was deferred. */
enum session_verdict session_recall(struct session_table *table, uint32_t vnode,
    const struct wire_request *request, struct torc_answer *answer);

/* ---- what a head keeps beside it ---- */

/* Judges a request of the client with that life, and marks the session as used. For a session of
 * another client it changes nothing, and returns UNKNOWN. */
enum session_verdict session_request(struct session_table *table, uint32_t vnode,
    const struct wire_request *request, uint64_t life, uint64_t now_ns, struct torc_answer *answer);
/* Notes that the head appends the request. False: it needs a window, and finds none. */
bool session_in_flight(
    struct session_table *table, uint32_t vnode, const struct wire_request *request);
/* Does both, unless the request has to borrow a window. True: the head must append it. */
bool session_take(struct session_table *table, uint32_t vnode, const struct wire_request *request,
    uint64_t life, uint64_t now_ns);
/* True if this opener has a session of the vnode. Then sets *id. */
bool session_by_opener(const struct session_table *table, uint32_t vnode,
    struct session_opener opener, struct wire_session *id);
/*
 * Searches the next SESSION_IDLE_LOOKS sessions for the session that was unused longest. If that
 * was before `before_ns`, sets *id and returns true. The session then counts as being closed, and
 * is not found again until it is used or until session_forget_in_flight. Each call continues where
 * the last one ended.
 */
#define SESSION_IDLE_LOOKS 128u
bool session_idle(
    struct session_table *table, uint32_t vnode, uint64_t before_ns, struct wire_session *id);
/* The same among the sessions of one account. */
bool session_idle_of(struct session_table *table, uint32_t vnode, uint16_t account,
    uint64_t before_ns, struct wire_session *id);
uint32_t session_count_of(const struct session_table *table, uint32_t vnode, uint16_t account);
/* True if the client with that life has this session, and it is not being closed yet. Then it
 * counts as being closed, as after session_idle. */
bool session_leave(
    struct session_table *table, uint32_t vnode, const struct wire_session *id, uint64_t life);
/* Forgets the vnode's requests in flight, and counts its sessions as used now. Call it when
 * the chain of a head changes. */
void session_forget_in_flight(struct session_table *table, uint32_t vnode);
/* Notes that a request in the head's log may count as new, as when its session has no window. */
void session_overlooked(struct session_table *table, uint32_t vnode);
/* True if that has happened since session_forget_in_flight. */
bool session_may_overlook(const struct session_table *table, uint32_t vnode);
/* If that was over grace_ns ago, each session counts as used only when this member last saw it. */
void session_end_grace(struct session_table *table, uint32_t vnode, uint64_t grace_ns);

uint32_t session_count(const struct session_table *table, uint32_t vnode);
/* Sessions that each vnode has memory for. */
uint32_t session_capacity(const struct session_table *table);

/* ---- snapshots of the committed part: session_snapshot.c ---- */

/*
 * These calls have the contracts of a service's (include/torc/service.h), except that a snapshot of
 * sessions never runs out of memory, and thaws at once. Restored sessions count as used now
 * (session_clock). session_restore returns -TORC_EINVAL also for two sessions with one id or
 * opener, and for answers outside the window; -TORC_ENOMEM for more sessions or windows than a
 * vnode has.
 */
int session_freeze(struct session_table *table, uint32_t vnode);
int session_frozen_read(struct session_table *table, uint32_t vnode, const struct torc_cursor *from,
    uint8_t *out, uint32_t out_bytes, struct torc_frozen_piece *piece);
int session_frozen_done(
    struct session_table *table, uint32_t vnode, const struct torc_cursor *before);
void session_thaw(struct session_table *table, uint32_t vnode);
int session_restore(
    struct session_table *table, uint32_t vnode, const uint8_t *records, uint32_t bytes);
/* The same for records of disk format 1, whose sessions no client can use. */
int session_restore_former(
    struct session_table *table, uint32_t vnode, const uint8_t *records, uint32_t bytes);
int session_restore_end(struct session_table *table, uint32_t vnode);
bool session_clear(struct session_table *table, uint32_t vnode, uint32_t budget);

#endif
