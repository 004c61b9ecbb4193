/* SPDX-License-Identifier: BSD-3-Clause */
#include "bench/control/control.h"

#include <isa-l/crc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

void die(const char *what)
{
    (void)fprintf(stderr, "bench-control: %s\n", what);
    exit(1);
}

void *memory_of(size_t bytes)
{
    void *memory = calloc(1, bytes + 64);
    if (memory == NULL)
        die("not enough memory: use fewer --nodes or --partitions");
    return (uint8_t *)memory + (64 - (uintptr_t)memory % 64) % 64;
}

uint64_t cpu_ns(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return (uint64_t)now.tv_sec * 1000 * MS + (uint64_t)now.tv_nsec;
}

/* ---- the state that all begin with ---- */

uint64_t incarnation_of(uint32_t index)
{
    return 1000000 + index;
}

static uint64_t disk_of(uint32_t index)
{
    return index + 1;
}

static void name_of(uint32_t index, char name[COMMAND_NAME])
{
    memset(name, 0, COMMAND_NAME);
    (void)snprintf(name, COMMAND_NAME, "n%u", index + 1);
}

static void apply(struct state *state, const void *command, uint16_t bytes)
{
    struct state_result result;
    state_apply(state, command, bytes, &result);
    if (result.status != TORC_STATUS_OK)
        die(result.text);
}

static void state_form(struct state *state, const struct cluster *cluster)
{
    uint8_t command[COMMAND_BYTES];
    uint16_t bytes = command_start(command, COMMAND_FORM, 0);
    struct command_form *form = (struct command_form *)command;
    form->cluster = NAMED;
    form->config_hash = CONFIG_HASH;
    form->partitions = cluster->partitions;
    form->replicas = 3;
    form->members_max = TORC_NODES_MAX;
    form->on_loss = COMMAND_LOSS_WAIT;
    form->min_members = 1;
    form->hash = TORC_HASH_XXH3;
    form->claim = TORC_CLAIM_SPREAD;
    form->kv_blocks = 1000;
    form->session_idle_ms = 60000;
    form->session_window = 64;
    form->sessions = 16;
    form->window = 256;
    apply(state, command, bytes);
}

static void state_member_up(struct state *state, const struct cluster *cluster, uint32_t index)
{
    uint8_t command[COMMAND_BYTES];
    uint16_t bytes = command_start(command, COMMAND_ADD, 0);
    struct command_add *add = (struct command_add *)command;
    add->id = index + 1;
    add->capacity = UINT32_MAX;
    add->ip = FIRST_IP + index;
    add->port = 7000;
    add->workers = 1;
    name_of(index, add->name);
    apply(state, command, bytes);
    bytes = command_start(command, COMMAND_UP, 0);
    struct command_up *up = (struct command_up *)command;
    up->id = index + 1;
    up->workers = 1;
    up->lease = (uint16_t)(10 * cluster->heartbeat_ns / MS);
    up->incarnation = incarnation_of(index);
    up->disk = disk_of(index);
    apply(state, command, bytes);
}

/* As engine/raft/snapshot.c lays it out: head, who learns and who votes, the state. */
static void image_write(struct cluster *cluster, const struct state *state)
{
    struct __attribute__((packed)) {
        uint32_t magic, members;
        uint64_t state_bytes;
    } head = {0x4d495254u, cluster->nodes, state_image_bytes(state)};
    uint64_t bytes = sizeof head + 8u * (uint64_t)cluster->nodes + head.state_bytes;
    uint8_t *at = cluster->image = memory_of(bytes);
    memcpy(at, &head, sizeof head);
    at += sizeof head;
    for (uint32_t i = 0; i < cluster->nodes; i++, at += 8) {
        uint32_t id = state_raft_id(disk_of(i));
        memcpy(at, &id, sizeof id);
        at[4] = i < CONFIGURED ? RAFT_VOTER : RAFT_LEARNER;
    }
    state_image_write(state, at);
    cluster->about = (struct raft_image){.index = 10,
        .term = 1,
        .bytes = bytes,
        .crc = crc32_iscsi(cluster->image, (int)bytes, 0xffffffffu)};
}

/* The first chains of some shapes are not yet in the order that the plan wants. */
static void state_settle(struct state *state)
{
    struct plan_member *member = memory_of(sizeof *member * state->slots);
    struct plan_chain *chain = memory_of(sizeof *chain * 2 * state->places),
                      *target = chain + state->places;
    const struct plan_input in = {.partitions = state->places,
        .members = state->slots,
        .replicas = 3,
        .claim = TORC_CLAIM_SPREAD,
        .member = member,
        .chain = chain};
    struct plan_report report;
    for (uint16_t i = 0; i < state->slots; i++)
        member[i] = (struct plan_member){.state = PLAN_USABLE, .capacity = UINT32_MAX};
    for (uint32_t p = 0; p < state->places; p++) {
        chain[p] = (struct plan_chain){.length = in.replicas, .joiner = RING_NO_MEMBER};
        for (unsigned i = 0; i < in.replicas; i++)
            chain[p].member[i] = state_replicas(state, p)[i].member;
    }
    plan_target(&in, memory_of(plan_scratch_bytes(in.partitions, in.members)), target, &report);
    for (uint32_t p = 0; p < state->places; p++)
        for (unsigned i = 0; i < in.replicas; i++)
            state_replicas(state, p)[i].member = target[p].member[i];
    printf("the first chains need %u joins and %u rotations, which count as done\n", report.joins,
        report.rotations);
}

void image_make(struct cluster *cluster)
{
    struct state state;
    struct arena arena;
    uint8_t claim[COMMAND_BYTES];
    arena_init(&arena, NULL, 0);
    state_create(&state, &arena, cluster->partitions, 3, TORC_NODES_MAX);
    arena_init(&arena, memory_of(arena.used), arena.used);
    state_create(&state, &arena, cluster->partitions, 3, TORC_NODES_MAX);
    state_form(&state, cluster);
    for (uint32_t i = 0; i < cluster->nodes; i++)
        state_member_up(&state, cluster, i);
    apply(&state, claim, command_start(claim, COMMAND_CLAIM, COMMAND_CLAIM_SPREADS + LEVEL_MAX));
    state_settle(&state);
    image_write(cluster, &state);
}

/* ---- nodes ---- */

static int restore(void *context, struct raft *raft)
{
    const struct cluster *cluster = ((struct node *)context)->cluster;
    if (raft_restore_snapshot(raft, &cluster->about, cluster->image) != 0 ||
        raft_restore_state(raft, 1, 0) != 0)
        die("the snapshot is not taken");
    return 1;
}

static void persist(void *context, struct raft *raft, const struct raft_persist *what)
{
    (void)raft;
    ((struct node *)context)->token = what->token;
}

static uint64_t persisted(void *context, bool *lost)
{
    (void)lost;
    return ((struct node *)context)->token;
}

static struct ring_spec node_spec(const struct cluster *cluster, struct node *node, uint32_t index)
{
    uint16_t members = index < CONFIGURED ? CONFIGURED : CONFIGURED + 1;
    for (uint32_t i = 0; i < members; i++) {
        uint32_t of = i < CONFIGURED ? i : index;
        node->member[i] = (struct ring_member){
            .id = of + 1, .workers = 1, .address = {.ip = FIRST_IP + of, .port = 7000}};
        name_of(of, node->member[i].name);
    }
    return (struct ring_spec){.cluster = NAMED,
        .epoch = 1,
        .partitions = cluster->partitions,
        .replicas = 3,
        .members = members,
        .hash = TORC_HASH_XXH3,
        .claim = TORC_CLAIM_SPREAD,
        .class = {.session_window = 64,
            .sessions = 16,
            .window = 256,
            .kv_blocks = 1000,
            .session_idle_ms = 60000,
            .min_members = 1},
        .member = node->member};
}

static struct control *node_take(struct cluster *cluster, uint32_t index,
    const struct ring_spec *spec, const struct ring *plan, struct arena *arena)
{
    struct node *node = &cluster->node[index];
    struct membership_config live = {.disk = disk_of(index),
        .members_max = TORC_NODES_MAX,
        .voters = CONFIGURED,
        .slots = REPORTS,
        .kv_blocks = 1u << 23,
        .sessions = spec->class.sessions,
        .heartbeat_ns = cluster->heartbeat_ns,
        .lease_ns = 10 * cluster->heartbeat_ns,
        .store = &node->store};
    struct control_config config = {.plan = plan,
        .spec = *spec,
        .self = index + 1,
        .incarnation = node->incarnation,
        .config_hash = CONFIG_HASH,
        .packet_bytes = WIRE_PACKET_BYTES,
        .present_interval_ns = 100 * MS,
        .membership = &live};
    const uint32_t mailbox = index < CONFIGURED ? MAILBOX : MAILBOX / 16;
    struct shared_worker *side = ARENA_ARRAY(arena, struct shared_worker, 1);
    struct shared_report *report = ARENA_ARRAY(arena, struct shared_report, REPORTS);
    mailbox_init(side != NULL ? &node->shared.from_control : NULL, arena, mailbox);
    mailbox_init(side != NULL ? &side->to_control : NULL, arena, mailbox);
    if (side != NULL) {
        side->report = report;
        side->report_count = REPORTS;
        node->side = side;
    }
    return control_create(arena, &config, &node->shared);
}

void node_start(struct cluster *cluster, uint32_t index, uint64_t incarnation)
{
    struct node *node = &cluster->node[index];
    const char *why = "";
    struct arena arena;
    memset(node, 0, sizeof *node);
    node->cluster = cluster;
    node->incarnation = incarnation;
    node->store = (struct membership_store){
        .context = node, .restore = restore, .persist = persist, .persisted = persisted};
    const struct ring_spec spec = node_spec(cluster, node, index);
    const struct ring *plan = ring_build(&spec, memory_of(ring_bytes(&spec)), &why);
    if (plan == NULL)
        die(why);
    arena_init(&arena, NULL, 0);
    (void)node_take(cluster, index, &spec, plan, &arena);
    arena_init(&arena, memory_of(arena.used), arena.used);
    node->control = node_take(cluster, index, &spec, plan, &arena);
    node->shared.workers = 1;
    node->shared.worker = node->side;
    for (uint32_t i = 0; i < REPORTS; i++)
        node->side->report[i].place = SHARED_NO_PLACE;
    if (index >= CONFIGURED)
        node->control->membership->ring.published = UINT64_MAX;
    node->alive = true;
}

/* ---- what workers do ---- */

static void report(
    struct node *node, uint32_t *used, uint32_t partition, uint64_t caught_up, uint64_t gave_up)
{
    if (*used == REPORTS)
        return;
    node->side->report[(*used)++] = (struct shared_report){
        .place = partition, .name = partition, .caught_up = caught_up, .gave_up = gave_up};
    node->side->reports++;
}

/* Lists the chains that change, once for all nodes of an epoch. */
static void list_changing(struct cluster *cluster, const struct state *state)
{
    if (cluster->changing_epoch == state->epoch)
        return;
    cluster->changing_epoch = state->epoch;
    cluster->changing_count = 0;
    for (uint32_t p = 0; p < state->places; p++)
        if (state->chain[p].joined != 0 || state->chain[p].leaver != 0 || state_is_paused(state, p))
            cluster->changing[cluster->changing_count++] = p;
}

/* Adopts a new ring; as tail it says that the joiner caught up, as leaver that it gave up. */
static void work(struct cluster *cluster, struct node *node)
{
    const struct state *state = &node->control->membership->state;
    uint32_t used = 0;
    node->side->adopted = node->control->revision;
    if (state->epoch == node->epoch)
        return;
    node->epoch = state->epoch;
    list_changing(cluster, state);
    const uint16_t self = own_slot(node->control->membership);
    for (uint32_t i = 0; i < cluster->changing_count; i++) {
        const uint32_t p = cluster->changing[i];
        const struct state_chain *chain = &state->chain[p];
        const struct ring_replica *replica = state_replicas(state, p);
        if ((chain->joined != 0 && replica[chain->length - 1].member == self) ||
            (state_is_paused(state, p) && replica[0].member == self))
            report(node, &used, p, chain->epoch, 0);
        if (chain->leaver != 0 && replica[chain->leaver - 1].member == self)
            report(node, &used, p, 0, chain->epoch);
    }
    while (used < REPORTS && node->side->report[used].place != SHARED_NO_PLACE)
        node->side->report[used++].place = SHARED_NO_PLACE;
}

/* ---- network and time ---- */

static void count(struct traffic *traffic, uint32_t bytes)
{
    traffic->packets++;
    traffic->bytes += bytes + FRAME_BYTES;
}

static void deliver(struct cluster *cluster, uint32_t from)
{
    struct node *node = &cluster->node[from];
    const struct mailbox_packet *packet;
    const struct torc_addr own = {.ip = FIRST_IP + from, .port = 7000};
    while ((packet = mailbox_peek(&node->shared.from_control)) != NULL) {
        uint32_t to = packet->address.ip - FIRST_IP;
        count(&node->sent, packet->bytes);
        if (to < cluster->nodes && cluster->node[to].alive) {
            count(&cluster->node[to].received, packet->bytes);
            cluster->node[to].wake_ns = 0;
            cluster->full +=
                !mailbox_put(&cluster->node[to].side->to_control, packet->data, packet->bytes, own);
        }
        mailbox_pop(&node->shared.from_control, 1);
    }
}

void tick(struct cluster *cluster)
{
    cluster->now_ns += cluster->heartbeat_ns / 10;
    for (uint32_t i = 0; i < cluster->nodes; i++) {
        struct node *node = &cluster->node[i];
        for (uint32_t run = 0; run < RUNS_A_TICK && node->alive; run++) {
            if (node->wake_ns > cluster->now_ns)
                break;
            const uint64_t begun_ns = i < CONFIGURED ? cpu_ns() : 0;
            node->wake_ns = control_step(node->control, cluster->now_ns);
            const uint64_t took_ns = i < CONFIGURED ? cpu_ns() - begun_ns : 0;
            node->cpu_ns += took_ns;
            node->longest_ns = took_ns > node->longest_ns ? took_ns : node->longest_ns;
            work(cluster, node);
            deliver(cluster, i);
        }
    }
}
