/* SPDX-License-Identifier: BSD-3-Clause */
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

#include "tools/cli/bench/bench.h"

#define SHOWN_NS 200000000u

struct bench_thread {
    const struct bench *bench;
    struct load_run *run;
    struct load_result result;
    pthread_t thread;
    bool runs;
};

/* ---- processor time ---- */

/* Of this process, of the servers named, and the calls that ended: all so far. */
struct bench_cpu {
    uint64_t own_ns, servers_ns, calls;
};

/* Of all threads of a process, as the kernel counts it; 0: there is none such. */
static uint64_t process_ns(int pid)
{
    char path[32], text[1024];
    unsigned long long user = 0, system = 0;
    snprintf(path, sizeof path, "/proc/%d/stat", pid);
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return 0;
    text[fread(text, 1, sizeof text - 1, file)] = 0;
    fclose(file);
    const char *fields = strrchr(text, ')'); /* its name may hold anything */
    if (fields == NULL ||
        sscanf(fields + 1, "%*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %llu %llu", &user,
            &system) != 2)
        return 0;
    return (user + system) * (1000000000u / (uint64_t)sysconf(_SC_CLK_TCK));
}

static struct bench_cpu cpu_now(const struct bench *bench, const struct bench_thread *thread)
{
    const struct bench_options *options = bench->options;
    struct bench_cpu cpu = {0};
    struct timespec own;
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &own);
    cpu.own_ns = (uint64_t)own.tv_sec * 1000000000u + (uint64_t)own.tv_nsec;
    for (uint32_t i = 0; i < options->servers; i++)
        cpu.servers_ns += process_ns(options->server[i]);
    for (uint64_t i = 0; i < options->threads; i++)
        cpu.calls += load_run_ended(thread[i].run);
    return cpu;
}

/* ---- threads ---- */

static void *thread_main(void *argument)
{
    struct bench_thread *thread = argument;
    prctl(PR_SET_TIMERSLACK, 1); /* calls are due when they are due */
    load_run_go(thread->run, &thread->result);
    return NULL;
}

/* The part of a whole that comes before thread `number`. */
static uint64_t share(const struct bench *bench, uint64_t whole, uint64_t number)
{
    return whole * number / bench->options->threads;
}

/* Each thread has clients, values, and what it draws, of its own, and its part of the load. */
static bool prepare(
    struct bench *bench, struct load_job job, struct bench_thread *thread, uint64_t number)
{
    const uint64_t first = share(bench, bench->clients, number);
    const uint64_t clients = share(bench, bench->clients, number + 1) - first;
    struct load_plan *plan = &job.plan;
    job.first_client = (uint32_t)first;
    plan->first_key = share(bench, plan->keys, number);
    plan->calls = share(bench, plan->calls, number + 1) - share(bench, plan->calls, number);
    plan->rate /= (double)bench->options->threads;
    plan->first_value = (bench->values++ & 0xffffffffu) << 32;
    plan->random = prng_next(&(struct prng){.state = bench->random + bench->values});
    thread->bench = bench;
    thread->run = load_run_create(&job, &bench->client[first], (uint32_t)clients);
    return thread->run != NULL;
}

/* ---- progress ---- */

static void show(const struct bench *bench, const struct bench_thread *thread, const char *what,
    uint64_t begun_ns, uint64_t *last)
{
    uint64_t ended = 0;
    if (!load_options.progress && !isatty(STDERR_FILENO))
        return;
    for (uint64_t i = 0; i < bench->options->threads; i++)
        ended += load_run_ended(thread[i].run);
    fprintf(stderr, "\r%-22s %5.1f s %12llu calls %10.0f/s ", what,
        (double)(load_now_ns() - begun_ns) / 1e9, (unsigned long long)ended,
        (double)(ended - *last) * 1e9 / SHOWN_NS);
    *last = ended;
}

/* What was used from the end of the warm-up to the end of all calls. */
static struct bench_cpu wait_for_all(
    const struct bench *bench, struct bench_thread *thread, const char *what, uint64_t warmup_ns)
{
    const uint64_t begun = load_now_ns();
    uint64_t last = 0;
    cli_sleep_ns(warmup_ns);
    const struct bench_cpu before = cpu_now(bench, thread);
    for (uint64_t i = 0; i < bench->options->threads; i++) {
        struct timespec until;
        do {
            clock_gettime(CLOCK_REALTIME, &until);
            until.tv_nsec += SHOWN_NS;
            until.tv_sec += until.tv_nsec / 1000000000;
            until.tv_nsec %= 1000000000;
            show(bench, thread, what, begun, &last);
        } while (thread[i].runs && pthread_timedjoin_np(thread[i].thread, NULL, &until) != 0);
    }
    if (load_options.progress || isatty(STDERR_FILENO))
        fprintf(stderr, "\r%78s\r", "");
    const struct bench_cpu after = cpu_now(bench, thread);
    return (struct bench_cpu){after.own_ns - before.own_ns, after.servers_ns - before.servers_ns,
        after.calls - before.calls};
}

/* ---- runs ---- */

/* Runs a job with all threads. False: no memory, or no threads. */
static bool run(struct bench *bench, const struct load_job *job, const char *what,
    struct load_result *result, struct bench_cpu *cpu)
{
    const uint64_t threads = bench->options->threads;
    struct bench_thread *thread = calloc(threads, sizeof *thread);
    bool whole = thread != NULL;
    memset(result, 0, sizeof *result);
    for (uint64_t i = 0; i < threads && whole; i++)
        whole = prepare(bench, *job, &thread[i], i);
    for (uint64_t i = 0; i < threads && whole; i++)
        whole = thread[i].runs =
            pthread_create(&thread[i].thread, NULL, thread_main, &thread[i]) == 0;
    if (whole)
        *cpu = wait_for_all(bench, thread, what, job->plan.warmup_ns);
    else
        cli_say(bench->options->cli, "not enough memory for %llu clients with %llu calls each",
            (unsigned long long)bench->clients, (unsigned long long)bench->options->cli->window);
    for (uint64_t i = 0; i < threads && thread != NULL; i++) {
        if (thread[i].runs && whole)
            load_result_merge(result, &thread[i].result);
        else if (thread[i].runs)
            pthread_join(thread[i].thread, NULL);
        load_run_free(thread[i].run);
    }
    free(thread);
    return whole;
}

static struct load_job job_of(const struct bench *bench)
{
    const struct bench_options *options = bench->options;
    const struct cli *cli = options->cli;
    const struct load_plan plan = {.keys = load_options.keys,
        .prefix = bench->prefix,
        .distribution = options->distribution,
        .exponent = options->exponent,
        .shares = {.gets = (uint32_t)load_options.reads,
            .puts = 100 - (uint32_t)load_options.reads},
        .sizes = {.min = (uint32_t)load_options.value_bytes,
            .max = (uint32_t)load_options.value_bytes},
        .window = (uint32_t)cli->window,
        .together = options->together,
        .duration_ns = load_options.seconds_ns,
        .warmup_ns = options->warmup_ns};
    return (struct load_job){.plan = plan,
        .level = (enum torc_read_level)cli->level,
        .timeout_ns = cli->timeout_ns,
        .spin = options->spin,
        .history = bench->history};
}

static uint64_t lost(const struct load_result *result)
{
    uint64_t calls = 0;
    for (unsigned i = 0; i < LOAD_KINDS; i++)
        calls += result->pass[i].refused + result->pass[i].unknown + result->pass[i].wrong;
    return calls;
}

bool bench_fill(struct bench *bench)
{
    struct load_job job = job_of(bench);
    struct bench_cpu cpu;
    job.plan.distribution = LOAD_SEQUENTIAL;
    job.plan.shares = (struct load_shares){.puts = 1};
    job.plan.calls = job.plan.keys;
    job.plan.warmup_ns = 0;
    if (!run(bench, &job, "filling", &bench->result, &cpu))
        return false;
    if (load_interrupted())
        return false;
    if (lost(&bench->result) == 0)
        return true;
    cli_say(bench->options->cli,
        "%llu of %llu keys could not be written: torc status shows how full the cluster is",
        (unsigned long long)lost(&bench->result), (unsigned long long)job.plan.keys);
    return false;
}

static void measure(const struct load_result *result, double rate, const struct bench_cpu *cpu,
    struct bench_trial *trial)
{
    struct load_pass all = {0};
    for (unsigned i = 0; i < LOAD_KINDS; i++)
        load_pass_merge(&all, &result->pass[i]);
    all.done += all.not_found; /* answered, too */
    const struct histogram *latency = &all.latency;
    const double calls = cpu->calls != 0 ? (double)cpu->calls : 1;
    *trial = (struct bench_trial){.asked = rate,
        .reached = load_pass_per_second(&all),
        .p50_us = (double)histogram_percentile(latency, 50) / 1e3,
        .p90_us = (double)histogram_percentile(latency, 90) / 1e3,
        .p99_us = (double)histogram_percentile(latency, 99) / 1e3,
        .p999_us = (double)histogram_percentile(latency, 99.9) / 1e3,
        .p9999_us = (double)histogram_percentile(latency, 99.99) / 1e3,
        .max_us = (double)latency->max_ns / 1e3,
        .late_us = (double)histogram_percentile(&result->late, 99) / 1e3,
        .cpu_us = (double)cpu->own_ns / 1e3 / calls,
        .servers_us = (double)cpu->servers_ns / 1e3 / calls,
        .lost = lost(result),
        .unsent = result->unsent};
}

bool bench_try(
    struct bench *bench, double rate, struct bench_trial *trial, struct load_result *result)
{
    struct load_job job = job_of(bench);
    char what[32] = "closed loop";
    struct bench_cpu cpu;
    job.plan.pace = rate > 0 ? bench->options->pace : LOAD_CLOSED;
    job.plan.rate = rate;
    if (rate > 0)
        snprintf(what, sizeof what, "%.0f/s", rate);
    if (!run(bench, &job, what, result, &cpu) || load_interrupted())
        return false;
    measure(result, rate, &cpu, trial);
    return true;
}
