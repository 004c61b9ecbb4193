/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The leader, and chains: what members reported becomes steps; then, from the chains as they are
 * and as they should be, the steps that are allowed now. A step names the chain epoch that it was
 * decided in, so one that comes too late changes nothing.
 *
 *   plan says join     -> JOIN, which pins it to the worker with the fewest vnodes
 *   tail reported it   -> PROMOTE
 *   plan says leave    -> LEAVER for a full member, DROP for a joiner
 *   leaver gave up     -> LEAVE
 *   replica differs    -> LEAVER
 *   nobody is left     -> RESTART, once that is allowed, with the first of the chain to be
 */
#include <string.h>

#include "engine/cluster/quota.h"
#include "engine/control/leader/leader.h"
#include "engine/placement/plan_workers.h"

/* By then a new leader knows which members are about to stop, and plans without them. */
#define PLAN_HEARTBEATS 2u

/* ---- facts ---- */

/* True if the report is about the chain's current epoch, and from the right member. */
static bool fact_counts(const struct state *state, const struct chain_fact *fact)
{
    const struct state_chain *chain = &state->chain[fact->partition];
    int position = state_position(state, fact->partition, fact->slot);
    if (fact->chain_epoch != chain->epoch)
        return false;
    if (fact->what == WIRE_FACT_CAUGHT_UP)
        return chain->joined != 0 && position == chain->length - 1;
    if (fact->what == WIRE_FACT_DIFFERS)
        return position >= 0 && chain->leaver == 0;
    return fact->what == WIRE_FACT_GAVE_UP && chain->leaver != 0 && position == chain->leaver - 1;
}

void leader_note_fact(struct membership *m, uint32_t id, const struct wire_fact *given)
{
    if (given->what == WIRE_FACT_KEPT || given->what == WIRE_FACT_KEPT_EPOCH ||
        given->what == WIRE_FACT_KEPT_COMMIT) {
        recovered_note(m, id, given);
        return;
    }
    if (given->what == WIRE_FACT_PREPARED) {
        settings_note_prepared(m, id, given->chain_epoch);
        return;
    }
    if (given->what == WIRE_FACT_ERA) {
        m->leader.era = given->partition > m->leader.era ? given->partition : m->leader.era;
        return;
    }
    if (given->what == WIRE_FACT_USAGE) {
        quotas_note(m, id, given);
        return;
    }
    if (given->what == WIRE_FACT_MAY_STOP || given->what == WIRE_FACT_STOP_ANSWER) {
        try_leave_note(m, id, given);
        return;
    }
    if (given->what == WIRE_FACT_STOPPING) {
        leave_note(m, id);
        return;
    }
    if (given->what == WIRE_FACT_DIVIDED || given->what == WIRE_FACT_PLACES) {
        divide_note(m, id, given);
        return;
    }
    if (given->what == WIRE_FACT_LARGE) {
        divide_note_large(m, given);
        return;
    }
    if (given->what == WIRE_FACT_CLEARED) {
        buckets_note_cleared(m, state_slot(&m->state, id), given);
        return;
    }
    if (given->what == WIRE_FACT_SCANNED || given->what == WIRE_FACT_CAUGHT_UP)
        order_note(m, id, given);
    struct chain_fact fact = {.partition = state_place_of(&m->state, given->partition),
        .slot = state_slot(&m->state, id),
        .what = (uint16_t)given->what,
        .chain_epoch = given->chain_epoch,
        .noted_ns = membership_now(m)};
    if (!m->leader.leading || fact.slot == STATE_NO_SLOT || !m->state.formed ||
        fact.partition == RING_NO_PLACE || !fact_counts(&m->state, &fact) ||
        m->leader.facts == CHAIN_FACTS_MAX)
        return; /* the member repeats its report as long as it counts */
    if (fact.what == WIRE_FACT_DIFFERS && !digests_may_leave(m, fact.partition, fact.slot))
        return;
    for (uint32_t i = 0; i < m->leader.facts; i++)
        if (m->leader.fact[i].partition == fact.partition && m->leader.fact[i].what == fact.what)
            return;
    m->leader.fact[m->leader.facts++] = fact;
}

/* ---- a command of steps ---- */

void steps_add(struct steps *steps, uint8_t type, uint32_t partition, uint16_t slot, uint8_t worker)
{
    const struct state *state = &steps->m->state;
    TORC_ASSERT(partition < state->places && slot < state->slots);
    TORC_ASSERT(state->chain[partition].epoch <= state->epoch);
    struct command_step step = {.type = type,
        .worker = worker,
        .partition = (uint16_t)partition,
        .slot = slot,
        .behind = (uint32_t)(state->epoch - state->chain[partition].epoch)};
    if (steps->count == COMMAND_STEPS_MAX)
        return;
    memcpy(steps->command + sizeof(struct command_steps) + sizeof step * steps->count++, &step,
        sizeof step);
}

bool steps_propose(struct steps *steps)
{
    if (steps->count == 0)
        return false;
    const struct command_steps first = {
        .head = command_head(COMMAND_STEPS, steps->count), .epoch = steps->m->state.epoch};
    memcpy(steps->command, &first, sizeof first);
    return consensus_propose(steps->m, steps->command);
}

/* True if the members that stay in the chain have answered since the leaver gave it up. Otherwise
 * the chain might be left to a member that has just failed. */
static bool others_answered(struct membership *m, const struct chain_fact *fact)
{
    const struct state *state = &m->state;
    const struct ring_replica *replica = state_replicas(state, fact->partition);
    bool all = true;
    for (unsigned i = 0; i < state->chain[fact->partition].length; i++) {
        const struct state_member *member = &state->member[replica[i].member];
        if (replica[i].member != fact->slot && member->state == STATE_UP)
            all &= survivor_answered_since(m, member, fact->noted_ns);
    }
    return all;
}

static bool steps_of_facts(struct membership *m)
{
    struct steps steps = {.m = m};
    uint32_t kept = 0;
    for (uint32_t i = 0; i < m->leader.facts; i++) {
        const struct chain_fact *fact = &m->leader.fact[i];
        if (!fact_counts(&m->state, fact))
            continue;
        if (fact->what == WIRE_FACT_GAVE_UP && !others_answered(m, fact)) {
            m->leader.fact[kept++] = *fact;
            continue;
        }
        if (fact->what == WIRE_FACT_CAUGHT_UP) {
            steps_add(&steps, COMMAND_PROMOTE, fact->partition,
                state_joiner(&m->state, fact->partition), 0);
            if (state_chain_lag(&m->state, fact->partition) == RING_LAG_NONE)
                pace_note_joined(m, state_replicas(&m->state, fact->partition)[0].member);
        } else {
            const uint8_t type = fact->what == WIRE_FACT_DIFFERS ? COMMAND_LEAVER : COMMAND_LEAVE;
            steps_add(&steps, type, fact->partition, fact->slot, 0);
        }
    }
    m->leader.facts = kept; /* members repeat the reports that did not fit */
    return steps_propose(&steps);
}

/* ---- the plan ---- */

static uint64_t mix(uint64_t sum, uint64_t value)
{
    return (sum ^ value) * 0x9e3779b97f4a7c15u;
}

/* Q3. The first layout of `claim: blocks` stays, whatever memory the members have, as long as a
 * lower quota can make it fit. */
static uint8_t claim_to_plan(const struct membership *m)
{
    const uint32_t now = m->capacity.now;
    bool is_overfull = now < m->state.class[0].kv_blocks && now < quota_floor(m->capacity.fullest);
    /* Until a restarted member has reported, all its replicas count for its first worker. */
    for (uint32_t p = 0; is_overfull && p < m->state.places; p++)
        is_overfull = !state_halted(&m->state, p);
    return is_overfull ? TORC_CLAIM_SPREAD : m->state.claim;
}

/* All that the plan concludes from how full the partitions are, as one number. It changes as
 * clients write, without any command, and the plan is then made anew. */
static uint8_t memory_verdicts(const struct membership *m)
{
    const bool will_fall = capacity_quota_will_fall(m), is_tight = quotas_are_tight(m);
    return (uint8_t)(claim_to_plan(m) << 2 | will_fall << 1 | is_tight);
}

/* Members for the plan; `first` is class 0 with the quota to plan for. Returns a number that
 * changes when they do; m->plan.usable changes only with those that may hold replicas, and the
 * classes. */
static uint64_t look_at_members(
    struct membership *m, const struct state_member *members, const struct ring_class *first)
{
    uint64_t sum = m->state.slots + 1 + ((uint64_t)(m->state.classes - 1) << 32);
    struct plan_usable usable = {.members = m->state.classes};
    for (uint16_t i = 0; i < m->state.slots; i++) {
        const struct state_member *member = &members[i];
        struct plan_member *out = &m->plan.member[i];
        const uint8_t if_up = member_is_usable(m, members, i) ? PLAN_USABLE : PLAN_DRAINING;
        *out = (struct plan_member){.state = member->state == STATE_UP ? if_up : PLAN_GONE,
            .rack = member->rack,
            .capacity =
                member->state != STATE_FREE ? capacity_vnodes(m, i, first, CAPACITY_TARGET) : 0};
        const uint64_t lacks = services_lacked(m, i) != NULL;
        const uint64_t one = out->state + 4u * out->rack + ((uint64_t)out->capacity << 18) +
                             ((uint64_t)member->id << 3);
        sum = mix(sum + lacks, one);
        if (out->state != PLAN_USABLE)
            continue;
        usable.members = mix(usable.members + lacks, (uint64_t)member->id << 16 | out->rack);
        usable.capacities = mix(usable.capacities, out->capacity);
    }
    for (uint16_t i = 0; i < m->state.classes; i++) {
        const struct ring_class *class = &m->state.class[i];
        const unsigned replicas = ring_class_is_retired(class) ? 0 : class->replicas;
        sum = mix(sum, replicas);
        usable.members = mix(usable.members, replicas);
    }
    sum = mix(sum, m->state.level >= LEVEL_0_3);
    usable.members = mix(usable.members, m->state.level >= LEVEL_0_3);
    m->plan.usable = usable;
    return sum + (claim_to_plan(m) != m->state.claim);
}

/* Fills in m->plan.chain and m->plan.load from the cluster state. */
static void look_at_chains(struct membership *m)
{
    const struct state *state = &m->state;
    memset(m->plan.load, 0, sizeof *m->plan.load * TORC_WORKERS_MAX * state->slots);
    for (uint32_t p = 0; p < state->places; p++) {
        const struct state_chain *chain = &state->chain[p];
        const struct ring_replica *replica = state_replicas(state, p);
        struct plan_chain *out = &m->plan.chain[p];
        *out = (struct plan_chain){.length = chain->length, .joiner = RING_NO_MEMBER};
        for (unsigned i = 0; i < (unsigned)chain->length + chain->joined; i++) {
            if (i < chain->length)
                out->member[i] = replica[i].member;
            else if (lagging_holds_chain(m, p))
                out->member[out->length++] = replica[i].member;
            else
                out->joiner = replica[i].member;
            /* The state does not know on which worker a member that restarted has its data. */
            const bool waits = state_restarted(state, p, (int)i);
            joiners_count_vnode(m, p, replica[i].member,
                waits ? recovered_worker(m, p, replica[i].member, 0) : (uint8_t)replica[i].worker);
        }
    }
}

static struct plan_input plan_input_of(const struct membership *m, const struct ring_class *class)
{
    return (struct plan_input){.partitions = class->partitions,
        .members = m->state.slots,
        .replicas = class->replicas,
        .claim = claim_to_plan(m),
        .member = m->plan.member,
        .blocks = m->plan.blocks + class->first,
        .chain = m->plan.chain + class->first};
}

/* F11. Such a move waits, and must not use up the limits on transfers meanwhile. */
static bool moves_to_lagging_member(const struct membership *m, uint32_t place)
{
    const struct state *state = &m->state;
    const struct plan_chain *target = &m->plan.target[place];
    if (state->chain[place].joined != 0 ||
        state->chain[place].length != state_class_of(state, place)->replicas)
        return false;
    for (unsigned i = 0; i < target->length; i++)
        if (state_lag_bars_join(state, place, target->member[i]) &&
            state_position(state, place, target->member[i]) < 0)
            return true;
    return false;
}

bool leader_holds_chain(const struct membership *m, uint32_t place)
{
    return state_halted(&m->state, place) || state_is_halving(&m->state, place) ||
           digests_hold(m, place) || lagging_holds_chain(m, place) || holders_go_first(m, place) ||
           moves_to_lagging_member(m, place);
}

static void add_step(struct steps *steps, const struct plan_step *step, uint32_t place)
{
    struct membership *m = steps->m;
    const struct state_chain *chain = &m->state.chain[place];
    if (leader_holds_chain(m, place))
        return;
    if (step->action == PLAN_LEAVE && leave_is_noted(m, step->member))
        return; /* leave.c decides which chains it leaves */
    if (step->action == PLAN_JOIN && !recovered_is_reported(m, place, step->member))
        return;
    if (step->action == PLAN_JOIN && state_lag_bars_join(&m->state, place, step->member))
        return;
    if (step->action == PLAN_JOIN)
        joiners_add(steps, place, step->member);
    else if (state_position(&m->state, place, step->member) >= 0 && chain->leaver == 0)
        steps_add(steps, COMMAND_LEAVER, place, step->member, 0);
    else if (state_position(&m->state, place, step->member) < 0)
        steps_add(steps, COMMAND_DROP, place, step->member, 0);
}

struct planned_class {
    const struct membership *m;
    const struct ring_class *class;
};

static bool member_is_barred(void *context, uint32_t partition, uint16_t slot)
{
    const struct planned_class *of = context;
    const uint32_t place = of->class->first + partition;
    /* A move waits for a member that lags, but a repair takes a stand-in. */
    if (of->m->state.chain[place].length < of->class->replicas &&
        state_lag_bars_join(&of->m->state, place, slot))
        return true;
    return recovered_is_ahead(of->m, of->class->first + partition, slot) ||
           isolated_bars_join(of->m, of->class->first + partition, slot);
}

static uint32_t joins_of_member(void *context, uint16_t slot)
{
    const struct planned_class *of = context;
    return transfers_limit_of(of->m, slot);
}

static bool partition_is_held(void *context, uint32_t partition)
{
    const struct planned_class *of = context;
    return leader_holds_chain(of->m, of->class->first + partition);
}

static uint8_t worker_of_replica(void *context, uint32_t partition, unsigned position)
{
    const struct planned_class *of = context;
    return (uint8_t)state_replicas(&of->m->state, of->class->first + partition)[position].worker;
}

/* Returns the joiners of the class that have a source. */
static uint32_t count_joiners(const struct state *state, const struct ring_class *class)
{
    uint32_t joiners = 0;
    for (uint32_t p = class->first; p < class->first + class->partitions; p++)
        joiners += state->chain[p].joined != 0 && state_full_up(state, p) != 0 &&
                   state_chain_lag(state, p) != RING_LAG_BEHIND;
    return joiners;
}

static bool lacks_replicas(const struct state *state, const struct ring_class *class)
{
    for (uint32_t p = class->first; p < class->first + class->partitions; p++)
        if (state->chain[p].length + state->chain[p].joined < class->replicas)
            return true;
    return false;
}

/* What is left to do in one class; the limit on joins is that of the cluster. */
static void add_planned(struct steps *steps, const struct ring_class *class)
{
    struct membership *m = steps->m;
    struct plan_step step[COMMAND_STEPS_MAX];
    struct plan_progress progress;
    const struct plan_input in = plan_input_of(m, class);
    const uint32_t elsewhere = transfers_active(steps->counts) - count_joiners(&m->state, class);
    const struct transfer_limits set = transfers_limits(m);
    const uint32_t joins = set.paused                    ? 0
                           : set.count > m->config.joins ? set.count
                                                         : m->config.joins;
    /* No drain shortens a chain while a lower quota is about to make room, or while no member can
     * join. */
    const bool keeps = capacity_quota_will_fall(m) || set.paused;
    const struct plan_limits limits = {.joins = joins > elsewhere ? joins - elsewhere : 0,
        .joins_member = m->config.joins_member,
        .joins_of = joins_of_member,
        .min_members = keeps ? class->replicas : copies_minimum(m, class),
        .is_barred = member_is_barred,
        .is_held = partition_is_held,
        .context = &(struct planned_class){m, class}};
    const uint32_t count = plan_next(&in, m->plan.target + class->first, &limits, m->plan.scratch,
        step, COMMAND_STEPS_MAX - steps->count, &progress);
    TORC_ASSERT(count <= COMMAND_STEPS_MAX - steps->count);
    for (uint32_t i = 0; i < count; i++)
        add_step(steps, &step[i], class->first + step[i].partition);
    m->quotas.join_is_refused |= progress.unfit != 0;
    if (lending_counts_use(&m->quotas.lending) &&
        (progress.joins != 0 || lacks_replicas(&m->state, class)))
        quotas_plan_again_later(m); /* Q3: the data may shrink */
    /* A class without any source gets its first layout again, however often it is planned. */
    if (progress.joins != 0 && progress.sourceless < class->partitions)
        m->plan.first_layout_waits |= (m->plan.first_layouts >> class->number & 1) != 0;
    m->plan.progress.joining += progress.joining;
    m->plan.progress.joins += progress.joins;
    m->plan.progress.leaves += progress.leaves;
    m->plan.progress.rotations += progress.rotations;
    m->plan.progress.below += progress.below;
    m->plan.progress.sourceless += progress.sourceless;
}

/* What each member may hold of a class. */
static void look_at_capacities(
    struct membership *m, const struct ring_class *class, enum capacity_purpose what)
{
    for (uint16_t i = 0; i < m->state.slots; i++)
        if (m->state.member[i].state != STATE_FREE)
            m->plan.member[i].capacity = capacity_vnodes(m, i, class, what);
}

/* Q3. Where the data decides, a stand-in in class 0 needs a slot but no equal share: the other
 * vnodes lend what it needs. Elsewhere it takes no member's spare vnode. */
static uint32_t repair_capacity(struct membership *m, const struct ring_class *class, uint16_t slot)
{
    const uint32_t planned = m->plan.member[slot].capacity;
    if (!lending_counts_use(&m->quotas.lending))
        return capacity_quota_will_fall(m) ? 0 : capacity_vnodes(m, slot, class, CAPACITY_TARGET);
    if (class->number != 0 || planned == 0)
        return planned;
    const uint32_t by_slots = quota_fit_capacity(&m->capacity.member[slot], class->partitions, 1);
    return by_slots > planned ? by_slots : planned;
}

/* What the replicas of a class take, and what members have left. Call after look_at_capacities. */
static void look_at_memory(struct membership *m, const struct ring_class *class)
{
    const bool counts_use = lending_counts_use(&m->quotas.lending);
    for (uint32_t p = class->first; p < class->first + class->partitions; p++)
        m->plan.blocks[p] = counts_use ? quotas_blocks_of(m, p) : 0;
    for (uint16_t i = 0; i < m->state.slots; i++) {
        if (m->plan.member[i].state != PLAN_USABLE)
            continue;
        m->plan.member[i].room = quotas_room(m, i);
        m->plan.member[i].repair_capacity = repair_capacity(m, class, i);
    }
}

/* Chains that may start empty, each with the first member of its target, or with a stand-in. */
static void add_restarts(struct steps *steps, const struct ring_class *class)
{
    struct membership *m = steps->m;
    const uint32_t end = class->first + class->partitions;
    look_at_capacities(m, class, CAPACITY_STEPS);
    memset(steps->held, 0, sizeof *steps->held * m->state.slots);
    for (uint32_t p = class->first; p < end; p++)
        for (unsigned i = 0; i < (unsigned)m->state.chain[p].length + m->state.chain[p].joined; i++)
            steps->held[state_replicas(&m->state, p)[i].member]++;
    for (uint32_t p = class->first; p < end && steps->count < COMMAND_STEPS_MAX; p++)
        if (state_may_restart(&m->state, p))
            joiners_add_first(steps, p,
                m->plan.target[p].length > 0 ? m->plan.target[p].member[0] : STATE_NO_SLOT);
}

/* Leaves the members that stay in the chain in their order, and puts the others behind them.
 * `leaver` is as in struct state_chain. */
static void keep_order(const struct plan_chain *now, unsigned leaver, struct plan_chain *target)
{
    struct plan_chain kept = {.joiner = RING_NO_MEMBER};
    bool taken[PLAN_LENGTH_MAX] = {false};
    for (unsigned i = 0; i <= now->length; i++) {
        const uint16_t member = i < now->length ? now->member[i] : now->joiner;
        for (unsigned j = 0; j < target->length && i + 1 != leaver; j++) {
            taken[j] |= target->member[j] == member;
            if (target->member[j] == member)
                kept.member[kept.length++] = member;
        }
    }
    for (unsigned j = 0; j < target->length; j++)
        if (!taken[j])
            kept.member[kept.length++] = target->member[j];
    *target = kept;
}

/* Takes out of the target what the leader would not bring about. A chain keeps its usable members
 * if memory is short (O6). It keeps its order if it lacks a replica, and below level 3. */
static void keep_what_stays(
    const struct membership *m, const struct ring_class *class, struct plan_chain *target)
{
    for (uint32_t p = class->first; p < class->first + class->partitions; p++) {
        const struct plan_chain *now = &m->plan.chain[p];
        struct plan_chain usable = {.joiner = RING_NO_MEMBER};
        if (target[p].length >= class->replicas && m->state.level >= LEVEL_0_3)
            continue;
        for (unsigned i = 0; i < now->length && usable.length < class->replicas; i++)
            if (m->plan.member[now->member[i]].state == PLAN_USABLE)
                usable.member[usable.length++] = now->member[i];
        /* A failure can leave the plan without room until the quota has fallen. A repair that is
         * under way goes on meanwhile, or its joiner would drop its data and copy it again. Where
         * the data decides, repair_capacity keeps it as a stand-in. */
        const bool is_in_repair = usable.length < class->replicas &&
                                  now->joiner != RING_NO_MEMBER &&
                                  m->plan.member[now->joiner].state == PLAN_USABLE;
        if (is_in_repair && capacity_quota_will_fall(m) && !lending_counts_use(&m->quotas.lending))
            usable.member[usable.length++] = now->joiner;
        if (usable.length > target[p].length)
            target[p] = usable;
        keep_order(now, m->state.chain[p].leaver, &target[p]);
    }
}

/* The chains of all classes as they should be, by m->plan.member and m->plan.chain. The report is
 * that of class 0: a small class may have memory on few members. `first_layouts` is as in struct
 * chain_plan. */
static struct plan_report make_target(struct membership *m, const struct ring_class *first,
    struct plan_chain *target, uint64_t *first_layouts)
{
    struct plan_report report = {0};
    *first_layouts = 0;
    for (uint16_t i = 0; i < m->state.classes; i++) {
        const struct ring_class *class = i == 0 ? first : &m->state.class[i];
        if (ring_class_is_retired(class)) {
            for (uint32_t p = class->first; p < class->first + class->partitions; p++)
                target[p] = (struct plan_chain){.joiner = RING_NO_MEMBER};
            continue;
        }
        const struct plan_input in = plan_input_of(m, class);
        look_at_capacities(m, class, CAPACITY_TARGET);
        struct plan_report of_class;
        plan_target(&in, m->plan.scratch, target + class->first, &of_class);
        plan_workers(&in, worker_of_replica, &(struct planned_class){m, class}, m->plan.scratch,
            target + class->first);
        if (i == 0)
            report = of_class;
        *first_layouts |= (uint64_t)of_class.is_first_layout << i;
        keep_what_stays(m, class, target);
    }
    return report;
}

uint64_t leader_target_of(struct membership *m, const struct state_member *members,
    struct plan_chain *target, struct plan_report *report)
{
    struct ring_class first = m->state.class[0];
    look_at_chains(m);
    if (!capacity_compute(m, members))
        return 0;
    /* Where fewer members are left, the quota makes way before their chains are filled up. */
    if (m->capacity.fits > 0 && m->capacity.fits < first.kv_blocks)
        first.kv_blocks = m->capacity.fits;
    const uint64_t number = look_at_members(m, members, &first);
    uint64_t unused;
    *report = make_target(m, &first, target, &unused);
    return number;
}

/*
 * True if the target is one that an operator committed, and still holds. A member that has handed
 * over its data and goes does not change it. It was planned for the quota that is about to come.
 */
static bool target_is_shown(const struct membership *m)
{
    const struct plan_usable *now = &m->plan.usable, *shown = &m->plan.shown;
    const bool waits = capacity_quota_will_fall(m);
    return now->members == shown->members && (now->capacities == shown->capacities || waits);
}

/* The plan repairs first within a class. Under a limit, classes with repairs go first. */
static void add_classes(struct steps *steps)
{
    struct membership *m = steps->m;
    const bool is_limited = (m->state.transfers.count | m->state.transfers.per_node) != 0;
    m->plan.progress = (struct plan_progress){0};
    m->plan.first_layout_waits = false;
    for (int repairs = is_limited; repairs >= 0; repairs--) {
        for (uint16_t i = 0; i < m->state.classes; i++) {
            const struct ring_class *class = &m->state.class[i];
            if (ring_class_is_retired(class) ||
                (is_limited && lacks_replicas(&m->state, class) != repairs))
                continue;
            look_at_capacities(m, class, CAPACITY_STEPS);
            look_at_memory(m, class);
            keep_what_stays(m, class, m->plan.target);
            add_planned(steps, class);
        }
    }
}

/*
 * With `claim: blocks` the target stays the first layout, whatever memory the members have. So it
 * may wait for a member that has no memory to return, and has to be made anew. True if that is so:
 * a join is missing from the first layout, and none runs or can begin.
 *
 * Any other target stays, even if it cannot be reached. Each new one might undo the steps of the
 * last, for as long as a partition has no source.
 */
static bool blocks_are_stuck(const struct steps *steps)
{
    const struct membership *m = steps->m;
    return m->state.claim == TORC_CLAIM_BLOCKS && m->plan.shown.members == 0 && steps->count == 0 &&
           m->plan.progress.joining == 0 && m->plan.first_layout_waits;
}

static bool steps_of_plan(struct membership *m)
{
    struct transfer_counts counts;
    uint32_t held[TORC_NODES_MAX];
    struct steps steps = {.m = m, .counts = &counts, .held = held};
    TORC_ASSERT(m->state.claimed && m->consensus.inflight == 0);
    look_at_chains(m);
    transfers_count(&m->state, &counts);
    pace_update(m);
    if (!capacity_update(m))
        return false; /* a member that is up has not reported its memory */
    const uint64_t members = look_at_members(m, m->state.member, &m->state.class[0]);
    if (m->plan.shown.members != 0 ? !target_is_shown(m) : members != m->plan.target_members) {
        (void)make_target(m, m->state.class, m->plan.target, &m->plan.first_layouts);
        m->plan.shown.members = 0;
    }
    m->plan.target_members = members;
    m->leader.decided.plan = leader_inputs(m);
    m->plan.planned_memory = memory_verdicts(m);
    /* The target may have changed: other chains need a pause now, and paused ones may need none. */
    m->leader.order.due_ns = m->leader.decided.pauses = 0;
    quotas_begin_plan(&steps);
    isolated_drop_joiners(&steps);
    for (uint16_t i = 0; i < m->state.classes; i++)
        add_restarts(&steps, &m->state.class[i]);
    if (steps.count > 0)
        return steps_propose(&steps);
    add_classes(&steps);
    if (blocks_are_stuck(&steps)) {
        (void)make_target(m, m->state.class, m->plan.target, &m->plan.first_layouts);
        add_classes(&steps);
    }
    if (steps.count == 0 && transfers_rest(m, &counts))
        pace_note_rest(m);
    return steps_propose(&steps);
}

bool leader_plan_is_done(const struct membership *m)
{
    return m->leader.leading && m->consensus.inflight == 0 && m->leader.facts == 0 &&
           m->leader.order.paused_ns == 0 && m->leader.decided.plan == leader_inputs(m);
}

bool leader_plan_chains(struct membership *m)
{
    if (m->consensus.inflight != 0)
        return false;
    if (order_propose_end(m) || (m->leader.facts > 0 && steps_of_facts(m)))
        return true;
    if (holders_propose(m))
        return true;
    struct steps leaves = {.m = m};
    leave_steps(&leaves);
    if (steps_propose(&leaves))
        return true;
    if (leave_is_under_way(m))
        return false; /* what the plan wants of the same chains would hold it up */
    if (membership_now(m) - m->leader.since_ns < PLAN_HEARTBEATS * m->config.heartbeat_ns)
        return false;
    const bool is_planned =
        m->leader.decided.plan == leader_inputs(m) && m->plan.planned_memory == memory_verdicts(m);
    if (!is_planned && steps_of_plan(m))
        return true;
    return m->leader.decided.plan == leader_inputs(m) && order_propose_pause(m);
}
