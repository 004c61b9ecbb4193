/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Rule N11: from which of several undamaged logs a chain resumes. The leader asks this, and so does
 * a backup from data directories.
 *
 * Between two resumes, the log whose last entry has the higher epoch and number is the newer one.
 * But a resume can bring back and commit an old entry, while an absent member has a later one in
 * its place. So the log with the latest stamp counts, and then the longest log that continues it.
 */
#ifndef CLUSTER_LOG_CHOICE_H
#define CLUSTER_LOG_CHOICE_H

#include <stdbool.h>

#include "engine/wire/lineage.h"

/* Where a copy is, and the last entry with which a chain would continue from it. */
struct copy_end {
    uint64_t epoch, number;
    uint16_t slot;
    uint8_t worker;
};

/* What a holder or a dropped member has reported of its log. */
struct holder_report {
    bool is_known;      /* the member is up, and has reported */
    uint8_t suspect;    /* enum wire_kept_suspect */
    uint64_t committed; /* its commit index; of a damaged log, the last readable one */
    struct copy_end log;
    struct lineage lineage;
};

/* Returns the copy with the newer last entry, or `one` if they are equal. That may be NULL. */
const struct copy_end *copy_newer(const struct copy_end *one, const struct copy_end *other);

struct log_choice {
    const struct copy_end *log; /* of equal ones the first; NULL: there is none */
    bool is_unsure;             /* the reports do not show whether a longer one continues it */
};
struct log_choice log_choose(const struct holder_report *const *report, unsigned count);

#endif
