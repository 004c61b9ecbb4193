/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Fragments of large values travel in jumbo frames if the client's port carries them. Whether the
 * path and the node do, the client finds by trying. If such fragments do not arrive, it uses usual
 * ones for a while: a second at first, then twice as long each time.
 */
#include "engine/base/mutant.h"
#include "engine/client/core.h"

#define PAUSE_NS  UINT64_C(1000000000)
#define DOUBLINGS 9u /* at most: 8.5 minutes */

uint32_t client_jumbo_bytes(const struct client_core *core)
{
    const uint32_t own = core->config.packet_bytes & ~(WIRE_ALIGN - 1);
    const bool is_usable = own >= WIRE_JUMBO_BYTES_MIN && core->now_ns >= core->mtu.jumbo_ns &&
                           core->packet_bytes >= client_mtu_packet_bytes(core, WIRE_MTU_FULL) &&
                           (core->ring->level >= LEVEL_JUMBO || MUTANT(jumbo_below_level));
    return !is_usable ? 0 : own < WIRE_JUMBO_BYTES ? own : WIRE_JUMBO_BYTES;
}

void client_jumbo_passed(struct client_core *core)
{
    core->mtu.jumbo_failures = 0;
}

void client_jumbo_failed(struct client_core *core, struct client_request *request)
{
    struct client_mtu *mtu = &core->mtu;
    if (core->now_ns >= mtu->jumbo_ns) {
        mtu->jumbo_ns = core->now_ns + (PAUSE_NS << mtu->jumbo_failures);
        mtu->jumbo_failures += mtu->jumbo_failures < DOUBLINGS;
        core->counters.mtu_changes++;
    }
    request->tries = 0;
    if (client_is_read(request))
        client_get_fragments_shorten(core, &core->large[request->large]);
    else
        client_put_fragments_shorten(core, &core->large[request->large]);
}
