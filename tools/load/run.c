/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/load/run.h"

#include <poll.h>
#include <stdlib.h>
#include <time.h>

#define WAIT_MAX_NS 100000000u

struct load_run {
    struct load_job job;
    struct load_generator generator;
    struct torc_client *const *client;
    uint32_t clients;
    uint64_t ended;       /* calls; read by other threads */
    struct pollfd wait[]; /* [clients] */
};

static void ended(void *context, const struct torc_result *result)
{
    struct load_call *call = context;
    struct load_run *run = call->owner;
    const struct load_job *job = &run->job;
    const uint64_t now = load_now_ns();
    load_end(&run->generator, call, result, now);
    if (job->history != NULL)
        load_history(job->history, job->first_client + call->client, call, result, now);
    if (job->ended != NULL)
        job->ended(job->context, call, result, now);
    __atomic_store_n(&run->ended, run->ended + 1, __ATOMIC_RELAXED);
}

static bool submit(struct load_call *call)
{
    const struct load_run *run = call->owner;
    struct torc_client *torc = run->client[call->client];
    const uint64_t timeout = run->job.timeout_ns;
    const size_t bytes = call->value_bytes, key = call->name_bytes;
    switch (call->kind) {
    case LOAD_GET:
        return torc_client_get_at(torc, call->name, key, run->job.level, timeout, ended, call) == 0;
    case LOAD_DELETE:
        return torc_client_delete(torc, call->name, key, timeout, ended, call) == 0;
    case LOAD_CAS:
        return torc_client_cas(torc, call->name, key, call->value, bytes, call->expected, timeout,
                   ended, call) == 0;
    default:
        return torc_client_put(torc, call->name, key, call->value, bytes, timeout, ended, call) ==
               0;
    }
}

/* Begins the calls that may begin. Returns how many are in flight. */
static uint32_t fill(struct load_run *run)
{
    const bool is_closed = run->job.plan.pace == LOAD_CLOSED;
    uint32_t pending = 0;
    run->generator.stopped = load_signals() > run->job.signals;
    if (!is_closed)
        load_begin_due(&run->generator, load_now_ns());
    for (uint32_t i = 0; i < run->clients; i++) {
        if (is_closed)
            load_refill(&run->generator, i, load_now_ns());
        pending += torc_client_pending(run->client[i]);
    }
    return pending;
}

/* The time until a client's next timer, or until the next call of an open loop. */
static uint64_t idle_ns(const struct load_run *run)
{
    uint64_t idle = WAIT_MAX_NS;
    for (uint32_t i = 0; i < run->clients; i++) {
        const uint64_t wake = torc_client_wake_ns(run->client[i]);
        idle = wake < idle ? wake : idle;
    }
    if (run->job.plan.pace == LOAD_CLOSED)
        return idle;
    const uint64_t now = load_now_ns(), due_ns = run->generator.due_ns;
    const uint64_t until_due = due_ns > now ? due_ns - now : 0;
    return until_due < idle ? until_due : idle;
}

/*
 * Sends and receives for the clients that have something to do, and waits if none has. Each poll of
 * a client is a system call, so of many clients only those with packets or timers are polled.
 */
static void turn(struct load_run *run)
{
    uint32_t done = 0;
    for (uint32_t i = 0; i < run->clients; i++)
        if (run->clients == 1 || run->wait[i].fd < 0 || run->wait[i].revents != 0 ||
            torc_client_wake_ns(run->client[i]) == 0)
            done += (uint32_t)torc_client_poll(run->client[i], 0);
    const uint64_t wait_ns = done > 0 || run->job.spin || run->wait[0].fd < 0 ? 0 : idle_ns(run);
    const struct timespec timeout = {.tv_nsec = (long)wait_ns};
    if (wait_ns != 0 || run->clients > 1)
        ppoll(run->wait, run->clients, &timeout, NULL);
}

void load_run_go(struct load_run *run, struct load_result *result)
{
    struct load_generator *generator = &run->generator;
    const bool first = result->pass[0].begun_ns == 0;
    load_start(generator, result, load_now_ns());
    while (fill(run) > 0 || load_wants_more(generator, load_now_ns()))
        turn(run);
    const uint64_t now = load_now_ns();
    if (run->job.plan.pace != LOAD_CLOSED && run->job.plan.calls == 0)
        while (generator->due_ns < generator->until_ns && !load_interrupted())
            load_drop_due(generator, now);
    for (unsigned i = 0; i < LOAD_KINDS && first; i++) {
        result->pass[i].name = load_kind_names[i];
        result->pass[i].begun_ns = generator->counted_ns;
        result->pass[i].ended_ns = load_now_ns();
    }
}

uint64_t load_run_ended(const struct load_run *run)
{
    return __atomic_load_n(&run->ended, __ATOMIC_RELAXED);
}

struct load_run *load_run_create(
    const struct load_job *job, struct torc_client *const *client, uint32_t clients)
{
    struct load_run *run = calloc(1, sizeof *run + clients * sizeof run->wait[0]);
    if (run == NULL)
        return NULL;
    run->job = *job;
    run->client = client;
    run->clients = clients;
    for (uint32_t i = 0; i < clients; i++)
        run->wait[i] = (struct pollfd){.fd = torc_client_fd(client[i]), .events = POLLIN};
    if (load_generator_init(&run->generator, &job->plan, clients, submit, run))
        return run;
    load_run_free(run);
    return NULL;
}

void load_run_free(struct load_run *run)
{
    if (run != NULL)
        load_generator_free(&run->generator);
    free(run);
}
