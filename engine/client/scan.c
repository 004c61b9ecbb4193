/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Scans: reads that name a partition instead of a key. All else is as with other reads: retries,
 * other members, answers in fragments.
 */
#include <torc/error.h>
#include <torc/service.h>

#include "engine/client/core.h"

int client_core_scan(struct client_core *core, struct client_call *call, uint16_t partition)
{
    if (core->ring == NULL)
        return -TORC_EAGAIN;
    call->operation = WIRE_OP_SCAN;
    call->class = CLIENT_CLASS_SCAN;
    const int status = client_core_submit(core, call);
    if (status == 0)
        core->expiry[core->submitted[(core->submitted_put - 1) & core->submitted_mask]] = partition;
    return status;
}

bool client_scan_route(const struct client_core *core, struct client_request *request)
{
    const struct ring *ring = core->ring;
    const struct ring_bucket *bucket =
        ring_bucket_find(ring->bucket, ring->buckets, request->bucket);
    const uint64_t partition = core->expiry[client_index(core, request)];
    if (!client_is_scan(request) || bucket == NULL ||
        partition >= ring->class[bucket->class].partitions)
        return false;
    request->partition = ring->class[bucket->class].first + (uint32_t)partition;
    request->routed = true;
    return true;
}
