/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/host/threads/update_pool.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdlib.h>

#define LINE_BYTES 64u /* pieces for different receivers share no cache line */

struct piece {
    uint64_t bytes; /* with this header */
    bool is_overflow;
    _Atomic bool is_free;
};

static struct piece *piece_at(struct update_pool *pool, uint64_t position)
{
    return (struct piece *)(void *)&pool->ring[position % UPDATE_POOL_BYTES];
}

/* An empty ring begins at its start again, which is likely to be in the cache. */
static void reclaim(struct update_pool *pool)
{
    while (pool->reclaimed != pool->taken) {
        const struct piece *oldest = piece_at(pool, pool->reclaimed);
        if (!atomic_load_explicit(&oldest->is_free, memory_order_acquire))
            return;
        pool->reclaimed += oldest->bytes;
    }
    pool->reclaimed = pool->taken = 0;
}

static struct piece *cut(struct update_pool *pool, uint64_t bytes)
{
    struct piece *piece = piece_at(pool, pool->taken);
    *piece = (struct piece){.bytes = bytes};
    pool->taken += bytes;
    return piece;
}

void *update_pool_take(struct update_pool *pool, size_t bytes)
{
    bytes = (sizeof(struct piece) + bytes + LINE_BYTES - 1) / LINE_BYTES * LINE_BYTES;
    reclaim(pool);
    const uint64_t until_end = UPDATE_POOL_BYTES - pool->taken % UPDATE_POOL_BYTES;
    const uint64_t skipped = bytes > until_end ? until_end : 0;
    if (pool->taken - pool->reclaimed + skipped + bytes <= UPDATE_POOL_BYTES) {
        if (skipped != 0)
            cut(pool, skipped)->is_free = true;
        return cut(pool, bytes) + 1;
    }
    struct piece *piece = malloc(bytes);
    if (piece == NULL)
        return NULL;
    *piece = (struct piece){.bytes = bytes, .is_overflow = true};
    pool->overflow_bytes += bytes;
    return piece + 1;
}

void update_pool_give(struct update_pool *pool, void *memory)
{
    struct piece *piece = (struct piece *)memory - 1;
    if (piece->is_overflow) {
        pool->overflow_bytes -= piece->bytes;
        free(piece);
    } else {
        atomic_store_explicit(&piece->is_free, true, memory_order_release);
    }
}
