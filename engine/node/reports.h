/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What a host adds to a node's reports to operators, and the audit log that it takes from the node.
 *
 * Context: control's thread, or any thread before control's first step.
 */
#ifndef NODE_REPORTS_H
#define NODE_REPORTS_H

#include <stdint.h>

#include "engine/control/report/conditions.h"
#include "engine/control/unreached.h"

struct node;

/* Sets the conditions that only the host can detect, as a sum of CONDITION_BIT. They appear in the
 * status until the next call. The host logs them itself, since it knows the details. */
void node_host_conditions(struct node *node, uint64_t bits);

/* From now on, control's steps call `write` with each line of the audit log. It must not block. */
void node_audit_to(
    struct node *node, void (*write)(void *context, const char *line), void *context);

/* Tells control how many ports the node's bond has, how many of them work, and how often the active
 * one has changed. */
void node_bond_stats(struct node *node, uint32_t ports, uint32_t working, uint64_t failovers);

/* A host whose ports a firewall may hide, and which can knock at those of others, turns on the test
 * of new members (engine/control/unreached.c). Call it before control's first step. `was_awaited`:
 * node_own_ports was PORTS_AWAITED when the node's last process ended. */
void node_test_ports(struct node *node, bool was_awaited);
enum own_ports node_own_ports(const struct node *node);

struct node_ports {
    struct torc_addr first;
    uint16_t count;
};
/* Finds the next member from *slot on at whose ports the host is to knock, and moves *slot past
 * it. False: there is none. */
bool node_next_unreached(const struct node *node, uint16_t *slot, struct node_ports *ports);

#endif
