/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Real machines stand still now and then, for longer than max_lag but not for a lease. That is no
 * failure, but it changes chain epochs, and often the leader. So worlds with the shipped settings
 * have such hiccups all the time: in storms, in gaps, and during the checks at the end.
 */
#ifndef TESTS_SIM_FAULTS_HICCUPS_H
#define TESTS_SIM_FAULTS_HICCUPS_H

#include <stdbool.h>

#include "engine/base/prng.h"

struct run;

struct hiccups {
    struct run *run;
    struct prng prng;
    uint64_t next_ns;  /* UINT64_MAX: they are off */
    uint64_t over_ns;  /* when the last one ends */
    bool is_announced; /* the clients rush for the next one */
    uint64_t count;
};

/* Turns them on, if the plan has any. */
void hiccups_start(struct hiccups *hiccups);
/* Turns them off, and runs the world until the last one is over. */
void hiccups_stop(struct hiccups *hiccups);
/* If they are on, the next one comes within a few milliseconds. */
void hiccups_hasten(struct hiccups *hiccups);

/* Gives the leader a long hiccup, and runs the world until the chains are complete again. */
void hiccups_strike_leader(struct run *run);

#endif
