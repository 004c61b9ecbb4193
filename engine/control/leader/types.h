/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What the leader keeps beside the cluster state. A new leader begins without it, but for the
 * times that all members keep (timers.c).
 */
#ifndef LEADER_TYPES_H
#define LEADER_TYPES_H

#include "engine/cluster/choice.h"
#include "engine/cluster/lease.h"
#include "engine/cluster/lending.h"
#include "engine/cluster/state.h"
#include "engine/control/peers/types.h"
#include "engine/placement/plan.h"
#include "engine/placement/quota_fit.h"
#include "engine/wire/control.h"
#include "engine/wire/lineage.h"

/* ---- members and chains ---- */

/* What members have reported about a chain, until it becomes a step (chain_reports.c). */
struct chain_report {
    uint64_t epoch; /* the chain epoch in which the rest counts */
    uint64_t
        gave_up_ns;     /* when its leaver reported that it has given the chain up; 0: it has not */
    uint16_t leaver;    /* that member's slot */
    uint16_t differs;   /* 1 + the slot of a member whose replica differs; 0: none */
    uint16_t lacks_log; /* likewise, of one that lacks log memory for a repair */
    bool has_caught_up; /* its joiner has, says the tail */
    bool is_drained;    /* it is paused, and its head has committed all entries */
};

/* Chains that could take a step, and wait for others that will soon take one too (steps.c). */
struct gathering {
    uint32_t ready;
    uint32_t expected; /* those that are ready included */
    bool is_urgent;    /* calls wait for one of those that are ready */
    uint64_t since_ns; /* since when some are ready; 0: none is */
};

/* What a member has reported of its copy of a chain that it does not serve (copy_table.c). */
struct copy_record {
    uint64_t incarnation; /* of that member; 0: the record is free */
    uint64_t held_epoch;  /* the chain epoch of its last HELD; 0: it has sent none */
    uint64_t ahead_of;    /* the chain's resumed.epoch, if the log was ahead then; else 0 */
    union {
        struct {                       /* of a log that the chain waits for */
            uint64_t last, last_epoch; /* its last entry */
            uint64_t committed;        /* as in struct holder_report */
            struct lineage lineage;
        };
        struct {
            uint64_t epoch, number, time_ms;
        } stale; /* of any other, if it has a `stale_state`: its last committed entry */
    };
    uint16_t slot, worker;
    uint16_t facts;      /* a bit for each fact about its log that has come */
    uint8_t suspect;     /* enum wire_kept_suspect */
    uint8_t stale_state; /* enum wire_copy_state */
};

/* Why a member is to leave chains. */
enum departure { DEPARTURE_DOWN, DEPARTURE_RESTARTED, DEPARTURE_ISOLATED, DEPARTURES };

/* When survivors_answered began to check a departure, and when it was called last. */
struct survivors_check {
    uint64_t since_ns, looked_ns;
};

/* What the leader knows of divisions beside the state. */
struct leader_division {
    uint64_t epoch;        /* of the parent's chain, in which the reports count */
    uint32_t reported;     /* bit of each position that has done its phase */
    uint16_t share;        /* the child's, as they report it */
    uint64_t placed_epoch; /* older rings may have other places */
    uint64_t looked_ns;    /* when no division or move was last found */
    uint64_t uneven;       /* how unevenly workers were loaded before the last move; 0: none was */
    uint64_t uneven_for;   /* plan.target_members at that time */
    uint32_t moved_place, moved_id;   /* the replica that left its worker in that move */
    uint64_t large_ns;                /* since when heads report large partitions; 0: none has */
    uint32_t largest, largest_blocks; /* place and size of the largest that can be divided */
};

/* Changes of order (order.c). */
struct leader_order {
    uint64_t *held_ns; /* [places] the chain does not pause before then */
    struct gathering pausing, ending;
    uint64_t paused_ns; /* since when some chains are paused; 0: none is */
    uint64_t due_ns; /* when to look for chains that are out of order; UINT64_MAX: after a plan */
};

/* How often something has happened in a row, each time soon after the last one had ended. */
struct back_off {
    uint32_t times;
    uint64_t ended_ns;
};

struct handover {
    uint16_t successor;    /* slot of the voter that is chosen to lead; STATE_NO_SLOT: this one */
    uint64_t chosen_round; /* since which round of reach.c it is */
    uint64_t again_ns;     /* no attempt begins before then */
    struct back_off leads; /* this node's terms as leader; it outlasts them */
};

/*
 * Most decisions read all chains, which is too much for every step. So each remembers the value of
 * leader_inputs at which it was made, and is made again once that has changed. 0: this leader has
 * not made it yet.
 */
struct leader_decided {
    uint64_t heartbeats; /* their pace (lease_length.c) */
    uint64_t addresses;  /* no member has another address or rack */
    uint64_t voters;     /* Raft's members need no change */
    uint64_t emptied;    /* which drained members hold nothing */
    uint64_t capacity;
    uint64_t reports;  /* how many chains have a report, or will have one */
    uint64_t pauses;   /* no paused chain can go on */
    uint64_t holders;  /* no chain that is not writable can take a step */
    uint64_t leaves;   /* the steps of members that are about to stop */
    uint64_t plan;     /* the steps towards the target */
    uint64_t cleared;  /* no removed bucket can be forgotten */
    uint64_t division; /* the next split, or move to another worker */
};

/* Arrays by slot are [members_max]. */
struct leader {
    uint64_t inputs; /* calls of leader_note_input */
    struct leader_decided decided;
    bool leading;
    bool leases_awaited; /* `leases` has those that earlier leaders may have granted */
    struct lease_book leases;
    uint64_t since_ns;       /* when this node began to lead */
    uint64_t reached_at_ns;  /* when reached_step runs next */
    uint64_t *down_since_ns; /* by slot (timers.c); 0: not down */
    uint64_t *isolated_ns;   /* by slot, likewise: since when it is isolated */
    uint64_t *emptied_ns;    /* by slot: since when a drained member holds nothing */
    struct survivors_check survivors[DEPARTURES];
    uint32_t era;                /* the highest that a member has reported */
    uint64_t parting_ns;         /* since when a voter is to go; 0: none is */
    uint64_t *leaving;           /* by slot: the incarnation that is about to stop; 0: none */
    uint64_t *prepared;          /* by slot: the newest settings_epoch that it has prepared for */
    bool *forced;                /* by slot: state_member.is_forced, below level 6 */
    struct chain_report *report; /* [places] */
    struct gathering reported;   /* the chains with a report that has not become a step */
    uint64_t wake_ns;            /* when the next step is due */
    uint16_t *cleared; /* [places] the removed bucket that the head cleared last; 0: none */
    uint64_t class_used_ns[RING_CLASSES_MAX]; /* when a request last concerned it (retire.c) */
    struct copy_record *copies;               /* [places * state.stride] */
    uint64_t *awaited_ns; /* [places] since when a former member is to join (holders.c); or 0 */
    uint64_t holders_ns;  /* when to look at those members again; UINT64_MAX: none is awaited */
    bool has_logs;        /* this node keeps logs of partitions on its disk */
    struct leader_division division;
    struct leader_order order;
    struct handover handover;
};

/* Numbers that change with the members that may hold replicas, and their capacities. */
struct plan_usable {
    uint64_t members, capacities;
};

enum target_stage { TARGET_BEGIN_CLASS, TARGET_CHAINS, TARGET_WORKERS, TARGET_KEEP };

/* A target while it is computed, class by class (target.c). */
struct target_job {
    const struct state_member *members; /* those of the state, or those after a staged change */
    struct plan_chain *target;
    uint32_t quota; /* of class 0, to plan for */
    enum target_stage stage;
    struct plan_report report; /* of class 0: a small class may have memory on few members */
    uint64_t first_layouts;    /* as in struct chain_plan */
};

/* The last target that was computed for an operator. */
struct target_preview {
    uint64_t
        premises;    /* a hash of all that it follows from, but for the chains; 0: there is none */
    uint64_t chains; /* a hash of their members */
    bool is_unread;  /* it took several slices, and the operator has not asked again yet */
    struct plan_report report;
};

/* What the next slice of the plan does. */
enum round_stage {
    ROUND_NONE,
    ROUND_MEMBERS,
    ROUND_TARGET,
    ROUND_RESTARTS,
    ROUND_NEXT_CLASS,
    ROUND_KEEP,
    ROUND_STEPS,
    ROUND_ADD,
    ROUND_END,
    ROUND_PREVIEW, /* instead of all others */
};

/* One round of planning, from a copy of the chains to their next steps. */
struct plan_round {
    enum round_stage stage;
    uint64_t inputs;                /* leader_inputs when it copied the chains */
    uint64_t premises;              /* target_premises at that time */
    uint64_t members;               /* what target_members will be */
    const struct ring_class *class; /* that is being planned */
    uint32_t kept;                  /* so many of its chains have passed target_keep_what_stays */
    uint64_t planned;               /* bit of each class that has had its turn */
    bool has_steps;
    bool has_second_target;  /* the first layout was stuck */
    bool first_layout_waits; /* for a join, in one of the classes of `first_layouts` */
    struct target_job job;
    struct target_preview preview; /* that the job is for */
    struct plan_steps steps;       /* of the class */
    struct plan_progress progress;
};

/* The budget of a slice: about a million instructions. */
#define PLAN_SLICE 8192u

/* The leader's plan of chains (leader_chains.c). */
struct chain_plan {
    uint32_t slice; /* PLAN_SLICE; tests lower it, so that small clusters act like large ones */
    struct plan_round round;
    struct target_preview preview;
    uint8_t planned_memory;  /* target_memory_verdicts when it was made */
    uint64_t target_members; /* a number for the members that the target was made for */
    uint64_t first_layouts;  /* bit of each class whose target is its first layout */
    struct plan_usable usable;
    struct plan_usable shown;   /* of a committed target; `members` 0: there is none */
    struct plan_member *member; /* by slot */
    struct plan_chain *chain;   /* [partitions] */
    struct plan_chain *target;  /* [partitions] */
    uint32_t *blocks;           /* [partitions] as in struct plan_input */
    struct worker_load *load;   /* [members_max * TORC_WORKERS_MAX] */
    void *scratch;
    struct plan_progress progress;
};

/* On a node that is about to stop, whether it leads or not. */
struct leave {
    uint64_t since_ns; /* when it last made progress; 0: never */
    uint64_t final_ns; /* when it learned that it stops in any case; 0: it has not */
    uint32_t rest;     /* what was left to do in the last step */
    uint32_t left;     /* enum shared_left */

    /* This node's attempt to stop safely (try_leave.c). */
    uint64_t attempt_ns; /* when it began, which also names it; 0: there is none */
    uint64_t asked_ns;   /* when the leader was asked last */
    bool is_allowed;     /* the leader's last answer was yes */

    /* The attempts of all members, while this node leads. */
    uint64_t *allowed_ns; /* [members_max] when it last answered yes; 0: the stop is final */
    bool has_allowed;     /* one of them may be under way */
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

/* ---- memory ---- */

/* What one worker of a member holds by the cluster state, joins included. */
struct worker_load {
    uint32_t vnodes; /* of all classes */
    uint32_t first;  /* of class 0 */
    uint32_t heads;  /* of its vnodes, once the target is reached */
    uint64_t blocks; /* that its vnodes of other classes may hold */
};

/* What follows from the memory of all members. The leader's. Quotas are in blocks. */
struct capacity {
    struct quota_fit_member
        *member;     /* [members_max] memory for class 0; no workers: it gets no replicas */
    uint32_t *share; /* [RING_CLASSES_MAX - 1][members_max] vnodes of class 1 and so on that each
                        member may hold */
    bool known;      /* every member that is up has reported its memory */
    bool empties;    /* a drained member still has a replica, or a chain waits for memory */
    bool complete;   /* no member is down, so none will bring more memory */
    uint32_t usable; /* members that may hold replicas */
    uint32_t fits;   /* the largest quota under which all replicas find memory */
    uint32_t now;    /* the largest under which every worker can hold its vnodes */
    uint32_t with_spare;      /* the largest under which it can hold one vnode more */
    uint32_t fullest;         /* blocks of the fullest vnode */
    uint64_t unfit;           /* a bit for each other class whose replicas do not all find memory */
    uint64_t lacks_ns;        /* since when the quota in force does not fit; 0: it does */
    uint64_t asked_ns;        /* since when members are asked how full they are; 0: they are not */
    uint64_t class_asked_ns;  /* the same, for a new class */
    struct member_memory own; /* of this node, also if it does not lead */
    uint64_t own_due_ns;      /* when that has to be counted again */
    char fault[STATE_TEXT];
};

/* Quotas that follow use. The leader's. */
struct quotas {
    struct lending lending;
    uint64_t changes;     /* state.changes when the quotas were last read */
    uint64_t look_ns;     /* reports alone cause no decision before then */
    uint64_t replan_ns;   /* when `joins_wait` causes another plan */
    bool has_news;        /* something has changed since the last decision */
    bool has_own;         /* a chain has a quota of its own */
    bool is_wanted;       /* a chain may ask for memory, or is capped */
    bool joins_wait;      /* whether a join can begin or go on depends on what chains use */
    bool has_shrunk;      /* a chain uses less than at the last plan */
    bool refuses_join;    /* what join_is_refused will be at the end of this round */
    bool join_is_refused; /* the last plan had a join whose data fits no worker of its member */
};

/* ---- members that are up, but kept out of chains ---- */

#define ISOLATION_LOOKS 8u /* checks of the data path within data_away_ns */

/* What the leader remembers of a member's isolations. */
struct isolation_record {
    uint64_t well_ns;      /* since when it is healthy again; 0: it is not */
    uint64_t adopted;      /* epoch of its ring in the last view */
    uint64_t ring_round;   /* round of reach.c in which that was the newest, or changed */
    uint32_t chosen_looks; /* in a row, at which it was chosen to leave its chains */
    struct back_off back_off;
};

/* Whether a member has to stay up for a while before it gets chains. */
enum life_wait {
    LIFE_WAIT_NONE,
    LIFE_WAIT_DUE,
    LIFE_WAIT_OVER, /* it was taken back, but is no full member of a chain yet */
};

/* What the leader remembers of how long a member stays up (restarts.c). */
struct member_life {
    uint32_t id;    /* of the member; 0: not seen yet */
    uint32_t early; /* times in a row that it went down soon after it had got chains */
    uint64_t incarnation;
    uint64_t served_ns; /* since when it is a full member of a chain; 0: it is not, or was when
                           this leader began */
    bool up;
    bool serves; /* it is a full or lagging member of a chain */
    bool fresh;  /* this leader saw it come up */
    enum life_wait wait;
};

/* The leader's. Arrays are [members_max], by slot. */
struct isolation {
    struct isolation_record *record;
    struct member_life *life;
    struct cluster_view view;
    struct cluster_choice choice;
    uint64_t changes; /* state.changes for which both were made */
    uint64_t look_ns; /* the next look */
    uint64_t bars;    /* a hash of what bars joins, so that the plan follows it; 0: nothing does */
    uint32_t going;   /* members that are chosen to leave their chains */
    struct slot_set stuck; /* members with a hung disk or a dead link that stops a chain (F13) */
    uint32_t stuck_faults; /* those faults, plus the silent links of stuck members */
    uint32_t widespread_looks; /* in a row, at which choice.is_widespread held */
};

/* ---- comparisons of replicas ---- */

#define DIGESTS_RUNNING      64u                      /* comparisons in the cluster at a time */
#define DIGESTS_FINDINGS     16u                      /* that the status lists */
#define DIGESTS_MEMBERS      (TORC_REPLICAS_MAX + 1u) /* full members of a chain */
#define DIGESTS_STATUS_BYTES (1024u + DIGESTS_FINDINGS * 512u)

/* X(outcome, its name in the status) */
#define DIGEST_OUTCOMES(X)                                                                         \
    X(EQUAL, equal)                                                                                \
    X(REPAIRED, repaired)     /* a minority differed, and joins anew */                            \
    X(UNDECIDED, no_majority) /* replicas differ, and an operator has to choose */                 \
    X(NEEDED, needs_restart)  /* a minority differs, and min_members keeps it in the chain */      \
    X(CHANGING, changing)     /* not compared: the chain changes, or has one member */             \
    X(BUSY, busy)             /* not compared: a member gave up its digest, or did not answer */   \
    X(OLDER, older_release)   /* never: it stays for programs that read the status */              \
    X(NO_DIGEST, no_digest)   /* not compared: the service computes none */

#define DIGEST_OUTCOME(outcome, name) DIGEST_##outcome,
enum digest_outcome { DIGEST_NONE, DIGEST_OUTCOMES(DIGEST_OUTCOME) DIGEST_OUTCOME_COUNT };
#undef DIGEST_OUTCOME

/* Where an operator's request for a chain stands. */
enum digest_request { DIGEST_UNASKED, DIGEST_ASKED, DIGEST_ASKED_RUNS };

struct digest_chain {
    uint64_t due_ns;  /* earliest time of the next attempt */
    uint64_t epoch;   /* DIGEST_NEEDED: the chain epoch in which that holds */
    uint64_t equal;   /* chain epoch in which the replicas were last found equal; 0: none */
    uint32_t trusted; /* id of the member that is right by the operator's request; 0: none */
    uint8_t tries;    /* attempts that are left; 0: no comparison is due */
    uint8_t outcome;  /* enum digest_outcome, of the last comparison */
    uint8_t request;  /* enum digest_request */
    bool is_pinned;   /* a member is being told that it differs */
};

struct digest_member {
    uint64_t number, sum, keys; /* as in its answer */
    uint64_t heard_ns;          /* its last answer, or the beginning of the phase */
    uint32_t id;
    uint16_t slot, worker;
    bool is_done; /* it has sent its digest; after the verdict: it does not have to be told */
    bool differs;
    bool votes; /* by its answer, its replica is no copy of another one */
};

enum digest_phase { DIGEST_SUMS, DIGEST_VERDICT, DIGEST_CONFIRMS };

struct digest_comparison {
    uint64_t id;    /* as DIGEST frames name it */
    uint64_t epoch; /* of the chain */
    uint64_t begun_ns, ask_ns;
    uint32_t place;
    uint32_t trusted; /* as in struct digest_chain */
    uint8_t phase;    /* enum digest_phase */
    uint8_t failed;   /* enum digest_outcome: why there will be no verdict; DIGEST_NONE */
    uint8_t members;
    bool is_marked; /* the head is no longer asked to append its entry */
    bool is_kept;   /* min_members keeps one of the replicas that differ in the chain */
    struct digest_member member[DIGESTS_MEMBERS];
};

/* A chain whose replicas differed. */
struct digest_finding {
    uint64_t found_ns; /* 0: none */
    uint32_t place;
    uint8_t outcome; /* enum digest_outcome: REPAIRED, UNDECIDED or NEEDED */
    uint8_t members;
    struct digest_member member[DIGESTS_MEMBERS];
};

struct digests {
    struct digest_chain *chain; /* [places] */
    uint64_t *summing;          /* [members_max] by slot: bit of each worker in a comparison */
    struct digest_comparison *running; /* [DIGESTS_RUNNING] the first `count` */
    uint32_t count;
    uint32_t next;        /* place at which the search for due chains goes on */
    uint32_t serial;      /* of the newest comparison */
    uint32_t tick_places; /* how many chains there were at `tick` */
    uint64_t tick;        /* of the schedule: with each, the next chain is due */
    uint64_t look_ns;     /* when to search for due chains */
    uint64_t overdue_ns;  /* when a chain last became due before its previous turn; 0: never */
    uint32_t asked;       /* chains that operators still wait for */
    uint32_t answered[DIGEST_OUTCOME_COUNT]; /* the other chains of their requests, by outcome */
    uint64_t compared, differed;             /* chains and replicas, since this node started */
    struct digest_finding finding[DIGESTS_FINDINGS];
    uint32_t findings;    /* the first so many are in use */
    uint64_t disputes_ns; /* as a former leader: when to report its findings again */
    /* As a member: the last replica of this node that differed. */
    uint64_t own_ns; /* 0: none */
    uint32_t own_place;
};

#endif
