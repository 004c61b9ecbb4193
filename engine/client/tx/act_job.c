/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/client/tx/act_job.h"

#include <torc/error.h>

#include "engine/client/lists.h"

static struct act_jobs *jobs_of(const struct act_job *job)
{
    return job->is_paused ? &job->acts->paused : &job->acts->running;
}

static void append(struct act_job *job)
{
    struct act_jobs *jobs = jobs_of(job);
    job->before = jobs->last;
    job->next = NULL;
    *(jobs->last != NULL ? &jobs->last->next : &jobs->first) = job;
    jobs->last = job;
}

static void unlist(const struct act_job *job)
{
    struct act_jobs *jobs = jobs_of(job);
    *(job->before != NULL ? &job->before->next : &jobs->first) = job->next;
    *(job->next != NULL ? &job->next->before : &jobs->last) = job->before;
}

void act_job_add(struct client_acts *acts, struct act_job *job, const struct act_job_kind *kind)
{
    *job = (struct act_job){.kind = kind, .acts = acts};
    append(job);
}

void act_job_free(struct act_job *job)
{
    unlist(job);
    job->acts->calls -= job->calls;
    job->acts->memory.give(job);
}

void act_job_pause(struct act_job *job, uint64_t due_ns)
{
    if (!job->is_paused) {
        unlist(job);
        job->is_paused = true;
        append(job);
    }
    job->due_ns = due_ns;
    if (due_ns < job->acts->wake_ns)
        job->acts->wake_ns = due_ns;
}

int act_job_submit(struct act_job *job, const struct client_call *call)
{
    const int status = call->operation == WIRE_OP_SESSION_OPEN
                           ? client_core_open_session(job->acts->core, call)
                           : client_core_submit(job->acts->core, call);
    job->calls += status == 0;
    job->acts->calls += status == 0;
    return status;
}

void act_job_answered(struct act_job *job)
{
    job->calls--;
    job->acts->calls--;
}

/* ---- settling ---- */

int act_job_settle(struct act_job *job, uint64_t deadline_ns)
{
    const int status = client_core_settle(job->acts->core, NULL, deadline_ns);
    job->calls += status == 0;
    job->acts->calls += status == 0;
    return status;
}

int client_acts_settle(struct client_acts *acts, uint64_t deadline_ns)
{
    struct act_job *job = acts->unknown;
    const int status = job != NULL ? job->kind->settle(job, deadline_ns) : -TORC_EINVAL;
    if (status == 0) {
        acts->unknown = NULL;
        acts->counters.settled++;
    }
    return status;
}

static struct act_job *find_settled(const struct act_jobs *jobs, const void *context)
{
    struct act_job *job = jobs->first;
    while (job != NULL && job->settler != context)
        job = job->next;
    return job;
}

void client_acts_interrupt(struct client_acts *acts, const void *context)
{
    struct act_job *job = find_settled(&acts->running, context);
    if (job != NULL || (job = find_settled(&acts->paused, context)) != NULL)
        job->kind->interrupt(job);
}

/* ---- cancelling ---- */

static uint32_t cancel_among(const struct act_jobs *jobs, struct client_choice choice)
{
    uint32_t found = 0;
    for (struct act_job *job = jobs->first; job != NULL; job = job->next)
        found += job->kind->cancel != NULL && job->kind->cancel(job, choice);
    return found;
}

uint32_t client_acts_cancel(struct client_acts *acts, struct client_choice choice)
{
    return cancel_among(&acts->running, choice) + cancel_among(&acts->paused, choice);
}

/* ---- all jobs ---- */

void client_acts_init(
    struct client_acts *acts, struct client_core *core, struct client_memory memory)
{
    *acts = (struct client_acts){.core = core, .memory = memory, .wake_ns = UINT64_MAX};
}

static bool has_new_ring(const struct client_acts *acts)
{
    return acts->rings != client_core_counters(acts->core)->rings;
}

uint64_t client_acts_wake_ns(const struct client_acts *acts)
{
    return acts->paused.first != NULL && has_new_ring(acts) ? acts->now_ns : acts->wake_ns;
}

/* Resumes the jobs that are due, and those that waited for a ring, if that `is_new`. */
static __attribute__((noinline)) void resume_due(
    struct client_acts *acts, uint64_t now_ns, bool is_new)
{
    acts->rings = client_core_counters(acts->core)->rings;
    acts->wake_ns = UINT64_MAX;
    /* A job that resumes removes no other job, and those that pause now go behind `last`. */
    const struct act_job *last = acts->paused.last;
    for (struct act_job *job = acts->paused.first, *next; job != NULL; job = next) {
        next = job == last ? NULL : job->next;
        if (now_ns < job->due_ns && !(is_new && job->awaits_ring)) {
            act_job_pause(job, job->due_ns);
            continue;
        }
        unlist(job);
        job->is_paused = job->awaits_ring = job->awaits_unlock = false;
        append(job);
        job->kind->resume(job);
    }
}

void client_acts_step(struct client_acts *acts, uint64_t now_ns)
{
    const bool is_new = has_new_ring(acts);
    acts->now_ns = now_ns;
    if (now_ns >= acts->wake_ns || is_new)
        resume_due(acts, now_ns, is_new);
}

static struct act_job *any_job(const struct client_acts *acts)
{
    return acts->running.first != NULL ? acts->running.first : acts->paused.first;
}

void client_acts_forget(struct client_acts *acts)
{
    for (struct act_job *job; (job = any_job(acts)) != NULL;)
        job->kind->free(job);
    if (acts->voids != NULL)
        acts->memory.give(acts->voids);
    acts->voids = NULL;
    acts->unknown = NULL;
    acts->lists = acts->places = 0;
    acts->wake_ns = UINT64_MAX;
}

void client_acts_stop(struct client_acts *acts)
{
    for (struct act_job *job; (job = any_job(acts)) != NULL;)
        job->kind->stop(job);
    client_acts_forget(acts);
}
