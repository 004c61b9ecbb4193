/* SPDX-License-Identifier: BSD-3-Clause */
#include "bench/polled/forward.h"

#include <err.h>

#include <rte_eth_ring.h>
#include <rte_ethdev.h>
#include <rte_hash.h>
#include <rte_hash_crc.h>
#include <rte_malloc.h>

#define PACKETS 512u /* that circle */

struct flow {
    struct flow_value value;
    uint64_t packets;
};

static struct rte_ipv4_hdr *ip_of(struct rte_mbuf *packet)
{
    return rte_pktmbuf_mtod_offset(packet, struct rte_ipv4_hdr *, RTE_ETHER_HDR_LEN);
}

static struct rte_udp_hdr *udp_of(struct rte_mbuf *packet)
{
    return (struct rte_udp_hdr *)(ip_of(packet) + 1);
}

struct flow_key flow_key_of(uint32_t number)
{
    return (struct flow_key){.source = number, .protocol = IPPROTO_UDP};
}

static uint16_t open_port(void)
{
    struct rte_ring *ring = rte_ring_create("wire", 2 * PACKETS, 0, RING_F_SP_ENQ | RING_F_SC_DEQ);
    struct rte_mempool *pool =
        rte_pktmbuf_pool_create("wire", PACKETS, 0, 0, RTE_MBUF_DEFAULT_BUF_SIZE, 0);
    if (ring == NULL || pool == NULL)
        errx(1, "DPDK has too little memory");
    const uint16_t port = (uint16_t)rte_eth_from_ring(ring);
    if (rte_eth_dev_configure(port, 1, 1, &(struct rte_eth_conf){0}) != 0 ||
        rte_eth_rx_queue_setup(port, 0, PACKETS, 0, NULL, pool) != 0 ||
        rte_eth_tx_queue_setup(port, 0, PACKETS, 0, NULL) != 0 || rte_eth_dev_start(port) != 0)
        errx(1, "the port for the traffic does not start");
    for (struct rte_mbuf *packet; (packet = rte_pktmbuf_alloc(pool)) != NULL;) {
        packet->pkt_len = packet->data_len = RTE_ETHER_MIN_LEN - RTE_ETHER_CRC_LEN;
        *ip_of(packet) =
            (struct rte_ipv4_hdr){.version_ihl = RTE_IPV4_VHL_DEF, .next_proto_id = IPPROTO_UDP};
        *udp_of(packet) = (struct rte_udp_hdr){0};
        (void)rte_eth_tx_burst(port, 0, &packet, 1);
    }
    return port;
}

void forwarder_open(struct forwarder *forwarder, uint32_t flows_max)
{
    const struct rte_hash_parameters table = {.name = "flows",
        .entries = flows_max + flows_max / 4,
        .key_len = sizeof(struct flow_key),
        .hash_func = rte_hash_crc};
    *forwarder = (struct forwarder){.table = rte_hash_create(&table),
        .flow = rte_calloc(NULL, table.entries, sizeof(struct flow), 0),
        .port = open_port()};
    if (forwarder->table == NULL || forwarder->flow == NULL)
        errx(1, "DPDK has too little memory");
}

void forwarder_learn(struct forwarder *forwarder, const void *key, const struct flow_value *value)
{
    const int32_t position = rte_hash_add_key(forwarder->table, key);
    if (position < 0)
        errx(1, "the table of flows is full");
    forwarder->flows += forwarder->flow[position].value.public_ip == 0;
    forwarder->flow[position].value = *value;
}

static void find_in_table(
    struct forwarder *forwarder, const struct flow_key *key, const void **value)
{
    const void *keys[FORWARD_BURST];
    int32_t position[FORWARD_BURST];
    for (unsigned i = 0; i < FORWARD_BURST; i++)
        keys[i] = &key[i];
    (void)rte_hash_lookup_bulk(forwarder->table, keys, FORWARD_BURST, position);
    for (unsigned i = 0; i < FORWARD_BURST; i++) {
        if (position[i] < 0)
            errx(1, "the table lacks flow %u", key[i].source);
        forwarder->flow[position[i]].packets++;
        value[i] = &forwarder->flow[position[i]].value;
    }
}

static void find_in_node(struct torc_node *node, const struct flow_key *key, const void **value)
{
    struct torc_lookup lookup[FORWARD_BURST];
    for (unsigned i = 0; i < FORWARD_BURST; i++)
        lookup[i] = (struct torc_lookup){.key = &key[i], .key_bytes = sizeof key[i]};
    while (torc_node_lookup(node, 0, 0, lookup, FORWARD_BURST) == -TORC_EAGAIN)
        (void)torc_node_poll(node, 0);
    for (unsigned i = 0; i < FORWARD_BURST; i++) {
        if (lookup[i].status != TORC_STATUS_OK)
            errx(1, "the node lacks flow %u", key[i].source);
        value[i] = lookup[i].value;
    }
}

void forward_burst(struct forwarder *forwarder, uint32_t flows, struct torc_node *node)
{
    struct rte_mbuf *packet[FORWARD_BURST];
    struct flow_key key[FORWARD_BURST];
    const void *found[FORWARD_BURST];
    if (rte_eth_rx_burst(forwarder->port, 0, packet, FORWARD_BURST) != FORWARD_BURST)
        errx(1, "the port has lost packets");
    for (unsigned i = 0; i < FORWARD_BURST; i++) {
        forwarder->random = forwarder->random * 6364136223846793005u + 1;
        key[i] = (struct flow_key){.source = (uint32_t)((forwarder->random >> 32) * flows >> 32),
            .destination = ip_of(packet[i])->dst_addr,
            .destination_port = udp_of(packet[i])->dst_port,
            .protocol = ip_of(packet[i])->next_proto_id};
    }
    if (node != NULL)
        find_in_node(node, key, found);
    else
        find_in_table(forwarder, key, found);
    for (unsigned i = 0; i < FORWARD_BURST; i++) {
        struct flow_value value;
        memcpy(&value, found[i], sizeof value);
        if (value.public_ip != ~key[i].source)
            errx(1, "flow %u has the value of another", key[i].source);
        udp_of(packet[i])->src_port = value.public_port;
        ip_of(packet[i])->src_addr = value.public_ip;
        ip_of(packet[i])->time_to_live--;
        ip_of(packet[i])->hdr_checksum = 0;
    }
    for (unsigned i = 0; i < FORWARD_BURST; i++)
        ip_of(packet[i])->hdr_checksum = rte_ipv4_cksum(ip_of(packet[i]));
    (void)rte_eth_tx_burst(forwarder->port, 0, packet, FORWARD_BURST);
}
