/* SPDX-License-Identifier: BSD-3-Clause
 *
 * AF_XDP as a driver, on an interface that the kernel keeps. A BPF program takes UDP packets for
 * the driver's address and ports from the card, and leaves all others to the kernel.
 *
 *   flow rule --> card queue --program--> AF_XDP socket ---------> queue
 *                                \------> kernel --> UDP socket --/
 *
 * The driver lies over the socket driver. Its sockets reserve the ports, and carry whatever the
 * short way cannot: packets of other interfaces, and those whose next hop is not known yet.
 *
 *   xdp.c            opens and closes
 *   xdp_interface.c  which card carries an address
 *   xdp_rules.c      the card's flow rules
 *   xdp_program.c    the BPF program
 *   xdp_channel.c    memory, rings and sockets of one queue of the card
 *   xdp_queue.c      receives, sends and waits
 *   xdp_hops.c       next hops, which a thread asks the kernel for
 *   xdp_health.c     faults and advice for the operator
 */
#ifndef XDP_XDP_H
#define XDP_XDP_H

#include <torc/driver.h>

#define XDP_RX_PACKETS 1024u /* that one AF_XDP socket holds, unless there are very many */

/* The most frames that a node's driver locks: enough for a channel per queue, and a reserve for the
 * other channels of a card without flow rules. */
#define XDP_FRAMES_BYTES(queues) ((64 + UINT64_C(13) * (queues)) << 20)
/* The same with its rings and tables, but without the socket driver. */
#define XDP_MEMORY_BYTES(queues) (XDP_FRAMES_BYTES(queues) + ((UINT64_C(4) + (queues)) << 20))

enum torc_xdp_mode {
    TORC_XDP_AUTO,      /* the first of the following that the card has */
    TORC_XDP_ZERO_COPY, /* the card reads and writes the driver's memory */
    TORC_XDP_COPY,      /* the card's kernel driver runs the program, and copies packets */
    TORC_XDP_GENERIC,   /* the kernel's network stack does that, for any card */
};

struct torc_xdp_config {
    struct torc_addr address; /* of an interface; with port 0, any free ports in a row */
    uint32_t ports;           /* UDP ports address.port + 0..ports-1 */
    uint32_t queues;          /* 1..ports; 0: as many as ports */
    uint32_t packet_bytes;    /* largest UDP payload, wanted; 0: 1472. The card may carry less */
    uint32_t first_queue;     /* the card's queues before this one are left to the kernel */
    enum torc_xdp_mode mode;
    bool is_node; /* the caller passes packets between queues, unless the driver `steers` */
    bool polls;   /* the queues never wait, and run the card's kernel driver themselves */
};

/*
 * Attaches the program, and starts one thread. The program is detached by (*net)->ops->close, or by
 * the kernel when the process ends. Any thread. Errors, each with one line in `error` that names
 * the cause and the remedy: -TORC_EINUSE, -TORC_EPERM, -TORC_ENODEV, -TORC_ENOMEM, -TORC_EINVAL,
 * -TORC_EIO.
 */
int torc_xdp_open(
    const struct torc_xdp_config *config, struct torc_net **net, char *error, size_t error_bytes);

/* Chooses the sizes as torc_xdp_open would, with its errors, but changes nothing. `queues` is not
 * 0. */
int torc_xdp_plan(
    const struct torc_xdp_config *config, uint64_t *locked_bytes, char *error, size_t error_bytes);

/* Packets that a queue holds before the port drops. Any thread. */
uint32_t torc_xdp_receive_packets(const struct torc_net *net);

/* Returns the UDP port to which a packet of the queue's last receive was sent, provided that this
 * is the port of some queue. The queue's thread. */
uint16_t torc_xdp_udp_port(struct torc_net *base, unsigned number, const struct torc_rx *rx);

/* Packets that took the way through the kernel. */
struct torc_xdp_kernel {
    uint64_t received, sent;
};

/* Any thread; makes no system call. */
struct torc_xdp_kernel torc_xdp_kernel_packets(const struct torc_net *net);

/* Writes the card, its queues and the mode in use, as a line for people. Any thread. */
void torc_xdp_describe(const struct torc_net *net, char *text, size_t bytes);

/* Returns a constant line that says why packets do not bypass the kernel; NULL if they do. The
 * thread that calls link. */
const char *torc_xdp_fault(struct torc_net *net);

/* Writes a line for the log on what makes the driver slower, each one once. False if there is no
 * new one. The same thread. */
bool torc_xdp_advice(struct torc_net *net, char *text, size_t bytes);

/* A descriptor that is readable while the queue has packets; -1 with `polls`. The driver owns it.
 * Any thread. */
int torc_xdp_descriptor(struct torc_net *net, unsigned queue);

/*
 * If the queue has dropped a packet that was longer than its path allows since the last call:
 * returns the path's MTU, and sets *to. Otherwise 0. The queue's thread.
 */
uint32_t torc_xdp_too_long(struct torc_net *net, unsigned queue, struct torc_addr *to);

#endif
