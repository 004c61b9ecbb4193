/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Runs the generator in real time: one thread, with one or many clients of libtorc.
 */
#ifndef LOAD_RUN_H
#define LOAD_RUN_H

#include "tools/load/load.h"

struct load_job {
    struct load_plan plan;
    enum torc_read_level level;
    uint64_t timeout_ns;   /* of a call */
    bool spin;             /* never sleep */
    unsigned signals;      /* the run ends early when load_signals() is more than this */
    FILE *history;         /* or NULL */
    uint32_t first_client; /* number of the first client in the history */
    /* Gets each call after load_end; may be NULL. Context: inside load_run_go. */
    void (*ended)(void *context, const struct load_call *call, const struct torc_result *result,
        uint64_t now_ns);
    void *context;
};

struct load_run;

/* The clients stay the caller's. NULL: no memory. */
struct load_run *load_run_create(
    const struct load_job *job, struct torc_client *const *client, uint32_t clients);
void load_run_free(struct load_run *run);

/* Returns when all calls have ended. Call it once for a run. */
void load_run_go(struct load_run *run, struct load_result *result);

/* Calls that ended so far. Any thread. */
uint64_t load_run_ended(const struct load_run *run);

#endif
