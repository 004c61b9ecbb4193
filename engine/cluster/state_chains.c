/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Chains: steps, and what becomes of them when members come and go.
 */
#include "engine/base/mutant.h"
#include "engine/cluster/state_internal.h"

int state_place(const struct state *state, uint32_t partition, uint16_t slot)
{
    const struct ring_replica *place = state_places(state, partition);
    for (int i = 0; i < state->chain[partition].length; i++)
        if (place[i].member == slot)
            return i;
    return -1;
}

bool state_is_joiner(const struct state *state, uint32_t partition, uint16_t slot)
{
    const struct state_chain *chain = &state->chain[partition];
    return chain->joined != 0 && state_places(state, partition)[chain->length].member == slot;
}

void state_touch(struct state *state, uint32_t partition, struct state_result *result)
{
    struct state_chain *chain = &state->chain[partition];
    TORC_ASSERT(chain->epoch <= state->epoch + 1);
    TORC_ASSERT(chain->length + chain->joined <= state->stride);
    chain->epoch = state->epoch + 1;
    result->ring = true;
}

/* ---- places ---- */

static bool place_restarted(const struct state *state, uint32_t partition, int place)
{
    return (state->chain[partition].restarted >> place & 1) != 0;
}

/* Takes a full member out. Who was to leave may be needed now: that is decided anew. */
static void chain_cut(struct state *state, uint32_t partition, int place)
{
    struct state_chain *chain = &state->chain[partition];
    struct ring_replica *at = state_places(state, partition);
    TORC_ASSERT(place >= 0 && place < chain->length);
    for (int i = place; i + 1 < chain->length + chain->joined; i++)
        at[i] = at[i + 1];
    at[chain->length + chain->joined - 1] = (struct ring_replica){0};
    chain->length--;
    const unsigned before = (1u << place) - 1u;
    chain->restarted = (uint16_t)((chain->restarted & before) | (chain->restarted >> 1 & ~before));
    chain->leaver = 0;
}

static void chain_drop(struct state *state, uint32_t partition)
{
    struct state_chain *chain = &state->chain[partition];
    if (chain->joined == 0)
        return;
    state_places(state, partition)[chain->length] = (struct ring_replica){0};
    chain->joined = 0;
}

/* No full member is left. `slot` was the last. */
static void chain_lose(struct state *state, uint32_t partition, uint16_t slot)
{
    struct state_chain *chain = &state->chain[partition];
    chain_drop(state, partition);
    while (chain->length > 0)
        chain_cut(state, partition, 0);
    chain->flags &= (uint8_t)~STATE_CHAIN_SHORT;
    chain->lost = slot;
    if (state_class_of(state, partition)->on_loss == RING_ON_LOSS_EMPTY)
        chain->flags |= STATE_CHAIN_RESET;
}

/* ---- members come and go ---- */

/*
 * A full member restarted while no other is up. With its disk it may have kept its log, and stays
 * named; without, the others that are gone may still have theirs. False: the chain has nobody.
 */
static bool strip_last(struct state *state, uint32_t partition, int place, bool disk)
{
    struct state_chain *chain = &state->chain[partition];
    if (disk) {
        chain_drop(state, partition);
        chain->restarted |= (uint16_t)(1u << place);
        state_places(state, partition)[place].worker = 0; /* it may have fewer now */
        chain->leaver = 0;
        return true;
    }
    if (chain->length == 1)
        return false;
    chain_cut(state, partition, place);
    chain->flags |= STATE_CHAIN_SHORT;
    return true;
}

void state_strip(struct state *state, uint16_t slot, bool disk, struct state_result *result)
{
    for (uint32_t p = 0; p < state->places; p++) {
        const bool keeps = state_class_of(state, p)->durability == RING_DURABILITY_DISK;
        int place = state_place(state, p, slot);
        const bool alone =
            place >= 0 && state_full_up(state, p) <= (state->member[slot].state == STATE_UP &&
                                                         !place_restarted(state, p, place));
        if (alone && keeps && strip_last(state, p, place, disk))
            ;
        else if (place >= 0 && state->chain[p].length == 1)
            chain_lose(state, p, slot);
        else if (place >= 0)
            chain_cut(state, p, place);
        else if (state_is_joiner(state, p, slot))
            chain_drop(state, p);
        else
            continue;
        state_touch(state, p, result);
    }
}

unsigned state_full_up(const struct state *state, uint32_t partition)
{
    const struct ring_replica *place = state_places(state, partition);
    unsigned up = 0;
    for (int i = 0; i < state->chain[partition].length; i++)
        up += state->member[place[i].member].state == STATE_UP &&
              !place_restarted(state, partition, i);
    return up;
}

static bool joiner_down(const struct state *state, uint32_t partition)
{
    const struct state_chain *chain = &state->chain[partition];
    return chain->joined != 0 &&
           state->member[state_places(state, partition)[chain->length].member].state != STATE_UP;
}

/*
 * One full member at least is up, and it did not restart, or it would have been stripped: it has
 * all that is committed, so those that are down can go.
 */
static bool settle_shrink(struct state *state, uint32_t partition)
{
    bool changed = false;
    const struct ring_replica *place = state_places(state, partition);
    for (int i = state->chain[partition].length; i-- > 0;) {
        if (state->member[place[i].member].state == STATE_UP &&
            !place_restarted(state, partition, i))
            continue;
        chain_cut(state, partition, i);
        changed = true;
    }
    state->chain[partition].flags &= (uint8_t) ~(STATE_CHAIN_SHORT | STATE_CHAIN_RESET);
    return changed;
}

/* Nobody is left who could serve: the chain waits as it is, or starts empty elsewhere. */
static bool settle_alone(struct state *state, uint32_t partition)
{
    if (state_class_of(state, partition)->on_loss != RING_ON_LOSS_EMPTY ||
        state->chain[partition].length == 0)
        return false;
    chain_lose(state, partition, state_places(state, partition)[0].member);
    return true;
}

void state_settle(struct state *state, struct state_result *result)
{
    for (uint32_t p = 0; p < state->places; p++) {
        bool changed = joiner_down(state, p);
        if (changed)
            chain_drop(state, p);
        if (state_full_up(state, p) > 0 ||
            (state->chain[p].length > 1 && MUTANT(last_member_removed)))
            changed |= settle_shrink(state, p);
        else
            changed |= settle_alone(state, p);
        if (changed)
            state_touch(state, p, result);
    }
}

/* Does a full member stay that can go on without this one? */
static bool sever_spares(const struct state *state, uint32_t partition, uint16_t slot)
{
    const struct ring_replica *place = state_places(state, partition);
    for (int i = 0; i < state->chain[partition].length; i++) {
        const struct state_member *member = &state->member[place[i].member];
        if (place[i].member != slot && member->state == STATE_UP &&
            (member->flags & STATE_ISOLATED) == 0 && !place_restarted(state, partition, i))
            return true;
    }
    return MUTANT(severed_last);
}

void state_isolate(struct state *state, uint16_t slot, struct state_result *result)
{
    for (uint32_t p = 0; p < state->places; p++) {
        const int place = state_place(state, p, slot);
        if (state_is_joiner(state, p, slot))
            chain_drop(state, p);
        else if (place >= 0 && !state_halted(state, p) && sever_spares(state, p, slot))
            chain_cut(state, p, place);
        else
            continue;
        state_touch(state, p, result);
    }
}

uint32_t state_replicas_of(const struct state *state, uint16_t slot)
{
    uint32_t count = 0;
    for (uint32_t p = 0; p < state->places; p++)
        count += state_place(state, p, slot) >= 0 || state_is_joiner(state, p, slot);
    return count;
}

void state_count_replicas(const struct state *state, uint32_t *replicas)
{
    for (uint16_t i = 0; i < state->slots; i++)
        replicas[i] = 0;
    for (uint32_t p = 0; p < state->places; p++)
        for (unsigned i = 0; i < (unsigned)state->chain[p].length + state->chain[p].joined; i++)
            replicas[state_places(state, p)[i].member]++;
}

uint32_t state_last_of(const struct state *state, uint16_t slot, uint32_t *list, uint32_t room)
{
    uint32_t count = 0;
    for (uint32_t p = 0; p < state->places; p++) {
        const int place = state_place(state, p, slot);
        const unsigned self = state->member[slot].state == STATE_UP && place >= 0 &&
                              !place_restarted(state, p, place);
        if (place < 0 || state_full_up(state, p) > self)
            continue;
        if (count < room)
            list[count] = p;
        count++;
    }
    return count;
}

/* Full members of a chain of N replicas that must be up without one that stops. */
static unsigned leave_needs(const struct state *state, unsigned replicas)
{
    unsigned most = 0;
    for (uint16_t i = 0; i < state->slots && most < replicas; i++)
        most += state->member[i].state != STATE_FREE;
    return MUTANT(stop_leaves_one) ? 1 : (most + 1) / 2;
}

/*
 * May it leave the chain because it is about to stop, with `more` full members than there are? Half
 * of the replicas that there can be, rounded up, must go on without it: of members that are all
 * stopped at once more than one then has what was written last.
 */
static bool may_stop(const struct state *state, uint32_t partition, uint16_t slot, unsigned more)
{
    const struct state_chain *chain = &state->chain[partition];
    const struct ring_class *class = state_class_of(state, partition);
    const int place = state_place(state, partition, slot);
    if (place < 0 || place_restarted(state, partition, place) ||
        chain->length + more <= class->min_members)
        return false;
    const unsigned own = state->member[slot].state == STATE_UP;
    return state_full_up(state, partition) + more >= own + leave_needs(state, class->replicas);
}

bool state_may_leave(const struct state *state, uint32_t partition, uint16_t slot)
{
    return may_stop(state, partition, slot, 0);
}

/* Is a member joining the chain, or about to: one that is up and may hold replicas? */
static bool gets_another(const struct state *state, uint32_t partition)
{
    for (uint16_t i = 0; i < state->slots; i++)
        if (state->member[i].state == STATE_UP && state->member[i].flags == 0 &&
            state_place(state, partition, i) < 0)
            return true;
    return false;
}

uint32_t state_leavable_of(const struct state *state, uint16_t slot, enum state_leaving when)
{
    uint32_t count = 0;
    for (uint32_t p = 0; p < state->places; p++)
        count +=
            state_is_joiner(state, p, slot) || may_stop(state, p, slot, 0) ||
            (when == STATE_LEAVES_SOON && may_stop(state, p, slot, 1) && gets_another(state, p));
    return count;
}

/* ---- reset ---- */

/* Is somebody up who restarted, and may have kept its log? */
static bool halted_up(const struct state *state, uint32_t partition)
{
    const struct ring_replica *place = state_places(state, partition);
    for (int i = 0; i < state->chain[partition].length; i++)
        if (place_restarted(state, partition, i) &&
            state->member[place[i].member].state == STATE_UP)
            return true;
    return false;
}

/*
 * The operator accepts the loss of what nobody who is up holds. A word that comes late, or again,
 * must not meet a chain that began anew meanwhile.
 */
void state_apply_reset(
    struct state *state, const struct command_reset *reset, struct state_result *result)
{
    const uint32_t first = state_place_of(state, reset->first);
    if (first == RING_NO_PLACE || reset->first > reset->last) {
        state_refuse(result, TORC_STATUS_INVALID,
            "the cluster has no such partitions: torc status shows how many it has");
        return;
    }
    bool changed = false;
    for (uint32_t p = first; p < state->places && state_name_of(state, p) <= reset->last; p++) {
        struct state_chain *chain = &state->chain[p];
        if (state_full_up(state, p) > 0 || !state->claimed ||
            (chain->flags & STATE_CHAIN_RESET) != 0)
            continue;
        if (chain->epoch > reset->epoch && !MUTANT(reset_of_any_epoch)) {
            changed = true;
            continue;
        }
        if (chain->length > 0 && !halted_up(state, p)) { /* else the best log there is counts */
            chain_lose(state, p, state_places(state, p)[0].member);
            state_touch(state, p, result);
        }
        chain->flags |= STATE_CHAIN_RESET;
        result->changed = true;
        if (result->lost_count < STATE_LOST)
            result->lost[result->lost_count] = state_name_of(state, p);
        result->lost_count++;
    }
    if (result->lost_count == 0 && changed)
        state_refuse(result, TORC_STATUS_MISMATCH,
            "the partitions that wait for data have changed meanwhile: look at torc status and "
            "repeat the command");
    else if (result->lost_count == 0)
        state_refuse(result, TORC_STATUS_OK,
            "none of these partitions waits for lost data: nothing was reset");
}

/* ---- steps ---- */

static bool step_join(struct state *state, const struct command_step *step)
{
    struct state_chain *chain = &state->chain[step->partition];
    if (chain->length == 0 || chain->joined != 0 || chain->restarted != 0 ||
        chain->length > state_class_of(state, step->partition)->replicas ||
        state->member[step->slot].flags != 0 ||
        state_place(state, step->partition, step->slot) >= 0)
        return false;
    state_places(state, step->partition)[chain->length] =
        (struct ring_replica){.member = step->slot, .worker = step->worker};
    chain->joined = 1;
    return true;
}

static bool step_promote(struct state *state, const struct command_step *step)
{
    if (!state_is_joiner(state, step->partition, step->slot))
        return false;
    state->chain[step->partition].length++;
    state->chain[step->partition].joined = 0;
    return true;
}

static bool step_drop(struct state *state, const struct command_step *step)
{
    if (!state_is_joiner(state, step->partition, step->slot))
        return false;
    chain_drop(state, step->partition);
    return true;
}

/* Another full member that is up must stay, and as many as must take writes. */
static bool may_leave(const struct state *state, const struct command_step *step, int place)
{
    const struct state_chain *chain = &state->chain[step->partition];
    unsigned up = state_full_up(state, step->partition);
    unsigned own = state->member[step->slot].state == STATE_UP;
    return place >= 0 && chain->length >= 2 &&
           chain->length > state_class_of(state, step->partition)->min_members && up > own;
}

static bool step_leaver(
    struct state *state, const struct command_step *step, struct state_result *result)
{
    struct state_chain *chain = &state->chain[step->partition];
    int place = state_place(state, step->partition, step->slot);
    if (chain->leaver == 0 && may_leave(state, step, place)) {
        chain->leaver = (uint8_t)(place + 1);
        result->ring = true;
    }
    return false; /* naming it is no change of the chain */
}

static bool step_leave(struct state *state, const struct command_step *step)
{
    int place = state_place(state, step->partition, step->slot);
    if (!may_leave(state, step, place) || state->chain[step->partition].leaver != place + 1)
        return false;
    chain_cut(state, step->partition, place);
    return true;
}

/* It goes on from the log that this member kept: what was committed is in it (rule 10). */
static bool step_resume(struct state *state, const struct command_step *step)
{
    struct state_chain *chain = &state->chain[step->partition];
    const int place = state_place(state, step->partition, step->slot);
    if (place < 0 || !place_restarted(state, step->partition, place) ||
        state_full_up(state, step->partition) > 0)
        return false;
    while (chain->length > 0)
        chain_cut(state, step->partition, 0);
    state_places(state, step->partition)[0] =
        (struct ring_replica){.member = step->slot, .worker = step->worker};
    chain->length = 1;
    chain->flags = 0;
    return true;
}

static bool step_restart(struct state *state, const struct command_step *step)
{
    struct state_chain *chain = &state->chain[step->partition];
    if (chain->length != 0 || (chain->flags & STATE_CHAIN_RESET) == 0)
        return false;
    state_places(state, step->partition)[0] =
        (struct ring_replica){.member = step->slot, .worker = step->worker};
    chain->length = 1;
    chain->begun = state->epoch + 1;
    chain->flags &= (uint8_t)~STATE_CHAIN_RESET;
    chain->lost = STATE_NO_SLOT;
    return true;
}

/* Does the step name a chain and a member that there are, as they are now? */
static bool step_fits(
    const struct state *state, const struct command_step *step, uint64_t named_epoch)
{
    if (step->partition >= state->places || step->slot >= state->slots ||
        (state->chain[step->partition].epoch != named_epoch && !MUTANT(step_epoch_unchecked)))
        return false;
    const struct state_member *member = &state->member[step->slot];
    bool leaves = step->type == COMMAND_LEAVE || step->type == COMMAND_DROP;
    return leaves ? member->state != STATE_FREE
                  : member->state == STATE_UP && step->worker < member->workers;
}

/* Whether the chain's list changed. */
static bool step_apply(
    struct state *state, const struct command_step *step, struct state_result *result)
{
    switch ((enum command_step_type)step->type) {
    case COMMAND_JOIN:
        return step_join(state, step);
    case COMMAND_PROMOTE:
        return step_promote(state, step);
    case COMMAND_DROP:
        return step_drop(state, step);
    case COMMAND_LEAVER:
        return step_leaver(state, step, result);
    case COMMAND_LEAVE:
        return step_leave(state, step);
    case COMMAND_RESTART:
        return step_restart(state, step);
    case COMMAND_RESUME:
        return step_resume(state, step);
    }
    return false;
}

void state_apply_steps(
    struct state *state, const struct command_steps *steps, struct state_result *result)
{
    for (unsigned i = 0; i < steps->head.count; i++) {
        struct command_step step = steps->step[i];
        if (step.behind > steps->epoch || !step_fits(state, &step, steps->epoch - step.behind))
            continue;
        if (step_apply(state, &step, result))
            state_touch(state, step.partition, result);
    }
    if (!result->ring)
        state_refuse(result, TORC_STATUS_MISMATCH, "no step fits the chains any more");
}
