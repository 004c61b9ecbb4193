/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Three members with one partition, whose tail restarts while a client writes as fast as it can.
 */
#ifndef TESTS_HARNESS_REJOIN_H
#define TESTS_HARNESS_REJOIN_H

#include "tests/harness/load.h"

#define REJOIN_SOURCE       2u
#define REJOIN_TARGET       3u
#define REJOIN_ATTEMPTS_MAX 3u

enum rejoin_service {
    REJOIN_STORE,
    REJOIN_NO_DELTAS,     /* has memory of its own, and lacks frozen_since */
    REJOIN_NO_OLD_VALUES, /* has deltas, but its snapshots fail when a key is overwritten */
    REJOIN_SERVICES,
};

struct rejoin_config {
    struct world_config world; /* rejoin_begin sets its size, service and timers */
    enum rejoin_service service;
    unsigned keys;
    uint32_t value_bytes;
    unsigned in_flight;
    unsigned join_percent; /* 0: the default */
    bool is_mixed;         /* gets, deletes and all lengths; else only puts of value_bytes */
};

struct rejoin {
    struct rejoin_config config;
    struct world *world;
    struct load *load;
    /* From rejoin_restart to the promotion: */
    uint64_t attempts;
    uint64_t waits; /* of commits, for the join */
    uint64_t calls; /* that ended */
};

/* Writes all keys, stops the target, and lets the client write on without it. */
struct rejoin rejoin_begin(const struct rejoin_config *config);
void rejoin_restart(struct rejoin *rejoin);
/* Awaits the promotion, checks all data, and frees everything. Returns what is wrong, or NULL. */
const char *rejoin_end(struct rejoin *rejoin);

/* Draws sizes, rates, service, durability and level. */
struct rejoin_config rejoin_draw(uint64_t seed);

#endif
