/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Samples how long a write takes, as its head sees it. One entry is timed at a time: the newest one
 * of a loop in which no other is timed. So the cost is per loop, and not per put. With clients that
 * wait for their answers, each put has the same chance.
 */
#include "engine/node/worker.h"

#define TIMED_MAX_NS   10000000000u /* an entry is timed no longer than this */
#define TIMED_PAUSE_NS 1000000u

void worker_time(struct worker *worker, uint64_t now_ns, uint64_t slept_ns)
{
    struct chain_set *chains = &worker->vnodes.chains;
    struct worker_timed *timed = &worker->timed;
    uint64_t since_ns = now_ns - worker->loop_ns;
    /* An idle worker that sleeps until it is needed has not paused. */
    if (TORC_UNLIKELY(since_ns >= slept_ns + TIMED_PAUSE_NS) && worker->loop_ns != 0)
        histogram_record(&worker->side->durations.pause, since_ns - slept_ns);
    worker->loop_ns = now_ns;
    if (timed->vnode == CHAIN_NO_ITEM && chains->created != CHAIN_NO_ITEM)
        *timed = (struct worker_timed){.vnode = chains->created,
            .place = worker->vnodes.vnode[chains->created].place,
            .sequence = log_last(chains->log, chains->created),
            .logged_ns = now_ns};
    chains->created = CHAIN_NO_ITEM;
    if (timed->vnode == CHAIN_NO_ITEM)
        return;
    const struct chain *chain = &chains->chain[timed->vnode];
    const uint64_t took_ns = now_ns - timed->logged_ns;
    if (chain->committed < timed->sequence && took_ns < TIMED_MAX_NS)
        return;
    /* The vnode may belong to another chain by now. */
    if (chain_is_head(chain) && worker->vnodes.vnode[timed->vnode].place == timed->place)
        histogram_record(&worker->side->durations.commit, took_ns);
    timed->vnode = CHAIN_NO_ITEM;
}
