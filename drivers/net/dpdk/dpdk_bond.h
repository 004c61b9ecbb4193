/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What torc adds to DPDK's bond, which looks only at the carrier of its ports. In every mode, it
 * reports a port that is lost. In mode 1 (active and backup), it also probes all ports with ARP,
 * and makes the one active that ether/bond_monitor.h chooses.
 *
 *   queues        dpdk_bond_probe.c   read the spare ports; the first one sends the probes
 *   EAL's thread  dpdk_bond.c         changes the active port, and moves the MAC addresses
 *   the watcher   dpdk_bond.c         reads the carriers, and reports
 */
#ifndef DPDK_DPDK_BOND_H
#define DPDK_DPDK_BOND_H

#include "drivers/net/dpdk/dpdk_net.h"
#include "drivers/net/ether/bond_monitor.h"

#define DPDK_BOND_TICK_NS 10000000u

_Static_assert(DPDK_MEMBERS_MAX == BOND_PORTS, "the monitor knows each port");

/* Ports are numbered as in the device's text. A set of them has a bit for each. */
struct dpdk_bond {
    struct dpdk_bond_port {
        uint16_t id;                /* DPDK's */
        uint64_t own_mac;           /* from before the bond took it */
        uint64_t refused_mac;       /* the last one that its card did not accept */
        _Atomic uint64_t spare_mac; /* with which it may send; 0: it is active, or has none */
        const char *logged;         /* the fault that the watcher has named last, or NULL */
    } port[BOND_PORTS];
    bool is_probed;
    int (*primary_get)(uint16_t bond);
    int (*primary_set)(uint16_t bond, uint16_t port);
    int (*mac_address_set)(uint16_t bond, struct rte_ether_addr *mac);

    /* Written by the first queue. */
    struct bond_monitor monitor;
    uint64_t round_ns;
    _Atomic uint32_t cut_off;
    _Atomic unsigned wanted; /* the port to activate, + 1; EAL's thread takes it */
    /* Written by EAL's thread. */
    _Atomic unsigned active;
    _Atomic uint64_t failovers;
    bool has_chosen; /* torc has overruled DPDK's choice at some time */
    /* Written by the watcher. */
    _Atomic uint32_t unplugged;
};

/* dpdk_bond.c. These do nothing for a port that is no bond. */

/* After each start of the port, and before each stop. No queue uses the port meanwhile. */
void dpdk_bond_start(struct dpdk_net *net);
void dpdk_bond_stop(struct dpdk_net *net);
/* The watcher: logs each port that is lost or back, and updates net->facts. */
void dpdk_bond_look(struct dpdk_net *net);

/* dpdk_bond_probe.c. A queue's thread calls these, and only for a bond that is probed. */

static inline bool dpdk_bond_is_probed(const struct dpdk_queue *queue)
{
    return queue->net->bond != NULL && queue->net->bond->is_probed;
}

/* Every DPDK_BOND_TICK_NS. */
void dpdk_bond_attend(struct dpdk_queue *queue, uint64_t now_ns);
/* Takes note of a FRAME_ARP_PROBED from the active port. */
void dpdk_bond_answered(
    const struct dpdk_queue *queue, const uint8_t *frame, const struct frame_view *view);

#endif
