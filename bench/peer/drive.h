/* SPDX-License-Identifier: BSD-3-Clause
 *
 * One load for all stores. Keys, values, arrivals, checks and the accounting are the same code for
 * each, so only the store and its client differ. A store gets calls from the generator, and reports
 * each result to drive_ended. Any error ends the program.
 */
#ifndef BENCH_PEER_DRIVE_H
#define BENCH_PEER_DRIVE_H

#include <sys/types.h>

#include "tools/load/generator.h"

#define DRIVE_SERVERS_MAX 64u
#define DRIVE_USAGE                                                                                \
    "  keys=N key=BYTES prefix=TEXT value=BYTES draw=uniform|zipf|turn\n"                          \
    "  reads=PERCENT deletes=PERCENT clients=N window=N together=1 rate=PER-SECOND\n"              \
    "  warmup=S seconds=S, or calls=N\n"

struct drive_load {
    struct load_plan plan;
    uint32_t clients;
    bool is_cued; /* stdin says when the measurement begins and ends */
    unsigned servers;
    pid_t server[DRIVE_SERVERS_MAX]; /* other processes whose processor time counts */
};

/* What happened after the warm-up. */
struct drive_figures {
    double seconds, rate;
    double servers_us, own_us; /* processor time per call */
    double p50_us, p99_us, p999_us;
    uint64_t written, deleted, failed, retries;
    bool is_full; /* the last call that failed found no memory */
};

struct drive_store {
    void (*open)(const struct load_plan *plan, uint32_t clients); /* may be NULL */
    load_submit submit;
    /* Sends what was submitted. Returns the ns after which it must be called again. */
    uint64_t (*send)(uint32_t client);
    /* A store has one of these two. With `poll`, the load calls that in each turn, and never
     * sleeps. */
    void (*receive)(uint32_t tag);
    void (*poll)(void);
};

extern const struct drive_store drive_torc, drive_resp;

/* Call it first. Returns the load that the arguments describe, or ends with `usage`. */
struct drive_load drive_parse(char **argv, const char *usage);

/* Returns when all calls have ended. Fails if a get has not found the value of a put. */
struct drive_figures drive_run(const struct drive_store *store, const struct drive_load *load);

/* Prints them as members of a JSON object. */
void drive_print(const struct drive_figures *figures);

/* The argument NAME=VALUE, or `otherwise`. */
const char *drive_text(const char *name, const char *otherwise);
double drive_number(const char *name, double otherwise);

/* The store's `receive` gets the tag whenever the descriptor is readable. */
void drive_watch(int fd, uint32_t tag);
void drive_ended(void *call, const struct torc_result *answer);
void *drive_memory(size_t bytes);

/* The `submit` of drive_torc, for a store that creates its own clients. */
bool drive_torc_submit(struct torc_client *own, struct load_call *call);

#endif
