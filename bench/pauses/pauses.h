/* SPDX-License-Identifier: BSD-3-Clause
 *
 * bench-pauses measures how long calls pause when one node fails, in simulated time. The nodes run
 * the real engine, but threads wake at once and steps take no time. So the figures show what the
 * timers and the protocol cost, and nothing of the machine.
 */
#ifndef BENCH_PAUSES_PAUSES_H
#define BENCH_PAUSES_PAUSES_H

#include <stdbool.h>

#define PAUSES_TRIALS_MAX 1000u

struct pauses_options {
    unsigned trials, seed, workers, partitions;
    /* Of the table. */
    const char *shapes, *trips, *states, *faults; /* names with commas between them; NULL: all */
    bool only_limited;                            /* skip the cells that have no limit */
    bool is_traced;
    /* Of the rows. */
    const char *pattern;
    unsigned leases, rate, nodes, replicas;
    bool lacks_max_lag;
};

/* Prints the worst trial for each state and fault, and judges it. Returns the exit status. */
int pauses_table(const struct pauses_options *options);
/* Prints statistics of many trials for some faults of a cluster at rest. Returns the exit status.
 */
int pauses_rows(const struct pauses_options *options);

#endif
