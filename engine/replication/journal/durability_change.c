/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Vnodes that begin or stop writing to the journal, since their class changes its durability (rule
 * 17).
 */
#include "engine/replication/journal/vnode_journal.h"
#include "engine/replication/vnode_internal.h"

void vnode_disk_follow(struct vnode_set *set, uint32_t vnode, const struct chain_place *place)
{
    struct vnode *state = &set->vnode[vnode];
    if (set->disk == NULL)
        return;
    if (state->durable && !place->disk) {
        vnode_disk_void(set, vnode);
        set->disk->vnode[vnode].suspect = 0;
        set->disk->has_ended_logs = true;
    }
    state->durable = place->disk;
    if (set->ring != NULL)
        vnode_stamp_follow(set, vnode, place);
}

/* Records that vnodes no longer write logs. Otherwise a restart would recover outdated data. */
static void end_logs(struct vnode_set *set)
{
    set->disk->has_ended_logs = false;
    for (uint32_t i = 0; i < set->chains.vnodes; i++)
        if (set->vnode[i].use == VNODE_IN_CHAIN && !set->vnode[i].durable &&
            !vnode_disk_left(set, i))
            set->disk->has_ended_logs = true;
}

/* True if the disk has every entry that may have been committed without waiting for it. Members
 * drop the frames of older chain epochs, so these entries end at `base`. */
static bool is_logged(const struct vnode_set *set, uint32_t vnode)
{
    const struct chain_cold *cold = &set->chains.cold[vnode];
    return cold->durable && cold->own_durable >= cold->base;
}

bool vnode_disk_check_change(struct vnode_set *set)
{
    bool is_moving = false, all = set->lost_slots == 0;
    if (set->disk->has_ended_logs)
        end_logs(set);
    for (uint16_t i = 0; set->ring != NULL && i < set->ring->classes; i++)
        is_moving |= ring_class_is_moving_to_disk(&set->ring->class[i]);
    for (uint32_t i = 0; is_moving && i < set->chains.vnodes; i++) {
        const struct chain *chain = &set->chains.chain[i];
        if (set->vnode[i].use != VNODE_IN_CHAIN || (chain->special & CHAIN_JOINER) != 0 ||
            !ring_class_is_moving_to_disk(vnode_class(set, i)) || is_logged(set, i))
            continue;
        all = false;
        vnode_disk_wants(set, i); /* its snapshot may have waited for its quota */
    }
    return is_moving && all;
}
