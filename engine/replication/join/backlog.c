/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/replication/join/backlog.h"

#include "engine/base/assert.h"
#include "engine/wire/wire.h"

#define BACKLOG_SHARE 128u /* all backlogs together have one part in so many of the store */

uint64_t backlog_bytes_for(uint64_t store_bytes)
{
    const uint64_t share = store_bytes / BACKLOG_SHARE / BACKLOGS;
    return share > wire_pad(WIRE_ENTRY_BYTES_MAX) ? share : wire_pad(WIRE_ENTRY_BYTES_MAX);
}

void backlogs_create(
    struct backlogs *all, struct arena *arena, uint64_t capacity, struct vnode_set *lender)
{
    TORC_ASSERT(capacity != 0);
    *all = (struct backlogs){.capacity = capacity,
        .entry = (struct wire_entry *)ARENA_ARRAY(arena, uint8_t, WIRE_JUMBO_BYTES)};
    spool_pool_create(&all->pool, arena, BACKLOGS * capacity, lender);
}

void backlog_end(struct backlogs *all, struct backlog *backlog)
{
    all->of_snapshots -= backlog->use == BACKLOG_OF_SNAPSHOT;
    spool_clear(&all->pool, &backlog->spool);
    *backlog = (struct backlog){0};
}

void backlog_begin(
    struct backlogs *all, struct backlog *backlog, enum backlog_use use, uint64_t number)
{
    backlog_end(all, backlog);
    *backlog = (struct backlog){.dropped = number, .last = number, .use = (uint8_t)use};
    all->of_snapshots += use == BACKLOG_OF_SNAPSHOT;
    TORC_ASSERT(use != BACKLOG_UNUSED && all->of_snapshots <= BACKLOGS);
}

bool backlog_reserve(struct backlogs *all, struct backlog *backlog, const struct wire_entry *entry)
{
    const uint32_t bytes = wire_pad(wire_entry_bytes(entry));
    if (backlog->use == BACKLOG_OF_LAG)
        return spool_reserve(&all->pool, &backlog->spool, bytes, SPOOL_ANY);
    return backlog_bytes(backlog) + bytes <= all->capacity &&
           spool_reserve(&all->pool, &backlog->spool, bytes, SPOOL_OWN);
}

bool backlog_append(struct backlogs *all, struct backlog *backlog, const struct wire_entry *entry)
{
    const struct wire_request *request = &entry->request;
    TORC_ASSERT(backlog->use != BACKLOG_UNUSED && entry->sequence == backlog->last + 1);
    if (!backlog_reserve(all, backlog, entry))
        return false;
    spool_write(&backlog->spool, entry, wire_pad(wire_entry_bytes(entry)));
    backlog->last++;
    const uint64_t quota = request->argument & WIRE_LIMITS_BLOCKS;
    if (request->operation == WIRE_OP_LIMITS && quota > backlog->quota)
        backlog->quota = quota < UINT32_MAX ? (uint32_t)quota : UINT32_MAX;
    backlog->closes += request->operation == WIRE_OP_SESSION_CLOSE;
    backlog->divides |= request->operation == WIRE_OP_DIVIDE;
    return true;
}

/* Returns the padded length of the entry that begins at the cursor. */
static uint32_t bytes_at(struct spool_cursor cursor)
{
    struct wire_entry entry;
    spool_read(&cursor, &entry, sizeof entry);
    return wire_pad(wire_entry_bytes(&entry));
}

uint64_t backlog_drop(struct backlogs *all, struct backlog *backlog, uint64_t number)
{
    const uint64_t before = backlog_bytes(backlog);
    if (number >= backlog->last)
        backlog_begin(all, backlog, (enum backlog_use)backlog->use, number);
    for (; backlog->dropped < number; backlog->dropped++)
        spool_drop(&all->pool, &backlog->spool, bytes_at(backlog->spool.front));
    return before - backlog_bytes(backlog);
}

void backlog_read(
    struct backlog *backlog, uint64_t number, uint32_t offset, void *out, uint32_t bytes)
{
    TORC_ASSERT(number > backlog->dropped && number <= backlog->last);
    if (backlog->found <= backlog->dropped || backlog->found > number) {
        backlog->found = backlog->dropped + 1;
        backlog->found_at = backlog->spool.front;
    }
    for (; backlog->found < number; backlog->found++)
        spool_read(&backlog->found_at, NULL, bytes_at(backlog->found_at));
    struct spool_cursor cursor = backlog->found_at;
    spool_read(&cursor, NULL, offset);
    spool_read(&cursor, out, bytes);
}

const struct wire_entry *backlog_entry(
    const struct backlogs *all, struct backlog *backlog, uint64_t number)
{
    backlog_read(backlog, number, 0, all->entry, sizeof *all->entry);
    TORC_ASSERT(all->entry->sequence == number);
    const uint32_t bytes = wire_pad(wire_entry_bytes(all->entry));
    if (bytes <= WIRE_JUMBO_BYTES)
        backlog_read(backlog, number, 0, all->entry, bytes);
    return all->entry;
}
