/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What libtorc's clients need of a port (torc/port.h). Each client borrows one of its queues.
 */
#ifndef CLIENT_PORT_H
#define CLIENT_PORT_H

#include <torc/driver.h>
#include <torc/port.h>

/* False: clients of this port open sockets. `port` may be NULL. */
bool port_has_queues(const struct torc_port *port);

/*
 * Lends a queue, as a driver with one queue whose `close` gives it back. Sets *descriptor to one
 * that is readable while the queue has packets; -1: there is none. Returns 0, or an error with its
 * line. Any thread.
 */
int port_lend(struct torc_port *port, struct torc_net **net, int *descriptor, char *error,
    size_t error_bytes);

/* As torc_xdp_too_long, of a queue that was lent. */
uint32_t port_too_long(struct torc_net *net, struct torc_addr *to);

#endif
