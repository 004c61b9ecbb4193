/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/net/xdp/xdp_interface.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <linux/ethtool.h>
#include <linux/sockios.h>
#include <net/if_arp.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <torc/error.h>

#include "drivers/net/xdp/netlink.h"
#include "drivers/os.h"

#define ENA_MTU_MAX 3498u /* with an XDP program */

static void copy_text(char *text, size_t bytes, struct netlink_part part)
{
    snprintf(
        text, bytes, "%.*s", (int)part.bytes, part.data != NULL ? (const char *)part.data : "");
}

int xdp_link_read(int netlink, uint32_t index, struct xdp_link *link)
{
    struct netlink_message message;
    struct ifinfomsg header = {.ifi_index = (int)index};
    netlink_begin(&message, RTM_GETLINK, &header, sizeof header);
    netlink_add(&message, IFLA_EXT_MASK, RTEXT_FILTER_SKIP_STATS);
    const int cause = netlink_ask(netlink, &message);
    if (cause != 0)
        return cause;
    memcpy(&header, message.body, sizeof header);
    const struct netlink_part all = netlink_attributes(&message, sizeof header);
    const struct netlink_part mac = netlink_find(all, IFLA_ADDRESS);
    const struct netlink_part info = netlink_find(all, IFLA_LINKINFO);
    const struct netlink_part data = netlink_find(info, IFLA_INFO_DATA);
    *link = (struct xdp_link){.index = index,
        .is_ethernet = header.ifi_type == ARPHRD_ETHER && mac.bytes == FRAME_MAC_BYTES,
        .is_up = (header.ifi_flags & IFF_UP) != 0,
        .mtu = netlink_number(all, IFLA_MTU),
        .rx_queues = netlink_number(all, IFLA_NUM_RX_QUEUES),
        .tx_queues = netlink_number(all, IFLA_NUM_TX_QUEUES),
        .program = netlink_number(netlink_find(all, IFLA_XDP), IFLA_XDP_PROG_ID)};
    copy_text(link->name, sizeof link->name, netlink_find(all, IFLA_IFNAME));
    copy_text(link->kind, sizeof link->kind, netlink_find(info, IFLA_INFO_KIND));
    if (link->is_ethernet)
        memcpy(link->mac, mac.data, sizeof link->mac);
    if (strcmp(link->kind, "vlan") == 0 && netlink_find(all, IFLA_LINK_NETNSID).data == NULL &&
        netlink_number(data, IFLA_VLAN_PROTOCOL) == htons(FRAME_TYPE_VLAN)) {
        link->parent = netlink_number(all, IFLA_LINK);
        link->vlan = (uint16_t)netlink_number(data, IFLA_VLAN_ID);
    }
    return 0;
}

/* 0 if no interface has the address. */
static uint32_t index_of(uint32_t ip)
{
    struct ifaddrs *list = NULL;
    uint32_t index = 0;
    if (getifaddrs(&list) != 0)
        return 0;
    for (const struct ifaddrs *i = list; i != NULL && index == 0; i = i->ifa_next) {
        const struct sockaddr_in *in = (const struct sockaddr_in *)(const void *)i->ifa_addr;
        if (in != NULL && in->sin_family == AF_INET && ntohl(in->sin_addr.s_addr) == ip)
            index = if_nametoindex(i->ifa_name);
    }
    freeifaddrs(list);
    return index;
}

bool xdp_link_ethtool(const struct xdp_link *card, void *command)
{
    struct ifreq request = {.ifr_data = command};
    const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return false;
    memcpy(request.ifr_name, card->name, sizeof card->name);
    const bool is_done = ioctl(fd, SIOCETHTOOL, &request) == 0;
    close(fd);
    return is_done;
}

/* The cards of AWS and Google Cloud reserve a send queue for XDP beside each one in use. */
bool xdp_link_remedy(const struct xdp_link *card, char *text, size_t bytes)
{
    struct ethtool_drvinfo info = {.cmd = ETHTOOL_GDRVINFO};
    char queues[64] = "", mtu[64] = "";
    (void)xdp_link_ethtool(card, &info);
    const bool is_ena = strcmp(info.driver, "ena") == 0;
    const uint32_t half = card->queues_max / 2;
    if ((is_ena || strcmp(info.driver, "gve") == 0) && half > 0 && card->rx_queues > half) {
        if (card->has_combined)
            snprintf(queues, sizeof queues, "ethtool -L %s combined %u", card->name, half);
        else
            snprintf(queues, sizeof queues, "ethtool -L %s rx %u tx %u", card->name, half, half);
    }
    if (is_ena && card->mtu > ENA_MTU_MAX)
        snprintf(mtu, sizeof mtu, "ip link set dev %s mtu %u", card->name, ENA_MTU_MAX);
    return snprintf(text, bytes, "%s%s%s", queues, *queues != 0 && *mtu != 0 ? "; " : "", mtu) > 0;
}

static bool setting_is_zero(const struct xdp_link *card, const char *root, const char *name)
{
    char path[512];
    snprintf(path, sizeof path, "%s/sys/class/net/%s/%s", root, card->name, name);
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return false;
    const bool is_zero = fgetc(file) == '0';
    fclose(file);
    return is_zero;
}

bool xdp_link_defers_interrupts(const struct xdp_link *card, const char *root)
{
    return !setting_is_zero(card, root, "napi_defer_hard_irqs") &&
           !setting_is_zero(card, root, "gro_flush_timeout");
}

/* Netlink tells how many queues a card could have, and ethtool how many it uses. */
static void read_queues(struct xdp_link *card)
{
    struct ethtool_channels channels = {.cmd = ETHTOOL_GCHANNELS};
    if (!xdp_link_ethtool(card, &channels) || channels.combined_count + channels.rx_count == 0)
        return;
    card->has_combined = channels.combined_count != 0;
    card->queues_max = card->has_combined ? channels.max_combined : channels.max_rx;
    card->rx_queues = channels.combined_count + channels.rx_count;
    card->tx_queues = channels.combined_count + channels.tx_count;
}

static int read_links(struct xdp_interface *interface, uint32_t index)
{
    const int fd = netlink_open();
    if (fd < 0)
        return errno;
    int cause = xdp_link_read(fd, index, &interface->link);
    interface->card = interface->link;
    if (cause == 0 && interface->link.parent != 0)
        cause = xdp_link_read(fd, interface->link.parent, &interface->card);
    if (cause == 0)
        read_queues(&interface->card);
    close(fd);
    return cause;
}

uint32_t xdp_interface_queues(uint32_t index)
{
    struct xdp_interface interface = {0};
    return read_links(&interface, index) == 0 ? interface.card.rx_queues : 1;
}

bool xdp_card_of(uint32_t ip, struct xdp_link *card)
{
    struct xdp_interface interface = {0};
    const uint32_t index = index_of(ip);
    const bool is_found = index != 0 && read_links(&interface, index) == 0;
    *card = interface.card;
    return is_found;
}

/* Bonds, bridges and the like get their packets from the queues of other interfaces. */
static bool has_own_queues(const struct xdp_link *card)
{
    return card->kind[0] == 0 || strcmp(card->kind, "veth") == 0 || strcmp(card->kind, "tun") == 0;
}

int xdp_interface_find(struct xdp_interface *interface, uint32_t ip, uint32_t first_queue,
    char *error, size_t error_bytes)
{
    const struct xdp_link *card = &interface->card;
    char address[INET_ADDRSTRLEN];
    inet_ntop(AF_INET, &(struct in_addr){htonl(ip)}, address, sizeof address);
    *interface = (struct xdp_interface){.first_queue = first_queue};
    const uint32_t index = index_of(ip);
    if (index == 0)
        return FAIL_WITH(-TORC_ENODEV, error, error_bytes,
            "xdp: no interface has the IPv4 address %s; add it to a card, or correct it", address);
    const int cause = read_links(interface, index);
    if (cause != 0)
        return FAIL_WITH(-TORC_EIO, error, error_bytes,
            "xdp: the kernel does not describe the interface of %s: %s", address, strerror(cause));
    if (!card->is_ethernet || !has_own_queues(card))
        return FAIL_WITH(-TORC_ENODEV, error, error_bytes,
            "xdp: %s is on %s, which is %s%s; use an address of a card or of its VLAN, or the "
            "driver socket",
            address, card->name, card->is_ethernet ? "no card but a " : "no Ethernet card",
            card->is_ethernet ? card->kind : "");
    if (!interface->link.is_up || !card->is_up)
        return FAIL_WITH(-TORC_ENODEV, error, error_bytes,
            "xdp: %s is down; run \"ip link set dev %s up\"", interface->link.name,
            interface->link.name);
    const uint32_t both = card->rx_queues < card->tx_queues ? card->rx_queues : card->tx_queues;
    if (first_queue >= both)
        return FAIL_WITH(-TORC_EINVAL, error, error_bytes,
            "xdp: %s has %u queues, so first_queue cannot be %u; lower it, or add queues with "
            "\"ethtool -L %s\"",
            card->name, both, first_queue, card->name);
    interface->channels = card->rx_queues - first_queue;
    interface->senders = both - first_queue;
    return 0;
}
