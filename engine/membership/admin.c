/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Operators. A verb becomes a command, and is answered once that is applied; whoever does not lead
 * names who does. Every verb may come twice: it does what is left to do, and says so. No answer is
 * longer than its question.
 */
#include <string.h>

#include <torc/error.h>

#include "engine/base/mutant.h"
#include "engine/membership/internal.h"
#include "engine/ring/image.h"
#include "engine/ring/naming.h"

static void answer_send(
    struct membership *m, const struct operator_request *to, struct wire_answer *answer)
{
    uint8_t buffer[WIRE_PACKET_BYTES];
    struct wire_builder builder;
    struct wire_packet header = control_header(m->control, WIRE_ANSWER);
    header.number = to->number;
    header.receiver_worker = to->worker;
    header.receiver_incarnation = to->account;
    wire_start(&builder, buffer, sizeof buffer, &header);
    struct wire_frame *frame = wire_add(&builder, WIRE_FRAME_ANSWER, sizeof *answer);
    answer->frame = *frame;
    answer->request = to->request;
    memcpy(frame, answer, sizeof *answer);
    m->counters.admin_answered +=
        control_send(m->control, buffer, wire_seal(&builder, m->control->cluster), to->from);
}

void operator_answer(
    struct membership *m, const struct operator_request *to, uint16_t status, const char *words)
{
    struct wire_answer answer = {.status = status};
    struct text text;
    char buffer[WIRE_ANSWER_TEXT];
    text_init(&text, buffer, sizeof buffer);
    text_add(&text, words);
    memcpy(answer.text, buffer, text.bytes + 1);
    answer_send(m, to, &answer);
}

static void answer_elsewhere(struct membership *m, const struct operator_request *to)
{
    const struct peer *leader = consensus_leader(m);
    struct wire_answer answer = {
        .status = leader != NULL ? TORC_STATUS_WRONG_NODE : TORC_STATUS_NOT_READY};
    if (leader != NULL) {
        answer.leader = leader->id;
        answer.leader_ip = leader->address.ip;
        answer.leader_port = leader->address.port;
    }
    answer_send(m, to, &answer);
}

/* ---- commands of verbs ---- */

/* One who votes goes in the end, too, but first another takes its vote (voters.c). */
static bool goes_later(const struct membership *m, uint32_t id)
{
    uint16_t slot = state_slot(&m->state, id);
    unsigned members = 0;
    for (uint16_t i = 0; i < m->state.slots; i++)
        members += m->state.member[i].state != STATE_FREE;
    return slot != STATE_NO_SLOT && members > 1 && voters_has(m, slot) &&
           state_replicas_of(&m->state, slot) == 0;
}

static uint16_t command_member_of(
    const struct membership *m, const struct wire_admin *admin, uint8_t *out)
{
    bool later = admin->verb == WIRE_VERB_REMOVE && goes_later(m, admin->id);
    bool drain = admin->verb == WIRE_VERB_DRAIN;
    uint16_t bytes = command_start(out, drain || later ? COMMAND_DRAIN : COMMAND_REMOVE, 0);
    struct command_member *member = (struct command_member *)out;
    member->id = admin->id;
    if (later)
        member->on = COMMAND_DRAIN_LEAVE;
    else if (drain && admin->first != 0)
        member->on = COMMAND_DRAIN_ON;
    return bytes;
}

/* A member that is being removed, and is added as what it is: it stays. */
static bool stays_after_all(const struct membership *m, const struct wire_admin *admin)
{
    const uint16_t slot = state_slot(&m->state, admin->id);
    if (admin->verb != WIRE_VERB_ADD || slot == STATE_NO_SLOT || MUTANT(removal_goes_on))
        return false;
    const struct state_member *member = &m->state.member[slot];
    return (member->flags & STATE_LEAVING) != 0 && member->address.ip == admin->ip &&
           member->address.port == admin->port && strcmp(member->name, admin->name) == 0;
}

static uint16_t command_add_of(
    const struct membership *m, const struct wire_admin *admin, uint8_t *out)
{
    const uint16_t bytes = command_start(out, COMMAND_ADD, 0);
    struct command_add *add = (struct command_add *)out;
    add->id = admin->id;
    add->capacity = admin->capacity != 0 ? admin->capacity : m->config.capacity;
    add->ip = admin->ip;
    add->port = admin->port;
    add->workers = admin->workers;
    add->rack = admin->rack;
    add->staged = admin->verb == WIRE_VERB_PLAN_ADD;
    memcpy(add->name, admin->name, sizeof add->name);
    return bytes;
}

/* A staged change of a member that there is, or the end of all. */
static uint16_t command_plan_of(uint32_t id, enum command_stage stage, uint8_t *out)
{
    const uint16_t bytes = command_start(out, COMMAND_PLAN, 0);
    ((struct command_member *)out)->id = id;
    ((struct command_member *)out)->on = stage;
    return bytes;
}

static uint16_t command_bucket_of(const struct wire_admin *admin, uint8_t *out)
{
    const uint16_t bytes = command_start(out, COMMAND_BUCKET, 0);
    struct command_bucket *command = (struct command_bucket *)out;
    command->what = (uint8_t)admin->first;
    command->fields = (uint8_t)admin->last;
    memcpy(&command->bucket, admin->bucket, sizeof command->bucket);
    return admin->first <= WIRE_BUCKET_REMOVE && admin->last <= UINT8_MAX ? bytes : 0;
}

/* Staged without an address: a member that there is may hold replicas again. */
static bool is_return(const struct membership *m, const struct wire_admin *admin)
{
    return admin->verb == WIRE_VERB_PLAN_ADD && admin->port == 0 &&
           state_slot(&m->state, admin->id) != STATE_NO_SLOT;
}

static uint16_t command_of(const struct membership *m, const struct wire_admin *admin, uint8_t *out)
{
    uint16_t bytes;
    switch ((enum wire_verb)admin->verb) {
    case WIRE_VERB_ADD: {
        if (stays_after_all(m, admin)) {
            bytes = command_start(out, COMMAND_DRAIN, 0);
            ((struct command_member *)out)->id = admin->id;
            ((struct command_member *)out)->on = COMMAND_DRAIN_OFF;
            return bytes;
        }
        return command_add_of(m, admin, out);
    }
    case WIRE_VERB_PLAN_ADD:
        return is_return(m, admin) ? command_plan_of(admin->id, COMMAND_STAGE_RETURN, out)
                                   : command_add_of(m, admin, out);
    case WIRE_VERB_PLAN_DRAIN:
        return command_plan_of(admin->id, COMMAND_STAGE_DRAIN, out);
    case WIRE_VERB_PLAN_REMOVE:
        return command_plan_of(admin->id, COMMAND_STAGE_REMOVE, out);
    case WIRE_VERB_PLAN_CLEAR:
        return command_plan_of(0, COMMAND_PLAN_CLEAR, out);
    case WIRE_VERB_REMOVE:
    case WIRE_VERB_DRAIN:
        return command_member_of(m, admin, out);
    case WIRE_VERB_RESET:
        bytes = command_start(out, COMMAND_RESET, 0);
        ((struct command_reset *)out)->first = admin->first;
        ((struct command_reset *)out)->last = admin->last;
        ((struct command_reset *)out)->epoch = admin->epoch;
        return bytes;
    case WIRE_VERB_BUCKET:
        return command_bucket_of(admin, out);
    case WIRE_VERB_TRANSFER_LIMITS:
        bytes = command_start(out, COMMAND_TRANSFERS, 0);
        memcpy(&((struct command_transfers *)out)->limits, admin->bucket,
            sizeof(struct wire_transfer_limits));
        return bytes;
    case WIRE_VERB_ACCOUNT:
    case WIRE_VERB_TRANSFER:
    case WIRE_VERB_PLAN_COMMIT:
    case WIRE_VERB_COMPARE:
        break;
    }
    return 0;
}

static void transfer(struct membership *m, const struct operator_request *to, uint32_t id)
{
    struct raft_event event = {.kind = RAFT_EVENT_TRANSFER};
    uint16_t slot = id != 0 ? state_slot(&m->state, id) : STATE_NO_SLOT;
    if (id != 0 && (slot == STATE_NO_SLOT || m->state.member[slot].disk == 0)) {
        operator_answer(
            m, to, TORC_STATUS_NOT_FOUND, "no member with that id is up; torc status shows who is");
        return;
    }
    if (id == own_id(m)) {
        operator_answer(m, to, TORC_STATUS_OK, "that member leads already");
        return;
    }
    event.member = id != 0 ? state_raft_id(m->state.member[slot].disk) : 0;
    int error = consensus_event(m, &event);
    if (error == 0)
        operator_answer(m, to, TORC_STATUS_OK, "leadership is being handed over");
    else if (error == -TORC_ENOTFOUND)
        operator_answer(m, to, TORC_STATUS_MISMATCH,
            "that member is not a voter, so it cannot lead; torc status shows the voters");
    else
        operator_answer(m, to, TORC_STATUS_BUSY, "leadership is being handed over already");
}

static struct operator_request *free_request(
    struct membership *m, const struct operator_request *like)
{
    struct operator_request *free = NULL;
    for (unsigned i = 0; i < OPERATOR_REQUESTS_MAX; i++) {
        struct operator_request *request = &m->request[i];
        bool same = request->request == like->request && request->from.ip == like->from.ip &&
                    request->from.port == like->from.port;
        if (request->request != 0 && same)
            return NULL; /* on its way already */
        if (request->request == 0)
            free = request;
    }
    return free;
}

/* ---- members that are members already ---- */

static void add_difference(struct text *text, const char *what, uint32_t has, uint32_t asked)
{
    if (has == asked)
        return;
    text_add(text, "; its ");
    text_add(text, what);
    text_add_number(text, has);
    text_add(text, ", not ");
    text_add_number(text, asked);
}

/*
 * Added again, but otherwise: what would be dropped is said, and true is returned. How many workers
 * it has is its own configuration's word, whatever was said when it was added.
 */
static bool added_otherwise(
    struct membership *m, const struct operator_request *to, const struct wire_admin *admin)
{
    const uint16_t slot = state_slot(&m->state, admin->id);
    const struct state_member *member = slot != STATE_NO_SLOT ? &m->state.member[slot] : NULL;
    if (member == NULL || member->address.ip != admin->ip || member->address.port != admin->port ||
        strcmp(member->name, admin->name) != 0)
        return false;
    const uint32_t capacity = admin->capacity != 0 ? admin->capacity : member->capacity;
    const bool stays = member->rack == admin->rack && member->capacity == capacity;
    if (stays && (member->workers == admin->workers || stays_after_all(m, admin)))
        return false;
    struct text text;
    char buffer[WIRE_ANSWER_TEXT];
    text_init(&text, buffer, sizeof buffer);
    text_add(&text, "member ");
    text_add_number(&text, member->id);
    text_add(&text, " (");
    text_add(&text, member->name);
    text_add(&text, ") is a member already");
    add_difference(&text, "rack is ", member->rack, admin->rack);
    add_difference(&text, "capacity is ", member->capacity, capacity);
    add_difference(&text, "workers are ", member->workers, admin->workers);
    text_add(&text, stays ? ": its own configuration decides how many workers it starts"
                          : ": remove it, and add it again");
    operator_answer(m, to, stays ? TORC_STATUS_OK : TORC_STATUS_MISMATCH, buffer);
    return true;
}

/*
 * Without a name an ADD means the one that the member has, or had until it was removed: a node that
 * runs under it goes on as what it is. A member that never was is called n and its id.
 */
static void name_as_before(struct membership *m, struct wire_admin *admin)
{
    const uint16_t slot = state_slot(&m->state, admin->id);
    const char *known =
        slot != STATE_NO_SLOT ? m->state.member[slot].name : removal_name(m, admin->id);
    struct text text;
    text_init(&text, admin->name, sizeof admin->name);
    if (known != NULL) {
        text_add(&text, known);
        return;
    }
    text_add(&text, "n");
    text_add_number(&text, admin->id);
}

/* An ADD that is answered as it is: packets may say anything, and the state keeps what it takes. */
static bool add_answered(
    struct membership *m, const struct operator_request *to, const struct wire_admin *admin)
{
    const struct torc_addr address = {.ip = admin->ip, .port = admin->port};
    const char *fault =
        admin->port == 0
            ? "no member has that id; to add one, say where its worker 0 will listen: --address "
              "ADDRESS:PORT"
            : ring_naming_fault(admin->name, address, admin->workers);
    if (fault == NULL)
        return added_otherwise(m, to, admin);
    operator_answer(m, to, TORC_STATUS_INVALID, fault);
    return true;
}

/* A member that is to be emptied, while the others have no memory for what it holds. */
static bool has_nowhere_to_go(
    struct membership *m, const struct operator_request *to, const struct wire_admin *admin)
{
    const uint16_t slot = state_slot(&m->state, admin->id);
    const bool empties =
        admin->verb == WIRE_VERB_REMOVE || (admin->verb == WIRE_VERB_DRAIN && admin->first != 0);
    if (!empties || slot == STATE_NO_SLOT || m->state.member[slot].flags != 0 ||
        state_replicas_of(&m->state, slot) == 0 || capacity_suffices_without(m, slot))
        return false;
    operator_answer(m, to, TORC_STATUS_FULL,
        "the other nodes have too little memory.kv for what it holds: add a node, or delete keys, "
        "and try again");
    return true;
}

static void lead_admin(
    struct membership *m, const struct operator_request *from, const struct wire_admin *asked)
{
    uint8_t command[COMMAND_BYTES];
    struct wire_admin named = *asked;
    const struct wire_admin *admin = &named;
    const bool adds = named.verb == WIRE_VERB_ADD || named.verb == WIRE_VERB_PLAN_ADD;
    if (adds && named.name[0] == 0)
        name_as_before(m, &named);
    if (adds && !is_return(m, admin) && add_answered(m, from, admin))
        return;
    if (admin->verb == WIRE_VERB_TRANSFER_LIMITS && !releases_all_limit_transfers(m)) {
        operator_answer(m, from, TORC_STATUS_INVALID,
            "a member runs a release without limits on transfers, or has not answered this leader "
            "yet: update, start or remove it first");
        return;
    }
    if (admin->verb >= WIRE_VERB_PLAN_ADD && !releases_all_apply(m)) {
        operator_answer(m, from, TORC_STATUS_INVALID,
            "a member runs a release without plans: update all nodes first, or use torc "
            "member");
        return;
    }
    if (has_nowhere_to_go(m, from, admin))
        return;
    if (admin->verb == WIRE_VERB_BUCKET && bucket_request_answered(m, from, &named))
        return;
    const bool of_account = admin->verb == WIRE_VERB_ACCOUNT;
    if (of_account && accounts_request_answered(m, from, admin))
        return;
    uint16_t bytes =
        of_account ? accounts_command_of(asked, command) : command_of(m, admin, command);
    if (bytes == 0 || !command_sound(command, bytes)) {
        operator_answer(m, from, TORC_STATUS_INVALID,
            "the request is malformed, or from another release: use a torc of the cluster's "
            "release");
        return;
    }
    struct operator_request *request = free_request(m, from);
    if (request == NULL || m->consensus.inflight != 0)
        return; /* the question comes again */
    *request = *from;
    request->index = raft_last(m->consensus.raft) + 1;
    request->stays = stays_after_all(m, admin);
    if (!consensus_propose(m, command, bytes))
        request->request = 0;
}

/* ---- the plan of staged changes ---- */

static void answer_fault(struct membership *m, const struct operator_request *to)
{
    const uint16_t slot = state_slot(&m->state, m->staged.fault_id);
    char buffer[WIRE_ANSWER_TEXT];
    struct text text;
    text_init(&text, buffer, sizeof buffer);
    if (m->staged.fault_id != 0 && slot != STATE_NO_SLOT) {
        text_add(&text, "member ");
        text_add_number(&text, m->staged.fault_id);
        text_add(&text, " (");
        text_add(&text, m->state.member[slot].name);
        text_add(&text, ")");
    }
    text_add(&text, m->staged.fault);
    operator_answer(m, to, TORC_STATUS_MISMATCH, buffer);
}

static void commit_plan(struct membership *m, const struct operator_request *from, uint32_t number)
{
    struct operator_request *request = free_request(m, from);
    if (request == NULL)
        return; /* the question comes again */
    *request = *from;
    request->index = raft_last(m->consensus.raft) + 1;
    const enum staged_answer answer = staged_commit(m, number);
    if (answer == STAGED_PROPOSED)
        return;
    request->request = 0;
    if (answer == STAGED_COMMITTED)
        operator_answer(m, from, TORC_STATUS_OK, "that plan was committed already");
    else if (answer == STAGED_OTHER)
        operator_answer(m, from, TORC_STATUS_MISMATCH,
            "the plan has changed since then, and nothing was done: torc cluster plan shows it");
    else if (answer == STAGED_FAULT)
        answer_fault(m, from);
}

void operator_receive(struct membership *m, const struct wire_view *view, struct torc_addr from)
{
    const struct wire_admin *admin = (const struct wire_admin *)view->frames;
    struct operator_request to = {.request = admin->request,
        .from = from,
        .number = view->header.number,
        .worker = view->header.sender_worker,
        .account = view->header.sender};
    m->counters.admin_received++;
    if (admin->request == 0)
        return;
    if (!accounts_is_admin(m, to.account, from))
        operator_answer(m, &to, TORC_STATUS_FORBIDDEN,
            "this account lacks the right admin: use one that has it, or the cluster's key file");
    else if (admin->cluster != 0 && admin->cluster != m->control->cluster)
        operator_answer(
            m, &to, TORC_STATUS_INVALID, "this node belongs to another cluster: check --seed");
    else if (!m->leader.leading || m->consensus.phase == PHASE_FAILED)
        answer_elsewhere(m, &to);
    else if (!raft_may_lead(m->consensus.raft) || !m->state.formed)
        operator_answer(
            m, &to, TORC_STATUS_NOT_READY, "a new leader has just taken over; try again");
    else if (admin->verb == WIRE_VERB_TRANSFER)
        transfer(m, &to, admin->id);
    else if (admin->verb == WIRE_VERB_PLAN_COMMIT)
        commit_plan(m, &to, admin->first);
    else if (admin->verb == WIRE_VERB_COMPARE)
        digests_request(m, &to, admin);
    else
        lead_admin(m, &to, admin);
}

void operator_applied(struct membership *m, uint64_t index)
{
    for (unsigned i = 0; i < OPERATOR_REQUESTS_MAX; i++) {
        struct operator_request *request = &m->request[i];
        if (request->request == 0 || request->index != index)
            continue;
        struct wire_answer answer = {
            .status = m->result.status, .lost_count = m->result.lost_count};
        for (unsigned j = 0; j < WIRE_ANSWER_LOST && j < STATE_LOST; j++)
            answer.lost[j] = m->result.lost[j];
        static_assert(WIRE_ANSWER_TEXT >= STATE_TEXT, "a result's text fits an answer");
        memcpy(answer.text, m->result.text, STATE_TEXT);
        if (request->stays && answer.status == TORC_STATUS_OK) {
            struct text text;
            text_init(&text, answer.text, sizeof answer.text);
            text_add(&text, "its removal is cancelled: it stays a member after all");
        }
        answer_send(m, request, &answer);
        request->request = 0;
    }
}

void operator_forget(struct membership *m)
{
    memset(m->request, 0, sizeof m->request);
}
