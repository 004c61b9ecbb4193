/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Which packets of a burst the socket driver gives to the kernel as one. Pure; any thread.
 */
#ifndef SOCKET_SOCKET_TRAIN_H
#define SOCKET_SOCKET_TRAIN_H

#include <string.h>

#include <torc/driver.h>

#define SOCKET_TRAIN_PACKETS 32u    /* that the kernel takes as one, and cuts later */
#define SOCKET_TRAIN_BYTES   65000u /* all of them */

/*
 * Moves the packets for each peer together, and keeps their order. So they form trains, and a peer
 * on this host is woken once for all of them.
 */
static inline void group_by_peer(struct torc_tx *tx, uint32_t packets)
{
    for (uint32_t next = 1; next + 1 < packets; next++) {
        const struct torc_addr to = tx[next - 1].to;
        for (uint32_t i = next; i < packets; i++) {
            if (tx[i].to.ip != to.ip || tx[i].to.port != to.port)
                continue;
            const struct torc_tx moved = tx[i];
            memmove(&tx[next + 1], &tx[next], (i - next) * sizeof *tx);
            tx[next++] = moved;
        }
    }
}

/*
 * How many packets from tx[0] on go to one peer and are of one length, but for the last, which may
 * be shorter: a train, which goes through the kernel as one packet (UDP_SEGMENT, udp(7)).
 */
static inline uint32_t train_length(const struct torc_tx *tx, uint32_t packets)
{
    uint32_t bytes = tx[0].bytes, length = 1;
    while (length < packets && length < SOCKET_TRAIN_PACKETS && tx[length].to.ip == tx[0].to.ip &&
           tx[length].to.port == tx[0].to.port && tx[length].bytes <= tx[0].bytes &&
           bytes + tx[length].bytes <= SOCKET_TRAIN_BYTES) {
        bytes += tx[length].bytes;
        if (tx[length++].bytes != tx[0].bytes)
            break;
    }
    return length;
}

#endif
