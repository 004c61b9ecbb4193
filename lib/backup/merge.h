/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Merges the passes of a partition. A *pass* is the partition at one moment: all its items, or the
 * changes since the pass before it. Passes are the rounds of one backup, or parts of several files.
 *
 * The merge reads the latest pass first. It leaves an item out if a later pass has the same item,
 * or lists its home bucket without naming it as a survivor (home_list.h). That is how removed keys
 * disappear.
 *
 * It holds the keys of changed items and the names of survivors in memory. If they may be too many,
 * it takes one *slice* of the hashes at a time. Nodes send items in the order of their hashes, so
 * most chunks belong to one slice, and are read at most twice.
 */
#ifndef BACKUP_MERGE_H
#define BACKUP_MERGE_H

#include "lib/backup/backup.h"

/* Some whole records of a pass. */
struct merge_chunk {
    uint64_t at; /* the caller's, to find them again */
    uint32_t bytes;
    uint16_t age;                    /* of the pass; 0: the latest */
    uint32_t first_slice, end_slice; /* the merge notes which slices have items here */
};

/* The caller sets the first four fields, and the others to 0. It frees `chunk` at the end. */
struct merge {
    struct backup_writer *writer;
    /* The records must stay valid until the next call. */
    bool (*read)(void *context, const struct merge_chunk *chunk, struct torc_bytes *records);
    /* Gets the first record of each item. NULL: all are wanted. */
    bool (*is_wanted)(void *context, const struct item_record *record);
    void *context;

    struct merge_chunk *chunk;
    uint32_t chunks;
    uint64_t survivors; /* that the chunks name; the caller adds them up */
};

/* Add the latest pass first, and the chunks of each pass in their order. */
bool merge_add(struct merge *merge, struct merge_chunk chunk);

enum merge_result {
    MERGE_ALL_ITEMS, /* the oldest pass has all items */
    MERGE_CHANGES,   /* it has changes, too. So the result keeps the records of home buckets */
};
/* Writes each item of the added chunks once, and forgets the chunks. */
bool merge_write(struct merge *merge, struct backup_partition where, enum merge_result result);

#endif
