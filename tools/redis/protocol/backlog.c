/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/redis/protocol/backlog.h"

#include <string.h>

#include "engine/base/assert.h"

#define CHUNK_BYTES 65536u

struct backlog_chunk {
    struct backlog_chunk *next;
    size_t begin, end;
    uint8_t bytes[CHUNK_BYTES];
};

bool backlog_may_grow(const struct input_backlog *backlog)
{
    return backlog->budget->used < backlog->budget->max / 2;
}

uint8_t *backlog_space(struct input_backlog *backlog, size_t *bytes)
{
    struct backlog_chunk *chunk = backlog->last;
    if (chunk == NULL || chunk->end == CHUNK_BYTES) {
        chunk = budget_take(backlog->budget, sizeof *chunk);
        if (chunk == NULL)
            return NULL;
        chunk->next = NULL;
        chunk->begin = chunk->end = 0;
        *(backlog->last != NULL ? &backlog->last->next : &backlog->first) = chunk;
        backlog->last = chunk;
    }
    *bytes = CHUNK_BYTES - chunk->end;
    return chunk->bytes + chunk->end;
}

void backlog_added(struct input_backlog *backlog, size_t bytes)
{
    TORC_ASSERT(bytes <= CHUNK_BYTES - backlog->last->end);
    backlog->last->end += bytes;
    backlog->bytes += bytes;
}

static void drop_first(struct input_backlog *backlog)
{
    struct backlog_chunk *chunk = backlog->first;
    backlog->bytes -= chunk->end - chunk->begin;
    backlog->first = chunk->next;
    if (backlog->first == NULL)
        backlog->last = NULL;
    budget_return(backlog->budget, chunk, sizeof *chunk);
}

size_t backlog_take(struct input_backlog *backlog, uint8_t *into, size_t bytes_max)
{
    struct backlog_chunk *chunk = backlog->first;
    TORC_ASSERT(backlog->bytes != 0 && bytes_max != 0);
    const size_t left = chunk->end - chunk->begin, bytes = left < bytes_max ? left : bytes_max;
    memcpy(into, chunk->bytes + chunk->begin, bytes);
    chunk->begin += bytes;
    backlog->bytes -= bytes;
    if (chunk->begin == chunk->end)
        drop_first(backlog);
    return bytes;
}

void backlog_copy(const struct input_backlog *backlog, uint8_t *into)
{
    for (const struct backlog_chunk *i = backlog->first; i != NULL; i = i->next) {
        memcpy(into, i->bytes + i->begin, i->end - i->begin);
        into += i->end - i->begin;
    }
}

void backlog_clear(struct input_backlog *backlog)
{
    while (backlog->first != NULL)
        drop_first(backlog);
}
