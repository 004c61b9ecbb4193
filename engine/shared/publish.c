/* SPDX-License-Identifier: BSD-3-Clause
 *
 * There are two pairs of release and acquire. By the first, a worker sees all of a ring that was
 * built. By the second, its last read of the old ring comes before control builds there again.
 */
#include "engine/shared/publish.h"

#include "engine/shared/shared.h"

struct ring *ring_publish(struct ring_slot *slot, struct ring *ring)
{
    return __atomic_exchange_n(&slot->current, ring, __ATOMIC_ACQ_REL);
}

const struct ring *ring_read(const struct ring_slot *slot)
{
    return __atomic_load_n(&slot->current, __ATOMIC_ACQUIRE);
}

void ring_quiescent(struct shared_worker *side, uint64_t revision)
{
    __atomic_store_n(&side->adopted, revision, __ATOMIC_RELEASE);
}

bool ring_grace_is_over(const struct shared *shared, uint64_t revision)
{
    for (uint32_t w = 0; w < shared->workers; w++)
        if (__atomic_load_n(&shared->worker[w].adopted, __ATOMIC_ACQUIRE) < revision)
            return false;
    return true;
}
