/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/cluster/clock.h"

#include "engine/base/assert.h"

/* Drift alone widens an interval no further, so keys go on expiring while there is no leader. */
#define DRIFT_WIDTH_MAX_NS (CLUSTER_TIME_SURE_NS / 2)
/* The host measures its slew to within this. */
#define SLEW_NOISE_NS      100000

static void assert_is_sound(const struct cluster_clock *clock)
{
    TORC_ASSERT(clock->time.earliest_ns <= clock->likely_ns);
    TORC_ASSERT(clock->likely_ns <= clock->time.latest_ns);
}

bool cluster_clock_is_sure(const struct cluster_clock *clock)
{
    return cluster_time_is_sure(&clock->time);
}

bool cluster_clock_advance(struct cluster_clock *clock, uint64_t host_ns)
{
    struct cluster_time *time = &clock->time;
    const bool went_back = host_ns < time->at_ns;
    const uint64_t elapsed_ns = went_back ? 0 : host_ns - time->at_ns;
    time->at_ns = host_ns;
    if (cluster_clock_is_known(clock)) {
        /* Of a long step nothing is certain, or each fault would add its share. */
        const uint64_t certain_ns =
            cluster_time_certain_ns(time, elapsed_ns) == elapsed_ns ? elapsed_ns : 0;
        const bool drifts = time->latest_ns - time->earliest_ns < DRIFT_WIDTH_MAX_NS;
        const uint64_t drift_ns = drifts ? certain_ns * clock->drift_ppm / 1000000 : 0;
        time->earliest_ns += certain_ns - drift_ns;
        clock->likely_ns += elapsed_ns;
        time->latest_ns += elapsed_ns + drift_ns;
        if (went_back) /* nothing tells how much time has passed */
            time->latest_ns += CLUSTER_TIME_SURE_NS;
        assert_is_sound(clock);
    }
    return !went_back && elapsed_ns <= time->stride_ns;
}

void cluster_clock_unslew(struct cluster_clock *clock, uint64_t host_ns, int64_t slewed_ns)
{
    struct cluster_time *time = &clock->time;
    const uint64_t elapsed_ns = host_ns > time->at_ns ? host_ns - time->at_ns : 0;
    const int64_t drift_ns = (int64_t)(elapsed_ns / 1000 * clock->drift_ppm / 2000);
    const int64_t new_ns = slewed_ns - clock->slewed_ns;
    const int64_t sign = new_ns < 0 ? -1 : 1, size_ns = sign * new_ns;
    const int64_t excess_ns = size_ns > drift_ns + SLEW_NOISE_NS ? size_ns - SLEW_NOISE_NS : 0;
    clock->slewed_ns += sign * (excess_ns != 0          ? excess_ns
                                   : size_ns < drift_ns ? size_ns
                                                        : drift_ns);
    if (cluster_clock_is_known(clock) && (uint64_t)excess_ns < time->earliest_ns) {
        time->earliest_ns -= (uint64_t)(sign * excess_ns);
        clock->likely_ns -= (uint64_t)(sign * excess_ns);
        time->latest_ns -= (uint64_t)(sign * excess_ns);
    }
}

void cluster_clock_set(struct cluster_clock *clock, uint64_t time_ns)
{
    TORC_ASSERT(time_ns != 0);
    clock->time.earliest_ns = clock->likely_ns = clock->time.latest_ns = time_ns;
}

void cluster_clock_sample(struct cluster_clock *clock, uint64_t earliest_ns, uint64_t latest_ns)
{
    struct cluster_time *time = &clock->time;
    TORC_ASSERT(earliest_ns != 0 && earliest_ns <= latest_ns);
    if (earliest_ns > time->latest_ns || latest_ns < time->earliest_ns) {
        cluster_clock_set(clock, earliest_ns);
        time->latest_ns = latest_ns;
        return;
    }
    if (time->earliest_ns < earliest_ns)
        time->earliest_ns = earliest_ns;
    if (time->latest_ns > latest_ns)
        time->latest_ns = latest_ns;
    if (clock->likely_ns < time->earliest_ns || clock->likely_ns > time->latest_ns)
        clock->likely_ns = time->earliest_ns;
    assert_is_sound(clock);
}

void cluster_clock_fall_back(struct cluster_clock *clock, uint64_t earliest_ns)
{
    TORC_ASSERT(earliest_ns != 0 && earliest_ns <= clock->likely_ns);
    clock->time.earliest_ns = clock->likely_ns = earliest_ns;
    assert_is_sound(clock);
}
