/* SPDX-License-Identifier: BSD-3-Clause */
#include "nat_port.h"

#include <err.h>

#include <rte_arp.h>
#include <rte_malloc.h>

#define PAYLOAD 1472

/* The packets of one UDP port. */
static struct end {
    _Alignas(RTE_CACHE_LINE_SIZE) struct rte_ring *inbox;
    struct rte_mbuf *received[TORC_RX_BURST], *lent[TORC_TX_BURST];
    unsigned held;    /* of `received` */
    unsigned missing; /* the first ones of `lent`, which were sent */
} ends[2 * TORC_WORKERS_MAX];

static struct driver {
    struct torc_net net;
    struct end *end; /* of queue 0 */
} node_driver, client_driver[TORC_WORKERS_MAX];

static struct rte_mempool *pool;
static struct rte_eth_dev_tx_buffer *outbox[TORC_WORKERS_MAX]; /* by lcore */
static struct torc_addr own;
static struct rte_ether_addr own_mac;
static _Atomic uint64_t neighbour[256]; /* MACs by the address's last byte; 0: not known */

struct rte_ring *inbox_create(void)
{
    static unsigned count;
    char name[24];
    snprintf(name, sizeof name, "inbox%u", count++);
    struct rte_ring *inbox =
        rte_ring_create(name, RING_PACKETS, rte_eth_dev_socket_id(0), RING_F_SC_DEQ);
    if (inbox == NULL)
        errx(1, "no memory for a ring");
    return inbox;
}

void inbox_put(struct rte_ring *inbox, struct rte_mbuf *packet)
{
    if (rte_ring_enqueue(inbox, packet) != 0)
        rte_pktmbuf_free(packet);
}

/* ---- Ethernet and ARP ---- */

static void transmit(struct rte_mbuf *packet, const void *mac, uint16_t type)
{
    memcpy(&ETHER(packet)->dst_addr, mac, RTE_ETHER_ADDR_LEN);
    ETHER(packet)->src_addr = own_mac;
    ETHER(packet)->ether_type = htons(type);
    const uint16_t self = (uint16_t)rte_lcore_index(-1);
    rte_eth_tx_buffer(0, self, outbox[self], packet);
}

void port_flush(void)
{
    const uint16_t self = (uint16_t)rte_lcore_index(-1);
    rte_eth_tx_buffer_flush(0, self, outbox[self]);
}

void port_return(struct rte_mbuf *packet)
{
    transmit(packet, &ETHER(packet)->src_addr, RTE_ETHER_TYPE_IPV4);
}

static void send_arp(struct rte_mbuf *packet, uint16_t operation, uint32_t ip, uint64_t mac)
{
    struct rte_arp_hdr *arp = rte_pktmbuf_mtod_offset(packet, struct rte_arp_hdr *, IP_AT);
    *arp = (struct rte_arp_hdr){.arp_hardware = htons(RTE_ARP_HRD_ETHER),
        .arp_protocol = htons(RTE_ETHER_TYPE_IPV4),
        .arp_hlen = RTE_ETHER_ADDR_LEN,
        .arp_plen = sizeof ip,
        .arp_opcode = htons(operation),
        .arp_data = {.arp_sha = own_mac, .arp_sip = htonl(own.ip), .arp_tip = htonl(ip)}};
    memcpy(&arp->arp_data.arp_tha, &mac, RTE_ETHER_ADDR_LEN);
    packet->pkt_len = packet->data_len = IP_AT + sizeof *arp;
    transmit(packet, &mac, RTE_ETHER_TYPE_ARP);
}

static void receive_arp(struct rte_mbuf *packet)
{
    const struct rte_arp_hdr *arp = rte_pktmbuf_mtod_offset(packet, struct rte_arp_hdr *, IP_AT);
    const uint32_t ip = ntohl(arp->arp_data.arp_sip);
    uint64_t mac = 0;
    memcpy(&mac, &arp->arp_data.arp_sha, RTE_ETHER_ADDR_LEN);
    if (ip >> 8 == own.ip >> 8)
        neighbour[ip & 255] = mac;
    if (arp->arp_opcode == htons(RTE_ARP_OP_REQUEST) && arp->arp_data.arp_tip == htonl(own.ip))
        send_arp(packet, RTE_ARP_OP_REPLY, ip, mac);
    else
        rte_pktmbuf_free(packet);
}

/* Any lcore may receive a packet for torc. Its UDP port says which one needs it. */
static void deliver(struct rte_mbuf *packet)
{
    const unsigned index = (unsigned)(ntohs(UDP(packet)->dst_port) - own.port);
    if (index < 2 * rte_lcore_count())
        inbox_put(ends[index].inbox, packet);
    else
        rte_pktmbuf_free(packet);
}

static bool is_udp(const struct rte_mbuf *packet)
{
    return rte_is_same_ether_addr(&ETHER(packet)->dst_addr, &own_mac) &&
           ETHER(packet)->ether_type == htons(RTE_ETHER_TYPE_IPV4) &&
           IP(packet)->version_ihl == RTE_IPV4_VHL_DEF &&
           IP(packet)->next_proto_id == IPPROTO_UDP &&
           (ntohs(IP(packet)->fragment_offset) & ~RTE_IPV4_HDR_DF_FLAG) == 0;
}

unsigned port_receive(struct rte_mbuf *traffic[BURST])
{
    const unsigned count = rte_eth_rx_burst(0, (uint16_t)rte_lcore_index(-1), traffic, BURST);
    unsigned kept = 0;
    for (unsigned i = 0; i < count; i++) {
        struct rte_mbuf *packet = traffic[i];
        const bool has_headers = packet->data_len >= PAYLOAD_AT;
        if (has_headers && ETHER(packet)->ether_type == htons(RTE_ETHER_TYPE_ARP))
            receive_arp(packet);
        else if (!has_headers || !is_udp(packet))
            rte_pktmbuf_free(packet);
        else if (IP(packet)->dst_addr == htonl(own.ip))
            deliver(packet);
        else
            traffic[kept++] = packet;
    }
    return kept;
}

/* ---- struct torc_net ---- */

static uint32_t end_receive(
    struct torc_net *net, unsigned queue, struct torc_rx *rx, uint32_t max, uint64_t now_ns)
{
    struct end *end = ((struct driver *)net)->end + queue;
    (void)now_ns;
    end->held = rte_ring_sc_dequeue_burst(end->inbox, (void **)end->received, max, NULL);
    for (unsigned i = 0; i < end->held; i++) {
        const struct rte_mbuf *packet = end->received[i];
        rx[i] = (struct torc_rx){.data = rte_pktmbuf_mtod_offset(packet, uint8_t *, PAYLOAD_AT),
            .bytes = packet->data_len - PAYLOAD_AT,
            .from = {.ip = ntohl(IP(packet)->src_addr), .port = ntohs(UDP(packet)->src_port)},
            .ecn = IP(packet)->type_of_service & TORC_ECN_MASK};
    }
    return end->held;
}

static void end_release(struct torc_net *net, unsigned queue)
{
    struct end *end = ((struct driver *)net)->end + queue;
    rte_pktmbuf_free_bulk(end->received, end->held);
}

static uint32_t end_buffers(struct torc_net *net, unsigned queue, struct torc_tx *tx, uint32_t max)
{
    struct end *end = ((struct driver *)net)->end + queue;
    if (end->missing > 0 && rte_pktmbuf_alloc_bulk(pool, end->lent, end->missing) != 0)
        return 0;
    for (unsigned i = 0; i < end->missing; i++)
        tx[i] =
            (struct torc_tx){.data = rte_pktmbuf_mtod_offset(end->lent[i], uint8_t *, PAYLOAD_AT),
                .capacity = PAYLOAD};
    end->missing = 0;
    return max;
}

static void end_send(
    struct torc_net *net, unsigned queue, struct torc_tx *tx, uint32_t count, uint64_t now_ns)
{
    struct end *end = ((struct driver *)net)->end + queue;
    (void)now_ns;
    for (uint32_t i = 0; i < count; i++) {
        struct rte_mbuf *packet = end->lent[i];
        const uint64_t mac = neighbour[tx[i].to.ip & 255];
        packet->pkt_len = packet->data_len = (uint16_t)(PAYLOAD_AT + tx[i].bytes);
        *IP(packet) = (struct rte_ipv4_hdr){.version_ihl = RTE_IPV4_VHL_DEF,
            .type_of_service = TORC_ECN_CAPABLE,
            .total_length = htons(packet->data_len - IP_AT),
            .time_to_live = 64,
            .next_proto_id = IPPROTO_UDP,
            .src_addr = htonl(own.ip),
            .dst_addr = htonl(tx[i].to.ip)};
        IP(packet)->hdr_checksum = rte_ipv4_cksum(IP(packet));
        *UDP(packet) = (struct rte_udp_hdr){.src_port = htons(own.port + (end - ends)),
            .dst_port = htons(tx[i].to.port),
            .dgram_len = htons(packet->data_len - UDP_AT)};
        if (tx[i].to.ip == own.ip) /* a switch returns no frame to its sender */
            deliver(packet);
        else if (mac != 0)
            transmit(packet, &mac, RTE_ETHER_TYPE_IPV4);
        else /* torc repeats the packet */
            send_arp(packet, RTE_ARP_OP_REQUEST, tx[i].to.ip, UINT64_MAX);
    }
    end->missing = count;
}

static struct torc_net *driver_open(struct driver *driver, unsigned first, unsigned queues)
{
    static const struct torc_net_ops ops = {
        .receive = end_receive, .release = end_release, .buffers = end_buffers, .send = end_send};
    driver->net =
        (struct torc_net){.ops = &ops, .queues = queues, .packet_bytes = PAYLOAD, .steers = true};
    driver->end = &ends[first];
    return &driver->net;
}

struct torc_net *port_node_net(void)
{
    return driver_open(&node_driver, 0, rte_lcore_count());
}

struct torc_net *port_client_net(unsigned lcore)
{
    return driver_open(&client_driver[lcore], rte_lcore_count() + lcore, 1);
}

void port_start(struct torc_addr node)
{
    const uint16_t lcores = (uint16_t)rte_lcore_count();
    const int socket = rte_eth_dev_socket_id(0); /* the card reads and writes the buffers */
    struct rte_eth_dev_info info;
    own = node;
    pool =
        rte_pktmbuf_pool_create("nat", 8191u * lcores, 256, 0, RTE_MBUF_DEFAULT_BUF_SIZE, socket);
    if (pool == NULL || rte_eth_dev_info_get(0, &info) != 0)
        errx(1, "DPDK has no port, or too little memory");
    const uint64_t hash = info.flow_type_rss_offloads & RTE_ETH_RSS_UDP;
    const struct rte_eth_conf conf = {
        .rxmode.mq_mode = hash != 0 ? RTE_ETH_MQ_RX_RSS : RTE_ETH_MQ_RX_NONE,
        .rx_adv_conf.rss_conf.rss_hf = hash};
    bool works = rte_eth_dev_configure(0, lcores, lcores, &conf) == 0;
    for (uint16_t i = 0; i < lcores && works; i++)
        works = rte_eth_rx_queue_setup(0, i, RING_PACKETS, socket, NULL, pool) == 0 &&
                rte_eth_tx_queue_setup(0, i, RING_PACKETS, socket, NULL) == 0;
    if (!works || rte_eth_dev_start(0) != 0 || rte_eth_macaddr_get(0, &own_mac) != 0)
        errx(1, "the port does not start with %u queues", lcores);
    for (unsigned i = 0; i < lcores; i++) {
        outbox[i] = rte_zmalloc_socket(NULL, RTE_ETH_TX_BUFFER_SIZE(BURST), 0, socket);
        if (rte_eth_tx_buffer_init(outbox[i], BURST) != 0) /* it frees what the card refuses */
            errx(1, "DPDK has too little memory");
    }
    for (unsigned i = 0; i < 2u * lcores; i++)
        ends[i] = (struct end){.inbox = inbox_create(), .missing = TORC_TX_BURST};
}
