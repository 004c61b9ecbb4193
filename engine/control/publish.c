/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A ring's way: built, published, unpublished by the next, retired once every worker has adopted
 * that, released after a grace period.
 */
#include "engine/control/internal.h"

static struct control_ring *control_free_ring(struct control *control)
{
    for (unsigned i = 0; i < CONTROL_RINGS; i++)
        if (__atomic_load_n(&control->ring[i].busy, __ATOMIC_ACQUIRE) == 0)
            return &control->ring[i];
    return NULL;
}

static void control_ring_released(struct ring *ring, void *context)
{
    struct control *control = context;
    for (unsigned i = 0; i < CONTROL_RINGS; i++)
        if (control->ring[i].memory == (void *)ring)
            __atomic_store_n(&control->ring[i].busy, 0, __ATOMIC_RELEASE);
}

static bool control_all_adopted(const struct control *control)
{
    for (uint32_t w = 0; w < control->shared->workers; w++)
        if (__atomic_load_n(&control->shared->worker[w].adopted, __ATOMIC_ACQUIRE) <
            control->revision)
            return false;
    return true;
}

/* Second step of retirement: every worker has adopted a newer ring, so the old one goes to the
 * grace period. */
void control_retire(struct control *control)
{
    struct ring *old = control->old;
    if ((old == NULL && control->membership->ring.adopted == control->membership->ring.published) ||
        !control_all_adopted(control))
        return;
    control->membership->ring.adopted = control->membership->ring.published;
    if (old == NULL)
        return;
    control->old = NULL;
    control->counters.rings_retired++;
    if (control->config.retire != NULL)
        control->config.retire(old, control_ring_released, control);
    else
        control_ring_released(old, control);
}

bool control_swapping(const struct control *control)
{
    return control->old != NULL || build_ring_wanted(control->membership);
}

/* First step of a swap: builds the table as it is known now, publishes it, unpublishes the one
 * before. */
void control_publish(struct control *control)
{
    if (control->old != NULL || !build_ring_wanted(control->membership))
        return; /* commands that come while workers still adopt share the next ring */
    struct control_ring *free = control_free_ring(control);
    if (free == NULL)
        return; /* a grace period is still running; the next step tries again */
    struct ring *ring = build_ring(control->membership, free->memory);
    kept_logs_protect(control->membership);
    free->busy = 1;
    ring->revision = ++control->revision;
    control->old = ring_publish(&control->shared->ring, ring);
    control->current = ring;
    control->counters.rings_published++;
}
