/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Consecutive GETs of a pipeline are sent together as plain calls, which is one round. The nodes
 * may run them in any order, yet they must take effect in theirs (rule P1).
 *
 * A GET whose key has not changed since the round began (marks.h) takes effect at that beginning.
 * The first other GET takes effect when it ran. Those behind it may have run earlier, so they are
 * sent again. No key is locked, and most are read once.
 */
#ifndef EXECUTOR_GETS_H
#define EXECUTOR_GETS_H

#include <stdbool.h>
#include <stdint.h>

#include <torc/actions.h>

struct connection;

/* Returns how many of the first waiting commands could be in one round. */
uint32_t gets_waiting(const struct connection *connection);

/* Begins a round for up to so many. Nothing may be running. False: it is not worth it. */
bool gets_begin(struct connection *connection, uint32_t count);

/* Call it with the results of a batch of the connection. They tell if rounds would pay. */
void gets_note_batch(struct connection *connection, const struct torc_action *action,
    const struct torc_acted *acted);

#endif
