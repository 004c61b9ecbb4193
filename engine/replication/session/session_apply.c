/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What committed entries do to sessions: in log order, with the same result on every member.
 */
#include "engine/replication/session/session_record.h"
#include "engine/replication/session/session_table.h"

__attribute__((noinline)) bool session_answered_before(const struct session_table *table,
    const struct session *session, uint64_t number, struct torc_answer *answer)
{
    const uint64_t highest = session_span_highest(session->applied);
    struct session_slot slot = *session_answer_slot(table, session, number);
    if (number == highest)
        slot.answer = session->answer;
    if (slot.answer == 0)
        return false;
    *answer = (struct torc_answer){.status = (uint16_t)((slot.answer >> SESSION_STATUS) - 1),
        .version = slot.answer & SESSION_NUMBER_MAX};
    if ((slot.answer & SESSION_HAS_RESULT) != 0) {
        answer->bytes = sizeof answer->result;
        answer->result = slot.result;
    }
    return true;
}

static inline enum session_verdict session_judge(struct session_table *table, uint32_t vnode,
    const struct wire_request *request, struct session **session, struct torc_answer *answer)
{
    *session = session_of_request(table, vnode, request);
    if (*session == NULL)
        return SESSION_UNKNOWN;
    enum session_verdict verdict = session_numbers(table->window - 1, request);
    if (verdict != SESSION_NEW)
        return verdict;
    if (request->number < session_span_lowest((*session)->applied))
        return SESSION_STALE;
    return session_answered(table, *session, request->number, answer) ? SESSION_ANSWERED
                                                                      : SESSION_NEW;
}

enum session_verdict session_recall(struct session_table *table, uint32_t vnode,
    const struct wire_request *request, struct torc_answer *answer)
{
    struct session *session;
    return session_judge(table, vnode, request, &session, answer);
}

enum session_verdict session_apply(struct session_table *table, uint32_t vnode,
    const struct wire_request *request, struct session **session, struct torc_answer *answer)
{
    const enum session_verdict verdict = session_judge(table, vnode, request, session, answer);
    if (verdict != SESSION_NEW)
        return verdict;
    return request->awaited_behind <= (*session)->mask ||
                   session_borrow(table, vnode, *session, SESSION_AT_APPLY)
               ? SESSION_NEW
               : SESSION_NO_WINDOW;
}

/* Cuts what does not fit a slot before the first answer is sent, so that a retry gets the same. */
__attribute__((noinline)) uint64_t session_answer_any(const struct session_table *table,
    const struct session *session, uint64_t number, struct torc_answer *answer)
{
    answer->version &= SESSION_NUMBER_MAX;
    if (answer->status >= SESSION_ANSWER_OK_0)
        answer->status = SESSION_ANSWER_OK_0 - 1;
    const uint64_t word =
        (answer->status + 1ull) << SESSION_STATUS | (answer->version & SESSION_NUMBER_MAX);
    if (answer->bytes == 0)
        return word;
    session_answer_slot(table, session, number)->result = answer->result;
    return word | SESSION_HAS_RESULT;
}

/* session_applied for a request that skips numbers, or has one that was skipped. */
static __attribute__((noinline)) void session_applied_elsewhere(struct session_table *table,
    uint32_t vnode, struct session *session, const struct wire_request *request,
    struct torc_answer *answer)
{
    const uint64_t number = request->number, highest = session_span_highest(session->applied);
    if (table->frozen_now != 0)
        session_keep(table, vnode, session);
    session->applied = session_span_with(session->applied, request);
    session->used_ns = table->now_ns;
    const uint64_t word = session_answer_word(table, session, number, answer);
    if (number < highest) {
        session_answer_slot(table, session, number)->answer = word;
        return;
    }
    session_answer_slot(table, session, highest)->answer = session->answer;
    session->answer = word;
    /* Skipped numbers have no answer. Their slots had those of earlier numbers. */
    uint64_t skipped = number - highest > session->mask ? number - session->mask : highest + 1;
    for (; skipped < number; skipped++)
        session_answer_slot(table, session, skipped)->answer = 0;
}

void session_applied(struct session_table *table, uint32_t vnode, struct session *session,
    const struct wire_request *request, struct torc_answer *answer)
{
    if (TORC_LIKELY(request->number == session_span_highest(session->applied) + 1))
        session_applied_next(table, vnode, session, request, answer);
    else
        session_applied_elsewhere(table, vnode, session, request, answer);
}
