/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A worker as the grantor of read leases (rules F2 and F3). replication/read_lease.h has the
 * holder's side.
 *
 * With each acknowledgement, the worker promises its peer not to go on without it for half of
 * max_lag. It keeps that promise by adopting a ring that takes the peer out of a chain only when
 * that time is over. Until then the new chain cannot commit, since it needs each of its members.
 * A peer that begins to lag gets no more read leases (lag.c), so there is seldom anything to wait
 * for.
 *
 * A member that leaves by plan stops reading one ring earlier, when it is named as the leaver. So
 * that ring is all it needs to have. Otherwise two workers that leave each other's chains at once
 * would each wait for the other to adopt the next ring.
 *
 * The promises are timed by a clock that advances by at most a stride at a time, as in
 * cluster/lease.h. So a jump of the host's clock gains one stride, and the wait is that much
 * longer.
 */
#include "engine/node/worker.h"
#include "engine/replication/send/datagram.h"

#define STRIDES     4u   /* per read lease */
#define DECISIONS   4u   /* per stride, so that a busy worker seldom pays for one */
#define DRIFT_SHARE 256u /* a holder's clock is slower than this one by less than this part */

void worker_grant(struct worker *worker)
{
    struct worker_grants *grants = &worker->grants;
    const struct chain_set *chains = &worker->vnodes.chains;
    const uint64_t stride_ns = worker->links.lease_ns / STRIDES;
    /* The decision stands until the next one, so a read lease may begin that much later. */
    const uint64_t stands_ns = stride_ns / DECISIONS;
    const uint64_t lasts_ns =
        stands_ns + worker->links.lease_ns + worker->links.lease_ns / DRIFT_SHARE;
    if (worker->links.lease_ns == 0) {
        grants->decide_ns = UINT64_MAX;
        return;
    }
    grants->decide_ns = chains->now_ns + stands_ns;
    const uint64_t passed_ns = chains->now_ns - grants->now_ns;
    grants->at += passed_ns < stride_ns ? passed_ns : stride_ns;
    grants->now_ns = chains->now_ns;
    /* F2: whoever has waited for this node's lease has then waited for its read leases, too. */
    const bool may_grant = chains->lease && worker->clock_ns + lasts_ns < worker->lease.until_ns;
    worker->links.grants_until = may_grant ? grants->at + lasts_ns + stride_ns : 0;
    const uint64_t last_grant_ns = worker->clock_ns + (grants->decide_ns - chains->now_ns);
    TORC_ASSERT(!may_grant || last_grant_ns + worker->ring->read_lease_ns < worker->lease.until_ns);
}

void worker_grants_stop(struct worker *worker)
{
    worker->links.grants_until = worker->grants.decide_ns = 0;
}

static bool is_full_member(const struct ring *ring, uint32_t place, struct ring_replica replica)
{
    for (uint8_t i = 0; place != RING_NO_PLACE && i < ring->chain_length[place]; i++)
        if (ring_chain(ring, place)[i].member == replica.member &&
            ring_chain(ring, place)[i].worker == replica.worker)
            return true;
    return false;
}

/* Returns where `next` has the chain that `ring` has at `place`, or RING_NO_PLACE. */
static uint32_t place_in(const struct ring *next, const struct ring *ring, uint32_t place)
{
    const struct ring_class *class = ring_class_of(ring, place);
    return ring_place(next, class->number, place - class->first);
}

/* Returns NULL if the worker has no link to that peer. */
static struct link_lease *lease_of(const struct worker *worker, struct ring_replica peer)
{
    const uint32_t link =
        worker->link_by_peer[(size_t)peer.member * worker->workers_max + peer.worker];
    return link == WORKER_NO_LINK ? NULL : &worker->vnodes.chains.link[link].lease;
}

/* Marks the links to the full members that the next ring takes out of this worker's chains. It goes
 * by the rings, since a worker also grants for a chain that has found no slot yet. */
static void mark_leavers(struct worker *worker, const struct ring *next)
{
    const struct ring *ring = worker->ring;
    const struct ring_replica self = {worker_self(worker, ring), worker->number};
    for (uint32_t place = 0; place < ring->partitions; place++) {
        if (!is_full_member(ring, place, self))
            continue;
        const uint32_t next_place = place_in(next, ring, place);
        for (uint8_t i = 0; i < ring->chain_length[place]; i++) {
            const struct ring_replica peer = ring_chain(ring, place)[i];
            if (is_full_member(next, next_place, peer))
                continue;
            struct link_lease *lease = lease_of(worker, peer);
            const enum link_leave leave = ring->leaver[place] == i + 1 ? LINK_LEAVES_WITH_THIS_RING
                                                                       : LINK_LEAVES_WITH_NEXT_RING;
            /* If the peer leaves several chains, the later ring counts. */
            if (lease != NULL && lease->leave < leave)
                lease->leave = (uint8_t)leave;
        }
    }
}

/* F3, just before the worker adopts `next`: nobody whom that ring takes out of a chain can still
 * read there on this worker's promise. This does not rely on the marks on the links. */
static void assert_promises_kept(const struct worker *worker, const struct ring *next)
{
    const struct ring *ring = worker->ring;
    const struct ring_replica self = {worker_self(worker, ring), worker->number};
    for (uint32_t place = 0; place < ring->partitions; place++) {
        if (!is_full_member(ring, place, self))
            continue;
        for (uint8_t i = 0; i < ring->chain_length[place]; i++) {
            const struct ring_replica peer = ring_chain(ring, place)[i];
            const struct link_lease *lease = lease_of(worker, peer);
            const struct ring *ends_reads = ring->leaver[place] == i + 1 ? ring : next;
            TORC_ASSERT(lease == NULL || worker->grants.at >= lease->granted_until ||
                        lease->peer_epoch >= ends_reads->epoch ||
                        is_full_member(next, place_in(next, ring, place), peer));
        }
    }
}

bool worker_keeps_ring(struct worker *worker, const struct ring *next)
{
    struct worker_grants *grants = &worker->grants;
    struct chain_set *chains = &worker->vnodes.chains;
    if (worker->links.lease_ns == 0)
        return false;
    const bool is_new = grants->awaited != next->revision;
    if (is_new) {
        grants->awaited = next->revision;
        mark_leavers(worker, next);
    }
    /* Read leases of another length would be timed in other strides. */
    const bool ends_all = next->read_lease_ns != worker->links.lease_ns;
    const bool probes = is_new || chains->now_ns >= grants->probe_ns;
    bool keeps = grants->at < grants->forgotten_until;
    for (uint32_t i = 0; i < chains->links; i++) {
        struct link_lease *lease = &chains->link[i].lease;
        if (ends_all)
            lease->leave = LINK_LEAVES_WITH_NEXT_RING;
        const struct ring *needed =
            lease->leave == LINK_LEAVES_WITH_THIS_RING ? worker->ring : next;
        if (lease->leave == LINK_STAYS || grants->at >= lease->granted_until ||
            lease->peer_epoch >= needed->epoch)
            continue;
        keeps = true;
        if (probes) /* the answer names the peer's ring */
            vnode_probe(&worker->vnodes, i);
    }
    if (probes)
        grants->probe_ns = chains->now_ns + worker->links.lease_ns / STRIDES / 2;
    if (keeps && grants->probe_ns < chains->burst->wake_ns)
        chains->burst->wake_ns = grants->probe_ns;
    if (!keeps)
        assert_promises_kept(worker, next);
    return keeps;
}

void worker_grants_follow_ring(struct worker *worker)
{
    const struct ring *ring = worker->ring;
    struct chain_set *chains = &worker->vnodes.chains;
    for (uint32_t i = 0; i < chains->links; i++) {
        chains->link[i].lease.leave = LINK_STAYS;
        if (ring->read_lease_ns != worker->links.lease_ns)
            chains->link[i].lease.granted_until = 0;
    }
    worker->links.lease_ns = ring->read_lease_ns;
    worker->links.epoch = ring->had_read_leases ? ring->epoch : 0;
}

void worker_grants_begin_link(struct worker *worker, struct link *link)
{
    link->common = &worker->links;
    /* The ring that waits may take this peer out, too. */
    link->lease.leave =
        worker->grants.awaited > worker->revision ? LINK_LEAVES_WITH_NEXT_RING : LINK_STAYS;
}

void worker_grants_forget_link(struct worker *worker, const struct link *link)
{
    if (link->lease.granted_until > worker->grants.forgotten_until)
        worker->grants.forgotten_until = link->lease.granted_until;
}
