/* SPDX-License-Identifier: BSD-3-Clause */
#include "tests/harness/raft_sim.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/raft/internal.h"
#include "tests/harness/raft_disk.h"

const char *raft_sim_name = "";

/* One line a node, for whoever has to find out why. */
void raft_sim_dump(const struct raft_sim *sim)
{
    for (uint32_t id = 1; id < RAFT_SIM_NODES; id++) {
        const struct raft *r = sim->nodes[id].raft;
        if (r == NULL)
            continue;
        fprintf(stderr,
            "%2u role %u term %" PRIu64 " vote %u leader %u log %" PRIu64 "..%" PRIu64
            " commit %" PRIu64 " durable %" PRIu64 " snapshot %" PRIu64 " used %u batches %u\n   ",
            id, r->role, r->term, r->vote, r->leader, r->log.base + 1, r->log.last, r->commit,
            r->durable, raft_snapshot_index(r), r->log.used, r->batch_count);
        for (uint32_t i = 0; i < r->member_count; i++)
            fprintf(
                stderr, " %u%s", r->members[i].id, r->members[i].role == RAFT_VOTER ? "v" : "l");
        for (uint32_t i = 0; r->role == RAFT_LEADER && i < r->member_count; i++)
            fprintf(stderr, " [state %u next %" PRIu64 " received %" PRIu64 " match %" PRIu64 "]",
                r->members[i].state, r->members[i].next, r->members[i].received,
                r->members[i].match);
        fprintf(stderr, "\n");
    }
}

static void promise(const struct raft_sim *sim, uint32_t id, bool kept, const char *what)
{
    if (kept)
        return;
    fprintf(stderr, "%s: broken at %" PRIu64 " ns, step %" PRIu64 ", node %u: %s\n", raft_sim_name,
        sim->now_ns, sim->steps, id, what);
    raft_sim_dump(sim);
    abort();
}

static uint64_t mix(uint64_t hash, const struct raft_entry *entry)
{
    hash = (hash ^ entry->index) * UINT64_C(0x9E3779B97F4A7C15);
    hash = (hash ^ entry->kind) * UINT64_C(0xBF58476D1CE4E5B9);
    for (uint32_t i = 0; i < entry->bytes; i++)
        hash = (hash ^ entry->data[i]) * UINT64_C(0x100000001B3);
    return hash ^ hash >> 29;
}

/* ---- what must hold ---- */

static void check_leader(struct raft_sim *sim, uint32_t id)
{
    struct raft_sim_node *node = &sim->nodes[id];
    const uint64_t term = raft_term(node->raft);
    if (raft_role(node->raft) != RAFT_LEADER || node->checked_term == term)
        return;
    node->checked_term = term;
    node->confirmed = 0;
    promise(sim, id, term < 4096, "the test's terms run out");
    promise(sim, id, sim->leader_of[term] == 0, "two leaders in one term");
    sim->leader_of[term] = id;
    sim->elected_ns[term] = sim->now_ns;
    if (term > sim->newest_term)
        sim->newest_term = term;
    promise(sim, id, raft_last(node->raft) >= sim->committed || term < sim->newest_term,
        "a leader lacks what is committed");
    for (uint64_t i = raft_first(node->raft); term == sim->newest_term && i <= sim->committed; i++)
        promise(sim, id, raft_entry(node->raft, i).term == sim->term_at[i],
            "a leader has another entry than the committed one");
}

/* No leader of a later term was elected before the round was sent. */
static void check_round(struct raft_sim *sim, uint32_t id)
{
    struct raft_sim_node *node = &sim->nodes[id];
    uint64_t sent_ns;
    const uint64_t round = raft_round_confirmed(node->raft, &sent_ns);
    if (round == 0 || round == node->confirmed)
        return;
    node->confirmed = round;
    promise(sim, id, sent_ns <= sim->now_ns, "a round from the future");
    for (uint64_t term = raft_term(node->raft) + 1; term <= sim->newest_term; term++)
        promise(sim, id, sim->leader_of[term] == 0 || sim->elected_ns[term] >= sent_ns,
            "a round is confirmed that was sent after another's election");
}

static void check_may_lead(struct raft_sim *sim, uint32_t id)
{
    const struct raft *raft = sim->nodes[id].raft;
    if (raft_may_lead(raft) && raft_term(raft) == sim->newest_term)
        promise(sim, id, raft_commit(raft) >= sim->committed,
            "a leader that may lead does not know what is committed");
}

static void check_pair(struct raft_sim *sim, uint32_t a, uint32_t b)
{
    const struct raft *one = sim->nodes[a].raft, *other = sim->nodes[b].raft;
    uint64_t first = raft_first(one) > raft_first(other) ? raft_first(one) : raft_first(other);
    uint64_t last = raft_last(one) < raft_last(other) ? raft_last(one) : raft_last(other);
    bool same = false;
    for (uint64_t i = last; i >= first && i > 0; i--) {
        const struct raft_entry mine = raft_entry(one, i), theirs = raft_entry(other, i);
        if (mine.term == theirs.term)
            same = true;
        if (!same)
            continue;
        promise(sim, a,
            mine.term == theirs.term && mine.bytes == theirs.bytes && mine.kind == theirs.kind &&
                (mine.bytes == 0 || memcmp(mine.data, theirs.data, mine.bytes) == 0),
            "logs agree at an entry and differ before it");
    }
}

void raft_sim_check_logs(struct raft_sim *sim)
{
    for (uint32_t a = 1; a < RAFT_SIM_NODES; a++)
        for (uint32_t b = a + 1; b < RAFT_SIM_NODES; b++)
            if (sim->nodes[a].raft != NULL && sim->nodes[b].raft != NULL)
                check_pair(sim, a, b);
}

/* ---- the state machine ---- */

static void apply(struct raft_sim *sim, uint32_t id, const struct raft_entry *entry)
{
    struct raft_sim_node *node = &sim->nodes[id];
    promise(sim, id, entry->index == node->applied + 1, "applied out of order");
    promise(sim, id, entry->index < RAFT_SIM_ENTRIES, "the test's log runs out");
    node->applied = entry->index;
    node->applied_hash = mix(node->applied_hash, entry);
    if (entry->index > sim->committed) {
        sim->committed = entry->index;
        sim->term_at[entry->index] = entry->term;
        sim->hash_at[entry->index] = node->applied_hash;
    }
    promise(sim, id,
        sim->term_at[entry->index] == entry->term &&
            sim->hash_at[entry->index] == node->applied_hash,
        "another entry is applied here than elsewhere");
}

static void install(struct raft_sim *sim, uint32_t id, const struct raft_install *install)
{
    struct raft_sim_node *node = &sim->nodes[id];
    promise(sim, id,
        install->bytes >= 8 && install->index > node->applied && install->index <= sim->committed &&
            install->term == sim->term_at[install->index],
        "a snapshot of what is not committed, or was applied already");
    memcpy(&node->applied_hash, install->data, 8);
    node->applied = install->index;
    for (uint64_t i = 8; i < install->bytes; i++)
        promise(sim, id, install->data[i] == (uint8_t)(i * 7 + install->index),
            "the bytes of a snapshot are others than were given");
    promise(
        sim, id, node->applied_hash == sim->hash_at[node->applied], "a snapshot of another state");
}

static void make_snapshot(struct raft_sim *sim, uint32_t id)
{
    struct raft_sim_node *node = &sim->nodes[id];
    const uint32_t bytes = sim->snapshot_bytes < 8 ? 8 : sim->snapshot_bytes;
    uint8_t *state = malloc(bytes);
    memcpy(state, &node->applied_hash, 8);
    for (uint32_t i = 8; i < bytes; i++)
        state[i] = (uint8_t)(i * 7 + node->applied);
    raft_sim_event(sim, id,
        (struct raft_event){.kind = RAFT_EVENT_SNAPSHOT_MADE,
            .index = node->applied,
            .data = state,
            .bytes = bytes});
    free(state);
}

/* ---- the network ---- */

static void enqueue(struct raft_sim *sim, const struct raft_sim_packet *packet, uint64_t at_ns)
{
    struct raft_sim_packet *copy = malloc(sizeof *copy), **at = &sim->packets;
    *copy = *packet;
    copy->at_ns = at_ns;
    while (*at != NULL && (*at)->at_ns <= at_ns)
        at = &(*at)->next;
    copy->next = *at;
    *at = copy;
}

static void transmit(struct raft_sim *sim, uint32_t from, const struct raft_message *message)
{
    struct raft_sim_packet packet = {.from = from, .to = message->peer};
    if (message->peer >= RAFT_SIM_NODES || sim->cut[from][message->peer])
        return;
    if (sim->filter != NULL && !sim->filter(sim, from, message))
        return;
    packet.bytes = raft_message_encode(message, packet.data);
    promise(sim, from, packet.bytes <= RAFT_MESSAGE_BYTES_MAX, "a message is too long");
    if (prng_below(&sim->prng, 100) < sim->loss_percent)
        return;
    uint64_t at_ns = sim->now_ns + sim->latency_ns + prng_below(&sim->prng, 20000);
    if (prng_below(&sim->prng, 100) < sim->late_percent)
        at_ns += prng_below(&sim->prng, 15000000);
    enqueue(sim, &packet, at_ns);
    if (prng_below(&sim->prng, 100) < sim->repeat_percent)
        enqueue(sim, &packet, at_ns + prng_below(&sim->prng, 30000000));
}

/* ---- steps ---- */

static void carry_out(struct raft_sim *sim, uint32_t id, const struct raft_update *update)
{
    struct raft_sim_node *node = &sim->nodes[id];
    node->wake_ns = update->wake_ns;
    for (uint32_t i = 0; i < update->message_count; i++)
        transmit(sim, id, &update->messages[i]);
    if (update->install.index != 0)
        install(sim, id, &update->install);
    for (uint64_t i = 0; i < update->apply_count; i++) {
        const struct raft_entry entry = raft_entry(node->raft, update->apply_first + i);
        apply(sim, id, &entry);
    }
    if (update->persist.token != 0)
        disk_write(sim, id, &update->persist);
    check_leader(sim, id);
    check_round(sim, id);
    check_may_lead(sim, id);
    if (++sim->steps % 64 == 0)
        raft_sim_check_logs(sim);
    if (sim->snapshots && raft_snapshot_wanted(node->raft))
        make_snapshot(sim, id);
}

int raft_sim_event(struct raft_sim *sim, uint32_t id, struct raft_event event)
{
    struct raft_update update;
    struct raft_sim_node *node = &sim->nodes[id];
    event.now_ns = sim->now_ns;
    const int error = raft_step(node->raft, &event, &update);
    TORC_ASSERT(update.anomaly == RAFT_ANOMALY_NONE); /* no disk goes back here */
    carry_out(sim, id, &update);
    return error;
}

int raft_sim_propose(struct raft_sim *sim, uint32_t id, const void *data, uint32_t bytes)
{
    return raft_sim_event(
        sim, id, (struct raft_event){.kind = RAFT_EVENT_PROPOSE, .data = data, .bytes = bytes});
}

int raft_sim_change(struct raft_sim *sim, uint32_t id, uint32_t member, enum raft_member_role role)
{
    return raft_sim_event(sim, id,
        (struct raft_event){.kind = RAFT_EVENT_CHANGE, .member = member, .role = (uint8_t)role});
}

void raft_sim_inject(struct raft_sim *sim, uint32_t to, const struct raft_message *message)
{
    raft_sim_event(sim, to, (struct raft_event){.kind = RAFT_EVENT_RECEIVE, .message = message});
}

static void deliver(struct raft_sim *sim, const struct raft_sim_packet *packet)
{
    struct raft_message message;
    /* Of its exact size, so that a sanitizer sees a read beyond. */
    uint8_t *data = malloc(packet->bytes);
    memcpy(data, packet->data, packet->bytes);
    promise(sim, packet->from, raft_message_decode(&message, packet->from, data, packet->bytes),
        "a message cannot be read");
    sim->delivered++;
    raft_sim_inject(sim, packet->to, &message);
    free(data);
}

/* ---- time ---- */

static bool awake(const struct raft_sim *sim, uint32_t id)
{
    return sim->nodes[id].raft != NULL && sim->nodes[id].paused_until_ns <= sim->now_ns;
}

/* Packets to one who is paused wait for it. */
static void deliver_due(struct raft_sim *sim)
{
    struct raft_sim_packet **at = &sim->packets;
    while (*at != NULL && (*at)->at_ns <= sim->now_ns) {
        struct raft_sim_packet *packet = *at;
        if (sim->nodes[packet->to].raft != NULL && !awake(sim, packet->to)) {
            at = &packet->next;
            continue;
        }
        *at = packet->next;
        if (awake(sim, packet->to) && !sim->cut[packet->from][packet->to])
            deliver(sim, packet);
        free(packet);
        at = &sim->packets; /* the step may have added some */
    }
}

static void tick_due(struct raft_sim *sim)
{
    for (uint32_t id = 1; id < RAFT_SIM_NODES; id++) {
        struct raft_sim_node *node = &sim->nodes[id];
        if (!awake(sim, id))
            continue;
        disk_complete(sim, id);
        for (int again = 0; node->wake_ns <= sim->now_ns; again++) {
            promise(sim, id, again < 1000, "it wakes again and again");
            raft_sim_event(sim, id, (struct raft_event){.kind = RAFT_EVENT_TICK});
        }
    }
}

static uint64_t next_ns(const struct raft_sim *sim, uint64_t end_ns)
{
    uint64_t next = end_ns;
    for (const struct raft_sim_packet *packet = sim->packets; packet != NULL;
         packet = packet->next) {
        if (packet->at_ns > sim->now_ns) {
            next = packet->at_ns < next ? packet->at_ns : next;
            break;
        }
    }
    for (uint32_t id = 1; id < RAFT_SIM_NODES; id++) {
        const struct raft_sim_node *node = &sim->nodes[id];
        if (node->raft == NULL)
            continue;
        uint64_t at = node->wake_ns;
        if (node->disk.pending != NULL && !node->disk.stuck && node->disk.pending->at_ns < at)
            at = node->disk.pending->at_ns;
        if (at < node->paused_until_ns)
            at = node->paused_until_ns;
        if (at <= sim->now_ns)
            at = sim->now_ns + 1; /* overdue: it was paused */
        if (at < next)
            next = at;
    }
    return next;
}

static void advance(struct raft_sim *sim, uint64_t end_ns)
{
    sim->now_ns = next_ns(sim, end_ns);
    deliver_due(sim);
    tick_due(sim);
}

void raft_sim_run(struct raft_sim *sim, uint64_t ns)
{
    const uint64_t end_ns = sim->now_ns + ns;
    while (sim->now_ns < end_ns)
        advance(sim, end_ns);
}

uint32_t raft_sim_any_leader(const struct raft_sim *sim)
{
    uint32_t leader = 0;
    for (uint32_t id = 1; id < RAFT_SIM_NODES; id++) {
        const struct raft *raft = sim->nodes[id].raft;
        if (raft != NULL && raft_role(raft) == RAFT_LEADER &&
            (leader == 0 || raft_term(raft) > raft_term(sim->nodes[leader].raft)))
            leader = id;
    }
    return leader;
}

static bool all_follow(const struct raft_sim *sim, uint32_t leader)
{
    const struct raft *raft = sim->nodes[leader].raft;
    for (uint32_t id = 1; id < RAFT_SIM_NODES; id++) {
        const struct raft *other = sim->nodes[id].raft;
        if (other != NULL && raft_member_role(raft, id) != RAFT_NO_MEMBER &&
            raft_leader(other) != leader)
            return false;
    }
    return raft_may_lead(raft);
}

uint32_t raft_sim_leader(struct raft_sim *sim, uint64_t ns)
{
    const uint64_t end_ns = sim->now_ns + ns;
    while (sim->now_ns < end_ns) {
        const uint32_t leader = raft_sim_any_leader(sim);
        if (leader != 0 && all_follow(sim, leader))
            return leader;
        advance(sim, end_ns);
    }
    return 0;
}

bool raft_sim_applied(struct raft_sim *sim, uint32_t id, uint64_t index, uint64_t ns)
{
    const uint64_t end_ns = sim->now_ns + ns;
    while (sim->now_ns < end_ns && sim->nodes[id].applied < index)
        advance(sim, end_ns);
    return sim->nodes[id].applied >= index;
}

/* ---- nodes ---- */

struct raft_sim *raft_sim_new(uint64_t seed, uint32_t voters)
{
    struct raft_sim *sim = calloc(1, sizeof *sim);
    sim->prng.state = seed;
    sim->now_ns = 1000 * RAFT_SIM_MS;
    sim->latency_ns = 50000;
    sim->disk_ns = 200000;
    sim->disk_spread_ns = 100000;
    sim->snapshot_bytes = 3000;
    for (uint32_t id = 1; id < RAFT_SIM_NODES; id++) {
        struct raft_sim_node *node = &sim->nodes[id];
        node->disk.pending_end = &node->disk.pending;
        node->disk.first = 1;
        node->config = (struct raft_config){.id = id,
            .learners_max = 8,
            .log_entries = 1024,
            .log_bytes = 65536,
            .snapshot_bytes = 16384,
            .messages_max = 24};
        for (uint32_t i = 0; id <= voters && i < voters; i++)
            node->config.initial[node->config.initial_count++] = i + 1;
    }
    return sim;
}

struct raft_config *raft_sim_config(struct raft_sim *sim, uint32_t id)
{
    return &sim->nodes[id].config;
}

void raft_sim_start(struct raft_sim *sim, uint32_t id)
{
    struct raft_update update;
    struct arena arena;
    struct raft_sim_node *node = &sim->nodes[id];
    node->config.seed = prng_next(&sim->prng);
    arena_init(&arena, NULL, 0);
    raft_create(&arena, &node->config);
    const size_t bytes = (arena.used + 63) / 64 * 64;
    free(node->memory);
    node->memory = aligned_alloc(64, bytes);
    memset(node->memory, 0, bytes);
    arena_init(&arena, node->memory, bytes);
    node->raft = raft_create(&arena, &node->config);
    promise(sim, id, arena.used <= bytes, "the arena was counted wrong");
    node->applied = node->applied_hash = 0;
    node->checked_term = 0;
    disk_restore(sim, id);
    raft_start(node->raft, sim->now_ns, &update);
    carry_out(sim, id, &update);
}

void raft_sim_start_all(struct raft_sim *sim, uint32_t count)
{
    for (uint32_t id = 1; id <= count; id++)
        raft_sim_start(sim, id);
}

void raft_sim_crash(struct raft_sim *sim, uint32_t id)
{
    struct raft_sim_node *node = &sim->nodes[id];
    disk_crash(sim, id);
    node->raft = NULL;
    node->paused_until_ns = 0;
}

void raft_sim_free(struct raft_sim *sim)
{
    while (sim->packets != NULL) {
        struct raft_sim_packet *packet = sim->packets;
        sim->packets = packet->next;
        free(packet);
    }
    for (uint32_t id = 1; id < RAFT_SIM_NODES; id++) {
        disk_free(sim, id);
        free(sim->nodes[id].memory);
    }
    free(sim);
}

void raft_sim_cut(struct raft_sim *sim, uint32_t one, uint32_t other, bool cut)
{
    sim->cut[one][other] = sim->cut[other][one] = cut;
}

void raft_sim_isolate(struct raft_sim *sim, uint32_t id, bool cut)
{
    for (uint32_t other = 1; other < RAFT_SIM_NODES; other++)
        if (other != id)
            raft_sim_cut(sim, id, other, cut);
}

void raft_sim_heal(struct raft_sim *sim)
{
    memset(sim->cut, 0, sizeof sim->cut);
}
