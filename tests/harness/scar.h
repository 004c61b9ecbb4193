/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What befalls logs on the simulated disks of a world, while their nodes are down.
 */
#ifndef TESTS_HARNESS_SCAR_H
#define TESTS_HARNESS_SCAR_H

#include "tests/harness/world.h"

/* One bit of each record of that kind (enum journal_kind) and partition flips. Returns how many. */
unsigned scar_records(
    struct world *world, unsigned id, uint32_t stream, uint16_t kind, uint32_t partition);

/*
 * Worker 0's log has another batch, as if the vnode had left and come back while one was under way:
 * its last snapshot, that it left, and the snapshot once more. Each place of memory counts records
 * by itself: those of the second have lower numbers.
 */
void scar_return(struct world *world, unsigned id, uint32_t partition);

/* Behind the last batch of worker 0's log there is a sector of a write that was cut short. */
void scar_tear(struct world *world, unsigned id);

#endif
