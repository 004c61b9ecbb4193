/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The states in which a fault can find a cluster, each as what an operator or a node does.
 */
#include <err.h>
#include <string.h>

#include "bench/pauses/trial.h"
#include "engine/cluster/state.h"
#include "engine/wire/level.h"
#include "tests/harness/world_inside.h"

#define STOP_NS (2500 * MS) /* for each of the two phases of an orderly stop */

/* ---- what the states wait for ---- */

static bool is_whole(struct trial *trial)
{
    return world_whole(trial->world);
}

static bool has_left(struct trial *trial)
{
    struct node *node = world_node(trial->world, trial->subject);
    return node == NULL || node_left(node) != SHARED_STAYS;
}

static bool has_drained(struct trial *trial)
{
    struct node *node = world_node(trial->world, trial->subject);
    return node == NULL || node_drained(node);
}

static bool has_no_replicas(struct trial *trial)
{
    const struct state *state = world_newest(trial->world);
    return state_replicas_of(state, state_slot(state, trial->subject)) == 0;
}

static bool leads(struct trial *trial)
{
    return world_leader(trial->world) == trial->subject;
}

static bool has_split(struct trial *trial)
{
    return world_newest(trial->world)->division.goal == 0;
}

static bool is_answered(struct trial *trial)
{
    return load_admin_has_ended(trial->admin, &(enum torc_status){0});
}

/* Repeats the command until it succeeds. After a fault, the trial may end before that. */
static void ask(struct trial *trial, struct wire_admin command)
{
    enum torc_status status = TORC_STATUS_TIMED_OUT;
    for (unsigned tries = 0; tries < 100; tries++) {
        load_admin_begin(trial->admin, &command);
        trial_await(trial, is_answered);
        if (load_admin_has_ended(trial->admin, &status) && status == TORC_STATUS_OK)
            return;
        trial_wait(trial, 50 * MS + 10 * trial->trip_ns);
    }
    errx(1, "the state %s: its command is refused with status %d", trial->state->name, (int)status);
}

/* ---- the states ---- */

static void rest(struct trial *trial)
{
    trial_aim_also(trial, world_now_ns(trial->world) + 2 * MS + 2 * trial->trip_ns);
}

static void crash(struct trial *trial)
{
    world_kill(trial->world, trial->subject);
    trial_wait(trial, 2 * trial->config.lease_ns + 50 * trial->trip_ns);
}

static void start(struct trial *trial)
{
    world_start(trial->world, trial->subject);
    trial_await(trial, is_whole);
}

/* The fault may kill the node at any step. */
static void restart(struct trial *trial)
{
    struct world *world = trial->world;
    if (world_node(world, trial->subject) != NULL)
        node_leave(world_node(world, trial->subject));
    (void)trial_within(trial, has_left, STOP_NS);
    trial_wait(trial, 100 * MS);
    if (world_node(world, trial->subject) != NULL)
        node_drain(world_node(world, trial->subject));
    (void)trial_within(trial, has_drained, STOP_NS);
    if (world_node(world, trial->subject) != NULL)
        world_stop(world, trial->subject);
    trial_wait(trial, 100 * MS);
    world_release(world, trial->subject, LEVEL_MAX);
    start(trial);
}

static void choose_leader(struct trial *trial)
{
    trial->subject = world_leader(trial->world);
}

static void upgrade(struct trial *trial)
{
    for (unsigned id = 1; id <= trial->config.nodes; id++) {
        trial->subject = id;
        restart(trial);
        trial_wait(trial, 50 * MS + 20 * trial->trip_ns);
        if (trial->victim != 0) /* an operator does not go on while a node is sick */
            return;
    }
    ask(trial, (struct wire_admin){.verb = WIRE_VERB_UPGRADE});
}

static void transfer(struct trial *trial)
{
    rest(trial);
    ask(trial, (struct wire_admin){.verb = WIRE_VERB_TRANSFER, .id = trial->subject});
    trial_await(trial, leads);
}

static void add(struct trial *trial)
{
    const unsigned id = trial->subject = trial->config.nodes;
    ask(trial, (struct wire_admin){.verb = WIRE_VERB_ADD,
                   .id = id,
                   .ip = world_address(id, 0).ip,
                   .port = WORLD_PORT,
                   .workers = (uint16_t)trial->config.workers,
                   .name = {'n', (char)('0' + id)}});
}

static void join(struct trial *trial)
{
    add(trial);
    trial_await(trial, is_whole);
}

/* The low bandwidth stands for partitions that take seconds to copy. */
static void begin_long_join(struct trial *trial)
{
    const struct wire_transfer_limits limits = {
        .fields = WIRE_TRANSFERS_BANDWIDTH, .bandwidth = 65536};
    struct wire_admin command = {.verb = WIRE_VERB_TRANSFER_LIMITS};
    memcpy(command.bucket, &limits, sizeof limits);
    ask(trial, command);
    add(trial);
    trial_wait(trial, 1500 * MS);
}

static void drain(struct trial *trial)
{
    ask(trial, (struct wire_admin){.verb = WIRE_VERB_DRAIN, .id = trial->subject, .first = 1});
    trial_await(trial, has_no_replicas);
}

static void undrain(struct trial *trial)
{
    ask(trial, (struct wire_admin){.verb = WIRE_VERB_DRAIN, .id = trial->subject});
    trial_await(trial, is_whole);
}

static void split(struct trial *trial)
{
    ask(trial, (struct wire_admin){.verb = WIRE_VERB_DIVIDE,
                   .first = WIRE_DIVIDE_WIDEST,
                   .last = trial->config.partitions + 4});
    trial_await(trial, has_split);
}

/* The subject stands still for a moment, and another node fails 60 ms after that. */
static void hiccup(struct trial *trial)
{
    const uint64_t stall_ns = 30 * MS + 10 * trial->trip_ns;
    world_pause(trial->world, trial->subject, stall_ns);
    trial_wait(trial, stall_ns + 60 * MS);
    const uint64_t fault_ns = world_now_ns(trial->world);
    trial_await(trial, is_whole);
    trial_wait(trial, 50 * MS + 20 * trial->trip_ns);
    trial_aim_only(trial, fault_ns);
}

const struct cluster_state cluster_states[] = {
    {"rest", AT_REST, NULL, rest},
    {"bucket", AT_REST | HAS_BUCKET, NULL, rest},
    {"racks", AT_REST | HAS_RACKS, NULL, rest},
    {"restart", HITS_SUBJECT, NULL, restart},
    {"restart-leader", HITS_SUBJECT, choose_leader, restart},
    {"transfer", 0, NULL, transfer},
    {"join", GROWS, NULL, join},
    {"copy", GROWS, begin_long_join, rest},
    {"drain", NEEDS_SPARE, NULL, drain},
    {"rebalance", NEEDS_SPARE, drain, undrain},
    {"split", SPLITS, NULL, split},
    {"return", HITS_SUBJECT, crash, start},
    {"upgrade", HITS_SUBJECT | UPGRADES, NULL, upgrade},
    {"lagging", HITS_OTHERS | HAS_HICCUP, NULL, hiccup},
    {"repair", HITS_OTHERS | IS_SECOND_FAULT, crash, start},
    {0},
};
