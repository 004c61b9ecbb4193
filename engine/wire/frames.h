/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What the formats say of each frame type. Internal to engine/wire.
 */
#ifndef WIRE_FRAMES_H
#define WIRE_FRAMES_H

#include "engine/wire/control.h"
#include "engine/wire/wire.h"

#define WIRE_FRAME_TYPES 40u /* 1..39; 0 stands for those that do not exist */

struct wire_frame_rule {
    uint16_t min;     /* bytes, head included */
    uint16_t max;     /* equal to min: of that size always */
    uint16_t packets; /* bit t: belongs in packets of type t */
    bool of_no_vnode; /* class, partition and epoch are 0 */
    uint8_t flags;    /* highest that the frame may have */
};

extern const struct wire_frame_rule wire_frame_rules[WIRE_FRAME_TYPES];

/* Is a frame within the `left` bytes that its packet has from there on, at least a head, and
 * aligned? A length below that of a head becomes a large number. */
static inline bool wire_frame_in_bounds(const struct wire_frame *frame, size_t left)
{
    return frame->length - sizeof *frame <= left - sizeof *frame && frame->length % WIRE_ALIGN == 0;
}

/*
 * The packet CRC as far as the end of the header; `bytes` at least WIRE_PACKET_MIN.
 *
 *   version ... header | head | body           | head | body ...
 *   '-- first run -----' '-- a run a frame; own CRCs are not covered
 */
uint32_t wire_packet_crc_start(const uint8_t *packet, size_t bytes, uint64_t cluster);

/* wire_seal for the reader of another version, whose packets of this type are laid out alike. */
uint32_t wire_seal_as(struct wire_builder *builder, uint64_t cluster, uint8_t version);

/*
 * Walks the frames of a packet that came, continues its CRC from *crc over what wire_crc_frame
 * covers of each, and in the same walk checks them against their rules and their own CRCs: *fault
 * is the first thing that is wrong with them, which means something only once the packet's CRC is
 * known to be right. WIRE_TAKEN, bad_frame_length or bad_frame_count.
 */
enum wire_drop wire_frames_open(const struct wire_view *view, uint32_t *crc, enum wire_drop *fault);
/* The same without the packet's CRC. Returns the first thing that is wrong. */
enum wire_drop wire_frames_open_signed(const struct wire_view *view);

#endif
