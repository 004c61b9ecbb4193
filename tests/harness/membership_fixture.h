/* SPDX-License-Identifier: BSD-3-Clause
 *
 * For tests of live membership: a world of controls, what is to be seen of it, and operators.
 */
#ifndef TESTS_HARNESS_MEMBERSHIP_FIXTURE_H
#define TESTS_HARNESS_MEMBERSHIP_FIXTURE_H

#include "tests/harness/membership_sim.h"

/* ---- looking ---- */

/* The index of who leads and may; SIM_NODES: nobody, or nobody knows. */
uint32_t sim_leader(const struct sim *sim);

/* Every chain at full strength, of members that are up, with nothing under way; everybody alive
 * knows. */
bool sim_balanced(const struct sim *sim, uint32_t replicas);

/* Runs until it is so; how long that took. Fails after `limit_ns`. */
#define SIM_UNTIL(sim, condition, limit_ns)                                                        \
    ({                                                                                             \
        uint64_t from_ns = (sim)->now_ns;                                                          \
        while (!(condition)) {                                                                     \
            if ((sim)->now_ns - from_ns > (limit_ns))                                              \
                fail_msg("not within %lu us: %s", (unsigned long)((limit_ns) / 1000), #condition); \
            sim_tick(sim);                                                                         \
        }                                                                                          \
        check_alike(sim);                                                                          \
        (sim)->now_ns - from_ns;                                                                   \
    })

/* Holds the member a lease that is in force? */
bool sim_leased(const struct sim *sim, uint32_t index);

struct state_member *sim_member(const struct sim *sim, uint32_t index);
bool sim_is_down(const struct sim *sim, uint32_t index);
bool sim_holds(const struct sim *sim, uint32_t index);

/* ---- operators ---- */

void sim_admin(struct sim *sim, uint32_t index, const struct wire_admin *given);

/* Asks whoever leads, again and again, until it is answered. */
uint16_t sim_tell(struct sim *sim, struct wire_admin admin);
uint16_t sim_ask(struct sim *sim, uint32_t verb, uint32_t id, uint32_t first);

#endif
