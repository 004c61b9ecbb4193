/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Reads of a worker's own replicas, without a packet.
 */
#ifndef NODE_LOOKUP_H
#define NODE_LOOKUP_H

#include <torc/node.h>

struct node;

/* As torc_node_lookup. The worker's thread, between two steps. */
void node_lookup(const struct node *node, unsigned number, uint16_t bucket_id,
    struct torc_lookup *lookup, uint32_t count);

#endif
