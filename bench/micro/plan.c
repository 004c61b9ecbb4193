/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The claim of a large cluster: 65,536 partitions on 1,000 nodes, one call of plan_target. Each
 * is named for what happened since all was even.
 */
#include <string.h>

#include "bench/micro/micro.h"
#include "engine/placement/plan.h"

#define PLAN_PARTITIONS 65536u
#define PLAN_MEMBERS    1000u

enum plan_event {
    PLAN_NO_CHAINS,
    PLAN_ONE_ADDED,
    PLAN_ONE_LOST,
    PLAN_ONE_DRAINS,
    PLAN_50_LOST,
    PLAN_50_ADDED,
};

static struct plan_member member[PLAN_MEMBERS];

/* The members from `first` on, every `step`th, are in that state. */
static void plan_set(uint16_t first, uint16_t step, enum plan_state state)
{
    for (uint16_t i = first; i < PLAN_MEMBERS; i += step)
        member[i].state = (uint8_t)state;
}

static void plan_before(enum plan_event event)
{
    for (uint16_t i = 0; i < PLAN_MEMBERS; i++)
        member[i] = (struct plan_member){.state = PLAN_USABLE, .capacity = UINT32_MAX};
    if (event == PLAN_ONE_ADDED)
        plan_set(PLAN_MEMBERS - 1, PLAN_MEMBERS, PLAN_GONE);
    if (event == PLAN_50_ADDED)
        plan_set(0, 20, PLAN_GONE);
}

static void plan_happens(enum plan_event event)
{
    if (event == PLAN_ONE_ADDED || event == PLAN_50_ADDED)
        plan_set(0, 1, PLAN_USABLE);
    if (event == PLAN_ONE_LOST)
        plan_set(500, PLAN_MEMBERS, PLAN_GONE);
    if (event == PLAN_ONE_DRAINS)
        plan_set(500, PLAN_MEMBERS, PLAN_DRAINING);
    if (event == PLAN_50_LOST)
        plan_set(0, 20, PLAN_GONE);
}

/* Memory for all runs: it is never given back. */
static struct plan_chain *chain, *target;
static void *scratch;

static void plan_memory(void)
{
    if (scratch != NULL)
        return;
    chain = bench_memory(sizeof *chain * PLAN_PARTITIONS);
    target = bench_memory(sizeof *target * PLAN_PARTITIONS);
    scratch = bench_memory(plan_scratch_bytes(PLAN_PARTITIONS, PLAN_MEMBERS));
}

static void micro_plan(struct gbench *bench, int64_t replicas, enum plan_event event)
{
    plan_memory();
    struct plan_report report = {0};
    struct plan_input in = {.partitions = PLAN_PARTITIONS,
        .members = PLAN_MEMBERS,
        .replicas = (uint8_t)replicas,
        .claim = TORC_CLAIM_SPREAD,
        .member = member,
        .chain = chain};
    for (uint32_t i = 0; i < PLAN_PARTITIONS; i++)
        chain[i] = (struct plan_chain){.joiner = RING_NO_MEMBER};
    plan_before(event);
    if (event != PLAN_NO_CHAINS) {
        plan_target(&in, scratch, target, &report);
        memcpy(chain, target, sizeof *chain * PLAN_PARTITIONS);
    }
    plan_happens(event);
    while (gbench_next(bench, 1))
        plan_target(&in, scratch, target, &report);
    gbench_keep(report.joins);
}

static void micro_plan_no_chains(struct gbench *bench, int64_t replicas)
{
    micro_plan(bench, replicas, PLAN_NO_CHAINS);
}

static void micro_plan_one_added(struct gbench *bench, int64_t replicas)
{
    micro_plan(bench, replicas, PLAN_ONE_ADDED);
}

static void micro_plan_one_lost(struct gbench *bench, int64_t replicas)
{
    micro_plan(bench, replicas, PLAN_ONE_LOST);
}

static void micro_plan_one_drains(struct gbench *bench, int64_t replicas)
{
    micro_plan(bench, replicas, PLAN_ONE_DRAINS);
}

static void micro_plan_50_lost(struct gbench *bench, int64_t replicas)
{
    micro_plan(bench, replicas, PLAN_50_LOST);
}

static void micro_plan_50_added(struct gbench *bench, int64_t replicas)
{
    micro_plan(bench, replicas, PLAN_50_ADDED);
}

void micro_plan_register(void)
{
    static const int64_t replicas[] = {3, 8};
    gbench_register("plan/no_chains", micro_plan_no_chains, "replicas", replicas, 2);
    gbench_register("plan/one_added", micro_plan_one_added, "replicas", replicas, 2);
    gbench_register("plan/one_lost", micro_plan_one_lost, "replicas", replicas, 2);
    gbench_register("plan/one_drains", micro_plan_one_drains, "replicas", replicas, 2);
    gbench_register("plan/50_lost", micro_plan_50_lost, "replicas", replicas, 2);
    gbench_register("plan/50_added", micro_plan_50_added, "replicas", replicas, 2);
}
