/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/control/membership.h"

#include "engine/control/admin/admin.h"
#include "engine/control/copies/copies.h"
#include "engine/control/health/health.h"
#include "engine/control/leader/leader.h"
#include "engine/control/memory/memory.h"
#include "engine/control/peers/peers.h"
#include "engine/control/placement/placement.h"
#include "engine/control/report/report.h"
#include "engine/control/votes/votes.h"

#define DEFAULT_HEARTBEAT_NS 1000000u
#define DEFAULT_LEASE_NS     10000000u
#define DEFAULT_AWAY_NS      60000000000u
#define DEFAULT_DATA_NS      3000000000u
#define DEFAULT_FORM_NS      5000000000u
#define DEFAULT_DRIFT_PPM    500u
#define DEFAULT_JOINS        64u
#define DEFAULT_JOINS_MEMBER 16u

/* A lone voter that has listened also waits for the leases of its former process, and challenges
 * others meanwhile. So a long lease need not be waited for twice. */
#define LISTEN_MAX_NS 500000000u

#define STATUS_COMMON_BYTES (17664u + DIGESTS_STATUS_BYTES + 216u * RING_CLASSES_MAX)
#define STATUS_MEMBER_BYTES 568u

static uint64_t or_default(uint64_t value, uint64_t otherwise)
{
    return value != 0 ? value : otherwise;
}

void membership_config_defaults(struct membership_config *config)
{
    config->members_max = (uint16_t)or_default(config->members_max, TORC_NODES_MAX);
    config->heartbeat_ns = or_default(config->heartbeat_ns, DEFAULT_HEARTBEAT_NS);
    config->lease_ns = or_default(config->lease_ns, DEFAULT_LEASE_NS);
    if (config->lease_ns > LEASE_NS_MAX)
        config->lease_ns = LEASE_NS_MAX;
    config->suspect_ns = or_default(config->suspect_ns, 4 * config->heartbeat_ns);
    config->voter_away_ns = or_default(config->voter_away_ns, DEFAULT_AWAY_NS);
    config->data_away_ns = or_default(config->data_away_ns, DEFAULT_DATA_NS);
    config->restart_wait_ns = or_default(config->restart_wait_ns, config->data_away_ns);
    config->form_wait_ns = or_default(config->form_wait_ns, DEFAULT_FORM_NS);
    config->drift_ppm = (uint32_t)or_default(config->drift_ppm, DEFAULT_DRIFT_PPM);
    config->capacity = (uint32_t)or_default(config->capacity, UINT32_MAX);
    config->joins = (uint16_t)or_default(config->joins, DEFAULT_JOINS);
    config->joins_member = (uint16_t)or_default(config->joins_member, DEFAULT_JOINS_MEMBER);
}

/* Raft's configuration, and the memory that it is created in when it begins. */
static void take_raft(struct membership *m, struct arena *arena)
{
    const struct membership_config *config = &m->config;
    struct arena counting;
    m->consensus.config = (struct raft_config){.id = state_raft_id(config->disk),
        .seed = m->control->config.incarnation,
        .heartbeat_ns = config->heartbeat_ns,
        .learner_heartbeat_ns = 4 * config->heartbeat_ns,
        .election_min_ns = ELECTION_HEARTBEATS * config->heartbeat_ns,
        .election_max_ns = ELECTION_HEARTBEATS * config->heartbeat_ns * 2,
        .listen_ns = earlier(config->search_ns, LISTEN_MAX_NS),
        .learners_max = config->members_max,
        .log_entries = 1024,
        .snapshot_bytes = (uint32_t)state_image_bytes_max(&m->state)};
    arena_init(&counting, NULL, 0);
    (void)raft_create(&counting, &m->consensus.config);
    arena_init(&m->consensus.arena, arena_take(arena, counting.used), counting.used);
}

static void take(struct membership *m, struct arena *arena)
{
    const struct control *control = m->control;
    const struct ring_spec *spec = &control->config.spec;
    const struct membership_config *config = &m->config;
    struct lease_config lease = {.length_ns = config->lease_ns,
        .drift_ppm = config->drift_ppm,
        .stride_ns = config->heartbeat_ns};
    const uint32_t places = control_places(&control->config);
    const uint16_t replicas = TORC_REPLICAS_MAX;
    const uint16_t members = config->members_max;
    state_create(&m->state, arena, places, replicas, members);
    lease_book_create(&m->leader.leases, arena, &lease, members);
    m->peers.capacity = (uint16_t)(members + spec->members);
    m->leader.down_since_ns = ARENA_ARRAY(arena, uint64_t, members);
    m->leader.isolated_ns = ARENA_ARRAY(arena, uint64_t, members);
    m->leader.prepared = ARENA_ARRAY(arena, uint64_t, members);
    m->leader.leaving = ARENA_ARRAY(arena, uint64_t, members);
    m->peers.list = ARENA_ARRAY(arena, struct peer, m->peers.capacity);
    m->peers.found = ARENA_ARRAY(arena, uint16_t, PEER_INDEX);
    m->peers.found_raft = ARENA_ARRAY(arena, uint16_t, PEER_INDEX);
    m->status.capacity = STATUS_COMMON_BYTES + HEALTH_STATUS_BYTES + STATUS_MEMBER_BYTES * members;
    m->status.capacity += MEMBERSHIP_SETTINGS_BYTES + ORDERED_LOGS_STATUS_BYTES;
    m->status.text = arena_take(arena, m->status.capacity);
    m->consensus.image = arena_take(arena, state_image_bytes_max(&m->state));
    m->progress = progress_create(arena);
    m->readiness = readiness_create(arena);
    m->events = events_create(arena, members);
    m->leave.allowed_ns = ARENA_ARRAY(arena, uint64_t, members);
    votes_allocate(m, arena);
    health_allocate(m, arena);
    copies_allocate(m, arena);
    memory_allocate(m, arena);
    placement_allocate(m, arena);
    clocks_create(m, arena);
    recovery_create(m, arena);
    take_raft(m, arena);
    m->long_tasks.slice = PLAN_SLICE;
    m->heartbeat.told = ARENA_ARRAY(arena, uint16_t, places);
    m->unsettled.bits = ARENA_ARRAY(arena, uint64_t, (places + 63) / 64);
    m->leader.cleared = ARENA_ARRAY(arena, uint16_t, places);
    m->ring.member = ARENA_ARRAY(arena, struct ring_member, members);
    m->ring.chain = ARENA_ARRAY(arena, struct ring_chain_spec, places);
    staged_create(m, arena, places);
    transfers_text_create(m, arena, places);
    m->leader.has_logs = control->config.logs || spec->class.durability == RING_DURABILITY_DISK;
}

struct membership *membership_create(
    struct arena *arena, const struct membership_config *config, struct control *control)
{
    TORC_ASSERT(config->slots != 0 && config->sessions != 0);
    struct membership counted = {.config = *config};
    struct membership *taken = ARENA_ARRAY(arena, struct membership, 1);
    struct membership *m = taken != NULL ? taken : &counted;
    const struct ring_spec *spec = &control->config.spec;
    m->config = *config;
    membership_config_defaults(&m->config);
    m->control = control;
    take(m, arena);
    if (taken == NULL)
        return NULL;
    m->consensus.id = m->consensus.config.id;
    m->consensus.wake_ns = RAFT_NEVER;
    m->peers.voters = voters_among(config->voters, spec->members);
    files_begin(m);
    for (uint16_t i = 0; i < spec->members; i++)
        if (spec->member[i].id != control->config.self)
            (void)peer_add(m, spec->member[i].id, spec->member[i].address, spec->member[i].name);
    return taken;
}

void membership_clock(struct membership *m, uint64_t raw_ns)
{
    lease_book_clock(&m->leader.leases, raw_ns);
    if (lease_keep_clock(&m->heartbeat.lease, raw_ns))
        shared_lease_write(&m->control->shared->lease, m->heartbeat.lease.epoch, 0);
    clocks_advance(m, raw_ns);
}

uint64_t membership_step(struct membership *m)
{
    uint64_t wake_ns = UINT64_MAX;
    if (m->consensus.phase == PHASE_READING)
        consensus_restore(m);
    /* Do not announce this node while it waits for its disk: the leader would assign replicas. */
    if (m->consensus.restored == NULL)
        wake_ns = presence_step(m);
    if (own_disk_health(m) == DISK_DEAD)
        consensus_fail(m, FAULT_STORAGE); /* the chains continue without this node */
    if (m->consensus.phase == PHASE_PROVING) {
        wake_ns = earlier(wake_ns, membership_now(m) + m->config.heartbeat_ns / 2);
        consensus_prove(m);
    } else if (!m->consensus.has_state) {
        wake_ns = earlier(wake_ns, forming_step(m));
    }
    if (m->consensus.phase == PHASE_RUNNING) {
        consensus_poll(m);
        history_refuse_all(m);
        if (m->consensus.phase == PHASE_RUNNING)
            wake_ns = earlier(wake_ns, recovery_step(m));
        wake_ns = earlier(wake_ns, heartbeat_step(m));
        wake_ns = earlier(wake_ns, reach_step(m));
        wake_ns = earlier(wake_ns, lag_step(m));
        if (m->leader.leading) {
            wake_ns = earlier(wake_ns, leader_step(m));
        } else {
            disputes_step(m);
            digests_hand_over(m);
        }
        wake_ns = earlier(wake_ns, m->consensus.wake_ns);
    }
    if (m->consensus.phase == PHASE_FAILED && m->leader.leading) {
        leader_end(m); /* Raft no longer runs, so it would never say so */
        m->leader.leading = false;
    }
    wake_ns = earlier(wake_ns, levels_step(m));
    transfers_publish(m);
    try_leave_step(m);
    leave_step(m);
    diagnosis_update(m);
    events_step(m);
    return wake_ns;
}
