/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Control where membership is live: the cluster state driven by Raft, on every node; the leader's
 * plan; leases; rings built from the state. docs/MEMBERSHIP.md tells the whole.
 * every member:
 *   membership.c      one step of all that follows
 *   presence.c        who is there, and who begins a cluster
 *   heartbeat.c       heartbeats, lease requests, reports
 *   packets.c       packets between members
 *   consensus.c     what Raft's updates want done
 *   build_ring.c      the ring of a cluster state
 *   recovered.c       what disks kept, and which chains go on from it
 *   leave.c           members that leave their chains before they stop
 *   address_change.c  members that restart at another address
 *   lease_length.c    members whose lease and heartbeat differ
 *   releases.c        members of two releases
 *   digests_member.c  answers to the leader that compares replicas
 *   fixed_config.c    what no restart may change
 *   non_members.c     nodes that are no members, or not any more
 * the leader:
 *   leader.c          members: who comes, who is down, who gets a lease
 *   leader_chains.c   steps of chains
 *   voters.c          Raft's own configuration
 *   survivors.c       who is left of a chain, and alive
 *   restarts.c        who goes down again and again
 *   isolated.c        who gets no data, though its control answers; and who is isolated
 *   disks.c           whose disk hangs or is slow
 *   capacity.c        memory, and the quotas that follow it
 *   clocks.c          the time of day
 *   classes.c         classes that are made while the cluster runs
 *   buckets.c         buckets that were removed
 *   staged.c          what staged changes would do, and their commit
 *   pace.c            how fast replicas are copied
 *   digests.c         comparisons of replicas
 *   transfers.c       limits on transfers, and why one stands still
 * operators:
 *   admin.c           their commands
 *   status.c          what they are told
 *   staged_text.c     the same of the plan of staged changes
 *   digests_text.c    the same of comparisons
 *   transfers_text.c  the same of transfers
 *   diagnosis.c       what stands in the way
 *
 * Context: control's thread.
 */
#ifndef MEMBERSHIP_MEMBERSHIP_H
#define MEMBERSHIP_MEMBERSHIP_H

#include "engine/cluster/isolation.h"
#include "engine/cluster/lease.h"
#include "engine/cluster/slow_disk.h"
#include "engine/cluster/state.h"
#include "engine/membership/digests.h"
#include "engine/raft/raft.h"
#include "engine/ring/plan.h"
#include "engine/ring/room.h"
#include "engine/wire/control.h"

/*
 * Where Raft's log, term and vote are kept. The host's, or, NULL, nowhere: then a member that
 * restarts comes with another disk, and is taken for what it is, one that forgot.
 */
struct membership_store {
    void *context;
    /* Before anything else: gives raft what was kept (raft_restore_*). 1: there was something; 0:
     * nothing; else an error: the node must not take part. */
    int (*restore)(void *context, struct raft *raft);
    /* Asked until it says so: would all that was given survive another crash, whatever one disk
     * loses then? 1: yes, the member may take part; 0: not yet; else it never will. NULL: yes. */
    int (*proven)(void *context);
    /* Takes an update's persist whose token is not 0; entries are to be copied now. */
    void (*persist)(void *context, struct raft *raft, const struct raft_persist *persist);
    /* The newest token that is durable. *lost: a write failed, for good. */
    uint64_t (*persisted)(void *context, bool *lost);
};

#define ISOLATION_LOOKS 8u /* at what answers on the data path, within data_away_ns */

#define LEASE_NS_MAX 60000000000u

/* 0 means the default where one is named. */
struct membership_config {
    uint64_t disk;        /* id of this node's data directory, drawn when it was made; not 0 */
    uint16_t members_max; /* 0: TORC_NODES_MAX; alike on every node */
    uint16_t voters;      /* 0: the largest odd number up to 5 and the members */
    uint32_t capacity;    /* vnodes that each configured member may hold; 0: any number */
    /* Of this node; 0: it does not say, and the quota of vnodes stays as the cluster was formed. */
    uint32_t slots;         /* vnodes that each worker has memory for */
    uint32_t kv_blocks;     /* blocks that each worker has for keys and values */
    uint64_t heartbeat_ns;  /* 0: 1 ms */
    uint64_t lease_ns;      /* 0: 10 ms; at most LEASE_NS_MAX */
    uint64_t suspect_ns;    /* 0: 4 heartbeats; silent for so long, a member may be down */
    uint64_t voter_away_ns; /* 0: 1 minute; down for so long, a voter is replaced */
    uint64_t data_away_ns;  /* 0: 3 s; without an answer on the data path for so long, a member may
                               be severed */
    uint64_t form_wait_ns;  /* 0: 5 s; then chains are claimed without those not heard yet */
    uint64_t compare_ns;    /* between two comparisons of a chain's replicas; 0: only on request */
    uint32_t drift_ppm;     /* 0: 500 */
    uint64_t restart_wait_ns; /* 0: data_away_ns; a member that went down shortly after it had got
                                 its chains back has to be up for so long before it gets them */
    uint16_t joins;           /* 0: 64; joiners in the cluster at a time */
    uint16_t joins_member;    /* 0: 16; at one member */
    struct membership_store *store;
};

/* What a worker says of the disk that has its log. */
enum disk_health { DISK_FINE = 0, DISK_FULL = 1, DISK_DEAD = 2 };

enum peer_fault {
    PEER_FINE = 0,
    PEER_OTHER_CLUSTER,
    PEER_OTHER_CONFIG,
    PEER_OTHER_NAME,
    PEER_OTHER_ADDRESS,
    PEER_SMALL_MTU,
    PEER_NO_MEMBER, /* of what we know */
    PEER_OTHER_VERSION,
    PEER_ISOLATED,          /* of a member of the state */
    PEER_NO_DISK,           /* likewise: it says so itself */
    PEER_SLOW_DISK,         /* likewise: isolated for it */
    PEER_STUCK_DISK,        /* likewise, but its chains cannot go on without it */
    PEER_RESTARTS,          /* likewise: it went down again and again */
    PEER_OTHER_INCARNATION, /* only counted: a member restarts */
    PEER_FAULTS
};

/*
 * Why what other nodes said was refused, as it is counted: X(enum peer_fault, name, what `torc
 * stats` says of it).
 */
#define PEER_REFUSALS(X)                                                                           \
    X(PEER_OTHER_CLUSTER, other_cluster, "messages refused: from nodes of another cluster")        \
    X(PEER_OTHER_CONFIG, other_config,                                                             \
        "messages refused: from nodes with another cluster configuration")                         \
    X(PEER_OTHER_NAME, other_name,                                                                 \
        "messages refused: from nodes with a member's id but another name")                        \
    X(PEER_OTHER_ADDRESS, other_address,                                                           \
        "messages refused: from nodes with a member's id but another address")                     \
    X(PEER_SMALL_MTU, small_mtu, "messages refused: from nodes whose MTU is below 1500")           \
    X(PEER_NO_MEMBER, no_member, "messages refused: from nodes that are not members")              \
    X(PEER_OTHER_VERSION, other_version,                                                           \
        "messages refused: from or by nodes of another protocol version")                          \
    X(PEER_OTHER_INCARNATION, other_life, "messages refused: from before a member restarted")

/* Memory for keys and values of a member, as it says it. */
struct member_memory {
    uint32_t slots;      /* vnodes that each worker has memory for; 0: not said */
    uint32_t kv_blocks;  /* that each worker has */
    uint32_t kv_fullest; /* blocks that the fullest of its vnodes holds */
    uint64_t kv_used;    /* blocks that all its vnodes hold */
};

/* Another node, by its id. */
/* Has a member that came back had time to tell this leader what its disk kept? recovered.c */
struct peer_kept {
    uint64_t incarnation; /* of whom the rest speaks */
    uint64_t epoch;       /* when its first heartbeat came, as a member of that incarnation */
    uint8_t beats;        /* heartbeats with that ring or a newer one */
};

struct peer {
    uint32_t id; /* 0: none */
    uint16_t workers;
    uint16_t lease;        /* ms: the longest that it takes */
    uint8_t trouble;       /* enum peer_fault */
    bool state;            /* proven: its disk holds a part in a cluster */
    bool limits_transfers; /* likewise: it knows COMMAND_TRANSFERS */
    bool applies_all;      /* likewise: no command is refused as unknown (releases.c) */
    bool has_digests;      /* likewise: it takes part in comparisons of replicas */
    bool knows_accounts;   /* likewise */
    struct torc_addr address;
    struct torc_addr other; /* where it may be as well: address_change.c */
    uint64_t nonce;         /* of our question that is open; grows with each that was answered */
    uint64_t nonce_ns;      /* when that was first asked; 0: not yet */
    uint64_t proven_ns;     /* when the last one that was answered was */
    bool doubted;           /* an answer is waited for (peer_answered_since) */
    uint64_t incarnation;   /* proven to live; 0: none yet */
    uint64_t disk;          /* of that incarnation */
    uint64_t heard_ns;      /* anything of that incarnation */
    uint64_t ask_at_ns;     /* the next question */
    uint64_t epoch;         /* adopted, as its heartbeats say */
    struct peer_kept kept;
    struct member_memory room;       /* of that incarnation */
    uint64_t service[WIRE_SERVICES]; /* likewise: marks, as in a PRESENT */
    char name[COMMAND_NAME];
};

/* One who is no member, or says that it is another one. */
struct non_member {
    uint32_t id; /* 0: none */
    uint8_t trouble;
    struct torc_addr address;
    uint64_t heard_ns;
    char name[COMMAND_NAME]; /* "": it speaks another version */
};

#define NON_MEMBERS_MAX 16u /* of whom we know at a time */

/* A member that refuses us. */
struct refusal {
    uint32_t by;         /* its id; 0: none does */
    enum peer_fault why; /* with us, as it sees it */
    uint64_t heard_ns;
};

struct removed_member {
    uint32_t id;
    uint64_t epoch; /* at which it was removed */
    char name[COMMAND_NAME];
};
#define REMOVED_MEMBERS_MAX 16u
#define PEER_INDEX          1024u

struct chain_fact {
    uint32_t partition; /* its place in the state */
    uint16_t slot;      /* who said it */
    uint16_t what;      /* enum wire_fact_what */
    uint64_t chain_epoch;
    uint64_t noted_ns;
};
#define CHAIN_FACTS_MAX 256u

/* What a member kept of a chain when it restarted, as it said. */
struct recovered_chain {
    uint64_t incarnation; /* of who said it; 0: none */
    uint64_t last;
    uint16_t slot;
    uint16_t worker;
    uint8_t doubt; /* enum wire_kept_doubt */
};

/* Who does not answer a member on the data path, as it said in its last heartbeat. */
struct silence {
    uint64_t incarnation; /* of that member */
    uint32_t asked, mute; /* members that it asks, and those who do not answer */
    uint32_t disk_ms;     /* that a sync of its disk takes */
    uint32_t count;
    struct wire_silent silent[WIRE_SILENT_MAX]; /* the longest silent, those first */
};

/* What a leader remembers of one that was severed. */
struct isolation_record {
    uint64_t well_ns;     /* since when all hear it again; 0: they do not */
    uint64_t back_ns;     /* when it came back last */
    uint64_t diskless_ns; /* since when it is isolated for its disk; 0: it is not */
    uint32_t times;       /* that it was severed shortly after it came back, and the first */
};

/* What a leader remembers of how long a member stays up: restarts.c. */
struct member_life {
    uint32_t id;          /* of the member; 0: not seen yet */
    uint32_t early;       /* times in a row that it went down shortly after it had got chains */
    uint64_t incarnation; /* of this life */
    uint64_t served_ns;   /* since when it is a full member of a chain; 0: it is not, or was when
                             this leader began */
    uint64_t seen_ns;     /* when it was up last */
    bool up;
    bool serves; /* it is a full member of a chain */
    bool fresh;  /* this leader saw it come up */
    bool waits;  /* it has to stay up for a while before it gets chains */
};

struct isolation {
    struct silence *said;           /* [members_max] by slot, like the others */
    struct severing_member *member; /* as of the last look */
    struct isolation_record *record;
    struct disks_member *disk;
    struct member_life *life;
    uint16_t next;    /* slot of who is to go, and gets no lease any more; STATE_NO_SLOT */
    uint16_t back;    /* of who may return */
    uint8_t why;      /* enum command_why, of `next` */
    uint64_t changes; /* of the state, when it was last looked at who serves */
    uint64_t look_ns; /* the next look */
    uint64_t last_ns; /* when the last one went, or this node began to lead */
};

/* What one worker of a member holds by the state, joins included. */
struct worker_load {
    uint32_t vnodes; /* of all classes */
    uint32_t first;  /* of class 0 */
    uint64_t blocks; /* that its vnodes of other classes may hold */
};

/* What a leader makes of the memory of all members: capacity.c. Quotas in blocks. */
struct capacity {
    struct room_member *member; /* [members_max] by slot: what it has for class 0; without workers:
                                   it gets no replicas */
    uint32_t *share;   /* [RING_CLASSES_MAX - 1][members_max] vnodes of class 1 and so on that each
                          member may hold */
    uint64_t news;     /* changes of the state and proofs that were looked at */
    bool known;        /* of every member that is up */
    uint32_t now;      /* the largest quota under which each worker can hold what it has */
    bool empties;      /* a member that is drained still holds something, or a partition
                          waits for room */
    bool complete;     /* no member is down: nobody will bring more memory */
    uint32_t usable;   /* members that may hold replicas */
    uint32_t fits;     /* the largest quota that all replicas find memory for */
    uint32_t held;     /* the largest under which every worker can hold its vnodes, and one more */
    uint32_t fullest;  /* blocks of the fullest vnode */
    uint64_t lacks_ns; /* since when the quota in force does not fit; 0: it does */
    uint64_t asked_ns; /* since when members are asked how full they are; 0: they are not */
};

/* The members' clocks, as the leader knows them: clocks.c. In ms, and more than its own. */
struct member_clock {
    uint64_t incarnation; /* of who said it; 0: nobody */
    int64_t ahead_ms;
};
struct clocks {
    struct member_clock *member; /* [members_max] by slot */
    int64_t median_ms;
    uint64_t look_ns; /* when that is to be found anew */
    uint64_t all_ns;  /* as the last GRANT said it: like `wall_ns` of struct meeting; 0: not said */
};

struct membership_counters {
    uint64_t present_sent, present_received, present_refused, present_proven;
    uint64_t beats_sent, beats_received, grants_sent, grants_received, reports_sent;
    uint64_t raft_sent, raft_received, drop_stranger, drop_fence, drop_raft;
    uint64_t commands, commands_refused, rings_skipped;
    uint64_t admin_received, admin_answered;
    uint64_t members_severed, members_rejoined;
};

/* Why a member is to leave chains. */
enum departure { DEPARTURE_DOWN, DEPARTURE_RESTARTED, DEPARTURE_ISOLATED, DEPARTURES };

/* Since when, and when that was looked at last. */
struct survivors_check {
    uint64_t since_ns, looked_ns;
};

/* An operator's command that is on its way. */
struct operator_request {
    uint64_t request; /* 0: none */
    uint64_t index;
    struct torc_addr from;
    uint64_t number;
    uint16_t worker;
    uint32_t account; /* of the operator; 0: none */
    bool stays;       /* it ends the removal of a member that is added again */
};
#define OPERATOR_REQUESTS_MAX 8u

struct control;

/*
 * What this node does in the group that orders commands.
 *
 *   READING --> FORMING --> RUNNING --> FAILED     a new node; FAILED can follow each phase
 *           \-> PROVING ----^                     a node whose disk has a part in a cluster
 */
enum membership_phase {
    PHASE_READING, /* the storage was not read yet */
    PHASE_PROVING, /* waits until the restored state would survive another crash */
    PHASE_FORMING, /* forms a cluster with the other voters, or waits for a leader's message */
    PHASE_RUNNING, /* a voter or learner; `leader.leading` says whether it leads */
    PHASE_FAILED,  /* silent until it is started again; `fault` says why */
};

enum membership_fault {
    FAULT_NONE,
    FAULT_STORAGE, /* lost, or from another node */
    FAULT_CONFIG,  /* the cluster differs from this node's configuration: `misfit` */
    FAULT_RELEASE, /* the log has a command of a later release */
};

/* This node's part in that group (consensus.c). */
struct consensus {
    enum membership_phase phase;
    enum membership_fault fault;
    struct raft *raft;     /* NULL: not begun */
    struct raft *restored; /* while PHASE_PROVING */
    struct raft_config config;
    struct arena arena; /* for one raft; unused until it begins */
    uint32_t id;        /* what Raft calls this node */
    uint32_t hint;      /* who said that it leads, for a node that Raft does not tell */
    uint64_t wake_ns;
    uint64_t persist_wanted; /* token, where there is no store */
    uint64_t persisted;      /* token, as Raft was told */
    uint64_t persist_asked;  /* token of the newest persist */
    uint64_t persist_ns;     /* since when the oldest one that is not durable waits; 0: none does */
    uint64_t applied;        /* index */
    uint64_t inflight;       /* the leader: index of the command that is not applied yet; 0: none */
    uint8_t *image;          /* bytes for a snapshot of the state */
    bool stored;             /* our disk holds a part in a cluster */
    char misfit[256];        /* how the cluster differs from this configuration; "": not */
};

/* Other nodes of the cluster (presence.c). */
struct peers {
    struct peer *list;    /* [capacity] */
    uint16_t *found;      /* [PEER_INDEX] by id: where that peer was found last */
    uint16_t *found_raft; /* [PEER_INDEX] likewise by what Raft calls it */
    uint16_t count;       /* 1 + the highest in use */
    uint16_t capacity;
    uint16_t voters; /* the first of the configured members */
};

/* What this node tells its leader, and the lease that it gets for it (heartbeat.c). */
struct heartbeat {
    uint64_t due_ns;  /* when the next one is due */
    uint64_t sent_ns; /* when the last one was sent */
    uint64_t reports_seen;
    bool reports_open;
    uint64_t kept_at_ns; /* when to say again what our disk kept */
    uint64_t kept_to;    /* to which leader that goes, and whether it counts there */
    struct lease_keep lease;
    uint64_t granted_ns; /* length of the leases that our leader grants; 0: none yet */
};

/* Nodes that are no members, and whether this one is (non_members.c). */
struct outside {
    struct non_member non_member[NON_MEMBERS_MAX];
    struct refusal refusal;
    struct removed_member removed_member[REMOVED_MEMBERS_MAX]; /* the last ones */
    uint32_t removed_next;
    bool was_member;        /* we were one, as of the newest command */
    uint64_t removed_epoch; /* at which we were removed, or are known to be none; 0: not */
};

/* This node is about to stop (leave.c). */
struct leave {
    uint64_t since_ns; /* when it last got nearer to having left; 0: never */
    uint32_t rest;     /* and what was left to do then */
    uint32_t left;     /* enum shared_left */
};

/* What only a leader knows. By slot: [members_max]. */
struct leader {
    bool leading;
    bool leases_awaited; /* the book knows what other leaders may have granted */
    struct lease_book leases;
    uint64_t since_ns;
    uint64_t handed_ns;       /* when it began to hand over; 0: it did not */
    uint64_t pace_changes;    /* of the state, and proofs of peers, when the heartbeats' pace was
                                 chosen */
    uint64_t *down_since_ns;  /* by slot, as this leader saw it; 0: not down */
    uint64_t *emptied_ns;     /* by slot: since when a drained one holds nothing */
    bool emptied_looked;      /* at that, since this node leads: */
    uint64_t emptied_changes; /* with so many changes of the state */
    struct survivors_check survivors[DEPARTURES];
    uint64_t parting_ns;    /* since when a voter is to go; 0: none is */
    uint64_t *leaving;      /* by slot: the incarnation that is about to stop; 0: none */
    uint64_t leave_changes; /* state.changes for which their steps were made */
    struct chain_fact fact[CHAIN_FACTS_MAX];
    uint32_t facts;
    uint16_t *cleared; /* [partitions] removed bucket that its head cleared last; 0: none */
    bool buckets_said; /* one of them did so since it was looked at */
    struct recovered_chain *recovered; /* [partitions * places of a chain]; NULL: durability is
                                          memory */
    bool recovered_news;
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

/* How fast replicas are copied: pace.c. */
struct pace {
    uint64_t bytes;      /* that joiners had copied when they caught up */
    uint64_t busy_ns;    /* time during which members had a joiner, added over all members */
    uint64_t seen_ns;    /* when that was brought up to date */
    uint32_t receiving;  /* members that have a joiner since then */
    uint32_t done;       /* transfers that have ended since the plan had nothing to do, */
    uint64_t done_bytes; /* and their estimated bytes */
    struct state_transfers limits; /* under which all that was seen */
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
    uint32_t fault_id;           /* the member that it is about; 0: none */
    char *text;
    uint32_t room, bytes;
    uint64_t made_ns, generation; /* of the text */
    uint64_t made_for;            /* state.changes */
    uint64_t asked_ns;            /* since when members are asked what they hold; 0: they are not */
};

struct ring_source {
    struct ring_member *member;    /* by slot */
    struct ring_chain_spec *chain; /* [partitions] */
    uint64_t published;            /* epoch of the newest ring published; 0: none */
    uint64_t adopted;              /* epoch that all our workers use */
};

struct status_text {
    char *status;
    uint32_t room, bytes;
    uint64_t made_ns, generation;
    uint64_t made_for; /* state.changes; of transfers only */
};

/* Each part is written by the file that its comment names. */
struct membership {
    struct membership_config config;
    struct control *control;
    struct state state;
    struct state_result result; /* of the last command */
    struct consensus consensus;
    struct peers peers;
    struct heartbeat heartbeat;
    struct outside outside;
    struct leave leave;
    struct silence silence; /* of our own workers, as of the last look (isolated.c) */
    uint64_t silence_ns;    /* the next */

    struct leader leader;
    struct isolation isolation; /* isolated.c, disks.c, restarts.c */
    struct clocks clocks;       /* clocks.c */
    struct chain_plan plan;
    struct staged_plan staged; /* staged.c */
    struct pace pace;          /* pace.c */
    struct capacity capacity;  /* capacity.c */
    struct digests digests;    /* digests.c, digests_member.c */
    char service_fault[STATE_TEXT];
    struct operator_request request[OPERATOR_REQUESTS_MAX];

    struct ring_source ring;      /* build_ring.c */
    struct status_text text;      /* status.c */
    struct status_text transfers; /* transfers_text.c */
    struct membership_counters counters;
};
#define STATUS_COMMON_BYTES (8192u + DIGESTS_STATUS_BYTES)
#define STATUS_MEMBER_BYTES 400u

#define STAGED_COMMON_BYTES   1024u
#define STAGED_MEMBER_BYTES   256u
#define STAGED_TRANSFER_BYTES 80u
#define STAGED_TRANSFERS_MAX  4096u /* that the text of a plan lists; it counts the others */

/*
 * The leader: the class for keys that are wanted so. `wanted` says replicas, hash, durability,
 * on_loss and min_members, and, should one have to be made, partitions and kv_blocks of each.
 * `service` is the name of the one that keeps the keys.
 *
 *   CLASS_EXISTS       *number is such a class
 *   CLASS_PENDING    there is none yet: ask again after the next step, of whoever leads then
 *   CLASS_REFUSED  there can be none: *why says so, for the operator
 *
 * Context: control's thread.
 */
enum class_answer { CLASS_EXISTS, CLASS_PENDING, CLASS_REFUSED };
/* Is the class of that number one as wanted, with that service? */
bool class_is_such(const struct membership *m, uint16_t number, const struct ring_class *wanted,
    const char *service);
enum class_answer class_choose(struct membership *m, const struct ring_class *wanted,
    const char *service, uint16_t *number, const char **why);

/*
 * The leader: lets all partitions of a class, but the first, hold so many bytes together. Answers
 * as class_choose.
 */
enum class_answer class_resize(
    struct membership *m, uint16_t number, uint64_t bytes, const char **why);

void membership_config_defaults(struct membership_config *config);

/* Cut from the arena; NULL when it only counts. `control` is only remembered. */
/*
 * Looks at the cluster that the storage knows, before anything else of this node is read. NULL:
 * this node's configuration fits it, or there is none; else what to change, for the operator.
 * *kv_blocks is the quota with which it was formed; 0: not known.
 */
const char *membership_config_fault(struct membership *m, uint32_t *kv_blocks);

struct membership *membership_create(
    struct arena *arena, const struct membership_config *config, struct control *control);

/* One loop, after the packets. Returns when it wants the next. */
uint64_t membership_step(struct membership *m);

/* The time as the host gave it, before the packets of a loop. */
void membership_clock(struct membership *m, uint64_t raw_ns);

#endif
