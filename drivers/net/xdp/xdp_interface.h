/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The interface that has an address, and the card under it, as the kernel describes them. Needs no
 * privileges. Any thread that may wait for the kernel.
 */
#ifndef XDP_XDP_INTERFACE_H
#define XDP_XDP_INTERFACE_H

#include <net/if.h>

#include "drivers/net/ether/frame.h"

/* One interface. */
struct xdp_link {
    char name[IF_NAMESIZE];
    char kind[16]; /* "veth", "vlan", "bond", ...; "" for a card */
    uint8_t mac[FRAME_MAC_BYTES];
    bool is_ethernet, is_up;
    uint32_t index, mtu;
    uint32_t parent; /* of an 802.1Q VLAN whose card is in this network namespace; else 0 */
    uint16_t vlan;
    uint32_t rx_queues, tx_queues;
    uint32_t program; /* id of the XDP program that is attached; 0: none */
};

struct xdp_interface {
    struct xdp_link link; /* has the address */
    struct xdp_link card; /* the same, or the parent of a VLAN */
    uint32_t channels;    /* the card's queues from first_queue on that receive */
    uint32_t senders;     /* the first so many of them also send */
};

/* Reads interface number `index` through a socket of netlink_open. Returns 0 or an errno. */
int xdp_link_read(int netlink, uint32_t index, struct xdp_link *link);

/* Returns the number of queues that interface number `index` receives on; 1 if that is unknown. */
uint32_t xdp_interface_queues(uint32_t index);

/*
 * Finds the card for a driver with `queues` queues on the address `ip`. Returns 0, or -TORC_ENODEV,
 * -TORC_EINVAL or -TORC_EIO with the cause and the remedy in `error`.
 */
int xdp_interface_find(struct xdp_interface *interface, uint32_t ip, uint32_t first_queue,
    uint32_t queues, char *error, size_t error_bytes);

#endif
