/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Work whose client has given up. Jobs queue for busy keys (lanes.h) and for script processes
 * (sandbox.h). Once a queue is longer than its clients' timeout, they reconnect and send their
 * commands again. Served in order of arrival, it would then work only for clients that have left,
 * and never become shorter. Two rules prevent that:
 *
 *  - Abandoned jobs wait in a side queue, from which only one at a time enters the real one. They
 *    still run, since a client may have closed only its sending side. But a write that a later
 *    command has overtaken is refused (fence.h).
 *  - If a client gives up while its job is being served, the next oldest are about to give up, too.
 *    So the next few turns go to the newest jobs.
 *
 * Calls that wait for a slot in libtorc are treated alike. Abandoned ones move to the end of their
 * queue, and for each client that gives up, one new call goes to the front.
 *
 * A client that closes right after sending has not given up, and its jobs keep their places.
 *
 * Context: the thread of the event loop.
 */
#ifndef EXECUTOR_ABANDONED_H
#define EXECUTOR_ABANDONED_H

#include <stdbool.h>
#include <stdint.h>

struct command;
struct connection;
struct job;
struct login;

bool command_is_abandoned(const struct command *command);

/* Call once, when the client gives up. */
void abandoned_begin(const struct connection *connection);

/* Call whenever a job of such a client pauses. If it is queued, this may move it to the side queue,
 * and job_wake follows. */
void abandoned_step_aside(struct job *job);

/* Call when any job ends. */
void abandoned_end(struct job *job);

/* Reorders login->delayed. Call it regularly while login->is_overloaded. */
void abandoned_sort_calls(struct login *login, uint64_t now_ns);

#endif
