/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Counts the trips of a call: how many packets cross the network one after the other until it ends.
 * In these clusters, each packet takes the same time, and nodes and disks take none. So a call that
 * waits for no timer stays within its number of trips, however fast the network is and
 * whenever the call begins. docs/reference/trips.md lists the numbers.
 */
#ifndef TESTS_HARNESS_TRIPS_H
#define TESTS_HARNESS_TRIPS_H

#include "tests/harness/world.h"

/* A fast network with the default settings and with the package's; then a slower one with these. */
#define TRIPS_CLUSTERS 3u

struct trips_case {
    const char *name;
    unsigned least, most; /* they differ if it matters which replica is asked, or when */
    /* Makes the call, and returns the ns that it took. */
    uint64_t (*run)(const struct trips_case *self);
    const void *argument;
};

/* Returns the trips that a read takes more if its replica was idle, and so has no read lease. */
unsigned trips_to_confirm(unsigned cluster);

struct world_config trips_config(unsigned cluster);
/* Returns the cluster when it serves. */
struct world *trips_world(const struct world_config *config);
/* From now on, each sync takes so long. */
void trips_disks(struct world *world, uint64_t sync_ns);

/*
 * Runs each case many times: back to back, and after pauses of up to a second, which `pause` lets
 * pass. Prints the median and the 99th percentile in the last cluster. Fails if any run takes
 * another time than its case allows.
 */
void trips_check(
    unsigned cluster, const struct trips_case *cases, size_t count, void (*pause)(uint64_t ns));

#endif
