/* SPDX-License-Identifier: BSD-3-Clause
 *
 * An RSS key and table that steer by the UDP destination port. Pure functions, without DPDK.
 *
 * A Toeplitz hash is the XOR of one 32-bit window of the key for each set bit of addresses and
 * ports. The destination port comes last. A key with a single set bit, which only the windows of
 * the port's lowest bits reach, makes the hash equal to these bits in reverse order. So senders
 * need not know anything about the receiver's card.
 *
 * Some cards have a fixed table that lists the queues in turn. With a power of two of queues that
 * is enough: each worker reads the receive queue to which its port hashes.
 */
#ifndef DPDK_DPDK_RSS_H
#define DPDK_DPDK_RSS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define DPDK_RSS_KEY_MIN 16u /* bytes */
#define DPDK_RSS_KEY_MAX 64u

/* Packets for UDP port base_port + i belong to the driver's queue i % queues. */
struct dpdk_rss {
    uint16_t base_port;
    uint16_t ports;
    uint16_t queues; /* 2..ports */
};

/* Writes the key; `bytes` is at least DPDK_RSS_KEY_MIN. */
void dpdk_rss_key(const struct dpdk_rss *rss, uint8_t *key, size_t bytes);
/* Returns the card's receive queue that the driver's queue must read. */
uint16_t dpdk_rss_queue(const struct dpdk_rss *rss, uint16_t queue);
/* Returns the receive queue for an entry of the card's table. */
uint16_t dpdk_rss_entry(const struct dpdk_rss *rss, uint32_t index);
/* False if a table that lists the queues in turn is right as it is. */
bool dpdk_rss_needs_table(const struct dpdk_rss *rss);

#endif
