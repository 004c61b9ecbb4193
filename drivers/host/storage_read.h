/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Reads both copies of Raft's log at start, as one log in memory.
 *
 * Context: the thread that starts the node. Allocates.
 */
#ifndef HOST_STORAGE_READ_H
#define HOST_STORAGE_READ_H

#include "engine/storage/mirror.h"

struct storage_segment {
    struct torc_disk_segment listed;
    bool in[DISK_COPIES]; /* which copies have it */
    uint8_t *data;        /* without the zeros at its end */
    uint64_t bytes;
};

struct storage_read {
    struct torc_disk *disk;
    struct storage_segment *segment; /* in order */
    uint32_t count;
    uint64_t lacked;        /* batches and heads that one of the copies has not */
    uint64_t damaged;       /* of these, damaged ones; blocks */
    uint64_t first_segment; /* with a damaged one */
};

/* 0, -TORC_EIO or -TORC_ENOMEM. Free it in any case. */
int storage_read(struct storage_read *read, struct torc_disk *disk);
void storage_read_free(struct storage_read *read);

/* The segment of that number; it is there. */
const struct storage_segment *storage_read_find(const struct storage_read *read, uint64_t segment);

#endif
