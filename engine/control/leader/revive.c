/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What the leader knows of the chains that nobody serves. It keeps the newest stale copy of each
 * (B4), as control/stale.h describes, and puts that together with the reports of the holders.
 */
#include "engine/control/leader/leader.h"
#include "engine/control/peers/peers.h"

/* ---- pages ---- */

static bool is_better(const struct stale_copy *one, const struct stale_copy *other)
{
    if (one->epoch != other->epoch)
        return one->epoch > other->epoch;
    if (one->number != other->number)
        return one->number > other->number;
    return one->state > other->state;
}

static bool page_is_sound(const struct wire_fact *fact, size_t facts)
{
    if (facts % 3 != 2 || fact[facts - 1].what != WIRE_FACT_COPIES_UNTIL)
        return false;
    for (size_t i = 1; i + 1 < facts; i++)
        if (fact[i].what != WIRE_FACT_COPY + (i - 1) % 3)
            return false;
    return true;
}

void revive_note_page(struct membership *m, uint32_t id, const struct wire_fact *fact, size_t facts)
{
    const struct state *state = &m->state;
    struct stale_survey *survey = &m->stale;
    const uint16_t slot = state_slot(state, id);
    if (!m->leader.leading || slot == STATE_NO_SLOT || state->member[slot].state != STATE_UP ||
        state->member[slot].incarnation != peer_incarnation(m, id) || !page_is_sound(fact, facts) ||
        !stale_survey_follow(m) || fact->chain_epoch < survey->epoch)
        return;
    const uint32_t from = fact->partition, until = fact[facts - 1].partition;
    const struct wire_fact *next = fact + 1;
    for (uint32_t p = state_place_of(state, from);
         p < state->places && state_name_of(state, p) < until; p++) {
        struct stale_copy copy = {.name = state_name_of(state, p)};
        for (; next->what == WIRE_FACT_COPY && next->partition == copy.name; next += 3)
            copy = (struct stale_copy){.name = copy.name,
                .state = next->suspect,
                .worker = next->worker,
                .number = next[0].chain_epoch,
                .epoch = next[1].chain_epoch,
                .time_ms = next[2].chain_epoch};
        if (state_full_up(state, p) > 0)
            continue;
        struct surveyed_copy *newest = &survey->newest[p];
        if (newest->slot == slot && is_better(&newest->copy, &copy)) {
            stale_survey_begin(m); /* the second best copy was not kept */
            return;
        }
        if (is_better(&copy, &newest->copy)) {
            *newest = (struct surveyed_copy){copy, slot};
            leader_note_input(m);
        }
    }
    if (from <= survey->covered[slot] && until > survey->covered[slot] &&
        next->what != WIRE_FACT_COPY) {
        survey->covered[slot] = until;
        leader_note_input(m);
    }
}

/* ---- what is known of a chain ---- */

static bool is_surveyed(struct membership *m, uint32_t place)
{
    return m->leader.leading && stale_survey_follow(m) && state_full_up(&m->state, place) == 0 &&
           !state_may_restart(&m->state, place) && !state_is_retired(&m->state, place);
}

bool revive_awaits(const struct membership *m, uint32_t place, uint16_t slot)
{
    const struct state_member *member = &m->state.member[slot];
    return member->state == STATE_UP && !member->is_witness &&
           m->stale.covered[slot] <= state_name_of(&m->state, place);
}

static uint16_t first_unsurveyed(const struct membership *m, uint32_t place)
{
    for (uint16_t i = 0; i < m->state.slots; i++)
        if (revive_awaits(m, place, i))
            return i;
    return STATE_NO_SLOT;
}

struct continuation revive_decide(struct membership *m, uint32_t place)
{
    const struct state *state = &m->state;
    struct chain_evidence evidence = {.trusts_sync = files_trust_sync(m)};
    for (unsigned i = 0; i < state_holders_of(state, place); i++)
        evidence.holder[i] = recovered_report(m, place, state_holder(state, place, i).slot);
    if (is_surveyed(m, place)) {
        const struct surveyed_copy *newest = &m->stale.newest[place];
        evidence.is_surveyed = first_unsurveyed(m, place) == STATE_NO_SLOT;
        evidence.stale_state = newest->copy.state;
        evidence.stale = (struct copy_end){
            newest->copy.epoch, newest->copy.number, newest->slot, (uint8_t)newest->copy.worker};
    }
    return continuation_decide(state, place, &evidence);
}

uint16_t revive_awaited(struct membership *m, uint32_t place)
{
    if (!is_surveyed(m, place))
        return STATE_NO_SLOT;
    const uint16_t slot = first_unsurveyed(m, place);
    return slot != STATE_NO_SLOT ? slot : revive_decide(m, place).silent;
}

const struct surveyed_copy *revive_source(struct membership *m, uint32_t place)
{
    const bool counts = is_surveyed(m, place) && revive_decide(m, place).prefers_stale;
    return counts ? &m->stale.newest[place] : NULL;
}

bool revive_is_possible(struct membership *m, uint32_t place)
{
    const struct surveyed_copy *source = revive_source(m, place);
    return state_is_resumable(&m->state, place) || state_seeks_copy(&m->state, place) ||
           revive_awaited(m, place) != STATE_NO_SLOT ||
           (source != NULL && source->copy.state >= WIRE_COPY_WHOLE);
}
