/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/node/reports.h"

#include "engine/control/control.h"
#include "engine/control/membership.h"
#include "engine/node/internal.h"

void node_host_conditions(struct node *node, uint64_t bits)
{
    TORC_ASSERT(bits >> CONDITION_COUNT == 0);
    node->control->host_conditions = bits;
}

void node_audit_to(struct node *node, void (*write)(void *context, const char *line), void *context)
{
    node->control->audit.write = write;
    node->control->audit.context = context;
}

void node_bond_stats(struct node *node, uint32_t ports, uint32_t working, uint64_t failovers)
{
    TORC_ASSERT(working <= ports);
    node->control->bond_ports = ports;
    node->control->bond_ports_working = working;
    node->control->bond_failovers = failovers;
}

void node_test_ports(struct node *node, bool was_awaited)
{
    unreached_begin(node->control->membership, was_awaited);
}

enum own_ports node_own_ports(const struct node *node)
{
    return node->control->membership->unreached.own;
}

bool node_next_unreached(const struct node *node, uint16_t *slot, struct node_ports *ports)
{
    const struct membership *m = node->control->membership;
    for (uint16_t i = *slot; i < m->state.slots; i++) {
        if (!unreached_has(m, i))
            continue;
        *ports = (struct node_ports){m->state.member[i].address, m->state.member[i].workers};
        *slot = (uint16_t)(i + 1);
        return true;
    }
    return false;
}
