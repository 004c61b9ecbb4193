/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What a start learns from the newest list of each stream (rule J5): which snapshots count, and
 * whether one is missing. engine/replication/journal/journal_list.c writes the lists.
 */
#include "engine/node/internal.h"
#include "engine/node/recovery/restore_streams.h"

void restore_look_list(struct restore *table, const struct recovery_pass *pass)
{
    const struct journal_list *list = pass->item.body;
    const uint64_t at = recovery_place(pass);
    table->stream[pass->stream->number].list = (struct restore_list){.at = at,
        .batch = pass->item.batch,
        .offset = pass->item.offset,
        .has_lost = (list->flags & JOURNAL_LIST_LOST) != 0};
    for (uint64_t i = 0; i < list->head.number; i++) {
        const struct journal_listed row = journal_list_row(JOURNAL_LIST, list, i);
        struct restore_vnode *vnode = restore_vnode_of(table, row.last.class, row.last.partition);
        struct restore_notes *notes = restore_notes_of(table, vnode);
        /* A vnode that has moved away and come back may have two rows. The first is the newer. */
        if (notes->listed_at == at)
            continue;
        notes->listed_at = at;
        notes->since = row.since;
        vnode->is_expected = row.last.place != 0;
    }
    for (uint32_t i = 0; i < list->lost; i++) {
        const struct journal_lost *lost = &journal_list_lost(list)[i];
        struct restore_vnode *vnode = restore_vnode_of(table, lost->class, lost->partition);
        if (restore_notes_of(table, vnode)->listed_at !=
            at) /* else its chain has replaced it since */
            vnode->last_commit = (struct shared_commit){lost->committed, lost->epoch};
    }
}

/* True if the list names the vnode with the snapshot that LOOK has found, or is older than that. */
static bool snapshot_counts(const struct restore_vnode *vnode, const struct restore_notes *notes,
    const struct restore_list *list)
{
    const uint64_t batch = vnode->parent != 0 ? vnode->heir_batch : vnode->base.batch;
    const uint64_t offset = vnode->parent != 0 ? vnode->heir_offset : vnode->base.offset;
    if (batch > list->batch || (batch == list->batch && offset > list->offset))
        return true;
    return notes->listed_at == list->at && batch >= notes->since;
}

void restore_drop_unlisted(struct restore *table, uint32_t stream)
{
    const struct restore_list *list = &table->stream[stream].list;
    for (uint32_t i = 0; i < table->partitions + table->others && list->at != 0; i++) {
        struct restore_vnode *vnode = &table->vnode[i];
        const struct restore_notes *notes = &table->notes[i];
        if (!snapshot_counts(vnode, notes, list))
            vnode->stream = 0;
        if (notes->listed_at == list->at)
            continue;
        vnode->is_expected = false;
        /* The records of a vnode that was lost are still evidence, unlike those of one that left.
         */
        if (notes->recorded_at < list->at && !list->has_lost) {
            vnode->orphans = 0;
            vnode->last_commit = (struct shared_commit){0};
        }
    }
}

bool restore_lists_show_loss(const struct restore *restore)
{
    for (uint32_t i = TORC_DISK_STREAM_WORKER; i < TORC_DISK_STREAMS_MAX; i++)
        if (restore->stream[i].list.has_lost)
            return true;
    for (uint32_t i = 0; i < restore->partitions + restore->others; i++) {
        const struct restore_vnode *vnode = &restore->vnode[i];
        if (vnode->is_expected && vnode->stream == 0 && vnode->left_life == 0)
            return true;
    }
    return false;
}

/* Rule 10d. Links the vnodes that have a commit index but no snapshot. */
static const struct vnode_lost *link_lost(struct restore *restore)
{
    const struct vnode_lost *first = NULL;
    for (uint32_t i = 0; i < restore->partitions + restore->others; i++) {
        struct restore_vnode *vnode = &restore->vnode[i];
        if (vnode->stream != 0 || vnode->last_commit.index == 0)
            continue;
        const uint32_t name = restore_name(restore, i);
        vnode->lost = (struct vnode_lost){.next = first,
            .row = {.class = (uint16_t)(name >> 16),
                .partition = (uint16_t)name,
                .committed = vnode->last_commit.index,
                .epoch = vnode->last_commit.epoch}};
        first = &vnode->lost;
    }
    return first;
}

void restore_continue_lists(struct node *node)
{
    const struct vnode_lost *lost = link_lost(node->restore);
    const struct restore *restore = node->restore;
    bool are_used = false;
    for (uint32_t i = TORC_DISK_STREAM_WORKER; i < TORC_DISK_STREAMS_MAX; i++)
        are_used |= restore->stream[i].list.at != 0;
    for (uint32_t i = 0; i < node->shared.workers; i++) {
        const struct restore_list *list = &restore->stream[TORC_DISK_STREAM_WORKER + i].list;
        struct vnode_disk *disk = node->worker[i]->vnodes.disk;
        /* J6: after a loss, no segment goes until a new list has recorded it. */
        const bool is_outdated = node->shared.kept_else != 0;
        disk->lost = lost;
        disk->has_lost = &node->shared.kept_else;
        disk->lists_loss = list->has_lost;
        disk->journal->lists = (struct journal_lists){.are_used = are_used,
            .is_due = are_used && is_outdated,
            .synced = is_outdated ? 0 : list->batch};
    }
}
