/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What transactions have left in a world.
 */
#ifndef TESTS_HARNESS_DOUBTS_H
#define TESTS_HARNESS_DOUBTS_H

#include "tests/harness/world.h"

/* Returns the held keys and commit records of all running nodes, each replica counted. */
uint32_t world_doubts(struct world *world, unsigned nodes);

/* Describes one of them for a person. */
void world_doubt_text(struct world *world, unsigned nodes, char *text, size_t bytes);

#endif
