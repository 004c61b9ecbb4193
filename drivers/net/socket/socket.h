/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Kernel UDP as a driver: port base+i of one address for worker i, in batches by recvmmsg and
 * sendmmsg. Packets to one peer in a row go through the kernel as one (UDP_SEGMENT, UDP_GRO).
 * Needs no privileges and no DPDK; clusters on a laptop and clients run on it.
 *
 *   worker i <-> queue i <-> socket bound to address:port+i
 *
 * With fewer queues than ports, queue q serves the ports q, q+queues, q+2*queues...: the host
 * steers what belongs to another worker through a mailbox, as on a NIC with few queues.
 */
#ifndef SOCKET_SOCKET_H
#define SOCKET_SOCKET_H

#include <torc/driver.h>

#define SOCKET_BUFFER_BYTES (4u << 20) /* what a socket asks the kernel for */
#define SOCKET_TRUESIZE     2304u      /* what the kernel charges for a full packet in a buffer */

struct torc_socket_config {
    struct torc_addr address; /* IPv4, or a handle that the address book has; port 0: one that is
                                 free (only with one port) */
    uint32_t ports;           /* UDP ports address.port + 0..ports-1: one a worker */
    uint32_t queues;          /* 1..ports; 0: as many as ports */
    uint32_t packet_bytes;    /* largest UDP payload to send; 0: 1472 */
    uint32_t receive_bytes;   /* wanted kernel buffer of one socket; 0: 4 MiB */
    bool gathers;             /* receives a peer's trains whole (UDP_GRO): 4 MiB a queue */
    bool is_sparse;           /* of which only the pages that packets have filled take memory */
};

/*
 * Opens all sockets. Any thread; the caller closes with (*net)->ops->close. Errors, each with one
 * line in `error` that names the address and what to do: -TORC_EINUSE, -TORC_EPERM, -TORC_ENODEV
 * (the address is not this machine's), -TORC_ENOMEM, -TORC_EINVAL, -TORC_EIO.
 */
int torc_socket_open(const struct torc_socket_config *config, struct torc_net **net, char *error,
    size_t error_bytes);

/* The most that a port which `gathers` allocates. The kernel's buffers are not counted. */
uint64_t torc_socket_memory_bytes(uint32_t queues, uint32_t packet_bytes);

/* The UDP port of port number `number`, as bound. Any thread. */
uint16_t torc_socket_port(const struct torc_net *net, unsigned number);

/*
 * How many packets of full size the kernel keeps for one socket before it drops: what peers may
 * have in flight to one worker. Any thread.
 */
uint32_t torc_socket_receive_packets(const struct torc_net *net);

/*
 * The kernel refused to send a packet, as it was longer than the path's MTU (path_mtu.h says what
 * that is): where it was to go. False: it refused none since this was last asked. Call it from the
 * thread of queue 0, whose port this is about.
 */
bool torc_socket_too_long(struct torc_net *net, struct torc_addr *to);

struct socket_send_error {
    int number; /* an errno; 0: the kernel has taken every packet */
    struct torc_addr to;
    uint64_t at_ns;
};

/* Returns why the kernel last refused a packet of queue 0. Call it from that queue's thread. */
struct socket_send_error torc_socket_send_error(const struct torc_net *net);

/* The descriptor of port number `number`, for a caller's own poll. Any thread. */
int torc_socket_descriptor(const struct torc_net *net, unsigned number);
/* Others have closed that descriptor, so `close` must leave its number alone. */
void torc_socket_disown(struct torc_net *net, unsigned number);

#endif
