/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Minimizes the replicas that move. The assignment of replicas is a flow from partitions to
 * members, and a replica costs 1 if its member was not in the chain. The cost is minimal exactly if
 * no cycle of changes has a negative cost (Klein 1967). This file finds such cycles (Bellman, Ford)
 * and applies them until none is left. The steps of a cycle:
 *
 *   partition -> member      the member gets the replica
 *   member -> partition      the member loses it
 *   partition -> spare -> partition   the first is one shorter, the second one longer
 *   member -> quota -> member         the first holds one more, the second one less
 *
 * Only where racks do not count: whether a row admits a member would depend on who leaves it.
 */
#include <string.h>

#include "engine/placement/plan_inside.h"

#define MINCOST_ROWS_MAX 2000000u          /* rows looked at: about 20 ms */
#define MINCOST_NONE     UINT32_MAX        /* nothing led here */
#define MINCOST_OTHER    (UINT32_MAX - 1u) /* what led here is `spare`, or `quota` */

static bool mincost_step(
    struct plan_way *to, const struct plan_way *from, int32_t cost, uint32_t by)
{
    if (from->cost + cost >= to->cost)
        return false;
    to->cost = from->cost + cost;
    to->by = by;
    return true;
}

/* Ways to the partition, and to `spare`. */
static bool mincost_to_partition(struct mincost *flow, uint32_t partition)
{
    const struct plan_row *row = &flow->work->row[partition];
    struct plan_way *way = &flow->partition[partition];
    bool shorter = false;
    for (int position = 0; position < row->length; position++) {
        uint16_t member = row->member[position];
        shorter |=
            mincost_step(way, &flow->member[member], position < row->settled ? 0 : -1, member);
    }
    if (row->length == flow->shorter && row->length < flow->work->replicas)
        shorter |= mincost_step(way, &flow->spare, 0, MINCOST_OTHER);
    if (row->length > flow->shorter)
        shorter |= mincost_step(&flow->spare, way, 0, partition);
    return shorter;
}

/* Ways from the partition to members outside its row; those of its chain cost nothing. */
static bool mincost_from_partition(struct mincost *flow, uint32_t partition, int32_t highest)
{
    const struct plan_work *work = flow->work;
    const struct plan_chain *chain = &work->in->chain[partition];
    const struct plan_row *row = &work->row[partition];
    const struct plan_way *way = &flow->partition[partition];
    bool shorter = false;
    for (int i = 0; i < chain->length + (chain->joiner != RING_NO_MEMBER); i++) {
        uint16_t member = i < chain->length ? chain->member[i] : chain->joiner;
        if (work->tally[member].usable && plan_row_position(row, member) < 0)
            shorter |= mincost_step(&flow->member[member], way, 0, partition);
    }
    if (way->cost + 1 >= highest)
        return shorter;
    flow->rows += work->members;
    flow->work->budget -= work->members / 4;
    for (uint16_t member = 0; member < work->members; member++) {
        if (work->tally[member].usable && way->cost + 1 < flow->member[member].cost &&
            plan_row_position(row, member) < 0)
            shorter |= mincost_step(&flow->member[member], way, 1, partition);
    }
    return shorter;
}

/* Ways over `quota`: one member's quota may grow if another's shrinks. */
static bool mincost_over_quota(struct mincost *flow)
{
    const struct plan_work *work = flow->work;
    bool shorter = false;
    for (uint16_t member = 0; member < work->members; member++)
        if (work->tally[member].usable && plan_quota_may_grow(work, member))
            shorter |= mincost_step(&flow->quota, &flow->member[member], 0, member);
    for (uint16_t member = 0; member < work->members; member++)
        if (work->tally[member].usable && work->tally[member].quota == work->tally[member].base + 1)
            shorter |= mincost_step(&flow->member[member], &flow->quota, 0, MINCOST_OTHER);
    return shorter;
}

static void mincost_begin_pass(struct mincost *flow)
{
    const struct plan_work *work = flow->work;
    flow->has_gained = mincost_over_quota(flow);
    flow->highest = INT32_MIN;
    for (uint16_t member = 0; member < work->members; member++) {
        if (work->tally[member].usable && flow->member[member].cost > flow->highest)
            flow->highest = flow->member[member].cost;
    }
    flow->rows += work->partitions;
    flow->work->budget -= work->members;
}

static void mincost_row(struct plan_work *work, uint32_t partition)
{
    struct mincost *flow = &work->mincost;
    if (partition == 0)
        mincost_begin_pass(flow);
    flow->has_gained |= mincost_to_partition(flow, partition);
    flow->has_gained |= mincost_from_partition(flow, partition, flow->highest);
}

/* Returns the previous member on the way to this one, or RING_NO_MEMBER at its beginning. With
 * `make`, also makes the changes between the two. */
static uint16_t mincost_back(struct mincost *flow, uint16_t member, bool make)
{
    struct plan_work *work = flow->work;
    uint32_t by = flow->member[member].by;
    if (by == MINCOST_OTHER) {
        uint32_t taker = flow->quota.by;
        if (make)
            plan_quota_shift(work, member, (uint16_t)taker);
        return (uint16_t)taker;
    }
    if (by == MINCOST_NONE)
        return RING_NO_MEMBER;
    uint32_t partition = by;
    by = flow->partition[partition].by;
    if (make)
        plan_row_add(work, partition, member);
    if (by == MINCOST_OTHER) {
        partition = flow->spare.by;
        by = flow->partition[partition].by;
    }
    if (by == MINCOST_NONE)
        return RING_NO_MEMBER;
    if (make)
        plan_row_remove(work, partition, plan_row_position(&work->row[partition], (uint16_t)by));
    return (uint16_t)by;
}

/* Returns a member on a cycle of ways, which has a negative cost; or RING_NO_MEMBER. */
static uint16_t mincost_cycle(struct mincost *flow)
{
    const struct plan_work *work = flow->work;
    for (uint16_t member = 0; member < work->members; member++)
        work->from[member] = RING_NO_MEMBER;
    for (uint16_t start = 0; start < work->members; start++) {
        uint16_t at = start;
        while (at != RING_NO_MEMBER && work->from[at] == RING_NO_MEMBER) {
            work->from[at] = start;
            at = mincost_back(flow, at, false);
        }
        if (at != RING_NO_MEMBER && work->from[at] == start)
            return at;
    }
    return RING_NO_MEMBER;
}

/* Begins the search for a cycle. Returns false if no fewer replicas can move. */
static bool mincost_begin(struct mincost *flow)
{
    struct plan_work *work = flow->work;
    work->budget -= work->partitions / 4;
    if (plan_rows_moved(work) <= work->moves_min)
        return false;
    for (uint32_t i = 0; i < work->partitions + work->members; i++)
        work->way[i] = (struct plan_way){.by = MINCOST_NONE};
    flow->spare = flow->quota = (struct plan_way){.by = MINCOST_NONE};
    return true;
}

bool plan_mincost(struct plan_work *work)
{
    struct mincost *flow = &work->mincost;
    if (flow->work == NULL) {
        *flow = (struct mincost){.work = work,
            .partition = work->way,
            .member = work->way + work->partitions,
            .shorter = work->replicas};
        for (uint32_t i = 0; i < work->partitions; i++) {
            if (work->row[i].length < flow->shorter)
                flow->shorter = work->row[i].length;
        }
        return !mincost_begin(flow);
    }
    if (!plan_pass(work, 2, mincost_row))
        return false;
    if (!flow->has_gained)
        return true;
    const uint16_t first = mincost_cycle(flow);
    if (first != RING_NO_MEMBER) {
        uint16_t member = first;
        do
            member = mincost_back(flow, member, true);
        while (member != first);
        if (!mincost_begin(flow))
            return true;
    }
    return flow->rows >= MINCOST_ROWS_MAX;
}
