/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What DPDK's sources and guides say about families of PCI cards. It serves to advise
 * operators and to size memory. For all else, the driver asks the card itself. Without DPDK; any
 * thread.
 */
#ifndef DPDK_DPDK_CARD_H
#define DPDK_DPDK_CARD_H

#include <stdbool.h>

enum dpdk_card_steering {
    DPDK_CARD_UNKNOWN,
    DPDK_CARD_RULES, /* takes flow rules */
    DPDK_CARD_RSS,   /* takes an RSS key, and hashes UDP ports */
    DPDK_CARD_HASH,  /* neither */
};

struct dpdk_card {
    const char *driver; /* DPDK's, as in the name of its package; "*" if the card is not known */
    const char *needs;  /* what else it needs, as the end of a sentence; may be "" */
    enum dpdk_card_steering steering;
    bool is_shared;       /* it keeps its kernel driver */
    bool no_generic_uio;  /* uio_pci_generic cannot drive it */
    bool fills_two_rings; /* for each receive queue */
    unsigned delay_us; /* for which it may hold back a packet that no other follows; 0: not known */
    const char *prompt; /* the device argument that shortens this delay, or NULL */
};

/* Identifies the card at `address` ("0000:03:00.0") by `root`/sys. Never NULL. */
const struct dpdk_card *dpdk_card_find(const char *root, const char *address);

/* True if vfio-pci drives the card in its unsafe mode, in which it only pretends an IOMMU. */
bool dpdk_card_has_mock_iommu(const char *root, const char *address);

/* True if the folder from which DPDK loads its drivers exists, but lacks librte_`name`. */
bool dpdk_card_lacks_library(const char *root, const char *name);

/* True for kernel drivers that share their card with DPDK. */
bool dpdk_card_driver_shares(const char *kernel_driver);

/*
 * True if the card is the virtual function behind a synthetic interface of Hyper-V. Some packets
 * then arrive on that interface only.
 */
bool dpdk_card_is_behind_netvsc(const char *root, const char *address);

#endif
