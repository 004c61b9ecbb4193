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
#include "engine/membership/internal.h"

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
    struct isolation *severing = &m->isolation;
    for (uint16_t i = 0; i < m->state.slots; i++) {
        const struct state_member *member = &m->state.member[i];
        const struct silence *said = &severing->said[i];
        struct disks_member *disk = &severing->disk[i];
        const bool same = said->incarnation == member->incarnation;
        disk->up = member->state == STATE_UP && same;
        disk->isolated = (member->flags & STATE_ISOLATED) != 0;
        disk->needed = false;
        disk->sync_ms = same ? said->disk_ms : 0;
    }
    return disks_look(severing->disk, m->state.slots);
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
static unsigned heirs_of(const struct membership *m, uint32_t partition, uint16_t slot)
{
    const struct state_chain *chain = &m->state.chain[partition];
    const struct ring_replica *place = state_places(&m->state, partition);
    unsigned heirs = 0;
    for (unsigned i = 0; i < chain->length; i++) {
        const struct state_member *member = &m->state.member[place[i].member];
        heirs += place[i].member != slot && member->state == STATE_UP &&
                 (member->flags & STATE_ISOLATED) == 0 && (chain->restarted >> i & 1) == 0 &&
                 !disks_delays_chains(m, place[i].member);
    }
    return heirs;
}

bool chains_go_on_without(const struct membership *m, uint16_t slot)
{
    for (uint32_t p = 0; p < m->state.places; p++) {
        const unsigned min_members = state_class_of(&m->state, p)->min_members;
        if ((slot == STATE_NO_SLOT || state_place(&m->state, p, slot) >= 0) &&
            heirs_of(m, p, slot) < (min_members > 1 ? min_members : 1))
            return MUTANT(isolated_last);
    }
    return true;
}

unsigned members_usable_without(const struct membership *m, uint16_t slot)
{
    unsigned usable = 0;
    for (uint16_t i = 0; i < m->state.slots; i++)
        usable += i != slot && m->state.member[i].state == STATE_UP &&
                  m->state.member[i].flags == 0 && !leave_is_noted(m, i) &&
                  !disks_delays_chains(m, i);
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
    unsigned up = 0, gone = 1;
    for (uint16_t i = 0; i < m->state.slots; i++) {
        up += m->state.member[i].state == STATE_UP;
        gone += m->state.member[i].state == STATE_UP &&
                (m->state.member[i].flags & STATE_ISOLATED) != 0;
    }
    return 2 * gone > up;
}

uint16_t disks_next_isolated(struct membership *m, uint16_t chosen)
{
    struct isolation *severing = &m->isolation;
    uint16_t slot;
    if (!logs_count(m)) /* durability is memory: chains do not wait for disks */
        return STATE_NO_SLOT;
    while ((slot = disks_slowest(severing->disk, m->state.slots, chosen)) != DISKS_NO_INDEX) {
        if (!is_one_too_many(m) && can_spare(m, slot))
            return slot;
        severing->disk[slot].needed = true;
    }
    return STATE_NO_SLOT;
}

bool disks_own_is_slow(const struct membership *m)
{
    const uint16_t self = own_slot(m);
    return self != STATE_NO_SLOT && m->isolation.next == STATE_NO_SLOT &&
           m->isolation.disk[self].looks >= DISKS_LOOKS && !MUTANT(slow_disk_leads);
}
