/* SPDX-License-Identifier: BSD-3-Clause
 *
 * bench-control: the control traffic of a large cluster, counted, and the leader's processor time.
 * The nodes come up with one snapshot of a cluster that is whole, elect a leader, and then: nothing
 * happens; a member dies; a member that was down returns; an operator drains a tenth by one plan.
 * With --outage, half of the members die together instead, so that some chains wait for them.
 */
#include "bench/control/control.h"

#include <getopt.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "engine/control/admin/admin.h"
#include "engine/control/report/report.h"

/* ---- what is told ---- */

static uint32_t leader_of(const struct cluster *cluster)
{
    for (uint32_t i = 0; i < CONFIGURED; i++)
        if (cluster->node[i].alive && cluster->node[i].control->membership->leader.leading &&
            raft_may_lead(cluster->node[i].control->membership->consensus.raft))
            return i;
    return UINT32_MAX;
}

/* Has everybody who runs a lease? */
static bool is_leased(const struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->nodes; i++)
        if (cluster->node[i].alive && cluster->node[i].shared.lease.until_ns <= cluster->now_ns)
            return false;
    return true;
}

static const struct state *state_of(const struct cluster *cluster)
{
    static const struct state none;
    uint32_t leader = leader_of(cluster);
    return leader != UINT32_MAX ? &cluster->node[leader].control->membership->state : &none;
}

/* Every chain has all its members. Heads and tails may still be evened out. */
static bool is_whole(const struct cluster *cluster)
{
    const struct state *state = state_of(cluster);
    for (uint32_t p = 0; p < cluster->partitions; p++)
        if (!state->claimed || state->chain[p].length < 3)
            return false;
    return true;
}

static void forget(struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->nodes; i++) {
        cluster->node[i].sent = cluster->node[i].received = (struct traffic){0};
        cluster->node[i].cpu_ns = cluster->node[i].longest_ns = 0;
    }
    cluster->full = 0;
}

static void tell(const struct cluster *cluster, const char *what, uint64_t since_ns)
{
    const double seconds = (double)(cluster->now_ns - since_ns) / 1e9;
    const uint32_t leader = leader_of(cluster);
    const struct node *lead = &cluster->node[leader < cluster->nodes ? leader : 0];
    struct traffic all = {0};
    for (uint32_t i = 0; i < cluster->nodes; i++) {
        all.packets += cluster->node[i].sent.packets;
        all.bytes += cluster->node[i].sent.bytes;
    }
    const double others = (double)(all.packets - lead->sent.packets) / (cluster->nodes - 1);
    printf("%-22s %8.3f %12.0f %9.2f %12.0f %9.2f %12.0f %9.2f %10.1f %7" PRIu64 " %9.1f %9.1f\n",
        what, seconds, (double)all.packets / seconds, (double)all.bytes / seconds / 1e6,
        (double)lead->sent.packets / seconds, (double)lead->sent.bytes / seconds / 1e6,
        (double)lead->received.packets / seconds, (double)lead->received.bytes / seconds / 1e6,
        others / seconds, cluster->full, (double)lead->cpu_ns / 1e6,
        (double)lead->longest_ns / 1e6);
    (void)fflush(stdout);
}

static void run_until(
    struct cluster *cluster, const char *what, bool (*done)(const struct cluster *))
{
    const uint64_t since_ns = cluster->now_ns;
    forget(cluster);
    do
        tick(cluster);
    while (!done(cluster) && cluster->now_ns - since_ns < 60000 * MS);
    tell(cluster, what, since_ns);
    if (!done(cluster))
        die("that was not done in a simulated minute");
}

static void run_for(struct cluster *cluster, const char *what, uint64_t ns)
{
    const uint64_t since_ns = cluster->now_ns;
    forget(cluster);
    while (cluster->now_ns - since_ns < ns)
        tick(cluster);
    tell(cluster, what, since_ns);
}

/* The member that dies and returns. */
static uint16_t victim_of(const struct cluster *cluster)
{
    return (uint16_t)(cluster->nodes / 2);
}

static bool is_down(const struct cluster *cluster)
{
    const struct state *state = state_of(cluster);
    return state->claimed && state->member[victim_of(cluster)].state == STATE_DOWN;
}

/* It holds its share again. */
static bool is_back(const struct cluster *cluster)
{
    const struct state *state = state_of(cluster);
    uint32_t share = cluster->partitions * 3 / cluster->nodes;
    return state->claimed && state_replicas_of(state, victim_of(cluster)) >= share &&
           is_whole(cluster);
}

/* ---- an operator ---- */

static struct membership *leader_now(const struct cluster *cluster)
{
    const uint32_t leader = leader_of(cluster);
    if (leader == UINT32_MAX)
        die("there is no leader");
    return cluster->node[leader].control->membership;
}

static void time_text(
    const struct cluster *cluster, const char *what, void (*write)(struct membership *m))
{
    const uint64_t begun_ns = cpu_ns();
    write(leader_now(cluster));
    printf("%-22s takes the leader %.1f ms\n", what, (double)(cpu_ns() - begun_ns) / 1e6);
}

/* Stages that every tenth member is drained, and commits the plan. */
static void drain_tenth(struct cluster *cluster)
{
    for (uint32_t id = cluster->nodes; id > CONFIGURED; id -= id < 10 ? id : 10) {
        const struct command_member drain = command_member(COMMAND_PLAN, id, COMMAND_STAGE_DRAIN);
        while (!consensus_propose(leader_now(cluster), &drain))
            tick(cluster);
    }
    while (leader_now(cluster)->consensus.inflight != 0)
        tick(cluster);
    while (!staged_update(leader_now(cluster)))
        tick(cluster);
    time_text(cluster, "torc cluster plan", staged_write);
    if (staged_commit(leader_now(cluster), leader_now(cluster)->staged.number, false) !=
        STAGED_PROPOSED)
        die("the plan is refused");
    run_for(cluster, "a tenth is drained", 5 * cluster->heartbeat_ns);
    time_text(cluster, "torc transfers", transfers_text_write);
    time_text(cluster, "torc status", status_write);
}

static bool are_the_dead_down(const struct cluster *cluster)
{
    const struct state *state = state_of(cluster);
    for (uint16_t slot = 0; slot < state->slots; slot++)
        if (state->member[slot].state == STATE_UP && !cluster->node[slot].alive)
            return false;
    return state->claimed;
}

static void lose_half(struct cluster *cluster)
{
    for (uint32_t i = CONFIGURED; i < cluster->nodes; i += 2)
        cluster->node[i].alive = false;
    run_until(cluster, "half of them die", are_the_dead_down);
    run_for(cluster, "the rest repair", 20 * cluster->heartbeat_ns);
    run_for(cluster, "some chains wait", 20 * cluster->heartbeat_ns);
}

static uint64_t argument(const char *text, uint64_t min, uint64_t max)
{
    char *end = NULL;
    const uint64_t value = strtoull(text, &end, 10);
    if (*text == 0 || *end != 0 || value < min || value > max)
        die("--nodes 6 to 1000, --partitions 16 to 65536, --heartbeat in ms, 1 to 1000");
    return value;
}

static void options(struct cluster *cluster, int argc, char **argv)
{
    static const struct option known[] = {{"nodes", required_argument, NULL, 'n'},
        {"partitions", required_argument, NULL, 'p'}, {"heartbeat", required_argument, NULL, 'h'},
        {"outage", no_argument, NULL, 'o'}, {NULL, 0, NULL, 0}};
    int option;
    while ((option = getopt_long(argc, argv, "", known, NULL)) != -1) {
        if (option == 'n')
            cluster->nodes = (uint32_t)argument(optarg, CONFIGURED + 1, 1000);
        else if (option == 'p')
            cluster->partitions = (uint32_t)argument(optarg, 16, TORC_PARTITIONS_MAX);
        else if (option == 'h')
            cluster->heartbeat_ns = argument(optarg, 1, 1000) * MS;
        else if (option == 'o')
            cluster->has_outage = true;
        else
            exit(2);
    }
}

int main(int argc, char **argv)
{
    struct cluster cluster = {
        .nodes = 1000, .partitions = 4096, .heartbeat_ns = 10 * MS, .now_ns = 1000000 * MS};
    options(&cluster, argc, argv);
    cluster.node = memory_of(sizeof *cluster.node * cluster.nodes);
    cluster.changing = memory_of(sizeof *cluster.changing * cluster.partitions);
    image_make(&cluster);
    for (uint32_t i = 0; i < cluster.nodes; i++)
        node_start(&cluster, i, incarnation_of(i));
    printf("%u nodes, %u partitions of 3 replicas, heartbeat %" PRIu64 " ms; a second of virtual "
           "time:\n%-22s %8s %12s %9s %12s %9s %12s %9s %10s %7s %9s %9s\n",
        cluster.nodes, cluster.partitions, cluster.heartbeat_ns / MS, "", "took s", "packets", "MB",
        "leader sent", "MB", "received", "MB", "others", "lost", "leader ms", "longest");
    run_until(&cluster, "elects, leases", is_leased);
    run_for(&cluster, "sets the quota", 15 * cluster.heartbeat_ns);
    run_for(&cluster, "at rest", 20 * cluster.heartbeat_ns);
    if (cluster.has_outage) {
        lose_half(&cluster);
        return 0;
    }
    cluster.node[victim_of(&cluster)].alive = false;
    run_until(&cluster, "a member dies", is_down);
    run_until(&cluster, "its replicas move", is_whole);
    node_start(&cluster, victim_of(&cluster), incarnation_of(cluster.nodes));
    run_until(&cluster, "it returns, and joins", is_back);
    drain_tenth(&cluster);
    return 0;
}
