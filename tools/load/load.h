/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The load generator of torc load, torc bench, the benchmarks and the tests.
 *
 * Without I/O and clocks:
 *   generator.h   which call begins when, and what came of it
 *   call.h        a call, the window of calls    value.h    what calls write, and its check
 *   arrivals.h    when calls are due             keys.h     which key is next
 *   search.h      the highest rate that passes
 *
 * For the command line:
 *   run.h         the generator with libtorc     plot.h     latencies as SVG
 *   report.c      clock, signals, figures and histories: the functions below
 */
#ifndef LOAD_LOAD_H
#define LOAD_LOAD_H

#include <jansson.h>
#include <stdio.h>

#include "tools/load/generator.h"

extern const char *const load_kind_names[LOAD_KINDS];

/* CLOCK_MONOTONIC, so that histories of processes on one machine can be put together. */
uint64_t load_now_ns(void);

/* SIGINT and SIGTERM end a load early; true: one came. */
void load_catch_signals(void);
bool load_interrupted(void);
unsigned load_signals(void); /* how many came */

/* Adds what `from` counted; the time is from the first beginning to the last end. */
void load_pass_merge(struct load_pass *to, const struct load_pass *from);
void load_result_merge(struct load_result *to, const struct load_result *from);
double load_pass_seconds(const struct load_pass *pass);
double load_pass_per_second(const struct load_pass *pass);
json_t *load_pass_json(const struct load_pass *pass);
void load_pass_print(const struct load_pass *pass);

/* Writes one line of JSON for a call that has ended. Any thread. */
void load_history(FILE *file, uint32_t client, const struct load_call *call,
    const struct torc_result *result, uint64_t end_ns);

#endif
