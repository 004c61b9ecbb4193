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
    uint32_t queues_max; /* that it could receive on */
    bool has_combined;   /* its queues are pairs that receive and send */
    uint32_t program;    /* id of the XDP program that is attached; 0: none */
};

struct xdp_interface {
    struct xdp_link link; /* has the address */
    struct xdp_link card; /* the same, or the parent of a VLAN */
    uint32_t first_queue; /* the card's queues before it are left to the kernel */
    uint32_t channels;    /* the card's queues from first_queue on that receive */
    uint32_t senders;     /* the first so many of them also send */
};

/* Reads interface number `index` through a socket of netlink_open. Returns 0 or an errno. */
int xdp_link_read(int netlink, uint32_t index, struct xdp_link *link);

/* Runs a command of linux/ethtool.h. False if it fails. */
bool xdp_link_ethtool(const struct xdp_link *card, void *command);

/* Writes the commands that the card is known to need before it runs an XDP program. False: none. */
bool xdp_link_remedy(const struct xdp_link *card, char *text, size_t bytes);

/* A format with the card's name twice. The timer, in ns, serves the queues that nobody polls. */
#define XDP_DEFER_COMMAND                                                                          \
    "echo 2 >/sys/class/net/%s/napi_defer_hard_irqs; "                                             \
    "echo 200000 >/sys/class/net/%s/gro_flush_timeout"

/* False if the card needs that command to keep its interrupts off during busy polling. `root` is
 * put before /sys: "" except in tests. */
bool xdp_link_defers_interrupts(const struct xdp_link *card, const char *root);

/* Reads the card that carries an IPv4 address. False if there is none. */
bool xdp_card_of(uint32_t ip, struct xdp_link *card);

/* Returns the number of queues that interface number `index` receives on; 1 if that is unknown. */
uint32_t xdp_interface_queues(uint32_t index);

/*
 * Finds the card for a driver on the address `ip`. Returns 0, or -TORC_ENODEV,
 * -TORC_EINVAL or -TORC_EIO with the cause and the remedy in `error`.
 */
int xdp_interface_find(struct xdp_interface *interface, uint32_t ip, uint32_t first_queue,
    char *error, size_t error_bytes);

#endif
