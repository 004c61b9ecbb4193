/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The first row that fits decides how a chain continues:
 *
 *                                                 on_loss: wait    empty     salvage
 *   a holder has a log that is proven, or trusted          resume  resume    resume
 *   an operator has accepted the loss                      the newest log or stale copy, or empty
 *   a holder is up, and its log lacks that proof           wait    wait      wait
 *   all holders are down                                   wait    empty     wait
 *   no holder is left, and a data node has not reported    wait    empty     wait
 *   no holder is left, and all have reported               wait    empty     a stale copy, or empty
 */
#include "engine/cluster/continuation.h"

#include "engine/cluster/log_tally.h"

/* The sum of the holders' reports. Each pointer is NULL if there is no such log. */
struct logs {
    struct log_tally tally;
    const struct copy_end *sound;   /* the longest of those that are whole or torn */
    const struct copy_end *best;    /* from which the chain would resume */
    const struct copy_end *useless; /* of a former member that is to be struck off */
    unsigned missing;               /* holders that have no copy */
    uint16_t silent;
};

/* Epochs come first: a log that lost a CUT with its end has entries that the chain dropped. */
static const struct copy_end *longer(const struct copy_end *one, const struct copy_end *other)
{
    if (one == NULL)
        return other;
    const bool wins =
        other->epoch != one->epoch ? other->epoch > one->epoch : other->number > one->number;
    return wins ? other : one;
}

static struct logs sum_up(
    const struct state *state, uint32_t place, const struct chain_evidence *evidence)
{
    struct logs logs = {.silent = STATE_NO_SLOT};
    for (unsigned i = 0; i < state_holders_of(state, place); i++) {
        const struct state_holder holder = state_holder(state, place, i);
        const struct state_member *member = &state->member[holder.slot];
        const struct holder_report *report = &evidence->holder[i];
        const bool is_missing = (report->suspect & WIRE_KEPT_NOTHING) != 0;
        if (member->state != STATE_UP || state_was_lost(member))
            continue;
        if (!report->is_known) {
            logs.silent = holder.slot;
        } else if (holder.is_former && ((is_missing && !holder.has_restarted) ||
                                           (report->suspect & WIRE_KEPT_AHEAD) != 0)) {
            logs.useless = &report->log;
        } else {
            /* A copy that has stayed in memory does not depend on what a disk has kept. */
            const unsigned suspect = holder.has_restarted ? report->suspect : WIRE_KEPT_PROVEN;
            logs.missing += is_missing;
            logs.best = longer(logs.best, &report->log);
            if (log_tally_add(&logs.tally, suspect, report->log.number, report->committed))
                logs.sound = longer(logs.sound, &report->log);
        }
    }
    /* A damaged log may be longer for want of the record that cut it, and during a split it may
     * lack half of the keys. Otherwise it counts if the others lack committed entries (rule 10d).
     */
    if (logs.sound != NULL &&
        (!log_tally_shows_loss(&logs.tally) || state_is_halving(state, place)))
        logs.best = logs.sound;
    return logs;
}

/* True if no member is down that may have a stale copy. */
static bool all_data_nodes_are_up(const struct state *state)
{
    for (uint16_t i = 0; i < state->slots; i++) {
        const struct state_member *member = &state->member[i];
        if (member->state == STATE_DOWN && !member->is_witness && member->incarnation != 0 &&
            !state_was_lost(member))
            return false;
    }
    return true;
}

static struct continuation take(struct continuation next, uint8_t step, const struct copy_end *with)
{
    next.step = step;
    if (with != NULL)
        next.with = *with;
    return next;
}

/* B4: the next step towards a stale copy that is newer than all logs. */
static uint8_t step_to_stale_copy(const struct state *state, uint32_t place, uint8_t copy_state)
{
    const bool has_holders = state_holders_of(state, place) > 0;
    if (copy_state == WIRE_COPY_READY && !has_holders)
        return COMMAND_REVIVE;
    /* The copy is not ready. If its member fails meanwhile, the chain must not start empty. */
    if ((state->chain[place].flags & STATE_CHAIN_RESET) != 0)
        return COMMAND_COPY_FOUND;
    /* An operator has to restart that member, and to accept the loss again. */
    if (copy_state == WIRE_COPY_ON_DISK && state_seeks_copy(state, place))
        return COMMAND_SEARCH_ENDS;
    return has_holders ? COMMAND_COPY_FOUND : CONTINUATION_WAITS;
}

struct continuation continuation_decide(
    const struct state *state, uint32_t place, const struct chain_evidence *evidence)
{
    TORC_ASSERT(state_full_up(state, place) == 0);
    const struct logs logs = sum_up(state, place, evidence);
    const struct copy_end *stale = &evidence->stale;
    const struct continuation next = {.silent = logs.silent,
        .prefers_stale =
            evidence->stale_state != WIRE_COPY_NONE && longer(logs.best, stale) == stale};
    const bool has_all_reports = logs.silent == STATE_NO_SLOT;
    const bool is_accepted = (state->chain[place].flags & STATE_CHAIN_RESET) != 0;
    const bool seeks = state_seeks_copy(state, place);
    const uint8_t on_loss = state_on_loss(state, place);

    if (logs.useless != NULL)
        return take(next, COMMAND_STRIKE, logs.useless);
    /* N6. A torn end may also be a lost one, so a log that is about to be reported is worth the
     * wait. */
    if ((logs.tally.whole > 0 || has_all_reports) && log_tally_suffices(&logs.tally, state, place))
        return take(next, COMMAND_RESUME, logs.best);
    if (!has_all_reports)
        return next;
    if (is_accepted && !seeks)
        return logs.best != NULL ? take(next, COMMAND_RESUME, logs.best) : next;
    /* Rule 10e: if disks keep what they have synced, each holder has all committed entries. */
    if (evidence->trusts_sync && logs.sound != NULL && !log_tally_shows_loss(&logs.tally))
        return take(next, COMMAND_RESUME_TRUSTED, logs.sound);

    /* N7: all that follows gives data up. A cache takes no stale copy, which would bring deleted
     * values back. */
    if (on_loss == RING_ON_LOSS_EMPTY && !seeks && state->level >= LEVEL_0_5)
        return state_is_resumable(state, place) ? next : take(next, COMMAND_GIVE_UP, NULL);
    if (!seeks) {
        /* Silence is no proof of a loss, neither of a holder's copy nor of a stale one. */
        const bool is_gone = logs.missing == state_holders_of(state, place);
        if (on_loss != RING_ON_LOSS_SALVAGE || !is_gone || !all_data_nodes_are_up(state))
            return next;
        if (logs.best != NULL)
            return take(next, COMMAND_STRIKE, logs.best);
    }
    if (!evidence->is_surveyed)
        return next;
    if (next.prefers_stale)
        return take(next, step_to_stale_copy(state, place, evidence->stale_state), stale);
    return take(next, seeks ? COMMAND_SEARCH_ENDS : COMMAND_GIVE_UP, NULL);
}
