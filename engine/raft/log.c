/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/raft/log.h"

#include <string.h>

/* Never 0, so that no two entries begin at one offset. */
static uint32_t padded(uint32_t bytes)
{
    return bytes == 0 ? 8 : (bytes + 7u) & ~7u;
}

void raft_log_init(struct raft_log *log, struct arena *arena, uint32_t entries, uint32_t bytes)
{
    TORC_ASSERT(entries > 0 && (entries & (entries - 1)) == 0);
    *log = (struct raft_log){.mask = entries - 1, .capacity = bytes & ~7u};
    log->slots = ARENA_ARRAY(arena, struct raft_slot, entries);
    log->bytes = ARENA_ARRAY(arena, uint8_t, bytes);
}

struct raft_entry raft_log_entry(const struct raft_log *log, uint64_t index)
{
    const struct raft_slot *slot = raft_log_slot(log, index);
    return (struct raft_entry){.index = index,
        .term = slot->term,
        .data = log->bytes + slot->offset,
        .bytes = slot->bytes,
        .kind = slot->kind};
}

/*
 * Returns the offset for a new payload; UINT32_MAX: no space.
 *
 *   head < tail    |.....[head ######## tail].......|   after the tail, else before the head
 *   tail <= head   |#### tail]......[head ##########|   between them
 */
static uint32_t offset_for(const struct raft_log *log, uint32_t bytes)
{
    if (raft_log_count(log) == 0)
        return bytes <= log->capacity ? 0 : UINT32_MAX;
    const uint32_t head = raft_log_slot(log, log->base + 1)->offset;
    if (log->tail <= head)
        return head - log->tail >= bytes ? log->tail : UINT32_MAX;
    if (log->capacity - log->tail >= bytes)
        return log->tail;
    return head >= bytes ? 0 : UINT32_MAX;
}

bool raft_log_fits(const struct raft_log *log, uint32_t bytes)
{
    return raft_log_count(log) <= log->mask && offset_for(log, padded(bytes)) != UINT32_MAX;
}

void raft_log_append(
    struct raft_log *log, uint64_t term, uint8_t kind, const uint8_t *data, uint32_t bytes)
{
    const uint32_t offset = offset_for(log, padded(bytes));
    TORC_ASSERT(offset != UINT32_MAX && raft_log_count(log) <= log->mask);
    TORC_ASSERT(bytes <= RAFT_ENTRY_BYTES_MAX);
    log->last++;
    *(struct raft_slot *)raft_log_slot(log, log->last) =
        (struct raft_slot){.term = term, .offset = offset, .bytes = (uint16_t)bytes, .kind = kind};
    if (bytes > 0)
        memcpy(log->bytes + offset, data, bytes);
    log->tail = offset + padded(bytes);
    log->used += padded(bytes);
}

void raft_log_truncate(struct raft_log *log, uint64_t from)
{
    TORC_ASSERT(from > log->base && from <= log->last + 1);
    for (; log->last >= from; log->last--) {
        const struct raft_slot *slot = raft_log_slot(log, log->last);
        log->tail = slot->offset;
        log->used -= padded(slot->bytes);
    }
}

void raft_log_evict(struct raft_log *log)
{
    const struct raft_slot *slot = raft_log_slot(log, log->base + 1);
    log->used -= padded(slot->bytes);
    log->base_term = slot->term;
    log->base++;
}

void raft_log_reset(struct raft_log *log, uint64_t index, uint64_t term)
{
    log->base = log->last = index;
    log->base_term = term;
    log->tail = log->used = 0;
}
