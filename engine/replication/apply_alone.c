/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Entries that are applied alone: those of the engine itself, and requests that may have been
 * answered before.
 */
#include "engine/base/assert.h"
#include "engine/base/mutant.h"
#include "engine/replication/apply.h"

_Static_assert(TORC_OPERATION_TIME == (int)WIRE_OP_TIME &&
                   TORC_COMMAND_EXPIRES == (int)WIRE_EXPIRES &&
                   TORC_COMMAND_KEEPS_EXPIRY == (int)WIRE_KEEPS_EXPIRY &&
                   TORC_COMMAND_RESTORES == (int)WIRE_RESTORES,
    "services get them as they are on the wire");

void vnode_command_flags(struct vnode_set *set, uint32_t vnode, const struct wire_entry *entry,
    struct torc_command *command)
{
    const struct wire_request *request = &entry->request;
    command->key = wire_request_key(request);
    command->value = wire_request_value(request);
    command->value_bytes = wire_request_value_bytes(request);
    if ((request->flags & WIRE_RESTORES) != 0)
        vnode_restores(set, vnode, entry, command);
    if ((request->flags & WIRE_EXPIRES) == 0)
        return;
    command->expiry_ms = wire_request_expiry(request, command->time_ms);
    vnode_due_at(set, command->expiry_ms);
}

void vnode_answer_rare(struct vnode_set *set, uint64_t epoch, const struct wire_entry *entry,
    const struct wire_session *session, const struct torc_answer *answer)
{
    const struct vnode_caller caller = vnode_caller_of_entry(entry, session);
    if (answer->status == TORC_STATUS_FULL)
        COUNT(set->counters->refused_full);
    vnode_reply_answer(set, epoch, &caller, answer);
}

static uint16_t vnode_verdict_status(enum session_verdict verdict)
{
    return verdict == SESSION_UNKNOWN ? TORC_STATUS_UNKNOWN_SESSION : TORC_STATUS_INVALID;
}

static void vnode_apply_request(struct vnode_set *set, uint32_t vnode,
    const struct wire_entry *entry, struct torc_answer *answer)
{
    const struct wire_request *request = &entry->request;
    struct session *session;
    enum session_verdict verdict = session_apply(set->sessions, vnode, request, &session, answer);
    if (verdict == SESSION_ANSWERED && !MUTANT(dedupe_off) && !MUTANT(dedupe_at_apply_off)) {
        COUNT(set->counters->applied_twice_avoided);
        return;
    }
    if (verdict != SESSION_NEW && verdict != SESSION_ANSWERED) {
        *answer = (struct torc_answer){.status = vnode_verdict_status(verdict)};
        return;
    }
    struct torc_command command;
    vnode_entry_command(set, vnode, entry, &command);
    set->service->ops->apply(set->service, vnode, &command, answer);
    session_applied(set->sessions, vnode, session, request, answer);
}

/* Time has passed. */
static void vnode_apply_time(struct vnode_set *set, uint32_t vnode, const struct wire_entry *entry)
{
    const struct torc_command command = {.operation = TORC_OPERATION_TIME,
        .sequence = vnode_service_number(set, vnode, entry->sequence),
        .time_ms = set->vnode[vnode].time_ms};
    struct torc_answer unused;
    if (set->service->ops->due != NULL)
        set->service->ops->apply(set->service, vnode, &command, &unused);
}

/* What the engine itself does with entries. */
static void vnode_apply_own(struct vnode_set *set, uint32_t vnode, const struct wire_entry *entry)
{
    const struct wire_request *request = &entry->request;
    struct wire_session session = request->session;
    struct torc_answer answer = {.status = TORC_STATUS_OK};
    switch (request->operation) {
    case WIRE_OP_SESSION_OPEN:
        session = wire_no_session(request->session.number);
        answer.status = session_open(set->sessions, vnode, session_epoch(entry),
            session_number(entry), session_opener(request), &session);
        answer.version = request->argument; /* the nonce: by it the client knows the answer */
        break;
    case WIRE_OP_SESSION_CLOSE:
        session_close(set->sessions, vnode, &session);
        break;
    case WIRE_OP_NOOP:
        if (vnode_is_digest_mark(entry))
            vnode_digest_begin(set, vnode, entry);
        break;
    case WIRE_OP_TIME:
        vnode_apply_time(set, vnode, entry);
        break;
    case WIRE_OP_CLEAR:
        vnode_clear_apply(set, vnode, entry);
        break;
    case WIRE_OP_LIMITS:
        vnode_limits_apply(set, vnode, entry);
        break;
    default:
        answer.status = TORC_STATUS_NO_SERVICE;
    }
    vnode_answer(set, vnode, entry, &session, &answer);
}

void vnode_apply_alone(struct vnode_set *set, uint32_t vnode, const struct wire_entry *entry)
{
    set->vnode[vnode].time_ms = wire_entry_time(entry);
    if (entry->request.operation < WIRE_OP_PUT) {
        vnode_apply_own(set, vnode, entry);
        return;
    }
    struct torc_answer answer;
    vnode_apply_request(set, vnode, entry, &answer);
    vnode_answer(set, vnode, entry, &entry->request.session, &answer);
}
