/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Letters: frames to peers that are asked for again if they do not arrive, so no link keeps them.
 * Each goes at once, in a packet of its own.
 *
 * Internal to engine/vnode and engine/node. The worker's thread.
 */
#ifndef REPLICATION_DATAGRAM_H
#define REPLICATION_DATAGRAM_H

#include "engine/replication/vnode.h"

struct vnode_datagram {
    struct wire_builder builder;
    struct torc_tx *tx;
    struct link *link;
};

/* An empty packet to the peer of a link; frames are the caller's. False, counted: no send buffer.
 */
bool vnode_datagram_open(struct vnode_set *set, uint32_t link, struct vnode_datagram *datagram);

/* One with a frame of the vnode, its head filled in. NULL: no link, or as above. */
void *vnode_datagram_start(struct vnode_set *set, uint32_t vnode, uint32_t link,
    enum wire_frame_type type, uint32_t bytes, struct vnode_datagram *datagram);

void vnode_datagram_send(struct vnode_set *set, struct vnode_datagram *datagram);

#endif
