/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Frames that few packets have: parts of large entries, what chains say while they change, words on
 * disks, and whatever was lost.
 */
#include <string.h>

#include "engine/replication/chain_internal.h"
#include "engine/replication/packet.h"

static enum chain_fill chain_put_part(
    struct chain_packet *packet, uint32_t vnode, const struct wire_entry *entry, uint32_t part)
{
    const struct chain *chain = &packet->set->chain[vnode];
    uint32_t total = wire_entry_bytes(entry);
    uint32_t offset = part * WIRE_PART_BYTES;
    uint32_t bytes = total - offset < WIRE_PART_BYTES ? total - offset : WIRE_PART_BYTES;
    struct wire_forward_part *frame = chain_add_frame(
        packet->link, chain, WIRE_FRAME_FORWARD_PART, (uint32_t)sizeof *frame + bytes);
    if (frame == NULL)
        return CHAIN_PACKET_FULL;
    frame->entry_epoch = entry->epoch;
    frame->sequence = entry->sequence;
    frame->total = total;
    frame->offset = offset;
    memcpy(frame + 1, (const uint8_t *)entry + offset, bytes);
    chain_note(packet->link, packet->class, chain, LINK_FRAME_PART, entry->sequence, part);
    return CHAIN_DONE;
}

enum chain_fill chain_put_parts(
    struct chain_packet *packet, uint32_t vnode, const struct wire_entry *entry)
{
    struct chain_live *live = &packet->set->live[vnode];
    uint32_t parts = (wire_entry_bytes(entry) + WIRE_PART_BYTES - 1) / WIRE_PART_BYTES;
    while (live->parts_sent < parts) {
        if (chain_put_part(packet, vnode, entry, live->parts_sent) == CHAIN_PACKET_FULL)
            return CHAIN_PACKET_FULL;
        live->parts_sent++;
    }
    live->parts_sent = 0;
    return CHAIN_DONE;
}

/* A joiner's acknowledgement. */
static enum chain_fill chain_put_joined(struct chain_packet *packet, uint32_t vnode)
{
    const struct chain_set *set = packet->set;
    const struct chain *chain = &set->chain[vnode];
    const struct chain_live *live = &set->live[vnode];
    bool disk = (chain->special & CHAIN_DISK) != 0 && !MUTANT(joiner_unsynced);
    if ((!live->whole && !MUTANT(ack_unwhole)) || (disk && !live->durable))
        return CHAIN_DONE;
    struct wire_joined *frame =
        chain_add_frame(packet->link, chain, WIRE_FRAME_JOINED, (uint32_t)sizeof *frame);
    if (frame == NULL)
        return CHAIN_PACKET_FULL;
    frame->serial = live->serial;
    frame->number = disk ? live->stored : log_last(set->log, vnode);
    chain_note(packet->link, packet->class, chain, LINK_FRAME_COMMITTED, 0, 0);
    return CHAIN_DONE;
}

/* Not noted: it is said again until there is an answer. */
static enum chain_fill chain_put_sync(struct chain_packet *packet, uint32_t vnode)
{
    const struct chain *chain = &packet->set->chain[vnode];
    struct wire_sync *frame =
        chain_add_frame(packet->link, chain, WIRE_FRAME_SYNC, (uint32_t)sizeof *frame);
    if (frame == NULL)
        return CHAIN_PACKET_FULL;
    frame->last = log_last(packet->set->log, vnode);
    frame->committed = chain->committed;
    return CHAIN_DONE;
}

static enum chain_fill chain_put_synced(struct chain_packet *packet, uint32_t vnode)
{
    struct wire_synced *frame = chain_add_frame(
        packet->link, &packet->set->chain[vnode], WIRE_FRAME_SYNCED, (uint32_t)sizeof *frame);
    if (frame == NULL)
        return CHAIN_PACKET_FULL;
    frame->last = log_last(packet->set->log, vnode);
    return CHAIN_DONE;
}

enum chain_fill chain_put_up(struct chain_packet *packet, uint32_t vnode)
{
    struct chain *chain = &packet->set->chain[vnode];
    if (chain->due[CHAIN_UP] != 0) {
        if (chain_put_synced(packet, vnode) == CHAIN_PACKET_FULL)
            return CHAIN_PACKET_FULL;
        chain->due[CHAIN_UP] = 0;
    }
    if ((chain->special & CHAIN_JOINER) != 0)
        return chain_put_joined(packet, vnode);
    return chain_put_number(packet, vnode, LINK_FRAME_COMMITTED);
}

static enum chain_fill chain_put_stored(struct chain_packet *packet, uint32_t vnode)
{
    const struct chain *chain = &packet->set->chain[vnode];
    struct wire_stored *frame =
        chain_add_frame(packet->link, chain, WIRE_FRAME_STORED, (uint32_t)sizeof *frame);
    if (frame == NULL)
        return CHAIN_PACKET_FULL;
    frame->sequence = chain_stored_here(packet->set, vnode);
    chain_note(packet->link, packet->class, chain, LINK_FRAME_STORED, 0, 0);
    return CHAIN_DONE;
}

enum chain_fill chain_put_sayings(struct chain_packet *packet)
{
    struct chain_set *set = packet->set;
    uint32_t vnode;
    while ((vnode = packet->link->saying_first) != CHAIN_NO_ITEM) {
        if (chain_put_stored(packet, vnode) == CHAIN_PACKET_FULL)
            return CHAIN_PACKET_FULL;
        chain_unsay(set, vnode);
    }
    return CHAIN_DONE;
}

enum chain_fill chain_put_due(struct chain_packet *packet, uint32_t vnode)
{
    struct chain *chain = &packet->set->chain[vnode];
    if ((chain->due[CHAIN_DOWN] & CHAIN_DUE_SYNC) != 0) {
        if (chain_put_sync(packet, vnode) == CHAIN_PACKET_FULL)
            return CHAIN_PACKET_FULL;
        chain->due[CHAIN_DOWN] &= (uint8_t)~CHAIN_DUE_SYNC;
    }
    if ((chain->due[CHAIN_DOWN] & CHAIN_DUE_TOLD) != 0) {
        if (chain_put_number(packet, vnode, LINK_FRAME_TOLD) == CHAIN_PACKET_FULL)
            return CHAIN_PACKET_FULL;
        chain->due[CHAIN_DOWN] &= (uint8_t)~CHAIN_DUE_TOLD;
    }
    return CHAIN_DONE;
}

/*
 * Will it be sent as news? chain_scan took back that it was ever sent. Such frames must not stand
 * before what is sent anew: the successor may withhold them until it has just that.
 */
static bool chain_unsaid(const struct chain_set *set, const struct link_frame *frame)
{
    const struct chain *chain = &set->chain[frame->vnode];
    if (frame->sequence == chain->sent + 1)
        return frame->kind == LINK_FRAME_ENTRY || frame->part >= set->live[frame->vnode].parts_sent;
    return frame->sequence > chain->sent;
}

enum chain_fill chain_put_again(struct chain_packet *packet, const struct link_frame *frame)
{
    struct chain_set *set = packet->set;
    const struct chain *chain = &set->chain[frame->vnode];
    if (frame->generation != chain->generation)
        return CHAIN_DONE; /* the chain changed: all that is of use is said in the new epoch */
    if (frame->kind == LINK_FRAME_COMMITTED)
        return chain_put_up(packet, frame->vnode);
    if (frame->kind == LINK_FRAME_TOLD)
        return chain_put_number(packet, frame->vnode, LINK_FRAME_TOLD);
    if (frame->kind == LINK_FRAME_STORED)
        return chain_put_stored(packet, frame->vnode);
    if (frame->sequence <= chain_passed(set, frame->vnode) && !MUTANT(resend_released))
        return CHAIN_DONE;
    if (!chain_sends(set, frame->vnode) ||
        (frame->sequence <= log_released(set->log, frame->vnode) && !MUTANT(resend_released)))
        return CHAIN_DONE; /* to a joiner that begins anew */
    if (chain_unsaid(packet->set, frame))
        return CHAIN_DONE;
    const struct wire_entry *entry = log_entry(set->log, frame->vnode, frame->sequence);
    enum chain_fill fill =
        frame->kind == LINK_FRAME_ENTRY
            ? chain_add_entry(packet->link, packet->class, chain, entry, wire_entry_bytes(entry))
            : chain_put_part(packet, frame->vnode, entry, frame->part);
    if (fill == CHAIN_DONE)
        COUNT(set->counters->entries_resent);
    return fill;
}
