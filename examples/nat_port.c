/* SPDX-License-Identifier: BSD-3-Clause */
#include "nat_port.h"

#include <err.h>

#include <rte_arp.h>
#include <rte_malloc.h>

static struct rte_eth_dev_tx_buffer *outbox[RTE_MAX_LCORE];
static rte_be32_t own_ip;
static struct rte_ether_addr own_mac;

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

void port_flush(void)
{
    const uint16_t self = (uint16_t)rte_lcore_index(-1);
    rte_eth_tx_buffer_flush(0, self, outbox[self]);
}

void port_return(struct rte_mbuf *packet)
{
    const uint16_t self = (uint16_t)rte_lcore_index(-1);
    ETHER(packet)->dst_addr = ETHER(packet)->src_addr;
    ETHER(packet)->src_addr = own_mac;
    rte_eth_tx_buffer(0, self, outbox[self], packet);
}

static void receive_arp(struct rte_mbuf *packet)
{
    struct rte_arp_hdr *arp = rte_pktmbuf_mtod_offset(packet, struct rte_arp_hdr *, IP_AT);
    const struct rte_arp_ipv4 asked = arp->arp_data;
    if (arp->arp_opcode != htons(RTE_ARP_OP_REQUEST) || asked.arp_tip != own_ip) {
        rte_pktmbuf_free(packet);
        return;
    }
    arp->arp_opcode = htons(RTE_ARP_OP_REPLY);
    arp->arp_data = (struct rte_arp_ipv4){
        .arp_sha = own_mac, .arp_sip = own_ip, .arp_tha = asked.arp_sha, .arp_tip = asked.arp_sip};
    port_return(packet);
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
        else if (!has_headers || !is_udp(packet) || IP(packet)->dst_addr == own_ip)
            rte_pktmbuf_free(packet);
        else
            traffic[kept++] = packet;
    }
    return kept;
}

void port_start(uint32_t ip)
{
    const uint16_t lcores = (uint16_t)rte_lcore_count();
    const int socket = rte_eth_dev_socket_id(0); /* the card reads and writes the buffers */
    struct rte_eth_dev_info info;
    own_ip = htonl(ip);
    struct rte_mempool *pool =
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
}
