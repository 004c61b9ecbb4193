/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/redis/protocol/scratch.h"

#include <stdalign.h>
#include <string.h>

#define CHUNK_BYTES_MAX 65536u /* unless one piece needs more */

struct scratch_chunk {
    struct scratch_chunk *before;
    size_t used, capacity;
    alignas(max_align_t) uint8_t bytes[];
};

/* Only the first chunk may be small enough to be outside the budget. */
static struct scratch_chunk *add_chunk(struct scratch *scratch, size_t bytes)
{
    struct scratch_chunk *last = scratch->last;
    size_t capacity = last != NULL ? 2 * last->capacity : BUFFER_SMALL_BYTES - sizeof *last;
    capacity = capacity < CHUNK_BYTES_MAX ? capacity : CHUNK_BYTES_MAX;
    capacity = capacity > bytes ? capacity : bytes;
    struct scratch_chunk *chunk = budget_take(scratch->budget, sizeof *chunk + capacity);
    if (chunk != NULL) {
        *chunk = (struct scratch_chunk){.before = last, .capacity = capacity};
        scratch->last = chunk;
    }
    return chunk;
}

void *scratch_take(struct scratch *scratch, size_t bytes)
{
    struct scratch_chunk *chunk = scratch->last;
    if (bytes > SIZE_MAX / 2)
        return NULL;
    bytes = (bytes + alignof(max_align_t) - 1) & ~(alignof(max_align_t) - 1);
    if (chunk == NULL || bytes > chunk->capacity - chunk->used)
        chunk = add_chunk(scratch, bytes);
    if (chunk == NULL)
        return NULL;
    chunk->used += bytes;
    return chunk->bytes + chunk->used - bytes;
}

void *scratch_copy(struct scratch *scratch, const void *from, size_t bytes)
{
    void *copy = scratch_take(scratch, bytes);
    if (copy != NULL && bytes != 0)
        memcpy(copy, from, bytes);
    return copy;
}

void scratch_free(struct scratch *scratch)
{
    while (scratch->last != NULL) {
        struct scratch_chunk *chunk = scratch->last;
        scratch->last = chunk->before;
        budget_return(scratch->budget, chunk, sizeof *chunk + chunk->capacity);
    }
}
