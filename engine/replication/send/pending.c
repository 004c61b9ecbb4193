/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Which vnodes have something to send: each link has a list for each rank of frames. The vnodes
 * wait there until the link fills packets (send.c).
 */
#include "engine/replication/chain_internal.h"
#include "engine/replication/send/packet.h"

void chain_activate(struct chain_set *set, uint32_t number)
{
    struct link *link = &set->link[number];
    if (link->queued)
        return;
    link->queued = true;
    link->next = set->active;
    set->active = number;
}

__attribute__((noinline)) void chain_pend(
    struct chain_set *set, uint32_t vnode, enum chain_direction direction)
{
    chain_list(set, &set->chain[vnode], direction);
    if (direction == CHAIN_UP)
        chain_hurry(set, &set->chain[vnode]);
}

void chain_pend_urgent(struct chain_set *set, uint32_t vnode)
{
    struct chain_cold *cold = &set->cold[vnode];
    const uint32_t number = set->chain[vnode].link[CHAIN_DOWN];
    struct link *link = &set->link[number];
    if (cold->is_urgent)
        return;
    cold->is_urgent = true;
    cold->urgent_next =
        (link->pending_ranks & LINK_URGENT) != 0 ? link->urgent_first : CHAIN_NO_ITEM;
    link->urgent_first = vnode;
    link->pending_ranks |= LINK_URGENT;
    chain_activate(set, number);
}

void chain_unpend_urgent(struct chain_set *set, uint32_t vnode)
{
    struct chain_cold *cold = &set->cold[vnode];
    if (!cold->is_urgent)
        return;
    struct link *link = &set->link[set->chain[vnode].link[CHAIN_DOWN]];
    uint32_t *place = &link->urgent_first;
    while (*place != vnode)
        place = &set->cold[*place].urgent_next;
    *place = cold->urgent_next;
    cold->is_urgent = false;
    if (link->urgent_first == CHAIN_NO_ITEM)
        link->pending_ranks &= ~LINK_URGENT;
}

/* Takes one item out of its link's list. Call it before the vnode's position changes. */
static void chain_unpend_item(struct chain_set *set, uint32_t vnode, enum chain_direction direction)
{
    struct chain *chain = &set->chain[vnode];
    struct link *link = &set->link[chain->link[direction]];
    const uint32_t item = chain_item(vnode, direction), rank = chain_rank(chain, direction);
    uint32_t *place = &link->pending_first[rank];
    while (*place != item)
        place = &set->chain[*place / 2].pending_next[*place % 2];
    *place = chain_item_done(chain, direction);
    if (*place == CHAIN_NO_ITEM)
        link->pending_end[rank] = place;
    chain_list_from(link, rank, link->pending_first[rank]);
}

void chain_unpend(struct chain_set *set, uint32_t vnode)
{
    for (uint32_t direction = 0; direction < 2; direction++)
        if (set->chain[vnode].pending[direction])
            chain_unpend_item(set, vnode, (enum chain_direction)direction);
    chain_unpend_urgent(set, vnode);
}

void chain_unpend_link(struct chain_set *set, uint32_t number)
{
    struct link *link = &set->link[number];
    while ((link->pending_ranks & LINK_URGENT) != 0)
        chain_unpend_urgent(set, link->urgent_first);
    while (link->pending_ranks != 0) {
        const uint32_t rank = (uint32_t)__builtin_ctz(link->pending_ranks);
        const uint32_t item = link->pending_first[rank];
        chain_list_from(
            link, rank, chain_item_done(&set->chain[item / 2], (enum chain_direction)(item % 2)));
    }
}

/* ---- chains that are stuck ---- */

static bool chain_awaits_successor(const struct chain_set *set, uint32_t vnode)
{
    return set->chain[vnode].link[CHAIN_DOWN] != CHAIN_NO_LINK && chain_sends(set, vnode) &&
           log_last(set->log, vnode) > chain_passed(set, vnode);
}

/* Sends all entries again that the successor may lack. */
static void chain_send_again(struct chain_set *set, uint32_t vnode)
{
    set->chain[vnode].sent = chain_passed(set, vnode);
    set->cold[vnode].fragments_sent = 0;
    chain_pend(set, vnode, CHAIN_DOWN);
}

void chain_scan(struct chain_set *set, uint32_t vnode)
{
    struct chain *chain = &set->chain[vnode];
    struct chain_cold *cold = &set->cold[vnode];
    const bool waiting = chain_awaits_successor(set, vnode);
    uint64_t awaited = waiting ? chain_passed(set, vnode) + 1 : CHAIN_NOTHING_AWAITED;
    if (awaited != cold->scan_awaited) {
        cold->scan_awaited = awaited;
        cold->scan_ns = set->now_ns;
    }
    if (!waiting || set->now_ns - cold->scan_ns < CHAIN_STUCK_NS ||
        set->link[chain->link[CHAIN_DOWN]].dead)
        return;
    COUNT(set->counters->chains_resent);
    cold->scan_ns = set->now_ns;
    chain_send_again(set, vnode);
}

void chain_link_resize(struct chain_set *set, uint32_t number, uint32_t packet_bytes)
{
    chain_end_packet(set, &set->link[number]);
    set->link[number].packet_bytes = (uint16_t)packet_bytes;
    for (uint32_t i = 0; i < set->vnodes; i++)
        if (set->chain[i].link[CHAIN_DOWN] == number && chain_awaits_successor(set, i))
            chain_send_again(set, i);
}
