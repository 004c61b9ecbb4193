/* SPDX-License-Identifier: BSD-3-Clause
 *
 * From a given partition on, the fewest shares are those that each reach as far as possible. Only
 * where to begin is open, and one of the first `run` partitions begins a share in every cover.
 */
#include "engine/ring/cover.h"

static bool has(const struct ring *ring, uint32_t place, uint16_t member)
{
    const struct ring_replica *chain = ring_chain(ring, place);
    for (uint32_t i = 0; i < ring->chain_length[place]; i++)
        if (chain[i].member == member)
            return true;
    return false;
}

/* The longest share that begins with a partition, of at most `run_max`. */
static struct ring_share longest(
    const struct ring *ring, const struct ring_class *class, uint32_t first, uint32_t run_max)
{
    const uint32_t place = class->first + first;
    const struct ring_replica *chain = ring_chain(ring, place);
    struct ring_share best = {.member = RING_NO_MEMBER, .first = (uint16_t)first, .partitions = 1};
    for (uint32_t i = 0; i < ring->chain_length[place]; i++) {
        uint32_t run = 1;
        while (run < run_max &&
               has(ring, class->first + (first + run) % class->partitions, chain[i].member))
            run++;
        if (best.member != RING_NO_MEMBER && run <= best.partitions)
            continue;
        best.member = chain[i].member;
        best.partitions = run;
    }
    return best;
}

/* The shares from a partition on, once around. */
static uint32_t cover_from(const struct ring *ring, const struct ring_class *class, uint32_t run,
    uint32_t first, struct ring_share *share)
{
    uint32_t count = 0;
    for (uint32_t covered = 0; covered < class->partitions; count++) {
        const uint32_t rest = class->partitions - covered;
        share[count] =
            longest(ring, class, (first + covered) % class->partitions, run < rest ? run : rest);
        covered += share[count].partitions;
    }
    return count;
}

uint32_t ring_cover(
    const struct ring *ring, const struct ring_class *class, uint32_t run, struct ring_share *share)
{
    const uint32_t starts = run < class->partitions ? run : class->partitions;
    uint32_t fewest = UINT32_MAX, best = 0;
    for (uint32_t first = 0; first < starts; first++) {
        const uint32_t count = cover_from(ring, class, run, first, share);
        if (count >= fewest)
            continue;
        fewest = count;
        best = first;
    }
    return cover_from(ring, class, run, best, share);
}
