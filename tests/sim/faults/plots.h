/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A plot is a series of faults that is aimed at the copies of one chain. Random faults seldom hit
 * the few milliseconds in which a chain depends on one node, so a plot waits for them. Plots strike
 * in the storms of runs that are about losses (plan.loses).
 */
#ifndef TESTS_SIM_FAULTS_PLOTS_H
#define TESTS_SIM_FAULTS_PLOTS_H

#include "tests/sim/faults/crashes.h"

enum plot_kind {
    PLOT_NONE,
    PLOT_DROP_OUT,  /* a member drops out, and the others crash at about the time of its return */
    PLOT_CATCH_UP,  /* the same, but they crash while it catches up */
    PLOT_OVERLAP,   /* the same, but they only become unreachable, and keep their data */
    PLOT_POWER_CUT, /* all nodes crash, and then the one from which the chain has resumed */
};

struct plot {
    struct crashes *crashes;
    enum plot_kind kind;
    uint32_t place;
    bool has_waited; /* no member has served the chain at some time since the first fault */
    bool is_due;
};

/* Strikes the first fault of a new plot. Returns when to call plot_end, at the latest. */
uint64_t plot_begin(struct plot *plot);
/* Call when the cluster state may have changed. True once, when the plot's moment has come. */
bool plot_is_due(struct plot *plot);
/* Strikes the second fault. */
void plot_end(struct plot *plot);

#endif
