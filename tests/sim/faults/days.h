/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The nodes' times of day, and what becomes of the cluster time under them (rule 14). One node at a
 * time may have a wrong clock, and now and then all clocks are set together.
 */
#ifndef TESTS_SIM_FAULTS_DAYS_H
#define TESTS_SIM_FAULTS_DAYS_H

#include "engine/base/prng.h"
#include "tests/sim/faults/plan.h"

#define DAYS_KEPT 64u

/* In the order of time. The last one grows when all are used. */
struct periods {
    struct {
        uint64_t from_ns, to_ns;
    } period[DAYS_KEPT];
    unsigned count;
};

struct days {
    struct world *world;
    const struct plan *plan;
    struct prng prng;
    uint64_t every_ns, next_ns; /* between two events, and the next one */
    unsigned wrong;             /* the node whose clock differs from the others; 0: none */
    int64_t wrong_ms;
    struct {
        int64_t ms;
        uint64_t until_ns; /* when the leader's rounds no longer count it */
    } former[DAYS_KEPT];   /* a ring of the last values of `wrong_ms` */
    unsigned formers;
    int64_t common_ms[DAYS_KEPT]; /* how far the other clocks were ahead, the present value last */
    unsigned commons;
    int64_t furthest_ms; /* the most that the cluster's time of day was ahead so far; at least 0 */
    bool is_steady;      /* it has always been right, so no expiry has moved */

    /* as the last settled leader had it */
    uint64_t seen_ns;
    uint64_t
        outvoted_ns;    /* until then an offset may come from a wrong clock that was no minority */
    uint64_t needed_ns; /* or from one without which those that are up were no majority */
    int64_t offset_ms;
    bool had_day; /* its time of day was that of the majority */

    uint64_t timeless;      /* a bit for each node that knew no cluster time after its last step */
    struct periods blind;   /* in which the cluster time cannot be right */
    struct periods resumed; /* the moments at which a leader measured an outage by times of day */
    char broken[200];
};

void days_begin(struct days *days, struct world *world, const struct plan *plan);
/* Call after each step of a node's control. It sets the clocks, and watches the leader's time. */
void days_follow(struct days *days, unsigned id);
/* Corrects all clocks for good. */
void days_heal(struct days *days);
/* Even corrected clocks differ a little. Most of them are at most this far ahead. */
int64_t days_most_ahead_ms(const struct days *days);
/* True if the node with the wrong clock is no minority of the members that have ever run. */
bool days_wrong_is_no_minority(const struct days *days, const struct state *state);
/* True if no node could know how much time passed between these two moments. */
bool days_were_blind(const struct days *days, uint64_t from_ns, uint64_t to_ns);
/* True if an outage of all nodes was measured by their times of day between these two moments. */
bool days_measured_outage(const struct days *days, uint64_t from_ns, uint64_t to_ns);

#endif
