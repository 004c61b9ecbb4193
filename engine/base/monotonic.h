/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A monotonic clock, made from one that may step back (a suspended machine, a broken timer). When
 * the given time steps back, this one continues from its last value.
 *
 * Context: the thread that owns it.
 */
#ifndef BASE_MONOTONIC_H
#define BASE_MONOTONIC_H

#include <stdint.h>

struct monotonic {
    uint64_t last_ns;  /* the last value returned */
    uint64_t added_ns; /* to the given time */
};

/* Returns the monotonic time for a reading of the given clock. */
static inline uint64_t monotonic_from(struct monotonic *monotonic, uint64_t given_ns)
{
    uint64_t now_ns = given_ns + monotonic->added_ns;
    if (__builtin_expect(now_ns < monotonic->last_ns, 0)) {
        monotonic->added_ns += monotonic->last_ns - now_ns;
        now_ns = monotonic->last_ns;
    }
    monotonic->last_ns = now_ns;
    return now_ns;
}

/* Returns what the given clock will show at this monotonic time. */
static inline uint64_t monotonic_to(const struct monotonic *monotonic, uint64_t monotonic_ns)
{
    if (monotonic_ns == UINT64_MAX)
        return monotonic_ns;
    return monotonic_ns > monotonic->added_ns ? monotonic_ns - monotonic->added_ns : 0;
}

#endif
