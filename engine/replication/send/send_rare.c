/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Frames that few packets have: fragments of large entries, SYNC and SYNCED, JOINED, DURABLE, and
 * frames that were lost.
 */
#include <string.h>

#include "engine/replication/chain_internal.h"
#include "engine/replication/send/packet.h"

static uint32_t fragment_bytes(const struct link *link)
{
    return wire_fragment_for(link->packet_bytes, sizeof(struct wire_forward_fragment));
}

static enum chain_fill chain_put_fragment(
    struct chain_packet *packet, uint32_t vnode, const struct wire_entry *entry, uint32_t fragment)
{
    const struct chain *chain = &packet->set->chain[vnode];
    uint32_t total = wire_entry_bytes(entry);
    const uint32_t size = fragment_bytes(packet->link);
    uint32_t offset = fragment * size;
    uint32_t bytes = fragment_length(total, size, offset);
    struct wire_forward_fragment *frame = chain_add_frame(
        packet->link, chain, WIRE_FRAME_FORWARD_FRAGMENT, (uint32_t)sizeof *frame + bytes);
    if (frame == NULL)
        return CHAIN_PACKET_FULL;
    frame->frame.flags = wire_fragment_flags(size);
    frame->entry_epoch = entry->epoch;
    frame->sequence = entry->sequence;
    frame->total = total;
    frame->offset = offset;
    if (entry->sequence > chain->log.released)
        memcpy(frame + 1, (const uint8_t *)entry + offset, bytes);
    else
        backlog_read(&packet->set->cold[vnode].backlog, entry->sequence, offset, frame + 1, bytes);
    chain_note(packet->link, packet->rank, chain, LINK_FRAME_FRAGMENT, entry->sequence, fragment);
    return CHAIN_DONE;
}

enum chain_fill chain_put_fragments(
    struct chain_packet *packet, uint32_t vnode, const struct wire_entry *entry)
{
    struct chain_cold *cold = &packet->set->cold[vnode];
    uint32_t fragments = fragment_count(wire_entry_bytes(entry), fragment_bytes(packet->link));
    while (cold->fragments_sent < fragments) {
        if (chain_put_fragment(packet, vnode, entry, cold->fragments_sent) == CHAIN_PACKET_FULL)
            return CHAIN_PACKET_FULL;
        cold->fragments_sent++;
    }
    cold->fragments_sent = 0;
    return CHAIN_DONE;
}

/* A joiner's acknowledgement. */
static enum chain_fill chain_put_joined(struct chain_packet *packet, uint32_t vnode)
{
    const struct chain_set *set = packet->set;
    const struct chain *chain = &set->chain[vnode];
    const struct chain_cold *cold = &set->cold[vnode];
    bool disk = (chain->special & CHAIN_DISK) != 0;
    if (!cold->whole || (disk && !cold->durable))
        return CHAIN_DONE;
    struct wire_joined *frame =
        chain_add_frame(packet->link, chain, WIRE_FRAME_JOINED, (uint32_t)sizeof *frame);
    if (frame == NULL)
        return CHAIN_PACKET_FULL;
    frame->serial = cold->serial;
    frame->number = disk ? cold->own_durable : log_last(set->log, vnode);
    chain_note(packet->link, packet->rank, chain, LINK_FRAME_COMMITTED, 0, 0);
    return CHAIN_DONE;
}

enum chain_fill chain_put_up(struct chain_packet *packet, uint32_t vnode)
{
    struct chain *chain = &packet->set->chain[vnode];
    if (chain->due[CHAIN_UP] != 0) {
        struct wire_synced *synced =
            chain_add_frame(packet->link, chain, WIRE_FRAME_SYNCED, (uint32_t)sizeof *synced);

        if (synced == NULL)
            return CHAIN_PACKET_FULL;
        synced->last = chain->log.last;
        chain->due[CHAIN_UP] = 0;
    }
    if ((chain->special & CHAIN_JOINER) != 0)
        return chain_put_joined(packet, vnode);
    return chain_put_number(packet, vnode, LINK_FRAME_COMMITTED);
}

static enum chain_fill chain_put_durable(struct chain_packet *packet, uint32_t vnode)
{
    const struct chain *chain = &packet->set->chain[vnode];
    struct wire_durable *frame =
        chain_add_frame(packet->link, chain, WIRE_FRAME_DURABLE, (uint32_t)sizeof *frame);
    if (frame == NULL)
        return CHAIN_PACKET_FULL;
    frame->sequence = chain_durable_index(packet->set, vnode);
    chain_note(packet->link, packet->rank, chain, LINK_FRAME_DURABLE, 0, 0);
    return CHAIN_DONE;
}

static enum chain_fill chain_put_due(struct chain_packet *packet, uint32_t vnode)
{
    struct chain *chain = &packet->set->chain[vnode];
    if ((chain->due[CHAIN_DOWN] & CHAIN_DUE_SYNC) != 0) {
        /* The link does not note it, since chain_timers repeats it until there is an answer. */
        struct wire_sync *sync =
            chain_add_frame(packet->link, chain, WIRE_FRAME_SYNC, (uint32_t)sizeof *sync);

        if (sync == NULL)
            return CHAIN_PACKET_FULL;
        sync->last = chain->log.last;
        sync->committed = chain->committed;
        chain->due[CHAIN_DOWN] &= (uint8_t)~CHAIN_DUE_SYNC;
    }
    if ((chain->due[CHAIN_DOWN] & CHAIN_DUE_ADVERTISE) != 0) {
        if (chain_put_number(packet, vnode, LINK_FRAME_ADVERTISED) == CHAIN_PACKET_FULL)
            return CHAIN_PACKET_FULL;
        chain->due[CHAIN_DOWN] &= (uint8_t)~CHAIN_DUE_ADVERTISE;
    }
    return CHAIN_DONE;
}

enum chain_fill chain_put_urgent(struct chain_packet *packet)
{
    struct chain_set *set = packet->set;
    uint32_t vnode;
    while ((vnode = packet->link->urgent_first) != CHAIN_NO_ITEM) {
        const struct chain *chain = &set->chain[vnode];
        if (TORC_UNLIKELY(chain->due[CHAIN_DOWN] != 0) &&
            chain_put_due(packet, vnode) == CHAIN_PACKET_FULL)
            return CHAIN_PACKET_FULL;
        if ((chain->special & (CHAIN_DISK | CHAIN_UNSYNCED | CHAIN_JOINED)) == CHAIN_DISK &&
            chain_put_durable(packet, vnode) == CHAIN_PACKET_FULL)
            return CHAIN_PACKET_FULL;
        chain_unpend_urgent(set, vnode);
    }
    return CHAIN_DONE;
}

/* True if the frame will be sent as a new one anyway, since chain_scan has set `sent` back. It must
 * not be repeated before that: the successor may refuse it until it has the earlier ones. */
static bool chain_sends_anew(const struct chain_set *set, const struct link_frame *frame)
{
    const struct chain *chain = &set->chain[frame->vnode];
    if (frame->sequence == chain->sent + 1)
        return frame->kind == LINK_FRAME_ENTRY ||
               frame->fragment >= set->cold[frame->vnode].fragments_sent;
    return frame->sequence > chain->sent;
}

enum chain_fill chain_put_again(struct chain_packet *packet, const struct link_frame *frame)
{
    struct chain_set *set = packet->set;
    const struct chain *chain = &set->chain[frame->vnode];
    if (frame->generation != chain->generation)
        return CHAIN_DONE; /* the new chain epoch sends again what is needed */
    if (frame->kind == LINK_FRAME_COMMITTED)
        return chain_put_up(packet, frame->vnode);
    if (frame->kind == LINK_FRAME_ADVERTISED)
        return chain_put_number(packet, frame->vnode, LINK_FRAME_ADVERTISED);
    if (frame->kind == LINK_FRAME_DURABLE)
        return chain_put_durable(packet, frame->vnode);
    if (frame->sequence <= chain_passed(set, frame->vnode))
        return CHAIN_DONE;
    if (!chain_sends(set, frame->vnode))
        return CHAIN_DONE; /* to a joiner that begins anew */
    if (chain_sends_anew(packet->set, frame))
        return CHAIN_DONE;
    const struct wire_entry *entry = chain_unpassed(set, frame->vnode, frame->sequence);
    const bool is_whole = chain_entry_fits(packet->link, entry);
    if (is_whole != (frame->kind == LINK_FRAME_ENTRY) ||
        frame->fragment * fragment_bytes(packet->link) >= wire_entry_bytes(entry))
        return CHAIN_DONE; /* it was cut for another MTU, and chain_link_resize has repeated it */
    enum chain_fill fill =
        frame->kind == LINK_FRAME_ENTRY
            ? chain_add_entry(packet->link, packet->rank, chain, entry, wire_entry_bytes(entry))
            : chain_put_fragment(packet, frame->vnode, entry, frame->fragment);
    if (fill == CHAIN_DONE)
        COUNT(set->counters->entries_resent);
    return fill;
}
