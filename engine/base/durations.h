/* SPDX-License-Identifier: BSD-3-Clause
 *
 * How long things took at a worker: written by that worker alone, read by control. None of this is
 * on the path of a put.
 */
#ifndef BASE_DURATIONS_H
#define BASE_DURATIONS_H

#include "engine/base/histogram.h"

/* X(name, what a person reads) */
#define DURATIONS(X)                                                                               \
    X(commit, "writes, from arrival at the head until all replicas have them (samples)")           \
    X(read_word, "reads that had to ask the tail, until answered")                                 \
    X(sync, "writes of a batch to disk, until it is synced")                                       \
    X(pause, "pauses of 1 ms or more in which the system did not run a worker")

struct durations {
#define DURATIONS_FIELD(name, text) struct histogram name;
    DURATIONS(DURATIONS_FIELD)
#undef DURATIONS_FIELD
};

#endif
