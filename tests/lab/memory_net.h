/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A program's own drivers (torc/driver.h) that pass datagrams in memory, by UDP port. One thread
 * uses all of them.
 */
#ifndef LAB_MEMORY_NET_H
#define LAB_MEMORY_NET_H

#include <torc/driver.h>

#define MEMORY_NET_IP      0xc0000201u /* 192.0.2.1, which no machine has */
#define MEMORY_NET_PORT    7400u       /* the first of 8 */
#define MEMORY_NET_PACKETS 256u        /* that a queue holds */

struct memory_net {
    struct torc_net net;
    struct torc_net_ops ops;
    uint16_t port; /* of queue 0 */
    bool has_no_buffers;
    bool joins;      /* packets of one burst to one receiver become one datagram, as on a veth */
    uint64_t joined; /* packets that were appended to another */
};

/* Gives the driver `count` empty queues. */
void memory_net_open(struct memory_net *net, uint16_t port, unsigned count);

#endif
