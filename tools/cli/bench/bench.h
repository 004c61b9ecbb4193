/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The verb bench: measures a running cluster.
 *
 *   cmd_bench.c       which measurements are made, one after the other
 *   bench_options.c   the options
 *   bench_clients.c   opens the clients and their ports
 *   bench_trial.c     one measurement: threads, and the progress
 *   bench_report.c    text, JSON and plots
 */
#ifndef CLI_BENCH_BENCH_H
#define CLI_BENCH_BENCH_H

#include <torc/port.h>

#include "tools/cli/bench/load.h"

#define BENCH_TRIALS_MAX  128u
#define BENCH_DEVICES_MAX 16u
#define BENCH_SERVERS_MAX 16u

struct bench_options {
    struct cli *cli;
    uint64_t rate; /* calls a second; 0: a closed loop */
    enum load_pace pace;
    enum load_distribution distribution;
    double exponent;
    uint64_t batch, threads;
    uint64_t warmup_ns;
    uint64_t search_us, steps; /* 0: not asked for */
    bool spin, together;
    const char *latency_svg, *curve_svg;
    const char *net; /* the driver */
    bool hugepages;
    const char *device[BENCH_DEVICES_MAX];
    uint32_t devices;
    const char *gateway;
    uint32_t ip;
    uint8_t ip_bits;
    int server[BENCH_SERVERS_MAX]; /* processes whose processor time is told, too */
    uint32_t servers;
};

extern const struct cli_row bench_rows[];

/*
 * The options that were read into bench_rows, together with `cli`. NULL after a line on stderr:
 * they cannot be combined.
 */
const struct bench_options *bench_options_of(struct cli *cli);

/* What remains of a trial. */
struct bench_trial {
    double asked, reached; /* calls a second; asked 0: a closed loop */
    double p50_us, p90_us, p99_us, p999_us, p9999_us, max_us;
    double late_us;    /* p99 of how long after it was due a call began */
    double cpu_us;     /* of this process, a call */
    double servers_us; /* of the servers named, likewise */
    uint64_t lost;     /* calls refused, of unknown outcome, or with a value that nobody wrote */
    uint64_t unsent;   /* due, and never begun */
};

struct bench {
    const struct bench_options *options;
    struct torc_client **client;
    uint32_t clients;
    struct torc_port *port[BENCH_DEVICES_MAX]; /* xdp: one; dpdk: one for each device */
    uint64_t random;
    uint64_t values; /* numbers given out, in units of 2^32 */
    char prefix[LOAD_KEY_BYTES - 24];
    FILE *history;
    struct bench_trial trial[BENCH_TRIALS_MAX];
    unsigned trials;
    unsigned best;             /* of a search; BENCH_TRIALS_MAX: none passed */
    struct load_result result; /* of the last trial, or the best */
};

/* ---- bench_clients.c ---- */

/* Opens all clients, which have the ring then. What to exit with, after a line on stderr. */
int bench_connect(struct bench *bench);
void bench_disconnect(struct bench *bench);

/* ---- bench_trial.c ---- */

/* Puts each key once. False after a line on stderr: not all of them were taken. */
bool bench_fill(struct bench *bench);

/*
 * `rate` calls a second, 0: a closed loop. Its figures go to *trial, all of it to *result. False
 * after a line on stderr: no memory, or interrupted.
 */
bool bench_try(
    struct bench *bench, double rate, struct bench_trial *trial, struct load_result *result);

/* ---- bench_report.c ---- */

void bench_print(const struct bench *bench);
/* False after a line on stderr: a file could not be written. */
bool bench_plot(const struct bench *bench);

#endif
