/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What operators ask of control: commands, the plan of staged changes, and texts.
 *
 * Context: control's thread.
 */
#ifndef ADMIN_OPERATORS_H
#define ADMIN_OPERATORS_H

#include "engine/control/leader/leader.h"

struct control;

/* An operator's request whose command is under way. */
struct operator_request {
    uint64_t request; /* 0: none */
    uint64_t index;
    struct torc_addr from;
    uint64_t number;
    uint16_t worker;
    uint32_t account; /* of the operator; 0: none */
    bool stays;       /* it ends the removal of a member that is added again */
    bool forces;      /* it has WIRE_ADMIN_FORCE, and a verb for which that counts */
};
#define OPERATOR_REQUESTS_MAX 8u

/* A text that operators fetch in fragments (info.c). */
struct info_text {
    char *text;
    uint32_t capacity, bytes;
    uint64_t made_ns, generation;
    uint64_t made_for; /* state.changes; not used by the status */
};

/* How fast replicas are copied. */
struct pace {
    uint64_t bytes;      /* that joiners had copied when they caught up */
    uint64_t busy_ns;    /* time during which members had a joiner, added over all members */
    uint64_t seen_ns;    /* when that was brought up to date */
    uint32_t receiving;  /* members that have a joiner since then */
    uint32_t done;       /* transfers that have ended since the plan had nothing to do, */
    uint64_t done_bytes; /* and their estimated bytes */
    struct state_transfers limits; /* under which this was measured */
};

/* What the cluster would be after a commit of the staged changes, as the leader saw it last. */
struct staged_plan {
    struct state_member *member; /* by slot: after the commit */
    struct plan_chain *target;   /* [partitions] */
    struct plan_report report;   /* of that target */
    uint64_t target_members;     /* as in struct chain_plan; 0: there is no target */
    struct plan_usable usable;   /* likewise */
    uint32_t number;             /* of this plan; 0: there is none */
    const char *fault;           /* what stands against a commit, for the operator; NULL: nothing */
    bool may_force;              /* an operator can overrule it */
    uint32_t fault_id;           /* the member that it is about; 0: none */
    uint64_t asked_ns;           /* since when members are asked what they hold; 0: they are not */
    struct info_text info;
};
#define STAGED_TRANSFERS_MAX 4096u /* that the text of a plan lists; it counts the others */

/* ---- admin.c ---- */

/* Handles an operator's command. */
void operator_receive(struct membership *m, const struct wire_view *view, struct torc_addr from);
/* Answers a question with a status and a text of less than WIRE_ANSWER_TEXT bytes. */
void operator_answer(
    struct membership *m, const struct operator_request *to, uint16_t status, const char *words);
/* Answers the operator whose command has that index. */
void operator_applied(struct membership *m, uint64_t index);

/* ---- bucket_request.c ---- */

/* Prepares a request about a bucket for its command. True if it was answered, or has to be
 * repeated. */
bool bucket_request_answered(
    struct membership *m, const struct operator_request *to, struct wire_admin *admin);

/* ---- accounts.c ---- */

/* True if a client has no account (id 0), or one with the admin right. Counts a refusal. */
bool accounts_is_admin(struct membership *m, uint32_t id, struct torc_addr from);
/* Returns the rows of the published ring that a client may see. There must be such a ring. */
struct account_table accounts_seen_by(const struct control *control, uint32_t id);
/* Checks a request with WIRE_VERB_ACCOUNT. True if it was refused. */
bool accounts_request_answered(struct membership *m, const struct operator_request *from);

/* ---- staged.c ---- */

/* Allocates the leader's records. */
void staged_create(struct membership *m, struct arena *arena, uint32_t partitions);
/* Plans what a commit of the staged changes would do now: m->staged. */
void staged_update(struct membership *m);
enum staged_answer {
    STAGED_PROPOSED,
    STAGED_LATER,     /* another command is under way: ask again */
    STAGED_COMMITTED, /* that plan was committed already */
    STAGED_OTHER,     /* the plan is another one by now */
    STAGED_FAULT,     /* m->staged.fault */
};
/* Proposes to commit the plan with that number, if it is still the current one. */
enum staged_answer staged_commit(struct membership *m, uint32_t number, bool forces);
/* True if some change is staged. */
bool staged_any(const struct state *state);

/* ---- staged_text.c ---- */

/* Writes m->staged.info. */
void staged_write(struct membership *m);

/* ---- pace.c ---- */

/* Bytes of keys and values that each vnode of a member holds on average, by its last report. */
uint64_t pace_vnode_bytes(struct membership *m, uint16_t slot);
/* Call after each change of chains, with what was known of them before. */
void pace_update(struct membership *m);
/* Notes that a joiner has caught up with a chain whose head is that member. */
void pace_note_joined(struct membership *m, uint16_t head);
/* True if enough was copied under this leader to know how fast nodes copy. */
bool pace_is_measured(const struct membership *m);
/* Bytes a second that a node copies: as measured, or else a guess. */
uint64_t pace_bytes_s(const struct membership *m);
/* Call when the plan has no transfer left. */
void pace_note_rest(struct membership *m);
/* Time in ms in which a node copies so many bytes. */
uint64_t pace_ms(const struct membership *m, uint64_t bytes);

/* ---- status.c ---- */

/* Writes m->status. */
void status_write(struct membership *m);

#endif
