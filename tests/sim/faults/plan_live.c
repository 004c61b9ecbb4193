/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Members crash, with their disk or without, and return; they pause;
 * the network parts; operators add, drain and remove. One in three is careful: at most one member
 * is down at once, and only while all chains are at full strength, so that nothing may be lost. In
 * the others anything may happen at any time, and what may be lost is what fate.h says.
 */
#include "engine/base/prng.h"
#include "tests/sim/faults/plan.h"

#define MS 1000000ull
#define S  1000000000ull

#define SLOWER 100u

static uint32_t draw(struct prng *prng, uint32_t from, uint32_t to)
{
    return from + prng_below(prng, to - from + 1);
}

static void draw_cluster(struct prng *prng, struct world_config *world, unsigned nodes)
{
    static const unsigned usual[] = {3, 3, 3, 4, 5, 5, 7};
    world->nodes = nodes > 0 ? nodes : usual[prng_below(prng, 7)];
    world->workers = draw(prng, 1, 2);
    world->partitions = draw(prng, 1, 24);
    world->replicas = draw(prng, 1, 3);
    world->claim = draw(prng, 1, 2);
    world->delay_ns = 1000 + prng_below(prng, 50000);
    world->class = (struct ring_class){.window = (uint16_t)(16u << prng_below(prng, 4)),
        .session_window = (uint16_t)(4u << prng_below(prng, 4)),
        .sessions = 40,
        .session_idle_ms = draw(prng, 2000, 20000),
        .kv_blocks = 1024u << prng_below(prng, 4)};
    if (prng_below(prng, 3) == 0)
        world->class.on_loss = RING_ON_LOSS_EMPTY;
    if (prng_below(prng, 4) == 0)
        world->class.min_members = (uint16_t)draw(prng, 1, world->replicas);
}

static void draw_clients(struct prng *prng, struct plan *plan)
{
    plan->clients = draw(prng, 1, 5);
    plan->keys = draw(prng, 1, 120);
    plan->hot_keys = 1;
    plan->hot_share = prng_below(prng, 2) * draw(prng, 0, 90);
    plan->calls_per_s = draw(prng, 50, 1000);
    plan->reads = draw(prng, 10, 70);
    plan->deletes = draw(prng, 0, 15);
    plan->cas = draw(prng, 0, 15);
    plan->value_bytes = draw(prng, 8, 600);
    plan->large_bytes = 2000;
    plan->deadline_ns = draw(prng, 500, 5000) * MS;
}

static void draw_network(struct prng *prng, struct world_config *world)
{
    if (prng_below(prng, 2) == 0)
        world->loss = draw(prng, 0, 100);
    if (prng_below(prng, 2) == 0)
        world->duplication = draw(prng, 0, 400);
    if (prng_below(prng, 3) == 0)
        world->corruption = draw(prng, 0, 40);
    if (prng_below(prng, 2) == 0)
        world->jitter_ns = prng_below(prng, 1000000);
    if (prng_below(prng, 3) == 0)
        world->straggle = draw(prng, 0, 60);
    world->straggle_ns = draw(prng, 5, 3000) * MS;
}

static void draw_weather(struct prng *prng, struct plan *plan)
{
    plan->restart_every_ns = draw(prng, 100, 1000) * MS;
    plan->down_for_ns = draw(prng, 1, 1500) * MS;
    plan->wipes = prng_below(prng, 2) * 40;
    if (prng_below(prng, 2) == 0)
        plan->cut_every_ns = draw(prng, 500, 10000) * MS;
    plan->cut_for_ns = draw(prng, 1, 1000) * MS;
    if (prng_below(prng, 2) == 0)
        plan->pause_every_ns = draw(prng, 500, 10000) * MS;
    plan->pause_for_ns = draw(prng, 1, 1u << draw(prng, 3, 13)) * MS;
    if (prng_below(prng, 3) == 0)
        plan->clock_every_ns = draw(prng, 500, 10000) * MS;
    plan->drift_ppm = 500;
    if (prng_below(prng, 4) == 0)
        plan->crash_every_ns = draw(prng, 1000, 10000) * MS;
}

/* Whatever can happen, often, and at the same time. */
static void draw_hostile(struct prng *prng, struct plan *plan)
{
    plan->restart_every_ns = draw(prng, 30, 600) * MS;
    plan->down_for_ns = draw(prng, 1, 1u << draw(prng, 2, 9)) * MS;
    plan->together = prng_below(prng, 2) * draw(prng, 0, 100);
    plan->power_cuts = 15;
    plan->sick = prng_below(prng, 3) == 0 ? draw(prng, 0, 40) : 0;
    if (prng_below(prng, 2) == 0)
        plan->operator_every_ns = draw(prng, 10, 400) * MS;
    if (prng_below(prng, 2) == 0)
        plan->pause_every_ns = draw(prng, 20, 600) * MS;
    plan->pause_for_ns = draw(prng, 1, 1u << draw(prng, 0, 10)) * MS;
    if (prng_below(prng, 2) == 0)
        plan->clock_every_ns = draw(prng, 20, 600) * MS;
    if (prng_below(prng, 2) == 0)
        plan->cut_every_ns = draw(prng, 20, 600) * MS;
    plan->cut_for_ns = draw(prng, 1, 1u << draw(prng, 0, 10)) * MS;
}

/*
 * Timers a hundred times as long, and everything that happens likewise: so a member can be gone for
 * two minutes while the others go on, at the price of a second.
 */
static void draw_slow(struct prng *prng, struct plan *plan)
{
    uint64_t *const times[] = {&plan->length_ns, &plan->restart_every_ns, &plan->down_for_ns,
        &plan->operator_every_ns, &plan->clock_every_ns, &plan->cut_every_ns, &plan->cut_for_ns};
    plan->pause_every_ns = draw(prng, 100, 600) * MS;
    for (unsigned i = 0; i < sizeof times / sizeof times[0]; i++)
        *times[i] *= SLOWER;
    plan->pause_every_ns *= SLOWER;
    plan->pause_for_ns = draw(prng, 1, 60) * S;
    plan->world.heartbeat_ns = SLOWER * MS;
    plan->world.lease_ns = 10 * SLOWER * MS;
    plan->calls_per_s = draw(prng, 5, 20);
    plan->deadline_ns *= 10;
}

/* Values that fit no packet. */
static void draw_large(struct prng *prng, struct plan *plan)
{
    plan->large = draw(prng, 10, 300);
    plan->large_bytes = draw(prng, 2000, 60000);
    plan->calls_per_s = draw(prng, 50, 200);
    plan->world.class.kv_blocks = 1u << 15;
}

/* A few keys that everybody wants, on a slow network: reads meet writes that are under way. */
static void draw_hot(struct prng *prng, struct plan *plan)
{
    plan->clients = draw(prng, 3, 5);
    plan->keys = draw(prng, 1, 4);
    plan->calls_per_s = draw(prng, 2000, 4000);
    plan->reads = draw(prng, 40, 60);
    plan->world.delay_ns = draw(prng, 50, 500) * 1000ull;
}

/*
 * Members that hear of a ring later than others, by up to a lease: only then does it show what
 * somebody in the older one may still do. And leases that outlive an election.
 */
static void draw_late(struct prng *prng, struct plan *plan)
{
    plan->stall_every_ns = draw(prng, 2, 30) * MS;
    plan->stall_for_ns = draw(prng, 1, 15) * MS;
    if (prng_below(prng, 2) == 0)
        plan->world.lease_ns = draw(prng, 15, 60) * MS;
}

/*
 * Chains that change all the time under a few keys that everybody wants: an operator drains one
 * member after the other and takes them in again, and members fall out of touch with the others,
 * but not with clients.
 */
static void draw_churn(struct prng *prng, struct plan *plan)
{
    struct world_config *world = &plan->world;
    draw_hot(prng, plan);
    world->nodes = draw(prng, 4, 5);
    world->partitions = draw(prng, 1, 3);
    world->replicas = draw(prng, 2, 3);
    world->class.on_loss = RING_ON_LOSS_WAIT;
    world->class.window = 128;
    world->class.min_members = 1;
    plan->operator_every_ns = draw(prng, 4, 20) * MS;
    plan->drains = true;
    plan->cut_every_ns = draw(prng, 20, 100) * MS;
    plan->cut_for_ns = draw(prng, 5, 40) * MS;
    plan->pause_every_ns = draw(prng, 50, 300) * MS;
    plan->pause_for_ns = draw(prng, 1, 30) * MS;
    plan->restart_every_ns = draw(prng, 200, 800) * MS;
    plan->together = 0;
    draw_late(prng, plan);
}

/*
 * Members out of reach of data, but not of control, for so long that they are severed, or nearly.
 * In one world of four; drawn apart, so that the others stay what they were.
 */
static void draw_severed(struct plan *plan)
{
    struct prng prng = {plan->seed ^ 0x5e7e7ull};
    if (prng_below(&prng, 4) != 0 || plan->seed % 20 == 1)
        return;
    plan->world.data_away_ns = draw(&prng, 80, 300) * MS;
    plan->sever_every_ns = draw(&prng, 100, 800) * MS;
    plan->sever_for_ns = draw(&prng, 50, 1000) * MS;
}

/* In one world of four, drawn apart likewise. Frames of other epochs come late by themselves here.
 */
static void draw_stranger(struct plan *plan)
{
    struct prng prng = {plan->seed ^ 0x57a9eull};
    if (prng_below(&prng, 4) == 0)
        plan->stranger_every_ns = draw(&prng, 1, 1u << draw(&prng, 1, 7)) * MS;
}

/* Calls a second to a cluster with a sick disk: those that had to wait must not keep later ones
 * waiting, also if all are for one key. */
#define SICK_CALLS_MAX 500u

/* Nothing but that, so that there is a limit on how often a sick node gets its chains. */
static void draw_sick_alone(struct prng *prng, struct plan *plan)
{
    struct world_config *world = &plan->world;
    plan->sick_alone = plan->careful = true;
    plan->cut_every_ns = plan->pause_every_ns = plan->clock_every_ns = plan->crash_every_ns = 0;
    plan->restart_every_ns = plan->operator_every_ns = plan->sever_every_ns = 0;
    plan->stall_every_ns = plan->stranger_every_ns = 0;
    plan->wipes = plan->together = plan->sick = 0;
    plan->ails = plan->drains = false;
    world->loss = world->duplication = world->corruption = world->straggle = 0;
    world->jitter_ns = 0;
    world->heartbeat_ns = world->lease_ns = 0;
    world->replicas = world->replicas < 2 ? 2 : world->replicas;
    world->class.min_members = 1;
    plan->large = 0;
    plan->deadline_ns = draw(prng, 2000, 5000) * MS;
    if (plan->calls_per_s > SICK_CALLS_MAX)
        plan->calls_per_s = SICK_CALLS_MAX;
    if (prng_below(prng, 2) == 0)
        return;
    plan->hang_every_ns = 0;
    plan->loop_every_ns = draw(prng, 20, 40) * MS;
    world->restart_wait_ns = 2 * plan->loop_every_ns;
}

/*
 * Disks that hang, or are slow, in one world of four, and nodes that go down after each start;
 * drawn apart likewise.
 */
static void draw_sick(struct plan *plan)
{
    struct prng prng = {plan->seed ^ 0x51c4ull};
    if (prng_below(&prng, 4) != 0 || plan->seed % 20 == 1)
        return;
    if (plan->world.data_away_ns == 0)
        plan->world.data_away_ns = draw(&prng, 80, 300) * MS;
    plan->hang_every_ns = draw(&prng, 50, 600) * MS;
    plan->hang_for_ns = draw(&prng, 50, 1000) * MS;
    if (prng_below(&prng, 3) == 0 && plan->kind == PLAN_VARIED)
        draw_sick_alone(&prng, plan);
    else if (prng_below(&prng, 2) == 0)
        plan->world.restart_wait_ns = draw(&prng, 10, 200) * MS;
}

/*
 * Little memory, and not the same on all members, nor after a restart: quotas rise and fall, and
 * writes are refused. In one world of three, drawn apart likewise.
 */
static void draw_memory(struct plan *plan)
{
    struct prng prng = {plan->seed ^ 0x3e3ull};
    if (prng_below(&prng, 3) != 0 || plan->large != 0)
        return;
    plan->world.class.kv_blocks = 8u << prng_below(&prng, 6);
    plan->world.memory = 1u << draw(&prng, 1, 7);
}

/* Keys that end, in one world of three. Drawn apart likewise. */
static void draw_ends(struct plan *plan)
{
    struct prng prng = {plan->seed ^ 0xe2d5ull};
    if (prng_below(&prng, 3) != 0)
        return;
    plan->ends = draw(&prng, 1, 60);
    plan->ends_ms = 1u << draw(&prng, 0, 12);
}

/* A bucket that an operator makes meanwhile, in one world of four; drawn apart likewise. */
static void draw_buckets(struct plan *plan)
{
    struct prng prng = {plan->seed ^ 0xb0c4e7ull};
    plan->buckets = !plan->careful && prng_below(&prng, 4) == 0;
}

/*
 * Four worlds of five have the timers of docs/torc.yaml, and most of these also its windows,
 * sessions and claim. Their leases are shorter, so that more happens in a run, but the other timers
 * are the same multiples of the lease.
 */
static void draw_defaults(struct plan *plan)
{
    struct prng prng = {plan->seed ^ 0xdefa017ull};
    struct world_config *world = &plan->world;
    const uint64_t lease_ns = plan_lease_ns(plan);
    if (prng_below(&prng, 5) == 0)
        return;
    if (prng_below(&prng, 5) != 0) {
        world->claim = TORC_CLAIM_SPREAD;
        world->class.window = 256;
        world->class.sessions = world->class.session_window = 64;
        world->sessions = 128;
    }
    if (world->data_away_ns == 0)
        world->data_away_ns = lease_ns * 3000 / 400;
    if (world->restart_wait_ns == 0)
        world->restart_wait_ns = world->data_away_ns;
    /* This stands for the 5 s after which others make room for the replicas of a lost member. */
    world->voter_away_ns = lease_ns * 5000 / 400;
}

/* Five of these worlds in eight begin on disk, as all with the shipped settings do. Their nodes
 * crash together more often, since that must lose nothing, and get more time to make their chains
 * complete. */
static void draw_disk(struct plan *plan, const struct plan_options *options)
{
    struct prng prng = {plan->seed ^ 0xd15cull};
    const bool is_drawn = prng_below(&prng, 8) < 5 || plan->kind != PLAN_VARIED;
    if (options->memory || !(is_drawn || options->disk))
        return;
    plan->world.class.durability = RING_DURABILITY_DISK;
    plan->world.class.on_loss = RING_ON_LOSS_WAIT;
    if (plan->sick_alone)
        return;
    const bool has_copies = plan->world.replicas > 1 || plan->kind != PLAN_VARIED;
    plan->wipes = prng_below(&prng, 2) == 0 && has_copies ? 30 : 0;
    plan->ails = prng_below(&prng, 2) == 0;
    if (plan->careful)
        return;
    plan->restart_every_ns = draw(&prng, 100, 800) * MS;
    plan->together = 60;
    plan->power_cuts = 50;
    plan->disks_fail = prng_below(&prng, 3) == 0;
}

void plan_draw_live(struct plan *plan, const struct plan_options *options)
{
    struct prng prng = {plan->seed ^ 0x11feull};
    draw_cluster(&prng, &plan->world, options->nodes);
    draw_clients(&prng, plan);
    draw_weather(&prng, plan);
    if (prng_below(&prng, 3) > 0)
        draw_network(&prng, &plan->world);
    else /* members that come and go, and nothing else */
        plan->cut_every_ns = plan->pause_every_ns = plan->clock_every_ns = 0;
    /* A careful run has no losses, and no operator who changes settings or splits partitions. */
    plan->careful =
        plan->seed % 3 == 0 && !options->losses && !options->settings && !options->divides;
    if (plan->careful)
        plan->world.replicas = plan->world.replicas < 2 ? 2 : plan->world.replicas;
    else
        draw_hostile(&prng, plan);
    if (plan->seed % 5 == 4 && !plan->careful)
        draw_churn(&prng, plan);
    else if (plan->seed % 5 == 3)
        draw_hot(&prng, plan);
    else if (plan->seed % 20 == 1 && plan->kind == PLAN_VARIED)
        draw_slow(&prng, plan);
    else if (plan->seed % 10 == 2)
        draw_large(&prng, plan);
    draw_severed(plan);
    draw_stranger(plan);
    draw_sick(plan);
    draw_memory(plan);
    draw_ends(plan);
    draw_buckets(plan);
    draw_defaults(plan);
    draw_disk(plan, options);
}
