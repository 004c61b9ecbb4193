/* SPDX-License-Identifier: BSD-3-Clause
 *
 * After a command, several tasks read all chains: building the ring, the leader's view and plan,
 * readiness, the conditions, reports, and sometimes a snapshot. With thousands of chains they would
 * together keep control from Raft for longer than an election timeout. So a step does only one such
 * task, and the ring goes first, since calls may be waiting for it.
 *
 * Context: control's thread.
 */
#ifndef CONTROL_LONG_TASKS_H
#define CONTROL_LONG_TASKS_H

#include <stdbool.h>
#include <stdint.h>

struct membership;

/* Of the present step. */
struct long_tasks {
    bool has_run;
    bool has_waiting; /* so the next step is due at once */
};

/* True with more than 256 chains. With fewer, no task is long. */
bool has_many_chains(const struct membership *m);

/* Roughly the time that a new ring costs the cluster; 0 if it has few chains. */
uint64_t ring_cost_ns(const struct membership *m);

/* Call before a task that reads all chains. False: leave it to a later step. */
bool long_task_may_run(struct membership *m);

/* Call for such a task that cannot wait. */
void long_task_runs(struct membership *m);

#endif
