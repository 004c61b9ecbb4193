/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Disks that hang or are slow (cluster/slow_disk.h says which those are).
 *
 * Workers measure how long a sync takes (storage/journal_latency.c). Each heartbeat contains the
 * longest time of all workers and Raft's log. The leader isolates a member with a slow disk if its
 * chains have enough other members. A leader with a slow disk hands over leadership, since it has
 * to persist its decisions.
 */
#include "engine/base/mutant.h"
#include "engine/control/internal.h"

uint32_t disks_own_ms(const struct membership *m)
{
    const uint64_t waits_ns =
        m->consensus.persist_ns != 0 ? membership_now(m) - m->consensus.persist_ns : 0;
    uint64_t longest = waits_ns / 1000000;
    for (uint32_t w = 0; w < m->control->shared->workers; w++) {
        const uint64_t sync_ms =
            __atomic_load_n(&m->control->shared->worker[w].disk_sync_ms, __ATOMIC_RELAXED);
        longest = sync_ms > longest ? sync_ms : longest;
    }
    return longest < UINT32_MAX ? (uint32_t)longest : UINT32_MAX;
}

bool disks_update(struct membership *m)
{
    struct isolation *isolation = &m->isolation;
    for (uint16_t i = 0; i < m->state.slots; i++) {
        const struct state_member *member = &m->state.member[i];
        const struct silence *report = &isolation->report[i];
        struct disks_member *disk = &isolation->disk[i];
        const bool same = report->incarnation == member->incarnation;
        disk->up = member->state == STATE_UP && same;
        disk->isolated = (member->flags & STATE_ISOLATED) != 0;
        disk->needed = false;
        disk->sync_ms = same ? report->disk_ms : 0;
    }
    return disks_look(isolation->disk, m->state.slots);
}

bool disks_is_slow(const struct membership *m, uint16_t slot)
{
    return m->leader.leading && m->isolation.disk[slot].looks > 0;
}

bool disks_delays_chains(const struct membership *m, uint16_t slot)
{
    return (logs_count(m) || MUTANT(slow_disk_keeps_out)) && disks_is_slow(m, slot);
}

/* Returns how many healthy full members the chain has without the member in `slot`. */
static unsigned healthy_without(const struct membership *m, uint32_t partition, uint16_t slot)
{
    const struct ring_replica *replica = state_replicas(&m->state, partition);
    unsigned count = 0;
    for (int i = 0; i < m->state.chain[partition].length; i++)
        count += replica[i].member != slot && state_serves(&m->state, partition, i) &&
                 !state_is_isolated(&m->state.member[replica[i].member]) &&
                 !disks_delays_chains(m, replica[i].member);
    return count;
}

bool chains_go_on_without(const struct membership *m, uint16_t slot)
{
    for (uint32_t p = 0; p < m->state.places; p++) {
        const unsigned min_members = state_class_of(&m->state, p)->min_members;
        if ((slot == STATE_NO_SLOT || state_position(&m->state, p, slot) >= 0) &&
            healthy_without(m, p, slot) < (min_members > 1 ? min_members : 1))
            return MUTANT(isolated_last);
    }
    return true;
}

unsigned members_usable_without(const struct membership *m, uint16_t slot)
{
    unsigned usable = 0;
    for (uint16_t i = 0; i < m->state.slots; i++)
        usable +=
            i != slot && member_is_usable(m, m->state.member, i) && !disks_delays_chains(m, i);
    return usable;
}

/* True if the cluster has enough other members. A member without replicas may be needed, too, by
 * chains that have too few. */
static bool can_spare(const struct membership *m, uint16_t slot)
{
    const bool holds = state_replicas_of(&m->state, slot) > 0;
    return members_usable_without(m, slot) >= state_min_members(&m->state) &&
           chains_go_on_without(m, holds ? slot : STATE_NO_SLOT);
}

/* True if more than half of the members that are up would be isolated with one more. */
static bool is_one_too_many(const struct membership *m)
{
    unsigned gone = 1;
    for (uint16_t i = 0; i < m->state.slots; i++)
        gone += state_is_isolated(&m->state.member[i]);
    return 2 * gone > state_members_up(&m->state);
}

uint16_t disks_next_isolated(struct membership *m, uint16_t chosen)
{
    struct isolation *isolation = &m->isolation;
    uint16_t slot;
    if (!logs_count(m)) /* durability is memory: chains do not wait for disks */
        return STATE_NO_SLOT;
    while ((slot = disks_slowest(isolation->disk, m->state.slots, chosen)) != DISKS_NO_INDEX) {
        if (!is_one_too_many(m) && can_spare(m, slot))
            return slot;
        isolation->disk[slot].needed = true;
    }
    return STATE_NO_SLOT;
}

bool disks_own_is_slow(const struct membership *m)
{
    const uint16_t self = own_slot(m);
    return self != STATE_NO_SLOT && m->isolation.next == STATE_NO_SLOT &&
           m->isolation.disk[self].looks >= DISKS_LOOKS && !MUTANT(slow_disk_leads);
}
