/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Sessions of the vnodes of one worker: who has been answered what (design rule 11). Committed
 * state, changed by entries only, alike on every member; plus what only a head keeps beside it:
 * which requests are in flight, and when a session was last used.
 *
 * Context: the worker that owns the vnodes.
 */
#ifndef REPLICATION_SESSION_H
#define REPLICATION_SESSION_H

#include <stdbool.h>

#include <torc/service.h>

#include "engine/base/arena.h"
#include "engine/wire/messages.h"

struct session_table; /* of all vnodes of a worker */
struct session;       /* one of them */
struct session_slot;  /* for the answer to a request */

/*
 * A request says which is the lowest number its client still awaits: number - awaited_behind. The
 * lowest of a session is the highest that any of its requests said. A number below it is STALE, a
 * number `window` or more above it is AHEAD, so that each number in between has a slot of its own.
 * The slot says whose it is: window numbers later it has another owner.
 *
 * Malformed, and the same everywhere: a number of 0, or a lowest below 1, is STALE; a lowest
 * that is `window` or more behind, and a number above SESSION_NUMBER_MAX, is AHEAD.
 */
#define SESSION_NUMBER_MAX ((UINT64_C(1) << 48) - 1)

/*
 * What a session's id has beside the epoch of the entry that opened it: the entry's number, and the
 * partition's above its 48 bits. So the ids of two vnodes never meet, should one inherit the
 * other's sessions. One without a life is of disk format 1, whose ids had the number alone.
 */
static inline uint64_t session_number(const struct wire_entry *open)
{
    const uint64_t partition = open->request.session.epoch != 0 ? open->partition : 0;
    return open->sequence | partition << 48;
}

/* Who opened a session. Only packets of that life write in it: its id travels in the clear, and can
 * be guessed. */
struct session_opener {
    uint64_t life;    /* of the client; 0: of one that spoke version 1, and so nobody's any more */
    uint64_t nonce;   /* tells its openings apart */
    uint16_t account; /* of the client; 0: none. The session's id has it, too */
};
static inline struct session_opener session_opener(const struct wire_request *open)
{
    return (struct session_opener){.life = open->session.epoch,
        .nonce = open->argument,
        .account = (uint16_t)open->session.number};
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
    SESSION_STALE,     /* the client said that it does not await this number any more */
    SESSION_AHEAD,     /* outside the window: the client must wait for answers first */
    SESSION_UNKNOWN,   /* no such session: never opened here, ended, or another client's */
};

#define SESSION_FROZEN_MAX TORC_FROZEN_MOST

/*
 * `sessions` a vnode, `window` (power of 2) answers kept for each. NULL when the arena only counts.
 * A vnode takes, for each of its sessions, (16 + 4) * window bytes of answers and of skipped
 * numbers, 16 of lists, and 64 for each place in a table of which at most two thirds are filled.
 * Each of SESSION_FROZEN_MAX snapshots takes 16 * window + 57 for each session of one vnode.
 */
struct session_table *session_create(
    struct arena *arena, uint32_t vnodes, uint32_t sessions, uint32_t window);

/*
 * The time by which sessions that are opened from now on, or whose use this member has not seen
 * because it was not the head, count as last used. Once a loop will do. Never goes back.
 */
void session_clock(struct session_table *table, uint64_t now_ns);

/* ---- committed state: on every member, in log order ---- */

/*
 * Opens the session (epoch, number), which its entry names, remembering who opened it. OK, or
 * SESSIONS_FULL (alike on every member). The same opener as of an open session of this vnode:
 * answers that session in *id instead of opening another.
 */
uint16_t session_open(struct session_table *table, uint32_t vnode, uint64_t epoch, uint64_t number,
    struct session_opener opener, struct wire_session *id);

/* Ends a session. Nothing if there is none such. */
void session_close(struct session_table *table, uint32_t vnode, const struct wire_session *id);

/*
 * Before an entry's operation is applied: NEW: apply it and call session_applied, with the *session
 * that this call found; ANSWERED: it was applied before (a second entry of one request): status and
 * version of *answer are those of the first answer; else as named. Never looks at what is in
 * flight. session_applied remembers the answer, and the lowest number that the client awaits; it
 * cuts a version or status that is too long to be remembered.
 */
enum session_verdict session_apply(struct session_table *table, uint32_t vnode,
    const struct wire_request *request, struct session **session, struct torc_answer *answer);
void session_applied(struct session_table *table, uint32_t vnode, struct session *session,
    const struct wire_request *request, struct torc_answer *answer);

/* ---- what a head keeps beside it ---- */

/* A request from a client of that life, or a retry of one. now_ns marks the session as used. Of
 * another's session nothing is told or changed: UNKNOWN. */
enum session_verdict session_request(struct session_table *table, uint32_t vnode,
    const struct wire_request *request, uint64_t life, uint64_t now_ns, struct torc_answer *answer);
/* The head appended it. */
void session_in_flight(
    struct session_table *table, uint32_t vnode, const struct wire_request *request);
/* Both in one, for a head that appends the request if it is NEW: true. */
bool session_take(struct session_table *table, uint32_t vnode, const struct wire_request *request,
    uint64_t life, uint64_t now_ns);
/* The open session of this vnode that was opened so: fills in *id. */
bool session_by_opener(const struct session_table *table, uint32_t vnode,
    struct session_opener opener, struct wire_session *id);
/*
 * Looks at the next SESSION_IDLE_LOOKS places of the vnode's table and chooses the session that was
 * unused for longest, if it was last used before `before_ns` and is not being closed yet. Fills in
 * *id and marks the session as being closed, until it is used again or session_forget_in_flight (a
 * lost mark only means that it is found again). False if there is none: each call goes on where the
 * one before ended, so call it again later.
 */
#define SESSION_IDLE_LOOKS 128u
bool session_idle(
    struct session_table *table, uint32_t vnode, uint64_t before_ns, struct wire_session *id);
/* The same among the sessions of one account, all of which it looks at. */
bool session_idle_of(struct session_table *table, uint32_t vnode, uint16_t account,
    uint64_t before_ns, struct wire_session *id);
uint32_t session_count_of(const struct session_table *table, uint32_t vnode, uint16_t account);
/*
 * The client of that life gives its session up. True if it has such a session, not yet being
 * closed: it is marked as being closed, like those that session_idle found.
 */
bool session_leave(
    struct session_table *table, uint32_t vnode, const struct wire_session *id, uint64_t life);
/* Forgets everything in flight on the vnode: another epoch, another suffix. */
void session_forget_in_flight(struct session_table *table, uint32_t vnode);

uint32_t session_count(const struct session_table *table, uint32_t vnode);

/* ---- snapshots of the committed part: session_snapshot.c ---- */

/*
 * The same calls with the same promises as those of a service (include/torc/service.h says them),
 * but that a snapshot of sessions never breaks, since there is room for all that may change, and
 * that thaw is done at once. Restored sessions count as used now (session_clock). session_restore
 * refuses as -TORC_EINVAL also sessions that no table would have: two of one id or one opener,
 * answers outside the window; and as -TORC_ENOMEM more sessions than a vnode has room for.
 */
int session_freeze(struct session_table *table, uint32_t vnode);
int session_frozen_read(struct session_table *table, uint32_t vnode, const struct torc_cursor *from,
    uint8_t *out, uint32_t out_bytes, struct torc_frozen_piece *piece);
int session_frozen_done(
    struct session_table *table, uint32_t vnode, const struct torc_cursor *before);
void session_thaw(struct session_table *table, uint32_t vnode);
int session_restore(
    struct session_table *table, uint32_t vnode, const uint8_t *records, uint32_t bytes);
/* The same for records of disk format 1, whose sessions are nobody's any more. */
int session_restore_former(
    struct session_table *table, uint32_t vnode, const uint8_t *records, uint32_t bytes);
int session_restore_end(struct session_table *table, uint32_t vnode);
bool session_clear(struct session_table *table, uint32_t vnode, uint32_t budget);

#endif
