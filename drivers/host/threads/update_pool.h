/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Memory for the updates that one worker passes to others. The worker takes pieces from a ring
 * buffer, and each receiver marks its pieces as free. Neither side locks or makes a system call.
 *
 * A store cannot pause within a step, so what does not fit the ring comes from malloc. That happens
 * if a receiver falls behind, or if a value is larger than the ring.
 */
#ifndef HOST_THREADS_UPDATE_POOL_H
#define HOST_THREADS_UPDATE_POOL_H

#include <stddef.h>
#include <stdint.h>

#define UPDATE_POOL_BYTES (2u << 20)

/* Zeroed memory is an empty pool. */
struct update_pool {
    uint64_t taken, reclaimed;       /* bytes of the ring so far; the worker's own */
    _Atomic uint64_t overflow_bytes; /* from malloc, and not yet given back */
    _Alignas(64) uint8_t ring[UPDATE_POOL_BYTES];
};

/* The worker's thread. NULL: there is no memory. */
void *update_pool_take(struct update_pool *pool, size_t bytes);
/* Any thread, in any order. */
void update_pool_give(struct update_pool *pool, void *memory);

#endif
