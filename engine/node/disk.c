/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The log on disk, as the host sees it: nothing where durability is `memory`.
 */
#include "engine/node/internal.h"
#include "engine/node/recovery/restore_streams.h"
#include "engine/replication/journal/vnode_journal.h"

uint32_t node_disk_requests(
    struct node *node, unsigned worker, struct torc_disk_request *request, uint32_t max)
{
    const struct vnode_disk *disk = node->worker[worker]->vnodes.disk;
    if (disk == NULL)
        return 0;
    if (TORC_UNLIKELY(node->restore->stream[TORC_DISK_STREAM_WORKER + worker].first_moved != 0))
        restore_release_moved(node, worker);
    const uint32_t removals = worker == 0 && max > 0 ? restore_requests(node, request) : 0;
    return removals + journal_requests(disk->journal, request + removals, max - removals);
}

const void *node_disk_memory(const struct node *node, unsigned worker, uint64_t *bytes)
{
    const struct vnode_disk *disk = node->worker[worker]->vnodes.disk;
    return disk == NULL ? NULL : disk_writer_memory(disk->journal->writer, bytes);
}

void node_disk_complete(struct node *node, unsigned worker,
    const struct torc_disk_completion *completion, uint32_t count)
{
    struct vnode_disk *disk = node->worker[worker]->vnodes.disk;
    for (uint32_t i = 0; i < count && disk != NULL; i++) {
        const struct torc_disk_completion *done = &completion[i];
        const bool is_removed = done->what == TORC_DISK_DELETE && done->outcome == TORC_DISK_OK;
        if (is_removed && done->stream != TORC_DISK_STREAM_WORKER + worker)
            restore_removed(node);
        else if (journal_complete(disk->journal, done) && is_removed)
            disk->tidy_ns = disk->oldest_ns = 0; /* a timer would be too slow for a fast disk */
    }
}

void node_disk_state(const struct node *node, unsigned worker, struct node_disk_state *state)
{
    const struct shared_worker *side = &node->shared.worker[worker];
    const uint64_t failed = __atomic_load_n(&side->disk_failed, __ATOMIC_RELAXED);
    *state = (struct node_disk_state){.how = __atomic_load_n(&side->disk, __ATOMIC_RELAXED),
        .failed = (uint32_t)(failed >> 32),
        .error = (int32_t)(uint32_t)failed,
        .live = __atomic_load_n(&side->disk_live, __ATOMIC_RELAXED)};
}

void node_set_disk_free(struct node *node, unsigned worker, uint64_t bytes)
{
    __atomic_store_n(&node->shared.worker[worker].disk_free_bytes, bytes + 1, __ATOMIC_RELAXED);
}

void node_disk_renew(struct node *node, unsigned worker, uint64_t segment)
{
    struct vnode_disk *disk = node->worker[worker]->vnodes.disk;
    if (disk == NULL)
        return;
    struct journal *journal = disk->journal;
    /* J9. The newest segment can go only once there is another, even if nothing else is written. */
    if (segment == journal->writer->segment) {
        disk_writer_turn(journal->writer);
        (void)disk_writer_probe(journal->writer);
    }
    journal_renew(journal, segment);
    if (segment != UINT64_MAX)
        disk->damaged = journal->renew;
}

bool node_stop_mark(const struct node *node, struct torc_disk_stop *stop)
{
    if (node->restore == NULL || restore_needs_former(node) ||
        !control_may_mark_stop(node->control))
        return false;
    *stop = (struct torc_disk_stop){.incarnation = node->control->config.incarnation};
    for (uint32_t i = 0; i < node->shared.workers; i++) {
        const struct journal *journal = node->worker[i]->vnodes.disk->journal;
        if (journal->segments > 0)
            stop->batch[TORC_DISK_STREAM_WORKER + i] = disk_writer_synced(journal->writer);
    }
    return true;
}
