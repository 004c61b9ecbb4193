/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/redis/job.h"

#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <xxhash.h>

#include "engine/base/assert.h"
#include "engine/base/mutant.h"
#include "engine/wire/actions.h"
#include "tools/redis/commands.h"
#include "tools/redis/connection.h"
#include "tools/redis/errors.h"
#include "tools/redis/script.h"

#define GUESSES_MAX       2048u
#define CONFLICTS_PATIENT 2u /* then plain writes of this door wait for the job */

#define ERROR_BUSY_KEYS                                                                            \
    "TRYAGAIN the keys of this command were busy or kept changing for as long as it may take"

struct question {
    struct task task;
    struct draft_list list;
    struct torc_acted failure;
};

static struct door *door_of(const struct job *job)
{
    return job->command->connection->door;
}

/* ---- beginning and ending ---- */

struct job *job_create(struct command *command, uint32_t steps, void (*ended)(struct job *job))
{
    struct door *door = command->connection->door;
    struct job *job = budget_take(&door->budget, sizeof *job + steps * sizeof *job->step);
    TORC_ASSERT(command->job == NULL);
    if (job == NULL)
        return NULL;
    *job = (struct job){.command = command,
        .ended = ended,
        .portion = PLAN_WHOLE,
        .random = door_random(door),
        .guesses_max = GUESSES_MAX,
        .is_stale = true,
        .count = steps,
        .lists.budget = &door->budget};
    draft_init(&job->draft, &door->budget, 0);
    return command->job = job;
}

void job_step(
    struct job *job, uint32_t i, const struct command_kind *kind, const struct words *words)
{
    struct buffer_budget *budget = job->lists.budget;
    job->step[i] = (struct step){.kind = kind,
        .function = kind->plan,
        .plan = {.words = words, .memory.budget = budget},
        .reply = {.buffer.budget = budget, .is_resp3 = job->command->reply.is_resp3}};
    job->may_write |= (kind->flags & COMMAND_WRITE) != 0 && kind->run != run_eval;
}

void job_free(struct job *job)
{
    if (job == NULL)
        return;
    for (uint32_t i = 0; i < job->count; i++)
        step_clear(&job->step[i]);
    script_run_free(job->script);
    draft_free(&job->draft);
    scratch_free(&job->lists);
    budget_return(job->lists.budget, job, sizeof *job + job->count * sizeof *job->step);
}

static void end(struct job *job, enum job_outcome outcome)
{
    job->outcome = outcome;
    job->has_ended = true;
}

/* The reply has an error. Clients repeat a command by its first word, which must not stay if a part
 * has taken effect. */
static void fail(struct job *job, enum job_outcome outcome)
{
    struct reply *reply = &job->command->reply;
    char cause[400];
    if (job->has_parts && job->may_write && reply->buffer.used > 3 &&
        reply->buffer.bytes[1] != 'U') {
        snprintf(cause, sizeof cause, "%.*s", (int)reply->buffer.used - 3,
            (const char *)reply->buffer.bytes + 1);
        reply_rewind(reply, 0);
        reply_error(reply, "ERR only a first part of this large command took effect: %s", cause);
    }
    end(job, outcome);
}

void job_fail(struct job *job)
{
    fail(job, JOB_FAILED);
}

static void refuse(struct job *job, enum job_outcome outcome, const char *error)
{
    reply_error(&job->command->reply, "%s", error);
    fail(job, outcome);
}

static void forget(struct job *job)
{
    draft_free(&job->draft);
    draft_init(&job->draft, job->lists.budget, door_of(job)->now_ms);
    scratch_free(&job->command->task_memory);
    job->lacks_lists = door_lacks_lists(door_of(job));
    job->bucket = job->command->bucket;
    job->at = job->keys_used = 0;
    job->is_stale = false;
}

/* Forgets all that was read and done, but for parts that have taken effect. */
static void begin_again(struct job *job)
{
    forget(job);
    script_run_rewind(job->script);
    for (uint32_t i = 0; i < job->count && !job->has_parts; i++)
        step_clear(&job->step[i]);
    if (job->has_parts) {
        struct plan *plan = &job->step->plan;
        plan->round = job->checkpoint.plan.round;
        plan->state = job->checkpoint.plan.state;
        plan->done = job->checkpoint.plan.done;
        plan->count = job->checkpoint.plan.count;
        plan->portion = job->portion;
        job->step->done = NULL;
        job->step->reply.buffer.used = job->checkpoint.reply_bytes;
    }
    for (const struct watched *i = job->watched; i != NULL; i = i->next)
        if (!draft_watch(
                &job->draft, i->bucket, (struct torc_bytes){i->key, i->key_bytes}, i->version))
            end(job, JOB_WATCH_BROKEN);
}

/* ---- steps ---- */

void job_prepare(struct job *job, struct step *step, uint16_t bucket, uint64_t number)
{
    struct plan *plan = &step->plan;
    plan->reply = &step->reply;
    plan->command = job->command;
    plan->connection = job->command->connection;
    plan->now_ms = job->draft.now_ms;
    plan->random = XXH3_64bits_withSeed(&number, sizeof number, job->random);
    plan->bucket = bucket;
    plan->portion = job->portion;
}

bool job_may_guess(struct job *job)
{
    if (job->guesses >= job->guesses_max || job->draft.key_count >= DRAFT_KEYS_MAX / 2 ||
        job->draft.lacks_memory)
        return false;
    job->guesses++;
    return true;
}

/* True if the job is a command such as DEL, whose keys can be treated one by one without lists. */
static bool may_divide(const struct job *job)
{
    return job->is_alone && (job->command->kind->flags & COMMAND_EACH_KEY) != 0;
}

static unsigned mode_of(const struct job *job)
{
    if ((job->lacks_lists && !may_divide(job)) || job->needs_results)
        return 0;
    return STEP_MAY_DEFER | (job->is_alone ? STEP_MAY_PART : 0u);
}

/* Runs the steps behind the one that asks, for their questions. */
static void guess(struct job *job)
{
    for (uint32_t i = job->at + 1; i < job->count; i++) {
        struct step *step = &job->step[i];
        if (step->kind->answer != NULL)
            continue;
        if (step->function == NULL || !job_may_guess(job))
            return;
        job_prepare(job, step, job->bucket, i);
        (void)step_run(step, &job->draft, mode_of(job) | STEP_IS_GUESS);
        step_clear(step);
    }
}

static enum step_result run_step(struct job *job, struct step *step)
{
    if (step->plan.round == 0)
        job_prepare(job, step, job->bucket, job->at);
    if (step->kind->run == run_eval)
        return script_run(job, step);
    if (step->kind->run == run_select)
        (void)database_select(
            job->command->connection->login, step->plan.words, &step->reply, &job->bucket);
    else if (step->kind->answer == answer_script)
        script_preload(door_of(job), step->plan.words);
    if (step->function == NULL)
        return STEP_REPLIED;
    const enum step_result result = step_run(step, &job->draft, mode_of(job));
    if (result == STEP_REPLIED && !job->is_alone)
        plan_clear(&step->plan);
    if (result != STEP_ASKS)
        return result;
    job->asks_to_write = plan_writes(&step->plan);
    if (!job->draft.is_full)
        guess(job);
    return STEP_ASKS;
}

/* ---- lanes ---- */

/* A client that has closed its connection may have sent the command again, so it gets no more time.
 */
static void resume(struct command *command)
{
    const uint64_t renewed_ns = command->job->turn.deadline_ns;
    if (renewed_ns > command->deadline_ns && renewed_ns > command->connection->door->now_ns &&
        !command->connection->has_finished)
        command_extend(command);
    job_resume(command->job);
}

static void turn_begins(struct lane_turn *turn)
{
    struct job *job = (struct job *)(void *)((char *)turn - offsetof(struct job, turn));
    door_wait(job->command, resume);
}

static bool may_lose(const struct job *job)
{
    return job->may_write || job->draft.has_writes || job->conflicts != 0;
}

/* False: the job waits. It then begins again, since its time is that of its turn. */
static bool has_turn(struct job *job)
{
    struct lanes *lanes = &door_of(job)->lanes;
    if (job->turn.has_joined)
        return true;
    for (const struct draft_key *key = job->draft.keys; key != NULL; key = key->next)
        lanes_name(&job->turn, key->name.bucket, key->name.key);
    job->turn.only_reads = !may_lose(job);
    job->turn.begin = turn_begins;
    job->turn.deadline_ns = job->command->deadline_ns;
    job->is_stale = !lanes_join(lanes, &job->turn);
    return !job->is_stale;
}

/* True if a commit would starve others or be starved: by its holds, by theirs, or by making a job
 * lose again. */
static bool must_queue(const struct job *job)
{
    const struct lanes *lanes = &door_of(job)->lanes;
    const struct draft *draft = &job->draft;
    bool must = job->needs_turn ||
                (draft->has_writes && draft->key_count > 1 && !MUTANT(blind_writes_pass_lanes));
    for (const struct draft_key *key = draft->keys; key != NULL && !must; key = key->next)
        if (draft->has_writes)
            must = lanes->insisting != 0 && lanes_have(lanes, key->name.bucket, key->name.key);
        else
            must =
                draft->key_count > 1 && lanes_have_writer(lanes, key->name.bucket, key->name.key);
    return must;
}

/* ---- failures ---- */

static void conflict(struct job *job)
{
    job->is_stale = true;
    if (job->turn.only_reads) /* it joins again, for a turn of its own */
        lanes_leave(&door_of(job)->lanes, &job->turn);
    if (++job->conflicts >= CONFLICTS_PATIENT && job->turn.has_joined)
        lanes_insist(&door_of(job)->lanes, &job->turn);
}

/* False: nothing smaller can be tried. */
static bool shrink(struct job *job, bool is_commit)
{
    const bool has_deferred = mode_of(job) != 0 && job->command->kind->run != run_eval;
    if (job->is_alone || !is_commit) {
        job->portion = job_smaller(job->portion);
        if (job->portion != 0 || !is_commit)
            return job->portion != 0 && (job->is_alone || !job->asks_to_write);
        job->portion = 1;
    }
    /* Reads then leave the commit, and so do all writes to a string but the last. That one is a
     * plain call, which takes a longer value than a list does. */
    job->needs_results = true;
    return has_deferred && !job->has_parts;
}

static void take_failure(struct job *job, const struct task *task, const struct torc_acted *acted)
{
    const enum torc_status refusal = acted->outcome == TORC_REFUSED ? acted->status : 0;
    const bool is_commit = task == &job->command->task;
    if ((refusal == TORC_STATUS_TOO_LARGE && shrink(job, is_commit)) ||
        (refusal == TORC_STATUS_UPGRADE && !job->lacks_lists)) {
        job->is_stale = true;
        return;
    }
    task_reply_failure(&job->command->reply, task, acted);
    if (refusal == TORC_STATUS_UPGRADE)
        fail(job, JOB_NEEDS_UPGRADE);
    else
        fail(job, refusal == TORC_STATUS_TOO_LARGE ? JOB_TOO_LARGE : JOB_FAILED);
}

/* ---- questions ---- */

/* As in Redis, an account needs the right for each key that its script declares. */
static bool may_blame_guess(const struct job *job, enum torc_status status)
{
    return job->guesses != 0 && (status != TORC_STATUS_UPGRADE || job->lacks_lists) &&
           (status != TORC_STATUS_FORBIDDEN || !job->asks_declared);
}

static void end_asking(struct job *job)
{
    if (--job->asking != 0)
        return;
    const struct question *failed = job->failed;
    const bool has_time = door_of(job)->now_ns < job->command->deadline_ns;
    if (job->verdict == DRAFT_WATCH_BROKEN)
        end(job, JOB_WATCH_BROKEN);
    else if (job->verdict == DRAFT_CHANGED)
        conflict(job);
    else if (failed != NULL && has_time && may_blame_guess(job, failed->failure.status))
        job->guesses_max = job->guesses / 4;
    else if (failed != NULL)
        take_failure(job, &failed->task, &failed->failure);
    job_resume(job);
}

static void answered(struct task *task, const struct torc_acted *acted)
{
    struct question *question = (struct question *)task;
    struct job *job = task->context;
    if (acted->outcome == TORC_DONE) {
        const enum draft_verdict verdict = draft_learn(&job->draft, &question->list, acted->done);
        job->verdict = verdict > job->verdict ? verdict : job->verdict;
    } else {
        question->failure = *acted;
        job->failed = question;
    }
    end_asking(job);
}

/* Each key has a list of its own. They share packets, and none waits for another partition. */
static void ask(struct job *job)
{
    struct draft *draft = &job->draft;
    job->asking = 1;
    job->failed = NULL;
    job->verdict = DRAFT_AGREES;
    for (struct draft_key *key = draft->keys; key != NULL; key = key->next) {
        if (!key->state.is_wanted)
            continue;
        struct question *question = scratch_take(&job->lists, sizeof *question);
        if (question == NULL || !draft_question(draft, key, &job->lists, &question->list)) {
            draft->lacks_memory = true;
            break;
        }
        question->task = (struct task){.command = job->command,
            .action = question->list.action,
            .count = question->list.count,
            .flags = question->list.writes ? TORC_LIST_TRY : 0,
            .may_divide = true,
            .ended = answered,
            .context = job};
        job->asking++;
        task_submit(&question->task);
    }
    draft_return(draft, DRAFT_GUESS);
    job->keys_used = draft_keys_used(draft);
    end_asking(job);
}

/* ---- the commit ---- */

static void log_parts(const struct job *job)
{
    if (!job->may_write || door_of(job)->has_logged_parts)
        return;
    door_of(job)->has_logged_parts = true;
    (void)fprintf(stderr,
        "torc-redis: client %" PRIu64 " sent a %s that is too large for one transaction, so it "
        "takes effect in parts. This is logged once\n",
        job->command->connection->id, job->command->kind->name);
}

static void take_commit(struct job *job, const struct torc_done *done)
{
    for (uint32_t i = 0; i < job->commit.count; i++)
        if (job->commit.into[i] != NULL)
            *job->commit.into[i] = done[i];
    for (uint32_t i = 0; i < job->count; i++)
        if (job->step[i].done != NULL)
            step_committed(&job->step[i]);
    if (!job->is_alone || job->step->next != PLAN_PART) {
        end(job, JOB_DONE);
        return;
    }
    log_parts(job);
    job->checkpoint = (struct job_checkpoint){job->step->plan, job->step->reply.buffer.used};
    job->has_parts = job->is_stale = true;
    command_extend(job->command);
}

static void committed(struct task *task, const struct torc_acted *acted)
{
    struct job *job = task->context;
    const struct draft_list *list = &job->commit;
    if (acted->outcome == TORC_DONE)
        take_commit(job, acted->done);
    else if (acted->outcome != TORC_REFUSED || acted->status != TORC_STATUS_MISMATCH)
        take_failure(job, task, acted);
    else if (acted->refused < list->watched ||
             (list->watched != 0 && list->watched == list->expected))
        end(job, JOB_WATCH_BROKEN);
    else
        conflict(job);
    job_resume(job);
}

static void commit(struct job *job)
{
    struct command *command = job->command;
    if (!draft_commit(&job->draft, &job->lists, &job->commit)) {
        refuse(job, JOB_FAILED, ERROR_NO_MEMORY);
    } else if (job->commit.count == 0) {
        take_commit(job, NULL);
        job->has_work = true;
    } else {
        command->task = (struct task){.command = command,
            .action = job->commit.action,
            .count = job->commit.count,
            .flags = job->is_alone ? 0 : TORC_LIST_NO_VERSIONS,
            .may_divide = may_divide(job) && job->commit.expected == 0,
            .ended = committed,
            .context = job};
        task_submit(&command->task);
    }
}

/* ---- all of it ---- */

/* Only a script can guess a key that it will not use. */
static bool is_too_large(const struct job *job)
{
    if (job->script == NULL && !job->is_alone)
        return job->draft.key_count > TORC_LIST_KEYS_MAX;
    return (job->draft.is_full && job->guesses == 0) ||
           (!job->is_alone && job->keys_used > TORC_LIST_KEYS_MAX);
}

static void work(struct job *job)
{
    struct draft *draft = &job->draft;
    enum step_result result = STEP_REPLIED;
    scratch_free(&job->lists);
    if (job->is_stale && door_of(job)->now_ns >= job->command->deadline_ns &&
        (job->conflicts != 0 || job->turn.begin != NULL)) {
        refuse(job, JOB_FAILED, ERROR_BUSY_KEYS);
        return;
    }
    if (job->is_stale)
        begin_again(job);
    job->guesses = 0;
    job->asks_declared = false;
    for (; job->at < job->count && !job->has_ended && !draft->lacks_memory; job->at++) {
        result = run_step(job, &job->step[job->at]);
        if (result == STEP_ASKS || result == STEP_PAUSES || draft->is_full)
            break;
    }
    if (job->has_ended || result == STEP_PAUSES)
        return;
    if (draft->lacks_memory)
        refuse(job, JOB_FAILED, ERROR_NO_MEMORY);
    else if (is_too_large(job))
        refuse(job, JOB_TOO_LARGE, ERROR_TOO_LARGE);
    else if ((result == STEP_ASKS ? may_lose(job) : !job->has_parts && must_queue(job)) &&
             !has_turn(job))
        return;
    else if (result == STEP_ASKS)
        ask(job);
    else
        commit(job);
}

/* If a call from here leads here again, the outer one repeats its loop. */
void job_resume(struct job *job)
{
    job->has_work = true;
    if (job->is_working)
        return;
    job->is_working = true;
    while (job->has_work && !job->has_ended) {
        job->has_work = false;
        work(job);
    }
    job->is_working = false;
    if (!job->has_ended)
        return;
    struct door *door = door_of(job);
    if (job->outcome == JOB_DONE || job->outcome == JOB_WATCH_BROKEN)
        lanes_advance(&job->turn, door->now_ns + door_answer_ns(door));
    lanes_leave(&door->lanes, &job->turn);
    job->ended(job);
}
