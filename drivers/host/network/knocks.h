/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The host's part in testing the ports of new members (engine/control/unreached.c). The leader's
 * host knocks at them, each time from a new socket, whose port no firewall knows. A new member's
 * host keeps a mark in data_dir while its test is open, so that a restart does not end the test.
 */
#ifndef HOST_NETWORK_KNOCKS_H
#define HOST_NETWORK_KNOCKS_H

#include "drivers/host/threads/watcher.h"
#include "engine/node/reports.h"

struct host_knocks {
    struct host_watcher watcher;
    bool is_due; /* true: `target` belongs to the watcher; false: to control */
    struct node_ports target;
    bool wants_mark; /* control writes it */
    bool has_mark;   /* the watcher's own */
    /* Control's own: the slot with which it goes on, and when it begins the next round. */
    uint16_t slot;
    uint64_t round_ns;
};

/* Call it before control's first step. 0 or an errno. */
int host_knocks_start(struct torc_node *node);
/* Control's thread, periodically. */
void host_knocks_tick(struct torc_node *node, uint64_t now_ns);

#endif
