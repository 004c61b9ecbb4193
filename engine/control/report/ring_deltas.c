/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/control/report/ring_deltas.h"

#include <string.h>

#include "engine/ring/delta.h"

#define RING_SHARE                                                                                 \
    8u /* once a ring's deltas fill this part of the memory, it gets only one more                 \
        */

void ring_deltas_init(struct ring_deltas *deltas, struct arena *arena, uint32_t capacity)
{
    *deltas = (struct ring_deltas){.capacity = capacity};
    deltas->memory = arena_take(arena, deltas->capacity);
}

void ring_deltas_follow(
    struct ring_deltas *deltas, const struct ring *before, const struct ring *ring)
{
    deltas->ring_written = deltas->ring_bytes = 0;
    if (before == NULL || before->buckets != ring->buckets ||
        memcmp(before->bucket, ring->bucket, ring->buckets * sizeof *ring->bucket) != 0)
        deltas->buckets_epoch = ring->epoch;
}

static const struct kept_delta *write_delta(
    struct ring_deltas *deltas, const struct ring *ring, uint64_t since)
{
    const size_t most = ring_delta_bytes_max(ring_image_bytes(ring));
    TORC_ASSERT(most <= deltas->capacity);
    if (most > deltas->capacity - deltas->next)
        deltas->next = 0;
    uint8_t *const bytes = deltas->memory + deltas->next;
    const uint32_t count = (uint32_t)ring_delta_write(ring, since,
        since < deltas->buckets_epoch ? RING_WITH_BUCKETS : RING_WITHOUT_BUCKETS, bytes);
    deltas->next += count;
    deltas->ring_bytes += count;
    deltas->ring_written++;
    for (struct kept_delta *old = deltas->kept; old < deltas->kept + RING_DELTAS_KEPT; old++)
        if (old->generation != 0 && old->bytes < bytes + count && bytes < old->bytes + old->count)
            *old = (struct kept_delta){0};
    const uint64_t generation = RING_DELTAS_MARK | deltas->written++;
    struct kept_delta *delta = &deltas->kept[generation % RING_DELTAS_KEPT];
    *delta = (struct kept_delta){bytes, count, generation, since, ring->epoch};
    return delta;
}

/* However many epochs the clients have, a ring costs only a few deltas. The last one has all
 * chains, and so fits every client. */
const struct kept_delta *ring_deltas_for(
    struct ring_deltas *deltas, const struct ring *ring, uint64_t since)
{
    const struct kept_delta *best = NULL;
    for (uint32_t back = 1; back <= deltas->ring_written; back++) {
        const struct kept_delta *delta = &deltas->kept[(deltas->written - back) % RING_DELTAS_KEPT];
        const bool fits = delta->epoch == ring->epoch && delta->since <= since;
        if (fits && (best == NULL || delta->since > best->since))
            best = delta;
    }
    const bool has_enough = deltas->ring_written >= RING_DELTAS_PER_RING ||
                            deltas->ring_bytes >= deltas->capacity / RING_SHARE;
    if (best != NULL && (best->since == since || has_enough))
        return best;
    TORC_ASSERT(deltas->ring_written <= RING_DELTAS_PER_RING);
    return write_delta(deltas, ring, has_enough ? 0 : since);
}

const struct kept_delta *ring_deltas_find(const struct ring_deltas *deltas, uint64_t generation)
{
    const struct kept_delta *delta = &deltas->kept[generation % RING_DELTAS_KEPT];
    return generation != 0 && delta->generation == generation ? delta : NULL;
}
