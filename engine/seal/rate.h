/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Limits the rate of accounts at one node. A request costs 1 / rate seconds, and the workers share
 * one number for each account: the time up to which it has used its rate. The account has to wait
 * while that time is more than RATE_BURST_NS ahead of the clock.
 *
 * If each request changed the number, its cache line would travel between the cores all the time.
 * So a worker sums up the costs, and adds them in portions. Every request is still charged once.
 * The other workers only learn of it later, which can lengthen a burst by RATE_OWED_NS.
 *
 * Context: the worker.
 */
#ifndef SEAL_RATE_H
#define SEAL_RATE_H

#include "engine/seal/account.h"

#define RATE_BURST_NS   100000000u /* an idle account saves up the requests of this time */
#define RATE_PORTION_NS 1000000u   /* at most */
#define RATE_OWED_NS    10000000u  /* at most, by all workers together */

/* Both arrays have an element for each slot of the accounts' table. */
struct rates {
    uint64_t *used_ns; /* shared.account_used_ns */
    uint32_t portion_ns;
    uint32_t owed_ns[ACCOUNTS_MAX]; /* costs that are not in used_ns yet; less than a portion */
};

static inline void rates_init(struct rates *rates, uint64_t *used_ns, uint32_t workers)
{
    const uint32_t share_ns = RATE_OWED_NS / workers;
    *rates = (struct rates){.portion_ns = share_ns < RATE_PORTION_NS ? share_ns : RATE_PORTION_NS};
    rates->used_ns = used_ns;
}

/* Returns the time until the account may send a request; 0: it may now. */
static inline uint64_t rate_wait_ns(const struct rates *rates, uint32_t account, uint64_t now_ns)
{
    const uint32_t slot = account % ACCOUNTS_MAX;
    const uint64_t used_ns = __atomic_load_n(&rates->used_ns[slot], __ATOMIC_RELAXED);
    return used_ns > now_ns + RATE_BURST_NS ? used_ns - now_ns - RATE_BURST_NS : 0;
}

static inline void rate_charge(
    struct rates *rates, uint32_t account, uint64_t cost_ns, uint64_t now_ns)
{
    const uint32_t slot = account % ACCOUNTS_MAX;
    const uint64_t owed_ns = rates->owed_ns[slot] + cost_ns;
    if (owed_ns < rates->portion_ns) {
        rates->owed_ns[slot] = (uint32_t)owed_ns;
        return;
    }
    rates->owed_ns[slot] = 0;
    uint64_t used_ns = __atomic_load_n(&rates->used_ns[slot], __ATOMIC_RELAXED), next_ns;
    do {
        next_ns = (used_ns > now_ns ? used_ns : now_ns) + owed_ns;
    } while (!__atomic_compare_exchange_n(
        &rates->used_ns[slot], &used_ns, next_ns, true, __ATOMIC_RELAXED, __ATOMIC_RELAXED));
}

#endif
