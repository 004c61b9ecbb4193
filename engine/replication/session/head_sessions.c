/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Entries that open and close sessions, and how the head makes room for a new session.
 */
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/replication/head.h"

/* True if the log has an unapplied entry that opens the same session. Openings are rare. */
static bool vnode_open_in_flight(
    const struct vnode_set *set, uint32_t vnode, const struct wire_request *open)
{
    const struct log_stream *log = set->chains.log;
    for (uint64_t i = set->chains.chain[vnode].applied + 1; i <= log_last(log, vnode); i++) {
        const struct wire_request *request = &log_entry(log, vnode, i)->request;
        if (request->operation == WIRE_OP_SESSION_OPEN && request->argument == open->argument &&
            memcmp(&request->session, &open->session, sizeof open->session) == 0)
            return true;
    }
    return false;
}

/* Returns the number of sessions after all entries of the log are applied. */
static uint32_t vnode_sessions_to_come(const struct vnode_set *set, uint32_t vnode)
{
    const struct log_stream *log = set->chains.log;
    uint32_t count = session_count(set->sessions, vnode);
    if (MUTANT(sessions_to_come_uncounted))
        return count;
    for (uint64_t i = set->chains.chain[vnode].applied + 1; i <= log_last(log, vnode); i++) {
        const uint16_t operation = log_entry(log, vnode, i)->request.operation;
        count += operation == WIRE_OP_SESSION_OPEN;
        count -= operation == WIRE_OP_SESSION_CLOSE && count > 0;
    }
    return count;
}

bool vnode_close_idle(struct vnode_set *set, uint32_t vnode, uint64_t idle_ns)
{
    struct wire_request request = {.length = sizeof request, .operation = WIRE_OP_SESSION_CLOSE};
    uint64_t now_ns = set->chains.now_ns;
    /* Check the log first, since a session that is found is not found again. */
    if (now_ns <= idle_ns || !vnode_may_append(set, vnode) ||
        !session_idle(set->sessions, vnode, now_ns - idle_ns, &request.session))
        return false;
    vnode_append_own(set, vnode, &request);
    return true;
}

void head_close_session(
    struct vnode_set *set, uint32_t vnode, const struct wire_request *request, uint64_t life)
{
    if (set->chains.chain[vnode].refuses != 0 || !vnode_may_append(set, vnode) ||
        !session_leave(set->sessions, vnode, &request->session, life))
        return;
    head_create_rare(set, vnode, request, (struct torc_addr){0}, 0, 0);
}

/*
 * An account may have half of a partition's sessions. True if it may open one more, perhaps after
 * an entry that ends an idle one of its own.
 */
static bool vnode_account_may_open(struct vnode_set *set, uint32_t vnode, uint16_t account)
{
    const struct log_stream *log = set->chains.log;
    const uint64_t now_ns = set->chains.now_ns,
                   kept_ns = ring_session_kept_ns(&set->ring->class[0]);
    struct wire_request close = {.length = sizeof close, .operation = WIRE_OP_SESSION_CLOSE};
    uint32_t count = session_count_of(set->sessions, vnode, account);
    for (uint64_t i = set->chains.chain[vnode].applied + 1; i <= log_last(log, vnode); i++) {
        const struct wire_request *request = &log_entry(log, vnode, i)->request;
        count += request->operation == WIRE_OP_SESSION_OPEN && request->session.number == account;
        count -= request->operation == WIRE_OP_SESSION_CLOSE && count > 0 &&
                 wire_session_account(&request->session) == account;
    }
    if (2 * count < set->ring->class[0].sessions || MUTANT(account_takes_all_sessions))
        return true;
    if (now_ns <= kept_ns || !vnode_may_append(set, vnode) ||
        !session_idle_of(set->sessions, vnode, account, now_ns - kept_ns, &close.session))
        return false;
    vnode_append_own(set, vnode, &close);
    COUNT(set->counters->sessions_ended);
    return true;
}

/*
 * True if there is a session for the request, perhaps after an entry that ends the idlest one. That
 * entry goes first, so that the new client need not repeat its request.
 */
static bool ensure_session_fits(struct vnode_set *set, uint32_t vnode, uint16_t account)
{
    const struct ring_class *class = &set->ring->class[0];

    if (account != 0 && !vnode_account_may_open(set, vnode, account))
        return false;
    if (vnode_sessions_to_come(set, vnode) < class->sessions)
        return true;
    if (!vnode_close_idle(
            set, vnode, MUTANT(session_ended_in_use) ? 0 : ring_session_kept_ns(class)))
        return false;
    COUNT(set->counters->sessions_ended);
    return true;
}

/* Appends a SESSION_OPEN, unless it is a retry or no session is free. */
void head_open_session(struct vnode_set *set, uint32_t vnode, const struct wire_request *request,
    struct vnode_caller caller)
{
    struct wire_session session;
    if (session_by_opener(set->sessions, vnode, session_opener(request), &session)) {
        COUNT(set->counters->answered_again);
        caller.session = session;
        vnode_reply(set, &caller, TORC_STATUS_OK, request->argument, 0);
        return;
    }
    if (vnode_open_in_flight(set, vnode, request)) {
        COUNT(set->counters->retry_in_flight);
        return;
    }
    if (head_takes_entries(set, vnode) &&
        !ensure_session_fits(set, vnode, session_opener(request).account)) {
        COUNT(set->counters->refused_sessions_full);
        vnode_reply(
            set, &caller, TORC_STATUS_SESSIONS_FULL, request->argument, 100 * VNODE_BUSY_DELAY_US);
        return;
    }
    head_append(set, vnode, request, 0, 0, &caller);
}
