/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The weather: the generator of random faults, for clusters in memory and on disk.
 *
 * Storms alternate with quiet gaps. In a storm, all faults of the plan strike at any time, the
 * network loses packets, and operators give their commands. When it ends, everything is repaired.
 * In the gap, a fault strikes only alone, and only if the manual promises that it costs no more
 * than a pause. So in every run, the cluster has to make progress (checks/progress.h).
 */
#ifndef TESTS_SIM_FAULTS_WEATHER_H
#define TESTS_SIM_FAULTS_WEATHER_H

#include "tests/sim/workloads/crew.h"

struct run;
struct weather;

/* Draws the lengths of storms and gaps. Call it when the rest of the plan is drawn. */
void weather_draw_storms(struct plan *plan);

struct weather *weather_create(struct run *run);
void weather_destroy(struct weather *weather);

/* When the next event is; UINT64_MAX: never. */
uint64_t weather_next_ns(const struct weather *weather);
/* Whatever is due now. */
void weather_turn(struct weather *weather);

/*
 * Live: a node's control took a step. Where controls stall they often do as soon as they have told
 * the leader what their workers reported: the ring that follows from it is the one that must not be
 * missed.
 */
void weather_reported(struct weather *weather, unsigned id);

/* Draws whether one of the plan's faults comes within the next milliseconds. */
bool weather_hasten(struct weather *weather);
/* Likewise for the second fault of a plot (plots.h), if its moment has come. */
bool weather_aim(struct weather *weather);

/* Lets the node do nothing for so long, if a fault may strike now. */
void weather_pause_node(struct weather *weather, unsigned id, uint64_t ns);

/* Ends all faults for good. */
void weather_clear(struct weather *weather);
/* A while later: whose disk had failed before may only say so now. Somebody starts it again. */
void weather_look_again(struct weather *weather);

/* What members did against a node that is sick was wrong: why; else NULL. */
const char *weather_broken(const struct weather *weather);

#endif
