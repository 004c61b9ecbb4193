/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/replication/background.h"

#include "engine/base/assert.h"
#include "engine/replication/machine.h"
#include "engine/replication/vnode_internal.h"

#define UPKEEP_PARTS   8u /* it gets one of so many parts of the time */
#define SENDING_PARTS  2u
#define BUSY_NS        500000u /* after a call; it is short, so that rare calls hardly slow the work */
#define RECORDS_KIB_NS 500u
#define RECORDS_KEY_NS 150u

static bool clients_call(struct vnode_set *set)
{
    struct background *background = &set->background;
    if (background->requests != set->counters->client_requests)
        background->busy_ns = set->chains.now_ns + BUSY_NS;
    background->requests = set->counters->client_requests;
    return set->chains.now_ns < background->busy_ns;
}

void background_ignore_request(struct vnode_set *set)
{
    set->background.requests++;
}

/* Returns how long the share takes to pay for a turn; 0 while it sets no limit. */
static uint64_t payment_ns(struct vnode_set *set, enum background_share share, uint64_t cost_ns)
{
    if (share == BACKGROUND_FETCHING)
        return set->join_percent < 100 ? cost_ns * 100 / set->join_percent : 0;
    if (!clients_call(set))
        return 0;
    return cost_ns * (share == BACKGROUND_UPKEEP ? UPKEEP_PARTS : SENDING_PARTS);
}

uint64_t background_paid_ns(const struct vnode_set *set, enum background_share share)
{
    TORC_ASSERT(share < BACKGROUND_SHARES);
    const uint64_t paid_ns = set->background.paid_ns[share];
    return paid_ns > set->chains.now_ns ? paid_ns : set->chains.now_ns;
}

uint64_t background_charge(struct vnode_set *set, enum background_share share, uint64_t cost_ns)
{
    const uint64_t paid_ns = background_paid_ns(set, share) + payment_ns(set, share, cost_ns);
    set->background.paid_ns[share] = paid_ns;
    return paid_ns;
}

uint64_t background_records_ns(uint64_t bytes, uint64_t keys)
{
    return bytes * RECORDS_KIB_NS / 1024 + keys * RECORDS_KEY_NS;
}

void background_await_turn(struct vnode_set *set, uint32_t vnode)
{
    struct background *background = &set->background;
    set->vnode[vnode].awaits_turn = background->has_waiting = true;
    if (background->entry_ns < set->chains.now_ns)
        background->entry_ns = set->chains.now_ns;
    background_wake(background, &set->join_ns);
}

bool background_take_turn(struct vnode_set *set, uint32_t vnode, uint64_t cost_ns)
{
    struct background *background = &set->background;
    TORC_ASSERT(chain_is_head(&set->chains.chain[vnode]));
    if (set->chains.now_ns < background->entry_ns) {
        background_await_turn(set, vnode);
        return false;
    }
    /* The head pays for all members, since it applies the entries of their heads in turn. Even
     * without clients, it leaves them the time for that. */
    cost_ns *= set->chains.chain[vnode].length;
    const uint64_t applied_ns = set->chains.now_ns + cost_ns;
    const uint64_t paid_ns = background_charge(set, BACKGROUND_UPKEEP, cost_ns);
    background->entry_ns = paid_ns > applied_ns ? paid_ns : applied_ns;
    return true;
}

/* Returns the next vnode that waits, or VNODE_NONE. */
static uint32_t next_waiting(const struct vnode_set *set)
{
    uint32_t vnode = set->background.vnode;
    for (uint32_t i = 0; i < set->chains.vnodes; i++) {
        vnode = vnode + 1 < set->chains.vnodes ? vnode + 1 : 0;
        if (set->vnode[vnode].awaits_turn)
            return vnode;
    }
    return VNODE_NONE;
}

/* A step runs it before its scans, so these take no turn from a vnode that waits. */
void background_timer(struct vnode_set *set)
{
    struct background *background = &set->background;
    while (background->has_waiting && set->chains.now_ns >= background->entry_ns) {
        const uint32_t vnode = next_waiting(set);
        if (vnode == VNODE_NONE) {
            background->has_waiting = false;
            return;
        }
        background->vnode = vnode;
        set->vnode[vnode].awaits_turn = false;
        if (set->ring == NULL || set->vnode[vnode].use != VNODE_IN_CHAIN ||
            !chain_is_head(&set->chains.chain[vnode]))
            continue;
        (void)vnode_limits_shrink(set, vnode);
        machine_take_turn(set, vnode);
    }
    background_wake(background, &set->join_ns);
}
