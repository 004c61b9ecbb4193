/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Rule N5: a replica changes only from one whole state to another. The source of a transfer may
 * fail at any time, and the joiner's old copy is then perhaps the last one.
 *
 * So a joiner first stages a delta or snapshot: it collects the pieces in a spool, and leaves its
 * state, its log and its disk alone. Once it has them all, it installs them. That takes many short
 * turns, but needs no other node, and the worker adopts no change of this chain meanwhile. For the
 * cluster it is one step.
 *
 * A joiner without a copy restores pieces as they arrive. So does one whose worker lacks the memory
 * to stage them all: its copy makes way (rule B2), or a full node could never be repaired. It does
 * so only in memory. Until the new state is synced, a restart restores the old one from the disk.
 *
 * joiner.c decides when each of these steps is taken.
 */
#ifndef JOIN_REPLACE_H
#define JOIN_REPLACE_H

#include "engine/replication/vnode.h"

/* Adds the next piece to the stage. Returns 0, -TORC_ENOMEM, or -TORC_EINVAL. */
int replace_stage(
    struct vnode_set *set, struct vnode_fetch *fetch, const struct wire_snapshot_piece *piece);
/* True if another joiner of the worker uses memory for a stage, or is about to. */
bool replace_has_rival(const struct vnode_set *set, uint32_t vnode);

/* Gives up the joiner's log. From now on, its state is incomplete until all pieces are restored. */
void replace_begin(struct vnode_set *set, struct vnode_fetch *fetch);
/* Restores the next piece. Returns 0, -TORC_EAGAIN if the journal has no buffer now, or an error
 * after which the state is of no use. */
int replace_restore(
    struct vnode_set *set, struct vnode_fetch *fetch, const struct wire_snapshot_piece *piece);
/* Restores staged pieces for one turn, and sets when the next is due. Returns the same. */
int replace_install(struct vnode_set *set, struct vnode_fetch *fetch, uint64_t *next_ns);

#endif
