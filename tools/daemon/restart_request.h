/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Serves the request of torc server restart, which tools/common/handover.h describes.
 */
#ifndef DAEMON_RESTART_REQUEST_H
#define DAEMON_RESTART_REQUEST_H

#include <stdint.h>

struct torc_node;

enum restart_phase {
    RESTART_NOT_ASKED,
    RESTART_LEAVING,
    RESTART_LEFT,      /* the node serves no more, and waits for its signal */
    RESTART_ABANDONED, /* the node has left, but the command has ended or hangs */
};

struct restart_request {
    enum restart_phase phase;
    int listener, connection; /* -1: none */
    uint64_t left_ns;
};

/* Call it once the node has started. A failure is logged, since the node serves all the same. */
void restart_request_listen(struct restart_request *request, struct torc_node *node);
/* Call it repeatedly, and often while the node is leaving. It never waits. */
void restart_request_step(
    struct restart_request *request, struct torc_node *node, uint32_t drain_ms);

#endif
