/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The leader's choice of a joiner's member and worker. The plan counts replicas, not their sizes.
 * If the data of a short chain does not fit the member that the plan has chosen, another member
 * joins as a stand-in. So does one if the chosen member's log is ahead of the chain (rule 10c).
 */
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/control/leader/leader.h"

/* ---- workers ---- */

/* Blocks that a vnode at that place may hold. */
static uint32_t blocks_at(const struct membership *m, uint32_t place)
{
    return state_class_of(&m->state, place)->kv_blocks;
}

uint8_t joiners_count_vnode(struct membership *m, uint32_t place, uint16_t slot, uint8_t worker)
{
    struct worker_load *load = worker_load(m, slot, worker);
    const bool is_first = place < m->state.class[0].partitions;
    load->vnodes++;
    load->first += is_first;
    load->blocks += is_first ? 0 : blocks_at(m, place);
    return worker;
}

/* The worker of the slot with the fewest vnodes that has memory for the one at that place, or else
 * the one with the most memory left. */
uint8_t joiners_pick_worker(struct membership *m, uint32_t place, uint16_t slot)
{
    const uint32_t blocks = blocks_at(m, place);
    uint16_t best = 0;
    int64_t best_left = capacity_left_of_worker(m, slot, 0);
    for (uint16_t i = 1; i < m->state.member[slot].workers; i++) {
        const int64_t left = capacity_left_of_worker(m, slot, (uint8_t)i);
        const bool has_fewer = worker_load(m, slot, i)->vnodes < worker_load(m, slot, best)->vnodes;
        if (left >= blocks && best_left >= blocks ? has_fewer : left > best_left) {
            best = i;
            best_left = left;
        }
    }
    return joiners_count_vnode(m, place, slot, (uint8_t)best);
}

/* Where a joiner is pinned: to the worker that still has data of the partition, if that has memory
 * for one vnode more. */
static uint8_t joiner_worker(struct membership *m, uint32_t place, uint16_t slot)
{
    const uint8_t kept = recovered_worker(m, place, slot, RECOVERED_NO_WORKER);
    if (kept == RECOVERED_NO_WORKER || capacity_left_of_worker(m, slot, kept) < blocks_at(m, place))
        return joiners_pick_worker(m, place, slot);
    return joiners_count_vnode(m, place, slot, kept);
}

/* ---- members ---- */

uint32_t joiners_begin_class(struct steps *steps, const struct ring_class *class)
{
    const struct state *state = &steps->m->state;
    uint32_t joiners = 0;
    memset(steps->held, 0, sizeof *steps->held * state->slots);
    for (uint32_t p = class->first; p < class->first + class->partitions; p++) {
        const struct state_chain *chain = &state->chain[p];
        joiners += chain->joined != 0 && state_full_up(state, p) != 0;
        for (unsigned i = 0; i < (unsigned)chain->length + chain->joined; i++)
            steps->held[state_replicas(state, p)[i].member]++;
    }
    return joiners;
}

/* True if the chain is short, and its planned member may be unable to join. */
static bool takes_stand_in(const struct membership *m, uint32_t place)
{
    const struct state_chain *chain = &m->state.chain[place];
    return chain->length < state_class_of(&m->state, place)->replicas &&
           (m->quotas.lending.has_borrower || chain->resumed.ahead != 0);
}

/* The most vnodes of the chain's class that a stand-in may hold. In class 0 its data has to fit,
 * but not an equal share for each vnode: they lend what it needs. */
static uint32_t stand_in_capacity(const struct membership *m, uint32_t place, uint16_t slot)
{
    const uint32_t planned = m->plan.member[slot].capacity,
                   partitions = m->state.class[0].partitions;
    if (place >= partitions || planned == 0 || MUTANT(stand_in_needs_share))
        return planned;
    const uint32_t by_slots = quota_fit_capacity(&m->capacity.member[slot], partitions, 1);
    return by_slots > planned ? by_slots : planned;
}

/* True if a full member of the chain is in the rack of the member in that slot. */
static bool shares_rack(const struct state *state, uint32_t place, uint16_t slot)
{
    const uint16_t rack = state->member[slot].rack;
    for (unsigned i = 0; i < state->chain[place].length && rack != 0; i++)
        if (state->member[state_replicas(state, place)[i].member].rack == rack)
            return !MUTANT(stand_in_of_any_rack);
    return false;
}

/* Returns a member with memory for the chain's data, or `none`. It prefers another rack, and then
 * the fewest running joins. */
static uint16_t choose_stand_in(const struct steps *steps, uint32_t place, uint16_t none)
{
    struct membership *m = steps->m;
    uint16_t chosen = none;
    uint64_t least = UINT64_MAX;
    for (uint16_t i = 0; i < m->state.slots && least != 0; i++) {
        if (m->plan.member[i].state != PLAN_USABLE || state_position(&m->state, place, i) >= 0 ||
            steps->held[i] >= stand_in_capacity(m, place, i) || quotas_lack_memory(m, place, i) ||
            !recovered_is_reported(m, place, i) || recovered_is_ahead(m, place, i))
            continue;
        const uint64_t cost =
            (uint64_t)shares_rack(&m->state, place, i) << 32 | steps->counts->receives[i];
        if (cost < least) {
            least = cost;
            chosen = i;
        }
    }
    return chosen;
}

uint16_t joiners_stand_in(const struct steps *steps, uint32_t place)
{
    const struct membership *m = steps->m;
    if (!takes_stand_in(m, place) || MUTANT(short_chain_insists))
        return STATE_NO_SLOT;
    quotas_plan_again_later(steps->m);
    return m->quotas.lending.has_borrower && quotas_fit_nowhere(m, place)
               ? STATE_NO_SLOT
               : choose_stand_in(steps, place, STATE_NO_SLOT);
}

/*
 * The limits on joins are checked here, for all classes together. The plan itself gets no limits
 * below the defaults: with a small one, a step that cannot be taken yet would keep all others
 * waiting. The capacity is checked again, since the plan knows nothing of this command's stand-ins.
 */
void joiners_add(struct steps *steps, uint32_t place, uint16_t planned)
{
    struct membership *m = steps->m;
    struct transfer_counts *counts = steps->counts;
    const bool fits = !recovered_is_ahead(m, place, planned) &&
                      quotas_admit_join(m, place, planned) &&
                      m->plan.member[planned].state == PLAN_USABLE &&
                      steps->held[planned] < m->plan.member[planned].capacity;
    const uint16_t slot = fits ? planned : joiners_stand_in(steps, place);
    const uint16_t source = transfers_source(&m->state, place, slot);
    if (slot == STATE_NO_SLOT || source == STATE_NO_SLOT)
        return;
    if (transfers_limit_reached(m, counts, source, slot) != TRANSFER_MOVES &&
        !MUTANT(count_ignored))
        return;
    counts->running++;
    counts->receives[slot]++;
    counts->sends[source]++;
    steps->held[slot] += !MUTANT(stand_ins_uncounted);
    steps_add(steps, COMMAND_JOIN, place, slot,
        quotas_place_join(m, place, slot, joiner_worker(m, place, slot)));
}

/* Q6. A chain of class 0 can begin with a lower quota. Any other needs its whole quota, and cannot
 * move before it has begun. */
void joiners_add_first(struct steps *steps, uint32_t place, uint16_t planned)
{
    struct membership *m = steps->m;
    if (place < m->state.class[0].partitions || MUTANT(bucket_restarts_without_memory)) {
        steps_add(steps, COMMAND_RESTART, place, planned, joiners_pick_worker(m, place, planned));
        return;
    }
    const uint16_t slot =
        quotas_lack_memory(m, place, planned) ? choose_stand_in(steps, place, planned) : planned;
    if (!quotas_admit_join(m, place, slot))
        return;
    steps->held[slot]++;
    steps_add(steps, COMMAND_RESTART, place, slot,
        quotas_place_join(m, place, slot, joiners_pick_worker(m, place, slot)));
}

/* The planned member may have memory by now. But its use changes all the time, and each change of
 * joiner begins the copy again. */
bool joiners_stands_in(const struct steps *steps, uint32_t place, uint16_t slot)
{
    const struct membership *m = steps->m;
    const struct plan_member *member = &m->plan.member[slot];
    return takes_stand_in(m, place) && member->state == PLAN_USABLE &&
           steps->held[slot] <= stand_in_capacity(m, place, slot) && !MUTANT(stand_in_dropped);
}
