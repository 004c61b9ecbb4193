/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Comparisons of replicas in simulated worlds (rule 13). In a share of the worlds the leader
 * compares all the time, under all faults, and must never find a difference. At the end the
 * simulator changes a bit in one replica, and that must be found and repaired.
 */
#ifndef TESTS_SIM_FAULTS_DIGESTS_H
#define TESTS_SIM_FAULTS_DIGESTS_H

#include "tests/sim/faults/plan.h"

struct run;

struct sim_digests {
    const char *broken; /* what did not hold; NULL: all did */
    char why[200];
    uint64_t compared;                  /* chains, by all leaders */
    uint64_t seen[WORLD_NODES_MAX + 1]; /* of these, by each node since it started */
    uint64_t repaired;                  /* replicas that were changed on purpose: 0 or 1 */
    unsigned victim;                    /* node of that replica; 0: none yet */
    uint32_t wrong; /* bit of the victim, and of each node that copied it before it was found */
    uint32_t place;
};

/* Lets the world compare its replicas, if its seed says so or `always` is set. */
void sim_digests_draw(struct plan *plan, bool always);

/* Call after each step of a node's control. */
void sim_digests_follow(struct sim_digests *digests, struct world *world, unsigned id);

/*
 * Changes a bit in a replica, if the world compares and has a chain with a majority and a key. Runs
 * the world until the replica is repaired, perhaps through a crash. Call when all chains are whole
 * and no client calls. It turns hiccups on. False if nothing was changed.
 */
bool sim_digests_damage(struct run *run);

#endif
