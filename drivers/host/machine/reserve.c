/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/host/machine/reserve.h"

#include "engine/base/assert.h"
#include "engine/placement/quota_fit.h"

#define ENTRY_BYTES 160u /* beside its value: the headers, an expiry and a usual key */

struct survey {
    struct arena_observer observer;
    const struct node_config *engine;
    struct host_reserve reserve;
};

/* Returns how much of a buffer of `bytes` the declared values need. */
static uint64_t needed(const struct node_config *engine, enum arena_use use, uint64_t bytes)
{
    switch (use) {
    case ARENA_FOR_ITEMS: /* what quotas may add up to; the rest is for copies and free cells */
        return (uint64_t)engine->membership.kv_blocks * QUOTA_BLOCK_BYTES;
    case ARENA_FOR_ENTRIES:
        return (uint64_t)engine->vnodes_max * engine->ring.class.window *
               (ENTRY_BYTES + engine->largest_value);
    case ARENA_FOR_LARGE_VALUES:
        return bytes * engine->largest_value / TORC_VALUE_BYTES_MAX;
    case ARENA_FOR_OCCASIONS:
        break;
    }
    return 0;
}

static void note_buffer(
    struct arena_observer *observer, enum arena_use use, size_t offset, size_t bytes)
{
    struct survey *survey = (struct survey *)observer;
    struct host_reserve *reserve = &survey->reserve;
    const uint64_t taken = needed(survey->engine, use, bytes);
    if (taken >= bytes)
        return;
    TORC_ASSERT(reserve->ranges < HOST_RESERVE_RANGES);
    reserve->range[reserve->ranges++] = (struct host_range){offset + taken, offset + bytes};
    reserve->bytes += bytes - taken;
}

struct host_reserve host_reserve_of(const struct node_config *engine)
{
    struct survey survey = {.observer.taken = note_buffer, .engine = engine};
    if (engine->largest_value != 0)
        node_worker_buffers(engine, &survey.observer);
    return survey.reserve;
}
