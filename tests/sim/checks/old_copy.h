/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The invariant "old copy" (rule 15d). Each seed draws a small cluster that grows from one node, on
 * a network that loses and repeats packets. Then one of two things happens:
 *
 *   - The first node starts with a copy of its disk from any moment at which it was the only voter,
 *     or with the disk of an earlier cluster. It must publish no ring if the others reach it, and
 *     stop soon after a cut has ended. The cluster must lose no key, and take the emptied node in.
 *   - The first node becomes the only voter again, by removals, by a forced recovery or by forming
 *     a new cluster. It must go on when the others return with their disks, and after a restart.
 */
#ifndef TESTS_SIM_CHECKS_OLD_COPY_H
#define TESTS_SIM_CHECKS_OLD_COPY_H

#include <stdint.h>
#include <stdio.h>

/* Runs the seed's story. Returns what did not hold, or NULL. `trace` may be NULL. */
const char *old_copy_run(uint64_t seed, FILE *trace);

#endif
