/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Datagrams: frames to peers that no link repeats, since the protocol asks again after a loss. Each
 * is sent at once, in a packet of its own.
 *
 * Context: the worker.
 */
#ifndef SEND_DATAGRAM_H
#define SEND_DATAGRAM_H

#include "engine/replication/vnode.h"

struct vnode_datagram {
    struct wire_builder builder;
    struct torc_tx *tx;
    struct link *link;
};

/* Begins an empty packet to the link's peer. False: the link is dead, or there is no send buffer,
 * which is counted. */
bool vnode_datagram_open(struct vnode_set *set, uint32_t link, struct vnode_datagram *datagram);
/* The same for another length than that of the link's packets. */
bool vnode_datagram_open_for(
    struct vnode_set *set, uint32_t link, uint32_t packet_bytes, struct vnode_datagram *datagram);

/* Begins a packet with one frame of the vnode, and returns it. NULL: no peer, or no buffer. */
void *vnode_datagram_start(struct vnode_set *set, uint32_t vnode, uint32_t link,
    enum wire_frame_type type, uint32_t bytes, struct vnode_datagram *datagram);

void vnode_datagram_send(struct vnode_set *set, struct vnode_datagram *datagram);

/* Sends a short PROBE, which the peer acknowledges at once, and has the link time it. */
void vnode_probe(struct vnode_set *set, uint32_t link);

/* Returns how long to wait for the answer to a datagram on that link, which may be CHAIN_NO_LINK:
 * `min_ns`, or longer on a long path. */
static inline uint64_t vnode_patience_ns(
    const struct vnode_set *set, uint32_t link, uint64_t min_ns)
{
    return link == CHAIN_NO_LINK ? min_ns : link_patience_ns(&set->chains.link[link], min_ns);
}

#endif
