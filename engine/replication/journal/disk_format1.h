/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Converts data of disk format 1 while it is read. Such directories stay readable for ever, but
 * this format is neither written nor sent any more.
 *
 *   entries    had a header of 32 bytes: without hash, time and position
 *   snapshots  had three parts, of which the second and third have other records today
 *              (session_restore_former, and restore_former of include/torc/service.h)
 */
#ifndef JOURNAL_DISK_FORMAT1_H
#define JOURNAL_DISK_FORMAT1_H

#include "engine/replication/journal/vnode_journal.h"

/* Converts and signs an entry of *bytes, and sets *bytes to its new length. The result lies in a
 * buffer for large requests, and is valid until the next call. NULL: the entry is damaged. */
const struct wire_entry *former_entry_read(
    struct vnode_set *set, const struct journal_former *former, uint32_t *bytes);

/* vnode_piece_restore for a piece of a former snapshot. */
int former_piece_restore(struct vnode_set *set, uint32_t vnode, uint64_t number,
    const struct journal_piece *piece, uint32_t bytes, struct epoch_history *history);

#endif
