/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Accounts in a world with protected packets. An operator adds the account "crew", which may read
 * and write all keys. He also adds, renews and removes the account "guest" all the time, with drawn
 * rights and limits. The guest's client asks for anything, and goes on with a revoked secret for a
 * while. A model says which of its calls must be refused. No call of the guest leaves a key behind.
 */
#ifndef TESTS_HARNESS_GUESTS_H
#define TESTS_HARNESS_GUESTS_H

#include "tests/harness/world.h"

#define GUESTS_FOREIGN_KEY "key-0" /* a key that others use */

struct guests;

/* Uses the last three clients of the world. Calls `crew_added` whenever that account is new. */
struct guests *guests_create(struct world *world, unsigned nodes, uint64_t seed,
    void (*crew_added)(void *context, const struct account *crew), void *context);

/* Makes the pauses between calls, and between changes of the account, so many times as long. */
void guests_slow_down(struct guests *guests, unsigned factor);

/* These take NULL, too. */
void guests_destroy(struct guests *guests);
void guests_stop(struct guests *guests);
/* Returns the rule that did not hold, or NULL. */
const char *guests_broken(const struct guests *guests);

/* How the guest's calls ended. */
struct guests_result {
    uint64_t done, forbidden, denied;
    uint64_t changes; /* of the account */
    uint64_t clients; /* that were created */
};
struct guests_result guests_result(const struct guests *guests);

#endif
