/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Changes the chains of the cluster state: when members fail or restart, and by the leader's steps.
 * step_apply has all steps, such as the promotion of a joiner to a full member.
 */
#include "engine/cluster/state_internal.h"

bool state_is_joiner(const struct state *state, uint32_t partition, uint16_t slot)
{
    return slot != STATE_NO_SLOT && state_joiner(state, partition) == slot;
}

void state_touch(struct state *state, uint32_t partition, struct state_result *result)
{
    struct state_chain *chain = &state->chain[partition];
    TORC_ASSERT(chain->epoch <= state->epoch + 1);
    chain->epoch = state->epoch + 1;
    chain->flags &= (uint8_t)~STATE_CHAIN_PAUSED;
    if (chain->joined == 0)
        chain->flags &= (uint8_t)~STATE_CHAIN_LAGGING;
    if (state_dividing(state) == partition && (state->division.phase == RING_DIVISION_PREPARES ||
                                                  state_holders_of(state, partition) == 0))
        state->division.phase = RING_DIVISION_NONE; /* the leader begins it again */
    TORC_ASSERT(state_chain_is_sound(chain, state_replicas(state, partition),
        state_class_of(state, partition), state->slots, chain->epoch));
    result->ring = true;
}

/* ---- members of one chain ---- */

/* The leaver may be needed now, so the chain has none afterwards. */
void state_chain_cut(struct state *state, uint32_t place, int position)
{
    struct state_chain *chain = &state->chain[place];
    struct ring_replica *at = state_replicas(state, place);
    TORC_ASSERT(position >= 0 && position < chain->length);
    const uint16_t slot = at[position].member;
    for (int i = position; i + 1 < chain->length + chain->joined; i++)
        at[i] = at[i + 1];
    at[chain->length + chain->joined - 1] = (struct ring_replica){0};
    chain->length--;
    const unsigned before = (1u << position) - 1u;
    chain->restarted = (uint16_t)((chain->restarted & before) | (chain->restarted >> 1 & ~before));
    chain->leaver = 0;
    state_dropped_add(state, place, slot);
}

void state_chain_drop(struct state *state, uint32_t place)
{
    struct state_chain *chain = &state->chain[place];
    if (chain->joined == 0)
        return;
    state_replicas(state, place)[chain->length] = (struct ring_replica){0};
    chain->joined = 0;
}

void state_chain_give_up(struct state *state, uint32_t place, struct state_result *result)
{
    state->chain[place].flags |= STATE_CHAIN_RESET;
    result->changed = true;
    state_note_loss(state, place, result);
}

/* The chain remembers its first holder as the member that had its data. */
void state_chain_vacate(struct state *state, uint32_t place)
{
    struct state_chain *chain = &state->chain[place];
    if (state_holders_of(state, place) > 0)
        chain->lost = state_holder(state, place, 0).slot;
    state_chain_drop(state, place);
    while (chain->length > 0)
        state_chain_cut(state, place, 0);
    chain->former = (struct state_former){0};
    chain->trickle.outdated = 0;
    chain->dropped = (struct state_dropped){0};
    chain->flags &= (uint8_t)~STATE_CHAIN_SHORT;
}

/* ---- members come and go ---- */

/* True if the member is a holder of the chain, and no other one serves it. */
static bool is_last(const struct state *state, uint32_t partition, uint16_t slot)
{
    const enum state_role role = state_role(state, partition, slot);
    const unsigned own = role == STATE_ROLE_SERVING;
    return role >= STATE_ROLE_FORMER && state_full_up(state, partition) == own;
}

void state_strip(struct state *state, uint16_t slot, bool disk, struct state_result *result)
{
    TORC_ASSERT(slot < state->slots);
    for (uint32_t p = 0; p < state->places; p++) {
        const struct state_standing before = state_standing(state, p, slot);
        const bool holds = before.role >= STATE_ROLE_FORMER;
        const bool may_have_log =
            disk && state_class_of(state, p)->durability == RING_DURABILITY_DISK;
        if (state_is_joiner(state, p, slot))
            state_chain_drop(state, p);
        if (holds && may_have_log)
            state_holder_restarts(state, p, slot);
        else if (holds)
            state_holder_strike(state, p, slot);
        if (!disk)
            state_dropped_forget(state, p, slot);
        if (before.role == STATE_ROLE_NONE)
            continue;
        state_assert_departure(state, p, slot, before);
        state_touch(state, p, result);
    }
}

unsigned state_full_up(const struct state *state, uint32_t partition)
{
    unsigned up = 0;
    for (int i = 0; i < state->chain[partition].length; i++)
        up += state_serves(state, partition, i);
    return up;
}

void state_settle(struct state *state, struct state_result *result)
{
    for (uint32_t p = 0; p < state->places; p++) {
        struct state_chain *chain = &state->chain[p];
        const int before = chain->length + chain->joined;
        if (chain->joined != 0 && state->member[state_joiner(state, p)].state != STATE_UP)
            state_chain_drop(state, p);
        if (state_is_served(state, p)) {
            /* A member that serves has all committed entries, so the others can go. */
            for (int i = chain->length; i-- > 0;)
                if (!state_serves(state, p, i))
                    state_holder_leaves(state, p, i);
            chain->flags &= (uint8_t) ~(STATE_CHAIN_SHORT | STATE_CHAIN_RESET | STATE_CHAIN_SEEKS);
        } else if (state->level < LEVEL_0_5) {
            state_level4_settle(state, p, result);
        }
        if (chain->length + chain->joined != before)
            state_touch(state, p, result);
    }
}

/* True if another member serves the chain. Below level 4 an isolated one does not count. */
static bool can_spare(
    const struct state *state, uint32_t partition, uint16_t slot, enum command_isolation how)
{
    const struct ring_replica *replica = state_replicas(state, partition);
    for (int i = 0; i < state->chain[partition].length; i++)
        if (replica[i].member != slot && state_serves(state, partition, i) &&
            (how == COMMAND_ISOLATE_FULLY || !state_is_isolated(&state->member[replica[i].member])))
            return true;
    return false;
}

void state_isolate(
    struct state *state, uint16_t slot, enum command_isolation how, struct state_result *result)
{
    TORC_ASSERT(slot < state->slots && state_is_isolated(&state->member[slot]));
    for (uint32_t p = 0; p < state->places; p++) {
        const struct state_standing before = state_standing(state, p, slot);
        const int position = state_position(state, p, slot);
        if (state_is_joiner(state, p, slot))
            state_chain_drop(state, p);
        else if (position >= 0 && !state_halted(state, p) && can_spare(state, p, slot, how))
            state_holder_leaves(state, p, position);
        else
            continue;
        state_assert_departure(state, p, slot, before);
        state_touch(state, p, result);
    }
}

bool state_has_replica(const struct state *state, uint32_t place, uint16_t slot)
{
    const enum state_role role = state_role(state, place, slot);
    return role == STATE_ROLE_FORMER ? !state_is_served(state, place) : role != STATE_ROLE_NONE;
}

uint32_t state_replicas_of(const struct state *state, uint16_t slot)
{
    uint32_t count = 0;
    for (uint32_t p = 0; p < state->places; p++)
        count += state_has_replica(state, p, slot);
    return count;
}

void state_count_replicas(const struct state *state, uint32_t *replicas)
{
    for (uint16_t i = 0; i < state->slots; i++)
        replicas[i] = 0;
    for (uint32_t p = 0; p < state->places; p++) {
        const struct state_chain *chain = &state->chain[p];
        for (unsigned i = 0; i < (unsigned)chain->length + chain->joined; i++)
            replicas[state_replicas(state, p)[i].member]++;
        for (unsigned i = 0; i < chain->former.count; i++)
            replicas[chain->former.slot[i]] += !state_is_served(state, p);
    }
}

uint32_t state_last_of(const struct state *state, uint16_t slot, uint32_t *list, uint32_t max)
{
    uint32_t count = 0;
    for (uint32_t p = 0; p < state->places; p++) {
        if (!is_last(state, p, slot))
            continue;
        if (count < max)
            list[count] = p;
        count++;
    }
    return count;
}

/* Half of the possible replicas, rounded up, must go on. So if all members are stopped at once,
 * more than one of them has the last write. */
unsigned state_copies_to_stop(const struct state *state, const struct ring_class *class)
{
    unsigned possible = 0;
    for (uint16_t i = 0; i < state->slots && possible < class->replicas; i++)
        possible += state_is_data_node(&state->member[i]);
    const unsigned half = (possible + 1) / 2;
    return half > class->min_members ? half : class->min_members;
}

bool state_class_is_expendable(const struct state *state, const struct ring_class *class)
{
    if (class->on_loss != RING_ON_LOSS_EMPTY ||
        class->replicas > state_copies_to_stop(state, class))
        return false;
    /* With several replicas, a stop loses nothing, but writes wait. Only a cache can bear that. */
    const struct ring_bucket *bucket = state_bucket_in(state, class->number, NULL);
    return class->replicas == 1 || bucket == NULL || ring_bucket_evicts(bucket);
}

/* True if a member that is about to stop may leave the chain once it has `more` full members than
 * now. */
static bool may_stop(const struct state *state, uint32_t partition, uint16_t slot, unsigned more)
{
    const int position = state_position(state, partition, slot);
    if (position < 0 || state_restarted(state, partition, position))
        return false;
    const unsigned own = state->member[slot].state == STATE_UP;
    const unsigned needed = state_copies_to_stop(state, state_class_of(state, partition));
    return state_full_up(state, partition) + more >= own + needed;
}

bool state_may_leave(const struct state *state, uint32_t partition, uint16_t slot)
{
    return may_stop(state, partition, slot, 0);
}

/* True if a usable member is outside the chain: it is joining, or about to. */
static bool gets_another(const struct state *state, uint32_t partition)
{
    for (uint16_t i = 0; i < state->slots; i++)
        if (state_is_usable(&state->member[i]) && state_position(state, partition, i) < 0)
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

/*
 * Accepts the loss of a chain that no member serves. `kind` is the count of the RESET. Returns
 * false if nothing is given up yet.
 *
 * Rule W4 (A takeover empties nothing). A takeover accepts only the losses of chains of which a
 * survivor has a log or a stale copy. Otherwise a program would empty partitions unasked. Planted
 * bugs: takeover_empties.
 */
static bool accept_loss(
    struct state *state, uint32_t place, uint8_t kind, struct state_result *result)
{
    struct state_chain *chain = &state->chain[place];
    const bool has_log = kind != COMMAND_RESET_EMPTY && state_is_resumable(state, place);
    chain->flags &= (uint8_t)~STATE_CHAIN_SEEKS;
    if (kind != COMMAND_RESET_EMPTY && state->level >= LEVEL_0_4) {
        chain->flags |= STATE_CHAIN_SEEKS;
        result->ring = true;
    }
    if (kind == COMMAND_RESET_FROM_LOGS && !has_log)
        return false;
    if (state_holders_of(state, place) > 0 && !has_log) {
        state_chain_vacate(state, place);
        state_touch(state, place, result);
    }
    state_chain_give_up(state, place, result);
    return true;
}

/* True if a RESET of that kind has anything to do with the chain. */
static bool reset_concerns(const struct state *state, uint32_t place, uint8_t kind)
{
    const struct state_chain *chain = &state->chain[place];
    if (state_is_served(state, place))
        return chain->resumed.ahead != 0 && kind != COMMAND_RESET_FROM_LOGS;
    if (kind == COMMAND_RESET_EMPTY)
        return !state_may_restart(state, place);
    if ((chain->flags & STATE_CHAIN_RESET) != 0)
        return false;
    /* A takeover's search leaves the chain waiting if it finds nothing, so a reset adds to it. */
    if (kind != COMMAND_RESET_FROM_LOGS)
        return true;
    return state->level >= LEVEL_0_4 ? !state_seeks_copy(state, place)
                                     : state_is_resumable(state, place);
}

/* The operator accepts the loss of chains that no member serves, and of entries that a serving
 * chain lacks (rule 10c). A command that comes late or twice must not reset a chain that has begun
 * anew since. */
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
        if (!state->claimed || state_is_retired(state, p) ||
            !reset_concerns(state, p, reset->head.count))
            continue;
        if (chain->epoch > reset->epoch) {
            changed = true;
            continue;
        }
        if (state_is_served(state, p)) {
            chain->resumed = (struct state_resumed){0};
            state_count_loss(state, p, STATE_LOSS_LOG_AHEAD);
            state_touch(state, p, result);
        } else if (!accept_loss(state, p, reset->head.count, result)) {
            continue;
        }
        if (result->lost_count < STATE_LOST)
            result->lost[result->lost_count] = state_name_of(state, p);
        result->lost_count++;
    }
    if (result->lost_count != 0 || result->ring)
        return;
    if (changed)
        state_refuse(result, TORC_STATUS_MISMATCH,
            "the partitions that wait for data have changed meanwhile: look at torc status and "
            "repeat the command");
    else
        state_refuse(result, TORC_STATUS_OK,
            "none of these partitions waits for lost data: nothing was reset");
}

/* ---- steps ---- */

/* True if the member is a full one, another one serves the chain, and min_members stay. */
static bool may_leave(const struct state *state, uint32_t partition, uint16_t slot)
{
    const unsigned length = state->chain[partition].length;
    const unsigned own = state->member[slot].state == STATE_UP;
    return state_position(state, partition, slot) >= 0 && length >= 2 &&
           length > state_class_of(state, partition)->min_members &&
           state_full_up(state, partition) > own;
}

/*
 * Rule D5 (No new member during a split). No new member joins between MOVE and END. Later joiners
 * get no log that contains DIVIDE, and copies from before it are dropped. Otherwise a member would
 * have both halves in the parent. Planted bugs: join_during_division, undivided_copy_counts.
 *
 * A split needs its former members back, even if they are drained (rule D14).
 */
static bool may_join(const struct state *state, uint32_t place, uint16_t slot)
{
    if (state_is_halving(state, place))
        return state_is_former(state, place, slot) && !state_is_isolated(&state->member[slot]);
    return state->member[slot].flags == 0;
}

/* True if the chain still has the epoch that the step names, and the member can take the step. */
static bool step_fits(
    const struct state *state, const struct command_step *step, uint64_t named_epoch)
{
    if (step->partition >= state->places || step->slot >= state->slots ||
        state->chain[step->partition].epoch != named_epoch ||
        state_is_retired(state, step->partition))
        return false;
    const struct state_member *member = &state->member[step->slot];
    bool leaves =
        step->type == COMMAND_LEAVE || step->type == COMMAND_DROP || step->type == COMMAND_STRIKE;
    if (step->type == COMMAND_SEARCH_ENDS || step->type == COMMAND_GIVE_UP)
        return true; /* it concerns no member */
    return leaves ? member->state != STATE_FREE
                  : state_data_node_is_up(member) && step->worker < member->workers;
}

bool state_may_note_ahead(const struct state *state, uint32_t place, uint16_t slot)
{
    const struct state_resumed *resumed = &state->chain[place].resumed;
    return resumed->epoch != 0 && state->member[slot].state == STATE_UP &&
           (resumed->ahead == 0 || state_is_joiner(state, place, slot));
}

/* True if the chain's only full member is isolated, and nobody is joining it. */
static bool is_left_to_isolated(const struct state *state, uint32_t place)
{
    const struct state_chain *chain = &state->chain[place];
    return chain->length == 1 && chain->joined == 0 &&
           state_is_isolated(&state->member[state_replicas(state, place)[0].member]);
}

/* Makes one replica the only full member. The other holders become former members (N6). */
static void chain_continue_with(struct state *state, uint32_t place, struct ring_replica replica)
{
    struct state_chain *chain = &state->chain[place];
    TORC_ASSERT(!state_is_served(state, place) || is_left_to_isolated(state, place));
    TORC_ASSERT(chain->joined == 0);
    while (chain->length > 0)
        state_holder_leaves(state, place, 0);
    state_former_forget(state, place, replica.member);
    state_replicas(state, place)[0] = replica;
    if (state->level >= LEVEL_0_6)
        chain->stamp = state->epoch + 1;
    chain->length = 1;
    chain->flags &= STATE_CHAIN_READ_ONLY | STATE_CHAIN_FORCED;
}

/* True for the steps by which a chain goes on from a holder's whole log. */
static bool resumes(const struct command_step *step)
{
    return step->type == COMMAND_RESUME || step->type == COMMAND_RESUME_TRUSTED ||
           step->type == COMMAND_RELIEVE;
}

/* The steps of a chain that nobody serves, which continuation.c chooses, and RELIEVE. Returns as
 * step_apply. */
static bool continuation_apply(
    struct state *state, const struct command_step *step, struct state_result *result)
{
    const uint32_t p = step->partition;
    const struct ring_replica named = {.member = step->slot, .worker = step->worker};
    struct state_chain *chain = &state->chain[p];
    const bool is_accepted = (chain->flags & STATE_CHAIN_RESET) != 0;
    switch (step->type) {
    case COMMAND_SEARCH_ENDS:
        result->ring |= state_seeks_copy(state, p);
        chain->flags &= (uint8_t)~STATE_CHAIN_SEEKS;
        return false;
    case COMMAND_COPY_FOUND:
        if (!state_seeks_copy(state, p))
            return false;
        state_chain_vacate(state, p);
        chain->flags &= (uint8_t)~STATE_CHAIN_RESET;
        return true;
    case COMMAND_GIVE_UP:
        if (state->level < LEVEL_0_5 || !state->claimed || is_accepted)
            return false;
        state_chain_vacate(state, p);
        state_chain_give_up(state, p, result);
        return true;
    case COMMAND_REVIVE:
        if (!state->claimed || !state_may_revive(state, p))
            return false;
        if (!is_accepted) /* else the reset has begun a new era */
            state_note_loss(state, p, result);
        state_count_loss(state, p, STATE_LOSS_STALE_COPY);
        chain_continue_with(state, p, named);
        chain->revived = state->epoch + 1;
        chain->lost = STATE_NO_SLOT;
        chain->resumed = (struct state_resumed){0};
        return true;
    default:
        TORC_ASSERT(resumes(step));
        if (!state_is_holder(state, p, step->slot) && !state_consults(state, p, step->slot))
            return false;
        if (chain->resumed.ahead != 0) /* that record stays, so no further loss would show */
            state_note_loss(state, p, result);
        if (step->type == COMMAND_RESUME_TRUSTED) /* in case that the trust is misplaced */
            state_skip_versions(state, result);
        chain_continue_with(state, p, named);
        if (is_accepted) { /* N7: the other logs may have writes that are given up now */
            chain->former = (struct state_former){0};
            chain->trickle.outdated = 0;
            chain->dropped = (struct state_dropped){0};
            state_count_loss(state, p, STATE_LOSS_UNPROVEN_LOG);
        }
        return true;
    }
}

/* True if the chain's members have changed. A step that is not allowed changes nothing. */
static bool step_apply(
    struct state *state, const struct command_step *step, struct state_result *result)
{
    const uint32_t p = step->partition;
    const struct ring_replica named = {.member = step->slot, .worker = step->worker};
    const int position = state_position(state, p, step->slot);
    struct state_chain *chain = &state->chain[p];
    switch ((enum command_step_type)step->type) {
    case COMMAND_JOIN:
        if (position >= 0 || !state_has_vnodes(state, p) || chain->joined != 0 ||
            chain->length > state_class_of(state, p)->replicas || !may_join(state, p, step->slot))
            return false;
        state_replicas(state, p)[chain->length] = named;
        chain->joined = 1;
        return true;
    case COMMAND_PROMOTE:
        if (!state_is_joiner(state, p, step->slot))
            return false;
        chain->length++;
        state_former_forget(state, p, step->slot);
        chain->joined = 0;
        return true;
    case COMMAND_DROP:
        if (!state_is_joiner(state, p, step->slot))
            return false;
        state_chain_drop(state, p);
        return true;
    case COMMAND_LEAVER:
        if (chain->leaver == 0 && may_leave(state, p, step->slot)) {
            chain->leaver = (uint8_t)(position + 1);
            result->ring = true;
        }
        return false; /* the ring changes, but the chain keeps its epoch */
    case COMMAND_LEAVE:
        if (!may_leave(state, p, step->slot) || chain->leaver != position + 1)
            return false;
        state_chain_cut(state, p, position);
        return true;
    case COMMAND_RESTART:
        if (!state_may_restart(state, p))
            return false;
        state_count_loss(state, p, STATE_LOSS_EMPTY);
        state_replicas(state, p)[0] = named;
        chain->length = 1;
        chain->begun = state->epoch + 1;
        chain->flags &= (uint8_t)~STATE_CHAIN_RESET;
        chain->revived = 0;
        chain->lost = STATE_NO_SLOT;
        chain->resumed = (struct state_resumed){0};
        return true;
    case COMMAND_RESUME:
    case COMMAND_RESUME_TRUSTED:
    case COMMAND_COPY_FOUND:
    case COMMAND_REVIVE:
    case COMMAND_SEARCH_ENDS:
    case COMMAND_GIVE_UP:
        return !state_is_served(state, p) && continuation_apply(state, step, result);
    case COMMAND_RELIEVE:
        return is_left_to_isolated(state, p) && state_may_relieve(state, p, step->slot) &&
               continuation_apply(state, step, result);
    case COMMAND_STRIKE:
        if (state->level < LEVEL_0_5 ||
            !(state_is_former(state, p, step->slot) || state_awaits_log(state, p, step->slot)))
            return false;
        state_holder_strike(state, p, step->slot);
        return true;
    case COMMAND_TRICKLE:
        return state_apply_trickle(state, p, step->slot);
    case COMMAND_AHEAD:
        if (!state_may_note_ahead(state, p, step->slot))
            return false;
        if (state_is_joiner(state, p, step->slot))
            state_chain_drop(state, p);
        chain->resumed.ahead = state->member[step->slot].id;
        state_note_loss(state, p, result);
        return true;
    }
    return false;
}

static bool take_step(
    struct state *state, const struct command_step *step, struct state_result *result)
{
    const struct state_standing before = state_standing(state, step->partition, step->slot);
    if (!step_apply(state, step, result))
        return false;
    state_assert_step(state, step, before);
    state_touch(state, step->partition, result);
    return true;
}

void state_apply_steps(
    struct state *state, const struct command_steps *steps, struct state_result *result)
{
    for (unsigned i = 0; i < steps->head.count; i++) {
        struct command_step step = steps->step[i];
        if (step.behind > steps->epoch || !step_fits(state, &step, steps->epoch - step.behind))
            continue;
        (void)take_step(state, &step, result);
    }
    if (!result->ring)
        state_refuse(result, TORC_STATUS_MISMATCH, "no step fits the chains any more");
}

void state_apply_logs(
    struct state *state, const struct command_logs *logs, struct state_result *result)
{
    for (unsigned i = 0; i < logs->head.count; i++) {
        const struct command_step step = logs->log[i].step;
        if (step.behind > logs->epoch || !step_fits(state, &step, logs->epoch - step.behind))
            continue;
        struct state_chain *chain = &state->chain[step.partition];
        const bool is_accepted = (chain->flags & STATE_CHAIN_RESET) != 0;
        const uint32_t losses = state->losses.count;
        if (!take_step(state, &step, result))
            continue;
        /* N7: if the files are missing on all holders, the accepted log has nothing at all. */
        if (state->losses.count != losses && logs->log[i].last == 0)
            chain->loss.kind = STATE_LOSS_EMPTY;
        /* A known loss stays on record, or the next total stop would hide it. */
        if (!resumes(&step) || chain->resumed.ahead != 0)
            continue;
        const struct state_resumed resumed = {.epoch = chain->epoch, .last = logs->log[i].last};
        chain->resumed = is_accepted ? (struct state_resumed){0} : resumed;
    }
    if (!result->ring)
        state_refuse(result, TORC_STATUS_MISMATCH, "no step fits the chains any more");
}
