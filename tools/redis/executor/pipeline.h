/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The commands of a connection take effect in their order, so each waits for those before it.
 * Consecutive commands of one round each keep that order if they travel as one list. GETs have a
 * cheaper way (gets.h).
 */
#ifndef EXECUTOR_PIPELINE_H
#define EXECUTOR_PIPELINE_H

#include <stdbool.h>

struct connection;

/* Begins several waiting commands together, if that is worth it. Nothing may be running. Those that
 * the cluster refuses wait again, and each runs by itself. */
bool pipeline_begin(struct connection *connection);

#endif
