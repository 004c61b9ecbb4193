/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Comparisons of replicas, between control and a worker: struct shared_digest.
 */
#include "engine/node/worker.h"

void worker_digests(struct worker *worker)
{
    struct shared_digest *shared = &worker->side->digest;
    const struct vnode_digest *digest = &worker->vnodes.digest;
    const uint64_t mark = __atomic_load_n(&shared->mark, __ATOMIC_RELAXED);
    const uint64_t differs = __atomic_load_n(&shared->differs, __ATOMIC_RELAXED);
    if (differs != digest->judged)
        vnode_digest_differs(&worker->vnodes, differs);
    if (mark != digest->marked)
        vnode_digest_mark(&worker->vnodes, mark);
    if (digest->comparison == 0)
        return;
    if (!digest->votes && __atomic_load_n(&shared->equal, __ATOMIC_RELAXED) == digest->comparison)
        vnode_digest_equal(&worker->vnodes);
    if (shared->comparison == digest->comparison && shared->what == digest->what &&
        shared->votes == digest->votes)
        return;
    __atomic_store_n(&shared->serial, shared->serial + 1, __ATOMIC_RELAXED);
    __atomic_store_n(&shared->comparison, digest->comparison, __ATOMIC_RELEASE);
    __atomic_store_n(&shared->what, digest->what, __ATOMIC_RELEASE);
    __atomic_store_n(&shared->number, digest->number, __ATOMIC_RELEASE);
    __atomic_store_n(&shared->sum, digest->sum, __ATOMIC_RELEASE);
    __atomic_store_n(&shared->keys, digest->keys, __ATOMIC_RELEASE);
    __atomic_store_n(&shared->votes, digest->votes, __ATOMIC_RELEASE);
    __atomic_store_n(&shared->serial, shared->serial + 1, __ATOMIC_RELEASE);
}
