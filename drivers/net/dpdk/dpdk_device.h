/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Device texts, "NAME[,KEY=VALUE...]", and EAL's arguments: pure functions, without DPDK.
 *
 *   0000:03:00.0,KEY=VALUE                      a card
 *   net_af_packet0,iface=eth0                   a virtual device
 *   net_bonding0,mode=4,slave=CARD,slave=CARD   a bond; from DPDK 23.11 on, member=CARD
 *   UUID,KEY=VALUE,vf=CARD,KEY=VALUE            netvsc, with its virtual function; vf is torc's key
 */
#ifndef DPDK_DPDK_DEVICE_H
#define DPDK_DPDK_DEVICE_H

#include "drivers/net/dpdk/dpdk_eal.h"

#define DPDK_DEVICE_BYTES 256u
#define DPDK_CARD_BYTES   20u
#define DPDK_MEMBERS_MAX  8u
#define DPDK_PLAIN_MIB    512u /* what EAL usually gets without hugepages */
#define DPDK_ARGS_MAX     64u
#define DPDK_ARGS_BYTES   4096u

struct dpdk_device {
    char text[DPDK_DEVICE_BYTES]; /* with what we add to it */
    char name[64];                /* as DPDK calls the port */
    char driver[64];              /* "net_af_packet" of "net_af_packet0"; "" for a bus address */
    char iface[64];               /* the interface that must be there already, or "" */
    uint32_t receive_packets;     /* what the text says about a queue's length; 0: nothing */
    bool is_bond, uses_lacp, is_netvsc;
    bool has_spare_ports; /* a bond in mode 1 with several members */
    unsigned members, cards;
    char member[DPDK_MEMBERS_MAX][64];            /* of a bond, as they are written */
    char card[DPDK_MEMBERS_MAX][DPDK_CARD_BYTES]; /* all PCI addresses, as in /sys */
    char function[DPDK_DEVICE_BYTES];             /* netvsc: what follows vf=; `text` lacks it */
};

/*
 * Takes a text apart. A ring of af_packet that is not given a length gets one of 1024 frames. NULL,
 * or what is wrong.
 */
const char *dpdk_device_parse(struct dpdk_device *device, const char *text);

/* The value of KEY= in "NAME,KEY=VALUE,...", cut to `bytes`; false if there is none. */
bool dpdk_device_value(const char *text, const char *key, char *value, size_t bytes);

/* Writes a PCI address such as "3:00.0" as /sys has it. False if `name` is none. */
bool dpdk_device_card(char card[DPDK_CARD_BYTES], const char *name);

/* How many receive rings each queue has. */
static inline unsigned dpdk_device_rings(const struct dpdk_device *device)
{
    return device->members > 0 ? device->members : 1;
}

/* Returns the MiB that DPDK needs at most for this device, with its own. `mtu` may be 0. */
uint32_t dpdk_device_memory_mib(
    const struct dpdk_device *device, unsigned queues, unsigned descriptors, unsigned mtu);

struct dpdk_eal_args {
    int count;
    char *value[DPDK_ARGS_MAX + 1]; /* into text */
    size_t used;
    char text[DPDK_ARGS_BYTES];
};

/*
 * EAL's arguments. `cpus` is the list of processors that threads may run on ("0-3,6"), `pid` makes
 * names unique. NULL, or what is wrong.
 */
const char *dpdk_eal_args_make(struct dpdk_eal_args *args,
    const struct torc_dpdk_eal_config *config, const char *cpus, unsigned pid);

#endif
