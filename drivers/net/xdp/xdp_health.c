/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Finds out where the driver is slower than it could be. Since the kernel carries what the driver
 * misses, nothing else would show it.
 */
#include <sys/socket.h>
#include <unistd.h>

#include "drivers/net/xdp/netlink.h"
#include "drivers/net/xdp/xdp_net.h"
#include "drivers/os.h"
#include "engine/base/counters.h"

#define JUDGED_PACKETS 1000u /* the share of strays is judged over so many */
#define STRAYS_PERCENT 5u

/* False if the kernel has removed the interface, or it has another MAC than the program expects. */
static bool is_attached(const struct xdp_net *net)
{
    struct xdp_link link = {0}, card = {0};
    const int fd = netlink_open();
    if (fd < 0)
        return true;
    int cause = xdp_link_read(fd, net->interface.link.index, &link);
    if (cause == 0)
        cause = xdp_link_read(fd, net->interface.card.index, &card);
    close(fd);
    if (cause != 0)
        return cause != ENODEV;
    return card.program != 0 && memcmp(link.mac, net->interface.link.mac, sizeof link.mac) == 0;
}

/* A card may accept rules and ignore them, lose them, or get more queues. */
static bool has_strays(struct xdp_net *net)
{
    struct xdp_health *health = &net->health;
    const uint64_t strays = xdp_program_strays(&net->program);
    uint64_t packets = strays;
    for (unsigned i = 0; i < net->net.queues; i++)
        packets += COUNT_READ(net->queue[i].stats.rx_packets);
    if (packets >= health->packets + JUDGED_PACKETS) {
        health->has_strays =
            (strays - health->strays) * 100 > (packets - health->packets) * STRAYS_PERCENT;
        health->packets = packets;
        health->strays = strays;
    }
    return health->has_strays;
}

const char *torc_xdp_fault(struct torc_net *base)
{
    struct xdp_net *net = xdp_of(base);
    if (!is_attached(net))
        return "xdp: the interface was removed or has another MAC address, so all packets pass "
               "through the kernel; restart this node";
    if (has_strays(net))
        return "xdp: packets arrive on queues that their worker does not read, and pass through "
               "the kernel; run torc check, and restart this node";
    if (net->program.refusal != 0)
        return "xdp: the card runs no XDP program, so the mode is generic; this node's log has the "
               "remedy, and net.xdp.mode: generic accepts it";
    return NULL;
}

/* The kernel polls a channel by its NAPI id, which a socket learns with its first packet or never.
 */
static bool can_poll(const struct xdp_net *net)
{
    for (uint32_t i = 0; net->polls && i < net->net.queues; i++) {
        for (uint32_t j = 0; j < net->queue[i].sockets; j++) {
            const struct xdp_socket *socket = &net->queue[i].socket[j];
            uint32_t napi = 0;
            socklen_t bytes = sizeof napi;
            if (__atomic_load_n(socket->rx.producer, __ATOMIC_ACQUIRE) != 0 &&
                getsockopt(socket->fd, SOL_SOCKET, SO_INCOMING_NAPI_ID, &napi, &bytes) == 0 &&
                napi == 0)
                return false;
        }
    }
    return net->polls;
}

enum advice { ADVICE_MODE, ADVICE_STEERING, ADVICE_POLLING, ADVICE_INTERRUPTS, ADVICES };

/* Writes the advice, if it applies. */
static void advise(const struct xdp_net *net, enum advice advice, char *text, size_t bytes)
{
    const struct xdp_link *card = &net->interface.card;
    switch (advice) {
    case ADVICE_MODE:
        if (net->program.refusal != 0)
            xdp_program_refusal(&net->program, card, text, bytes);
        else if (net->config.mode == TORC_XDP_AUTO && !net->channel[0].is_zero_copy)
            snprintf(text, bytes, "%s has no zero copy with this kernel and an MTU of %u",
                card->name, card->mtu);
        return;
    case ADVICE_STEERING:
        if (net->steering != XDP_STEERED && card->rx_queues > 1)
            snprintf(text, bytes, "%s %s, so %s", card->name, xdp_steering_text(net->steering),
                net->layout == XDP_DIVIDED ? "workers pass packets on to each other"
                                           : "each worker reads all queues");
        return;
    case ADVICE_POLLING:
        if (net->config.polls && !can_poll(net))
            snprintf(text, bytes,
                "%s has no busy polling with this kernel and mode, so packets wait for its "
                "interrupts; shorten their delay with ethtool -C",
                card->name);
        return;
    case ADVICE_INTERRUPTS:
        if (net->polls && !xdp_link_defers_interrupts(card, ""))
            snprintf(text, bytes,
                "%s raises interrupts although workers poll it; run: " XDP_DEFER_COMMAND,
                card->name, card->name, card->name);
        return;
    case ADVICES:
        return;
    }
}

bool torc_xdp_advice(struct torc_net *base, char *text, size_t bytes)
{
    struct xdp_net *net = xdp_of(base);
    text[0] = 0;
    for (enum advice i = 0; i < ADVICES && text[0] == 0; i++) {
        if ((net->health.advised >> i & 1) == 0)
            advise(net, i, text, bytes);
        net->health.advised |= (uint32_t)(text[0] != 0) << i;
    }
    return text[0] != 0;
}
