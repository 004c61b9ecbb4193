/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The leader decides which member lags, and when it returns (rules F6, F8, F11 and F12).
 *
 * It waits for no lease. A member needs a read lease from another member of the chain, and that one
 * keeps its word before it adopts the new ring. So a wrong decision here costs the third copy for a
 * moment, but only a breach of F4 could allow a stale read.
 */
#include "engine/control/health/private.h"
#include "engine/control/members/members.h"

#define ANSWER_LAGS    3u /* times max_lag between two prompt answers: a question may be lost */
/* Workers measure a disk again from this time on, even if nothing is written (JOURNAL_SLOW_NS). */
#define PROBED_DISK_MS 50u

static bool propose(
    struct membership *m, uint16_t slot, enum wire_lag_why why, struct proposal *out)
{
    out->is_urgent = why != WIRE_LAG_NONE;
    return proposal_set(out, &(struct command_lag){.head = command_head(COMMAND_LAG, 0),
                                 .id = m->state.member[slot].id,
                                 .why = why,
                                 .epoch = m->state.epoch});
}

static bool another_is_stopping(const struct membership *m, uint16_t slot)
{
    for (uint16_t i = 0; i < m->state.slots; i++)
        if (i != slot && leave_is_noted(m, i) && m->lag.row[i].penalty.is_in_chains)
            return true;
    return false;
}

/* ---- a member's chains ---- */

/* The members apart from this one that could have its replicas. */
static unsigned count_fit_others(const struct state *state, uint16_t slot)
{
    unsigned count = 0;
    for (uint16_t i = 0; i < state->slots; i++)
        count += i != slot && state_is_fit(&state->member[i]);
    return count;
}

/* The same, with those that lag. A read-only chain takes these too. */
static unsigned count_usable_others(const struct state *state, uint16_t slot)
{
    unsigned count = 0;
    for (uint16_t i = 0; i < state->slots; i++)
        count += i != slot && state_is_usable(&state->member[i]);
    return count;
}

/* For F13 and G10: notes the holders that could relieve the chain's only full member, if the chain
 * could then get min_members from the `successors`. Those that lag count too, since that member may
 * be the cause. */
static void note_relief(
    const struct state *state, uint32_t place, unsigned successors, struct lag_standing *standing)
{
    const struct state_former *former = &state->chain[place].former;
    for (unsigned i = 0; i < former->count; i++)
        if (state_may_relieve(state, place, former->slot[i]) &&
            successors >= state_class_of(state, place)->min_members)
            slot_set_add(&standing->blocks, former->slot[i]);
}

/* For F13: notes whom a chain waits for, if it could take writes once this member is isolated.
 * It may first need a new member from among the `successors`. A chain has one joiner at a time, and
 * its former holders go first, so either of them keeps these out, too, if it is stuck. */
static void note_blocked(const struct state *state, uint32_t place, uint16_t slot,
    unsigned successors, struct lag_standing *standing)
{
    const struct ring_class *class = state_class_of(state, place);
    const unsigned is_full = state_position(state, place, slot) >= 0;
    const bool can_replace_it = state_full_up(state, place) > is_full &&
                                successors >= class->min_members &&
                                !state_is_halving(state, place); /* D14: it takes no new member */
    if (state_full_up(state, place) < class->min_members + is_full && !can_replace_it)
        return;
    if (ring_class_writes_logs(class)) {
        standing->blocks_disk_chain = true;
        standing->slows_disk_chain |= is_full && state_full_up(state, place) > class->min_members &&
                                      !state_may_lag(state, place, slot, WIRE_LAG_DISK);
    }
    for (unsigned i = 0; i < state->chain[place].length; i++)
        slot_set_add(&standing->blocks, state_replicas(state, place)[i].member);
}

const struct lag_standing *lagging_standing(struct membership *m, uint16_t slot)
{
    const struct state *state = &m->state;
    struct lag_standing *standing = &m->lag.row[slot].standing;
    if (standing->changes == state->changes + 1)
        return standing;
    *standing = (struct lag_standing){.changes = state->changes + 1};
    const unsigned successors = state_transfers_paused(state) ? 0 : count_fit_others(state, slot);
    const unsigned usable = state_transfers_paused(state) ? 0 : count_usable_others(state, slot);
    for (uint32_t p = 0; p < state->places; p++) {
        if (state_role(state, p, slot) == STATE_ROLE_NONE)
            continue;
        if (state_position(state, p, slot) >= 0)
            note_relief(state, p, usable, standing);
        const bool joins = state_is_joiner(state, p, slot);
        if (!standing->may_lag_by_link)
            standing->may_lag_by_link = state_may_lag(state, p, slot, WIRE_LAG_LINK);
        if (!standing->may_lag_by_disk)
            standing->may_lag_by_disk = state_may_lag(state, p, slot, WIRE_LAG_DISK);
        standing->is_awaited |= state_is_read_only(state, p) && state_position(state, p, slot) < 0;
        if (!joins || state_is_copying(state, p))
            note_blocked(state, p, slot, successors, standing);
        if (!joins)
            continue;
        standing->follows = true;
        standing->is_second_copy |= state->chain[p].length == 1;
        for (unsigned i = 0; i < state->chain[p].length; i++)
            slot_set_add(&standing->predecessors, state_replicas(state, p)[i].member);
    }
    return standing;
}

bool lagging_leave_behind(
    struct membership *m, uint16_t slot, enum wire_lag_why why, struct proposal *out)
{
    if (state_max_lag_ns(&m->state) == 0 || !lag_can_fence(m, slot))
        return false;
    const struct lag_standing *standing = lagging_standing(m, slot);
    const bool helps = why == WIRE_LAG_LINK ? standing->may_lag_by_link : standing->may_lag_by_disk;
    return helps && propose(m, slot, why, out);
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
            return !lag_gives_way(m);
    return false;
}

/* True if the member is in chains, and they wait for it. */
static bool is_waited_for(const struct membership *m, uint16_t slot)
{
    return m->lag.row[slot].penalty.is_in_chains && !state_is_lagging(&m->state.member[slot]);
}

/* The number of members that this one accuses, of those that chains wait for. */
static unsigned count_accused(const struct membership *m, uint16_t by)
{
    unsigned count = 0;
    for (unsigned i = 0; i < WIRE_LAG_NAMED && m->lag.row[by].findings.id[i] != 0; i++) {
        const uint16_t slot = state_slot(&m->state, m->lag.row[by].findings.id[i]);
        count += slot != STATE_NO_SLOT && slot != by && is_waited_for(m, slot);
    }
    return count;
}

/* True if a lagging member has trouble with the accuser, but not with the accused. The accuser may
 * then be losing one link after the other, and must not end up alone in its chains. */
static bool is_disputed(const struct membership *m, uint16_t by, uint16_t accused)
{
    const struct state_member *member = m->state.member;
    for (uint16_t i = 0; i < m->state.slots; i++)
        if (i != accused && state_is_lagging(&member[i]) &&
            lag_accusation(m, i, member[by].id) == WIRE_LAG_LINK &&
            lag_accusation(m, i, member[accused].id) == WIRE_LAG_NONE)
            return true;
    return false;
}

/* Fills in charge[slots]. Returns true if there are accusers, but no credible one. */
static bool collect_charges(const struct membership *m, struct charge *charge)
{
    bool has_accuser = false, has_credible = false;
    for (uint16_t i = 0; i < m->state.slots; i++)
        charge[i] = (struct charge){0};
    for (uint16_t by = 0; by < m->state.slots; by++) {
        if (!lag_is_accuser(m, by) || !m->lag.row[by].penalty.is_in_chains)
            continue;
        const struct wire_lag_findings *findings = &m->lag.row[by].findings;
        has_accuser = true;
        has_credible |= is_credible(m, by, STATE_NO_SLOT);
        for (unsigned i = 0; i < WIRE_LAG_NAMED && findings->id[i] != 0; i++) {
            const uint16_t slot = state_slot_if_up(&m->state, findings->id[i]);
            if (slot == STATE_NO_SLOT)
                continue;
            const bool credible = is_credible(m, by, slot);
            charge[slot].accusers++;
            charge[slot].credible += credible;
            charge[slot].is_singled_out |=
                credible && count_accused(m, by) <= 1 && !is_disputed(m, by, slot);
            if (credible && findings->why[i] > charge[slot].why)
                charge[slot].why = findings->why[i];
        }
    }
    return has_accuser && !has_credible;
}

/* The accusations of a member that lags do not count. But a chain below its floor may have promoted
 * it meanwhile (N4), and must be rid of it again later. Others notice its late answers and slow
 * syncs then. Of a full disk only the member itself knows, so it is believed about that. */
static bool lags_with_full_disk(const struct membership *m, uint16_t slot)
{
    const struct state_member *member = &m->state.member[slot];
    return state_is_lagging(member) && lag_accusation(m, slot, member->id) == WIRE_LAG_FULL;
}

/*
 * Rule F11 (Lag does not keep a copy from ending). A chain that has its floor drops a joiner that
 * lags, and takes none that does, so that no tail waits for a dead joiner. But a copy begins again
 * whenever its chain changes, and it keeps disks and links busy. So each time that a member's lag
 * interrupts a copy, the member gets twice as long during copies. That time has no practical limit,
 * since a copy may slow its target's disk from start to end. A member loses it between two copies,
 * once it has not needed it for `data_away`. Planted bugs: copy_never_ends.
 */
static bool excuse(struct membership *m, uint16_t slot, enum wire_lag_why why)
{
    struct lag_row *row = &m->lag.row[slot];
    const uint64_t lags = (membership_now(m) - row->accused_ns) / state_max_lag_ns(&m->state) + 1;
    if (why == WIRE_LAG_FULL || row->patience.copy == LAG_COPY_NONE ||
        lags >> row->patience.interruptions != 0)
        return false;
    row->patience.tried_ns = membership_now(m);
    return true;
}

/* Both ends of a broken link accuse each other, and either may go. But a member stays if it accuses
 * one that has more accusers, and the leader also stays if both have equally many. */
static bool blames_another(const struct membership *m, const struct charge *charge, uint16_t slot)
{
    for (uint16_t i = 0; i < m->state.slots; i++)
        if (i != slot && is_waited_for(m, i) &&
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

/* True if the link between the two is silent, and the other end has been isolated. That one stays
 * in the chains of which it is the last member, so the complaints about it may never end. */
static bool other_end_is_isolated(const struct membership *m, uint16_t slot, uint16_t other)
{
    return state_is_isolated(&m->state.member[other]) &&
           slot_set_has(&m->isolation.view.member[slot].silent, other);
}

/*
 * Rule F8 (A member returns only if it is seen to keep up). It returns after a probation (rule F19)
 * in which nobody has accused it, and it has answered the leader promptly. Its silent link to an
 * isolated member does not count against it. General noise doubles the `max_lag` in force, up to
 * the lease. Otherwise a sick member would return again and again, a healthy one never, or a noisy
 * cluster would run on two copies all the time. Planted bugs: returns_unseen,
 * lags_for_isolated_member, noise_is_ignored.
 */
static bool keeps_up(const struct membership *m, const struct charge *charge, uint16_t slot)
{
    const struct lag_row *row = &m->lag.row[slot];
    const bool answers = slot == own_slot(m) || membership_now(m) - row->prompt_ns <=
                                                    ANSWER_LAGS * state_max_lag_ns(&m->state);
    if (!answers || charge[slot].accusers != 0 || has_slowest_disk(m, slot))
        return false;
    /* What it alone complains of is its own fault: a link that is still broken, or a full disk.
     * Another member's slow disk is not, and in a pair nobody else could report that. */
    for (uint16_t i = 0; i < m->state.slots; i++) {
        const enum wire_lag_why why = lag_accusation(m, slot, m->state.member[i].id);
        if (i == slot && why != WIRE_LAG_NONE)
            return false;
        if (why == WIRE_LAG_LINK && m->lag.row[i].penalty.is_in_chains && charge[i].accusers == 0 &&
            !other_end_is_isolated(m, slot, i))
            return false;
    }
    return true;
}

/* True if a chain that has left the member behind now waits for a second one. */
static bool second_member_lags(struct membership *m, const struct charge *charge, uint16_t slot)
{
    for (uint16_t i = 0; i < m->state.slots; i++)
        if (charge[i].credible != 0 && slot_set_has(&lagging_standing(m, slot)->predecessors, i))
            return true;
    return false;
}

/*
 * Rule F12 (A member that is missed has no probation). It returns as soon as it keeps up if a chain
 * is read-only without it, if it follows no chain, or if its lag has interrupted a transfer. So
 * does the second copy of a pair, unless it has relapsed. Otherwise writes or copies would wait for
 * a member that is ready. Planted bugs: missed_member_waits.
 */
static bool is_missed(struct membership *m, uint16_t slot)
{
    const struct lag_row *row = &m->lag.row[slot];
    const struct lag_standing *standing = lagging_standing(m, slot);
    if (state_is_isolated(&m->state.member[slot]))
        return false;
    return standing->is_awaited || !standing->follows ||
           row->patience.interrupted == LAG_COPY_TRANSFER ||
           (standing->is_second_copy && row->penalty.of[PENALTY_LAG].count.times <= 1);
}

static bool propose_return(
    struct membership *m, const struct charge *charge, uint16_t slot, struct proposal *out)
{
    if (!penalty_note_health(m, slot, PENALTY_LAG, keeps_up(m, charge, slot)))
        return false;
    const bool is_noise = second_member_lags(m, charge, slot);
    if (is_noise)
        m->lag.noise.seen_ns = membership_now(m);
    const bool is_needed = is_noise || another_is_stopping(m, slot) || is_missed(m, slot);
    /* Raft takes no return during a handover, and the attempt would hide a LAG, which cancels that.
     */
    if (raft_transfer_target(m->consensus.raft) != 0)
        return false;
    return (is_needed || membership_now(m) >= penalty_end_ns(m, slot, PENALTY_LAG)) &&
           propose(m, slot, WIRE_LAG_NONE, out);
}

/* ---- the step ---- */

/*
 * This is the one place that decides when a member is left behind.
 *
 * A node that is late or deaf accuses everybody, so an accuser is believed only if it answers the
 * leader within max_lag, and one that accuses several members needs a second accuser. If two
 * members accuse each other, the one with more accusers goes, and never the leader in a tie. A
 * leader whose disk is slow leaves itself behind, since the other voters commit without it. A full
 * disk is an accusation of a member against itself.
 */
bool lagging_propose(struct membership *m, struct proposal *out)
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
    for (uint16_t i = 0; i < m->state.slots; i++)
        note_since(m, &m->lag.row[i].accused_ns, charge[i].accusers != 0);
    /* Returns go first, since a member that returns can take the place of one that is accused. */
    for (uint16_t i = 0; i < m->state.slots; i++)
        if (state_is_lagging(&m->state.member[i]) && propose_return(m, charge, i, out))
            return true;
    for (uint16_t i = 0; i < m->state.slots; i++) {
        /* If only one member accuses several, the fault is probably in one of its own workers. */
        const bool has_charge = charge[i].is_singled_out || charge[i].credible > 1;
        const bool is_accused = has_charge || lags_with_full_disk(m, i);
        const enum wire_lag_why why = has_charge ? charge[i].why : WIRE_LAG_FULL;
        if (is_accused && !blames_another(m, charge, i) && !excuse(m, i, why) &&
            lagging_leave_behind(m, i, why, out))
            return true;
    }
    return false;
}

bool lagging_holds_chain(const struct membership *m, uint32_t place)
{
    return state_chain_lag(&m->state, place) == RING_LAG_BEHIND &&
           member_is_usable(m, m->state.member, state_joiner(&m->state, place));
}

bool lagging_yields_to_joiner(const struct membership *m, uint32_t place, uint16_t slot)
{
    const struct state *state = &m->state;
    return state_is_lagging(&state->member[slot]) &&
           state_chain_lag(state, place) != RING_LAG_NONE &&
           !state_is_lagging(&state->member[state_joiner(state, place)]);
}

/* F17. Without replicas it would seem to keep up, so it stays isolated until its share falls. */
static bool is_mostly_behind(const struct membership *m, uint16_t slot, uint64_t for_ns)
{
    const struct state_member *member = &m->state.member[slot];
    const uint64_t since_ns = m->lag.row[slot].share.relapsing_ns;
    if (since_ns == 0 || membership_now(m) - since_ns <= for_ns)
        return false;
    return state_is_isolated(member) ||
           (state_is_lagging(member) && lag_share_percent(m, slot) > 50);
}

bool lagging_is_replaced(const struct membership *m, uint16_t slot)
{
    const uint64_t away_ns = later_of(m->config.voter_away_ns, m->config.data_away_ns);
    if (!lag_has_lasted(m, slot, away_ns) && !is_mostly_behind(m, slot, away_ns))
        return false;
    return count_fit_others(&m->state, slot) >= state_max_replicas(&m->state);
}
