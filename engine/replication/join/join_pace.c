/* SPDX-License-Identifier: BSD-3-Clause
 *
 * When a joiner requests the next pieces of a snapshot, and how many. The joiner alone sets the
 * pace, since a tail sends only what was requested. Two limits apply to all fetches of a worker
 * together: its share of time (`join_percent`), and the bandwidth that an operator set.
 */
#include "engine/base/mutant.h"
#include "engine/replication/vnode_internal.h"

#define PACE_SECOND_NS   1000000000u
#define PACE_BURST_NS    1000000u /* one request is for what the bandwidth allows in this time */
/* Bytes a second of a worker, however many its node has. With less, a tail would end a snapshot
 * as idle between two requests. */
#define PACE_WORKER_MIN  4096u
#define PACE_PIECES_BUSY 4u        /* of one request while clients are active */
#define PACE_BUSY_NS     10000000u /* clients count as active for so long after a request */
#define PACE_LONG_BYTES  131072u   /* a shorter snapshot is over before it matters */

/* Returns the maximum number of workers of the chain's last two members. It reads the ring, since a
 * vnode that the ring has dropped may still be fetching. */
static uint16_t workers_of(const struct ring *ring, uint32_t place)
{
    const uint8_t places = ring_chain_places(ring, place);
    uint16_t max = 1;
    for (uint8_t i = places > 2 ? places - 2 : 0; i < places; i++) {
        const uint16_t workers = ring->member[ring_chain(ring, place)[i].member].workers;
        max = workers > max ? workers : max;
    }
    return max;
}

/*
 * Bytes a second that this worker may fetch; 0: any number. Under a limit, each worker of a tail
 * feeds one joiner at a time (join_source.c). So the tail's node keeps to the limit, too, if the
 * node with more workers decides how the bandwidth is divided.
 */
static uint64_t pace_bandwidth(const struct vnode_set *set, uint32_t vnode)
{
    if (!join_is_limited(set) || set->ring == NULL || MUTANT(bandwidth_ignored))
        return 0;
    const uint64_t share = set->join_bandwidth / workers_of(set->ring, set->vnode[vnode].place);
    return share > PACE_WORKER_MIN ? share : PACE_WORKER_MIN;
}

/*
 * A worker serves nobody while it reads or restores the pieces of one request. So a long snapshot
 * comes in small requests while clients are active. They grow if the joiner falls behind.
 */
static uint32_t pieces_beside_clients(struct vnode_set *set, const struct vnode_fetch *fetch)
{
    const uint64_t served = set->counters->entries_received + set->counters->client_requests;
    if (served != set->join_served) {
        set->join_served = served;
        set->join_served_ns = set->chains.now_ns;
    }
    const bool is_busy = served != 0 && set->chains.now_ns - set->join_served_ns < PACE_BUSY_NS;
    if (!is_busy || fetch->bytes < PACE_LONG_BYTES)
        return VNODE_FETCH_PIECES;
    return PACE_PIECES_BUSY << set->vnode[fetch->vnode].join_tries / 2;
}

uint16_t join_pace_pieces(struct vnode_set *set, const struct vnode_fetch *fetch)
{
    const uint64_t bandwidth = pace_bandwidth(set, fetch->vnode);
    const uint64_t allowed = 1 + bandwidth / (PACE_SECOND_NS / PACE_BURST_NS) / WIRE_PACKET_BYTES;
    const uint32_t pieces = pieces_beside_clients(set, fetch);
    return (uint16_t)(bandwidth != 0 && allowed < pieces ? allowed : pieces);
}

void join_pace_received(struct vnode_set *set, struct vnode_fetch *fetch, uint32_t bytes)
{
    const uint64_t bandwidth = pace_bandwidth(set, fetch->vnode);
    fetch->bytes += bytes;
    if (bandwidth == 0)
        return;
    /* The time since the request counts, so that round trips do not lower the rate. */
    const uint64_t now_ns = set->chains.now_ns;
    const uint64_t from_ns = now_ns > PACE_BURST_NS ? now_ns - PACE_BURST_NS : 0;
    if (set->join_paid_ns < from_ns)
        set->join_paid_ns = from_ns;
    set->join_paid_ns += (uint64_t)bytes * PACE_SECOND_NS / bandwidth;
}

/* Returns how many vnodes of this worker fetch a snapshot now. */
static uint32_t fetches(const struct vnode_set *set)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < VNODE_FETCHES; i++)
        count += set->fetch[i].vnode != VNODE_NONE &&
                 set->vnode[set->fetch[i].vnode].join == VNODE_JOIN_FETCH;
    return count;
}

uint64_t join_pace_next_ns(const struct vnode_set *set, const struct vnode_fetch *fetch)
{
    const uint64_t now_ns = set->chains.now_ns;
    const uint32_t percent = set->join_percent << set->vnode[fetch->vnode].join_tries;
    uint64_t next_ns = now_ns;
    if (fetch->asked_ns != 0 && percent < 100)
        next_ns += (now_ns - fetch->asked_ns) * (100 * fetches(set) - percent) / percent;
    return join_is_limited(set) && set->join_paid_ns > next_ns ? set->join_paid_ns : next_ns;
}
