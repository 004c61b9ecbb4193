/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Evens out heads, then tails. A role moves from a member that holds it too often to another member
 * of the same row. First come moves that need few rotations and help both members. The rest is a
 * flow from one row's holder to another's, found in layers (Dinic), which finds a solution if there
 * is one.
 *
 * Heads and tails within one of even exist whenever replicas are within one: a bipartite graph of
 * rows of n members can be split into n parts, one for each place in a chain, in which a member of
 * d rows has floor(d / n) or ceil(d / n) (de Werra 1971). Heads within even bounds that are wider
 * than that may leave no such tails: then heads are chosen again within floor and ceil.
 */
#include <string.h>

#include "engine/placement/plan_inside.h"

#define ROLES_UNSEEN UINT32_MAX

/* A role while it is being evened out. */
struct roles {
    struct plan_work *work;
    int role;
    bool to_low; /* to members below `low`, from any above it; else from those above `high` */
};

static bool roles_may_give(const struct roles *roles, uint16_t member)
{
    const struct plan_tally *tally = &roles->work->tally[member];
    return tally->in_role[roles->role] > tally->low[roles->role];
}

static bool roles_may_take(const struct roles *roles, uint16_t member)
{
    const struct plan_tally *tally = &roles->work->tally[member];
    return tally->in_role[roles->role] < tally->high[roles->role];
}

static bool roles_over(const struct roles *roles, uint16_t member)
{
    const struct plan_tally *tally = &roles->work->tally[member];
    return tally->in_role[roles->role] > tally->high[roles->role];
}

static bool roles_under(const struct roles *roles, uint16_t member)
{
    const struct plan_tally *tally = &roles->work->tally[member];
    return tally->in_role[roles->role] < tally->low[roles->role];
}

/*
 * Returns how many rotations it takes to give the role to the member at `position`. A member that
 * is rotated anyway becomes the tail without one. So does a joining member, if nobody is rotated
 * after it.
 */
static int roles_cost(const struct plan_row *row, int role, int position)
{
    int head = row->role[PLAN_HEAD];
    bool joins = position >= row->settled;
    if (role == PLAN_HEAD)
        return joins ? row->settled : position;
    if (position < head && !joins)
        return 0;
    if (head > 0 && row->settled > 0)
        return 1;
    return joins ? 0 : row->settled < row->length || position != row->length - 1;
}

/* True if the role may move to this position. The head cannot become the tail. */
static bool roles_open(const struct plan_row *row, int role, int position)
{
    return position != row->role[role] &&
           (role == PLAN_HEAD || (row->length > 1 && position != row->role[PLAN_HEAD]));
}

static void roles_move(const struct roles *roles, struct plan_row *row, int position)
{
    struct plan_tally *tally = roles->work->tally;
    tally[plan_row_holder(row, roles->role)].in_role[roles->role]--;
    row->role[roles->role] = (uint8_t)position;
    tally[row->member[position]].in_role[roles->role]++;
}

/* One move in the row that helps, if there is one that costs at most `cost`. */
static void roles_row(const struct roles *roles, struct plan_row *row, int cost)
{
    uint16_t holder = plan_row_holder(row, roles->role);
    if (!roles_may_give(roles, holder))
        return;
    for (int position = row->length - 1; position >= 0; position--) {
        uint16_t taker = row->member[position];
        if (!roles_open(row, roles->role, position) || !roles_may_take(roles, taker))
            continue;
        if (!roles_over(roles, holder) && !roles_under(roles, taker))
            continue;
        if (roles_cost(row, roles->role, position) > cost)
            continue;
        roles_move(roles, row, position);
        return;
    }
}

/* ---- the flow ---- */

void plan_roles_index(struct plan_work *work, int role, unsigned length)
{
    memset(work->first, 0, sizeof *work->first * (work->members + 1u));
    for (uint32_t i = 0; i < work->partitions; i++)
        if (work->row[i].length >= length)
            work->first[plan_row_holder(&work->row[i], role) + 1u]++;
    for (uint16_t member = 0; member < work->members; member++) {
        work->first[member + 1u] += work->first[member];
        work->via[member] = work->first[member];
    }
    for (uint32_t i = 0; i < work->partitions; i++)
        if (work->row[i].length >= length)
            work->holding[work->via[plan_row_holder(&work->row[i], role)]++] = i;
}

static bool roles_is_source(const struct roles *roles, uint16_t member)
{
    return roles->to_low ? roles_may_give(roles, member) : roles_over(roles, member);
}

static bool roles_is_sink(const struct roles *roles, uint16_t member)
{
    return roles->to_low ? roles_under(roles, member) : roles_may_take(roles, member);
}

/* How far from a source each member is. Returns whether a sink was reached. */
static bool roles_layers(const struct roles *roles)
{
    struct plan_work *work = roles->work;
    uint32_t count = 0;
    uint32_t deepest = ROLES_UNSEEN; /* no sinks are wanted past the layer of the first one */
    for (uint16_t member = 0; member < work->members; member++) {
        bool source = work->tally[member].usable && roles_is_source(roles, member);
        work->level[member] = source ? 0 : ROLES_UNSEEN;
        work->via[member] = work->first[member];
        if (source)
            work->queue[count++] = member;
    }
    for (uint32_t at = 0; at < count; at++) {
        uint16_t holder = work->queue[at];
        if (work->level[holder] >= deepest)
            break;
        for (uint32_t i = work->first[holder]; i < work->first[holder + 1u]; i++) {
            const struct plan_row *row = &work->row[work->holding[i]];
            for (int position = 0; position < row->length; position++) {
                uint16_t taker = row->member[position];
                if (work->level[taker] != ROLES_UNSEEN || !roles_open(row, roles->role, position))
                    continue;
                work->level[taker] = work->level[holder] + 1;
                work->queue[count++] = taker;
                if (roles_is_sink(roles, taker))
                    deepest = work->level[taker];
            }
        }
    }
    return deepest != ROLES_UNSEEN;
}

/*
 * Moves one of the member's roles to a member of the next layer, which is a sink or passes one on.
 * Recurses once for each layer, at most TORC_NODES_MAX times. Rows that lead nowhere are not tried
 * again.
 */
static bool roles_push(const struct roles *roles, uint16_t member)
{
    struct plan_work *work = roles->work;
    for (; work->via[member] < work->first[member + 1u]; work->via[member]++) {
        struct plan_row *row = &work->row[work->holding[work->via[member]]];
        for (int position = 0; position < row->length; position++) {
            uint16_t taker = row->member[position];
            if (work->level[taker] != work->level[member] + 1 ||
                !roles_open(row, roles->role, position))
                continue;
            if (!roles_is_sink(roles, taker) && !roles_push(roles, taker))
                continue;
            roles_move(roles, row, position);
            work->via[member]++;
            return true;
        }
    }
    return false;
}

static bool roles_even(const struct roles *roles)
{
    for (uint16_t member = 0; member < roles->work->members; member++) {
        if (roles->work->tally[member].usable &&
            (roles_over(roles, member) || roles_under(roles, member)))
            return false;
    }
    return true;
}

/* Moves all roles that one set of layers allows. Returns false if there are none. */
static bool roles_flow(const struct roles *roles)
{
    struct plan_work *work = roles->work;
    bool pushed = false;
    work->budget -= work->partitions;
    plan_roles_index(work, roles->role, 1);
    if (!roles_layers(roles))
        return false;
    for (uint16_t member = 0; member < work->members; member++) {
        while (
            work->level[member] == 0 && roles_is_source(roles, member) && roles_push(roles, member))
            pushed = true;
    }
    return pushed;
}

bool plan_roles_balance(struct plan_work *work, int role)
{
    const struct roles roles = {.work = work, .role = role, .to_low = work->to_low};
    if (!roles_even(&roles) && roles_flow(&roles))
        return false;
    work->to_low = !roles.to_low;
    return roles.to_low;
}

/* ---- both roles ---- */

/* Returns the position that gets the role without rotations of its own. */
static uint8_t roles_natural(const struct plan_row *row, int role)
{
    int head = row->role[PLAN_HEAD];
    if (role == PLAN_HEAD)
        return 0;
    if (head > 0 && row->settled > 0) /* the last that is rotated */
        return (uint8_t)((head < row->settled ? head : row->settled) - 1);
    return (uint8_t)(row->length - (head == row->length - 1 && row->length > 1 ? 2 : 1));
}

/* The attempts alternate between heads and tails. */
static struct roles roles_of_attempt(struct plan_work *work)
{
    return (struct roles){.work = work, .role = (int)(work->at.attempt % PLAN_ROLES)};
}

static void roles_row_begin(struct plan_work *work, uint32_t partition)
{
    const int role = roles_of_attempt(work).role;
    struct plan_row *row = &work->row[partition];
    if (row->length == 0)
        return;
    row->role[role] = roles_natural(row, role);
    work->tally[plan_row_holder(row, role)].in_role[role]++;
}

/* The first of these passes allows no rotation, and each further one allows one more. */
static void roles_row_improve(struct plan_work *work, uint32_t partition)
{
    const struct roles roles = roles_of_attempt(work);
    if (work->row[partition].length > 1)
        roles_row(&roles, &work->row[partition], (int)work->at.pass - 1);
}

/* Sets each member's bounds to floor and ceiling of its share of the roles. Those of the roles from
 * `first_wide` on are widened to what is even among all members. */
static void roles_bounds(struct plan_work *work, int first_wide)
{
    work->budget -= work->partitions / 2;
    for (uint16_t member = 0; member < work->members; member++)
        work->tally[member].share = 0;
    for (uint32_t i = 0; i < work->partitions; i++) {
        const struct plan_row *row = &work->row[i];
        for (int position = 0; position < row->length; position++)
            work->tally[row->member[position]].share += PLAN_SHARE / row->length;
    }
    for (uint16_t member = 0; member < work->members; member++) {
        struct plan_tally *tally = &work->tally[member];
        uint32_t low = tally->share / PLAN_SHARE;
        uint32_t high = (tally->share + PLAN_SHARE - 1) / PLAN_SHARE;
        for (int role = 0; role < PLAN_ROLES; role++) {
            tally->low[role] = role >= first_wide && work->even[0] < low ? work->even[0] : low;
            tally->high[role] = role >= first_wide && work->even[1] > high ? work->even[1] : high;
        }
    }
}

enum { ROLES_BOUNDS, ROLES_NATURAL, ROLES_SINGLE_MOVES, ROLES_FLOW, ROLES_STAGES };

/* Continues a stage in evening out one role. Returns true when the stage is complete. */
static bool roles_stage(struct plan_work *work)
{
    const struct roles roles = roles_of_attempt(work);
    const struct plan_cursor *at = &work->at;
    switch (at->stage) {
    case ROLES_BOUNDS:
        if (roles.role == PLAN_HEAD)
            roles_bounds(work, at->attempt == 0 ? PLAN_HEAD : PLAN_TAIL);
        for (uint16_t member = 0; member < work->members; member++)
            work->tally[member].in_role[roles.role] = 0;
        return true;
    case ROLES_NATURAL:
        return plan_pass(work, 1, roles_row_begin);
    case ROLES_SINGLE_MOVES:
        return roles_even(&roles) ||
               (plan_pass(work, 1, roles_row_improve) && at->pass > work->replicas + 1u);
    default:
        return plan_roles_balance(work, roles.role);
    }
}

bool plan_roles(struct plan_work *work)
{
    work->at.stage += roles_stage(work);
    if (work->at.stage < ROLES_STAGES)
        return false;
    work->at = (struct plan_cursor){.attempt = work->at.attempt + 1};
    if (work->at.attempt != PLAN_ROLES)
        return work->at.attempt == 2 * PLAN_ROLES;
    return roles_even(&(struct roles){.work = work, .role = PLAN_HEAD}) &&
           roles_even(&(struct roles){.work = work, .role = PLAN_TAIL});
}

void plan_roles_count(struct plan_work *work)
{
    roles_bounds(work, PLAN_HEAD);
    for (uint16_t member = 0; member < work->members; member++)
        work->tally[member].in_role[PLAN_HEAD] = work->tally[member].in_role[PLAN_TAIL] = 0;
    for (uint32_t i = 0; i < work->partitions; i++) {
        const struct plan_row *row = &work->row[i];
        for (int role = 0; role < PLAN_ROLES && row->length > 0; role++)
            work->tally[plan_row_holder(row, role)].in_role[role]++;
    }
}
