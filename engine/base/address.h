/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What the 32 bits of an address (torc_addr.ip) stand for.
 *
 *   0.0.0.0/8     no address: a name that has not resolved yet, or a member whose address was taken
 *   224.0.0.0/4   the handle of an IPv6 address. No packet comes from this range, which is
 * multicast all others    themselves
 *
 * A handle is a hash, so it is the same in every process, and entries and tables need no more than
 * 32 bits. address_book.h finds the 16 bytes behind a handle.
 *
 * Context: pure functions; any thread.
 */
#ifndef BASE_ADDRESS_H
#define BASE_ADDRESS_H

#include <string.h>

#include <torc/types.h>

/* In network byte order. Beside an IPv4 address it is all 0. */
struct ipv6 {
    uint8_t byte[16];
};

static inline bool address_equals(struct torc_addr one, struct torc_addr other)
{
    return one.ip == other.ip && one.port == other.port;
}

static inline bool ip_is_none(uint32_t ip)
{
    return ip >> 24 == 0;
}

static inline bool ip_is_handle(uint32_t ip)
{
    return ip >> 28 == 0xe;
}

static inline bool ipv6_equals(const struct ipv6 *one, const struct ipv6 *other)
{
    return memcmp(one, other, sizeof *one) == 0;
}

/* Handles are stored and sent, so this function never changes. */
static inline uint32_t ipv6_handle(const struct ipv6 *ipv6)
{
    uint64_t word[2], hash = 0;
    memcpy(word, ipv6, sizeof word);
    for (unsigned i = 0; i < 2; i++) {
        hash ^= word[i];
        hash = (hash ^ hash >> 30) * 0xbf58476d1ce4e5b9u;
        hash = (hash ^ hash >> 27) * 0x94d049bb133111ebu;
    }
    return 0xe0000000u | (uint32_t)(hash >> 36);
}

/* True if `ip` is the handle of `ipv6`; or if it is no handle, and `ipv6` is all 0. */
static inline bool ipv6_fits(uint32_t ip, const struct ipv6 *ipv6)
{
    return ip_is_handle(ip) ? ipv6_handle(ipv6) == ip : ipv6_equals(ipv6, &(struct ipv6){0});
}

/* As people read it: "10.0.0.1:7400", "[2001:db8::1]:7400" or "none". Port 0 is left out. */
struct address_text {
    char text[sizeof "[ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff]:65535"];
};
struct address_text address_text(struct torc_addr address);

#endif
