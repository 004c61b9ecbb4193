/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Each member's quota of replicas, by water filling: all members rise to one level, each up to its
 * capacity. A rack has an upper bound, so that replicas of a chain do not share it, and a lower
 * one, so that each chain can have a replica in it. The rest below the next level goes to members
 * that hold so many already, so that it need not move. Then it goes to those below the level: one
 * that has restarted may have that replica on its disk.
 */
#include "engine/placement/plan_inside.h"

/* The order in which members get the rest. */
enum { QUOTA_ABOVE, QUOTA_BELOW, QUOTA_AT, QUOTA_PASSES };

static int quota_pass_of(const struct plan_tally *tally, uint32_t level)
{
    return tally->count > level ? QUOTA_ABOVE : tally->count < level ? QUOTA_BELOW : QUOTA_AT;
}

static uint32_t quota_upper(const struct plan_work *work, uint16_t member)
{
    uint32_t capacity = work->in->member[member].capacity;
    if (!work->tally[member].usable)
        return 0;
    return capacity < work->partitions ? capacity : work->partitions;
}

/* Sets each rack's `sum`, with its members at the rack's level, or at `level` if `levels` is
 * NULL. */
static void quota_sums(struct plan_work *work, const uint32_t *levels, uint32_t level)
{
    for (uint16_t rack = 0; rack < work->racks; rack++)
        work->pool[rack].sum = 0;
    for (uint16_t member = 0; member < work->members; member++) {
        uint16_t rack = work->tally[member].rack;
        uint32_t upper = quota_upper(work, member);
        uint32_t height = levels != NULL ? levels[rack] : level;
        if (upper > 0)
            work->pool[rack].sum += upper < height ? upper : height;
    }
}

/* Sets each rack's `next` to its sum at this level, within its bounds. Returns their total. */
static uint64_t quota_pour(struct plan_work *work, uint32_t level)
{
    uint64_t total = 0;
    quota_sums(work, NULL, level);
    for (uint16_t rack = 0; rack < work->racks; rack++) {
        struct plan_pool *pool = &work->pool[rack];
        pool->next = pool->sum > pool->low ? pool->sum : pool->low;
        pool->next = pool->next < pool->high ? pool->next : pool->high;
        total += pool->next;
    }
    return total;
}

/*
 * Gives each rack what quota_pour found for `level`, and divides `rest`, first to racks whose
 * members hold so many already. A rack that its lower bound put above the level uses this excess
 * first. Returns what is left.
 */
static uint64_t quota_rest(struct plan_work *work, uint32_t level, uint64_t rest)
{
    for (uint16_t rack = 0; rack < work->racks; rack++) {
        struct plan_pool *pool = &work->pool[rack];
        pool->given = pool->next;
        pool->ahead = pool->given > pool->sum ? pool->given - pool->sum : 0;
    }
    (void)quota_pour(work, level + 1);
    for (int pass = 0; pass < QUOTA_PASSES; pass++) {
        for (uint16_t member = 0; member < work->members && rest > 0; member++) {
            struct plan_pool *pool = &work->pool[work->tally[member].rack];
            if (quota_upper(work, member) <= level || pool->given >= pool->next)
                continue;
            if (quota_pass_of(&work->tally[member], level) != pass)
                continue;
            if (pool->ahead > 0) {
                pool->ahead--;
                continue;
            }
            pool->given++;
            rest--;
        }
    }
    return rest;
}

/* Gives `wanted` replicas to racks. Returns how many do not fit. */
static uint64_t quota_racks(struct plan_work *work, uint64_t wanted)
{
    uint32_t low = 0; /* a level that is not too high */
    uint32_t high = work->partitions + 1;
    while (high - low > 1) {
        uint32_t level = low + (high - low) / 2;
        if (quota_pour(work, level) <= wanted)
            low = level;
        else
            high = level;
    }
    uint64_t poured = quota_pour(work, low);
    TORC_ASSERT(poured <= wanted);
    return quota_rest(work, low, wanted - poured);
}

/* Each rack's own level: the highest with which it holds no more than it gets. */
static void quota_levels(struct plan_work *work, uint32_t *level)
{
    uint32_t bit = 1;
    while (bit <= work->partitions)
        bit <<= 1;
    for (uint16_t rack = 0; rack < work->racks; rack++)
        level[rack] = 0;
    for (; bit > 0; bit >>= 1) {
        for (uint16_t rack = 0; rack < work->racks; rack++)
            level[rack] += bit;
        quota_sums(work, level, 0);
        for (uint16_t rack = 0; rack < work->racks; rack++) {
            if (work->pool[rack].sum > work->pool[rack].given)
                level[rack] -= bit;
        }
    }
}

/* What the racks get, to their members. */
static void quota_members(struct plan_work *work)
{
    uint32_t *level = work->level;
    quota_levels(work, level);
    quota_sums(work, level, 0);
    for (uint16_t member = 0; member < work->members; member++) {
        struct plan_tally *tally = &work->tally[member];
        const uint32_t upper = quota_upper(work, member);
        tally->base = level[tally->rack];
        tally->quota = upper < tally->base ? upper : tally->base;
    }
    for (int pass = 0; pass < QUOTA_PASSES; pass++) {
        for (uint16_t member = 0; member < work->members; member++) {
            struct plan_tally *tally = &work->tally[member];
            struct plan_pool *pool = &work->pool[tally->rack];
            if (quota_upper(work, member) <= tally->base || pool->sum >= pool->given ||
                quota_pass_of(tally, tally->base) != pass)
                continue;
            tally->quota++;
            pool->sum++;
        }
    }
}

/* Bounds of what a rack gets, so that chains stand in as many racks as they should. */
static void quota_bounds(struct plan_work *work)
{
    uint64_t per_chain = work->replicas >= work->racks ? work->replicas - work->racks + 1u : 1;
    bool every = work->replicas >= work->racks; /* every chain has a member in every rack */
    quota_sums(work, NULL, work->partitions);
    for (uint16_t rack = 0; rack < work->racks; rack++) {
        struct plan_pool *pool = &work->pool[rack];
        pool->high =
            pool->sum < per_chain * work->partitions ? pool->sum : per_chain * work->partitions;
        pool->low = every ? work->partitions : 0;
        pool->low = pool->low < pool->high ? pool->low : pool->high;
    }
}

void plan_quota(struct plan_work *work)
{
    uint64_t wanted = (uint64_t)work->partitions * work->replicas;
    quota_bounds(work);
    if (quota_racks(work, wanted) > 0) {
        /* The bounds are too tight. Each rack keeps what it got, and may fill its members. */
        quota_sums(work, NULL, work->partitions);
        for (uint16_t rack = 0; rack < work->racks; rack++) {
            work->pool[rack].low = work->pool[rack].given;
            work->pool[rack].high = work->pool[rack].sum;
        }
        (void)quota_racks(work, wanted);
    }
    quota_members(work);
}

bool plan_quota_may_grow(const struct plan_work *work, uint16_t member)
{
    const struct plan_tally *tally = &work->tally[member];
    return tally->quota == tally->base && quota_upper(work, member) > tally->base;
}

bool plan_quota_may_shift(const struct plan_work *work, uint16_t from, uint16_t to)
{
    const struct plan_tally *giver = &work->tally[from];
    const struct plan_tally *taker = &work->tally[to];
    if (giver->quota != giver->base + 1 || !plan_quota_may_grow(work, to))
        return false;
    const struct plan_pool *pool = work->pool;
    return giver->rack == taker->rack ||
           (giver->base == taker->base && pool[giver->rack].given > pool[giver->rack].low &&
               pool[taker->rack].given < pool[taker->rack].high);
}

void plan_quota_shift(struct plan_work *work, uint16_t from, uint16_t to)
{
    work->tally[from].quota--;
    work->tally[to].quota++;
    work->pool[work->tally[from].rack].given--;
    work->pool[work->tally[to].rack].given++;
}

uint32_t plan_quota_moves(const struct plan_work *work)
{
    uint32_t moves = 0;
    for (uint16_t member = 0; member < work->members; member++) {
        const struct plan_tally *tally = &work->tally[member];
        moves += tally->quota > tally->count ? tally->quota - tally->count : 0;
    }
    return moves;
}
