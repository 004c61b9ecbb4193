/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/ring/naming.h"

bool ring_host_address(uint32_t ip)
{
    return ip >> 24 != 0 && ip >> 28 < 0xe;
}

bool ring_host_ipv6(const struct ipv6 *ipv6)
{
    const uint8_t *byte = ipv6->byte;
    const bool is_link_local = byte[0] == 0xfe && (byte[1] & 0xc0) == 0x80;
    if (byte[0] == 0 && byte[1] == 0) /* but for ::1, these stand for IPv4, or for no address */
        return ipv6_equals(ipv6, &(struct ipv6){.byte[15] = 1});
    return byte[0] != 0xff && !is_link_local;
}

#define RACK_NAMED 1024u

bool ring_rack_read(const char *text, uint16_t *rack)
{
    uint32_t number = 0, hash = 2166136261u; /* FNV-1a; racks are stored, so it never changes */
    bool is_number = true;
    if (!ring_name_is_valid(text) || *text == '-')
        return false;
    for (const char *at = text; *at != 0; at++) {
        is_number &= *at >= '0' && *at <= '9';
        number = number > UINT16_MAX ? number : number * 10 + (uint8_t)(*at - '0');
        hash = (hash ^ (uint8_t)*at) * 16777619u;
    }
    *rack = (uint16_t)(is_number ? number : RACK_NAMED + hash % (UINT16_MAX + 1 - RACK_NAMED));
    return !is_number || number <= UINT16_MAX;
}

const char *ring_naming_fault(
    const char *name, struct torc_addr address, const struct ipv6 *ipv6, uint32_t workers)
{
    if (!ring_name_is_valid(name))
        return "a member's name has 1 to 31 letters, digits, dots, hyphens or underscores";
    if (!ipv6_fits(address.ip, ipv6) || (!ring_host_address(address.ip) && !ring_host_ipv6(ipv6)))
        return "a member's address is that of a host, such as 10.77.0.1; 0.x.x.x, multicast and "
               "broadcast addresses are not allowed";
    if (address.port == 0 || address.port + workers - 1 > UINT16_MAX)
        return "each worker has its own port, beginning with the member's: none may be 0 or past "
               "65535";
    return NULL;
}
