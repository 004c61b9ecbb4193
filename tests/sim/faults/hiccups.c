/* SPDX-License-Identifier: BSD-3-Clause */
#include "tests/sim/faults/hiccups.h"

#include "tests/sim/run_internal.h"

#define SHORTEST_NS (5 * MS)
#define DOUBLINGS   5u
#define LONGEST_NS  (SHORTEST_NS << DOUBLINGS)

static void draw_next(struct hiccups *hiccups, uint64_t within_ns)
{
    const uint64_t now_ns = world_now_ns(hiccups->run->world);
    hiccups->next_ns = (hiccups->over_ns > now_ns ? hiccups->over_ns : now_ns) +
                       prng_next(&hiccups->prng) % within_ns;
}

static void strike(struct hiccups *hiccups)
{
    struct run *run = hiccups->run;
    const unsigned id = 1 + prng_below(&hiccups->prng, run->plan.world.nodes);
    const uint64_t least_ns = SHORTEST_NS << prng_below(&hiccups->prng, DOUBLINGS);
    const uint64_t ns = least_ns + prng_next(&hiccups->prng) % least_ns;
    const bool is_of_control = prng_below(&hiccups->prng, 4) == 0;
    if (!world_control_runs(run->world, id))
        return;
    run_tell(run, "%snode %u has a hiccup of %llu us", is_of_control ? "the control of " : "", id,
        (unsigned long long)ns / 1000);
    (is_of_control ? world_stall : world_pause)(run->world, id, ns);
    hiccups->over_ns = world_now_ns(run->world) + ns;
    hiccups->count++;
    HAPPENED(hiccup, 1);
    HAPPENED(hiccup_in_watch, watching_is_away(run->watching));
}

/* The world calls this as a client's step, so hiccups go on whichever check runs the world. */
static void step(void *context, struct torc_burst *burst)
{
    struct hiccups *hiccups = context;
    if (burst->now_ns >= hiccups->next_ns && hiccups->is_announced) {
        strike(hiccups);
        hiccups->is_announced = false;
        draw_next(hiccups, 2 * hiccups->run->plan.hiccup_every_ns);
    } else if (burst->now_ns >= hiccups->next_ns) {
        crew_rush(hiccups->run->crew);
        hiccups->is_announced = true;
        hiccups->next_ns = burst->now_ns + CREW_RUSH_AHEAD_NS;
    }
    burst->wake_ns = hiccups->next_ns;
}

void hiccups_start(struct hiccups *hiccups)
{
    const struct run *run = hiccups->run;
    hiccups->next_ns = UINT64_MAX;
    if (run->plan.hiccup_every_ns == 0)
        return;
    draw_next(hiccups, 2 * run->plan.hiccup_every_ns);
    world_client(run->world, RUN_CLIENT_HICCUPS, step, hiccups);
}

void hiccups_stop(struct hiccups *hiccups)
{
    struct world *world = hiccups->run->world;
    hiccups->next_ns = UINT64_MAX;
    if (hiccups->over_ns > world_now_ns(world))
        world_run(world, hiccups->over_ns - world_now_ns(world));
}

void hiccups_hasten(struct hiccups *hiccups)
{
    if (hiccups->next_ns == UINT64_MAX)
        return;
    hiccups->is_announced = true;
    draw_next(hiccups, SHORTEST_NS);
    world_client(hiccups->run->world, RUN_CLIENT_HICCUPS, step, hiccups);
}

void hiccups_strike_leader(struct run *run)
{
    const unsigned id = world_leader(run->world);
    if (id == 0)
        return;
    run_tell(run, "node %u, the leader, has a hiccup", id);
    crew_rush(run->crew);
    world_pause(run->world, id, LONGEST_NS);
    HAPPENED(hiccup, 1);
    world_run(run->world, 2 * LONGEST_NS);
    (void)world_serving(run->world, 30 * S);
}
