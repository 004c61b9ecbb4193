/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Lets the host allow a running node to form a cluster, although its configuration forbids that.
 *
 * Context: control's thread.
 */
#ifndef NODE_FORMING_H
#define NODE_FORMING_H

#include <stdbool.h>

struct node;

/* True once the node has the state of a cluster. From then on it forms no other. */
bool node_has_cluster(const struct node *node);

/* Replaces membership_config.never_forms. The node still looks for an existing cluster first. */
void node_allow_forming(struct node *node, bool is_allowed);

#endif
