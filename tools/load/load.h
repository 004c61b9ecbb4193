/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The load generator: what the verbs load and bench of torc share.
 *
 *   run.h        the loop: calls that begin, and end
 *   arrivals.h   when they are due        keys.h   upon which keys
 *   value.c      what they write          report.c   what is counted of them, and told
 *   clean.c      deletes the keys
 *   search.h     the highest rate that passes    plot.h   latencies as SVG
 */
#ifndef LOAD_LOAD_H
#define LOAD_LOAD_H

#include <jansson.h>
#include <stdio.h>

#include <torc/client.h>

#include "engine/base/histogram.h"

#define LOAD_KEY_BYTES  96u
#define LOAD_NUMBER_MIN 16u /* bytes of a value from which its number can be read back */

/* Calls of one kind. */
struct load_pass {
    const char *name;
    uint64_t done, not_found, mismatch, wrong, refused, unknown, retries;
    uint64_t begun_ns, ended_ns;
    struct histogram latency;
};

/* A call that ended, for the history. */
struct load_op {
    uint32_t client;
    const char *operation; /* put, get, cas, delete */
    const char *key;
    uint64_t value;    /* the number that names it; 0: none; UINT64_MAX: bytes that nobody wrote */
    uint64_t expected; /* cas: the version */
    uint64_t start_ns, end_ns;
    const struct torc_result *result;
};

/* CLOCK_MONOTONIC, so that histories of processes on one machine can be put together. */
uint64_t load_now_ns(void);

/* SIGINT and SIGTERM end a load early; true: one came. */
void load_catch_signals(void);
bool load_interrupted(void);
unsigned load_signals(void); /* how many came */

/* The bytes that a number names; 16 or more begin with it, so that it can be read back. */
void load_value(uint64_t number, uint8_t *value, size_t bytes);
/* The number; 0: these bytes were never made by load_value. `scratch` has room for them. */
uint64_t load_value_number(const void *value, size_t bytes, uint8_t *scratch);

void load_pass_count(struct load_pass *pass, const struct torc_result *result);
/* Adds what `from` counted; the time is from the first beginning to the last end. */
void load_pass_merge(struct load_pass *to, const struct load_pass *from);
double load_pass_seconds(const struct load_pass *pass);
double load_pass_per_second(const struct load_pass *pass);
json_t *load_pass_json(const struct load_pass *pass);
void load_pass_print(const struct load_pass *pass);

struct load_cleaned {
    uint64_t keys;    /* that were to go */
    uint64_t gone;    /* ... and are not there any more */
    uint64_t deleted; /* ... that were there */
};

/*
 * Deletes the keys PREFIX0 to PREFIX(keys - 1), until another signal comes or nothing succeeds any
 * more. `client` has no calls under way.
 */
struct load_cleaned load_clean(
    struct torc_client *client, const char *prefix, uint64_t keys, uint64_t timeout_ns);

/* One line of JSON; nothing without a file. Any thread. */
void load_history(FILE *file, const struct load_op *op);

#endif
