/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A target while it is computed. plan.c goes through these phases:
 *
 *   rows from the chains as they are       plan_rows.c
 *   each member's quota of replicas        plan_quota.c
 *   members that join and leave each row   plan_fill.c, then plan_path.c
 *   fewer moves                            plan_path.c with racks, plan_mincost.c without
 *   heads and tails                        plan_roles.c
 *   second members                         plan_seconds.c
 *   the target chains, in order            plan.c
 *
 * A phase is a function that does a short piece of work, and returns true once all is done. Until
 * then it is called again, perhaps in the next slice, so it keeps its position in the plan_work.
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

/* Where a path may end. */
enum path_end {
    PATH_ANY,  /* at a free position, or at a member with too many */
    PATH_FREE, /* at a free position */
    PATH_BACK, /* without further moves, at `back` or a member whose quota can go to it */
};

/* The search of plan_path.c. */
struct path {
    struct plan_work *work;
    enum path_end ends;
    uint16_t back;  /* PATH_BACK: has one replica more than its quota */
    uint32_t rows;  /* looked at, in all searches */
    uint16_t *near; /* members as far as the search is */
    uint16_t *far;  /* and a replica further */
    uint32_t near_count;
    uint32_t far_count;
    uint32_t cost; /* of `near` */
    uint16_t end;  /* the last member of the path, RING_NO_MEMBER if none was found */
    uint32_t free; /* partition where `end` takes a free position; or Q: it has too many */
    bool is_searching;
    uint32_t next_taker, next_row; /* where the search continues: in `near`, and in the rows */
    uint16_t out;                  /* PATH_BACK: the joining member that `back` has replaced */
    uint32_t moved;                /* PATH_BACK: replicas that still move */
};

/* The search of plan_mincost.c. */
struct mincost {
    struct plan_work *work;
    struct plan_way *partition; /* [partitions] */
    struct plan_way *member;    /* [members] */
    struct plan_way spare;
    struct plan_way quota;
    uint32_t shorter; /* length of the shortest rows */
    uint32_t rows;    /* looked at */
    int32_t highest;  /* cost of a member, when this pass began */
    bool has_gained;  /* this pass has found a cheaper way */
};

/* How far a phase has come. Each begins with zeros. */
struct plan_cursor {
    uint32_t row;     /* the next one of this pass */
    uint32_t pass;    /* over all rows: so many are complete */
    uint32_t stage;   /* of a phase with several parts */
    uint32_t attempt; /* of a phase that tries several things */
};

/* What becomes of the rows. */
enum plan_course {
    PLAN_AS_READ,      /* not decided yet, or no member is usable */
    PLAN_FIRST_LAYOUT, /* they are the first claim, and keep their heads */
    PLAN_EVEN_OUT,
};

struct plan_work {
    const struct plan_input *in;
    struct plan_chain *target;
    struct plan_report report;
    plan_budget budget;
    uint8_t phase;
    enum plan_course course;
    struct plan_cursor at;
    struct path path;
    struct mincost mincost;
    struct {
        int longest, shortest; /* lengths of rows, when this pass began */
        uint32_t next;         /* no row before it is one of the shortest */
    } lengths;                 /* of plan_rows_level */
    bool is_fresh;             /* no chain has a usable member */
    bool to_low;               /* plan_roles_balance is at its second flow */
    uint32_t moves_min;        /* a lower bound of the replicas that move */
    struct plan_row *row;      /* [partitions] */
    struct plan_tally *tally;  /* [members] */
    struct plan_pool *pool;    /* [racks] */
    uint32_t partitions;
    uint16_t members;
    uint16_t usable;
    uint16_t racks;    /* 1 where they do not count from the start */
    uint16_t replicas; /* min(N, usable) */
    uint16_t goal;     /* racks that a whole chain should stand in */
    uint32_t even[2];  /* floor and ceiling of partitions / usable */
    uint16_t *needy;   /* members with fewer replicas than their quota */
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

/* Takes the cost of some work from the budget. False: the work is left to the next slice. */
static inline bool plan_afford(plan_budget *budget, unsigned cost)
{
    if (*budget <= 0)
        return false;
    *budget -= cost;
    return true;
}

/* Continues a pass over all rows, each at that cost. Returns true when it is complete. */
static inline bool plan_pass(struct plan_work *work, unsigned cost,
    void (*visit)(struct plan_work *work, uint32_t partition))
{
    for (; work->at.row < work->partitions; work->at.row++) {
        if (!plan_afford(&work->budget, cost))
            return false;
        visit(work, work->at.row);
    }
    work->at.row = 0;
    work->at.pass++;
    return true;
}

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
bool plan_rows_read(struct plan_work *work);

/* Adds and removes members of rows, keeping the tallies. */
void plan_row_add(struct plan_work *work, uint32_t partition, uint16_t member);
void plan_row_remove(struct plan_work *work, uint32_t partition, int position);

/* True if `member` may join the row and replace the one at position `out` (-1: nobody). False if it
 * is in the row, or if the row could then not reach as many racks as it should. */
bool plan_row_admits(
    const struct plan_work *work, const struct plan_row *row, int out, uint16_t member);

/* Takes members out of rows that are too long, or in too few racks. */
bool plan_rows_trim(struct plan_work *work);

/* Takes members above their quota out of rows, the longest first, if nobody can replace them. */
bool plan_rows_shed(struct plan_work *work);

/* If not all replicas fit: moves replicas until the lengths of rows differ by one at most. */
bool plan_rows_level(struct plan_work *work);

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

/* Bring each member to its quota, as far as one step in one row does it: first by free positions,
 * and then by exchanges. Both need `needy`. */
bool plan_fill_free(struct plan_work *work);
bool plan_fill_exchange(struct plan_work *work);

/* Fills `needy` again. */
void plan_needy(struct plan_work *work);

/* ---- plan_path.c ---- */

/* Brings members to their quotas by exchanges through several rows. */
bool plan_path(struct plan_work *work);

/* If that has not sufficed: two members of a chain in one rack are better than a short chain. */
bool plan_path_across_racks(struct plan_work *work);

/* Undoes needless moves, while more than `moves_min` replicas move. */
bool plan_path_back(struct plan_work *work);

/* ---- plan_mincost.c ---- */

/* The same where racks do not count. It finds the minimum, unless its time ends first. */
bool plan_mincost(struct plan_work *work);

/* ---- plan_roles.c ---- */

/* Groups the rows with at least `length` members by the holder of a role. Those of member m are
 * holding[first[m]..first[m + 1]). Overwrites `via`. */
void plan_roles_index(struct plan_work *work, int role, unsigned length);

/* Chooses head and tail of each row. */
bool plan_roles(struct plan_work *work);

/* For heads and tails that are chosen already: counts them, and sets the bounds. */
void plan_roles_count(struct plan_work *work);

/* Evens out a role that is chosen already, in as few rows as possible. Returns as a phase. */
bool plan_roles_balance(struct plan_work *work, int role);

/* ---- plan_seconds.c ---- */

/* Evens out the second members of rows of three. Call when heads and tails are chosen. */
bool plan_seconds(struct plan_work *work);

#endif
