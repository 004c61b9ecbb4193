/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What one node knows of the cluster time (rule 14), by which keys expire. The cluster time begins
 * as the time of day, and from then on only counts elapsed time. The leader defines it.
 *
 * A node knows an interval that contains it. The interval moves with the host's steady clock. It
 * widens by that clock's drift, and when the clock makes a long step, which may be a pause or a
 * fault. Each sample from the leader narrows it again.
 *
 * Context: control's thread.
 */
#ifndef CLUSTER_CLOCK_H
#define CLUSTER_CLOCK_H

#include <stdbool.h>
#include <stdint.h>

#include "engine/shared/cluster_time.h"

struct cluster_clock {
    struct cluster_time time; /* what workers get */
    uint64_t likely_ns;       /* within the interval: the time if the host's clock is right */
    uint32_t drift_ppm;       /* between two hosts' clocks */
    int64_t slewed_ns;        /* how much of the host's slew is accounted for */
};

static inline bool cluster_clock_is_known(const struct cluster_clock *clock)
{
    return clock->time.earliest_ns != 0;
}

/* True if the interval is narrow enough to count a time to live by it. */
bool cluster_clock_is_sure(const struct cluster_clock *clock);

/* Moves the interval to a reading of the host's clock. False: that clock made a long step, or went
 * back. */
bool cluster_clock_advance(struct cluster_clock *clock, uint64_t host_ns);

/* Call before cluster_clock_advance. `slewed_ns` is all that NTP has added to the host's clock so
 * far. What it adds faster than drift explains corrects the time of day, and has not elapsed. */
void cluster_clock_unslew(struct cluster_clock *clock, uint64_t host_ns, int64_t slewed_ns);

/* Sets the time exactly. */
void cluster_clock_set(struct cluster_clock *clock, uint64_t time_ns);

/* Takes an interval from the leader. If the two contradict each other, the leader's counts. */
void cluster_clock_sample(struct cluster_clock *clock, uint64_t earliest_ns, uint64_t latest_ns);

/* Sets the earliest and the likely time back to the start of the last sample. */
void cluster_clock_fall_back(struct cluster_clock *clock, uint64_t earliest_ns);

#endif
