/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A silent link does not show at once which end is at fault. So the leader may first take the
 * healthy members out of a chain, and then find that the last one has lost its data path. The chain
 * is read-only, and nobody can join it. But those that left are still holders, so one of them can
 * relieve that member.
 *
 * This has the same effect as if the member went down, the chain resumed from the holder, and the
 * member returned. One step does all three, so no on_loss applies in between, and the member keeps
 * the chains of which it is the only holder. isolated.c ends its lease first.
 */
#include "engine/control/copies/copies.h"
#include "engine/control/health/private.h"
#include "engine/control/members/members.h"

/*
 * Rule G10 (A holder relieves a last member that is cut off). From level 7 on, a read-only chain
 * resumes from a former member if a silent link keeps that one from joining, and the other end is
 * isolated and the chain's only full member. The former member must have neither restarted nor
 * missed a trickle, and it is not struck off meanwhile. The isolated member's lease must have
 * ended, and the former member must have answered since. Otherwise writes would stop for as long as
 * one data path is down, although a healthy node has them all. Planted bugs: cut_off_member_stays,
 * relief_ignores_lease, relief_is_struck_off.
 */
uint16_t relief_of(const struct membership *m, uint32_t place)
{
    const struct state *state = &m->state;
    const struct state_former *former = &state->chain[place].former;
    const struct choice_member *chosen = m->isolation.choice.member;
    const uint16_t last = state_replicas(state, place)[0].member;
    const uint16_t joiner = state_joiner(state, place);
    const struct slot_set *silent = &m->isolation.view.member[last].silent;
    /* A joiner that gets data repairs the chain in the usual way. */
    const bool is_being_repaired = joiner != STATE_NO_SLOT && !slot_set_has(silent, joiner);
    if (is_being_repaired)
        return STATE_NO_SLOT;
    /* If one end of a silent link serves, the other is isolated (G3). The member that has left last
     * is likely to have the most entries in doubt. */
    for (unsigned i = former->count; i-- > 0;) {
        const uint16_t slot = former->slot[i];
        if (state_may_relieve(state, place, slot) && slot_set_has(silent, slot) &&
            chosen[slot].role == CHOICE_SERVES && !leave_is_noted(m, slot))
            return slot;
    }
    return STATE_NO_SLOT;
}

void relief_note_choice(struct membership *m)
{
    m->isolation.relieved = (struct slot_set){0};
    for (uint32_t p = unsettled_from(m, 0); p < m->state.places; p = unsettled_from(m, p + 1))
        if (relief_of(m, p) != STATE_NO_SLOT)
            slot_set_add(&m->isolation.relieved, state_replicas(&m->state, p)[0].member);
}

/* Adds the chain's step, if the former member's copy is ready for it. */
static void add_step(struct steps *steps, uint32_t place, uint64_t since_ns)
{
    struct membership *m = steps->m;
    const uint16_t slot = relief_of(m, place);
    /* Only the report of a member that is not joining describes a copy that no longer changes. */
    if (slot == STATE_NO_SLOT || m->state.chain[place].joined != 0)
        return;
    const struct holder_report report = copy_table_report(m, place, slot);
    /* With min_members 1, the chain forgets the isolated member at once. */
    if (!report.is_known || report.suspect != 0 ||
        !survivor_answered_since(m, &m->state.member[slot], since_ns))
        return;
    (void)steps_append(steps, (struct batch_step){.place = (uint16_t)place,
                                  .type = COMMAND_RELIEVE,
                                  .slot = slot,
                                  .worker = report.log.worker,
                                  .value = report.log.number});
}

bool relief_propose(struct membership *m, uint16_t slot, struct proposal *out)
{
    TORC_ASSERT(state_is_isolated(&m->state.member[slot]));
    const uint64_t since_ns = survivors_check_since(m, DEPARTURE_RELIEVED);
    struct steps steps = {.m = m, .of = COMMAND_LOGS};
    for (uint32_t p = unsettled_from(m, 0); p < m->state.places; p = unsettled_from(m, p + 1))
        if (state_position(&m->state, p, slot) == 0)
            add_step(&steps, p, since_ns);
    return steps_propose(&steps, out);
}
