/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What befalls logs on the simulated disks of a world, while their nodes are down.
 */
#ifndef TESTS_HARNESS_SCAR_H
#define TESTS_HARNESS_SCAR_H

#include "drivers/disk/sim.h"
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

/* Worker 0's log gets this batch. */
struct disk_builder;
void scar_append(struct world *world, unsigned id, struct disk_builder *builder);

/* Behind the last batch of worker 0's log there is a sector of a write that was cut short. */
void scar_tear(struct world *world, unsigned id);

/* The number of batches in the newest segment of a stream. */
unsigned scar_batches(struct world *world, unsigned id, uint32_t stream);
/* That segment keeps only its first `batches`, and nothing shows that it had more. */
void scar_shorten(
    struct world *world, unsigned id, uint32_t stream, unsigned batches, enum disk_sim_end how);
/* That segment disappears. */
void scar_lose_segment(struct world *world, unsigned id, uint32_t stream);

/* Somebody deletes files of a stream. Returns how many. */
enum scar_files { SCAR_OLDEST, SCAR_MIDDLE, SCAR_NEWEST, SCAR_ALL, SCAR_CHOICES };
unsigned scar_delete_files(
    struct world *world, unsigned id, uint32_t stream, enum scar_files which);

#endif
