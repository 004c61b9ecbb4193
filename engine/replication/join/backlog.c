/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/replication/join/backlog.h"

#include <string.h>

#include "engine/base/assert.h"
#include "engine/wire/wire.h"

#define BACKLOG_SHARE 128u /* all backlogs together have one part in so many of the store */

uint64_t backlog_bytes_for(uint64_t store_bytes)
{
    const uint64_t share = store_bytes / BACKLOG_SHARE / BACKLOGS;
    return share > wire_pad(WIRE_ENTRY_BYTES_MAX) ? share : wire_pad(WIRE_ENTRY_BYTES_MAX);
}

void backlogs_create(struct backlog backlog[BACKLOGS], struct arena *arena, uint64_t capacity)
{
    capacity -= capacity % WIRE_ALIGN;
    TORC_ASSERT(capacity != 0);
    for (uint32_t i = 0; i < BACKLOGS; i++)
        backlog[i] = (struct backlog){
            .memory = arena_take_for(arena, capacity, ARENA_FOR_OCCASIONS), .capacity = capacity};
}

struct backlog *backlogs_unused(struct backlog backlog[BACKLOGS])
{
    for (uint32_t i = 0; i < BACKLOGS; i++)
        if (!backlog[i].is_used)
            return &backlog[i];
    return NULL;
}

void backlog_begin(struct backlog *backlog, uint64_t number)
{
    *backlog = (struct backlog){.memory = backlog->memory,
        .capacity = backlog->capacity,
        .dropped = number,
        .last = number,
        .is_used = true};
}

static struct wire_entry *entry_at(const struct backlog *backlog, uint64_t position)
{
    return (struct wire_entry *)(backlog->memory + position % backlog->capacity);
}

static uint64_t next_lap(const struct backlog *backlog, uint64_t position)
{
    return position - position % backlog->capacity + backlog->capacity;
}

/* Returns the position for a new entry. No entry wraps around. */
static uint64_t position_for(const struct backlog *backlog, uint32_t bytes)
{
    const uint64_t lap = next_lap(backlog, backlog->back);
    return backlog->back + bytes <= lap ? backlog->back : lap;
}

static uint64_t position_after(const struct backlog *backlog, uint64_t position)
{
    position += wire_pad(wire_entry_bytes(entry_at(backlog, position)));
    return position == backlog->gap ? next_lap(backlog, position) : position;
}

bool backlog_fits(const struct backlog *backlog, const struct wire_entry *entry)
{
    const uint32_t bytes = wire_pad(wire_entry_bytes(entry));
    return position_for(backlog, bytes) + bytes - backlog->front <= backlog->capacity;
}

bool backlog_append(struct backlog *backlog, const struct wire_entry *entry)
{
    if (!backlog_fits(backlog, entry))
        return false;
    const uint32_t bytes = wire_pad(wire_entry_bytes(entry));
    const uint64_t position = position_for(backlog, bytes);
    if (position != backlog->back)
        backlog->gap = backlog->back;
    memcpy(entry_at(backlog, position), entry, bytes);
    backlog->back = position + bytes;
    backlog->last++;
    return true;
}

uint64_t backlog_drop(struct backlog *backlog, uint64_t number)
{
    const uint64_t before = backlog_bytes(backlog);
    if (number >= backlog->last)
        backlog_begin(backlog, number);
    for (; backlog->dropped < number; backlog->dropped++)
        backlog->front = position_after(backlog, backlog->front);
    return before - backlog_bytes(backlog);
}

const struct wire_entry *backlog_entry(struct backlog *backlog, uint64_t number)
{
    TORC_ASSERT(number > backlog->dropped && number <= backlog->last);
    if (backlog->found <= backlog->dropped || backlog->found > number) {
        backlog->found = backlog->dropped + 1;
        backlog->found_at = backlog->front;
    }
    for (; backlog->found < number; backlog->found++)
        backlog->found_at = position_after(backlog, backlog->found_at);
    TORC_ASSERT(entry_at(backlog, backlog->found_at)->sequence == number);
    return entry_at(backlog, backlog->found_at);
}
