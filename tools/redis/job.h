/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A job runs a transaction: a command of several rounds, a script, or a MULTI.
 *
 *        +---------------- a key has changed -----------------+
 *        v                                  |                 |
 *   run the steps -> guess further ones -> ask                |
 *        |   ^------------------------------+                 |
 *        +-> commit ------------------------------------------+-> reply
 *
 * docs/internals/redis.md explains it.
 */
#ifndef REDIS_JOB_H
#define REDIS_JOB_H

#include "tools/redis/lanes.h"
#include "tools/redis/step.h"
#include "tools/redis/task.h"

enum job_outcome {
    JOB_DONE,
    JOB_WATCH_BROKEN,
    /* After these, command->reply has the error. */
    JOB_FAILED,
    JOB_TOO_LARGE,
    JOB_NEEDS_UPGRADE,
};

struct watched;

/* Where a plan begins again once a part of it has taken effect. */
struct job_checkpoint {
    struct plan plan;
    size_t reply_bytes;
};

struct job {
    struct command *command;
    const struct watched *watched;
    /* Is called at the end. The steps have their replies if the outcome is JOB_DONE. */
    void (*ended)(struct job *job);
    bool is_alone;   /* it has one step, which may take effect in parts */
    bool needs_turn; /* it joins the lanes even if it reads nothing */
    uint32_t portion;
    enum job_outcome outcome;

    /* For scripts. */
    struct draft draft;
    struct script_run *script; /* of the step under way; NULL before the first */
    uint64_t random;
    uint32_t guesses_max, guesses; /* steps behind the one that asks */
    bool may_write;                /* so it takes turns */
    bool asks_declared;            /* the questions are about the keys that a script has declared */
    bool asks_to_write;            /* that step's round has a write */

    /* job.c's. */
    bool lacks_lists, needs_results, has_parts;
    bool is_working, has_work, has_ended, is_stale;
    uint32_t at, count; /* steps */
    uint32_t asking, conflicts;
    uint32_t keys_used; /* before the last questions */
    uint16_t bucket;
    struct scratch lists; /* under way */
    struct draft_list commit;
    struct question *failed; /* one of the last round; or NULL */
    enum draft_verdict verdict;
    struct job_checkpoint checkpoint;
    struct lane_turn turn;
    struct step step[];
};

/* Makes command->job. The caller names each step by job_step, and starts it. NULL: no memory. */
struct job *job_create(struct command *command, uint32_t steps, void (*ended)(struct job *job));
void job_step(
    struct job *job, uint32_t i, const struct command_kind *kind, const struct words *words);

/* Starts the job, or goes on after STEP_PAUSES. `ended` follows, perhaps at once. */
void job_resume(struct job *job);

/* For a step that returns STEP_PAUSES: ends the job without effect. command->reply has the error.
 */
void job_fail(struct job *job);

/* NULL is allowed. */
void job_free(struct job *job);

/* Prepares a step, which has its kind and words. Equal numbers give equal chance. */
void job_prepare(struct job *job, struct step *step, uint16_t bucket, uint64_t number);

/* True if there is time and room for one more guess, which is counted. */
bool job_may_guess(struct job *job);

/* Returns the next smaller portion (plan.h); 0: there is none. */
static inline uint32_t job_smaller(uint32_t portion)
{
    return portion == PLAN_WHOLE ? TORC_LIST_KEYS_MAX : portion / 2;
}

#endif
