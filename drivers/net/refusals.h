/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Peers to which the kernel refuses to send trains of packets (UDP_SEGMENT, udp(7)), because of
 * IPsec or a small MTU on the way. Other peers still get trains.
 */
#ifndef NET_REFUSALS_H
#define NET_REFUSALS_H

#include <stdbool.h>
#include <stdint.h>

#define REFUSALS   64u            /* a power of 2 */
#define REFUSAL_NS 60000000000ull /* then a train is tried again: routes change */

/* One thread's. A peer may take another one's place, whose next train is then refused again. */
struct refusals {
    struct {
        uint32_t ip;
        uint64_t until_ns;
    } peer[REFUSALS];
};

static inline uint32_t refusals_index(uint32_t ip)
{
    return (ip ^ ip >> 8 ^ ip >> 16) & (REFUSALS - 1);
}

static inline void refusals_add(struct refusals *refusals, uint32_t ip, uint64_t now_ns)
{
    refusals->peer[refusals_index(ip)].ip = ip;
    refusals->peer[refusals_index(ip)].until_ns = now_ns + REFUSAL_NS;
}

/* Was a train to the peer refused, within REFUSAL_NS? */
static inline bool refusals_has(const struct refusals *refusals, uint32_t ip, uint64_t now_ns)
{
    const uint32_t entry = refusals_index(ip);
    return refusals->peer[entry].ip == ip && now_ns < refusals->peer[entry].until_ns;
}

#endif
