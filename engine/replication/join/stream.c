/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The joiner of a read-only chain needs all its uncommitted entries before any is committed. But
 * its log may be full of those of other read-only chains, which wait for their own joiners. It then
 * tells the leader, which lets the chain stream: the tail commits each entry that the joiner has
 * synced (commit.c), so that memory for one entry is enough.
 */
#include "engine/replication/join/stream.h"

#include "engine/replication/operations/divide.h"
#include "engine/replication/vnode_internal.h"
#include "engine/wire/level.h"

void stream_check_memory(struct vnode_set *set, uint32_t vnode, uint64_t last)
{
    const struct chain *chain = &set->chains.chain[vnode];
    struct chain_cold *cold = &set->chains.cold[vnode];
    TORC_ASSERT(cold->read_only && !chain_is_head(chain));
    /* Its own next entry may wait behind a refused one of another chain, so any size counts. */
    const bool is_short = chain->log.last < last && log_is_short(set->chains.log, chain->log_steps);
    if ((chain->special & CHAIN_JOINER) != 0) {
        cold->lacks_log = is_short && cold->whole;
        return;
    }
    /* No joiner is answered until each full member has the head's whole log (M9). So this one
     * leaves, and joins again. Like any member that leaves, it first stops answering reads. */
    const bool may_leave = set->ring->level >= LEVEL_0_6 && !vnode_is_dividing(set, vnode);
    if (is_short && may_leave && set->ring->joined[set->vnode[vnode].place] != 0) {
        cold->lacks_log = true;
        vnode_give_up(set, vnode);
    }
}
