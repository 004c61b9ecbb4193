/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A card writes packets to memory or to the shared cache, so each of their lines is a miss for the
 * core. The driver prefetches the first two lines of each frame, which hold all headers. Whoever
 * reads a packet first prefetches the rest.
 */
#ifndef BASE_PREFETCH_H
#define BASE_PREFETCH_H

#include <stddef.h>
#include <stdint.h>

#define PREFETCH_LINE ((size_t)64)

static inline __attribute__((always_inline)) void prefetch_headers(const uint8_t *frame)
{
    __builtin_prefetch(frame);
    __builtin_prefetch(frame + PREFETCH_LINE);
}

/* `payload` begins in the first line of its frame. */
static inline __attribute__((always_inline)) void prefetch_rest_of_packet(
    const uint8_t *payload, size_t bytes)
{
    for (size_t at = 2 * PREFETCH_LINE - (uintptr_t)payload % PREFETCH_LINE; at < bytes;
         at += PREFETCH_LINE)
        __builtin_prefetch(payload + at);
}

#endif
