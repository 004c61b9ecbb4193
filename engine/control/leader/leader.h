/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What only the leader keeps and does: members, voters, and the steps of chains.
 *
 * Context: control's thread.
 */
#ifndef LEADER_LEADER_H
#define LEADER_LEADER_H

#include "engine/cluster/lease.h"
#include "engine/control/leader/capacity.h"
#include "engine/placement/plan.h"

/* A member's report about a chain, until it becomes a step. */
struct chain_fact {
    uint32_t partition; /* its place in the state */
    uint16_t slot;      /* of the reporting member */
    uint16_t what;      /* enum wire_fact_what */
    uint64_t chain_epoch;
    uint64_t noted_ns;
};
#define CHAIN_FACTS_MAX 256u

/* What a member has reported of a chain that its disk kept over a restart. */
struct recovered_chain {
    uint64_t incarnation; /* of that member; 0: the entry is free */
    uint64_t last;        /* number of its last entry */
    uint16_t slot;
    uint16_t worker;
    uint8_t suspect; /* enum wire_kept_suspect */
};

/* Why a member is to leave chains. */
enum departure { DEPARTURE_DOWN, DEPARTURE_RESTARTED, DEPARTURE_ISOLATED, DEPARTURES };

/* When survivors_answered began to check a departure, and when it was called last. */
struct survivors_check {
    uint64_t since_ns, looked_ns;
};

/* Arrays by slot are [members_max]. */
struct leader {
    bool leading;
    bool leases_awaited; /* `leases` has those that earlier leaders may have granted */
    struct lease_book leases;
    uint64_t since_ns;        /* when this node began to lead */
    uint64_t handed_ns;       /* when it began to hand over; 0: it did not */
    uint64_t pace_changes;    /* changes and answers when heartbeats were last paced */
    uint64_t *down_since_ns;  /* by slot, as this leader saw it; 0: not down */
    uint64_t *emptied_ns;     /* by slot: since when a drained member holds nothing */
    bool emptied_looked;      /* this leader has filled in emptied_ns, */
    uint64_t emptied_changes; /* the last time at this state.changes */
    struct survivors_check survivors[DEPARTURES];
    uint64_t parting_ns;    /* since when a voter is to go; 0: none is */
    uint64_t *leaving;      /* by slot: the incarnation that is about to stop; 0: none */
    bool *forced;           /* by slot: an operator lets its drain go on to one copy */
    uint64_t leave_changes; /* state.changes for which their steps were made */
    struct chain_fact fact[CHAIN_FACTS_MAX];
    uint32_t facts;
    uint16_t *cleared; /* [places] the removed bucket that the head cleared last; 0: none */
    bool cleared_news; /* `cleared` has changed since it was checked */
    struct recovered_chain *recovered; /* [places * state.stride]; NULL: this node has no logs */
    bool recovered_news;               /* a halted chain has a new report */
};

/* Numbers that change with the members that may hold replicas, and their capacities. */
struct plan_usable {
    uint64_t members, capacities;
};

/* The leader's plan of chains (leader_chains.c). */
struct chain_plan {
    uint64_t planned_changes; /* state.changes that it was made for */
    uint64_t target_members;  /* a number for the members that the target was made for */
    struct plan_usable usable;
    struct plan_usable shown;   /* of a committed target; `members` 0: there is none */
    struct plan_member *member; /* by slot */
    struct plan_chain *chain;   /* [partitions] */
    struct plan_chain *target;  /* [partitions] */
    struct worker_load *load;   /* [members_max * TORC_WORKERS_MAX] */
    void *scratch;
    struct plan_progress progress;
};

/* ---- leader.c ---- */

/* Call when this node becomes leader. */
void leader_begin(struct membership *m);
/* Call when this node stops being leader. */
void leader_end(struct membership *m);
/* Decides what to do about members and chains, and proposes at most one command. Returns when to
 * call it again. */
uint64_t leader_step(struct membership *m);
/* Handles the heartbeat of a member: grants it a lease if it may have one. */
void leader_heartbeat(struct membership *m, uint32_t id, uint64_t incarnation,
    const struct wire_heartbeat *heartbeat);

/* ---- leader_chains.c ---- */

/* Notes what a member reported of a chain, for example that a joiner has caught up. */
void leader_note_fact(struct membership *m, uint32_t id, const struct wire_fact *fact);
/* Proposes the next steps of chains. True if there were any. */
bool leader_plan_chains(struct membership *m);
/* True if no chain needs a step. */
bool leader_plan_is_done(const struct membership *m);
/* The chains as they would be with these members, by slot, into target[partitions]. Leaves the
 * chains as they are in m->plan.chain, and in m->capacity what these members can hold. Returns what
 * m->plan.target_members is of such a target; 0: a member that is up has not reported its memory.
 */
uint64_t leader_target_of(struct membership *m, const struct state_member *members,
    struct plan_chain *target, struct plan_report *report);

/* The steps for one command. */
struct steps {
    struct membership *m;
    uint8_t command[COMMAND_BYTES];
    unsigned count;
    struct transfer_counts *counts; /* steps of the plan: joiners, those of these steps included */
};
/* Adds a step. Drops it if the command is full: it is found again in the next round. */
void steps_add(
    struct steps *steps, uint8_t type, uint32_t partition, uint16_t slot, uint8_t worker);

/* ---- resume_chains.c ---- */

/* Notes what a member recovered of a chain from its disk. */
void recovered_note(struct membership *m, uint32_t id, const struct wire_fact *fact);
/* Notes that a heartbeat came from that peer. */
void recovered_heard(struct membership *m, uint16_t slot, struct peer *peer, uint64_t incarnation);
/* True if the member had time to report what its disk kept of a chain, which tells on which worker
 * it should join. */
bool recovered_is_reported(struct membership *m, uint32_t partition, uint16_t slot);
#define RECOVERED_NO_WORKER 0xffu
/* The worker of a member that recovered the vnode; `otherwise` if none is known. */
uint8_t recovered_worker(
    const struct membership *m, uint32_t partition, uint16_t slot, uint8_t otherwise);
/* Adds steps for chains that can continue from a recovered log. */
void recovered_steps(struct steps *steps);
/* The next chain from *partition on that this node recovered. False: there are no more. */
bool recovered_next(const struct membership *m, uint32_t *partition, struct wire_fact *fact);

/* ---- copies.c ---- */

/*
 * The member that is absent, if a change would leave partitions with one copy meanwhile; else NULL.
 * The change drains the member in `slot`. With STATE_NO_SLOT, it commits what is staged.
 */
const struct state_member *copies_endangered(const struct membership *m, uint16_t slot);
/* The fewest full members that the plan may leave in a chain of that class now. */
uint8_t copies_minimum(const struct membership *m, const struct ring_class *class);
/* True if the drain of this member cannot end because of that. */
bool copies_hold(const struct membership *m, uint16_t slot);
/* Call after each command. `forced`: by an operator, who accepts one copy for all present drains.
 */
void copies_applied(struct membership *m, bool forced);

/* ---- survivors.c ---- */

/* peer_answered_since for a member of the cluster state. */
bool survivor_answered_since(
    struct membership *m, const struct state_member *member, uint64_t at_ns);
/* True if every chain that loses some of these members keeps one that has answered since, or has
 * none left. Else asks them; call again in the next step. */
bool survivors_answered(
    struct membership *m, enum departure why, const uint16_t *slot, unsigned count);

/* ---- leave.c ---- */

/* On a node that is about to stop, whether it leads or not. */
struct leave {
    uint64_t since_ns; /* when it last made progress; 0: never */
    uint32_t rest;     /* what was left to do in the last step */
    uint32_t left;     /* enum shared_left */
};

/* True if this node is about to stop and has to leave its chains first. */
bool leave_is_wanted(const struct membership *m);
/* Tells the host when this node has left its chains, or cannot. */
void leave_step(struct membership *m);
/* The leader notes that a member is about to stop. */
void leave_note(struct membership *m, uint32_t id);
/* True if the member in that slot is about to stop. */
bool leave_is_noted(const struct membership *m, uint16_t slot);
/* Adds steps that take stopping members out of their chains. */
void leave_steps(struct steps *steps);
/* True if a stopping member is still in a chain that it can leave. */
bool leave_is_under_way(const struct membership *m);

/* ---- voters.c ---- */

/* How many of so many members, at least one, vote: 1, 3, 5 or 7. `wanted` is the configuration's
 * number; 0: up to 5. */
uint16_t voters_among(uint16_t wanted, uint16_t members);
/* Proposes one change of Raft's voters and learners, if one is due. */
void voters_propose(struct membership *m);
/* The voter that leads next if this leader goes, by its Raft id; 0: none. */
uint32_t voters_successor(const struct membership *m);
/* True if the voters that answer are a majority without that member. */
bool voters_suffice_without(const struct membership *m, uint16_t slot);
/* True if the member in that slot votes or leads. */
bool voters_has(const struct membership *m, uint16_t slot);

/* ---- buckets.c ---- */

/* The removed bucket whose keys are cleared next; 0: none. */
uint16_t buckets_first_removed(const struct membership *m);
/* Notes that a head has cleared the keys of a removed bucket. */
void buckets_note_cleared(struct membership *m, uint16_t slot, const struct wire_fact *fact);
/* Proposes to forget a bucket that all heads have cleared. True if it did. */
bool buckets_propose_forget(struct membership *m);

#endif
