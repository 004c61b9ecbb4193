/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Transfers, between a worker and control: the worker takes the bandwidth that it may use, and
 * reports how far its joins have got.
 */
#include "engine/node/worker.h"

#define STORE(field, value) __atomic_store_n(&(field), (value), __ATOMIC_RELAXED)

void worker_read_bandwidth(struct worker *worker)
{
    const uint64_t bandwidth = __atomic_load_n(&worker->shared->bandwidth, __ATOMIC_RELAXED);
    if (bandwidth != worker->vnodes.join_bandwidth)
        vnode_join_set_bandwidth(&worker->vnodes, bandwidth);
}

void worker_report_transfer(struct worker *worker, uint32_t vnode)
{
    const struct vnode_set *set = &worker->vnodes;
    const struct vnode_transfer now = vnode_transfer(set, vnode);
    const uint64_t now_ns = set->chains.now_ns, epoch = set->chains.chain[vnode].epoch;
    struct shared_transfer *report = &worker->transfer[vnode];
    if (report->chain_epoch != epoch || report->mark != now.progress) {
        report->mark = now.progress;
        report->moved_ns = now_ns;
    }
    const bool is_still = now_ns - report->moved_ns >= TRANSFER_STILL_NS;
    STORE(report->why, transfer_cause(now.why, is_still ? now.awaits : TRANSFER_MOVES));
    STORE(report->writers, now.writers);
    STORE(report->tries, now.tries);
    STORE(report->bytes, vnode_usage(set, vnode).bytes);
    STORE(report->copied, now.copied);
    STORE(report->copy_ns, now.begun_ns != 0 ? now_ns - now.begun_ns : 0);
    __atomic_store_n(&report->chain_epoch, epoch, __ATOMIC_RELEASE);
}
