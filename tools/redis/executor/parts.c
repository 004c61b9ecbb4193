/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/redis/executor/parts.h"

#include <inttypes.h>
#include <stdio.h>

#include "engine/base/assert.h"
#include "engine/wire/actions.h"
#include "tools/redis/executor/job.h"
#include "tools/redis/session/connection.h"

bool parts_shrink(struct job *job, const struct task *task)
{
    struct fallback *fallback = &job->fallback;
    const bool is_read =
        task != &job->command->task && !wire_action_writes(&task->action[task->count - 1]);
    /* Any job may read in portions, but only a command that stands alone may write in them. */
    if ((fallback->may_part || is_read) && fallback->portion > 1) {
        fallback->portion =
            fallback->portion > TORC_LIST_KEYS_MAX ? TORC_LIST_KEYS_MAX : fallback->portion / 2;
        return true;
    }
    if (!job->view.has_deferred || job->parts.has_begun)
        return false;
    /* Reads then leave the commit, and so do all writes to a string but the last. That one is a
     * plain call, which takes a longer key and value than a list does. */
    fallback->needs_results = true;
    return true;
}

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

bool parts_go_on(struct job *job)
{
    if (!job->fallback.may_part || job->step->next != PLAN_PART)
        return false;
    log_parts(job);
    job->parts.plan = job->step->plan;
    job->parts.reply_bytes = job->step->reply.buffer.used;
    job->parts.has_begun = true;
    command_extend(job->command);
    return true;
}

void parts_resume(struct job *job)
{
    const struct parts *parts = &job->parts;
    struct plan *plan = &job->step->plan;
    plan->round = parts->plan.round;
    plan->state = parts->plan.state;
    plan->long_round = NULL; /* a rewritten round ends no part */
    plan->done = parts->plan.done;
    plan->count = parts->plan.count;
    plan->portion = job->fallback.portion;
    job->step->done = NULL;
    job->step->reply.buffer.used = parts->reply_bytes;
}

bool parts_conclude(struct job *job)
{
    struct reply *reply = &job->command->reply;
    char cause[400];
    if (!job->parts.has_begun || !job->may_write || reply->buffer.used <= 3 ||
        reply->buffer.bytes[1] == 'U')
        return false;
    if (job->parts.plan.may_stop) {
        reply_rewind(reply, 0);
        parts_resume(job);
        job->step->plan.must_stop = true;
        job->step->next = plan_call(&job->step->plan, job->step->function);
        TORC_ASSERT(job->step->next == PLAN_REPLIED);
        return true;
    }
    /* Clients repeat a command by the first word of its error, which must not stay then. */
    snprintf(cause, sizeof cause, "%.*s", (int)reply->buffer.used - 3,
        (const char *)reply->buffer.bytes + 1);
    reply_rewind(reply, 0);
    reply_error(reply, "ERR only a first part of this large command took effect: %s", cause);
    return false;
}
