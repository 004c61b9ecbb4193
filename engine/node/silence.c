/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Who does not answer on the data path? A member's heartbeats show that its control runs. Its
 * chains need more: that packets pass from worker to worker, the longest too, and back. Only who
 * sends them can tell.
 *
 * A link on which something was acknowledged since the last look is well, and costs nothing more.
 * On one where nothing was, because nothing passes or because there was nothing to say, a PROBE
 * goes out: as long as a packet may be, where entries go, and taken also by one who has no room for
 * them. What counts is looks without an answer, not time: a worker that stood still, or whose clock
 * leapt, holds nobody for silent.
 */
#include <string.h>

#include "engine/node/worker.h"
#include "engine/replication/datagram.h"

static void silence_probe(struct worker *worker, uint32_t link)
{
    struct vnode_datagram datagram;
    if (!vnode_datagram_open(&worker->vnodes, link, &datagram))
        return;
    const uint32_t bytes = wire_room(&datagram.builder) / 8 * 8;
    struct wire_frame *probe = wire_add(&datagram.builder, WIRE_FRAME_PROBE, bytes);
    memset(probe + 1, 0, bytes - sizeof *probe);
    vnode_datagram_send(&worker->vnodes, &datagram);
}

/* How long has this link been silent, as the meeting has it? */
static uint32_t silence_look(struct worker *worker, uint32_t number)
{
    const struct link *link = &worker->vnodes.chains.link[number];
    struct worker_silence *silence = &worker->silence[number];
    const uint64_t incarnation = worker->incarnations[link->member];
    if (silence->acked != link->largest_acked || silence->incarnation != incarnation ||
        silence->peer_worker != link->peer_worker) {
        *silence = (struct worker_silence){.incarnation = incarnation,
            .acked = link->largest_acked,
            .peer_worker = link->peer_worker};
        return SHARED_ANSWERS;
    }
    const uint64_t silent_ns = silence->looks++ * worker->silence_every_ns;
    silence_probe(worker, number);
    return SHARED_ANSWERS + (uint32_t)((silent_ns + 999999) / 1000000);
}

void worker_listen(struct worker *worker)
{
    const struct chain_set *chains = &worker->vnodes.chains;
    uint32_t *told = worker->side->silent;
    if (worker->ring == NULL || chains->now_ns < worker->silence_ns)
        return;
    worker->silence_ns = chains->now_ns + worker->silence_every_ns;
    memset(worker->silent, 0, sizeof *worker->silent * worker->members);
    for (uint32_t i = 0; i < chains->links; i++) {
        const struct link *link = &chains->link[i];
        if (link->dead || link->member >= worker->ring->members)
            continue;
        const uint32_t silent = silence_look(worker, i);
        if (silent > worker->silent[link->member])
            worker->silent[link->member] = silent;
    }
    for (uint16_t i = 0; i < worker->members; i++)
        __atomic_store_n(&told[i], worker->silent[i], __ATOMIC_RELAXED);
}
