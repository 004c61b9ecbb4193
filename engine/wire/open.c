/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Checks a received packet completely. The resulting view needs no further checks.
 */
#include <string.h>

#include "engine/base/assert.h"
#include "engine/base/mutant.h"
#include "engine/wire/frames.h"

/* Checks the fields that say how to read the rest. */
static enum wire_drop open_header(const void *packet, size_t bytes, struct wire_packet *header)
{
    if (bytes < WIRE_PACKET_MIN)
        return WIRE_DROP_short_packet;
    memcpy(header, packet, sizeof *header);
    if (header->magic != WIRE_MAGIC)
        return WIRE_DROP_bad_magic;
    if (TORC_UNLIKELY(header->version != WIRE_VERSION) && header->type != WIRE_REFUSE)
        return WIRE_DROP_bad_version;
    if (TORC_LIKELY(bytes == header->length && bytes <= WIRE_LENGTH_MAX))
        return WIRE_TAKEN;
    return bytes < header->length || header->length < WIRE_PACKET_MIN ? WIRE_DROP_short_packet
                                                                      : WIRE_DROP_long_packet;
}

/* True for packets with a single frame, so that no answer is longer than its request. */
static bool carries_one_frame(uint8_t type)
{
    return type == WIRE_HELLO || (type >= WIRE_INFO && type != WIRE_CONTROL);
}

/* Checks what the header means. Its CRC was right. */
static inline __attribute__((always_inline)) enum wire_drop open_meaning(
    const struct wire_packet *header)
{
    if (header->type < WIRE_HELLO || header->type > WIRE_ANSWER)
        return WIRE_DROP_bad_type;
    if (header->flags != 0)
        return WIRE_DROP_bad_flags;
    const bool of_client =
        header->type == WIRE_REQUEST || header->type == WIRE_INFO || header->type == WIRE_ADMIN;
    if (of_client && header->sender_incarnation == 0)
        return WIRE_DROP_bad_request; /* whose sessions would be anybody's */
    if (carries_one_frame(header->type) && header->frames != 1)
        return WIRE_DROP_bad_frame_count;
    return WIRE_TAKEN;
}

/* The seal has checked magic, version and length. */
static __attribute__((noinline)) enum wire_drop open_signed(
    const void *packet, struct wire_view *view)
{
    view->frames = (const uint8_t *)packet + WIRE_PACKET_MIN;
    view->end = (const uint8_t *)packet + view->header.length;
    const enum wire_drop drop = open_meaning(&view->header);
    return drop == WIRE_TAKEN ? wire_frames_open_signed(view) : drop;
}

enum wire_drop wire_open(const void *packet, size_t bytes, uint64_t cluster, struct wire_view *view)
{
    enum wire_drop drop = open_header(packet, bytes, &view->header);
    if (TORC_UNLIKELY(drop != WIRE_TAKEN))
        return drop == WIRE_DROP_long_packet && bytes == (view->header.length | WIRE_SIGNED)
                   ? open_signed(packet, view)
                   : drop;
    view->frames = (const uint8_t *)packet + WIRE_PACKET_MIN;
    view->end = (const uint8_t *)packet + bytes;
    uint32_t crc = wire_packet_crc_start(packet, bytes, cluster);
    enum wire_drop fault;
    drop = wire_frames_open(view, &crc, &fault);
    if (TORC_UNLIKELY(drop != WIRE_TAKEN))
        return drop;
    if (TORC_UNLIKELY(crc != view->header.crc && !MUTANT(packet_crc_unchecked)))
        return WIRE_DROP_bad_packet_crc;
    drop = open_meaning(&view->header);
    return drop == WIRE_TAKEN ? fault : drop;
}

uint16_t wire_peek_worker(const void *packet, size_t bytes)
{
    const struct wire_packet *header = packet;
    if (bytes < WIRE_PACKET_MIN || header->magic != WIRE_MAGIC)
        return 0;
    return header->receiver_worker;
}
