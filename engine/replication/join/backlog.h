/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A backlog: the committed entries that a joiner lacks, in a spool of its tail (rules 7a and 7e).
 * There they take neither the vnode's window nor the memory of the worker's log.
 *
 * Context: the worker that owns it.
 */
#ifndef JOIN_BACKLOG_H
#define JOIN_BACKLOG_H

#include "engine/replication/join/spool.h"
#include "engine/wire/messages.h"

#define BACKLOGS 4u /* behind snapshots: for two joiners that fetch, and two that catch up */

enum backlog_use {
    BACKLOG_UNUSED = 0,
    BACKLOG_OF_SNAPSHOT, /* the entries behind a snapshot, in the pool's own pages */
    BACKLOG_OF_LAG,      /* those that a lagging member misses, in any memory that is free */
};

struct backlog {
    struct spool spool;
    uint64_t dropped, last;       /* it has the entries in (dropped, last] */
    uint64_t found;               /* the entry that was looked up last, */
    struct spool_cursor found_at; /* and where it begins */
    /* What a joiner must be ready for, among the entries since the backlog was last empty. */
    uint32_t quota;  /* the highest that a LIMITS entry sets */
    uint32_t closes; /* of sessions */
    bool divides;
    uint8_t use; /* enum backlog_use */
};

/* What the backlogs of a worker share. */
struct backlogs {
    struct spool_pool pool;
    uint64_t capacity;        /* bytes of one BACKLOG_OF_SNAPSHOT */
    uint32_t of_snapshots;    /* how many of those are in use, up to BACKLOGS */
    struct wire_entry *entry; /* WIRE_JUMBO_BYTES for the result of backlog_entry */
};

/* Returns the capacity for a worker with such a store. */
uint64_t backlog_bytes_for(uint64_t store_bytes);
/* Takes the memory for BACKLOGS times that capacity. `lender` is as in struct spool_pool. */
void backlogs_create(
    struct backlogs *all, struct arena *arena, uint64_t capacity, struct vnode_set *lender);

/* Empties the backlog, and puts it to that use. Its next entry is `number` + 1. */
void backlog_begin(
    struct backlogs *all, struct backlog *backlog, enum backlog_use use, uint64_t number);
void backlog_end(struct backlogs *all, struct backlog *backlog);
/* Makes room for the entry. False: there is none. */
bool backlog_reserve(struct backlogs *all, struct backlog *backlog, const struct wire_entry *entry);
/* Copies the next entry. False: it does not fit. */
bool backlog_append(struct backlogs *all, struct backlog *backlog, const struct wire_entry *entry);
/* Drops the entries up to `number`, which may be beyond the last one. Returns the bytes freed. */
uint64_t backlog_drop(struct backlogs *all, struct backlog *backlog, uint64_t number);

/* Copies a part of an entry in (dropped, last]. The search begins at the last result, or at the
 * front. */
void backlog_read(
    struct backlog *backlog, uint64_t number, uint32_t offset, void *out, uint32_t bytes);
/* Returns a copy of such an entry, until the next call. Of one that fits no packet, only the
 * struct itself is copied. */
const struct wire_entry *backlog_entry(
    const struct backlogs *all, struct backlog *backlog, uint64_t number);

static inline uint64_t backlog_bytes(const struct backlog *backlog)
{
    return backlog->spool.bytes;
}

#endif
