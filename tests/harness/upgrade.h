/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What an operator does to upgrade a simulated cluster (world_config.older).
 */
#ifndef TESTS_HARNESS_UPGRADE_H
#define TESTS_HARNESS_UPGRADE_H

#include "tests/harness/world.h"

/* Restarts a node with a release of that highest level, and waits until the cluster is whole. */
void upgrade_node(struct world *world, unsigned id, uint16_t level);
/* The same with LEVEL_MAX for each older node, one after the other. */
void upgrade_nodes(struct world *world);

/* Repeats a request, as an unsigned client, until a leader answers. Returns the answer. */
struct wire_answer operator_ask(struct world *world, const struct wire_admin *request);
/* The same for a request to raise the level. */
struct wire_answer upgrade_ask(struct world *world);
/* The same, and after OK waits until all workers have the level. Returns the status. */
enum torc_status upgrade_finish(struct world *world);

#endif
