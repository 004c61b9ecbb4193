/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A target while it is computed. plan.c calls these steps:
 *
 *   rows from the chains as they are       plan_rows.c
 *   each member's quota of replicas        plan_quota.c
 *   members that join and leave each row   plan_fill.c, then plan_path.c
 *   fewer moves                            plan_path.c with racks, plan_mincost.c without
 *   heads and tails                        plan_roles.c
 *   second members                         plan_seconds.c
 *   the target chains, in order            plan.c
 */
#ifndef PLACEMENT_PLAN_INSIDE_H
#define PLACEMENT_PLAN_INSIDE_H

#include "engine/base/arena.h"
#include "engine/placement/plan.h"

enum { PLAN_HEAD = 0, PLAN_TAIL = 1, PLAN_ROLES = 2 };

/* A chain on its way to the target. Its present members come first, in their order, with a joiner
 * last. The members that are to join follow; only their order can change without a rotation. */
struct plan_row {
    uint8_t length;
    uint8_t settled;                       /* of these, in the chain already */
    uint8_t role[PLAN_ROLES];              /* positions of head and tail in member[] */
    uint16_t member[PLAN_LENGTH_MAX + 1u]; /* the longest chain, and a joiner */
};

/* Counts of one member, over all rows. */
struct plan_tally {
    uint32_t count;               /* replicas */
    uint32_t quota;               /* replicas that it is to have */
    uint32_t base;                /* its rack's level: the quota is at most one more */
    uint32_t natural[PLAN_ROLES]; /* rows in which it is first, and last */
    uint32_t in_role[PLAN_ROLES]; /* rows in which it is head, and tail */
    uint32_t low[PLAN_ROLES];     /* the minimum of `in_role` */
    uint32_t high[PLAN_ROLES];    /* the maximum of `in_role` */
    uint32_t share;               /* of roles, in PLAN_SHARE'ths of a chain */
    uint16_t rack;                /* 0..racks-1 */
    bool usable;
};

/* How a search came to a partition, or to a member, and at what cost. */
struct plan_way {
    int32_t cost;
    uint32_t by;
};

/* Replicas of one rack, while quotas are computed. */
struct plan_pool {
    uint64_t low;   /* the minimum of `given` */
    uint64_t high;  /* the maximum */
    uint64_t given; /* what it gets */
    uint64_t sum;   /* what its members take */
    uint64_t ahead; /* what it gets past the level of all */
    uint64_t next;  /* what it would get one level on */
};

#define PLAN_SHARE 2520u /* divisible by all lengths of a chain, 1..10 */

struct plan_work {
    const struct plan_input *in;
    struct plan_row *row;     /* [partitions] */
    struct plan_tally *tally; /* [members] */
    struct plan_pool *pool;   /* [racks] */
    uint32_t partitions;
    uint16_t members;
    uint16_t usable;
    uint16_t racks;        /* 1 where they do not count from the start */
    uint16_t usable_racks; /* in which usable members stand */
    uint16_t replicas;     /* min(N, usable) */
    uint16_t goal;         /* racks that a whole chain should stand in */
    uint32_t even[2];      /* floor and ceiling of partitions / usable */
    uint16_t *needy;       /* members with fewer replicas than their quota */
    uint16_t needy_count;
    uint16_t cursor;            /* where in needy to look next */
    bool by_rack;               /* false: racks no longer count */
    uint16_t *queue;            /* [2 * members] of a search */
    uint32_t *level;            /* [members] */
    uint32_t *via;              /* [members] partition by which a search came */
    uint16_t *from;             /* [members] member from which */
    struct plan_way *way;       /* [partitions + members] */
    uint32_t *first;            /* [members + 1] into `holding` */
    uint32_t *holding;          /* [partitions] by holder of a role */
    uint16_t *order;            /* [members] usable ones, for the first claim */
    uint16_t *owner;            /* [partitions] for the first claim */
    uint32_t *end;              /* [2 * partitions] of plan_seconds */
    uint8_t *last;              /* [partitions] likewise: the former tail */
    struct ring_replica *chain; /* [partitions * replicas] for the first claim */
};

/* ---- plan_rows.c ---- */

static inline int plan_row_position(const struct plan_row *row, uint16_t member)
{
    for (int i = 0; i < row->length; i++) {
        if (row->member[i] == member)
            return i;
    }
    return -1;
}

/* Returns the head or tail of a row that is not empty. */
static inline uint16_t plan_row_holder(const struct plan_row *row, int role)
{
    return row->member[row->role[role]];
}

/* Returns the member's position in the chain (a joiner is last), or -1. */
int plan_chain_position(const struct plan_chain *chain, uint16_t member);

/* Is the chain in fewer racks than it could be? */
bool plan_chain_rack_fault(const struct plan_work *work, const struct plan_chain *chain);

/* Fills rows and tallies from the chains as they are. */
void plan_rows_read(struct plan_work *work);

/* Adds and removes members of rows, keeping the tallies. */
void plan_row_add(struct plan_work *work, uint32_t partition, uint16_t member);
void plan_row_remove(struct plan_work *work, uint32_t partition, int position);

/* True if `member` may join the row and replace the one at position `out` (-1: nobody). False if it
 * is in the row, or if the row could then not reach as many racks as it should. */
bool plan_row_admits(
    const struct plan_work *work, const struct plan_row *row, int out, uint16_t member);

/* Takes members out of rows that are too long, or in too few racks. */
void plan_rows_trim(struct plan_work *work);

/* Takes members above their quota out of rows, the longest first, if nobody can replace them. */
void plan_rows_shed(struct plan_work *work);

/* If not all replicas fit: moves replicas until the lengths of rows differ by one at most. */
void plan_rows_level(struct plan_work *work);

/* Returns how many replicas move: members of rows that are not in the chain yet. */
uint32_t plan_rows_moved(const struct plan_work *work);

/* ---- plan_quota.c ---- */

/* Sets each member's quota of replicas: as even as capacities and racks allow. */
void plan_quota(struct plan_work *work);

/* Returns a lower bound of the replicas that move: the sum of what members lack. */
uint32_t plan_quota_moves(const struct plan_work *work);

/* True if quotas stay even when this member's grows by one, and another's shrinks. */
bool plan_quota_may_grow(const struct plan_work *work, uint16_t member);

/* True if quotas stay even when one replica of `from`'s quota goes to `to`. The second does it. */
bool plan_quota_may_shift(const struct plan_work *work, uint16_t from, uint16_t to);
void plan_quota_shift(struct plan_work *work, uint16_t from, uint16_t to);

/* ---- plan_fill.c ---- */

/* Brings each member to its quota, as far as one step in one row does it. */
void plan_fill(struct plan_work *work);

/* Fills `needy` again. */
void plan_needy(struct plan_work *work);

/* ---- plan_path.c ---- */

/* Brings members to their quotas by exchanges through several rows. */
void plan_path(struct plan_work *work);

/* Undoes needless moves, while more than `bound` replicas move. */
void plan_path_back(struct plan_work *work, uint32_t bound);

/* ---- plan_mincost.c ---- */

/* The same where racks do not count. It finds the minimum, unless its time ends first. */
void plan_mincost(struct plan_work *work, uint32_t bound);

/* ---- plan_roles.c ---- */

/* Groups the rows with at least `length` members by the holder of a role. Those of member m are
 * holding[first[m]..first[m + 1]). Overwrites `via`. */
void plan_roles_index(struct plan_work *work, int role, unsigned length);

/* Chooses head and tail of each row. */
void plan_roles(struct plan_work *work);

/* For heads and tails that are chosen already: counts them, and sets the bounds. */
void plan_roles_count(struct plan_work *work);

/* Evens out a role that is chosen already, in as few rows as possible. */
void plan_roles_balance(struct plan_work *work, int role);

/* ---- plan_seconds.c ---- */

/* Evens out the second members of rows of three. Call when heads and tails are chosen. */
void plan_seconds(struct plan_work *work);

#endif
