/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A history: what clients asked and what they were told, with the times of both.
 */
#ifndef TESTS_SIM_HISTORY_HISTORY_H
#define TESTS_SIM_HISTORY_HISTORY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <torc/types.h>

enum history_kind { HISTORY_PUT, HISTORY_DELETE, HISTORY_CAS, HISTORY_GET };

#define HISTORY_NOTHING 0u         /* value: there was no such key */
#define HISTORY_NEVER   UINT64_MAX /* end_ns: no answer came while the run lasted */

/*
 * One call. Values are named by numbers: each put and cas of a history writes another one, never
 * HISTORY_NOTHING; the world makes the bytes of a value from its number and knows them again.
 */
struct history_op {
    uint64_t start_ns; /* world time at which it was submitted */
    uint64_t end_ns;   /* and ended */
    uint64_t value;    /* put, cas: written; get: found (HISTORY_NOTHING: not found) */
    uint64_t version;  /* the answer's: put, cas, get done; cas mismatch: the one found; 0: none */
    uint64_t expected; /* cas: the version it asked for; 0: no such key. delete: likewise; 0: any */
    uint32_t key;
    uint16_t client;
    uint8_t kind;     /* enum history_kind */
    uint8_t outcome;  /* enum torc_outcome; 0: never ended */
    uint16_t status;  /* enum torc_status */
    uint32_t ends_ms; /* with `ends`: the key's time to live */
    bool ends;        /* a put with an expiry */
    bool ends_by_day; /* which was given as a time of day */
    bool of_scan;     /* a get that stands for what a scan showed of the key */
    bool of_restore;  /* a put of a restore; its version is 0 if the key was evicted at once */
    bool crowded; /* shortly before it ended, the head had no room for its client's session; or a
                     frozen scan, which may wait, too */
};

struct history {
    struct history_op *op;
    size_t count, capacity;
};

void history_init(struct history *history);
void history_free(struct history *history);
/* Room for one more; returns its number. */
size_t history_add(struct history *history, const struct history_op *op);

#endif
