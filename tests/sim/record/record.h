/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The record: every entry that a replica has applied during a run, and what came of it.
 *
 *   taps.c      hears of each entry as a replica applies it, also when it replays its log
 *   record.c    keeps the first such report, and compares all later ones with it
 *   lives.c     checks that a partition's entries form one log, which only permitted losses cut
 *   replay.c    executes that log in a plain map
 *   answers.c   compares what clients were told with that map
 *
 * Partition, chain epoch and number name an entry for ever (rule 1). Each entry points to the one
 * before it, so the record is a tree: it branches where a partition was split, or lost entries.
 */
#ifndef TESTS_SIM_RECORD_RECORD_H
#define TESTS_SIM_RECORD_RECORD_H

#include "engine/ring/ring.h"

struct run;

enum record_effect {
    RECORD_EXECUTED,
    RECORD_DEFERRED, /* it lacked memory or a window, and its client is to repeat it */
    RECORD_SKIPPED,  /* its session has ended, has an answer already, or no longer awaits one */
};

struct record_put {
    uint64_t key, value; /* as in an entry */
};

struct record_entry {
    uint32_t name; /* of its partition: class << 16, and its number */
    uint8_t operation, flags;
    uint64_t epoch, sequence;
    uint64_t digest;  /* of all its bytes */
    uint64_t request; /* once_name */
    uint64_t key;     /* its hash */
    uint64_t value;   /* the number with which the value begins */
    uint64_t argument, expiry, time_ms;
    struct record_put *put; /* [puts] of a batch, which is how a restore writes most keys */
    uint32_t puts;

    /* What came of it. */
    uint8_t effect;  /* enum record_effect */
    bool is_new;     /* its session passed it on to the store, which may still have deferred it */
    bool has_answer; /* false for the engine's own entries, and for a put on the fast path */
    uint16_t status;
    uint32_t evictions;
    uint64_t version;
    uint64_t *evicted; /* [evictions] the hashes of these keys */

    uint64_t applied_ns;  /* by the first replica */
    uint64_t returned_ns; /* by the first survivor, if only lost nodes had before; else 0 */
    uint32_t nodes;       /* bit `id` of each that has applied it */
    bool is_crowded;      /* its partition had more sessions than windows */
    const struct record_entry *before; /* NULL for entry 1 */
    struct record_entry *rival;        /* an earlier entry of the partition with the same number */
};

struct record_partition {
    struct record_entry **entry; /* [capacity] by number, with their rivals */
    uint64_t capacity;
};

/* All zeros is an empty record. */
struct record {
    struct record_partition *partition[RING_CLASSES_MAX]; /* [places] each, or NULL */
    uint32_t places;
};

void record_free(struct record *record);

struct record_partition *record_partition(struct run *run, uint32_t name);

/* Returns an entry of the partition, or of one that it was split from; NULL: nobody applied it. */
const struct record_entry *record_find(
    struct run *run, uint32_t name, uint64_t epoch, uint64_t sequence);

/* Notes that a node has applied the entry, behind one of the chain epoch `epoch_before`. Fails the
 * run if the record differs. The record takes over the entry's arrays. */
void record_add(
    struct run *run, unsigned id, const struct record_entry *entry, uint64_t epoch_before);

/* Fails the run with a sentence that begins "entry N of chain epoch E". */
__attribute__((format(printf, 4, 5))) void record_fail(struct run *run, const char *invariant,
    const struct record_entry *entry, const char *format, ...);

/* A forced election may undo what was applied once the lost side had changed the ring alone. */
bool record_may_be_undone(const struct run *run, const struct record_entry *entry);

#endif
