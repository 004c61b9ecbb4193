/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Commit indexes without delay. The tail answers writes, so usually nobody waits for an earlier
 * member to apply an entry, and commit indexes wait for a packet that leaves anyway (chain.h). But
 * a head may answer writes itself, and any member may have a read that needs the entry, or report
 * changes to a client or to its program. Such a member sends AWAITED down the chain, and the later
 * members stop waiting for a while.
 *
 * Context: the worker, within a step.
 */
#ifndef REPLICATION_PROMPT_H
#define REPLICATION_PROMPT_H

#include "engine/replication/vnode.h"

/* Call whenever somebody waits for this member to apply the vnode's entries. Few calls send a
 * frame, and none at a tail. */
void prompt_ask(struct vnode_set *set, uint32_t vnode);

/* Handles an AWAITED frame. */
enum chain_result prompt_asked(struct vnode_set *set, uint32_t vnode, uint32_t from);

#endif
