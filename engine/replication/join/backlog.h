/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A backlog: the committed entries that a joiner lacks, in a circular buffer of its tail (rule 7a).
 * There they take neither the vnode's window nor the memory of the worker's log.
 *
 * Context: the worker that owns it.
 */
#ifndef JOIN_BACKLOG_H
#define JOIN_BACKLOG_H

#include "engine/base/arena.h"
#include "engine/wire/messages.h"

#define BACKLOGS 4u /* of a worker: for two joiners that fetch, and two that catch up */

/* A position counts bytes since the backlog was last empty. */
struct backlog {
    uint8_t *memory;
    uint64_t capacity;        /* bytes */
    uint64_t dropped, last;   /* it has the entries in (dropped, last] */
    uint64_t front, back;     /* positions of the first entry, and behind the last one */
    uint64_t gap;             /* position from which the end of the memory was skipped; 0: none */
    uint64_t found, found_at; /* the entry that was looked up last, and its position */
    bool is_used;
};

/* Returns the capacity of each backlog of a worker with such a store. */
uint64_t backlog_bytes_for(uint64_t store_bytes);
void backlogs_create(struct backlog backlog[BACKLOGS], struct arena *arena, uint64_t capacity);
/* Returns one that is not used, or NULL. */
struct backlog *backlogs_unused(struct backlog backlog[BACKLOGS]);

/* Marks the backlog as used and empty. Its next entry is `number` + 1. */
void backlog_begin(struct backlog *backlog, uint64_t number);
bool backlog_fits(const struct backlog *backlog, const struct wire_entry *entry);
/* Copies the next entry. False: it does not fit. */
bool backlog_append(struct backlog *backlog, const struct wire_entry *entry);
/* Drops the entries up to `number`, which may be beyond the last one. Returns the bytes freed. */
uint64_t backlog_drop(struct backlog *backlog, uint64_t number);
/* Returns an entry in (dropped, last]. The search begins at the last result, or at the front. */
const struct wire_entry *backlog_entry(struct backlog *backlog, uint64_t number);

static inline uint64_t backlog_bytes(const struct backlog *backlog)
{
    return backlog->back - backlog->front;
}

#endif
