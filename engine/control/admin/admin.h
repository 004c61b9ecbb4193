/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Operators' commands, and the plan of staged changes.
 */
#ifndef ADMIN_ADMIN_H
#define ADMIN_ADMIN_H

#include "engine/control/internal.h"

/* ---- admin.c ---- */

/* Handles an operator's command. */
void operator_receive(struct membership *m, const struct wire_view *view, struct torc_addr from);
/* The same for a command of this node itself. `answer` is written now, or when the command is
 * applied, or never: then ask again. False: this node does not lead. */
bool operator_ask_self(
    struct membership *m, const struct wire_admin *admin, struct wire_answer *answer);
/* Answers a question with a status and a text of less than WIRE_ANSWER_TEXT bytes. */
void operator_answer(
    struct membership *m, const struct operator_request *to, uint16_t status, const char *words);
/* Answers the operator whose command has that index. */
void operator_applied(struct membership *m, uint64_t index);

/* ---- audit.c ---- */

/* Call before this node acts on a request. */
void audit_request(
    struct membership *m, const struct operator_request *from, const struct wire_admin *admin);
/* Call with each answer. Logs the first final one to a request that was logged. */
void audit_answer(
    struct membership *m, const struct operator_request *to, const struct wire_answer *answer);

/* ---- late.c ---- */

uint64_t late_fingerprint(const struct wire_admin *admin);
/* Call when a request has been carried out. */
void late_note_completed(struct membership *m, const struct operator_request *request);
/* True if the leader must not act on this copy of a request, and sends *answer instead. */
bool late_is_answered(const struct membership *m, const struct operator_request *from,
    const struct wire_admin *admin, struct wire_answer *answer);

/* ---- bucket_request.c ---- */

/* Prepares a request about a bucket for its command. True if it was answered, or has to be
 * repeated. */
bool bucket_request_answered(
    struct membership *m, const struct operator_request *to, struct wire_admin *admin);

/* ---- settings_request.c ---- */

/* Makes the command of a request with WIRE_VERB_SETTINGS. True if the request was refused, or is to
 * come again. */
bool settings_request_answered(struct membership *m, const struct operator_request *to,
    const struct wire_admin *admin, struct command_settings *command);

/* ---- accounts.c ---- */

/* True if a client has no account (id 0), or one with the admin right. Counts a refusal. */
bool accounts_is_admin(struct membership *m, uint32_t id, struct torc_addr from);
/* Returns the rows of the published ring that a client may see. There must be such a ring. */
struct account_table accounts_seen_by(const struct control *control, uint32_t id);
/* Checks a request with WIRE_VERB_ACCOUNT. True if it was refused. */
bool accounts_request_answered(struct membership *m, const struct operator_request *from);

/* ---- recovery.c ---- */

void recovery_create(struct membership *m, struct arena *arena);
/* Call when an operator asks for the report. Begins a survey, unless one is under way or recent. */
void recovery_asked(struct membership *m);
/* Handles an operator's command to carry out the report with that number. */
void recovery_request(struct membership *m, const struct operator_request *from, uint32_t number);
void recovery_receive(struct membership *m, struct peer *peer, const struct wire_recovery *frame);
/* Returns when to call it again. */
uint64_t recovery_step(struct membership *m);
void recovery_enter(struct membership *m, enum recovery_phase phase);
/* Ends a survey or an election, with a text for the operator. */
FORMAT_AT(2) void recovery_refuse(struct membership *m, const char *format, ...);

/* ---- recovery_survey.c ---- */

/* Allocates the copy of the cluster state. */
void survey_take_state(struct membership *m, struct arena *arena);
void survey_begin(struct membership *m);
/* True if the peer has answered in this phase, as the process that runs now. */
bool survey_has_answer(const struct membership *m, const struct peer *peer);
/* Call when all members have had time to answer. */
void survey_end(struct membership *m);

/* ---- divide_request.c ---- */

/* Makes the command for a request with WIRE_VERB_DIVIDE. True: the request needs none, since it was
 * answered or has to come again. */
bool divide_request_answered(struct membership *m, const struct operator_request *to,
    const struct wire_admin *admin, struct command_divide *command);

/* ---- staged.c ---- */

/* Allocates the leader's records. */
void staged_create(struct membership *m, struct arena *arena, uint32_t partitions);
/* Plans what a commit of the staged changes would do now: m->staged. Returns false if that
 * takes more slices: ask again. */
bool staged_update(struct membership *m);
enum staged_answer {
    STAGED_PROPOSED,
    STAGED_LATER,     /* another command, or the plan, is under way: ask again */
    STAGED_COMMITTED, /* that plan was committed already */
    STAGED_OTHER,     /* the plan is another one by now */
    STAGED_FAULT,     /* m->staged.fault */
};
/* Proposes to commit the plan with that number, if it is still the current one. */
enum staged_answer staged_commit(struct membership *m, uint32_t number, bool forces);
/* True if some change is staged. */
bool staged_any(const struct state *state);

#endif
