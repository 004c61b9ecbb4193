/* SPDX-License-Identifier: BSD-3-Clause */
#include "tests/sim/faults/plots.h"

#include "tests/sim/run_internal.h"

#define PATIENCE_LEASES 20u /* for which a plot waits for its moment */

/* Long enough for a node to be taken out of its chains. */
static uint64_t draw_absence_ns(const struct plot *plot)
{
    return plan_lease_ns(&plot->crashes->run->plan) * (3 + prng_below(plot->crashes->prng, 8));
}

static void pause_member(const struct plot *plot, unsigned position, uint64_t ns)
{
    const struct run *run = plot->crashes->run;
    const struct state *state = fate_state(run->fate);
    weather_pause_node(
        run->weather, state->member[state_replicas(state, plot->place)[position].member].id, ns);
}

/* A chain that gets writes: that of any key, or of the one that is called most. */
static uint32_t draw_place(const struct run *run, struct prng *prng)
{
    const unsigned key = prng_below(prng, 2) == 0 ? 0 : prng_below(prng, run->plan.keys);
    const uint32_t place = crew_place(run->crew, key);
    return place < fate_state(run->fate)->places ? place : 0;
}

uint64_t plot_begin(struct plot *plot)
{
    const struct run *run = plot->crashes->run;
    const struct state *state = fate_state(run->fate);
    struct prng *prng = plot->crashes->prng;
    const uint64_t lease_ns = plan_lease_ns(&run->plan), absence_ns = draw_absence_ns(plot);
    const uint64_t return_ns = world_now_ns(run->world) + absence_ns;
    *plot = (struct plot){.crashes = plot->crashes, .place = draw_place(run, prng)};
    const unsigned length = state->chain[plot->place].length;
    if (length == 0)
        return return_ns;
    plot->kind = 1 + prng_below(prng, plan_is_on_disk(&run->plan) ? PLOT_POWER_CUT : PLOT_OVERLAP);
    if (plot->kind == PLOT_POWER_CUT) {
        crashes_cut_power(plot->crashes, absence_ns);
    } else {
        /* One member stays, and so does a majority of the nodes, which has to notice it. */
        const unsigned first = prng_below(prng, length);
        const unsigned count = length > 2 && run->plan.world.nodes > 4 ? 2 : 1;
        for (unsigned i = 0; i < count; i++)
            pause_member(plot, (first + i) % length, absence_ns);
    }
    if (plot->kind == PLOT_POWER_CUT || plot->kind == PLOT_CATCH_UP)
        return return_ns + PATIENCE_LEASES * lease_ns;
    return return_ns - lease_ns / 2 + prng_next(prng) % lease_ns;
}

bool plot_is_due(struct plot *plot)
{
    if (plot->is_due || (plot->kind != PLOT_CATCH_UP && plot->kind != PLOT_POWER_CUT))
        return false;
    const struct state *state = fate_state(plot->crashes->run->fate);
    const bool is_served = state_full_up(state, plot->place) > 0;
    plot->has_waited |= !is_served;
    plot->is_due = plot->kind == PLOT_CATCH_UP ? state->chain[plot->place].joined != 0
                                               : plot->has_waited && is_served;
    return plot->is_due;
}

void plot_end(struct plot *plot)
{
    const struct state *state = fate_state(plot->crashes->run->fate);
    HAPPENED(crash_in_catch_up, plot->kind == PLOT_CATCH_UP && plot->is_due);
    HAPPENED(crash_after_resume, plot->kind == PLOT_POWER_CUT && plot->is_due);
    HAPPENED(overlapping_outage, plot->kind == PLOT_OVERLAP);
    if (plot->kind == PLOT_OVERLAP)
        for (unsigned i = 0; i < state->chain[plot->place].length; i++)
            pause_member(plot, i, draw_absence_ns(plot));
    else
        crashes_lose_chain(plot->crashes, state, plot->place);
    plot->kind = PLOT_NONE;
}
