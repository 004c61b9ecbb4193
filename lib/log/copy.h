/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Keeps a standby: a log, usually in another cluster, that has a prefix of the source with the same
 * marks, and its checkpoints (L10). All progress is in the standby, so a copy may stop at any time.
 */
#ifndef LOG_COPY_H
#define LOG_COPY_H

#include "lib/log/log.h"

/* The caller sets the handles, which have no `apply`, and zeroes the rest. The copy ends with
 * either of them. The source ends as MISMATCH if the standby has a batch of its own, and as TOO_OLD
 * if it is trimmed beyond the standby's end. */
struct olog_copy {
    struct torc_log *from, *to;
    struct olog_anchor last; /* of the standby */
    uint64_t checkpoint;     /* position of the newest one that the standby is known to have */
    uint64_t batches;        /* copied so far */
    bool has_caught_up;      /* with the batches and the checkpoint that the source had at first */

    enum { OLOG_COPY_LOOKING, OLOG_COPY_READING, OLOG_COPY_WRITING, OLOG_COPY_WAITING } phase;
    struct olog_anchor sent; /* the last batch of the write in flight */
    uint64_t goal;           /* the number of the source's last batch at the first read */
    uint64_t first;          /* the number of the source's first batch, as last seen */
    uint64_t trimmed;        /* the standby has no batch before this one */
    uint64_t needed;         /* the number of a batch that the read in flight must find */
    bool has_goal;           /* the source has confirmed `last` */
    enum { OLOG_COPY_RESTING, OLOG_COPY_LOADING, OLOG_COPY_LOADED, OLOG_COPY_SAVING } upkeep;
    struct torc_log_piece piece;
    uint64_t upkeep_ns;
};

#define OLOG_COPY_STEP_NS 20000000u

/* Call after the turns of both hosts, and at that interval. */
void olog_copy_step(struct olog_copy *copy);

#endif
