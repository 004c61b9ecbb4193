/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A step is one command of a transaction, whose plan runs on a draft.
 */
#ifndef REDIS_STEP_H
#define REDIS_STEP_H

#include "tools/redis/command.h"
#include "tools/redis/draft.h"

enum step_result {
    STEP_REPLIED,
    STEP_ASKS,     /* it needs results; the draft has its questions, behind the mark DRAFT_GUESS */
    STEP_DEFERRED, /* it goes on after the commit */
    STEP_PAUSES,   /* a script: somebody will call job_resume */
};

enum step_mode {
    STEP_IS_GUESS = 1,  /* it sets no mark */
    STEP_MAY_DEFER = 2, /* nothing needs its reply before the commit */
    STEP_MAY_PART = 4,  /* it is the only step */
};

struct step {
    const struct command_kind *kind;
    enum plan_next (*function)(struct plan *plan); /* NULL: the command has no plan */
    struct plan plan;
    struct reply reply;
    enum plan_next next;    /* of the round under way */
    struct torc_done *done; /* for its results; NULL: no round is under way */
};

/* Calls the plan until it has replied or lacks results. `mode` has bits of enum step_mode. The
 * caller looks at draft->lacks_memory. */
enum step_result step_run(struct step *step, struct draft *draft, unsigned mode);

/* The commit has filled in the results of a deferred step, and they are valid now. A last round
 * gets its reply. */
void step_committed(struct step *step);

/* Frees what it holds. It can then run again. */
void step_clear(struct step *step);

#endif
