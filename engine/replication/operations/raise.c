/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The RAISE entry (R7 in docs/internals/recovery.md). After a forced election, a program may know
 * the version of a write that only the lost members had. If that version came again, its
 * compare-and-set would hit a value that it never saw. So a head takes no write until it has
 * applied a RAISE entry, which skips versions as a restored record does (backup_versions.c).
 *
 * The entry also says from where on a user's service acts as a new revision, so that all replicas
 * and all replays of their logs change at the same entry.
 */
#include "engine/base/assert.h"
#include "engine/base/mutant.h"
#include "engine/replication/vnode_internal.h"
#include "engine/wire/level.h"

/* Versions that each forced election skips: a million writes per second for 19 hours. */
#define SKIPPED_VERSIONS (UINT64_C(1) << 36)

/* A vnode that is recovered from its log may have a class that the ring does not have yet. */
static uint16_t ring_revision(const struct vnode_set *set, uint32_t vnode)
{
    const bool has_class = set->chains.chain[vnode].class < set->ring->classes;
    return has_class ? vnode_class(set, vnode)->revision : 0;
}

void vnode_raise_check(struct vnode_set *set, uint32_t vnode)
{
    struct chain *chain = &set->chains.chain[vnode];
    chain->refuses &= (uint8_t)~CHAIN_REFUSES_UNRAISED;
    if (set->ring == NULL || set->ring->level < LEVEL_RECOVERY)
        return;
    if ((wire_epoch_recoveries(chain->epoch) > set->vnode[vnode].recoveries &&
            !MUTANT(recovery_keeps_versions)) ||
        ring_revision(set, vnode) > set->services.revision[vnode])
        chain->refuses |= CHAIN_REFUSES_UNRAISED;
}

void vnode_raise_append(struct vnode_set *set, uint32_t vnode)
{
    const struct chain *chain = &set->chains.chain[vnode];
    /* A short chain may have to lower its quota to grow, and that waits for this entry. */
    const uint8_t ignored = CHAIN_REFUSES_UNRAISED | CHAIN_REFUSES_NO_QUOTA | CHAIN_REFUSES_TOO_FEW;
    if (!chain_is_head(chain) || !vnode_takes_writes(set, vnode, ignored) ||
        vnode_log_has(set, vnode, WIRE_OP_RAISE) || !vnode_may_append(set, vnode))
        return;
    struct wire_request request = {.length = sizeof request,
        .operation = WIRE_OP_RAISE,
        .argument = wire_epoch_recoveries(chain->epoch) | (uint32_t)ring_revision(set, vnode)
                                                              << WIRE_RAISE_REVISION_SHIFT};
    vnode_append_own(set, vnode, &request);
}

void vnode_raise_apply(struct vnode_set *set, uint32_t vnode, const struct wire_entry *entry)
{
    struct chain *chain = &set->chains.chain[vnode];
    struct vnode *state = &set->vnode[vnode];
    const uint16_t recoveries = (uint16_t)entry->request.argument;
    const uint16_t revision = (uint16_t)(entry->request.argument >> WIRE_RAISE_REVISION_SHIFT);
    if (revision > set->services.revision[vnode])
        set->services.revision[vnode] = revision;
    if (recoveries > state->recoveries) {
        const uint64_t ahead = chain->ahead + (recoveries - state->recoveries) * SKIPPED_VERSIONS;
        chain->ahead = ahead < WIRE_RESTORED_MAX ? ahead : WIRE_RESTORED_MAX;
        set->raised[vnode] = entry->sequence;
        state->recoveries = recoveries;
    }
    vnode_raise_check(set, vnode);
}
