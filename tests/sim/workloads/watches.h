/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Each client of the crew writes and publishes rising numbers to a key of its own, and watches
 * those of all. It also pushes numbers to one queue, pops them, and waits when there is none.
 *
 *   - A watch gets no number twice, and none that was refused.
 *   - Since its last gap, it gets each number that was answered, and those of a key in their order.
 *     A client that crashes goes on from its cursor.
 *   - No number is popped twice, and none is lost but by a pop whose outcome is unknown.
 */
#ifndef TESTS_SIM_WORKLOADS_WATCHES_H
#define TESTS_SIM_WORKLOADS_WATCHES_H

#include "tests/sim/checks/fate.h"
#include "tests/sim/workloads/crew.h"

struct watching;

struct watching_counts {
    uint64_t events, gaps, pops;
};

struct watching *watching_create(
    struct world *world, const struct plan *plan, struct crew *crew, const struct fate *fate);

/* Stops all watches. watching_resume lets them go on from their cursors for a second. They must
 * get no gap if the members still have the events. */
void watching_suspend(struct watching *watching);
void watching_resume(struct watching *watching);

/* The following take NULL, and are called as those of tables.h. */
void watching_destroy(struct watching *watching);
void watching_stop(struct watching *watching);
void watching_finish(struct watching *watching);
/* True while a watch is stopped that will resume from its cursor. */
bool watching_is_away(const struct watching *watching);
const char *watching_broken(const struct watching *watching);
struct watching_counts watching_counts(const struct watching *watching);

#endif
