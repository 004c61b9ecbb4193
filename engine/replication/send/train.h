/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The source's side of a bulk transfer: when it sends the pieces that a joiner or a backup has
 * requested. They leave in trains, one per step, at the pace of background.h. The packets of a
 * train should have one length, since the kernel then handles them as one packet.
 *
 * A request is much smaller than its answer, so the caller must know that its sender is genuine.
 *
 * Context: the worker.
 */
#ifndef SEND_TRAIN_H
#define SEND_TRAIN_H

#include "engine/link/train_window.h"

struct vnode_set;

/* All 0: nothing was requested yet. */
struct train {
    uint32_t owed;   /* pieces of the last request that are not sent yet */
    uint64_t due_ns; /* when the next train may leave */
    uint64_t gap_ns; /* the next train leaves no sooner than this per piece of the last one */
};

/* Notes a request, which replaces what is left of the last one. `path_ns` is the round trip to the
 * reader, or 0 if it is not known. */
void train_request(struct train *train, uint32_t pieces, uint64_t path_ns);

/* Returns how many pieces may be sent now. There are send buffers for them. */
uint32_t train_due(const struct vnode_set *set, const struct train *train);

/* Counts the pieces that were sent, and the time that reading them is estimated to have taken. */
void train_sent(struct vnode_set *set, struct train *train, uint32_t pieces, uint64_t cost_ns);

/* Drops the rest of the request, since the snapshot has ended or failed. */
static inline void train_stop(struct train *train)
{
    train->owed = 0;
}

/* Lowers *wake_ns to the time of the next train. */
static inline void train_wake(const struct train *train, uint64_t *wake_ns)
{
    if (train->owed != 0 && train->due_ns < *wake_ns)
        *wake_ns = train->due_ns;
}

#endif
