/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/redis/executor/fallback.h"

#include <inttypes.h>
#include <stdio.h>

#include "engine/wire/actions.h"
#include "tools/redis/executor/job.h"
#include "tools/redis/session/connection.h"

/* ---- the choice ---- */

bool fallback_to_calls(const struct task *task, enum torc_status refusal)
{
    /* A transaction needs memory for its holds, and a full partition must still be emptied. */
    bool empties = refusal == TORC_STATUS_FULL && task->count > 1;
    for (uint32_t i = 0; i < task->count && empties; i++)
        empties = task->action[i].verb == TORC_DO_DELETE;
    return (empties || refusal == TORC_STATUS_UPGRADE) && task_is_plain(task);
}

bool fallback_exists(enum torc_status refusal)
{
    return refusal == TORC_STATUS_TOO_LARGE || refusal == TORC_STATUS_UPGRADE;
}

bool fallback_may_split(const struct command *exec)
{
    return exec->transaction != NULL && exec->transaction->watched == NULL &&
           exec->connection->door->settings->exec == DOOR_EXEC_SPLIT;
}

bool fallback_may_divide(const struct job *job)
{
    return job->is_alone && (job->command->kind->flags & COMMAND_EACH_KEY) != 0;
}

unsigned fallback_step_mode(const struct job *job)
{
    if ((job->fallback.lacks_lists && !fallback_may_divide(job)) || job->fallback.needs_results)
        return 0;
    return STEP_MAY_DEFER | (job->is_alone ? STEP_MAY_PART : 0u);
}

/* False: nothing smaller can be tried. */
static bool shrink(struct job *job, const struct task *task)
{
    struct fallback *fallback = &job->fallback;
    const bool is_read = task != NULL && task != &job->command->task &&
                         !wire_action_writes(&task->action[task->count - 1]);
    /* Any job may read in portions, but only a command that stands alone may write in them. */
    if ((job->is_alone || is_read) && fallback->portion > 1) {
        fallback->portion =
            fallback->portion == PLAN_WHOLE ? TORC_LIST_KEYS_MAX : fallback->portion / 2;
        return true;
    }
    if (task == NULL || !job->view.has_deferred || fallback->has_parts)
        return false;
    /* Reads then leave the commit, and so do all writes to a string but the last. That one is a
     * plain call, which takes a longer key and value than a list does. */
    fallback->needs_results = true;
    return true;
}

enum fallback_way fallback_choose(
    struct job *job, const struct task *task, enum torc_status refusal)
{
    if (!fallback_exists(refusal))
        return FALLBACK_NONE;
    if (refusal == TORC_STATUS_UPGRADE ? !job->fallback.lacks_lists : shrink(job, task))
        return FALLBACK_AGAIN;
    return fallback_may_split(job->command) ? FALLBACK_SPLIT : FALLBACK_NONE;
}

/* ---- parts ---- */

static void log_parts(const struct job *job)
{
    const struct connection *connection = job->command->connection;
    if (!job->may_write || connection->door->has_logged_parts)
        return;
    connection->door->has_logged_parts = true;
    (void)fprintf(stderr,
        "torc-redis: client %" PRIu64 " sent a %s that is too large for one transaction, so it "
        "takes effect in parts. This is logged once\n",
        connection->id, job->command->kind->name);
}

bool fallback_end_part(struct job *job)
{
    if (!job->is_alone || job->step->next != PLAN_PART)
        return false;
    log_parts(job);
    job->fallback.plan = job->step->plan;
    job->fallback.reply_bytes = job->step->reply.buffer.used;
    job->fallback.has_parts = true;
    command_extend(job->command);
    return true;
}

void fallback_resume_part(struct job *job)
{
    const struct fallback *fallback = &job->fallback;
    struct plan *plan = &job->step->plan;
    plan->round = fallback->plan.round;
    plan->state = fallback->plan.state;
    plan->done = fallback->plan.done;
    plan->count = fallback->plan.count;
    plan->portion = fallback->portion;
    job->step->done = NULL;
    job->step->reply.buffer.used = fallback->reply_bytes;
}

/* Clients repeat a command by the first word of its error, which must not stay then. */
void fallback_admit_parts(const struct job *job)
{
    struct reply *reply = &job->command->reply;
    char cause[400];
    if (!job->fallback.has_parts || !job->may_write || reply->buffer.used <= 3 ||
        reply->buffer.bytes[1] == 'U')
        return;
    snprintf(cause, sizeof cause, "%.*s", (int)reply->buffer.used - 3,
        (const char *)reply->buffer.bytes + 1);
    reply_rewind(reply, 0);
    reply_error(reply, "ERR only a first part of this large command took effect: %s", cause);
}
