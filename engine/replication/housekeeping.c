/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What need not be done at once: a worker looks at a few vnodes every now and then.
 */
#include "engine/replication/vnode_internal.h"
#include "engine/replication/vnode_journal.h"

static void vnode_scan_sessions(struct vnode_set *set, uint32_t vnode)
{
    if (set->ring != NULL && set->chains.chain[vnode].refuses == 0 &&
        chain_is_head(&set->chains.chain[vnode]))
        vnode_close_idle(set, vnode, (uint64_t)set->ring->class[0].session_idle_ms * 1000000);
}

static void vnode_scan_requests(struct vnode_set *set)
{
    uint64_t now_ns = set->chains.now_ns;
    if (now_ns < VNODE_FRAGMENT_IDLE_NS)
        return;
    struct assembly *old = assembly_oldest(&set->requests, now_ns - VNODE_FRAGMENT_IDLE_NS);
    if (old != NULL)
        assembly_end(&set->requests, old);
}

/* What waited for a lease may be committed now. */
static void vnode_scan_lease(struct vnode_set *set, uint32_t vnode)
{
    if ((set->chains.chain[vnode].special & CHAIN_LEASED) == 0)
        return;
    chain_commit(&set->chains, vnode);
    vnode_advance(set, vnode);
}

/*
 * Quotas and removed buckets: looks at a vnode, unless all were looked at since the ring or a quota
 * changed, and nothing was due.
 */
static void vnode_scan_rare(struct vnode_set *set, uint32_t vnode)
{
    const uint32_t class = set->chains.chain[vnode].class;
    uint64_t limits = set->limits[vnode];
    if (limits == 0 && set->disk == NULL)
        limits = set->first_blocks[class];
    const bool other_quota = limits != vnode_limits_wanted(set, &set->ring->class[class]);
    const bool buckets = set->ring->buckets_gone != 0 || set->vnode[vnode].cleared != 0;
    set->scan_rare = other_quota || buckets ? set->chains.vnodes : set->scan_rare - 1;
    if (other_quota)
        vnode_limits_scan(set, vnode);
    if (buckets)
        vnode_buckets_scan(set, vnode);
}

void vnode_scan(struct vnode_set *set, uint32_t count)
{
    uint32_t vnodes = set->chains.vnodes;
    if (set->ring != NULL && set->scan_revision != set->ring->revision) {
        set->scan_revision = set->ring->revision;
        set->scan_rare = vnodes;
    }
    vnode_scan_requests(set);
    chain_scan_fragments(&set->chains);
    for (uint32_t i = 0; i < count && i < vnodes; i++) {
        uint32_t vnode = set->scan;
        set->scan = vnode + 1 < vnodes ? vnode + 1 : 0;
        chain_scan(&set->chains, vnode);
        if (set->vnode[vnode].use != VNODE_IN_CHAIN)
            continue;
        vnode_scan_sessions(set, vnode);
        if (TORC_UNLIKELY(set->scan_rare != 0) && set->ring != NULL)
            vnode_scan_rare(set, vnode);
        if (TORC_UNLIKELY((set->chains.chain[vnode].special & CHAIN_JOINED) != 0))
            vnode_joiner_scan(set, vnode);
        if (TORC_UNLIKELY(set->chains.chain[vnode].read_first != VNODE_NO_WAIT))
            vnode_waits_ask(set, vnode);
        vnode_scan_lease(set, vnode);
        if (set->vnode[vnode].durable)
            vnode_disk_full_scan(set, vnode);
        vnode_report(set, vnode);
    }
}
