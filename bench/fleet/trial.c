/* SPDX-License-Identifier: BSD-3-Clause
 *
 * One fault in the cluster of bench-fleet, and what it has cost. Under callgrind with
 * --instr-atstart=no, only the instructions from the fault on are counted.
 */
#include <stdio.h>
#include <sys/param.h>
#include <valgrind/callgrind.h>

#include "bench/fleet/fleet.h"
#include "engine/node/internal.h"

struct tally tally;

/* What the nodes themselves count. */
struct totals {
    uint64_t epoch, term, rings, control_drops, reads_confirmed, syncs;
};

static struct totals totals_now(void)
{
    struct totals totals = {0};
    for (uint32_t i = 0; i < options.nodes; i++) {
        const struct node *node = server_node(i);
        const struct membership *m = node->control->membership;
        totals.epoch = MAX(totals.epoch, m->state.epoch);
        totals.term = MAX(totals.term, raft_term(m->consensus.raft));
        totals.rings += node->control->counters.rings_published;
        for (uint32_t worker = 0; worker < options.workers; worker++) {
            const struct counters *counters = &node->shared.worker[worker].counters;
            totals.control_drops += counters->drop_control_full;
            totals.reads_confirmed += counters->reads_confirmed;
            totals.syncs += counters->disk_batches;
        }
    }
    return totals;
}

static uint32_t find_leader(void)
{
    for (uint32_t i = 0; i < options.nodes; i++)
        if (server_node(i)->control->membership->leader.leading)
            return i;
    lockstep_fail("the cluster has no leader");
}

static void hit(struct thread *thread, enum fault fault)
{
    thread->is_dead = fault == FAULT_IS_CRASH || fault == FAULT_IS_LEADER;
    thread->busy_ns = simulated_ns + options.stall_ms * MS;
    thread_schedule(thread, simulated_ns);
}

static void cause(enum fault fault)
{
    const uint32_t leader = find_leader();
    const uint32_t follower = (leader + 1 + prng_below(&prng, options.nodes - 1)) % options.nodes;
    const uint32_t victim = fault == FAULT_IS_LEADER ? leader : follower;
    if (fault == FAULT_IS_WORKER) {
        hit(server_worker(victim, options.workers - 1), fault);
    } else if (fault != FAULT_IS_NONE) {
        hit(server_control(victim), fault);
        for (uint32_t i = 0; i < options.workers; i++)
            hit(server_worker(victim, i), fault);
    }
}

static void print_count(const char *name, uint64_t count)
{
    printf("\"%s\": %lu, ", name, count);
}

static void print_ms(const char *name, uint64_t ns)
{
    printf("\"%s_ms\": %.2f, ", name, (double)ns / MS);
}

static void print_work(const char *name, const struct work *work)
{
    printf("\"%s\": {\"count\": %lu, \"mean_us\": %lu, \"longest_us\": %lu}, ", name, work->count,
        work->sum_ns / MAX(work->count, 1) / US, work->longest_ns / US);
}

void trial_run(enum fault fault)
{
    const struct totals before = totals_now();
    tally = (struct tally){.fault_ns = simulated_ns};
    CALLGRIND_START_INSTRUMENTATION;
    cause(fault);
    threads_run(options.run_ms * MS);
    clients_finish();
    const struct totals after = totals_now();

    printf("{");
    print_ms("slowest_put", tally.slowest_put_ns);
    print_ms("slowest_get", tally.slowest_get_ns);
    print_ms("first_ring", MAX(tally.first_ring_ns, tally.fault_ns) - tally.fault_ns);
    print_ms("last_ring", MAX(tally.last_ring_ns, tally.fault_ns) - tally.fault_ns);
    print_count("epochs", after.epoch - before.epoch);
    print_count("elections", after.term - before.term);
    print_count("rings_built", after.rings - before.rings);
    print_work("control_steps", &tally.control_steps);
    print_work("worker_rings", &tally.worker_rings);
    print_work("client_rings", &tally.client_rings);
    print_count("packets", tally.packets);
    print_count("ring_packets", tally.ring_packets);
    print_count("ring_bytes", tally.ring_bytes);
    print_count("control_drops", after.control_drops - before.control_drops);
    print_count("queue_drops", tally.queue_drops);
    print_count("syncs", after.syncs - before.syncs);
    print_count("calls", tally.calls);
    print_count("gets", tally.gets);
    print_count("gets_confirmed", after.reads_confirmed - before.reads_confirmed);
    printf("\"failed\": %lu}\n", tally.failed);
}
