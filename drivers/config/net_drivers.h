/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The network drivers: what is known of each without opening a port, so that programs that only
 * read a configuration link none. drivers/host/network/provider.c opens them. Any thread.
 */
#ifndef CONFIG_NET_DRIVERS_H
#define CONFIG_NET_DRIVERS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct config_report;
struct host_config;

enum net_driver_id { NET_DRIVER_SOCKET, NET_DRIVER_XDP, NET_DRIVER_DPDK, NET_DRIVERS };

struct net_driver {
    const char *name; /* the value of net.driver */
    enum net_driver_id id;
    uint32_t receive_packets; /* that a queue is expected to hold */
    uint32_t socket_bytes;    /* of each socket's buffers; 0: it bypasses the kernel's IP stack */
    bool steers; /* with a queue per worker, each packet arrives at its worker on any card */
    uint64_t (*bytes)(const struct host_config *config); /* see net_driver_bytes */
    /* Checks the driver's own keys, as config_check does; may be NULL. */
    int (*check)(const struct host_config *config, const struct config_report *report);
};

/* True if workers may have to pass packets on to each other. */
static inline bool net_driver_needs_mailboxes(
    const struct net_driver *driver, unsigned queues, unsigned workers)
{
    return queues < workers || (queues > 1 && !driver->steers);
}

/* Returns the most memory that the configured driver takes beside the node's block, on any card. */
uint64_t net_driver_bytes(const struct host_config *config);

/* Returns the MiB that DPDK is to take at its start if it has no hugepages. `root` is put before
 * /sys. */
uint32_t net_driver_dpdk_plain_mib(const struct host_config *config, const char *root);

/* NULL if this build has no such driver. */
const struct net_driver *net_driver_find(const char *name);
/* Writes the names that this build has, such as "socket, xdp or dpdk". */
void net_driver_names(char *text, size_t bytes);

#endif
