/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The time of day. Heads write it into entries, and keys end by it, so one wrong clock must not
 * count. Each member says its time in heartbeats; the leader answers with the median of all. A
 * head's clock counts as long as it is within CLOCK_APART_NS of that, else the nearest time that
 * is.
 */
#include "engine/base/mutant.h"
#include "engine/membership/internal.h"

#define CLOCK_APART_NS UINT64_C(1000000000)
#define CLOCK_TOLD_MS  100        /* a clock that is further from the median is named */
#define CLOCK_LOOK_NS  100000000u /* between two searches for the median */
#define CLOCK_BITS     48         /* no two clocks are further apart, in ms */
#define CLOCKS_ENOUGH  3u         /* of so many one may be wrong */

void clocks_create(struct membership *m, struct arena *arena)
{
    m->clocks.member = ARENA_ARRAY(arena, struct member_clock, m->config.members_max);
}

uint64_t clocks_own_ms(const struct membership *m)
{
    const uint64_t wall_ns = m->control->wall_ns;
    return wall_ns == 0 ? 0 : (m->heartbeat.lease.now_ns + wall_ns) / 1000000;
}

/* ---- every member ---- */

void clocks_publish(struct membership *m)
{
    const uint64_t all_ns = m->clocks.all_ns;
    uint64_t wall_ns = m->control->wall_ns;
    const int64_t ahead_ns = (int64_t)(wall_ns - all_ns);
    if (all_ns == 0) {
        wall_ns = 0; /* ours may be the wrong one: no GRANT has said yet */
    } else if (wall_ns != 0 && !MUTANT(clock_unbounded)) {
        if (ahead_ns > (int64_t)CLOCK_APART_NS)
            wall_ns = all_ns + CLOCK_APART_NS;
        else if (ahead_ns < -(int64_t)CLOCK_APART_NS)
            wall_ns = all_ns - CLOCK_APART_NS;
    }
    __atomic_store_n(&m->control->shared->wall_ns, wall_ns, __ATOMIC_RELAXED);
}

void clocks_granted(struct membership *m, uint64_t all_ms)
{
    if (all_ms != 0)
        m->clocks.all_ns = all_ms * 1000000 - m->heartbeat.lease.now_ns;
}

/* ---- the leader ---- */

/*
 * A heartbeat that took long makes a clock look slow, never fast. So the fastest of the last ones
 * counts, nearly: what says less takes some heartbeats to prevail.
 */
void clocks_note(struct membership *m, uint16_t slot, uint64_t incarnation, uint64_t its_ms)
{
    struct member_clock *clock = &m->clocks.member[slot];
    const uint64_t our_ms = clocks_own_ms(m);
    if (its_ms == 0 || its_ms > WIRE_TIME_MAX || our_ms == 0)
        return;
    const int64_t ahead_ms = (int64_t)(its_ms - our_ms);
    if (clock->incarnation != incarnation || ahead_ms >= clock->ahead_ms)
        *clock = (struct member_clock){.incarnation = incarnation, .ahead_ms = ahead_ms};
    else
        clock->ahead_ms -= (clock->ahead_ms - ahead_ms + 7) / 8;
}

/* Does the clock of that slot count? */
static bool clock_counts(const struct membership *m, uint16_t slot)
{
    const struct state_member *member = &m->state.member[slot];
    return member->state == STATE_UP && member->incarnation != 0 &&
           m->clocks.member[slot].incarnation == member->incarnation;
}

/* How many clocks are no more than that ahead of ours? */
static uint32_t clocks_up_to(const struct membership *m, int64_t ahead_ms)
{
    uint32_t count = 0;
    for (uint16_t i = 0; i < m->state.slots; i++)
        count += clock_counts(m, i) && m->clocks.member[i].ahead_ms <= ahead_ms;
    return count;
}

/* The lowest that at least half of all clocks do not exceed, found bit by bit. */
static int64_t clocks_median(const struct membership *m)
{
    const uint32_t all = clocks_up_to(m, INT64_MAX);
    int64_t median = -(INT64_C(1) << CLOCK_BITS);
    if (all == 0)
        return 0;
    for (int64_t step = INT64_C(1) << CLOCK_BITS; step != 0; step /= 2)
        if (2 * clocks_up_to(m, median + step - 1) < all)
            median += step;
    return median;
}

/*
 * A new leader hears one clock after the other, and the first may be a wrong one, or its own. Until
 * it has heard most of a few it names no time, and members go on by what they know. A cluster whose
 * partitions are not assigned yet has no use for time, and does not know its members.
 */
static bool clocks_suffice(const struct membership *m)
{
    uint32_t up = 0;
    for (uint16_t i = 0; i < m->state.slots; i++)
        up += m->state.member[i].state == STATE_UP;
    const uint32_t most = up / 2 + 1;
    return m->state.claimed &&
           clocks_up_to(m, INT64_MAX) >= (most < CLOCKS_ENOUGH ? most : CLOCKS_ENOUGH);
}

uint64_t clocks_median_ms(struct membership *m)
{
    struct clocks *clocks = &m->clocks;
    const uint64_t our_ms = clocks_own_ms(m);
    if (our_ms == 0)
        return 0;
    if (membership_now(m) >= clocks->look_ns) {
        if (!clocks_suffice(m) && !MUTANT(first_clock_believed))
            return 0;
        clocks->median_ms = clocks_median(m);
        clocks->look_ns = membership_now(m) + CLOCK_LOOK_NS;
    }
    return our_ms + (uint64_t)clocks->median_ms;
}

void clocks_tell_why(struct membership *m, struct text *text, uint16_t slot)
{
    if (!m->leader.leading || !clock_counts(m, slot) || clocks_median_ms(m) == 0)
        return;
    const int64_t ahead_ms = m->clocks.member[slot].ahead_ms - m->clocks.median_ms;
    if (ahead_ms > CLOCK_TOLD_MS) {
        text_add(text, " clock_ahead_ms=");
        text_add_number(text, (uint64_t)ahead_ms);
    } else if (ahead_ms < -CLOCK_TOLD_MS) {
        text_add(text, " clock_behind_ms=");
        text_add_number(text, (uint64_t)-ahead_ms);
    }
}
