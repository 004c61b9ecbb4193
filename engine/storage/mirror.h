/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A stream with two copies. Each request of a disk_writer goes to both streams, with the same bytes
 * at the same places, and completes when both have completed it. Recovery takes each batch from a
 * copy in which it is whole.
 *
 *   writer -> disk_writer_requests -> disk_mirror_ask -> driver      one request, two streams
 *   writer <- disk_writer_complete <- disk_mirror_complete <- driver
 *
 * If one copy fails, the write has failed. The other copy continues alone in a new segment. So a
 * copy that has a segment has every synced batch of it, and the file names show which copy counts.
 *
 * Context: the stream's owner. No memory of its own.
 */
#ifndef STORAGE_MIRROR_H
#define STORAGE_MIRROR_H

#include "engine/storage/writer.h"

#define DISK_COPIES       2u
#define DISK_MIRROR_ASKED (DISK_WRITER_BUFFERS_MAX + 2) /* and a START and a DELETE */

/* A request in flight. */
struct disk_mirror_asked {
    struct torc_disk_completion answer; /* so far */
    uint8_t to, waits, failed;          /* bits: copies that got it, have not completed, failed */
    int32_t warning;                    /* the `error` of a copy that completed it with OK */
};

struct disk_mirror {
    uint32_t stream[DISK_COPIES]; /* their numbers; the first is the writer's */
    uint8_t open;                 /* bits: copies that have the newest segment */
    uint8_t failed;               /* of these, the ones that failed in it */
    uint32_t asked_count;
    struct disk_mirror_asked asked[DISK_MIRROR_ASKED];
    uint64_t failures; /* counter: requests that succeeded in only one copy */
};

void disk_mirror_begin(struct disk_mirror *mirror, uint32_t stream, uint32_t copy);

/* Gets the requests that the driver should get instead, and returns their number. */
uint32_t disk_mirror_ask(struct disk_mirror *mirror, const struct torc_disk_request *request,
    struct torc_disk_request out[DISK_COPIES]);

/* Takes a completion of the driver. True: `answer`, the writer's completion, is complete. */
bool disk_mirror_complete(struct disk_mirror *mirror, const struct torc_disk_completion *done,
    struct torc_disk_completion *answer);

/* True while only one copy is written. */
static inline bool disk_mirror_alone(const struct disk_mirror *mirror)
{
    return mirror->open == 1 || mirror->open == 2;
}

/* ---- reading ---- */

/* A segment in one copy: `capacity` bytes, 0 from `bytes` on. NULL: the copy does not have it. */
struct disk_mirror_copy {
    uint8_t *data;
    uint64_t bytes;
    /* results: batches taken from the other copy, its head included; of these, damaged ones */
    uint64_t lacked, damaged;
};

struct disk_mirror_segment {
    struct disk_place place; /* in the first stream, whose number both copies have */
    uint64_t next_first;     /* as for disk_scan_feed */
    uint64_t capacity;       /* a multiple of TORC_DISK_BLOCK */
    struct disk_mirror_copy half[DISK_COPIES];
};

/*
 * Merges both copies, and returns the one to read, up to its `bytes`. If a batch is whole in
 * neither copy, the rest is that of one copy. In the last segment this is a copy that merely ends
 * there, if there is one, since what it lacks was never confirmed.
 */
const struct disk_mirror_copy *disk_mirror_merge(struct disk_mirror_segment *segment);

#endif
