/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The load generator. It decides which call begins when, checks the values that gets return, and
 * counts. Like the engine it does no I/O and reads no clock: its host gives it the time, submits
 * its calls, and reports their results. The hosts are run.h (libtorc, in real time) and
 * tests/harness/load.h (simulated clusters).
 *
 *   closed loop   as soon as a call ends the next one begins
 *   open loop     a call begins when it is due, or as soon after that as a window has an idle call;
 *                 its latency counts from when it was due
 *
 * Context: one thread.
 */
#ifndef LOAD_GENERATOR_H
#define LOAD_GENERATOR_H

#include <torc/client.h>

#include "engine/base/histogram.h"
#include "tools/load/arrivals.h"
#include "tools/load/call.h"
#include "tools/load/keys.h"
#include "tools/load/value.h"

#define LOAD_KEY_BYTES  96u
#define LOAD_NUMBER_MIN 16u        /* bytes of the shortest value that identifies its write */
#define LOAD_WRONG      UINT64_MAX /* in place of a number: no load wrote this value */

struct load_plan {
    uint64_t keys;      /* how many */
    const char *prefix; /* of their names; their numbers follow */
    uint32_t key_bytes; /* zeros pad the numbers of shorter names; below LOAD_KEY_BYTES */
    enum load_distribution distribution;
    double exponent;    /* of a zipfian one */
    uint64_t first_key; /* of a sequential one */
    struct load_shares shares;
    struct load_sizes sizes;
    uint64_t first_value; /* each write has a value of its own; their numbers follow this one */
    bool value_by_key;    /* instead each key has one value, whose number is the key's plus 1 */
    uint32_t window;      /* calls in flight, of each client */
    enum load_pace pace;
    double rate;          /* open loop: calls a second */
    bool together;        /* closed loop: a window is refilled only when all its calls have ended */
    uint64_t calls;       /* not 0: the load ends after so many, however long that takes */
    uint64_t duration_ns; /* else after so long */
    uint64_t give_up;     /* not 0: it ends early after more than so many failures in a row */
    uint64_t warmup_ns;   /* before the duration: calls are not counted, unless they fail */
    uint64_t random;      /* seed */
};

/* Calls of one kind. */
struct load_pass {
    uint64_t done, not_found, mismatch, wrong, refused, unknown, retries;
    struct histogram latency;
    const char *name; /* this and the times are set by run.h */
    uint64_t begun_ns, ended_ns;
};

/* Begins with all zeros. Several generators of one thread may add to one result. */
struct load_result {
    struct load_pass pass[LOAD_KINDS];
    struct histogram late;    /* open loop: how long after it was due a call began */
    uint64_t unsent;          /* ... calls that were due and never began; among the latencies */
    uint64_t failed_in_a_row; /* calls, until the end */
    enum torc_status last_failure; /* OK: none */
};

/* Submits the call to client number call->client. False: the client does not take it now. */
typedef bool (*load_submit)(struct load_call *call);

struct load_generator {
    struct load_plan plan;
    load_submit submit;
    struct load_result *result;
    struct prng prng;
    struct load_keys keys;
    struct load_arrivals arrivals;
    struct load_window *window; /* [clients] */
    uint32_t clients, turn;     /* turn: the client for the next call of an open loop */
    uint32_t prefix_bytes;
    struct load_call *call;
    uint8_t *memory;         /* names and values of all calls */
    uint64_t *version;       /* [keys] the last one seen, which a cas expects; NULL: no cas */
    uint64_t begun, written; /* calls, values */
    uint64_t counted_ns;     /* end of the warm-up */
    uint64_t until_ns;       /* end of the duration */
    uint64_t due_ns;         /* open loop: of the next call */
    bool stopped;            /* set by the host: the plan's calls do not begin */
};

/* `owner` goes into each call. False: no memory. Call load_generator_free in either case. */
bool load_generator_init(struct load_generator *generator, const struct load_plan *plan,
    uint32_t clients, load_submit submit, void *owner);
void load_generator_free(struct load_generator *generator);

/* Starts the warm-up, the duration and the arrivals. Call it before any function below. */
void load_start(struct load_generator *generator, struct load_result *result, uint64_t now_ns);

/* True if the plan has calls that are still to begin. */
bool load_wants_more(const struct load_generator *generator, uint64_t now_ns);

/* Closed loop: begins calls until the client's window is full or the client takes no more. */
void load_refill(struct load_generator *generator, uint32_t client, uint64_t now_ns);

/* Open loop: begins the calls that are due, for the clients in turn, while one takes them. */
void load_begin_due(struct load_generator *generator, uint64_t now_ns);

/* Open loop: counts the next call as unsent, with the time for which it has been due. */
void load_drop_due(struct load_generator *generator, uint64_t now_ns);

/* Begins a call that the host chose. False: the window is full, or the client did not take it. */
bool load_begin(struct load_generator *generator, uint32_t client, enum load_kind kind,
    uint64_t key, uint64_t now_ns);

/*
 * Call with each result. For a get, sets call->number to that of the value found: 0 if there is
 * none or values are too short to tell, or LOAD_WRONG. *call is valid until the next call begins.
 */
void load_end(struct load_generator *generator, struct load_call *call,
    const struct torc_result *result, uint64_t now_ns);

/* A cas that did not match has been answered, too. */
static inline bool load_is_answered(const struct torc_result *result)
{
    return result->outcome == TORC_DONE || result->status == TORC_STATUS_MISMATCH;
}

#endif
