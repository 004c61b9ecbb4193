/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The leader decides which member lags, and when it returns (rules F4, F6 and F8).
 *
 * It waits for no lease. A member needs a read lease from another member of the chain, and that one
 * keeps its word before it adopts the new ring. So a wrong decision here costs the third copy for a
 * moment, but only a breach of F4 could allow a stale read.
 */
#include "engine/control/leader/leader.h"

#define COPYING_LAGS                                                                               \
    4u                    /* times max_lag, for which a member that copies replicas may be accused \
                           */
#define ANSWER_LAGS    3u /* likewise, between two prompt answers: a question may be lost */
/* Workers measure a disk again from this time on, even if nothing is written (JOURNAL_SLOW_NS). */
#define PROBED_DISK_MS 50u

static bool propose(struct membership *m, uint16_t slot, enum wire_lag_why why)
{
    return consensus_propose(m, &(struct command_lag){.head = command_head(COMMAND_LAG, 0),
                                    .id = m->state.member[slot].id,
                                    .why = why,
                                    .epoch = m->state.epoch});
}

static bool another_is_stopping(const struct membership *m, uint16_t slot)
{
    for (uint16_t i = 0; i < m->state.slots; i++)
        if (i != slot && leave_is_noted(m, i) && m->isolation.life[i].serves)
            return true;
    return false;
}

bool lagging_leave_behind(struct membership *m, uint16_t slot, enum wire_lag_why why)
{
    /* F4. On an older ring the member might need no read lease, or get one from a member that has
     * left since, and that nobody waits for. */
    if (state_max_lag_ns(&m->state) == 0 || m->lag.row[slot].adopted < m->lag.row[slot].must_adopt)
        return false;
    for (uint32_t p = 0; p < m->state.places; p++)
        if (state_may_lag(&m->state, p, slot, why))
            return propose(m, slot, why);
    return false;
}

/* ---- accusations ---- */

/* What the table says against one member. */
struct charge {
    uint16_t accusers;   /* whose own state does not explain the accusation */
    uint16_t credible;   /* those of them that reach the leader promptly */
    bool is_singled_out; /* one of those accuses nobody else */
    uint8_t why;         /* enum wire_lag_why */
};

/* A node that is late or deaf accuses everybody else. So an accuser has to answer promptly. The
 * leader believes itself if a member other than `accused` does. Otherwise it could leave behind
 * the only one that it still reaches. */
static bool is_credible(const struct membership *m, uint16_t slot, uint16_t accused)
{
    if (slot != own_slot(m))
        return lag_is_prompt(m, slot);
    for (uint16_t i = 0; i < m->state.slots; i++)
        if (i != accused && lag_is_prompt(m, i))
            return true;
    return false;
}

/* The number of members that this one accuses, of those that chains wait for. */
static unsigned count_accused(const struct membership *m, uint16_t by)
{
    unsigned count = 0;
    for (unsigned i = 0; i < WIRE_LAG_NAMED && m->lag.row[by].findings.id[i] != 0; i++) {
        const uint16_t slot = state_slot(&m->state, m->lag.row[by].findings.id[i]);
        count += slot != STATE_NO_SLOT && slot != by && m->isolation.life[slot].serves &&
                 !state_is_lagging(&m->state.member[slot]);
    }
    return count;
}

/* Fills in charge[slots]. Returns true if there are accusers, but no credible one. */
static bool collect_charges(const struct membership *m, struct charge *charge)
{
    bool has_accuser = false, has_credible = false;
    for (uint16_t i = 0; i < m->state.slots; i++)
        charge[i] = (struct charge){0};
    for (uint16_t by = 0; by < m->state.slots; by++) {
        if (!lag_is_accuser(m, by) || !m->isolation.life[by].serves)
            continue;
        const struct wire_lag_findings *findings = &m->lag.row[by].findings;
        has_accuser = true;
        has_credible |= is_credible(m, by, STATE_NO_SLOT);
        for (unsigned i = 0; i < WIRE_LAG_NAMED && findings->id[i] != 0; i++) {
            const uint16_t slot = state_slot(&m->state, findings->id[i]);
            if (slot == STATE_NO_SLOT || m->state.member[slot].state != STATE_UP)
                continue;
            const bool credible = is_credible(m, by, slot);
            charge[slot].accusers++;
            charge[slot].credible += credible;
            charge[slot].is_singled_out |= credible && count_accused(m, by) <= 1;
            if (credible && findings->why[i] > charge[slot].why)
                charge[slot].why = findings->why[i];
        }
    }
    return has_accuser && !has_credible;
}

/* A transfer keeps its target's disk and link busy. If that made the member lag each time, it would
 * never get all its replicas. So it has more time, and twice as much after each relapse. */
static bool is_excused(const struct membership *m, uint16_t slot, enum wire_lag_why why)
{
    const struct lag_row *row = &m->lag.row[slot];
    const uint64_t grace_ns =
        COPYING_LAGS * state_max_lag_ns(&m->state) * back_off_factor(&row->relapses);
    if (why == WIRE_LAG_FULL ||
        (why == WIRE_LAG_LINK && membership_now(m) - row->accused_ns >= grace_ns))
        return false;
    for (uint32_t p = 0; p < m->state.places; p++)
        if (state_is_joiner(&m->state, p, slot) && state_chain_lag(&m->state, p) != RING_LAG_BEHIND)
            return true;
    return false;
}

/* Both ends of a broken link accuse each other, and either may go. But a member stays if it accuses
 * one that has more accusers, and the leader also stays if both have equally many. */
static bool blames_another(const struct membership *m, const struct charge *charge, uint16_t slot)
{
    for (uint16_t i = 0; i < m->state.slots; i++)
        if (i != slot && !state_is_lagging(&m->state.member[i]) && m->isolation.life[i].serves &&
            lag_accusation(m, slot, m->state.member[i].id) != WIRE_LAG_NONE &&
            charge[i].credible + (slot == own_slot(m)) > charge[slot].credible)
            return true;
    return false;
}

/* ---- returns ---- */

/* A lagging member may write nothing, so that nobody accuses its disk any more. */
static bool has_slowest_disk(const struct membership *m, uint16_t slot)
{
    const uint64_t max_lag_ms = state_max_lag_ns(&m->state) / 1000000;
    return logs_count(m) && lag_disk_exceeds(m, slot, later_of(PROBED_DISK_MS, max_lag_ms));
}

/* F8. Silence is no evidence, so the member has to answer the leader's questions promptly. */
static bool keeps_up(const struct membership *m, const struct charge *charge, uint16_t slot)
{
    const struct lag_row *row = &m->lag.row[slot];
    const bool answers = slot == own_slot(m) || membership_now(m) - row->prompt_ns <=
                                                    ANSWER_LAGS * state_max_lag_ns(&m->state);
    if (!answers || charge[slot].accusers != 0 || has_slowest_disk(m, slot))
        return false;
    /* What it alone complains of is its own fault: a link that is still broken, or a full disk. */
    for (uint16_t i = 0; i < m->state.slots; i++)
        if (lag_accusation(m, slot, m->state.member[i].id) != WIRE_LAG_NONE &&
            (i == slot || m->isolation.life[i].serves) && charge[i].accusers == 0)
            return false;
    return true;
}

/* True if a chain that has left the member behind now waits for a second one. */
static bool second_member_lags(
    const struct membership *m, const struct charge *charge, uint16_t slot)
{
    const struct state *state = &m->state;
    for (uint32_t p = 0; p < state->places; p++)
        for (int i = 0; state_is_joiner(state, p, slot) && i < state->chain[p].length; i++)
            if (charge[state_replicas(state, p)[i].member].credible != 0)
                return true;
    return false;
}

static bool propose_return(struct membership *m, const struct charge *charge, uint16_t slot)
{
    struct lag_row *row = &m->lag.row[slot];
    note_since(m, &row->well_ns, keeps_up(m, charge, slot));
    if (row->well_ns == 0)
        return false;
    const bool is_noise = second_member_lags(m, charge, slot);
    const uint64_t probation_ns = lag_probation_ns(m) * back_off_factor(&row->relapses);
    if (is_noise)
        m->lag.noise.seen_ns = membership_now(m);
    const bool is_needed = is_noise || another_is_stopping(m, slot);
    return (is_needed || membership_now(m) - row->well_ns >= probation_ns) &&
           propose(m, slot, WIRE_LAG_NONE);
}

/* ---- the step ---- */

bool lagging_propose(struct membership *m)
{
    struct charge charge[TORC_NODES_MAX];
    struct lag_noise *noise = &m->lag.noise;
    if (state_max_lag_ns(&m->state) == 0)
        return false;
    /* If no accuser answers in time, max_lag is too short for this network. */
    note_since(m, &noise->unheard_ns, collect_charges(m, charge));
    if (noise->unheard_ns != 0 && membership_now(m) - noise->unheard_ns > lag_probation_ns(m)) {
        noise->seen_ns = membership_now(m);
        noise->unheard_ns = 0;
    }
    for (uint16_t i = 0; i < m->state.slots; i++) {
        note_since(m, &m->lag.row[i].accused_ns, charge[i].accusers != 0);
        /* If only one member accuses several, the fault is probably in one of its own workers. */
        const bool is_accused = charge[i].is_singled_out || charge[i].credible > 1;
        if (is_accused && !blames_another(m, charge, i) && !is_excused(m, i, charge[i].why) &&
            lagging_leave_behind(m, i, charge[i].why))
            return true;
    }
    for (uint16_t i = 0; i < m->state.slots; i++)
        if (state_is_lagging(&m->state.member[i]) && propose_return(m, charge, i))
            return true;
    return false;
}

bool lagging_holds_chain(const struct membership *m, uint32_t place)
{
    return state_chain_lag(&m->state, place) == RING_LAG_BEHIND &&
           member_is_usable(m, m->state.member, state_joiner(&m->state, place));
}

bool lagging_is_replaced(const struct membership *m, uint16_t slot)
{
    unsigned others = 0;
    if (!lag_has_lasted(m, slot, later_of(m->config.voter_away_ns, m->config.data_away_ns)))
        return false;
    for (uint16_t i = 0; i < m->state.slots; i++)
        others += state_is_usable(&m->state.member[i]) && !state_is_lagging(&m->state.member[i]);
    return others >= state_max_replicas(&m->state);
}
