/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Session tables for tests, on the heap, and calls that read like what they do.
 */
#ifndef REPLICATION_SESSION_FIXTURE_H
#define REPLICATION_SESSION_FIXTURE_H

#include "engine/replication/session/session.h"
#include "tests/harness/memory_fixture.h"

/* free(*memory) when done. */
static inline struct session_table *fixture_sessions_of(struct session_shape shape, void **memory)
{
    struct arena counting = memory_counting();
    assert_null(session_create(&counting, shape));
    struct arena arena = memory_counted(counting);
    struct session_table *table = session_create(&arena, shape);
    assert_non_null(table);
    assert_int_equal(arena.used, counting.used);
    *memory = arena.base;
    return table;
}

/* The same with a window for each session. */
static inline struct session_table *fixture_sessions(
    uint32_t vnodes, uint32_t sessions, uint32_t window, void **memory)
{
    return fixture_sessions_of((struct session_shape){vnodes, sessions, sessions, window}, memory);
}

static inline struct wire_request fixture_request(
    struct wire_session id, uint64_t number, uint32_t behind)
{
    return (struct wire_request){
        .session = id, .number = number, .awaited_behind = (uint16_t)behind};
}

#define FIXTURE_LIFE 0x11feu

static inline struct session_opener fixture_opener(uint64_t nonce)
{
    return (struct session_opener){.life = FIXTURE_LIFE, .nonce = nonce};
}

/* A session on vnode 0, opened by entry (1, sequence), whose nonce is that number too. */
static inline struct wire_session fixture_open(struct session_table *table, uint64_t sequence)
{
    struct wire_session id;
    assert_int_equal(
        session_open(table, 0, 1, sequence, fixture_opener(sequence), &id), TORC_STATUS_OK);
    assert_true(id.epoch == 1 && id.number == sequence);
    return id;
}

/* A client's request on vnode 0, at time 1. */
static inline enum session_verdict fixture_ask(
    struct session_table *table, struct wire_session id, uint64_t number, uint32_t behind)
{
    struct wire_request request = fixture_request(id, number, behind);
    struct torc_answer answer;
    return session_request(table, 0, &request, FIXTURE_LIFE, 1, &answer);
}

/* The head appends it, if it is new. */
static inline enum session_verdict fixture_append(
    struct session_table *table, struct wire_session id, uint64_t number, uint32_t behind)
{
    struct wire_request request = fixture_request(id, number, behind);
    enum session_verdict verdict = fixture_ask(table, id, number, behind);
    if (verdict == SESSION_NEW && !session_in_flight(table, 0, &request))
        return SESSION_NO_WINDOW;
    return verdict;
}

/* Its entry is committed; if the operation is applied, version 1000 + number is the answer. */
static inline enum session_verdict fixture_apply(struct session_table *table,
    struct wire_session id, uint64_t number, uint32_t behind, struct torc_answer *answer)
{
    struct wire_request request = fixture_request(id, number, behind);
    struct session *session;
    enum session_verdict verdict = session_apply(table, 0, &request, &session, answer);
    if (verdict != SESSION_NEW)
        return verdict;
    *answer = (struct torc_answer){.status = TORC_STATUS_OK, .version = 1000 + number};
    session_applied(table, 0, session, &request, answer);
    return verdict;
}

#endif
