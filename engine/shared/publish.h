/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Publishes the ring by read-copy-update, with quiescent states. Control builds a new ring, and
 * swaps one pointer. Each worker reads that pointer at the start of a step. When it has changed
 * over, it reports the new ring's revision. That is its quiescent state, since it reads no older
 * ring afterwards. The grace period of the old ring ends with the last worker's report.
 *
 * Control polls for that, so nobody takes a lock or blocks. A step without a new ring costs one
 * load, and a thread needs no registration.
 */
#ifndef SHARED_PUBLISH_H
#define SHARED_PUBLISH_H

#include <stdbool.h>
#include <stdint.h>

struct ring;
struct shared;
struct shared_worker;

/* The pointer that control writes and workers read. */
struct ring_slot {
    struct ring *current;
};

/* Control. Makes `ring` (may be NULL at start) the current one; returns the one before. */
struct ring *ring_publish(struct ring_slot *slot, struct ring *ring);

/* Worker. The ring is valid until this worker reports a later one. May be NULL. */
const struct ring *ring_read(const struct ring_slot *slot);

/* Worker. Reports that it will not read any ring before that revision again. */
void ring_quiescent(struct shared_worker *side, uint64_t revision);

/* Control. True if the memory of all rings before that revision may be used again. */
bool ring_grace_is_over(const struct shared *shared, uint64_t revision);

#endif
