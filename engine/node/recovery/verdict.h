/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The verdict on a vnode's recovered log: one table of named cases. Each combination of facts
 * matches exactly one case. docs/internals/storage.md, "Recovery", has the reasons.
 */
#ifndef NODE_RECOVERY_VERDICT_H
#define NODE_RECOVERY_VERDICT_H

#include <stdbool.h>

/* What recovery has found out about a vnode. These are the table's columns. */
enum log_fact {
    FACT_SNAPSHOT, /* a stream has a whole snapshot: that stream is the vnode's own */
    FACT_GAP,      /* a record is missing, now or by a DOUBT of an earlier start */
    FACT_LOST_END, /* its stream lost a batch, and nothing later shows that the vnode is complete */
    FACT_MOVED,    /* there are signs of a newer snapshot in a lost batch of another stream */
    FACT_CLOSED,   /* its records cannot be continued: its worker is gone, or an ANEW ends them */
    FACT_TORN,     /* its stream ends in a torn batch, now or by a DOUBT */
    FACT_OTHER_LOST, /* another stream lost a batch; or, without a snapshot, lists show a loss */
    FACT_OTHER_TORN, /* another stream ends in a torn batch */
    FACT_MARKED,     /* there is a stop mark, and all its streams end in the marked segments */
    LOG_FACTS
};

enum log_verdict {
    VERDICT_NOTHING,  /* the node has no replica */
    VERDICT_DAMAGED,  /* synced records may be lost */
    VERDICT_OUTDATED, /* the same, and a DOUBT must record it, since the evidence may be freed */
    VERDICT_TORN,     /* it can confirm a whole log */
    VERDICT_WHOLE,    /* no loss shows, but a second log has to confirm it (rule 10a) */
    VERDICT_MARKED,   /* it has all that was synced at the marked stop (rule 10b) */
};

struct log_case {
    const char *name;
    char facts[LOG_FACTS + 1]; /* by enum log_fact: 'y', 'n', or '.' for either */
    enum log_verdict verdict;
};

/* Ends with a case without a name. */
extern const struct log_case log_cases[];

bool log_case_matches(const struct log_case *row, const bool facts[LOG_FACTS]);
enum log_verdict log_verdict(const bool facts[LOG_FACTS]);

#endif
