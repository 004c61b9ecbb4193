/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/host/threads/start.h"

#include <errno.h>
#include <stdio.h>

#include "drivers/host/diagnostics/crash.h"
#include "drivers/host/host.h"
#include "drivers/host/machine/numa.h"
#include "drivers/os.h"
#include "engine/base/assert.h"

#define REPORT_NS 200000000u
#define LOG_NS    10000000000u /* between two lines of progress in the log */

/* ---- progress ---- */

static pthread_mutex_t progress_lock = PTHREAD_MUTEX_INITIALIZER; /* for each progress_line */

void host_progress(struct torc_node *node, const char *line)
{
    pthread_mutex_lock(&progress_lock);
    snprintf(node->progress_line, sizeof node->progress_line, "%s", line);
    pthread_mutex_unlock(&progress_lock);
    if (node->progress != NULL && line[0] != 0)
        node->progress(node->progress_context, line);
}

void host_progress_text(const struct torc_node *node, char *text, size_t bytes)
{
    pthread_mutex_lock(&progress_lock);
    snprintf(text, bytes, "%s", node->progress_line);
    pthread_mutex_unlock(&progress_lock);
}

struct reported {
    uint64_t steps, logged_ns;
};

static void report(struct torc_node *node, const struct host_stage *stage, struct reported *last)
{
    const uint64_t steps = __atomic_load_n(&stage->steps, __ATOMIC_RELAXED);
    char bytes[32], total[32], line[128];
    if (steps == last->steps)
        return;
    last->steps = steps;
    host_bytes_text(__atomic_load_n(&stage->bytes, __ATOMIC_RELAXED), bytes, sizeof bytes);
    host_bytes_text(stage->total, total, sizeof total);
    snprintf(line, sizeof line, "%s: %s of %s %s", stage->what, bytes, total, stage->done);
    host_progress(node, line);
    if (host_now_ns() < last->logged_ns + LOG_NS)
        return;
    last->logged_ns = host_now_ns();
    host_trace(&node->trace, "%s", line);
}

/* ---- threads ---- */

struct starter {
    const struct node_jobs *jobs;
    uint32_t first, stride; /* of its jobs */
    bool has_thread;
    pthread_t thread;
};

static void run_jobs(const struct starter *starter)
{
    for (uint32_t i = starter->first; i < starter->jobs->count; i += starter->stride)
        starter->jobs->run(starter->jobs->argument, i);
}

static void *starter_main(void *argument)
{
    void *crash_stack = host_crash_enter(); /* a replay runs the code of services */
    run_jobs(argument);
    host_crash_leave(crash_stack);
    return NULL;
}

/* A program may already poll on the workers' processors. The thread then takes the others of the
 * same NUMA node, if there are any, so that the pages that it touches are still local. False: it
 * may run anywhere. */
static bool choose_cores(const struct torc_node *node, unsigned worker, cpu_set_t *cores)
{
    cpu_set_t spare;
    if (!node->program.polls) {
        host_cores_of_worker(&node->cores, worker, cores);
        return true;
    }
    if (host_numa_of_worker(&node->cores, worker, "", cores) < 0)
        return false;
    CPU_AND(&spare, cores, &node->cores.workers);
    CPU_XOR(&spare, cores, &spare);
    if (host_cores_are_usable(&spare))
        *cores = spare;
    return true;
}

static bool start_thread(const struct torc_node *node, struct starter *starter)
{
    pthread_attr_t attributes;
    cpu_set_t cores;
    char name[16];
    if (pthread_attr_init(&attributes) != 0)
        return false;
    if (choose_cores(node, starter->first, &cores))
        pthread_attr_setaffinity_np(&attributes, sizeof cores, &cores);
    snprintf(name, sizeof name, "start-%u", (uint8_t)starter->first);
    const int error = os_thread_start(&starter->thread, &attributes, name, starter_main, starter);
    pthread_attr_destroy(&attributes);
    return error == 0;
}

void host_stage_run(struct torc_node *node, struct host_stage *stage, const struct node_jobs *jobs)
{
    const uint32_t threads = stage->threads < jobs->count ? stage->threads : jobs->count;
    struct reported last = {.steps = UINT64_MAX, .logged_ns = host_now_ns()};
    struct starter starter[TORC_WORKERS_MAX];
    TORC_ASSERT(threads > 0 && threads <= TORC_WORKERS_MAX);
    report(node, stage, &last);
    for (uint32_t i = 0; i < threads; i++) {
        starter[i] = (struct starter){.jobs = jobs, .first = i, .stride = threads};
        starter[i].has_thread = start_thread(node, &starter[i]);
    }
    for (uint32_t i = 0; i < threads;) {
        const struct timespec until = os_timespec(os_clock_ns(CLOCK_REALTIME) + REPORT_NS);
        if (!starter[i].has_thread)
            run_jobs(&starter[i++]);
        else if (pthread_timedjoin_np(starter[i].thread, NULL, &until) != ETIMEDOUT)
            i++;
        report(node, stage, &last);
    }
}
