/* SPDX-License-Identifier: BSD-3-Clause */
#include "tests/sim/checks/service.h"

#include <stdlib.h>

#include "engine/control/leader/leader.h"
#include "engine/node/internal.h"
#include "tests/harness/world_inside.h"
#include "tests/sim/faults/disks.h"
#include "tests/sim/run_internal.h"

#define OPEN UINT64_MAX /* the end of an outage that still lasts */

#define SOON_NS       (45 * MS) /* two polls for the ring, since one may go to the failed node */
#define NEXT_SEED_NS  (50 * MS) /* until a client without a ring asks the next node */
#define MTU_SEARCH_NS (2 * S)
#define LOCKED_OUT_NS (10 * S)   /* until a silent sender loses its place, and one retry */
#define SLOW_SYNC_NS  (100 * MS) /* no disk counts as slow before a sync has taken so long */
#define BACKLOG_NS    (3 * S)    /* for the calls that have waited through an outage */
#define LOOK_EVERY_NS (5 * MS)

#define PUT_OFF_HEARTBEATS 200u   /* for a partition to borrow memory */
#define ROUND_TRIP_BYTES   16384u /* of a large value, at least */

struct window {
    uint64_t from_ns, until_ns;
    bool is_outage;
};

/* Packets that were dropped for one reason. */
struct drops {
    uint64_t packets;  /* at the last look */
    uint64_t *look_ns; /* the looks at which that number had risen */
    size_t looks;
};

struct service_check {
    struct run *run;
    struct window *window; /* in the order in which they opened */
    size_t windows;
    uint64_t faulty_ns[WORLD_NODES_MAX + 1]; /* until when each node has a fault; [0]: any other */
    uint64_t closed_ns;                      /* when all pauses, and all past outages, are over */
    uint64_t serves_ns; /* in an outage: since when the cluster serves again; 0: it does not */
    uint64_t look_ns;
    uint64_t round_trip_ns;
    struct drops too_long, locked_out;
    struct fault disk; /* the last fault of a disk that opened a pause, */
    uint64_t disk_ns;  /* when it ends, */
    uint64_t felt_by;  /* the last incarnation that has waited for that disk, */
    uint64_t stalled;  /* and the last one that could not adopt a ring because of it */
};

static uint64_t max_of(uint64_t one, uint64_t other)
{
    return one > other ? one : other;
}

/* ---- the table of failures ---- */

/* One request along the longest chain and back, with a sync at each member. */
static uint64_t round_trip_ns(const struct plan *plan)
{
    const struct world_config *world = &plan->world;
    const unsigned members = plan->settings || plan->buckets != 0 ? world->nodes : world->replicas;
    return (members + 1) * (2 * (world->delay_ns + world->far_ns) + disks_sync_ns(plan));
}

static bool is_in_a_chain(const struct state *state, unsigned id)
{
    const uint16_t slot = state_slot(state, id);
    for (uint32_t p = 0; slot != STATE_NO_SLOT && p < state->places; p++)
        if (state_position(state, p, slot) >= 0 || state_is_joiner(state, p, slot))
            return true;
    return false;
}

/* The manual gives these times for a lease of 0.4 s and a data_away of 3 s. */
static uint64_t pause_ns(const struct run *run, struct fault fault)
{
    const uint64_t lease_ns = plan_lease_ns(&run->plan), away_ns = plan_data_away_ns(&run->plan);
    const uint64_t follower_ns = 3 * lease_ns / 2; /* "about one lease" */
    const uint64_t leader_ns = 4 * lease_ns;       /* "a few leases" */
    if (fault.kind == FAULT_OF_NODE && fault.node == world_leader(run->world))
        return leader_ns;
    if (fault.kind == FAULT_OF_NODE)
        return is_in_a_chain(fate_state(run->fate), fault.node) ? follower_ns : 0;
    const uint64_t isolated_ns = 3 * away_ns / 2 + (fault.kind == FAULT_OF_DISK ? SLOW_SYNC_NS : 0);
    /* A short fault ends before anybody is isolated. Retries have backed off for as long. */
    return earlier(isolated_ns, 2 * fault.for_ns) + leader_ns;
}

/* ---- what the cluster can bear ---- */

static const struct membership *leader_of(const struct run *run)
{
    const unsigned id = world_leader(run->world);
    return id != 0 ? world_node(run->world, id)->control->membership : NULL;
}

static bool is_running(const struct run *run, const struct state_member *member)
{
    const struct node *node = member->state == STATE_UP ? world_node(run->world, member->id) : NULL;
    return node != NULL && node_state(node) != TORC_NODE_REFUSED &&
           world_incarnation(run->world, member->id) == member->incarnation;
}

static bool has_majority_without(const struct run *run, const struct membership *m, unsigned id)
{
    unsigned voters = 0, left = 0;
    for (uint32_t i = 0; i < raft_member_count(m->consensus.raft); i++) {
        const struct raft_member_info info = raft_member(m->consensus.raft, i);
        const uint16_t slot = voters_slot_of(m, info.id);
        if (info.role != RAFT_VOTER)
            continue;
        voters++;
        left += slot != STATE_NO_SLOT && m->state.member[slot].id != id &&
                is_running(run, &m->state.member[slot]);
    }
    return 2 * left > voters;
}

static bool chain_serves_without(
    const struct run *run, const struct state *state, uint32_t place, unsigned id)
{
    const struct state_chain *chain = &state->chain[place];
    unsigned left = 0;
    for (unsigned i = 0; i < chain->length; i++) {
        const struct state_member *member = &state->member[state_replicas(state, place)[i].member];
        if (member->id == id)
            continue;
        if (!is_running(run, member))
            return false;
        left += i + 1 != chain->leaver;
    }
    return left >= max_of(1, state_class_of(state, place)->min_members) &&
           !state_halted(state, place) && !state_is_read_only(state, place);
}

/* True if enough voters and replicas run beside that node. With 0, all nodes count. */
static bool serves_without(const struct run *run, unsigned id)
{
    const struct membership *m = leader_of(run);
    if (m == NULL || !m->state.claimed || !has_majority_without(run, m, id))
        return false;
    for (uint32_t p = 0; p < m->state.places; p++)
        if (!chain_serves_without(run, &m->state, p, id))
            return false;
    return true;
}

static bool is_in_outage(const struct service_check *check)
{
    return check->window[check->windows - 1].until_ns == OPEN;
}

static uint64_t faults_end_ns(const struct service_check *check)
{
    uint64_t end_ns = 0;
    for (unsigned id = 0; id <= WORLD_NODES_MAX; id++)
        end_ns = max_of(end_ns, check->faulty_ns[id]);
    return end_ns;
}

bool service_tolerates(const struct service_check *check, struct fault fault)
{
    const struct run *run = check->run;
    if (fault.kind == FAULT_UNLISTED || is_in_outage(check))
        return false;
    for (unsigned id = 1; id <= WORLD_NODES_MAX; id++)
        if (id != fault.node && check->faulty_ns[id] > world_now_ns(run->world))
            return false;
    /* Without the voters' rows, a leader does not hand over because of a link. */
    if (fault.kind == FAULT_OF_LINK && fate_state(run->fate)->level < LEVEL_0_4)
        return false;
    return serves_without(run, fault.node) && serves_without(run, fault.peer);
}

bool service_has_rested(const struct service_check *check, uint64_t ns)
{
    return !is_in_outage(check) &&
           world_now_ns(check->run->world) >= max_of(check->closed_ns, faults_end_ns(check)) + ns;
}

/* ---- windows ---- */

static void open_window(struct service_check *check, uint64_t until_ns)
{
    check->window = realloc(check->window, (check->windows + 1) * sizeof *check->window);
    TORC_ASSERT(check->window != NULL);
    check->window[check->windows++] = (struct window){.from_ns = world_now_ns(check->run->world),
        .until_ns = until_ns,
        .is_outage = until_ns == OPEN};
}

static void open_outage(struct service_check *check)
{
    check->serves_ns = 0;
    if (is_in_outage(check))
        return;
    run_tell(check->run, "an outage begins");
    open_window(check, OPEN);
}

static void close_outage(struct service_check *check, uint64_t at_ns)
{
    TORC_ASSERT(is_in_outage(check));
    check->window[check->windows - 1].until_ns = at_ns;
    check->closed_ns = max_of(check->closed_ns, at_ns);
}

struct service_check *service_check_create(struct run *run)
{
    struct service_check *check = calloc(1, sizeof *check);
    TORC_ASSERT(check != NULL);
    check->run = run;
    check->round_trip_ns = round_trip_ns(&run->plan);
    open_window(check, OPEN);
    return check;
}

void service_check_destroy(struct service_check *check)
{
    free(check->window);
    free(check->too_long.look_ns);
    free(check->locked_out.look_ns);
    free(check);
}

void service_note_fault(struct service_check *check, struct fault fault)
{
    const uint64_t now_ns = world_now_ns(check->run->world);
    uint64_t over_ns = now_ns + fault.for_ns;
    if (service_tolerates(check, fault)) {
        const uint64_t ns = pause_ns(check->run, fault);
        run_tell(check->run, "calls may pause for %llu us", (unsigned long long)ns / 1000);
        if (ns != 0)
            open_window(check, now_ns + ns);
        check->closed_ns = max_of(check->closed_ns, now_ns + ns);
        over_ns = max_of(over_ns, now_ns + ns);
        HAPPENED(timed_failover, ns != 0);
        if (fault.kind == FAULT_OF_DISK) {
            check->disk = fault;
            check->disk_ns = now_ns + fault.for_ns;
            check->felt_by = check->stalled = 0;
        }
    } else {
        open_outage(check);
    }
    check->faulty_ns[fault.node] = max_of(check->faulty_ns[fault.node], over_ns);
    if (fault.peer != 0)
        check->faulty_ns[fault.peer] = max_of(check->faulty_ns[fault.peer], over_ns);
}

void service_note_outage(struct service_check *check)
{
    open_outage(check);
    check->faulty_ns[0] = OPEN;
}

void service_note_healed(struct service_check *check)
{
    const uint64_t over_ns = max_of(world_now_ns(check->run->world), check->closed_ns);
    for (unsigned id = 0; id <= WORLD_NODES_MAX; id++)
        check->faulty_ns[id] = earlier(check->faulty_ns[id], over_ns);
}

void service_note_bypassed(struct service_check *check, uint64_t since_ns)
{
    close_outage(check, since_ns);
}

/* After all nodes have restarted, writes with an expiry also wait for clocks that agree. */
static bool serves_again(const struct run *run)
{
    const bool has_expiries = run->plan.ends != 0 || run->plan.logs;
    return serves_without(run, 0) && (!has_expiries || clock_vote_is_settled(leader_of(run)));
}

static void note_drops(struct drops *drops, uint64_t packets, uint64_t now_ns)
{
    if (drops->packets == packets)
        return;
    drops->packets = packets;
    drops->look_ns = realloc(drops->look_ns, (drops->looks + 1) * sizeof *drops->look_ns);
    TORC_ASSERT(drops->look_ns != NULL);
    drops->look_ns[drops->looks++] = now_ns;
}

/* A process cannot know that its disk is sick until it waits for it, so the pause counts from then.
 * With data in memory, it serves on until its lease names a ring that it cannot adopt. Only then
 * has the leader a reason to isolate it. */
static void follow_sick_disk(struct service_check *check)
{
    struct world *world = check->run->world;
    const unsigned id = check->disk.node;
    if (world_now_ns(world) >= check->disk_ns || world_node(world, id) == NULL)
        return;
    const struct membership *m = world_node(world, id)->control->membership;
    const bool is_stalled = world->config.class.durability != RING_DURABILITY_DISK &&
                            m->heartbeat.lease.epoch > m->ring.adopted;
    const uint64_t noted = is_stalled ? check->stalled : check->felt_by;
    if (lag_own_disk_ms(m) == 0 || noted == world_incarnation(world, id))
        return;
    check->felt_by = world_incarnation(world, id);
    if (is_stalled)
        check->stalled = check->felt_by;
    open_window(check, world_now_ns(world) + pause_ns(check->run, check->disk));
}

/* True if an operator has drained so many healthy members that the data must go to a faulty one. */
static bool is_drained_onto_fault(const struct service_check *check)
{
    const struct state *state = fate_state(check->run->fate);
    unsigned drained = 0, faulty = 0, healthy = 0;
    for (uint16_t i = 0; i < state->slots; i++) {
        const struct state_member *member = &state->member[i];
        if (member->state != STATE_UP || member->is_witness)
            continue;
        if ((member->flags & STATE_DRAINING) != 0)
            drained++;
        else if (check->faulty_ns[member->id] > world_now_ns(check->run->world))
            faulty++;
        else
            healthy++;
    }
    return drained > 0 && faulty > 0 && healthy < state_min_members(state);
}

void service_follow(struct service_check *check)
{
    struct run *run = check->run;
    const uint64_t now_ns = world_now_ns(run->world);
    if (now_ns < check->look_ns)
        return;
    check->look_ns = now_ns + LOOK_EVERY_NS;
    note_drops(&check->too_long, run->world->too_long, now_ns);
    note_drops(&check->locked_out, run->world->locked_out, now_ns);
    const bool has_fault = now_ns < faults_end_ns(check);
    if (!is_in_outage(check)) {
        follow_sick_disk(check);
        if (has_fault && (EXCUSED(too_few_voters, planner_left_too_few(run->planner)) ||
                             EXCUSED(drained_onto_fault, is_drained_onto_fault(check))))
            open_outage(check);
        return;
    }
    if (has_fault || !serves_again(run)) {
        check->serves_ns = 0;
        return;
    }
    if (check->serves_ns == 0)
        check->serves_ns = now_ns;
    /* Links and clients have backed off, and new calls queue behind those that have waited. */
    const uint64_t lasted_ns = check->serves_ns - check->window[check->windows - 1].from_ns;
    const uint64_t retried_ns = check->serves_ns + max_of(earlier(lasted_ns, LINK_RTO_MAX_NS),
                                                       2 * plan_lease_ns(&run->plan));
    const uint64_t oldest_ns = earlier(crew_oldest_call_ns(run->crew), scans_call_ns(run->scans));
    if (now_ns < retried_ns || (oldest_ns < retried_ns && now_ns < retried_ns + BACKLOG_NS))
        return;
    run_tell(run, "the outage is over");
    close_outage(check, now_ns);
}

/* ---- calls ---- */

/* What a call may take without any fault. The calls before it go a window at a time, and may all be
 * of half of the clients. Where clients outnumber the windows, those of a session go one by one. */
static uint64_t soon_ns(const struct service_check *check, const struct history_op *op)
{
    const struct plan *plan = &check->run->plan;
    const struct ring_class *class = &plan->world.class;
    const uint64_t of_session = plan->world.sessions_differ ? 1 : class->session_window;
    const uint64_t window = earlier(class->window, of_session * ((plan->clients + 1) / 2));
    const uint64_t pieces = plan->large != 0 ? 1 + plan->large_bytes / ROUND_TRIP_BYTES : 1;
    const uint64_t round_trips = 3 + (1 + op->queued / window) * pieces;
    return SOON_NS + disks_straggle_ns(plan) + round_trips * check->round_trip_ns +
           (op->lacked_ring ? NEXT_SEED_NS : 0);
}

struct bound {
    uint64_t end_ns;
    bool meets_outage;
};

/* By when a call must end that begins at from_ns, and needs so long outside all windows. */
static struct bound bound_of(const struct service_check *check, uint64_t from_ns, uint64_t needs_ns)
{
    struct bound bound = {.end_ns = from_ns + needs_ns};
    for (size_t i = 0; i < check->windows && check->window[i].from_ns <= bound.end_ns; i++) {
        const struct window *window = &check->window[i];
        if (window->until_ns < from_ns)
            continue;
        bound.meets_outage |= window->is_outage;
        bound.end_ns =
            window->until_ns == OPEN ? OPEN : max_of(bound.end_ns, window->until_ns + needs_ns);
    }
    return bound;
}

static bool met_drops(const struct drops *drops, const struct history_op *op)
{
    for (size_t i = 0; i < drops->looks; i++)
        if (drops->look_ns[i] + LINK_RTO_MAX_NS >= op->start_ns && drops->look_ns[i] <= op->end_ns)
            return true;
    return false;
}

/* True if a late call has waited for something other than a fault. */
static bool is_excused(const struct service_check *check, const struct history_op *op)
{
    const struct run *run = check->run;
    const uint64_t needs_ns = soon_ns(check, op);
    if (op->end_ns <= bound_of(check, op->start_ns, needs_ns + MTU_SEARCH_NS).end_ns &&
        !op->crowded && EXCUSED(link_seeks_mtu, met_drops(&check->too_long, op)))
        return true;
    if (op->end_ns <= bound_of(check, op->start_ns, needs_ns + LOCKED_OUT_NS).end_ns &&
        EXCUSED(sender_locked_out, met_drops(&check->locked_out, op)))
        return true;
    if (op->of_scan)
        return EXCUSED(frozen_scan_waits, op->crowded) ||
               EXCUSED(scan_held, op->end_ns <= bound_of(check, op->held_ns, needs_ns).end_ns);
    const uint64_t from_ns = max_of(op->full_ns, op->start_ns);
    if (EXCUSED(waits_for_session,
            op->crowded || op->end_ns <= bound_of(check, from_ns, needs_ns).end_ns))
        return true;
    const uint64_t put_off_ns = PUT_OFF_HEARTBEATS * plan_heartbeat_ns(&run->plan);
    return op->kind != HISTORY_GET && op->met_busy &&
           op->end_ns <= bound_of(check, from_ns, needs_ns + put_off_ns).end_ns &&
           EXCUSED(write_put_off, rules_saw_put_off(run->rules, from_ns, op->end_ns));
}

void service_judge(const struct service_check *check)
{
    struct run *run = check->run;
    for (size_t i = 0; i < run->history.count; i++) {
        const struct history_op *op = &run->history.op[i];
        if (op->end_ns == HISTORY_NEVER) /* its client has crashed */
            continue;
        const struct bound bound = bound_of(check, op->start_ns, soon_ns(check, op));
        const bool is_late = op->end_ns > bound.end_ns;
        /* A scan or a backup stands in the history once for each key, and would swamp the count. */
        if (op->client < run->plan.clients && !op->of_scan) {
            const bool gives_up_first = bound.end_ns >= op->start_ns + run->plan.deadline_ns;
            run->result.ended++;
            run->result.bounded +=
                !EXCUSED(calls_unbounded, bound.meets_outage || gives_up_first) && !op->crowded &&
                !is_late;
        }
        if (!is_late || is_excused(check, op) || !run->result.passed)
            continue;
        char why[200], name[STORY_NAME_BYTES];
        snprintf(why, sizeof why,
            "%s, partition %s: a %s of client %u from %llu us on took %llu us, and may take %llu",
            crew_key(run->crew, op->key),
            fate_partition(run->fate, crew_place(run->crew, op->key), name),
            op->of_scan               ? "scan"
            : op->kind == HISTORY_GET ? "read"
                                      : "write",
            op->client, (unsigned long long)(op->start_ns - RUN_BEGIN_NS) / 1000,
            (unsigned long long)(op->end_ns - op->start_ns) / 1000,
            (unsigned long long)(bound.end_ns - op->start_ns) / 1000);
        run_fail(run, "service", why);
        run->result.failed_ns = op->end_ns;
    }
}
