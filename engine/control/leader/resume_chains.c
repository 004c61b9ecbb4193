/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Where durability is `disk`: what members that restarted kept of their chains, and the chains that
 * go on from it (rule 10).
 *
 * "If all full members of the newest ring went down, control restarts the chain from one of those
 * that kept its log whole; with several back, the longest. A member whose last batch was cut, or
 * whose log has unrepaired damage, restarts a chain only when every full member of the newest ring
 * is back, or by the operator's word."
 */
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/control/leader/leader.h"
#include "engine/control/peers/peers.h"

/* ---- a member that restarted ---- */

/* True if the halted chain waits for the log of this member. */
static bool is_awaited(const struct state *state, uint32_t partition, uint16_t slot)
{
    const int position = state_position(state, partition, slot);
    return position >= 0 && state_restarted(state, partition, position);
}

static struct wire_fact kept_fact(const struct shared_kept *kept, uint32_t name)
{
    struct wire_fact fact = {
        .partition = name, .what = WIRE_FACT_KEPT, .suspect = (uint8_t)kept->suspect};
    if (__atomic_load_n(&kept->is_present, __ATOMIC_ACQUIRE) != 0) {
        fact.worker = kept->worker;
        fact.chain_epoch = kept->last;
    } else {
        fact.suspect |= WIRE_KEPT_NOTHING;
    }
    return fact;
}

static struct wire_fact kept_named(const struct shared *shared, uint32_t name, uint64_t *begun)
{
    uint32_t low = 0, high = shared->kept_others;
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        if (shared->kept_name[middle] < name)
            low = middle + 1;
        else
            high = middle;
    }
    const struct shared_kept none = {.suspect = shared->kept_else}, *kept = &none;
    if (name < shared->kept_first)
        kept = &shared->kept[name];
    else if (low < shared->kept_others && shared->kept_name[low] == name)
        kept = &shared->kept[shared->kept_first + low];
    *begun = kept->begun;
    return kept_fact(kept, name);
}

/* What this node's disk kept of the chain at that place. */
static struct wire_fact kept_here(const struct membership *m, uint32_t place)
{
    const struct state *state = &m->state;
    const struct ring_class *class = state_class_of(state, place);
    uint64_t begun, childs;
    struct wire_fact fact = kept_named(m->control->shared, state_name_of(state, place), &begun);
    if (state_is_halving(state, place) && begun == state->division.epoch) {
        /* Half of its keys are in the child, which has no chain to be reported for. */
        const uint32_t child = (uint32_t) class->number << 16 | class->partitions;
        const struct wire_fact half = kept_named(m->control->shared, child, &childs);
        /* The child's chain will have the parent's worker. With fewer workers, recovery may have
         * given it to another one. */
        const bool is_beside = childs == begun && half.worker == fact.worker;
        fact.suspect |= is_beside ? half.suspect & ~WIRE_KEPT_NOTHING : WIRE_KEPT_DAMAGED;
    } else if (class->divisions != 0 && (fact.suspect & WIRE_KEPT_NOTHING) == 0 &&
               begun < state->chain[place].begun) { /* it is from before the division */
        fact = (struct wire_fact){.partition = fact.partition,
            .what = WIRE_FACT_KEPT,
            .suspect = WIRE_KEPT_NOTHING | WIRE_KEPT_DAMAGED};
    }
    return fact;
}

bool recovered_next(const struct membership *m, uint32_t *partition, struct wire_fact *fact)
{
    const struct state *state = &m->state;
    const uint16_t self = own_slot(m);
    if (m->control->shared->kept == NULL)
        return false;
    for (; self != STATE_NO_SLOT && *partition < state->places; (*partition)++) {
        *fact = kept_here(m, *partition);
        if (is_awaited(state, *partition, self) || ((fact->suspect & WIRE_KEPT_NOTHING) == 0 &&
                                                       state_position(state, *partition, self) < 0))
            return true;
    }
    return false;
}

/* ---- the leader ---- */

static struct recovered_chain *kept_of(const struct membership *m, uint32_t partition)
{
    return &m->leader.recovered[(size_t)partition * (m->state.replicas_max + 2u)];
}

/* The member's report under its current incarnation; NULL: there is none. */
static struct recovered_chain *kept_find(
    const struct membership *m, uint32_t partition, uint16_t slot)
{
    struct recovered_chain *kept = kept_of(m, partition);
    for (unsigned i = 0; i < m->state.stride; i++)
        if (kept[i].slot == slot && kept[i].incarnation != 0 &&
            kept[i].incarnation == m->state.member[slot].incarnation)
            return &kept[i];
    return NULL;
}

/* An entry for a new report: a free one, or one whose member the chain does not wait for. */
static struct recovered_chain *kept_spare(const struct membership *m, uint32_t partition)
{
    struct recovered_chain *kept = kept_of(m, partition);
    for (unsigned i = 0; i < m->state.stride; i++)
        if (kept[i].incarnation == 0 || kept_find(m, partition, kept[i].slot) != &kept[i] ||
            !is_awaited(&m->state, partition, kept[i].slot))
            return &kept[i];
    return NULL;
}

void recovered_note(struct membership *m, uint32_t id, const struct wire_fact *fact)
{
    const uint16_t slot = state_slot(&m->state, id);
    const uint64_t incarnation = peer_incarnation(m, id);
    const uint32_t partition =
        m->state.formed ? state_place_of(&m->state, fact->partition) : RING_NO_PLACE;
    if (!m->leader.leading || !logs_count(m) || slot == STATE_NO_SLOT ||
        partition == RING_NO_PLACE || m->state.member[slot].incarnation != incarnation)
        return; /* the member repeats its report as long as it may matter */
    struct recovered_chain *kept = kept_find(m, partition, slot);
    if (kept == NULL)
        kept = kept_spare(m, partition);
    if (kept == NULL)
        return;
    *kept = (struct recovered_chain){.incarnation = incarnation,
        .last = fact->chain_epoch,
        .slot = slot,
        .worker = fact->worker,
        .suspect = fact->suspect};
    m->leader.recovered_news |= is_awaited(&m->state, partition, slot);
}

uint8_t recovered_worker(
    const struct membership *m, uint32_t partition, uint16_t slot, uint8_t otherwise)
{
    const struct recovered_chain *kept = logs_count(m) ? kept_find(m, partition, slot) : NULL;
    const bool is_present = kept != NULL && (kept->suspect & WIRE_KEPT_NOTHING) == 0 &&
                            kept->worker < m->state.member[slot].workers;
    return is_present ? (uint8_t)kept->worker : otherwise;
}

void recovered_forget(struct membership *m, uint32_t partition)
{
    if (m->leader.recovered != NULL)
        memset(kept_of(m, partition), 0, m->state.stride * sizeof *m->leader.recovered);
}

/* A member reports what its disk kept right behind its first heartbeat as a member. */
#define REPORT_HEARTBEATS 2u

void recovered_heard(struct membership *m, uint16_t slot, struct peer *peer, uint64_t incarnation)
{
    struct peer_kept *kept = &peer->kept;
    if (!logs_count(m) || m->state.member[slot].incarnation != incarnation)
        return;
    if (kept->incarnation != incarnation)
        *kept = (struct peer_kept){.incarnation = incarnation, .epoch = m->state.epoch};
    if (kept->heartbeats == REPORT_HEARTBEATS || peer->epoch < kept->epoch)
        return;
    if (++kept->heartbeats == REPORT_HEARTBEATS)
        m->plan.planned_changes = 0; /* it may join its chains now */
}

bool recovered_is_reported(struct membership *m, uint32_t partition, uint16_t slot)
{
    const struct state_member *member = &m->state.member[slot];
    const struct peer *peer = peer_find(m, member->id);
    if (state_class_of(&m->state, partition)->durability != RING_DURABILITY_DISK ||
        !logs_count(m) || member->id == own_id(m) || MUTANT(joins_before_said))
        return true;
    return peer != NULL && peer->kept.incarnation == member->incarnation &&
           peer->kept.heartbeats == REPORT_HEARTBEATS;
}

/* The longest logs that the members of a halted chain have reported. */
struct choice {
    const struct recovered_chain *any;   /* of all */
    const struct recovered_chain *sound; /* of those that lost nothing that was synced */
    const struct recovered_chain *whole; /* of those that lack nothing */
    unsigned reported;                   /* members that have reported */
    bool silent;                         /* a member is up and has not */
};

static const struct recovered_chain *longer(
    const struct recovered_chain *one, const struct recovered_chain *other)
{
    const bool wins = one == NULL || other->last > one->last;
    return wins != (one != NULL && MUTANT(shortest_resumes)) ? other : one;
}

static struct choice choose(const struct membership *m, uint32_t partition)
{
    const struct state *state = &m->state;
    const struct ring_replica *replica = state_replicas(state, partition);
    struct choice choice = {0};
    for (unsigned i = 0; i < state->chain[partition].length; i++) {
        const uint16_t slot = replica[i].member;
        if (state->member[slot].state != STATE_UP || !is_awaited(state, partition, slot))
            continue;
        const struct recovered_chain *kept = kept_find(m, partition, slot);
        if (kept == NULL) {
            choice.silent = true;
            continue;
        }
        choice.reported++;
        if ((kept->suspect & WIRE_KEPT_DAMAGED) == 0 || MUTANT(damaged_wins))
            choice.sound = longer(choice.sound, kept);
        choice.any = longer(choice.any, kept);
        if (kept->suspect == 0 || MUTANT(suspect_ignored))
            choice.whole = longer(choice.whole, kept);
    }
    return choice;
}

/* The member that the chain goes on from; NULL: it waits. */
static const struct recovered_chain *resumes(const struct membership *m, uint32_t partition)
{
    const struct state_chain *chain = &m->state.chain[partition];
    const struct choice choice = choose(m, partition);
    if (choice.whole != NULL)
        return choice.whole;
    const bool all = choice.reported == chain->length && (chain->flags & STATE_CHAIN_SHORT) == 0;
    const bool accepted = (chain->flags & STATE_CHAIN_RESET) != 0 && !choice.silent;
    if (!accepted && !(all && choice.sound != NULL))
        return NULL;
    /* One that was damaged may be longer for want of the record that cut it. */
    const bool sound = choice.sound != NULL && (choice.sound->suspect & WIRE_KEPT_NOTHING) == 0;
    return sound ? choice.sound : choice.any;
}

void recovered_steps(struct steps *steps)
{
    const struct membership *m = steps->m;
    for (uint32_t p = 0; logs_count(m) && p < m->state.places && steps->count < COMMAND_STEPS_MAX;
         p++) {
        const struct recovered_chain *kept = state_halted(&m->state, p) ? resumes(m, p) : NULL;
        if (kept != NULL)
            steps_add(steps, COMMAND_RESUME, p, kept->slot, recovered_worker(m, p, kept->slot, 0));
    }
}
