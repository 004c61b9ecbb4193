/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What becomes of work that the cluster does not take as one transaction: since it is too large,
 * since an upgrade is not finished, or since a partition is full. Only fallback.c decides that. It
 * also has the way in parts.
 */
#ifndef EXECUTOR_FALLBACK_H
#define EXECUTOR_FALLBACK_H

#include "tools/redis/executor/plan.h"
#include "tools/redis/executor/task.h"

struct job;

/* How far a job has fallen back. */
struct fallback {
    uint32_t portion;   /* plan.h */
    bool lacks_lists;   /* when the attempt began */
    bool needs_results; /* no result is left to the commit */
    bool has_parts;     /* that have taken effect */
    /* Where the plan then begins again. */
    struct plan plan;
    size_t reply_bytes;
};

/* True if a list that was refused so is sent again as plain calls. */
bool fallback_to_calls(const struct task *task, enum torc_status refusal);

/* True if a job might get past this refusal. */
bool fallback_exists(enum torc_status refusal);

enum fallback_way {
    FALLBACK_NONE,
    FALLBACK_AGAIN, /* the job begins again, as job->fallback now says */
    FALLBACK_SPLIT, /* its MULTI runs command by command */
};

/* `task` is the one that was refused; NULL: the job has too many keys to send one. */
enum fallback_way fallback_choose(
    struct job *job, const struct task *task, enum torc_status refusal);

/* True if the setting lets this EXEC run command by command. */
bool fallback_may_split(const struct command *exec);

/* True if the job is a command such as DEL, whose keys can be treated one by one without lists. */
bool fallback_may_divide(const struct job *job);

/* Returns the bits of enum step_mode for the job's steps. */
unsigned fallback_step_mode(const struct job *job);

/* Call after a commit. True: that was a part, and the job begins again for the next. */
bool fallback_end_part(struct job *job);

/* Puts the plan of a job that has parts back behind the last one. */
void fallback_resume_part(struct job *job);

/* Call when the job has failed, and command->reply has the error. */
void fallback_admit_parts(const struct job *job);

#endif
