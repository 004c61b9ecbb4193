/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The cluster state: members, chains, epoch. A deterministic state machine whose commands
 * (command.h) Raft orders. The same commands give the same state on every node, and each node
 * builds its ring from its own.
 *
 *   command.c        the bytes of a command      state_members.c  commands that concern members
 *   state.c          apply; form                 state_chains.c   steps of chains, and chains whose
 *   state_image.c    snapshots, digest                            members come and go
 *   state_classes.c  classes, and their first chains
 *   state_accounts.c accounts
 *   state_plan.c     changes of members that are staged, and committed together
 *   state_transfers.c  limits on transfers
 *
 * A command that does not fit the state changes nothing and says why. Each command that changes the
 * ring raises the epoch by one. This becomes the chain epoch of every chain whose list of (node,
 * incarnation, role) changed.
 *
 * Context: control's thread. Pure: no time, no random numbers.
 */
#ifndef CLUSTER_STATE_H
#define CLUSTER_STATE_H

#include "engine/base/arena.h"
#include "engine/cluster/command.h"
#include "engine/ring/bucket.h"
#include "engine/ring/ring.h"

#define STATE_PAST    4u /* past incarnations that are remembered of each member */
#define STATE_NO_SLOT RING_NO_MEMBER
#define STATE_LOST    16u /* partitions that a refusal names */
#define STATE_TEXT    200u

enum state_member_state { STATE_FREE = 0, STATE_DOWN = 1, STATE_UP = 2 };

#define STATE_DRAINING 1u /* to hold no replica */
#define STATE_LEAVING  2u /* to be removed once it holds none */
#define STATE_ISOLATED 4u /* out of reach of data, so out of every chain that another serves */

struct state_member {
    uint32_t id;
    uint32_t capacity;
    struct torc_addr address;
    uint16_t workers;
    uint16_t rack;
    uint16_t lease; /* ms: the longest that its incarnation takes; 0: not known */
    uint8_t state;  /* enum state_member_state */
    uint8_t flags;
    uint8_t past_next;    /* where the next past incarnation is kept */
    uint8_t why;          /* enum command_why: while it is STATE_ISOLATED */
    uint8_t stage;        /* enum command_stage: what the next commit does with it */
    uint64_t incarnation; /* 0: never heard */
    uint64_t disk;
    uint64_t past[STATE_PAST];
    char name[COMMAND_NAME];
};

#define STATE_CHAIN_RESET 1u /* the operator, or on_loss: what nobody has is given up */
#define STATE_CHAIN_SHORT                                                                          \
    2u /* a full member came back without its disk while all others were gone */

struct state_chain {
    uint64_t epoch; /* chain epoch */
    uint64_t begun; /* epoch at which it began empty; 0: never claimed */
    uint8_t length; /* full members; 0: all were lost, or never claimed */
    uint8_t joined; /* 1: a joiner stands behind them */
    uint8_t leaver; /* 1 + place of the full member that is to give the chain up; 0: none */
    uint8_t flags;
    uint16_t restarted; /* bit i: the full member at place i is another incarnation now, and serves
                           nothing here; it may have kept its log (durability: disk) */
    uint16_t lost;      /* slot of the last full member of a chain without one, or STATE_NO_SLOT */
};

/* What the cluster was formed with: its first class, and what all have in common. */
struct state_shape {
    uint64_t cluster;
    uint64_t config_hash;
    uint32_t partitions;
    uint16_t replicas;
    uint16_t members_max;
    uint8_t hash, claim, on_loss, min_members;
    struct ring_class class; /* class 0, whole */
};

/* Limits on transfers, as in struct wire_transfer_limits. Each is 1 + what an operator set; 0: the
 * default. */
struct COMMAND_PACKED state_transfers {
    uint16_t count, per_node;
    uint32_t paused; /* 1: by an operator, whatever the limits are */
    uint64_t bandwidth;
};

struct state {
    struct state_shape shape; /* once formed */
    uint32_t places;          /* partitions of all classes: that many chains there are */
    uint16_t more;            /* classes beside class 0 */
    struct ring_class other[RING_CLASSES_MAX - 1]; /* [more] class 1 and so on */
    uint32_t partitions_room;                      /* of all classes: what there is memory for */
    uint16_t replicas_room;
    uint16_t members_room;
    bool formed, claimed;
    uint16_t stride; /* of a chain in `place`: replicas_room + 2 */
    uint16_t slots;  /* 1 + the highest slot in use */
    uint64_t epoch;
    uint64_t changes;            /* commands that changed anything */
    struct state_member *member; /* [members_room] a member's slot is its index in the ring */
    struct state_chain *chain;   /* [partitions_room] */
    struct ring_replica *place;  /* [partitions_room * (replicas_room + 2)] at `stride` */
    struct ring_bucket *bucket;  /* [RING_BUCKETS_MAX] by rising id; the first is 0 */
    uint16_t buckets;
    uint16_t bucket_next; /* id of the next one that is made */
    uint32_t committed;   /* number of the plan that was committed last; 0: none was */
    struct state_transfers transfers;
    struct account_table accounts; /* with memory for ACCOUNTS_MAX rows */
    uint16_t account_last;         /* id of the account that was added last */
    uint16_t *owner;               /* [partitions_room] scratch of the claim */
    struct ring_replica *row;      /* [partitions_room * replicas_room] likewise */
};

/* What a command did. */
struct state_result {
    uint16_t status; /* enum torc_status: OK, INVALID, FULL, NOT_FOUND, MISMATCH */
    bool changed;    /* something */
    bool ring;       /* the ring: the epoch grew */
    uint32_t lost_count;
    uint32_t lost[STATE_LOST]; /* partitions that would be lost, the first of lost_count */
    char text[STATE_TEXT];     /* why not, and what to do */
};

/* The class whose partition has that place, and its row by number; NULL: there is none. */
const struct ring_class *state_class_of(const struct state *state, uint32_t place);
const struct ring_class *state_class(const struct state *state, uint32_t number);

/* What stands against one more class like that, in a sentence for the operator; NULL: nothing. Its
 * number, `first` and limits of sessions and logs do not count. */
const char *state_class_fault(const struct state *state, const struct ring_class *class);

/* The bucket of that name that serves; NULL: there is none. */
const struct ring_bucket *state_bucket_named(const struct state *state, const char *name);

/* A bucket of the class that serves, but not `except`, which may be NULL. NULL: there is none. */
const struct ring_bucket *state_bucket_in(
    const struct state *state, uint16_t class, const struct ring_bucket *except);

/* The most that any class has. */
uint16_t state_replicas(const struct state *state);
uint16_t state_min_members(const struct state *state);

/*
 * Partitions as packets and people call them, class << 16 and the number in it, and the place of
 * their chains in the state, which is the one in the ring. RING_NO_PLACE: there is no such
 * partition.
 */
uint32_t state_name_of(const struct state *state, uint32_t place);
uint32_t state_place_of(const struct state *state, uint32_t name);

/* Room for clusters of at most that shape, cut from the arena. When it only counts, *state is left
 * without memory. */
void state_create(struct state *state, struct arena *arena, uint32_t partitions, uint16_t replicas,
    uint16_t members);

/*
 * Applies a command. Any bytes will do: what is no command, or does not fit the state, or what
 * there is no memory for, changes nothing and is refused.
 */
void state_apply(
    struct state *state, const void *command, size_t bytes, struct state_result *result);

/* What a commit of the staged changes makes of a member. */
struct state_member state_member_committed(const struct state_member *member);

/* True if an operator paused transfers, or set one of their limits to 0. */
bool state_transfers_paused(const struct state *state);

struct command_move;
/* Would every member have an address and ports of its own after that? */
bool state_moves_fit(const struct state *state, const struct command_move *move);

/* The slot of a member, or STATE_NO_SLOT. */
uint16_t state_slot(const struct state *state, uint32_t id);
/* True if the member ran under that incarnation before the one that the state has. */
bool state_is_past(const struct state_member *member, uint64_t incarnation);

/*
 * By what Raft names the member with that disk. A member whose disk was wiped has another one: as
 * a voter it is not the one that voted (rule 10).
 */
static inline uint32_t state_raft_id(uint64_t disk)
{
    uint32_t id = (uint32_t)(disk ^ disk >> 32);
    return id != 0 ? id : 1;
}

static inline struct ring_replica *state_places(const struct state *state, uint32_t partition)
{
    return &state->place[(size_t)partition * state->stride];
}

/* The place of a slot among the full members of a chain, or -1. */
int state_place(const struct state *state, uint32_t partition, uint16_t slot);

/* Is the slot the joiner of that chain? */
bool state_is_joiner(const struct state *state, uint32_t partition, uint16_t slot);

/* May a full member that is about to stop leave the chain, and the others serve it? */
bool state_may_leave(const struct state *state, uint32_t partition, uint16_t slot);
/* Chains that a member that is about to stop can leave, those that it joins included: now; or also
 * once another member has joined. */
enum state_leaving { STATE_LEAVES_NOW, STATE_LEAVES_SOON };
uint32_t state_leavable_of(const struct state *state, uint16_t slot, enum state_leaving when);

/* Did all full members that are there restart, so that the chain waits for a log? */
static inline bool state_halted(const struct state *state, uint32_t partition)
{
    return state->chain[partition].restarted != 0;
}

/* Full members of a chain that are up, and what they were when they became that. 0: it waits. */
unsigned state_full_up(const struct state *state, uint32_t partition);

/* Replicas of a slot, joins included; and those chains that nobody who is up would hold but for it.
 */
uint32_t state_replicas_of(const struct state *state, uint16_t slot);
uint32_t state_last_of(const struct state *state, uint16_t slot, uint32_t *list, uint32_t room);

/* state_replicas_of for all slots, into replicas[slots], in one pass over the chains. */
void state_count_replicas(const struct state *state, uint32_t *replicas);

/* Is everything as it must be? For tests: looks at all. */
bool state_sound(const struct state *state);

/* ---- state_image.c ---- */

/* A number that is alike exactly where states are. */
uint64_t state_digest(const struct state *state);

/* The state as bytes, and back. */
size_t state_image_bytes(const struct state *state);
size_t state_image_bytes_max(const struct state *state); /* of any that there is room for */
void state_image_write(const struct state *state, uint8_t *out);
/* The command that formed the cluster of an image. False: the bytes are no image. */
bool state_image_form(const uint8_t *image, size_t bytes, struct command_form *form);
/* False, and nothing changed, if the bytes are no image, or of a cluster without room here. */
bool state_image_read(struct state *state, const uint8_t *image, size_t bytes);

#endif
