/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/link/mtu.h"

#include "engine/base/assert.h"
#include "engine/wire/messages.h"

/* Three that are too small; IPsec, WireGuard, VXLAN and Google's networks; Ethernet; one page; two
 * limits in clouds; jumbo frames. The shortest goes first: a driver may join a packet and a shorter
 * one behind it (GSO), and a bridge passes such a pair whatever its MTU. */
static const uint16_t mtus[MTU_PROBES_MAX] = {
    576, 1000, 1200, WIRE_MTU_MIN, 1340, 1400, 1420, 1450, 1460, 1500, 3400, 8500, 8896, 9000};

uint32_t mtu_round(struct mtu_search *search, uint64_t due_ns, uint16_t bytes[MTU_PROBES_MAX])
{
    TORC_ASSERT(search->min <= search->present && search->present <= search->max);
    TORC_ASSERT(search->rounds < MTU_ROUNDS);
    uint32_t count = 0, above = search->rounds++ == 0 ? search->present - 1u : search->best;
    for (uint32_t i = 0; i < MTU_PROBES_MAX && above < search->max; i++) {
        const uint32_t length = wire_interface_packet_bytes(mtus[i]);
        if (length > above && length >= search->min)
            above = bytes[count++] = (uint16_t)(length < search->max ? length : search->max);
    }
    search->due_ns = due_ns;
    return count;
}

void mtu_answered(struct mtu_search *search, uint32_t bytes)
{
    if (bytes > search->best && bytes <= search->max)
        search->best = (uint16_t)bytes;
}

bool mtu_is_found(const struct mtu_search *search, uint64_t now_ns)
{
    return search->best == search->max ||
           (search->rounds == MTU_ROUNDS && now_ns >= search->due_ns);
}

uint32_t mtu_for(uint32_t bytes)
{
    uint32_t i = 0;
    while (i + 1 < MTU_PROBES_MAX && wire_interface_packet_bytes(mtus[i]) < bytes)
        i++;
    return mtus[i];
}

uint64_t mtu_pause_ns(uint32_t failures)
{
    return failures < 10 ? UINT64_C(1000000000) << failures : MTU_PAUSE_MAX_NS;
}
