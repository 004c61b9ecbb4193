/* SPDX-License-Identifier: BSD-3-Clause
 *
 * CRC32C for the hot path. A packet is mostly a few short runs (56 bytes of headers, 52 of an
 * entry's), for which a chain of crc32 instructions in place takes less than half the time of a
 * call to ISA-L; from 208 bytes on ISA-L's folding wins. Both give the same number.
 *
 * Internal to engine/wire.
 */
#ifndef WIRE_CRC_H
#define WIRE_CRC_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <isa-l/crc.h>

#include "engine/wire/wire.h"

#ifdef __SSE4_2__
#include <nmmintrin.h>
#endif

/* ISA-L takes its bytes without const; it only reads them. */
static inline uint32_t wire_crc_long(uint32_t seed, const uint8_t *bytes, size_t count)
{
    return crc32_iscsi((unsigned char *)(uintptr_t)bytes, (int)count, seed);
}

#ifdef __SSE4_2__
/* Continue over four or eight bytes. The second holds the CRC in 64 bits, as its instruction does.
 */
static inline uint32_t wire_crc_four(uint32_t crc, uint32_t four)
{
    return _mm_crc32_u32(crc, four);
}
static inline uint64_t wire_crc_word(uint64_t crc, uint64_t word)
{
    return _mm_crc32_u64(crc, word);
}
#else
static inline uint32_t wire_crc_four(uint32_t crc, uint32_t four)
{
    return wire_crc_long(crc, (const uint8_t *)&four, sizeof four);
}
static inline uint64_t wire_crc_word(uint64_t crc, uint64_t word)
{
    return wire_crc_long((uint32_t)crc, (const uint8_t *)&word, sizeof word);
}
#endif

static inline uint64_t wire_crc_eight(uint64_t crc, const uint8_t *bytes)
{
    uint64_t eight;
    memcpy(&eight, bytes, sizeof eight);
    return wire_crc_word(crc, eight);
}

#ifdef __SSE4_2__
/* The word that lies so many words before `end`, and then those after it. */
#define WIRE_CRC_FROM(words)                                                                       \
    case words:                                                                                    \
        crc = wire_crc_eight(crc, end - sizeof(uint64_t) * (words));                               \
        __attribute__((fallthrough));
#define WIRE_CRC_FROM_5(words)                                                                     \
    WIRE_CRC_FROM(words)                                                                           \
    WIRE_CRC_FROM((words)-1)                                                                       \
    WIRE_CRC_FROM((words)-2) WIRE_CRC_FROM((words)-3) WIRE_CRC_FROM((words)-4)

/*
 * Continues from `seed`; count is at most INT_MAX. One jump leads into a row of crc32 instructions,
 * so the processor has one branch to predict, whatever the length.
 */
static inline __attribute__((always_inline)) uint32_t wire_crc_run(
    uint32_t seed, const uint8_t *bytes, size_t count)
{
    const uint8_t *end = bytes + (count & ~(size_t)7);
    uint64_t crc = seed;
    switch (count / sizeof(uint64_t)) {
        WIRE_CRC_FROM_5(25)
        WIRE_CRC_FROM_5(20)
        WIRE_CRC_FROM_5(15)
        WIRE_CRC_FROM_5(10)
        WIRE_CRC_FROM_5(5)
    case 0:
        break;
    default:
        return wire_crc_long(seed, bytes, count);
    }
    uint32_t rest = (uint32_t)crc, four;
    if (count % sizeof(uint64_t) == 0)
        return rest;
    if (count & 4) {
        memcpy(&four, end, sizeof four);
        rest = _mm_crc32_u32(rest, four);
        end += sizeof four;
    }
    for (count &= 3; count > 0; count--)
        rest = _mm_crc32_u8(rest, *end++);
    return rest;
}
#else
#define wire_crc_run wire_crc_long
#endif

/*
 * Returns a packet's CRC up to the end of its header. `seed` is what wire_seed returns.
 *
 *   version ... header | head | body           | head | body ...
 *   '-- first run -----' '-- a run a frame; own CRCs are not covered
 */
static inline uint32_t wire_crc_header(const void *packet, uint64_t seed)
{
    const size_t from = offsetof(struct wire_packet, version);
    return wire_crc_run((uint32_t)wire_crc_word(WIRE_CRC_START, seed),
        (const uint8_t *)packet + from, WIRE_PACKET_MIN - from);
}

/*
 * Continues a packet's CRC over a frame. Of frames whose bodies have CRCs of their own, it covers
 * only the head. `type` is frame->type, or a constant that equals it.
 */
static inline __attribute__((always_inline)) uint32_t wire_crc_frame(
    uint32_t seed, const struct wire_frame *frame, uint32_t type)
{
    const uint8_t *bytes = (const uint8_t *)frame;
    if (type == WIRE_FRAME_FORWARD || type == WIRE_FRAME_WRITE || type == WIRE_FRAME_READ)
        return wire_crc_run(seed, bytes, sizeof *frame);
    if (type == WIRE_FRAME_REPLY && frame->length == sizeof(struct wire_reply))
        return wire_crc_run(seed, bytes, sizeof(struct wire_reply));
    return wire_crc(seed, bytes, frame->length);
}

#endif
