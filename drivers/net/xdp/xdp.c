/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/net/xdp/xdp.h"

#include <linux/bpf.h>
#include <linux/if_xdp.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <torc/error.h>

#include "drivers/net/socket/socket.h"
#include "drivers/net/xdp/xdp_net.h"
#include "drivers/os.h"
#include "engine/base/counters.h"

#define PACKET_BYTES     1472u
#define FRAME_SMALL      2048u /* the sizes that the kernel allows */
#define FRAME_LARGE      4096u
#define FRAME_NOT_IP     (XDP_PACKET_HEADROOM + FRAME_ETH_BYTES + 2 * FRAME_VLAN_BYTES + 4)
#define CARD_FRAMES      1024u /* of a channel, that no socket can hold */
#define RX_PACKETS_MIN   256u
#define RX_MEMORY_BYTES  (512u << 20) /* beyond it, sockets hold fewer packets */
#define FREE_PORTS_FROM  49152u
#define FREE_PORTS_DRAWS 32u

/* ---- state and counters ---- */

static enum torc_link_state xdp_link(struct torc_net *base)
{
    struct torc_net *kernel = xdp_of(base)->kernel;
    return kernel->ops->link(kernel);
}

static void xdp_stats(struct torc_net *base, struct torc_net_stats *stats)
{
    const struct xdp_net *net = xdp_of(base);
    net->kernel->ops->stats(net->kernel, stats);
    for (unsigned i = 0; i < base->queues; i++) {
        const struct xdp_queue *queue = &net->queue[i];
        stats->rx_packets += COUNT_READ(queue->stats.rx_packets);
        stats->rx_bytes += COUNT_READ(queue->stats.rx_bytes);
        stats->rx_malformed += COUNT_READ(queue->stats.rx_malformed);
        stats->rx_bad_checksum += COUNT_READ(queue->stats.rx_bad_checksum);
        stats->tx_packets += COUNT_READ(queue->stats.tx_packets);
        stats->tx_bytes += COUNT_READ(queue->stats.tx_bytes);
        stats->tx_dropped += COUNT_READ(queue->stats.tx_dropped);
        for (uint32_t j = 0; j < net->interface.channels; j++) {
            struct xdp_statistics lost = {0};
            socklen_t bytes = sizeof lost;
            (void)getsockopt(queue->socket[j].fd, SOL_XDP, XDP_STATISTICS, &lost, &bytes);
            stats->rx_missed += lost.rx_dropped + lost.rx_ring_full;
            stats->tx_dropped += lost.tx_invalid_descs;
        }
    }
}

uint32_t torc_xdp_receive_packets(const struct torc_net *net)
{
    return ((const struct xdp_net *)net)->rx_packets;
}

struct torc_xdp_kernel torc_xdp_kernel_packets(const struct torc_net *net)
{
    const struct xdp_queue *queue = ((const struct xdp_net *)net)->queue;
    struct torc_xdp_kernel all = {0};
    for (unsigned i = 0; i < net->queues; i++) {
        all.received += COUNT_READ(queue[i].by_kernel.received);
        all.sent += COUNT_READ(queue[i].by_kernel.sent);
    }
    return all;
}

uint16_t torc_xdp_port(const struct torc_net *net)
{
    return ((const struct xdp_net *)net)->self.base_port;
}

void torc_xdp_describe(const struct torc_net *base, char *text, size_t bytes)
{
    const struct xdp_net *net = (const struct xdp_net *)base;
    const uint32_t channels = net->interface.channels;
    uint32_t zero_copy = 0;
    char vlan[16] = "";
    for (uint32_t i = 0; i < channels; i++)
        zero_copy += net->channel[i].is_zero_copy;
    if (net->self.vlan != 0)
        snprintf(vlan, sizeof vlan, ", VLAN %u", net->self.vlan);
    snprintf(text, bytes, "queues %u to %u of %s%s, mode %s, payloads of up to %u bytes",
        net->first_queue, net->first_queue + channels - 1, net->interface.card.name, vlan,
        net->program.is_generic ? "generic"
        : zero_copy == channels ? "zero_copy"
                                : "copy",
        base->packet_bytes);
}

int torc_xdp_descriptor(struct torc_net *net, unsigned number)
{
    struct xdp_queue *queue = &xdp_of(net)->queue[number];
    if (queue->epoll >= 0)
        return queue->epoll;
    const int epoll = epoll_create1(EPOLL_CLOEXEC);
    for (uint32_t i = 0; epoll >= 0 && i < queue->polls; i++) {
        struct epoll_event event = {.events = EPOLLIN};
        if (epoll_ctl(epoll, EPOLL_CTL_ADD, queue->poll[i].fd, &event) != 0) {
            close(epoll);
            return -1;
        }
    }
    queue->epoll = epoll;
    return epoll;
}

uint32_t torc_xdp_too_long(struct torc_net *net, unsigned number, struct torc_addr *to)
{
    struct xdp_queue *queue = &xdp_of(net)->queue[number];
    const uint32_t mtu = queue->too_long_mtu;
    *to = queue->too_long_to;
    queue->too_long_mtu = 0;
    return mtu;
}

/* ---- closing ---- */

static void xdp_close(struct torc_net *base)
{
    struct xdp_net *net = xdp_of(base);
    xdp_resolver_stop(&net->resolver);
    xdp_program_detach(&net->program);
    for (uint32_t i = 0; i < net->interface.channels; i++) {
        xdp_channel_close(net, i);
        pthread_mutex_destroy(&net->channel[i].lock);
    }
    for (unsigned i = 0; i < base->queues; i++)
        if (net->queue[i].epoll >= 0)
            close(net->queue[i].epoll);
    if (net->kernel != NULL)
        net->kernel->ops->close(net->kernel);
    free(net);
}

static const struct torc_net_ops xdp_ops = {
    .name = "xdp",
    .receive = xdp_receive,
    .release = xdp_release,
    .buffers = xdp_buffers,
    .send = xdp_send,
    .wait = xdp_wait,
    .link = xdp_link,
    .stats = xdp_stats,
    .close = xdp_close,
};

/* ---- opening ---- */

static size_t aligned(size_t bytes)
{
    return (bytes + 63u) & ~(size_t)63u;
}

/* All memory of the driver but the frames, in one piece; NULL if there is none. */
static struct xdp_net *allocate(
    const struct xdp_interface *interface, uint32_t ports, uint32_t queues)
{
    const uint32_t channels = interface->channels;
    const size_t sockets_bytes = aligned(channels * sizeof(struct xdp_socket));
    const size_t polls_bytes = aligned((ports + channels + 1) * sizeof(struct pollfd));
    const size_t bytes = aligned(sizeof(struct xdp_net)) + channels * sizeof(struct xdp_channel) +
                         queues * (sizeof(struct xdp_queue) + sockets_bytes + polls_bytes);
    uint8_t *memory = aligned_alloc(64, bytes);
    if (memory == NULL)
        return NULL;
    struct xdp_net *net = memset(memory, 0, bytes);
    net->net = (struct torc_net){.ops = &xdp_ops, .queues = queues, .steers = queues == ports};
    net->interface = *interface;
    net->program.map = net->program.link = -1;
    net->channel = (void *)(memory + aligned(sizeof *net));
    net->queue = (void *)(net->channel + channels);
    memory = (void *)(net->queue + queues);
    for (uint32_t i = 0; i < channels; i++)
        pthread_mutex_init(&net->channel[i].lock, NULL);
    for (uint32_t i = 0; i < queues; i++, memory += sockets_bytes + polls_bytes) {
        net->queue[i].socket = (void *)memory;
        net->queue[i].poll = (void *)(memory + sockets_bytes);
        net->queue[i].epoll = -1;
        for (uint32_t j = 0; j < channels; j++)
            net->queue[i].socket[j].fd = -1;
    }
    return net;
}

/* A channel has more frames than its sockets can hold. Else a stalled worker would keep them all,
 * and with zero copy the card could receive nothing for the kernel either. */
static void choose_sizes(struct xdp_net *net)
{
    const size_t sockets = (size_t)net->interface.channels * net->net.queues;
    net->frame_bytes =
        net->interface.card.mtu <= FRAME_SMALL - FRAME_NOT_IP ? FRAME_SMALL : FRAME_LARGE;
    net->rx_packets = XDP_RX_PACKETS;
    while (net->rx_packets > RX_PACKETS_MIN &&
           sockets * net->rx_packets * net->frame_bytes > RX_MEMORY_BYTES)
        net->rx_packets /= 2;
    net->rx_frames = net->net.queues * net->rx_packets + CARD_FRAMES;
}

static int open_kernel(
    struct xdp_net *net, const struct torc_xdp_config *config, char *error, size_t error_bytes)
{
    struct torc_socket_config sockets = {.address = config->address,
        .ports = config->ports,
        .queues = net->net.queues,
        .packet_bytes = net->net.packet_bytes,
        .gathers = config->gathers};
    if (config->address.port != 0 || config->ports == 1)
        return torc_socket_open(&sockets, &net->kernel, error, error_bytes);
    int result = -TORC_EINUSE;
    for (unsigned i = 0; i < FREE_PORTS_DRAWS && result == -TORC_EINUSE; i++) {
        uint32_t drawn = i * config->ports;
        (void)os_random(&drawn, sizeof drawn);
        sockets.address.port =
            (uint16_t)(FREE_PORTS_FROM + drawn % (UINT16_MAX - FREE_PORTS_FROM - config->ports));
        result = torc_socket_open(&sockets, &net->kernel, error, error_bytes);
    }
    return result;
}

/* Sets who we are on the card. */
static int address(
    struct xdp_net *net, const struct torc_xdp_config *config, char *error, size_t error_bytes)
{
    struct frame_addressing addressing = {.ip = config->address.ip,
        .prefix = 1, /* not used: the kernel has the routes */
        .base_port = torc_socket_port(net->kernel, 0),
        .ports = (uint16_t)config->ports};
    memcpy(addressing.mac, net->interface.link.mac, sizeof addressing.mac);
    const char *wrong = frame_self_init(&net->untagged, &addressing);
    addressing.vlan = net->interface.link.vlan;
    if (wrong == NULL)
        wrong = frame_self_init(&net->self, &addressing);
    return wrong != NULL ? FAIL_WITH(-TORC_EINVAL, error, error_bytes, "xdp: %s", wrong) : 0;
}

static int start_queues(struct xdp_net *net, char *error, size_t error_bytes)
{
    struct xdp_resolver *resolver = &net->resolver;
    *resolver = (struct xdp_resolver){
        .link = net->interface.link, .ip = net->self.ip, .queues = net->net.queues};
    for (unsigned i = 0; i < net->net.queues; i++) {
        struct xdp_queue *queue = &net->queue[i];
        for (unsigned port = i; port < net->self.ports; port += net->net.queues)
            queue->poll[queue->polls++].fd = torc_socket_descriptor(net->kernel, port);
        for (uint32_t j = 0; j < net->interface.channels; j++)
            queue->poll[queue->polls++].fd = queue->socket[j].fd;
        for (uint32_t j = 0; j <= queue->polls; j++)
            queue->poll[j].events = POLLIN;
        queue->hops.self = &net->self;
        queue->hops.port = (uint16_t)(net->self.base_port + i);
        resolver->hops[i] = &queue->hops;
    }
    const int cause = xdp_resolver_start(resolver);
    if (cause != 0)
        return FAIL_WITH(-TORC_ENOMEM, error, error_bytes,
            "xdp: the thread that finds next hops cannot be started: %s", strerror(cause));
    return 0;
}

static void limit_packets(struct xdp_net *net, uint32_t ip_bytes)
{
    if (net->net.packet_bytes + FRAME_IP_UDP_BYTES > ip_bytes)
        net->net.packet_bytes = ip_bytes - FRAME_IP_UDP_BYTES;
}

static int start(
    struct xdp_net *net, const struct torc_xdp_config *config, char *error, size_t error_bytes)
{
    choose_sizes(net);
    const struct xdp_filter filter = {.interface = &net->interface,
        .self = &net->self,
        .first_queue = config->first_queue,
        .queues = net->net.queues,
        .ip_bytes = net->frame_bytes - FRAME_NOT_IP};
    net->first_queue = config->first_queue;
    net->net.packet_bytes = config->packet_bytes != 0 ? config->packet_bytes : PACKET_BYTES;
    limit_packets(net, net->interface.link.mtu);
    int result = open_kernel(net, config, error, error_bytes);
    if (result == 0)
        result = address(net, config, error, error_bytes);
    if (result == 0)
        result = xdp_program_attach(&net->program, &filter, config->mode, error, error_bytes);
    if (result == 0)
        limit_packets(net, net->program.ip_bytes);
    for (uint32_t i = 0; i < net->interface.channels && result == 0; i++)
        result = xdp_channel_open(net, i, config->mode, error, error_bytes);
    return result == 0 ? start_queues(net, error, error_bytes) : result;
}

int torc_xdp_open(
    const struct torc_xdp_config *config, struct torc_net **out, char *error, size_t error_bytes)
{
    const uint32_t queues = config->queues != 0 ? config->queues : config->ports;
    struct xdp_interface interface;
    *out = NULL;
    if (config->ports == 0 || config->ports > TORC_WORKERS_MAX || queues > config->ports)
        return FAIL_WITH(-TORC_EINVAL, error, error_bytes,
            "xdp: %u ports and %u queues; 1 to %u ports, and no more queues than ports, are "
            "possible",
            config->ports, queues, TORC_WORKERS_MAX);
    int result = xdp_interface_find(
        &interface, config->address.ip, config->first_queue, queues, error, error_bytes);
    if (result != 0)
        return result;
    struct xdp_net *net = allocate(&interface, config->ports, queues);
    if (net == NULL)
        return FAIL_WITH(-TORC_ENOMEM, error, error_bytes, "xdp: no memory for %u queues", queues);
    result = start(net, config, error, error_bytes);
    if (result != 0)
        xdp_close(&net->net);
    else
        *out = &net->net;
    return result;
}
