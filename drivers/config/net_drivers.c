/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/config/net_drivers.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "drivers/config/config_internal.h"
#include "drivers/net/dpdk/dpdk_memory.h"
#include "drivers/net/socket/socket.h"
#include "drivers/net/xdp/xdp.h"

#define MTU_MAX 9000u

static uint64_t socket_bytes(const struct host_config *config)
{
    return torc_socket_memory_bytes(
        (uint32_t)config->queues, config->mtu != 0 ? (uint32_t)config->mtu : MTU_MAX);
}

static uint64_t xdp_bytes(const struct host_config *config)
{
    return socket_bytes(config) + XDP_MEMORY_BYTES(config->queues);
}

/* DPDK gets memory to spare, for further ports of the process. But a card pins all of it, so it
 * must not crowd the store out of a small memory.total. */
static uint32_t least_mib(const struct host_config *config, const struct dpdk_device *device)
{
    const uint64_t quarter = config->total_bytes / 4 >> 20;
    return device->cards > 0 && quarter != 0 && quarter < DPDK_PLAIN_MIB ? (uint32_t)quarter
                                                                         : DPDK_PLAIN_MIB;
}

uint32_t net_driver_dpdk_plain_mib(const struct host_config *config, const char *root)
{
    const unsigned queues = (unsigned)config->queues, mtu = (unsigned)config->mtu;
    const unsigned descriptors = (unsigned)config->dpdk.descriptors;
    struct dpdk_device device;
    (void)dpdk_device_parse(&device, config->dpdk.device); /* check_dpdk reports errors */
    const uint32_t usual = dpdk_device_memory_mib(&device, queues, descriptors, mtu);
    const uint32_t needed =
        device.cards > 0 ? dpdk_memory_plain_mib(root, &device, queues, descriptors, mtu) : 0;
    const uint32_t mappable = dpdk_memory_mappable_mib(root, &device);
    uint32_t mib = usual > needed ? usual : needed;
    mib = mib > least_mib(config, &device) ? mib : least_mib(config, &device);
    return mib < mappable ? mib : mappable;
}

#ifdef TORC_HAVE_DPDK
/* Without hugepages EAL takes its memory at once, and VFIO pins all of that for a card. The
 * pools of net_af_xdp grow within that with the interface's queues. */
static uint64_t dpdk_bytes(const struct host_config *config)
{
    struct dpdk_device device;
    (void)dpdk_device_parse(&device, config->dpdk.device); /* check_dpdk reports errors */
    const uint64_t mib = dpdk_device_memory_mib(&device, (unsigned)config->queues,
        (unsigned)config->dpdk.descriptors, (unsigned)config->mtu);
    if (device.cards > 0 && config->dpdk.hugepages == 0)
        return (uint64_t)net_driver_dpdk_plain_mib(config, "") << 20;
    const bool takes_all = strcmp(device.driver, "net_af_xdp") == 0;
    return (takes_all && mib < DPDK_PLAIN_MIB ? DPDK_PLAIN_MIB : mib) << 20;
}

/* Without a gateway, a node with DPDK reaches only its own subnet. */
static int check_dpdk_routes(const struct host_config *config, const struct config_report *report)
{
    const uint32_t own = config->member[config->self].address.ip;
    const uint32_t mask = UINT32_MAX << (32 - config->dpdk.prefix);
    for (uint32_t i = 0; i < config->members && config->dpdk.gateway == 0; i++) {
        const uint32_t ip = config->member[i].address.ip;
        if (own != 0 && ip != 0 && ((ip ^ own) & mask) != 0)
            return config_wrong(report, "net.dpdk.gateway",
                "missing, but the member %s is outside this node's subnet of %u bits; name the "
                "router, or correct net.dpdk.prefix",
                config->member[i].name, (unsigned)config->dpdk.prefix);
    }
    return 0;
}

static int check_dpdk(const struct host_config *config, const struct config_report *report)
{
    struct dpdk_device device;
    if (config->dpdk.device[0] == 0)
        return config_wrong(report, "net.dpdk.device",
            "missing; the driver dpdk needs the name of a network card, such as 0000:03:00.0 or "
            "net_af_packet0,iface=eth0");
    const char *wrong = dpdk_device_parse(&device, config->dpdk.device);
    if (wrong != NULL)
        return config_wrong(report, "net.dpdk.device", "%s", wrong);
    return check_dpdk_routes(config, report);
}
#endif

static const struct net_driver drivers[] = {
    {.name = "socket",
        .id = NET_DRIVER_SOCKET,
        .receive_packets = 2 * SOCKET_BUFFER_BYTES / SOCKET_TRUESIZE, /* the kernel doubles it */
        .socket_bytes = SOCKET_BUFFER_BYTES,
        .steers = true,
        .bytes = socket_bytes},
    {.name = "xdp",
        .id = NET_DRIVER_XDP,
        .receive_packets = XDP_RX_PACKETS,
        .socket_bytes = SOCKET_BUFFER_BYTES,
        .bytes = xdp_bytes},
#ifdef TORC_HAVE_DPDK
    {.name = "dpdk",
        .id = NET_DRIVER_DPDK,
        .receive_packets = 1024,
        .bytes = dpdk_bytes,
        .check = check_dpdk},
#endif
    {0},
};

uint64_t net_driver_bytes(const struct host_config *config)
{
    return config->driver->bytes(config);
}

const struct net_driver *net_driver_find(const char *name)
{
    const struct net_driver *driver = drivers;
    while (driver->name != NULL && strcasecmp(driver->name, name) != 0)
        driver++;
    return driver->name != NULL ? driver : NULL;
}

void net_driver_names(char *text, size_t bytes)
{
    size_t used = (size_t)snprintf(text, bytes, "%s", drivers->name);
    for (const struct net_driver *i = drivers + 1; i->name != NULL && used < bytes; i++)
        used += (size_t)snprintf(
            text + used, bytes - used, "%s%s", i[1].name == NULL ? " or " : ", ", i->name);
}
