/* SPDX-License-Identifier: BSD-3-Clause
 *
 * How frames get into the packets to peers. Each link has at most one open packet, which all vnodes
 * share. An entry goes into it as soon as it is appended, while its bytes are still in the cache
 * (chain_send_now). For all else, and for an entry that did not fit, the vnode only joins a list of
 * the link, which send.c works off at the end of the step.
 *
 * A link keeps no copy of what it has sent. It notes the vnode and number of each frame, and a lost
 * one is built again from the log (send_rare.c).
 */
#ifndef SEND_PACKET_H
#define SEND_PACKET_H

#include "engine/base/assert.h"
#include "engine/replication/chain.h"

/* The link's packet, being filled at the end of the loop. */
struct chain_packet {
    struct chain_set *set;
    struct link *link;
    uint32_t rank;                    /* what is put into it now */
    struct wire_committed *committed; /* the last COMMITTED frame; NULL: none yet */
};

enum chain_fill { CHAIN_DONE, CHAIN_PACKET_FULL };

static inline uint32_t chain_rank(const struct chain *chain, enum chain_direction direction)
{
    return direction == CHAIN_UP ? 0 : chain->steps;
}

/* ---- frames ---- */

/* Adds a frame of a vnode to the link's packet, with its head filled in. NULL: it does not fit. */
static inline __attribute__((always_inline)) void *chain_add_frame(
    struct link *link, const struct chain *chain, enum wire_frame_type type, uint32_t bytes)
{
    if (!link_packet_takes(link, wire_pad(bytes)))
        return NULL;
    return wire_add_for(&link->packet, type, bytes, chain_partition_word(chain), chain->epoch);
}

/* Notes that the frame that was added last must arrive. */
static inline void chain_note(struct link *link, uint32_t rank, const struct chain *chain,
    enum link_frame_kind kind, uint64_t sequence, uint32_t fragment)
{
    struct link_frame frame = {.sequence = sequence,
        .fragment = (uint16_t)fragment,
        .kind = (uint8_t)kind,
        .rank = (uint8_t)rank};
    static_assert(
        offsetof(struct chain, generation) == offsetof(struct chain, vnode) + 2 &&
            offsetof(struct link_frame, generation) == offsetof(struct link_frame, vnode) + 2,
        "copied together");
    memcpy(&frame.vnode, &chain->vnode, 4);
    link_packet_note(link, &frame);
}

/* Adds a FORWARD with an entry of so many bytes. */
static inline __attribute__((always_inline)) enum chain_fill chain_add_entry(struct link *link,
    uint32_t rank, const struct chain *chain, const struct wire_entry *entry, uint32_t bytes)
{
    struct wire_frame *frame =
        chain_add_frame(link, chain, WIRE_FRAME_FORWARD, (uint32_t)sizeof *frame + bytes);
    if (frame == NULL)
        return CHAIN_PACKET_FULL;
    chain_note(link, rank, chain, LINK_FRAME_ENTRY, entry->sequence, 0);
    wire_copy(frame + 1, entry, bytes);
    return CHAIN_DONE;
}

/* ---- entries that are sent as they are appended ---- */

/* Begins another packet to the link's peer, for an entry that did not fit the last one. False: the
 * entry must wait, since it fits no packet, or the link has no credit, or other frames wait. */
bool chain_next_packet(struct chain_set *set, struct link *link, const struct wire_entry *entry);

/* Sends the entry that was just appended. False: others are before it, so call chain_pend. */
static inline __attribute__((always_inline)) bool chain_send_now(
    struct chain_set *set, struct chain *chain, const struct wire_entry *entry, uint32_t bytes)
{
    struct link *link = &set->link[chain->link[CHAIN_DOWN]];
    /* If it overtook earlier entries, the successor would only have to park it. */
    if (TORC_UNLIKELY(chain->pending[CHAIN_DOWN] || chain->sent + 1 != chain->log.last))
        return false;
    while (TORC_UNLIKELY(chain_add_entry(link, chain_rank(chain, CHAIN_DOWN), chain, entry,
                             bytes) == CHAIN_PACKET_FULL))
        if (!chain_next_packet(set, link, entry))
            return false;
    chain->sent++;
    return true;
}

/* ---- pending.c ---- */

/* An item is a vnode and a direction, as an element of a link's list. */
static inline uint32_t chain_item(uint32_t vnode, enum chain_direction direction)
{
    return vnode * 2 + (uint32_t)direction;
}

/* chain_pend, inline for commit indexes. */
static inline void chain_list(
    struct chain_set *set, struct chain *chain, enum chain_direction direction)
{
    /* The frame is built when it is sent, so one item stands for all commits until then. */
    if (chain->pending[direction])
        return;
    const uint32_t number = chain->link[direction], rank = chain_rank(chain, direction);
    TORC_ASSERT(number != CHAIN_NO_LINK);
    struct link *link = &set->link[number];
    chain->pending[direction] = true;
    chain->pending_next[direction] = CHAIN_NO_ITEM;
    *link->pending_end[rank] = chain_item(chain->vnode, direction);
    link->pending_end[rank] = &chain->pending_next[direction];
    link->pending_ranks |= 1u << rank;
    if (TORC_UNLIKELY(!link->queued))
        chain_activate(set, number);
}

/* Marks the item as no longer pending. Returns the next item of its list. */
static inline uint32_t chain_item_done(struct chain *chain, enum chain_direction direction)
{
    chain->pending[direction] = false;
    return chain->pending_next[direction];
}

/* The link's list of a rank begins with that item from now on; CHAIN_NO_ITEM: it is empty. */
static inline void chain_list_from(struct link *link, uint32_t rank, uint32_t item)
{
    link->pending_first[rank] = item;
    if (item != CHAIN_NO_ITEM)
        return;
    link->pending_end[rank] = &link->pending_first[rank];
    link->pending_ranks &= ~(1u << rank);
}

/* ---- send.c and send_rare.c ---- */

/* Adds a frame that the link does not repeat to its packet of this step. NULL: it can have none. */
void *chain_add_unreliable(struct chain_set *set, struct link *link, const struct chain *chain,
    enum wire_frame_type type, uint32_t bytes);

/* Adds the vnode's commit index, as a frame of that kind. */
enum chain_fill chain_put_number(
    struct chain_packet *packet, uint32_t vnode, enum link_frame_kind kind);

/* Adds all that is due upstream: SYNCED, and the commit index or a joiner's acknowledgement. */
enum chain_fill chain_put_up(struct chain_packet *packet, uint32_t vnode);
/* Adds the frames of chain_pend_urgent. */
enum chain_fill chain_put_urgent(struct chain_packet *packet);
/* Adds the remaining fragments of an entry that fits no packet. */
enum chain_fill chain_put_fragments(
    struct chain_packet *packet, uint32_t vnode, const struct wire_entry *entry);
/* Builds a lost frame again from the log, unless it is out of date. */
enum chain_fill chain_put_again(struct chain_packet *packet, const struct link_frame *frame);

static inline bool chain_entry_fits(const struct link *link, const struct wire_entry *entry)
{
    return wire_fits_one(wire_entry_bytes(entry), link->packet_bytes);
}

#endif
