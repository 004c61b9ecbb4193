/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Other nodes, as every node knows them: which ones run, where, and why some are refused.
 *
 * Context: control's thread.
 */
#ifndef PEERS_PEERS_H
#define PEERS_PEERS_H

#include "engine/cluster/state.h"
#include "engine/control/report/usage.h"
#include "engine/raft/raft.h"
#include "engine/wire/control.h"
#include "engine/wire/wire.h"

struct membership;

enum peer_fault {
    PEER_FINE = 0,
    PEER_OTHER_CLUSTER,
    PEER_OTHER_CONFIG,
    PEER_OTHER_NAME,
    PEER_OTHER_ADDRESS,
    PEER_SMALL_MTU,
    PEER_NO_MEMBER, /* by this node's cluster state */
    PEER_OTHER_VERSION,
    PEER_OLDER_RELEASE,     /* it does not support the cluster's level */
    PEER_OTHER_HISTORY,     /* its state is that of another cluster with the same name */
    PEER_ISOLATED,          /* packets of data do not reach the member */
    PEER_NO_DISK,           /* the member reports that it has failed */
    PEER_SLOW_DISK,         /* the member is isolated for its disk */
    PEER_STUCK_DISK,        /* it would be, but its chains cannot go on without it */
    PEER_RESTARTS,          /* the member is isolated, since it went down again and again */
    PEER_OTHER_INCARNATION, /* only counted: a member restarts */
    PEER_FAULTS
};

/* Counters of refused messages: X(enum peer_fault, name, description in `torc stats`). */
#define PEER_REFUSALS(X)                                                                           \
    X(PEER_OTHER_CLUSTER, other_cluster, "messages refused: from nodes of another cluster")        \
    X(PEER_OTHER_HISTORY, other_history,                                                           \
        "messages refused: from nodes of another cluster with the same name")                      \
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
    X(PEER_OLDER_RELEASE, older_release,                                                           \
        "messages refused: from or by nodes, for the cluster's level")                             \
    X(PEER_OTHER_INCARNATION, other_life, "messages refused: from before a member restarted")

/* A member's memory for keys and values, as it reports it. */
struct member_memory {
    uint32_t slots;      /* vnodes that each worker has memory for; 0: not reported */
    uint32_t kv_blocks;  /* of each worker */
    uint32_t kv_fullest; /* blocks that the fullest of its vnodes holds */
    uint64_t kv_used;    /* blocks that all its vnodes hold */
};

/* Tells whether a member that restarted has had time to report what its disk kept
 * (resume_chains.c). */
struct peer_kept {
    uint64_t incarnation; /* that the other fields are about */
    uint64_t epoch;       /* when the first heartbeat of that incarnation came */
    uint8_t heartbeats;   /* since the member adopted the ring of that epoch */
};

/* What a PRESENT says of the history that its sender's state belongs to (history.c). */
struct peer_history {
    bool is_given;   /* the sender's release fills in the other fields */
    bool leads;      /* the sender is the leader */
    bool lacks_disk; /* its state lacks this node's disk */
    uint32_t generation;
};

struct peer {
    uint32_t id;     /* 0: the entry is free */
    uint8_t fault;   /* enum peer_fault */
    bool is_suspect; /* peer_answered_since waits for an answer */
    char name[COMMAND_NAME];
    struct torc_addr address;
    struct torc_addr other; /* a second address at which it may be (address_change.c) */
    uint64_t nonce;         /* of the open request; grows with each answer */
    uint64_t nonce_ns;      /* when that request was first sent; 0: not yet */
    uint64_t proven_ns;     /* when the last request that it answered was sent */
    uint64_t ask_at_ns;     /* when the next request is due */
    uint64_t heard_ns;      /* the last packet of its incarnation */
    uint64_t epoch;         /* of the ring that it has adopted, by its heartbeats */
    uint64_t foreign_ns;    /* when it was last found to have another history; 0: it has none */
    struct peer_kept kept;
    /* From its last answer. */
    uint64_t incarnation; /* 0: none is proven yet */
    uint64_t disk;
    struct peer_history history;
    struct usage_totals totals;
    uint16_t workers;
    uint16_t lease; /* ms: the longest that it accepts */
    uint16_t level; /* the highest that it supports */
    bool state;     /* its disk holds state of a cluster */
    struct member_memory memory;
    uint64_t service[WIRE_SERVICES]; /* marks, as in a PRESENT */
};

#define PEER_INDEX 1024u

struct peers {
    struct peer *list;    /* [capacity] */
    uint16_t *found;      /* [PEER_INDEX] by id: where in the list that peer was found last */
    uint16_t *found_raft; /* [PEER_INDEX] likewise by its id in Raft */
    uint16_t count;       /* 1 + the highest index in use */
    uint16_t capacity;
    uint16_t voters; /* so many of the configured members form the cluster */
};

/* A node that is no member, or has the id of another one. */
struct non_member {
    uint32_t id;   /* 0: the entry is free */
    uint8_t fault; /* enum peer_fault */
    struct torc_addr address;
    uint64_t heard_ns;
    char name[COMMAND_NAME]; /* "" if it uses another protocol version */
};
#define NON_MEMBERS_MAX  16u
#define REFUSED_SHOWN_NS 10000000000u /* how long a refused node that is silent is still reported  \
                                       */

/* A member's refusal of this node. */
struct refusal {
    uint32_t by; /* the member's id; 0: none */
    enum peer_fault why;
    uint64_t heard_ns;
};

struct removed_member {
    uint32_t id;
    uint64_t epoch; /* at which it was removed */
    char name[COMMAND_NAME];
};
#define REMOVED_MEMBERS_MAX 16u

/* Nodes that are no members, and whether this node is one (non_members.c). */
struct outside {
    struct non_member non_member[NON_MEMBERS_MAX];
    struct refusal refusal;
    struct removed_member removed_member[REMOVED_MEMBERS_MAX]; /* the last ones */
    uint32_t removed_next;
    bool was_member; /* this node, after the last command */
    uint64_t
        removed_epoch; /* in which this node was removed, or learned that it is no member; or 0 */
};

static inline bool address_equals(struct torc_addr one, struct torc_addr other)
{
    return one.ip == other.ip && one.port == other.port;
}

/* ---- presence.c ---- */

/* The peer with that member id; NULL: none. */
struct peer *peer_find(struct membership *m, uint32_t id);
/* The member's peer if it runs as the incarnation that the cluster state has; else NULL. */
struct peer *peer_of(struct membership *m, const struct state_member *member);
/* The incarnation as which the node with that id is proven to run; 0: none. May be this node. */
uint64_t peer_incarnation(struct membership *m, uint32_t id);
/* The peer that Raft knows under that id; NULL: none. */
struct peer *peer_find_by_raft(struct membership *m, uint32_t raft_id);
/* Adds a peer, or returns the one with that id. NULL: the table is full. */
struct peer *peer_add(
    struct membership *m, uint32_t id, struct torc_addr address, const char *name);
/* Makes the list of peers agree with the members of the cluster state. */
void peers_update(struct membership *m);
/* Handles a PRESENT: a request, or an answer. */
void presence_receive(struct membership *m, const struct wire_view *view, struct torc_addr from);
/* True if the peer answered, under its current incarnation, a request sent after `at_ns`. If not,
 * asks it now; call again later. */
bool peer_answered_since(struct membership *m, struct peer *peer, uint64_t at_ns);
/* Answers a PRESENT with the reason why its sender is refused. `epoch`: the one in which it was
 * removed, if it was. */
void presence_refuse(struct membership *m, const struct wire_view *view, struct torc_addr from,
    enum peer_fault why, uint64_t epoch);
/* Handles a REFUSE: the peer uses another protocol version, or a higher level. */
void presence_refused(struct membership *m, const struct wire_view *view, struct torc_addr from);
/* Sends the requests that are due. Returns when the next one is. */
uint64_t presence_step(struct membership *m);
/* Begins Raft if this node may: it is a configured voter, and knows enough of the others. */
void cluster_form(struct membership *m);

/* ---- history.c ---- */

/* The generation of the cluster that the first voters are about to form. All must be proven. */
uint32_t history_begin(struct membership *m);
/* The generation of this node's state; 0 if it has none. */
uint32_t history_generation(const struct membership *m);
/* Fills in this node's history. `answered`: the request that is answered, or NULL. */
void history_tell(
    const struct membership *m, const struct wire_present *answered, struct wire_present *present);
/* What a PRESENT from the node with that id says. */
struct peer_history history_of(const struct wire_present *present, uint32_t sender);
/* True if a node with state and this node both name their generations, and these differ. */
bool history_differs(const struct membership *m, const struct peer_history *history);
/* True if the state of a proven peer belongs to another history than this node's. */
bool history_is_foreign(const struct membership *m, const struct peer *peer);
/* If so, the peer is no longer proven, and true is returned. */
bool history_refuse(struct membership *m, struct peer *peer);
/* Does that for all peers. Call when this node may have got state, or become leader. */
void history_refuse_all(struct membership *m);
/* True if the peer was refused for its history lately, and has not been proven since. */
bool history_was_refused(const struct membership *m, const struct peer *peer);
/* The number of nodes, members or not, that were refused for their history lately. */
uint32_t history_count_refused(const struct membership *m);

/* ---- packets.c ---- */

/* Handles a packet between members, after checking the incarnations of sender and receiver. */
void packet_receive(struct membership *m, const struct wire_view *view);
/* Sends one frame of `bytes` to a peer, in a packet of its own. False: the mailbox to the worker is
 * full. */
bool packet_send(struct membership *m, const struct peer *peer, enum wire_frame_type type,
    const void *frame, uint32_t bytes);
void packet_send_raft(struct membership *m, const struct raft_message *message);

/* ---- address_change.c ---- */

/* The member's address in this node's configuration; `otherwise` if it is not listed. */
struct torc_addr address_configured(
    const struct membership *m, uint32_t id, struct torc_addr otherwise);
/* True if the peer may be at that address. */
bool address_may_be(const struct peer *peer, struct torc_addr address);
/* True if the sender's address and disk id fit the member. */
bool address_is_proven(const struct membership *m, const struct peer *peer,
    const struct wire_present *present, struct torc_addr from);
/* The peer was found at that address: sends packets there from now on. */
void address_found(struct peer *peer, struct torc_addr from);
/* Proposes new addresses of members to the cluster state. True if there were any. */
bool address_propose(struct membership *m);

/* True if the member is at another address than the cluster state says. */
bool address_has_changed(struct membership *m, const struct state_member *member);

/* ---- non_members.c ---- */

/* Handles a PRESENT from a node that is not a member. */
void non_member_receive(struct membership *m, const struct wire_view *view, struct torc_addr from);
/* Remembers the sender of a refused PRESENT, for example one that has a proven member's id. */
void non_member_note(struct membership *m, const struct wire_view *view, struct torc_addr from,
    enum peer_fault fault);
/* Notes a node that uses another protocol version. */
void non_member_other_version(
    struct membership *m, const struct wire_packet *header, struct torc_addr from);
/* True if the node was heard recently and is still not a member. */
bool non_member_is_present(const struct membership *m, const struct non_member *non_member);
/* Notes why a peer refuses this node; PEER_FINE: it does not. */
void refusal_note(struct membership *m, const struct peer *peer, enum peer_fault why);
/* The newest refusal, while no peer accepts this node; NULL: none. */
const struct refusal *refusal_current(const struct membership *m);
/* Remembers a member that was removed from the cluster state. */
void removal_note(struct membership *m, uint32_t id, const char *name);
/* Name of a member that was removed recently; NULL: not known. */
const char *removal_name(const struct membership *m, uint32_t id);
/* Notes a member's answer that this node was removed in that epoch. */
void removal_learn(struct membership *m, uint64_t epoch);
/* Call after each command: notes whether this node is still a member. */
void removal_check_self(struct membership *m);

#endif
