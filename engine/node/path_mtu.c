/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Finds how long the packets of each link may be (as in RFC 8899). An interface's MTU does not
 * tell: the peer may have another one, and a tunnel or a switch in between may drop long packets
 * silently.
 *
 * A link begins with what its interface carries, but without jumbo frames. A search sends PROBEs of
 * several lengths, and the link takes the longest that is acknowledged. If none is, the peer is
 * absent, and the length stays. A search begins after a loss, during a snapshot, and now and then.
 * Usually it has one PROBE, of the present length.
 */
#include <string.h>

#include "engine/base/assert.h"
#include "engine/base/mutant.h"
#include "engine/node/worker.h"
#include "engine/replication/send/datagram.h"

#define ROUNDS        4u                     /* so that a lost PROBE does not count */
#define ROUND_MIN_NS  UINT64_C(10000000)     /* for the acknowledgements to come */
#define AFTER_LOSS_NS UINT64_C(100000000)    /* between searches while frames are lost */
#define CONFIRM_NS    UINT64_C(1000000000)   /* between searches otherwise */
#define LONGER_MAX_NS UINT64_C(600000000000) /* between attempts at longer packets, at most */

/* Jumbo frames; two limits in clouds; one page; Ethernet; then tunnels, as for clients. */
static const uint16_t mtu_of[] = {
    9000, 8896, 8500, 3400, 1500, 1460, 1450, 1420, 1400, 1340, WIRE_MTU_MIN};
#define LENGTHS ((uint32_t)(sizeof mtu_of / sizeof *mtu_of))

static uint32_t usual_bytes(const struct worker *worker)
{
    const uint32_t own = worker->outlet.packet_bytes;
    return own < WIRE_PACKET_BYTES ? own : WIRE_PACKET_BYTES;
}

/* The longest packet that the port carries and the cluster's level allows. */
static uint32_t limit_bytes(const struct worker *worker)
{
    const bool allowed = worker->ring->level >= LEVEL_JUMBO || MUTANT(jumbo_below_level);
    return allowed ? worker->outlet.packet_bytes : usual_bytes(worker);
}

static uint32_t length_at(const struct worker *worker, uint32_t i)
{
    const uint32_t bytes = (mtu_of[i] - WIRE_IP_UDP_BYTES) & ~(WIRE_ALIGN - 1);
    return bytes < limit_bytes(worker) ? bytes : limit_bytes(worker);
}

void worker_path_begin(struct worker *worker, uint32_t number)
{
    struct link *link = &worker->vnodes.chains.link[number];
    const uint64_t now_ns = worker->vnodes.chains.now_ns;
    link->packet_bytes = (uint16_t)usual_bytes(worker);
    link->is_probed = false;
    worker->path[number] = (struct worker_path){.ended_ns = now_ns, .pause_ns = CONFIRM_NS};
}

void worker_path_probe(struct worker *worker, uint32_t number, uint32_t packet_bytes)
{
    struct vnode_datagram datagram;
    if (!vnode_datagram_open_for(&worker->vnodes, number, packet_bytes, &datagram))
        return;
    const uint32_t bytes = wire_free_bytes(&datagram.builder);
    struct wire_frame *probe = wire_add(&datagram.builder, WIRE_FRAME_PROBE, bytes);
    memset(probe + 1, 0, bytes - sizeof *probe);
    vnode_datagram_send(&worker->vnodes, &datagram);
}

/* ---- a search ---- */

/* The first round tries the present length, and longer ones if that is due. Later rounds try all
 * that are longer than the best so far. The shortest goes first: a driver may join a packet and a
 * shorter one behind it (GSO), and a bridge passes such a pair whatever its MTU. */
static void round_begin(struct worker *worker, uint32_t number)
{
    struct chain_set *chains = &worker->vnodes.chains;
    struct link *link = &chains->link[number];
    struct worker_path *path = &worker->path[number];
    const uint32_t top = path->tries_longer ? limit_bytes(worker) : link->packet_bytes;
    const uint32_t above = path->rounds == 0 ? link->packet_bytes - 1u : path->best;
    static_assert(LENGTHS <= WORKER_PATH_PROBES, "a round fits");
    chain_end_packet(chains, link);
    path->first = link->next_number;
    path->probes = 0;
    for (uint32_t i = LENGTHS, before = 0; i-- > 0; before = length_at(worker, i)) {
        const uint32_t bytes = length_at(worker, i);
        if (bytes == before || bytes > top || bytes <= above)
            continue;
        worker_path_probe(worker, number, bytes);
        if (link->next_number != path->first + path->probes)
            path->bytes[path->probes++] = (uint16_t)bytes;
    }
    link->is_probed = true;
    path->rounds++;
    path->due_ns = chains->now_ns + ROUND_MIN_NS + 2 * link->rto_ns;
}

void worker_path_acknowledged(
    struct worker *worker, uint32_t number, const struct wire_link_ack *ack)
{
    struct worker_path *path = &worker->path[number];
    for (uint32_t i = 0; i < path->probes; i++) {
        const uint64_t behind = ack->largest - (path->first + i) - 1;
        const bool came =
            ack->largest == path->first + i ||
            (behind < WIRE_LINK_ACK_BITS && ack->bitmap[behind / 64] >> behind % 64 & 1);
        if ((came || MUTANT(probe_unawaited)) && path->bytes[i] > path->best)
            path->best = path->bytes[i];
    }
}

static void search_end(struct worker *worker, uint32_t number)
{
    struct chain_set *chains = &worker->vnodes.chains;
    struct link *link = &chains->link[number];
    struct worker_path *path = &worker->path[number];
    const bool is_lower = path->best != 0 && path->best < link->packet_bytes;
    if (is_lower) /* perhaps only by ill luck */
        path->pause_ns = CONFIRM_NS;
    if (is_lower || path->tries_longer) {
        path->longer_ns = chains->now_ns + path->pause_ns;
        if (path->best != 0)
            path->pause_ns =
                2 * path->pause_ns < LONGER_MAX_NS ? 2 * path->pause_ns : LONGER_MAX_NS;
    }
    link->is_probed = false;
    path->rounds = 0;
    path->ended_ns = chains->now_ns;
    path->lost = link->resend_put;
    if (path->best == 0 || path->best == link->packet_bytes ||
        (is_lower && MUTANT(path_stays_long)))
        return;
    TORC_ASSERT(path->best >= WIRE_PACKET_BYTES_MIN && path->best <= limit_bytes(worker));
    chain_link_resize(chains, number, path->best);
    COUNT(chains->counters->path_mtu_changes);
}

/* The link does not track the pieces of a snapshot, so it cannot tell when they are lost. */
static bool carries_snapshot(const struct worker *worker, uint32_t number)
{
    const struct vnode_set *set = &worker->vnodes;
    for (uint32_t i = 0; i < VNODE_FROZEN && !MUTANT(pieces_unprobed); i++) {
        const struct vnode_frozen *frozen = &set->frozen[i];
        if (frozen->id != 0 && frozen->for_whom == VNODE_FOR_JOINER &&
            set->chains.chain[frozen->vnode].link[CHAIN_DOWN] == number)
            return true;
    }
    return false;
}

static void path_step(struct worker *worker, uint32_t number)
{
    const struct link *link = &worker->vnodes.chains.link[number];
    struct worker_path *path = &worker->path[number];
    const uint64_t now_ns = worker->vnodes.chains.now_ns;
    if (path->rounds > 0) {
        const uint32_t top = path->tries_longer ? limit_bytes(worker) : link->packet_bytes;
        if (path->best >= top || (now_ns >= path->due_ns && path->rounds == ROUNDS))
            search_end(worker, number);
        else if (now_ns >= path->due_ns)
            round_begin(worker, number);
        return;
    }
    const bool has_losses = link->resend_put != path->lost || worker->silence[number].looks > 1 ||
                            carries_snapshot(worker, number);
    path->tries_longer = link->packet_bytes < limit_bytes(worker) && now_ns >= path->longer_ns;
    const bool is_first = path->probes == 0 && path->best == 0;
    const uint64_t pause_ns = !has_losses ? CONFIRM_NS : is_first ? 0 : AFTER_LOSS_NS;
    if (path->tries_longer || now_ns - path->ended_ns >= pause_ns) {
        path->best = 0;
        round_begin(worker, number);
    }
}

void worker_check_paths(struct worker *worker)
{
    const struct chain_set *chains = &worker->vnodes.chains;
    uint32_t shortest = 0;
    for (uint32_t i = 0; worker->ring != NULL && i < chains->links; i++) {
        if (chains->link[i].dead)
            continue;
        if (chains->burst->tx_used + 2 * LENGTHS <= chains->burst->tx_count)
            path_step(worker, i);
        if (shortest == 0 || chains->link[i].packet_bytes < shortest)
            shortest = chains->link[i].packet_bytes;
    }
    __atomic_store_n(&worker->side->path_bytes, shortest, __ATOMIC_RELAXED);
}
