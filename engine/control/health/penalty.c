/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The one memory of a member's past trouble: how long it has to be well before it gets its chains
 * back. Every node derives it from the commands that it applies, so it outlasts elections. A node
 * that restarts begins without it.
 *
 * Rule F19 (Each relapse doubles the probation). A member that was left behind has a probation of
 * 25 times the setting of `max_lag`, and one that was isolated has one of `data_away`. Each relapse
 * doubles it, up to 32 times. A lag is forgotten after four of its probations, and an isolation
 * after 64 times `data_away`. The two are counted apart, or a few hiccups would keep a member out
 * for 96 s after its first isolation. A member that goes down within three times `data_away` of
 * getting its chains is isolated before it gets any again, and that counts like an isolation.
 * Otherwise its chains would wait for its lease after each of its crashes. Planted bugs:
 * election_ends_penalty, crash_loop_gets_chains, hiccup_restarts_probation.
 */
#include "engine/control/health/private.h"

#define BACK_OFF_DOUBLES   5u
#define BACK_OFF_FORGETS   64u /* times data_away, or restart_wait_ns, without a relapse */
#define RELAPSE_PROBATIONS 4u  /* a member that has served for so many has recovered from a lag */
#define EARLY_WAITS        3u  /* times restart_wait_ns: a shorter service has ended early */

/* ---- backing off ---- */

static void count(const struct membership *m, struct back_off *back_off, uint64_t forget_ns)
{
    if (membership_now(m) - back_off->ended_ns > forget_ns)
        back_off->times = 0;
    back_off->times += back_off->times <= BACK_OFF_DOUBLES;
}

void back_off_relapse(const struct membership *m, struct back_off *back_off)
{
    count(m, back_off, BACK_OFF_FORGETS * m->config.data_away_ns);
}

unsigned back_off_factor(const struct back_off *back_off)
{
    TORC_ASSERT(back_off->times <= BACK_OFF_DOUBLES + 1);
    return back_off->times > 1 ? 1u << (back_off->times - 1) : 1;
}

/* ---- probations ---- */

static uint64_t shortest_ns(const struct membership *m, uint16_t slot, enum penalty_cause cause)
{
    if (cause == PENALTY_LAG)
        return lag_probation_ns(m);
    return m->state.member[slot].why == COMMAND_WHY_RESTARTS ? m->config.restart_wait_ns
                                                             : m->config.data_away_ns;
}

uint64_t penalty_ns(const struct membership *m, uint16_t slot, enum penalty_cause cause)
{
    return shortest_ns(m, slot, cause) * back_off_factor(&m->lag.row[slot].penalty.of[cause].count);
}

/* Whatever its credit, the member has to be well for the shortest probation without a break. */
uint64_t penalty_end_ns(const struct membership *m, uint16_t slot, enum penalty_cause cause)
{
    const struct probation *probation = &m->lag.row[slot].penalty.of[cause];
    const uint64_t whole_ns = penalty_ns(m, slot, cause);
    const uint64_t left_ns = whole_ns - earlier(whole_ns, probation->credit_ns);
    return probation->well_ns + later_of(left_ns, shortest_ns(m, slot, cause));
}

/* Every node has a hiccup now and then, so a long probation for lag might never end if each one
 * began it again. What interrupts the probation of an isolated member is no hiccup. */
bool penalty_note_health(
    struct membership *m, uint16_t slot, enum penalty_cause cause, bool is_well)
{
    struct probation *probation = &m->lag.row[slot].penalty.of[cause];
    if (!is_well && probation->well_ns != 0)
        probation->credit_ns = cause == PENALTY_LAG
                                   ? probation->credit_ns + membership_now(m) - probation->well_ns
                                   : 0;
    note_since(m, &probation->well_ns, is_well);
    return is_well;
}

/* ---- what commands have done ---- */

/* A single silent link does not show which end is at fault, so the ends of one that flaps may be
 * isolated in turn. The leader, which sees the link, lets the member go on from the other end's
 * count, if that is higher. */
static void count_isolation(struct membership *m, uint16_t slot)
{
    const struct view_member *seen = &m->isolation.view.member[slot];
    struct back_off *own = &m->lag.row[slot].penalty.of[PENALTY_ISOLATION].count;
    back_off_relapse(m, own);
    for (uint16_t i = 0; m->leader.leading && seen->links == 1 && i < m->state.slots; i++) {
        struct back_off other = m->lag.row[i].penalty.of[PENALTY_ISOLATION].count;
        back_off_relapse(m, &other);
        if (slot_set_has(&seen->silent, i))
            own->times = (uint32_t)later_of(own->times, other.times);
    }
}

/* Call when the member was taken out of its chains for that cause, or has returned. */
static void follow_probation(struct membership *m, uint16_t slot, enum penalty_cause cause)
{
    struct probation *probation = &m->lag.row[slot].penalty.of[cause];
    probation->is_out = !probation->is_out;
    probation->well_ns = probation->credit_ns = 0;
    *(probation->is_out ? &probation->began_ns : &probation->count.ended_ns) = membership_now(m);
    if (!own_incarnation_is_up(m))
        return; /* this node replays old commands */
    if (cause == PENALTY_LAG) {
        lag_follow_change(m, slot);
        if (probation->is_out)
            count(m, &probation->count, RELAPSE_PROBATIONS * penalty_ns(m, slot, cause));
    } else if (probation->is_out) {
        m->counters.members_severed += m->leader.leading;
        if (m->state.member[slot].why != COMMAND_WHY_RESTARTS) /* else the crash has counted */
            count_isolation(m, slot);
    } else {
        m->counters.members_rejoined += m->leader.leading;
    }
}

/* Call when a member has gone down after it has served for that time. */
static void follow_death(struct membership *m, struct penalty *penalty, uint64_t served_ns)
{
    if (served_ns < EARLY_WAITS * m->config.restart_wait_ns) {
        penalty->has_crashed_early = true;
        penalty->early_deaths++;
        back_off_relapse(m, &penalty->of[PENALTY_ISOLATION].count);
    } else if (served_ns > BACK_OFF_FORGETS * m->config.restart_wait_ns) {
        penalty->early_deaths = 0;
    }
}

static void follow_member(struct membership *m, uint16_t slot, bool is_in_chains)
{
    const struct state_member *member = &m->state.member[slot];
    struct penalty *penalty = &m->lag.row[slot].penalty;
    struct probation *isolation = &penalty->of[PENALTY_ISOLATION];
    const uint64_t runs_as = member->state == STATE_UP ? member->incarnation : 0;
    if (penalty->id != member->id)
        *penalty = (struct penalty){.id = member->id, .runs_as = runs_as};
    if (penalty->runs_as != runs_as) {
        if (penalty->served_ns != 0)
            follow_death(m, penalty, membership_now(m) - penalty->served_ns);
        penalty->runs_as = runs_as;
        penalty->served_ns = 0;
        penalty->changed_ns = is_up_with_chains(m) ? membership_now(m) : 0;
        penalty->of[PENALTY_LAG] = (struct probation){0};
        isolation->is_out = state_is_isolated(member);
    }
    if (penalty->of[PENALTY_LAG].is_out != state_is_lagging(member))
        follow_probation(m, slot, PENALTY_LAG);
    /* The leader notices a crash only after a while, so it may take back a dead member. That must
     * not spare the next process its wait, so the service already counts from such a return. */
    bool gets_chains = is_in_chains && !penalty->is_in_chains;
    if (isolation->is_out != state_is_isolated(member)) {
        gets_chains |= isolation->is_out && penalty->has_crashed_early;
        follow_probation(m, slot, PENALTY_ISOLATION);
    }
    if (gets_chains || is_in_chains != penalty->is_in_chains)
        penalty->served_ns = gets_chains && penalty->changed_ns != 0 ? membership_now(m) : 0;
    penalty->is_in_chains = is_in_chains;
    /* A member that is needed gets chains without its wait. */
    if (gets_chains || (is_in_chains && runs_as != 0))
        penalty->has_crashed_early = false;
    /* This node may have missed the crash. The reason alone does not count, since it stays in the
     * state if the member turns out to be needed before it is isolated. */
    penalty->has_crashed_early |= isolation->is_out && member->why == COMMAND_WHY_RESTARTS;
}

void penalty_applied(struct membership *m)
{
    bool is_in_chains[TORC_NODES_MAX] = {0};
    for (uint32_t p = 0; p < m->state.places; p++) {
        const struct state_chain *chain = &m->state.chain[p];
        const struct ring_replica *replica = state_replicas(&m->state, p);
        const unsigned length = chain->length;
        for (unsigned i = 0; i < length; i++)
            is_in_chains[replica[i].member] = true;
        /* A member that crashes usually lags before it is declared down. */
        if ((chain->flags & STATE_CHAIN_LAGGING) != 0 &&
            state_joiner(&m->state, p) != STATE_NO_SLOT)
            is_in_chains[replica[length].member] = true;
    }
    for (uint16_t slot = 0; slot < m->config.members_max; slot++)
        follow_member(m, slot, is_in_chains[slot]);
}

bool penalty_bars_chains(const struct membership *m, uint16_t slot)
{
    const struct penalty *penalty = &m->lag.row[slot].penalty;
    return penalty->has_crashed_early && penalty->runs_as != 0 &&
           !penalty->of[PENALTY_ISOLATION].is_out;
}
