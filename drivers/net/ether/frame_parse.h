/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What a received frame is. frame_udp_fast knows the frame that nearly every frame is, in few
 * instructions; frame_parse knows them all and names what is wrong. They agree: what the first
 * accepts, the second calls FRAME_UDP with the same view.
 */
#ifndef ETHER_FRAME_PARSE_H
#define ETHER_FRAME_PARSE_H

#include <torc/driver.h>

#include "drivers/net/ether/frame_checksum.h"

#define FRAME_MTU_MIN 1280u /* the engine adapts to any MTU from this one on */

enum frame_kind {
    FRAME_UDP,          /* a payload for one of our ports */
    FRAME_ARP_REQUEST,  /* who has our address? */
    FRAME_ARP_REPLY,    /* an answer to us */
    FRAME_ARP_PROBED,   /* a neighbour answers a probe */
    FRAME_ARP_NEWS,     /* somebody tells everybody where an address is */
    FRAME_ECHO,         /* ICMP echo request to us, checksum right */
    FRAME_TOO_BIG,      /* ICMP: a router on our path has an MTU below FRAME_MTU_MIN */
    FRAME_NOT_FOR_US,   /* another station, address, protocol or port */
    FRAME_BAD_CHECKSUM, /* IPv4, UDP or ICMP */
    FRAME_MALFORMED,    /* too short, lengths that cannot be, fragments */
};

struct frame_view {
    const uint8_t *payload; /* UDP */
    uint32_t payload_bytes;
    struct torc_addr from;
    uint64_t from_mac;
    uint16_t to_port;
    uint8_t ecn;        /* UDP: enum torc_ecn */
    uint32_t ip_bytes;  /* ECHO: of the IPv4 header; */
    uint32_t all_bytes; /* ECHO: the IPv4 packet's length, without what pads the frame */
};

/* What the port has checked already. */
#define FRAME_IPV4_CHECKED 1u /* the IPv4 header's checksum is right */
#define FRAME_UDP_CHECKED  2u /* the UDP checksum is right */

/* Never reads past data + bytes. */
enum frame_kind frame_parse(const struct frame_self *self, const uint8_t *data, uint32_t bytes,
    unsigned checked, struct frame_view *view);

/* Does the frame carry our tag, or none if we have none? Of at least l2_bytes. */
static inline bool frame_tag_is_ours(const struct frame_self *self, const uint8_t *data)
{
    if (__builtin_expect(self->vlan == 0, 1))
        return true;
    return frame_load16(data + 12) == FRAME_TYPE_VLAN &&
           (frame_load16(data + 14) & 0xfffu) == self->vlan;
}

#if __BYTE_ORDER__ != __ORDER_LITTLE_ENDIAN__
#error "the code below is for a little-endian machine"
#endif

#define FRAME_FAST_FIRST 0x45u /* the IPv4 header's first byte: version 4, 5 words */
#define FRAME_FAST_FRAGMENT                                                                        \
    0x3fffu /* of its flags and offset: any of these bits marks a fragment */

static inline uint64_t frame_load_raw64(const uint8_t *p)
{
    uint64_t raw;
    memcpy(&raw, p, sizeof raw);
    return raw;
}

/*
 * Is the checksum of an IPv4 header without options right? In ones' complement a sum that is not 0
 * is -0 if 0xffff divides it, however many words were added at once.
 */
static inline bool frame_sum_ok(const uint8_t *ip)
{
    const uint64_t middle = frame_load_raw64(ip + 8);
    uint32_t last;
    memcpy(&last, ip + 16, sizeof last);
    uint64_t sum = frame_load_raw64(ip) + middle;
    sum += sum < middle; /* the carry goes round */
    sum += last;
    sum += sum < last;
    return sum % 0xffff == 0;
}

/*
 * True, and the view, if the frame is UDP for us in an IPv4 header without options and all is
 * right; false says only that frame_parse is to look at it. Never reads past data + bytes.
 */
static inline bool frame_udp_fast(const struct frame_self *self, const uint8_t *data,
    uint32_t bytes, unsigned checked, struct frame_view *view)
{
    const uint8_t *ip = data + self->l2_bytes;
    const uint8_t *udp = ip + FRAME_IPV4_BYTES;
    if (__builtin_expect(bytes < self->l2_bytes + FRAME_IP_UDP_BYTES, 0))
        return false;
    uint32_t to_ip;
    memcpy(&to_ip, ip + 16, sizeof to_ip);
    if (__builtin_expect((frame_load_raw64(data) ^ self->mac) << 16 != 0, 0) ||
        __builtin_expect(frame_load16(ip - 2) != FRAME_TYPE_IPV4, 0) ||
        __builtin_expect(ip[0] != FRAME_FAST_FIRST, 0) ||
        __builtin_expect((frame_load16(ip + 6) & FRAME_FAST_FRAGMENT) != 0, 0) ||
        __builtin_expect(ip[9] != FRAME_PROTO_UDP, 0) ||
        __builtin_expect(to_ip != self->ip_raw, 0) || !frame_tag_is_ours(self, data))
        return false;
    uint32_t total = frame_load16(ip + 2);
    uint32_t udp_bytes = frame_load16(udp + 4);
    uint16_t to_port = frame_load16(udp + 2);
    if (__builtin_expect((uint16_t)(to_port - self->base_port) >= self->ports, 0) ||
        __builtin_expect(udp_bytes < FRAME_UDP_BYTES, 0) ||
        __builtin_expect(udp_bytes + FRAME_IPV4_BYTES > total, 0) ||
        __builtin_expect(total > bytes - self->l2_bytes, 0))
        return false;
    if (!(checked & FRAME_IPV4_CHECKED) && __builtin_expect(!frame_sum_ok(ip), 0))
        return false;
    if (frame_load16(udp + 6) && !(checked & FRAME_UDP_CHECKED) &&
        !frame_udp_ok(ip, udp, udp_bytes, self->accept_partial))
        return false;
    view->payload = udp + FRAME_UDP_BYTES;
    view->payload_bytes = udp_bytes - FRAME_UDP_BYTES;
    view->from.ip = frame_load32(ip + 12);
    view->from.port = frame_load16(udp);
    view->from_mac = frame_load_raw64(data + FRAME_MAC_BYTES) & FRAME_MAC_MASK;
    view->to_port = to_port;
    view->ecn = ip[1] & TORC_ECN_MASK;
    return true;
}

#endif
