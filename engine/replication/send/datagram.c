/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/replication/send/datagram.h"

bool vnode_datagram_open_for(
    struct vnode_set *set, uint32_t link, uint32_t packet_bytes, struct vnode_datagram *datagram)
{
    struct torc_burst *burst = set->outbox.burst;
    /* A vnode that has left its chain, and keeps its data, still names its former neighbours. */
    if (set->chains.link[link].dead)
        return false;
    chain_end_packet(&set->chains, &set->chains.link[link]);
    if (burst->tx_used == burst->tx_count) {
        COUNT(set->counters->tx_short);
        return false;
    }
    datagram->link = &set->chains.link[link];
    datagram->tx = &burst->tx[burst->tx_used++];
    struct wire_packet header = set->chains.outlet->header;
    header.receiver_incarnation = set->chains.outlet->incarnation[datagram->link->member];
    link_packet_start(datagram->link, &datagram->builder, datagram->tx->data, packet_bytes, &header,
        set->chains.now_ns);
    return true;
}

bool vnode_datagram_open(struct vnode_set *set, uint32_t link, struct vnode_datagram *datagram)
{
    return vnode_datagram_open_for(set, link, set->chains.link[link].packet_bytes, datagram);
}

void *vnode_datagram_start(struct vnode_set *set, uint32_t vnode, uint32_t link,
    enum wire_frame_type type, uint32_t bytes, struct vnode_datagram *datagram)
{
    const struct chain *chain = &set->chains.chain[vnode];
    if (link == CHAIN_NO_LINK || !vnode_datagram_open(set, link, datagram))
        return NULL;
    if (wire_free_bytes(&datagram->builder) < wire_pad(bytes)) { /* beside the acknowledgement */
        vnode_datagram_send(set, datagram);
        if (!vnode_datagram_open(set, link, datagram))
            return NULL;
    }
    struct wire_frame *frame = wire_add(&datagram->builder, type, bytes);
    frame->class = chain->class;
    frame->partition = chain->partition;
    frame->epoch = chain->epoch;
    return frame;
}

void vnode_datagram_send(struct vnode_set *set, struct vnode_datagram *datagram)
{
    datagram->tx->bytes = wire_seal(&datagram->builder, set->chains.outlet->cluster);
    datagram->tx->to = datagram->link->address;
    link_datagram_sent(datagram->link, set->chains.now_ns);
    COUNT(set->counters->tx_packets);
}

void vnode_probe(struct vnode_set *set, uint32_t link)
{
    struct vnode_datagram datagram;
    if (!vnode_datagram_open(set, link, &datagram))
        return;
    wire_add(&datagram.builder, WIRE_FRAME_PROBE, sizeof(struct wire_frame));
    link_time_packet(datagram.link, datagram.link->next_number, set->chains.now_ns);
    vnode_datagram_send(set, &datagram);
    COUNT(set->counters->links_probes);
}
