/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Lets many clients use one port of a mesh, since DPDK has too few ports to give each its own.
 *
 * Client i has the port's first UDP port + i, and sends through its own queue of torc's DPDK
 * driver. That driver also receives for all of them, and this file sorts the datagrams by their UDP
 * port. So the nodes see separate clients, as if these were processes on one host.
 */
#ifndef POLLED_SHARED_PORT_H
#define POLLED_SHARED_PORT_H

#include <torc/driver.h>

#define SHARED_PORT_CLIENTS 64u

struct shared_port_client {
    struct torc_net net; /* for torc_client_options */
    struct torc_net *port;
    unsigned number;
    uint32_t buffers;  /* its share of the port's send buffers */
    uint32_t received; /* datagrams in `rx` */
    struct torc_rx rx[TORC_RX_BURST];
};

struct shared_port {
    struct torc_net *port;
    unsigned clients;
    struct shared_port_client client[SHARED_PORT_CLIENTS];
};

/* `port` must accept a UDP port for each client. It stays open until the process ends. */
void shared_port_open(struct shared_port *shared, struct torc_net *port, unsigned clients);

/* Receives a burst, and returns a bit for each client that has datagrams in it. Poll each of these
 * before the next call, which frees the burst. */
uint64_t shared_port_receive(struct shared_port *shared);

#endif
