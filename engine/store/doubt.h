/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Which reads the uncommitted entries of a read-only chain can change. doubt.c explains it.
 *
 * Context: the worker.
 */
#ifndef STORE_DOUBT_H
#define STORE_DOUBT_H

#include "engine/store/store.h"
#include "engine/wire/tx.h"

/* NULL if the arena only counts. */
struct doubts *doubts_create(struct arena *arena, uint32_t vnodes);
/* Call these for each new ring, and for each new chain epoch of a vnode. */
void doubts_forget_all(struct doubts *doubts);
void doubts_forget(struct doubts *doubts, uint32_t vnode);

static inline bool store_is_read_only(const struct vnode_set *set, uint32_t vnode)
{
    return (set->chains.chain[vnode].refuses & CHAIN_REFUSES_READ_ONLY) != 0;
}

/* For a read-only chain: true if an entry in doubt can change the answer (rule N3). */
bool doubt_changes_read(
    const struct vnode_set *set, uint32_t vnode, const struct wire_request *request);

/* Describes the vnode's entries in doubt to a backup. All is 0 unless the chain is read-only. */
struct wire_in_doubt doubt_describe(const struct vnode_set *set, uint32_t vnode);

#endif
