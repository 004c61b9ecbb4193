/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The commands of a connection take effect in their order, so each waits for those before it.
 * Consecutive commands of one round each keep that order if they travel as one list.
 */
#ifndef EXECUTOR_PIPELINE_H
#define EXECUTOR_PIPELINE_H

#include <stdbool.h>

struct connection;

/* Begins the waiting commands as one list, if that is worth it. Nothing may be running. If the
 * cluster refuses the list, they wait again, and each runs by itself. */
bool pipeline_begin(struct connection *connection);

#endif
