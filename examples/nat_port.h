/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The traffic's port of nat.c: DPDK's first one, with a pair of queues for each lcore. It answers
 * ARP, and has nothing to do with torc. Lcores are numbered from 0.
 */
#ifndef EXAMPLES_NAT_PORT_H
#define EXAMPLES_NAT_PORT_H

#include <rte_ethdev.h>

#define BURST        32
#define RING_PACKETS 1024

#define IP_AT         sizeof(struct rte_ether_hdr)
#define UDP_AT        (IP_AT + sizeof(struct rte_ipv4_hdr))
#define PAYLOAD_AT    (UDP_AT + sizeof(struct rte_udp_hdr))
#define ETHER(packet) rte_pktmbuf_mtod(packet, struct rte_ether_hdr *)
#define IP(packet)    rte_pktmbuf_mtod_offset(packet, struct rte_ipv4_hdr *, IP_AT)
#define UDP(packet)   rte_pktmbuf_mtod_offset(packet, struct rte_udp_hdr *, UDP_AT)

/* Starts the port with this address, which is in host byte order. */
void port_start(uint32_t ip);

/* Receives a burst, and returns its UDP packets for other addresses. */
unsigned port_receive(struct rte_mbuf *traffic[BURST]);

/* Sends a frame back to the station that it came from. */
void port_return(struct rte_mbuf *packet);

/* Frames leave in bursts, since each send rings the card's doorbell. Call this at the end of each
 * turn of the loop, to send a burst that is not full. */
void port_flush(void);

/* A ring that all lcores fill and one empties. A packet that finds it full is dropped. */
struct rte_ring *inbox_create(void);
void inbox_put(struct rte_ring *inbox, struct rte_mbuf *packet);

#endif
