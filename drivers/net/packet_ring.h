/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A receive ring on an interface of the kernel (packet(7)) that gets the frames of one queue.
 * DPDK's af_packet spreads frames over its queues by a hash that cannot be changed. So a port with
 * several queues sends through DPDK, and receives through these rings.
 */
#ifndef NET_PACKET_RING_H
#define NET_PACKET_RING_H

#include <stddef.h>

#include "drivers/net/ether/frame.h"

/* The queue `number` of `queues` gets UDP port base_port + i if i % queues == number. */
struct packet_share {
    uint16_t number;
    uint16_t queues;
};

/* One thread at a time uses a ring. */
struct packet_ring {
    int fd;               /* readable while the ring has a frame */
    uint8_t *map;         /* NULL: not open */
    uint32_t frame_bytes; /* of a slot */
    uint32_t frames;
    uint32_t next;
};

/*
 * Opens a ring for `frames` frames of up to `frame_bytes`; longer ones are cut. Queue 0 also gets
 * all frames that are not UDP. Returns 0 or -errno. Needs CAP_NET_RAW.
 */
int packet_ring_open(struct packet_ring *ring, unsigned interface, const struct frame_self *self,
    struct packet_share share, uint32_t frames, uint32_t frame_bytes);
void packet_ring_close(struct packet_ring *ring);

bool packet_ring_is_empty(const struct packet_ring *ring);
/*
 * Moves the next frame, with its VLAN tag, into `to`, which has room for at least 64 bytes. Returns
 * its length, at most `room`. The ring is not empty.
 */
uint32_t packet_ring_take(struct packet_ring *ring, uint8_t *to, uint32_t room);

/* Returns how many frames found the ring full since the last call. Any thread. */
uint32_t packet_ring_drops(const struct packet_ring *ring);
/* Call when poll reports an error, as it does after the interface was down. */
void packet_ring_clear_error(const struct packet_ring *ring);

#endif
