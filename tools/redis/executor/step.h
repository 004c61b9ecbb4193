/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A step is one command of a transaction, whose plan runs on a view.
 */
#ifndef EXECUTOR_STEP_H
#define EXECUTOR_STEP_H

#include "tools/redis/commands/command.h"
#include "tools/redis/executor/view.h"

enum step_result {
    STEP_REPLIED,
    STEP_ASKS,     /* it goes on after view_ask */
    STEP_DEFERRED, /* it goes on after the commit */
    STEP_PAUSES,   /* a script: somebody will call job_resume */
    STEP_UNDONE,   /* a script has replied with an error, and its writes have to go */
};

enum step_mode {
    STEP_MAY_DEFER = 1, /* nothing needs its reply before the commit */
    STEP_MAY_PART = 2,  /* parts.h */
};

struct step {
    const struct command_kind *kind;
    enum plan_next (*function)(struct plan *plan); /* NULL: the command has no plan */
    struct plan plan;
    struct reply reply;
    enum plan_next next;    /* of the round under way */
    struct torc_done *done; /* for its results; NULL: no round is under way */
    struct torc_done only;  /* is `done` for a last round of one action */
    struct buffer reused;   /* is `done` for the rounds of a large write */
    bool is_applied;        /* that round */
    bool is_undone;         /* it keeps its reply, and does not run again in this attempt */
};

/* Calls the plan until it has replied or lacks results. `mode` has bits of enum step_mode. The
 * caller looks at view->lacks_memory. */
enum step_result step_run(struct step *step, struct view *view, unsigned mode);

/* The commit has filled in the results of a deferred step, and they are valid now. A last round
 * gets its reply. */
void step_committed(struct step *step);

/* Frees what it holds. It can then run again. */
void step_clear(struct step *step);

#endif
