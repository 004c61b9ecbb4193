/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A packet, written in place.
 */
#include <string.h>

#include "engine/base/assert.h"
#include "engine/wire/crc.h"
#include "engine/wire/frames.h"

/* Bytes of a packet that frames may fill. */
static inline uint32_t build_limit(uint32_t packet_bytes)
{
    const uint32_t limit = packet_bytes - WIRE_AUTH_BYTES;
    if (TORC_LIKELY(limit >= WIRE_PACKET_MIN && limit <= WIRE_JUMBO_LENGTH_MAX))
        return limit;
    /* A peer that takes nothing gets no room, which does no harm. */
    return packet_bytes > WIRE_JUMBO_BYTES ? WIRE_JUMBO_LENGTH_MAX : WIRE_PACKET_MIN;
}

void wire_start(struct wire_builder *builder, void *buffer, uint32_t packet_bytes,
    const struct wire_packet *header)
{
    memcpy(buffer, header, sizeof *header);
    *builder = (struct wire_builder){
        .packet = buffer, .used = WIRE_PACKET_MIN, .limit = build_limit(packet_bytes)};
}

static inline void build_header(const struct wire_builder *builder, uint8_t version)
{
    struct wire_packet *header = (struct wire_packet *)builder->packet;
    const uint32_t length = builder->used;
    const uint16_t frames = builder->frames;
    TORC_ASSERT(frames > 0);
    header->magic = WIRE_MAGIC;
    header->version = version;
    header->length = (uint16_t)length;
    header->frames = frames;
}

/* Continues the packet's CRC over the frames from `at` on, and writes it. Returns the length. */
static __attribute__((noinline)) uint32_t build_crc(
    struct wire_packet *header, const uint8_t *at, uint64_t crc)
{
    const uint8_t *end = (const uint8_t *)header + header->length;
    while (at < end) {
        const struct wire_frame *frame = (const struct wire_frame *)at;
        crc = wire_crc_frame(crc, frame, frame->type);
        at += frame->length;
    }
    TORC_ASSERT(at == end);
    header->crc = (uint32_t)crc;
    return header->length;
}

/* The same, without a call as long as the frames are of this constant type. The CRC covers a READ
 * as it does a WRITE. */
static inline __attribute__((always_inline)) uint32_t build_crc_of(
    struct wire_packet *header, uint64_t crc, enum wire_frame_type type)
{
    const uint8_t *at = (const uint8_t *)(header + 1),
                  *end = (const uint8_t *)header + header->length;
    do {
        const struct wire_frame *frame = (const struct wire_frame *)at;
        const bool is_read = type == WIRE_FRAME_WRITE && frame->type == WIRE_FRAME_READ;
        if (TORC_UNLIKELY(frame->type != type) && !is_read)
            return build_crc(header, at, crc);
        crc = wire_crc_frame(crc, frame, type);
        at += frame->length;
    } while (at < end);
    TORC_ASSERT(at == end);
    header->crc = (uint32_t)crc;
    return header->length;
}

inline __attribute__((always_inline)) uint32_t wire_seal_request(
    struct wire_builder *builder, uint64_t cluster)
{
    struct wire_packet *header = (struct wire_packet *)builder->packet;
    build_header(builder, WIRE_VERSION);
    return build_crc_of(header, wire_crc_header(header, cluster), WIRE_FRAME_WRITE);
}

__attribute__((noinline)) uint32_t wire_seal(struct wire_builder *builder, uint64_t cluster)
{
    struct wire_packet *header = (struct wire_packet *)builder->packet;
    const uint8_t type = header->type;
    if (TORC_UNLIKELY(!wire_is_data_path(type)))
        return wire_seal_as(builder, cluster, WIRE_VERSION);
    build_header(builder, WIRE_VERSION);
    const uint64_t crc = wire_crc_header(header, cluster);
    if (type == WIRE_DATA)
        return build_crc_of(header, crc, WIRE_FRAME_FORWARD);
    return build_crc_of(header, crc, WIRE_FRAME_REPLY);
}

__attribute__((noinline)) uint32_t wire_seal_as(
    struct wire_builder *builder, uint64_t cluster, uint8_t version)
{
    struct wire_packet *header = (struct wire_packet *)builder->packet;
    build_header(builder, version);
    return build_crc(header, (const uint8_t *)(header + 1),
        wire_crc_header(header, wire_seed(header, builder->used, cluster)));
}
