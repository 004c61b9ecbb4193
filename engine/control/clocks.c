/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The time of day. Heads write it into entries, and keys expire by it, so one wrong clock must not
 * count. Each member sends its time in heartbeats, and the leader answers with the median of all. A
 * head uses its own clock, limited to CLOCK_APART_NS from that median.
 */
#include "engine/base/mutant.h"
#include "engine/control/internal.h"

#define CLOCK_APART_NS    UINT64_C(1000000000)
#define CLOCK_REPORTED_MS 100        /* a clock that is further from the median is named */
#define CLOCK_LOOK_NS     100000000u /* between two searches for the median */
#define CLOCK_BITS        48         /* no two clocks are further apart, in ms */
#define CLOCKS_ENOUGH     3u         /* of so many one may be wrong */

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
        wall_ns = 0; /* no GRANT has brought the median yet, and this clock may be wrong */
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

/* A delayed heartbeat makes a clock look slow, never fast. So a higher value counts at once, and a
 * lower one only over several heartbeats. */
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

/* True if the member is up and has sent its time under its current incarnation. */
static bool clock_counts(const struct membership *m, uint16_t slot)
{
    const struct state_member *member = &m->state.member[slot];
    return member->state == STATE_UP && member->incarnation != 0 &&
           m->clocks.member[slot].incarnation == member->incarnation;
}

/* The number of clocks that are at most so far ahead of this node's. */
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
 * True if the leader knows enough clocks. The first one that a new leader hears may be wrong, so it
 * sends no time until then, and members keep the last one. Before partitions are assigned, the
 * cluster needs no time and does not know its members.
 */
static bool clocks_suffice(const struct membership *m)
{
    const uint32_t majority = state_members_up(&m->state) / 2u + 1;
    return m->state.claimed &&
           clocks_up_to(m, INT64_MAX) >= (majority < CLOCKS_ENOUGH ? majority : CLOCKS_ENOUGH);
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
    if (ahead_ms > CLOCK_REPORTED_MS)
        text_add_field(text, " clock_ahead_ms=", (uint64_t)ahead_ms);
    else if (ahead_ms < -CLOCK_REPORTED_MS)
        text_add_field(text, " clock_behind_ms=", (uint64_t)-ahead_ms);
}
