/* SPDX-License-Identifier: BSD-3-Clause */
#include <arpa/inet.h>
#include <net/if.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "drivers/net/dpdk/dpdk_bond.h"
#include "drivers/net/dpdk/dpdk_net.h"

#define LINK_TOO_BIG_NS    10000000000ull /* how long a router's word is shown */
#define LINK_GATEWAY_LOOKS 6u             /* until a silent gateway is logged */

/*
 * Ports that sit on a kernel interface know its state at their start and never again: the kernel
 * is asked. False if there is none or it has gone.
 */
static bool link_kernel(const struct dpdk_net *net, bool *up, uint32_t *mtu)
{
    struct ifreq request;
    bool known = false;
    if (net->info.if_index == 0)
        return false;
    memset(&request, 0, sizeof request);
    if (!if_indextoname(net->info.if_index, request.ifr_name)) {
        *up = false;
        return true;
    }
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return false;
    if (ioctl(fd, SIOCGIFFLAGS, &request) == 0) {
        *up = request.ifr_flags & IFF_RUNNING;
        known = true;
    }
    if (ioctl(fd, SIOCGIFMTU, &request) == 0)
        *mtu = (uint32_t)request.ifr_mtu;
    close(fd);
    return known;
}

uint32_t dpdk_kernel_mtu(const struct dpdk_net *net)
{
    bool up;
    uint32_t mtu = 0;
    link_kernel(net, &up, &mtu);
    return mtu;
}

static uint64_t link_now_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
    return (uint64_t)now.tv_sec * 1000000000ull + (uint64_t)now.tv_nsec;
}

/* Has a router said lately that its MTU is too small for a cluster? */
static bool link_too_big(struct dpdk_net *net)
{
    uint64_t seen = 0;
    uint64_t now_ns = link_now_ns();
    for (unsigned i = 0; i < net->net.queues; i++)
        seen += __atomic_load_n(&net->queue[i]->counters.too_big, __ATOMIC_RELAXED);
    if (seen != net->too_big_seen) {
        net->too_big_seen = seen;
        net->too_big_ns = now_ns;
    }
    return seen && now_ns - net->too_big_ns < LINK_TOO_BIG_NS;
}

void dpdk_link_announce(struct dpdk_net *net)
{
    __atomic_store_n(&net->queue[0]->announce_now, true, __ATOMIC_RELAXED);
    __atomic_store_n(&net->queue[0]->called, true, __ATOMIC_RELEASE);
}

/* A bond with LACP reports a link as soon as a member has one, but accepts no packet until the
 * switch has agreed. An announcement tests it again. */
static bool link_is_mute(struct dpdk_net *net)
{
    uint64_t sent = 0, refused = 0;
    for (unsigned i = 0; i < net->net.queues; i++) {
        const struct torc_net_stats *stats = &net->queue[i]->counters.stats;
        sent += __atomic_load_n(&stats->tx_packets, __ATOMIC_RELAXED) +
                __atomic_load_n(&stats->arp_requests, __ATOMIC_RELAXED);
        refused += __atomic_load_n(&stats->tx_dropped, __ATOMIC_RELAXED);
    }
    const bool was_mute = net->is_mute;
    net->is_mute = sent == net->sent_seen && (was_mute || refused != net->refused_seen);
    net->sent_seen = sent;
    net->refused_seen = refused;
    if (net->is_mute && !was_mute)
        DPDK_SAY("%s: the bond sends nothing yet: the switch must use LACP on its ports",
            net->device.name);
    if (net->is_mute)
        dpdk_link_announce(net);
    return net->is_mute;
}

/* Nobody knows at start where clients are. So a route that they lack is named when it is missed. */
static void link_log_routes(struct dpdk_net *net)
{
    char text[INET_ADDRSTRLEN];
    uint32_t unrouted = 0;
    bool is_silent = false;
    for (unsigned i = 0; i < net->net.queues; i++) {
        struct dpdk_counters *counters = &net->queue[i]->counters;
        const uint32_t ip = __atomic_exchange_n(&counters->unrouted, 0, __ATOMIC_RELAXED);
        unrouted = ip != 0 ? ip : unrouted;
        is_silent |= __atomic_load_n(&counters->gateway_silent, __ATOMIC_RELAXED);
    }
    if (unrouted != 0 && unrouted != net->unrouted_logged && net->config.gateway == 0) {
        net->unrouted_logged = unrouted;
        DPDK_SAY("%s: there is no route to %s: set net.dpdk.gateway, or correct net.dpdk.prefix",
            net->device.name,
            inet_ntop(AF_INET, &(struct in_addr){htonl(unrouted)}, text, sizeof text));
    }
    net->gateway_silent = is_silent ? net->gateway_silent + 1 : 0;
    if (net->gateway_silent == LINK_GATEWAY_LOOKS)
        DPDK_SAY("%s: the gateway %s does not answer ARP: check net.dpdk.gateway and net.dpdk.vlan",
            net->device.name,
            inet_ntop(AF_INET, &(struct in_addr){htonl(net->config.gateway)}, text, sizeof text));
}

enum torc_link_state dpdk_link(struct torc_net *base)
{
    struct dpdk_net *net = (struct dpdk_net *)base;
    struct rte_eth_link link = {0};
    uint16_t port_mtu = 0;
    const enum torc_link_state state = dpdk_events_handle(net);
    if (state != TORC_LINK_UP) {
        net->was_up = false;
        return state;
    }
    dpdk_bond_look(net);
    rte_eth_dev_get_mtu(net->port, &port_mtu);
    bool up = rte_eth_link_get_nowait(net->port, &link) == 0 && link.link_status == RTE_ETH_LINK_UP;
    uint32_t mtu = port_mtu;
    link_kernel(net, &up, &mtu);
    up = up && !(net->device.uses_lacp && link_is_mute(net));
    if (up && !net->was_up) /* others may have forgotten us, or a switch may */
        dpdk_link_announce(net);
    net->was_up = up;
    /* Virtual devices make a speed up. */
    const bool has_speed =
        up && net->device.cards > 0 && link.link_speed != RTE_ETH_SPEED_NUM_UNKNOWN;
    net->speed_mbps = has_speed ? link.link_speed : 0;
    if (!up)
        return TORC_LINK_DOWN;
    link_log_routes(net);
    if (mtu < FRAME_MTU_MIN || link_too_big(net))
        return TORC_LINK_MTU_SMALL;
    return TORC_LINK_UP;
}

/* All counters are words; one queue's are added to the sum. */
static void stats_add(struct torc_net_stats *sum, const struct torc_net_stats *stats)
{
    uint64_t *to = (uint64_t *)sum;
    const uint64_t *from = (const uint64_t *)stats;
    for (size_t i = 0; i < sizeof *sum / sizeof *to; i++)
        to[i] += __atomic_load_n(&from[i], __ATOMIC_RELAXED);
}

void dpdk_stats(struct torc_net *base, struct torc_net_stats *stats)
{
    struct dpdk_net *net = (struct dpdk_net *)base;
    struct rte_eth_stats port;
    memset(stats, 0, sizeof *stats);
    for (unsigned i = 0; i < base->queues; i++) {
        stats_add(stats, &net->queue[i]->counters.stats);
        if (net->queue[i]->ring.map != NULL)
            net->missed.sum += packet_ring_drops(&net->queue[i]->ring);
    }
    if (net->queue[0]->ring.map == NULL && dpdk_events_port_answers(net) &&
        rte_eth_stats_get(net->port, &port) == 0)
        dpdk_total_update(&net->missed, port.imissed + port.rx_nombuf);
    stats->rx_missed = net->missed.sum + dpdk_af_xdp_missed(net);
}
