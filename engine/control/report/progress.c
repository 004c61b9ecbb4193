/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Whether this node does its work, whatever the cause: its workers run, calls succeed, and it has a
 * lease and its replicas.
 */
#include "engine/control/report/report.h"

/* Durations count in ticks of control, so a pause of the whole process or a jump of its clock
 * counts once. */
#define TICK_NS           100000000u
#define STALLED_TICKS     50u
#define NO_LEASE_TICKS    20u
#define NO_TRANSFER_TICKS 50u /* then the leader has no replica for this node */

struct progress {
    uint64_t tick, next_tick_ns;
    uint64_t leased_tick;   /* the last one with a lease */
    uint64_t transfer_tick; /* the last one in which replicas were still to come */
    bool has_caught_up;
    struct {
        uint64_t scans, tick; /* shared_worker.scans, and when it changed last */
        uint64_t failing;     /* as in shared_worker */
    } worker[TORC_WORKERS_MAX];
};

struct progress *progress_create(struct arena *arena)
{
    return ARENA_ARRAY(arena, struct progress, 1);
}

static bool chain_lacks(const struct state *state, uint32_t place, uint16_t slot)
{
    for (unsigned i = 0; i < state->chain[place].length; i++)
        if (state_replicas(state, place)[i].member == slot)
            return false;
    return state->chain[place].length < state_class_of(state, place)->replicas;
}

/*
 * A node has caught up once it is in every chain that is short of replicas, or the leader copies no
 * more. It stays so while it is up: the failure of another node must not make this one unready.
 */
static bool has_caught_up(struct membership *m)
{
    struct progress *progress = m->progress;
    const struct state *state = &m->state;
    const uint16_t slot = own_slot(m);
    if (!state->claimed || !own_incarnation_is_up(m) || state_is_isolated(&state->member[slot])) {
        progress->transfer_tick = progress->tick;
        return false;
    }
    if (progress->has_caught_up || state->member[slot].is_witness)
        return true;
    bool is_lacked = false, may_come = state_transfers_paused(state) || !is_connected(m);
    for (uint32_t p = 0; p < state->places; p++) {
        is_lacked |= chain_lacks(state, p, slot);
        may_come |= state->chain[p].joined != 0;
    }
    if (may_come)
        progress->transfer_tick = progress->tick;
    return !is_lacked || progress->tick - progress->transfer_tick >= NO_TRANSFER_TICKS;
}

static void tick(struct membership *m)
{
    struct progress *progress = m->progress;
    const struct shared *shared = m->control->shared;
    progress->tick++;
    progress->next_tick_ns = membership_now(m) + TICK_NS;
    progress->has_caught_up = has_caught_up(m);
    for (uint32_t w = 0; w < shared->workers; w++) {
        const uint64_t scans = COUNT_READ(shared->worker[w].scans);
        if (scans == 0 || scans != progress->worker[w].scans)
            progress->worker[w].tick = progress->tick;
        progress->worker[w].scans = scans;
        progress->worker[w].failing = COUNT_READ(shared->worker[w].failing);
    }
}

static void report_failing(struct health *facts, uint64_t failing)
{
    const struct condition *condition = CONDITION(calls_failing);
    const uint16_t status = (uint16_t)(failing >> 32), class = (uint16_t)(failing >> 16);
    char buffer[HEALTH_FACT_BYTES];
    struct text text;
    text_init(&text, buffer, sizeof buffer);
    text_format(
        &text, "%s with %s, as in partition ", condition->message, torc_status_name(status));
    if (class != 0)
        text_format(&text, "%u.", class);
    text_format(&text, "%u: %s", (uint16_t)failing,
        status == TORC_STATUS_TIMED_OUT ? "writes are not committed; check the disks of its "
                                          "replicas, and the network between them"
                                        : condition->remedy);
    health_report(facts, condition, buffer);
}

void progress_diagnose(struct membership *m)
{
    struct progress *progress = m->progress;
    struct health *facts = &m->control->facts;
    uint64_t failing = 0;
    bool is_stalled = false;
    if (membership_now(m) >= progress->next_tick_ns)
        tick(m);
    for (uint32_t w = 0; w < m->control->shared->workers; w++) {
        is_stalled |= progress->tick - progress->worker[w].tick >= STALLED_TICKS;
        failing = failing != 0 ? failing : progress->worker[w].failing;
    }
    if (is_stalled)
        health_report(facts, CONDITION(thread_stalled), NULL);
    if (m->outside.removed_epoch != 0 || m->consensus.phase == PHASE_FAILED)
        return; /* the node is not meant to serve */
    if (failing != 0)
        report_failing(facts, failing);
    if (m->heartbeat.lease.until_ns > m->heartbeat.lease.now_ns)
        progress->leased_tick = progress->tick;
    if (progress->tick - progress->leased_tick >= NO_LEASE_TICKS)
        health_note(facts, CONDITION(no_lease));
    if (!progress->has_caught_up)
        health_note(facts, CONDITION(catching_up));
}
