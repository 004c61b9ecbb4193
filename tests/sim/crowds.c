/* SPDX-License-Identifier: BSD-3-Clause */
#include "tests/sim/crowds.h"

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
    if (options->crowds || prng_below(&prng, 4) == 0)
        draw_crowd(&prng, plan);
    if ((options->skew || prng_below(&skew, 4) == 0) && kind == CROWDS_LIVE && plan->large == 0)
        draw_skew(&skew, plan);
}
