/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The network of nat.c: one DPDK port with a pair of queues for each lcore, ARP in a /24, and the
 * drivers through which torc shares the port. Lcores are numbered from 0.
 */
#ifndef EXAMPLES_NAT_PORT_H
#define EXAMPLES_NAT_PORT_H

#include <rte_ethdev.h>

#include <torc/driver.h>

#define BURST        32
#define RING_PACKETS 1024

#define IP_AT         sizeof(struct rte_ether_hdr)
#define UDP_AT        (IP_AT + sizeof(struct rte_ipv4_hdr))
#define PAYLOAD_AT    (UDP_AT + sizeof(struct rte_udp_hdr))
#define ETHER(packet) rte_pktmbuf_mtod(packet, struct rte_ether_hdr *)
#define IP(packet)    rte_pktmbuf_mtod_offset(packet, struct rte_ipv4_hdr *, IP_AT)
#define UDP(packet)   rte_pktmbuf_mtod_offset(packet, struct rte_udp_hdr *, UDP_AT)

/* Starts the port. The workers have the UDP ports from `node` on, and the clients the next ones. */
void port_start(struct torc_addr node);
struct torc_net *port_node_net(void);
struct torc_net *port_client_net(unsigned lcore);

/* Receives a burst, and passes torc's packets on. Returns the UDP packets for other addresses. */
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
