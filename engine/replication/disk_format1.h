/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What is on disk of disk format 1, made into what the engine knows today. Such directories open
 * for ever; nothing of it is written any more, and nothing of it travels.
 *
 *   entries    had a header of 32 bytes: without hash, time and position
 *   snapshots  had three parts, of which the second and third have other records today
 *              (session_restore_former, and restore_former of include/torc/service.h)
 */
#ifndef REPLICATION_DISK_FORMAT1_H
#define REPLICATION_DISK_FORMAT1_H

#include "engine/replication/vnode_journal.h"

/*
 * Today's entry out of `bytes` of a former one, signed; *bytes is its length. In memory that a
 * client's large request takes once the worker runs: valid until the next call. NULL: it is
 * damaged.
 */
const struct wire_entry *former_entry_read(
    struct vnode_set *set, const struct journal_former *former, uint32_t *bytes);

/* vnode_piece_restore for a piece of a former snapshot. */
int former_piece_restore(struct vnode_set *set, uint32_t vnode, uint64_t number,
    const struct journal_piece *piece, uint32_t bytes, struct epoch_history *marks);

#endif
