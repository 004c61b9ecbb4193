/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The disks of the world in raft_sim.h: a batch is there whole or not at all, batches complete in
 * their order, and a crash keeps some of those under way.
 */
#ifndef TESTS_HARNESS_RAFT_DISK_H
#define TESTS_HARNESS_RAFT_DISK_H

#include "tests/harness/raft_sim.h"

void disk_write(struct raft_sim *sim, uint32_t id, const struct raft_persist *persist);
void disk_complete(struct raft_sim *sim, uint32_t id); /* tells the raft */
void disk_crash(struct raft_sim *sim, uint32_t id);
void disk_restore(struct raft_sim *sim, uint32_t id);
void disk_wipe(struct raft_sim *sim, uint32_t id);
void disk_free(struct raft_sim *sim, uint32_t id);

#endif
