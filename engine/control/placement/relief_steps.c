/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Makes the steps by which holders relieve isolated members (rule G10). health/relief.c decides
 * which ones may, and when.
 */
#include "engine/control/copies/copies.h"
#include "engine/control/health/health.h"
#include "engine/control/members/members.h"
#include "engine/control/placement/private.h"
#include "engine/control/steps.h"

/* Adds the chain's step, if the copy of some former member is ready for it. The member that has
 * left last is likely to have the most entries in doubt. */
static void add_step(struct steps *steps, uint32_t place, uint64_t since_ns)
{
    struct membership *m = steps->m;
    const struct state_former *former = &m->state.chain[place].former;
    for (unsigned i = former->count; i-- > 0;) {
        const uint16_t slot = former->slot[i];
        const struct holder_report report = copy_table_report(m, place, slot);
        /* With min_members 1, the chain forgets the isolated member at once. So the former one must
         * be known to be alive. */
        if (!relief_may_come_from(m, place, slot) || !report.is_known || report.suspect != 0 ||
            !survivor_answered_since(m, &m->state.member[slot], since_ns))
            continue;
        (void)steps_append(steps, (struct batch_step){.place = (uint16_t)place,
                                      .type = COMMAND_RELIEVE,
                                      .slot = slot,
                                      .worker = report.log.worker,
                                      .value = report.log.number});
        return;
    }
}

static void block_leases(struct membership *m, const struct proposal *proposal)
{
    (void)proposal;
    if (m->consensus.inflight == 0)
        return; /* a single voter has applied it already */
    for (uint16_t i = 0; i < m->state.slots; i++)
        if (relief_is_due(m, i))
            lease_book_block(&m->leader.leases, i);
}

static bool is_any_due(const struct membership *m)
{
    for (uint16_t i = 0; i < m->state.slots; i++)
        if (relief_is_due(m, i))
            return true;
    return false;
}

bool relief_steps_propose(struct membership *m, struct proposal *out)
{
    if (!is_any_due(m))
        return false;
    const struct state *state = &m->state;
    const uint64_t since_ns = survivors_check_since(m, DEPARTURE_RELIEVED);
    struct steps steps = {.m = m, .of = COMMAND_LOGS};
    /* A joiner's copy may still change, so the chain drops it first (isolated_ends_join). */
    for (uint32_t p = unsettled_from(m, 0); p < state->places; p = unsettled_from(m, p + 1))
        if (state->chain[p].joined == 0 && relief_is_due(m, state_replicas(state, p)[0].member))
            add_step(&steps, p, since_ns);
    if (!steps_propose(&steps, out))
        return false;
    out->accepted = block_leases;
    return true;
}
