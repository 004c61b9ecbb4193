/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What all of the leader's decisions know about members: which it reaches, which have answered,
 * which are about to stop, and which services they have.
 */
#ifndef CONTROL_MEMBERS_MEMBERS_H
#define CONTROL_MEMBERS_MEMBERS_H

#include "engine/control/internal.h"
#include "engine/services/service.h"

/* ---- reached.c ---- */

/* When the last of the members that are down or isolated became so; 0: there is none. */
uint64_t last_departure_ns(const struct membership *m);
/* Notes answers to Raft's rounds, and asks the members whose answer is overdue. */
void reached_step(struct membership *m);
/* True if the peer has answered this leader within a lease. */
bool reached_peer(const struct membership *m, const struct peer *peer);
/* For a member that is up: true if its incarnation has done so, and is still heard. */
bool reached_member(struct membership *m, const struct state_member *member);
/* True if the member counts as up, but is not reached. */
static inline bool member_is_overdue(struct membership *m, const struct state_member *member)
{
    return member->state == STATE_UP && !reached_member(m, member);
}

/* True if the member is up, and reached. */
static inline bool member_is_running(struct membership *m, const struct state_member *member)
{
    return member->state == STATE_UP && reached_member(m, member);
}

/* The slot of a member that reports something. STATE_NO_SLOT unless this node leads, and the state
 * has the incarnation that it hears. */
uint16_t reporter_slot(struct membership *m, uint32_t id);
/* R11: true if a member that a forced recovery has given up still counts as up. */
bool lost_member_is_up(const struct state *state);

/* ---- survivors.c ---- */

/* peer_answered_since for a member of the cluster state. */
bool survivor_answered_since(
    struct membership *m, const struct state_member *member, uint64_t at_ns);
/* Returns the time since which survivors must have answered. Call it in each step of the leader
 * for as long as the departure waits for them. */
uint64_t survivors_check_since(struct membership *m, enum departure why);
/* True if every chain that loses some of these members keeps one that has answered since, or has
 * none left. Else asks them; call again in the next step. */
bool survivors_answered(
    struct membership *m, enum departure why, const uint16_t *slot, unsigned count);
/* Proposes that these members go down, once survivors_answered is true for them. Their leases must
 * have ended. */
bool survivors_propose_down(
    struct membership *m, const uint16_t *slot, unsigned count, struct proposal *out);

/* ---- stopping.c ---- */

/* True if this node will stop, whatever the leader says. */
bool leave_is_final(const struct membership *m);
/* True if this node is about to stop and has to leave its chains first. */
bool leave_is_wanted(const struct membership *m);
/* The leader notes that a member is about to stop. */
void leave_note(struct membership *m, uint32_t id);
/* The leader drops that note. */
void leave_forget(struct membership *m, uint16_t slot);
/* True if the member in that slot is about to stop. */
bool leave_is_noted(const struct membership *m, uint16_t slot);

/* True if the member in that slot, as it is or will be, may keep replicas and is not about to stop.
 */
static inline bool member_stays(
    const struct membership *m, const struct state_member *member, uint16_t slot)
{
    return state_is_usable(member) && !leave_is_noted(m, slot);
}

/* True if members[slot] may also get further replicas. */
static inline bool member_is_usable(
    const struct membership *m, const struct state_member *members, uint16_t slot)
{
    return member_stays(m, &members[slot], slot) && !slot_set_has(&m->unreached.held, slot);
}

/* ---- revisions.c ---- */

struct revision_verdict {
    const struct ring_class *class;      /* the first one of the service */
    const struct state_member *obstacle; /* to a newer revision; NULL: none */
    bool is_unknown;                     /* it is down or silent; else it lacks that revision */
    uint16_t in_force, newest;           /* the newest that any member has */
    uint16_t ready;                      /* the revision to propose; 0: none */
};

struct service_range revisions_own(const struct membership *m, const char *name);
/* True if the peer has the service, and acts as the same revision as this node. */
bool revisions_agree(const struct membership *m, const struct peer *peer, const char *name);
/* True if the member runs, but would act as another revision of the first class's service than
 * those that are up. */
bool revisions_exclude(struct membership *m, uint16_t slot);
/* Of a service that is ready for a newer revision, or else of one with an obstacle; or all 0. */
struct revision_verdict revisions_verdict(struct membership *m);
void revisions_tell(struct membership *m, struct text *text);

/* ---- services.c ---- */

/* True if every member that is up has reported its services; else ask again later. */
bool services_are_known(struct membership *m, const char *name);
/* Why no bucket can be made with that service, and what to do, for the operator; NULL: it can. The
 * text is valid until the next call. Only while services_are_known. */
const char *services_fault(struct membership *m, const char *name);
/* True if the member has the service of the class, or has not reported yet. */
bool services_suffice(struct membership *m, uint16_t slot, const struct ring_class *class);
/* Name of a service that the member lacks, so that it gets no partitions of some bucket; NULL: it
 * lacks none. */
const char *services_lacked(struct membership *m, uint16_t slot);

#endif
