/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Restores a member from its storage, before raft_start.
 */
#include "engine/raft/internal.h"

int raft_restore_snapshot(struct raft *r, const struct raft_image *image, const uint8_t *data)
{
    struct raft_snapshot *snapshot = raft_current(r);
    if (r->log.last != 0 || snapshot->image.index != 0 || image->index == 0 || image->term == 0 ||
        image->index > RAFT_INDEX_MAX || image->term > RAFT_TERM_MAX)
        return -TORC_EINVAL;
    if (image->bytes > r->image_bytes_max)
        return -TORC_ENOMEM;
    memcpy(snapshot->bytes, data, image->bytes);
    snapshot->image = *image;
    if (!raft_image_sound(r, snapshot)) {
        snapshot->image.index = 0;
        return -TORC_EINVAL;
    }
    raft_log_reset(&r->log, image->index, image->term);
    raft_image_members(r, snapshot);
    r->commit = r->applied = r->matched = image->index;
    r->issued = r->durable = image->index;
    r->image_serial++;
    return 0;
}

int raft_restore_state(struct raft *r, uint64_t term, uint32_t vote)
{
    if (term < r->term || term > RAFT_TERM_MAX ||
        (term == r->term && r->vote != 0 && r->vote != vote))
        return -TORC_EINVAL;
    r->term = term;
    r->vote = vote;
    return 0;
}

int raft_restore_entry(struct raft *r, const struct raft_entry *entry)
{
    if (entry->index <= r->commit)
        return entry->index == 0 ? -TORC_EINVAL : 0;
    if (entry->index > r->log.last + 1 || entry->bytes > RAFT_ENTRY_BYTES_MAX ||
        entry->kind < RAFT_NOOP || entry->kind > RAFT_CHANGE || entry->term > r->term)
        return -TORC_EINVAL;
    if (entry->index <= r->log.last) {
        raft_drop_from(r, entry->index);
        r->truncate_from = 0; /* the storage has this truncation already */
        r->counters.truncated = 0;
    }
    if (entry->term < raft_log_term(&r->log, r->log.last) || !raft_change_fits(r, entry))
        return -TORC_EINVAL;
    if (!raft_append_entry(r, entry))
        return -TORC_ENOMEM;
    r->issued = r->durable = r->log.last;
    return 0;
}
