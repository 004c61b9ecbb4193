/* SPDX-License-Identifier: BSD-3-Clause */
#include "tests/sim/workloads/crowds.h"

#include "engine/base/prng.h"

#define MS 1000000ull

/* The other client numbers are those of scans, operators and attackers. */
#define CROWD_CLIENTS 9u

static void draw_crowd(struct prng *prng, struct plan *plan)
{
    struct world_config *world = &plan->world;
    world->class.sessions = (uint16_t)(1 + prng_below(prng, 3));
    world->sessions = (uint16_t)(32u << prng_below(prng, 4));
    world->sessions_differ = true;
    plan->clients = CROWD_CLIENTS;
    /* Each client that crashes leaves its sessions behind. */
    if (prng_below(prng, 2) == 0)
        plan->crash_every_ns = (5 + prng_below(prng, 100)) * MS;
}

static void draw_skew(struct prng *prng, struct plan *plan)
{
    struct world_config *world = &plan->world;
    plan->keys += 20 + prng_below(prng, 150);
    plan->tags = 1 + prng_below(prng, 3);
    plan->tagged = 30 + prng_below(prng, 65);
    plan->value_bytes += prng_below(prng, 800);
    world->class.kv_blocks = 16u << prng_below(prng, 4);
    world->memory = 1u << prng_below(prng, 5);
}

void crowds_draw(struct plan *plan, const struct plan_options *options, enum crowds_world kind)
{
    struct prng prng = {plan->seed ^ 0xc20d5ull}, skew = {plan->seed ^ 0x5ce3ull};
    if (options->crowds || (prng_below(&prng, 4) == 0 && plan->kind == PLAN_VARIED))
        draw_crowd(&prng, plan);
    if ((options->skew || prng_below(&skew, 4) == 0) && kind == CROWDS_LIVE && plan->large == 0)
        draw_skew(&skew, plan);
}

void crowds_draw_full(struct plan *plan, const struct plan_options *options)
{
    struct prng prng = {plan->seed ^ 0xf0115ull};
    struct world_config *world = &plan->world;
    if (options->full) {
        plan->transactions = options->transactions;
        plan->tables = options->tables;
        plan->watches = options->watches;
        plan->logs = options->logs;
    }
    const bool has_other_data = plan->large != 0 || plan->transactions || plan->tables ||
                                plan->watches || plan->logs || options->restores;
    if ((prng_below(&prng, 6) != 0 && !options->full) || has_other_data)
        return;
    plan->keys = 40 + prng_below(&prng, 60);
    plan->value_bytes = 1200; /* four blocks per key, with those that are absent */
    plan->hot_share = plan->reads = 20;
    if (world->heartbeat_ns == 0 && plan->calls_per_s < 500)
        plan->calls_per_s = 500;
    const uint32_t data = 4 * plan->keys * world->replicas / (world->nodes * world->workers);
    const uint32_t store = data * 100 / (50 + prng_below(&prng, 50));
    world->class.kv_blocks = store / (plan_places(world) + 1) + 1;
    world->memory = 1;
    world->has_memory_kv = false;
    world->unequal = false;
}
