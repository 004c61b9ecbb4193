/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Transfers: their limits, and why one stands still. A transfer that runs is known in detail only
 * to its two nodes, which operators ask directly. So transfers cause no control traffic of their
 * own. Those that have not begun are known to the leader: they are what its plan has left to do.
 */
#include "engine/control/copies/copies.h"
#include "engine/control/health/health.h"
#include "engine/control/memory/memory.h"
#include "engine/control/placement/private.h"
#include "engine/control/steps.h"

#include <string.h>

/* ---- limits ---- */

/* With `--per-node auto`: */
#define AUTO_PER_WORKER 4u /* transfers; a worker fetches so many snapshots at a time */
#define AUTO_NODES      4u /* that can receive at their limit at once, as with the defaults */

static uint32_t between(uint32_t value, uint32_t min, uint32_t max)
{
    return value < min ? min : value < max ? value : max;
}

static uint32_t node_limit(const struct membership *m, uint32_t workers)
{
    const uint32_t set = m->state.transfers.per_node;
    if (set == STATE_TRANSFERS_AUTO)
        return between(AUTO_PER_WORKER * workers, m->config.joins_member, WIRE_TRANSFERS_MAX);
    return set != 0 ? set - 1 : m->config.joins_member;
}

/* True if a member that sends, or receives, so many transfers may not begin another. */
static bool is_at_limit(const struct membership *m, uint16_t slot, uint32_t transfers)
{
    return transfers >= node_limit(m, m->state.member[slot].workers);
}

static uint32_t most_workers(const struct state *state)
{
    uint32_t most = 0;
    for (uint16_t slot = 0; slot < state->slots; slot++)
        if (state->member[slot].id != 0 && state->member[slot].workers > most)
            most = state->member[slot].workers;
    return most;
}

/* Returns the limits of a cluster whose largest node has so many workers. */
static struct transfer_limits limits_with(const struct membership *m, uint32_t workers)
{
    const struct state_transfers *set = &m->state.transfers;
    const bool is_auto = set->per_node == STATE_TRANSFERS_AUTO;
    const uint32_t per_node = node_limit(m, workers);
    const uint32_t unset_count =
        is_auto ? between(AUTO_NODES * per_node, m->config.joins, WIRE_TRANSFERS_MAX)
                : m->config.joins;
    return (struct transfer_limits){.count = set->count != 0 ? set->count - 1u : unset_count,
        .per_node = per_node,
        .bandwidth = set->bandwidth != 0 ? set->bandwidth - 1 : WIRE_TRANSFERS_DEFAULT,
        .paused = state_transfers_paused(&m->state)};
}

struct transfer_limits transfers_limits(const struct membership *m)
{
    return limits_with(m, most_workers(&m->state));
}

void transfers_publish(struct membership *m)
{
    const uint64_t set = m->state.transfers.bandwidth;
    const uint64_t bandwidth = state_transfers_paused(&m->state) ? TRANSFER_BANDWIDTH_NONE
                               : set != 0                        ? set - 1
                                                                 : TRANSFER_BANDWIDTH_ANY;
    if (m->control->shared->bandwidth != bandwidth)
        __atomic_store_n(&m->control->shared->bandwidth, bandwidth, __ATOMIC_RELAXED);
}

void transfers_count(const struct state *state, struct transfer_counts *counts)
{
    counts->running = counts->sourceless = counts->leaving = 0;
    counts->most_workers = most_workers(state);
    memset(counts->receives, 0, sizeof counts->receives[0] * state->slots);
    memset(counts->sends, 0, sizeof counts->sends[0] * state->slots);
    for (uint32_t p = 0; p < state->places; p++) {
        const struct state_chain *chain = &state->chain[p];
        counts->leaving += chain->leaver != 0;
        if (!state_is_copying(state, p))
            continue;
        counts->running++;
        if (!state_is_served(state, p)) {
            counts->sourceless++;
            continue;
        }
        counts->receives[state_joiner(state, p)]++;
        counts->sends[state_replicas(state, p)[chain->length - 1].member]++;
    }
}

enum transfer_why transfers_limit_reached(const struct membership *m,
    const struct transfer_counts *counts, uint16_t source, uint16_t target)
{
    if (transfers_active(counts) >= limits_with(m, counts->most_workers).count)
        return TRANSFER_COUNT;
    if (is_at_limit(m, target, counts->receives[target]) ||
        is_at_limit(m, source, counts->sends[source]))
        return TRANSFER_PER_NODE;
    return TRANSFER_MOVES;
}

/* ---- copies that yield to a chain below its floor (F18) ---- */

static uint16_t tail_of(const struct state *state, uint32_t place)
{
    return state_replicas(state, place)[state->chain[place].length - 1].member;
}

/* Adds one transfer to the counts, or with -1 takes it out. */
static void recount(struct transfer_counts *counts, uint16_t source, uint16_t target, int change)
{
    counts->running += (uint32_t)change;
    counts->sends[source] = (uint16_t)(counts->sends[source] + change);
    counts->receives[target] = (uint16_t)(counts->receives[target] + change);
}

static struct transfer_counts without_yielding(
    const struct membership *m, const struct transfer_counts *counts)
{
    struct transfer_counts firm = *counts;
    for (uint32_t p = unsettled_from(m, 0); p < m->state.places; p = unsettled_from(m, p + 1))
        if (stalls_copy_yields(m, p))
            recount(&firm, tail_of(&m->state, p), state_joiner(&m->state, p), -1);
    return firm;
}

bool transfers_make_way(struct steps *steps, uint32_t place, uint16_t source, uint16_t target)
{
    const struct membership *m = steps->m;
    /* The state does not show what earlier steps of this command change. The next round has none.
     */
    if (steps->count != 0 || !state_lacks_copies(&m->state, place))
        return false;
    struct transfer_counts kept = without_yielding(m, steps->counts);
    if (transfers_limit_reached(m, &kept, source, target) != TRANSFER_MOVES)
        return false;
    recount(&kept, source, target, 1);
    for (uint32_t p = unsettled_from(m, 0); p < m->state.places; p = unsettled_from(m, p + 1)) {
        if (!stalls_copy_yields(m, p))
            continue;
        const uint16_t tail = tail_of(&m->state, p), joiner = state_joiner(&m->state, p);
        if (transfers_limit_reached(m, &kept, tail, joiner) == TRANSFER_MOVES) {
            recount(&kept, tail, joiner, 1);
        } else {
            recount(steps->counts, tail, joiner, -1);
            steps_add(steps, COMMAND_DROP, p, joiner, 0);
        }
    }
    return true;
}

uint32_t transfers_tell_plan(struct membership *m, const struct transfer_counts *counts)
{
    const struct transfer_counts firm = without_yielding(m, counts);
    for (uint16_t slot = 0; slot < m->state.slots; slot++) {
        m->plan.member[slot].cannot_send = is_at_limit(m, slot, firm.sends[slot]);
        m->plan.member[slot].cannot_receive = is_at_limit(m, slot, firm.receives[slot]);
    }
    return counts->running - firm.running;
}

/* ---- transfers that run ---- */

static const struct shared_transfer *report_of(
    const struct membership *m, uint32_t place, uint16_t worker)
{
    const struct shared *shared = m->control->shared;
    if (worker >= shared->workers || shared->worker[worker].transfer == NULL)
        return NULL;
    const struct shared_worker *side = &shared->worker[worker];
    for (uint32_t i = 0; i < side->report_count; i++)
        if (__atomic_load_n(&side->report[i].place, __ATOMIC_ACQUIRE) == place &&
            __atomic_load_n(&side->transfer[i].chain_epoch, __ATOMIC_ACQUIRE) ==
                m->state.chain[place].epoch)
            return &side->transfer[i];
    return NULL;
}

bool transfers_own(const struct membership *m, uint32_t place, struct transfer_side *side)
{
    const struct state_chain *chain = &m->state.chain[place];
    if (chain->joined == 0)
        return false;
    const struct ring_replica *source = &state_replicas(&m->state, place)[chain->length - 1];
    const bool is_target = m->state.member[source[1].member].id == own_id(m);
    if (!is_target && m->state.member[source->member].id != own_id(m))
        return false;
    const struct shared_transfer *report = report_of(m, place, source[is_target].worker);
    *side = (struct transfer_side){.is_target = is_target};
    if (m->state.member[source[is_target].member].incarnation != m->control->config.incarnation ||
        m->consensus.phase == PHASE_FAILED) {
        /* The process that took part has ended, or serves no more. */
        side->why = TRANSFER_NODE_SILENT;
        return true;
    }
    if (report == NULL) {
        side->why = m->ring.adopted < chain->epoch ? TRANSFER_OLD_RING : TRANSFER_NO_SLOT;
        return true;
    }
    side->why = (enum transfer_why)__atomic_load_n(&report->why, __ATOMIC_RELAXED);
    if (state_chain_lag(&m->state, place) == RING_LAG_BEHIND)
        side->why = TRANSFER_LAGGING;
    /* The target sends nothing to a source that is marked as down, even if that still runs. */
    if (m->state.member[source->member].state != STATE_UP)
        side->why = transfer_cause(side->why, TRANSFER_NODE_SILENT);
    side->writers = (enum transfer_writers)__atomic_load_n(&report->writers, __ATOMIC_RELAXED);
    side->tries = __atomic_load_n(&report->tries, __ATOMIC_RELAXED);
    side->bytes = __atomic_load_n(&report->bytes, __ATOMIC_RELAXED);
    side->copied = __atomic_load_n(&report->copied, __ATOMIC_RELAXED);
    side->copy_ns = __atomic_load_n(&report->copy_ns, __ATOMIC_RELAXED);
    return true;
}

/* ---- transfers that have not begun ---- */

/* What is the same for all chains of a class. */
struct queue {
    struct membership *m;
    const struct ring_class *class;
    struct transfer_counts counts;
    uint32_t holds[TORC_NODES_MAX]; /* vnodes of the class, by slot */
    bool stops;                     /* a member leaves its chains before it stops */
    bool lacks_report;              /* a member has not reported its memory */
};

/* True if a member has not reported what its disk kept. Its joins wait, and count against the
 * limits meanwhile. */
static bool is_any_unreported(struct membership *m, uint32_t place)
{
    for (uint16_t i = 0; i < m->state.slots; i++)
        if (m->state.member[i].state == STATE_UP && !copy_table_is_reported(m, place, i))
            return true;
    return false;
}

static enum transfer_why why_queued(struct queue *queue, const struct transfer_queued *transfer)
{
    struct membership *m = queue->m;
    const uint16_t to = transfer->target;
    if (state_transfers_paused(&m->state))
        return TRANSFER_PAUSED;
    if (transfer->source == STATE_NO_SLOT || state_halted(&m->state, transfer->place))
        return TRANSFER_NO_SOURCE;
    if (copy_table_is_ahead(m, transfer->place, to))
        return TRANSFER_AHEAD;
    if (isolated_bars_join(m, transfer->place, to))
        return TRANSFER_NO_ANSWER;
    if (stalls_bar_join(m, transfer->place, to))
        return TRANSFER_DISK_FULL;
    if (state_lag_bars_join(&m->state, transfer->place, to))
        return TRANSFER_LAGGING;
    if (queue->stops)
        return TRANSFER_STOPPING;
    if (queue->lacks_report)
        return TRANSFER_NO_REPORT;
    if (holders_lack_memory(m, transfer->place, to))
        return TRANSFER_NO_MEMORY;
    if (transfer->follows || state_is_changing(&m->state, transfer->place) ||
        rounds_hold_chain(m, transfer->place))
        return TRANSFER_CHAIN_BUSY;
    const enum transfer_why limit =
        transfers_limit_reached(m, &queue->counts, transfer->source, to);
    if (limit != TRANSFER_MOVES)
        return limit;
    if (queue->holds[to] >= capacity_vnodes(m, to, queue->class, CAPACITY_STEPS) ||
        quotas_lack_memory(m, transfer->place, to))
        return TRANSFER_NO_MEMORY;
    if (!copy_table_is_reported(m, transfer->place, to) ||
        holders_lack_report(m, transfer->place, to))
        return TRANSFER_NO_REPORT;
    if (!rounds_are_done(m) || quotas_outdate_plan(m))
        return TRANSFER_LEADER;
    return is_any_unreported(m, transfer->place) ? TRANSFER_NO_REPORT : TRANSFER_MOVES;
}

static void walk_chain(struct queue *queue, uint32_t place, transfers_visit *visit, void *context)
{
    const struct state *state = &queue->m->state;
    const struct plan_chain *target = &queue->m->plan.target[place];
    struct transfer_queued transfer = {.place = place};
    for (unsigned i = 0; i < target->length; i++) {
        const uint16_t to = target->member[i];
        if (state_position(state, place, to) >= 0 || state_is_joiner(state, place, to) ||
            !state_is_usable(&state->member[to]))
            continue;
        const uint16_t tail = chain_source(state, place, to);
        transfer.source = transfer.follows && tail != STATE_NO_SLOT ? transfer.target : tail;
        transfer.target = to;
        transfer.why = why_queued(queue, &transfer);
        visit(context, &transfer);
        transfer.follows = true;
    }
}

static void count_held(struct queue *queue)
{
    const struct state *state = &queue->m->state;
    memset(queue->holds, 0, sizeof queue->holds[0] * state->slots);
    for (uint32_t p = queue->class->first; p < queue->class->first + queue->class->partitions; p++)
        for (unsigned i = 0; i < (unsigned)state->chain[p].length + state->chain[p].joined; i++)
            queue->holds[state_replicas(state, p)[i].member]++;
}

bool transfers_rest(const struct membership *m, const struct transfer_counts *counts)
{
    return rounds_are_done(m) && counts->running + counts->leaving == 0 &&
           !capacity_quota_will_fall(m) && !state_transfers_paused(&m->state);
}

void transfers_walk_queue(struct membership *m, transfers_visit *visit, void *context)
{
    struct queue queue = {.m = m, .stops = leave_is_under_way(m)};
    if (m->plan.target_members == 0)
        return;
    transfers_count(&m->state, &queue.counts);
    queue.lacks_report = !capacity_of(m)->known;
    for (uint16_t i = 0; i < m->state.classes; i++) {
        queue.class = &m->state.class[i];
        if (ring_class_is_retired(queue.class))
            continue;
        count_held(&queue);
        for (uint32_t p = 0; p < queue.class->partitions; p++)
            walk_chain(&queue, queue.class->first + p, visit, context);
    }
}
