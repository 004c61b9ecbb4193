/* SPDX-License-Identifier: BSD-3-Clause
 *
 * CRC32C for the hot path. It is internal to engine/wire.
 *
 * UDP's checksum is weak, and covers one hop. So a request has a CRC from its client, and an entry
 * has one from its head. Both stay with the data through every packet, log and disk, and members
 * check them without computing new ones. Damage in one member's memory is therefore noticed by the
 * next member. The packet's own CRC covers the remaining bytes. It begins with the cluster's id, so
 * that a packet of another cluster fails like a damaged one.
 *
 * A packet thus consists mostly of short runs: 56 bytes of headers, or 52 of an entry's. For these,
 * a row of crc32 instructions takes less than half the time of a call to ISA-L. From 208 bytes on,
 * ISA-L's folding is faster. Both give the same number.
 *
 * The packages must run on every x86-64 processor, and some virtual ones lack that instruction. A
 * build that cannot assume it therefore asks at run time, and otherwise leaves all runs to ISA-L.
 */
#ifndef WIRE_CRC_H
#define WIRE_CRC_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <isa-l/crc.h>

#include "engine/wire/wire.h"

/* The processor's instructions, by the bytes that they take. Use them only if WIRE_CRC_NATIVE. */
#if defined(__SSE4_2__)
#include <nmmintrin.h>
#define WIRE_CRC_NATIVE true
#define WIRE_CRC_1      _mm_crc32_u8
#define WIRE_CRC_4      _mm_crc32_u32
#define WIRE_CRC_8      _mm_crc32_u64
#elif defined(__x86_64__)
/* Without SSE4.2, compilers refuse to inline the intrinsics. The assembly is volatile so that it
 * cannot be moved in front of the check. */
#define WIRE_CRC_ASM(text, crc, bytes)                                                             \
    __extension__({                                                                                \
        uint64_t sum = (crc);                                                                      \
        __asm__ volatile(text : "+r"(sum) : "rm"(bytes));                                          \
        sum;                                                                                       \
    })
#define WIRE_CRC_NATIVE        TORC_LIKELY(__builtin_cpu_supports("sse4.2"))
#define WIRE_CRC_1(crc, bytes) (uint32_t) WIRE_CRC_ASM("crc32b %1, %k0", crc, bytes)
#define WIRE_CRC_4(crc, bytes) (uint32_t) WIRE_CRC_ASM("crc32l %1, %k0", crc, bytes)
#define WIRE_CRC_8(crc, bytes) WIRE_CRC_ASM("crc32q %1, %0", crc, bytes)
#elif defined(__ARM_FEATURE_CRC32)
#include <arm_acle.h>
#define WIRE_CRC_NATIVE true
#define WIRE_CRC_1      __crc32cb
#define WIRE_CRC_4      __crc32cw
#define WIRE_CRC_8      __crc32cd
#else
#define WIRE_CRC_NATIVE        false
#define WIRE_CRC_1(crc, bytes) wire_crc_number(crc, bytes, 1)
#define WIRE_CRC_4(crc, bytes) wire_crc_number(crc, bytes, 4)
#define WIRE_CRC_8(crc, bytes) wire_crc_number(crc, bytes, 8)
#endif

/* A word at any address. Unlike a copy by memcpy, it can be the assembly's operand in memory. */
typedef uint64_t wire_crc_unaligned __attribute__((aligned(1), may_alias));

/* ISA-L takes its bytes without const; it only reads them. */
static inline uint32_t wire_crc_long(uint32_t seed, const uint8_t *bytes, size_t count)
{
    return crc32_iscsi((unsigned char *)(uintptr_t)bytes, (int)count, seed);
}

/* Continues over the lowest `count` bytes of a number, by ISA-L. It is not inlined, since a caller
 * that takes a variable's address pays for the stack protector on all of its paths. */
static __attribute__((noinline, const, unused)) uint32_t wire_crc_number(
    uint64_t crc, uint64_t number, size_t count)
{
    return wire_crc_long((uint32_t)crc, (const uint8_t *)&number, count);
}

/* Continue over four or eight bytes. The second holds the CRC in 64 bits, as its instruction does.
 */
static inline uint32_t wire_crc_four(uint32_t crc, uint32_t four)
{
    return WIRE_CRC_NATIVE ? WIRE_CRC_4(crc, four) : wire_crc_number(crc, four, sizeof four);
}
static inline uint64_t wire_crc_word(uint64_t crc, uint64_t word)
{
    return WIRE_CRC_NATIVE ? WIRE_CRC_8(crc, word) : wire_crc_number(crc, word, sizeof word);
}

#define WIRE_CRC_SHORT 208u /* bytes from which ISA-L is faster */

/* The word that lies so many words before `end`, and then those after it. */
#define WIRE_CRC_FROM(words)                                                                       \
    case words:                                                                                    \
        crc = WIRE_CRC_8(crc, ((const wire_crc_unaligned *)end)[-(words)]);                        \
        __attribute__((fallthrough));
#define WIRE_CRC_FROM_5(words)                                                                     \
    WIRE_CRC_FROM(words)                                                                           \
    WIRE_CRC_FROM((words)-1)                                                                       \
    WIRE_CRC_FROM((words)-2) WIRE_CRC_FROM((words)-3) WIRE_CRC_FROM((words)-4)

/*
 * Continues from `crc` over `count` bytes without the first `skipped` words, if that leaves fewer
 * than WIRE_CRC_SHORT. One jump leads into a row of crc32 instructions, so the processor has one
 * branch to predict, whatever the length.
 */
static inline __attribute__((always_inline)) uint64_t wire_crc_short(
    uint64_t crc, const uint8_t *bytes, size_t count, size_t skipped)
{
    if (!WIRE_CRC_NATIVE) {
        const size_t first = skipped * sizeof(uint64_t);
        return wire_crc_long((uint32_t)crc, bytes + first, count - first);
    }
    size_t words = count / sizeof(uint64_t);
    if (!__builtin_constant_p(words))
        __asm__("" : "+r"(words)); /* else gcc derives `end` from `count` again */
    const uint8_t *end = bytes + words * sizeof(uint64_t);
    switch (words - skipped) {
        WIRE_CRC_FROM_5(25)
        WIRE_CRC_FROM_5(20)
        WIRE_CRC_FROM_5(15)
        WIRE_CRC_FROM_5(10)
        WIRE_CRC_FROM_5(5)
    case 0:
        break;
    default:
        __builtin_unreachable();
    }
    if (count % sizeof(uint64_t) == 0)
        return crc;
    uint32_t rest = (uint32_t)crc, four;
    if (count & 4) {
        memcpy(&four, end, sizeof four);
        rest = WIRE_CRC_4(rest, four);
        end += sizeof four;
    }
    for (count &= 3; count > 0; count--)
        rest = WIRE_CRC_1(rest, *end++);
    return rest;
}

/* Continues from `seed`; count is at most INT_MAX. */
static inline __attribute__((always_inline)) uint32_t wire_crc_run(
    uint32_t seed, const uint8_t *bytes, size_t count)
{
    if (count >= WIRE_CRC_SHORT)
        return wire_crc_long(seed, bytes, count);
    return (uint32_t)wire_crc_short(seed, bytes, count, 0);
}

/*
 * Returns a packet's CRC up to the end of its header. `seed` is what wire_seed returns.
 *
 *   version ... header | head | body           | head | body ...
 *   '-- first run -----' '-- a run a frame; own CRCs are not covered
 */
static inline uint64_t wire_crc_header(const void *packet, uint64_t seed)
{
    _Static_assert(offsetof(struct wire_packet, version) == sizeof(uint64_t), "the second word");
    return wire_crc_short(wire_crc_word(WIRE_CRC_START, seed), packet, WIRE_PACKET_MIN, 1);
}

/*
 * Continues a packet's CRC over a frame. Of frames whose bodies have CRCs of their own, it covers
 * only the head. `type` is frame->type, or a constant that equals it.
 */
static inline __attribute__((always_inline)) uint64_t wire_crc_frame(
    uint64_t seed, const struct wire_frame *frame, uint32_t type)
{
    const uint8_t *bytes = (const uint8_t *)frame;
    if (type == WIRE_FRAME_FORWARD || type == WIRE_FRAME_WRITE || type == WIRE_FRAME_READ)
        return wire_crc_short(seed, bytes, sizeof *frame, 0);
    if (type == WIRE_FRAME_REPLY && frame->length == sizeof(struct wire_reply))
        return wire_crc_short(seed, bytes, sizeof(struct wire_reply), 0);
    if (type == WIRE_FRAME_REPLY)
        return wire_crc_run((uint32_t)seed, bytes, frame->length);
    if (type == WIRE_FRAME_LINK_ACK && frame->length == sizeof(struct wire_link_ack))
        return wire_crc_short(seed, bytes, sizeof(struct wire_link_ack), 0);
    if (TORC_UNLIKELY(frame->flags >= WIRE_FRAGMENT_JUMBO)) {
        const uint32_t head = type == WIRE_FRAME_WRITE_FRAGMENT ? sizeof(struct wire_write_fragment)
                              : type == WIRE_FRAME_FORWARD_FRAGMENT
                                  ? sizeof(struct wire_forward_fragment)
                                  : UINT32_MAX;
        return wire_crc((uint32_t)seed, bytes, frame->length < head ? frame->length : head);
    }
    return wire_crc((uint32_t)seed, bytes, frame->length);
}

#endif
