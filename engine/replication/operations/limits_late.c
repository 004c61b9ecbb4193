/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Q8: a LIMITS entry may arrive when the ring has a lower quota again, since it waited for a disk
 * or for the network. So a member remembers the highest quota of a ring that has not reached it
 * yet, and gives that memory to no joiner and to no new chain.
 *
 * The head may never have appended the entry, and then tells nobody. So the wait has an end.
 */
#include "engine/base/mutant.h"
#include "engine/replication/vnode_internal.h"
#include "engine/wire/crc.h"

#define LATE_WAIT_NS 2000000000u /* after the ring's quota fell */

uint64_t vnode_limits_expected(const struct vnode_set *set, uint32_t vnode)
{
    const struct vnode *state = &set->vnode[vnode];
    const bool lasts = set->chains.now_ns < state->expects_ns || MUTANT(raise_expected_for_ever);
    if (state->use != VNODE_IN_CHAIN || !lasts || MUTANT(earlier_raise_forgotten))
        return 0;
    return state->expects;
}

void vnode_limits_expect(struct vnode_set *set, uint32_t vnode)
{
    struct vnode *state = &set->vnode[vnode];
    if (set->ring == NULL || state->use != VNODE_IN_CHAIN)
        return;
    const uint32_t quota = ring_quota(set->ring, state->place);
    if (state->fell_early && vnode_limits_blocks(set, vnode) == quota) {
        state->fell_early = false; /* the entry came before its ring */
        state->expects = 0;
    }
    const bool is_new = state->join != VNODE_JOIN_NONE && !set->chains.cold[vnode].agreed;
    const uint64_t expected = vnode_limits_expected(set, vnode);
    const uint64_t has = vnode_limits_blocks(set, vnode);
    /* The log of a head has every entry, and so has that of a vnode that was divided. */
    const bool knows = chain_is_head(&set->chains.chain[vnode]) || state->halved;
    if (!knows && (is_new || (quota >= expected && quota > has))) {
        state->expects = quota;
        state->expects_ns = UINT64_MAX;
    } else if (knows || (state->join == VNODE_JOIN_NONE && has >= expected)) {
        state->expects = 0;
    } else if (quota < expected && state->expects_ns == UINT64_MAX) {
        state->expects_ns = set->chains.now_ns + LATE_WAIT_NS;
    }
}

void vnode_limits_arrived(struct vnode_set *set, uint32_t vnode)
{
    struct vnode *state = &set->vnode[vnode];
    if (set->ring != NULL && state->use == VNODE_IN_CHAIN &&
        vnode_limits_blocks(set, vnode) == ring_quota(set->ring, state->place))
        state->expects = 0;
    vnode_limits_expect(set, vnode);
}

void vnode_limits_note_ring(struct vnode_set *set)
{
    const struct ring *ring = set->ring;
    uint32_t crc = wire_crc(0, ring->quota, ring->partitions * sizeof *ring->quota);
    for (uint16_t i = 0; i < ring->classes; i++)
        crc = wire_crc(crc, &ring->class[i].kv_blocks, sizeof ring->class[i].kv_blocks);
    if (crc == set->quotas_crc)
        return; /* as for most rings: reading each vnode would take long */
    set->quotas_crc = crc;
    for (uint32_t i = 0; i < set->chains.vnodes; i++)
        vnode_limits_expect(set, i);
}
