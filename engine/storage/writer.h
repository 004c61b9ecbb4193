/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Writes one stream: records become batches, and batches become requests to the disk driver
 * (include/torc/disk.h). Several batches may be in flight. `synced` counts only batches that are on
 * disk together with all before them.
 *
 *   open      takes records
 *   closed    waits for its place in the segment; then it is signed and submitted
 *   in flight its memory belongs to the driver, until the request completes
 *   synced    its memory is free for the next batch
 *
 * A segment begins when all batches before it are synced. If a write fails, the writer waits until
 * all requests have completed. Then it begins a new segment with the first batch that is not
 * synced, under the same number, from memory. After two failures in a row the writer stops for
 * good. On a full disk it waits until it is told to try again.
 *
 * Context: the stream's owner.
 */
#ifndef STORAGE_WRITER_H
#define STORAGE_WRITER_H

#include "engine/base/arena.h"
#include "engine/storage/batch.h"
#include "engine/storage/segment.h"

#define DISK_WRITER_BUFFERS_MAX 64u

struct disk_writer_config {
    struct torc_disk_identity identity;
    uint32_t stream;
    uint32_t buffers;       /* maximum number of batches open, closed or in flight; a power of 2 */
    uint32_t batch_bytes;   /* maximum size of a batch; a multiple of TORC_DISK_BLOCK */
    uint64_t segment_bytes; /* a multiple of TORC_DISK_BLOCK; fits at least a head and one batch */
};

enum disk_writer_state {
    DISK_WRITER_FINE = 0,
    DISK_WRITER_NO_SPACE = 1, /* the disk is full; disk_writer_retry tries again */
    DISK_WRITER_DEAD = 2,     /* failed for good; `error` has the reason */
};

enum disk_writer_segment {
    DISK_WRITER_NONE = 0,
    DISK_WRITER_STARTING = 1,
    DISK_WRITER_OPEN = 2,
    DISK_WRITER_SEGMENT_FULL = 3, /* a new segment begins when all batches are synced */
    DISK_WRITER_BROKEN = 4, /* a write failed; a new one begins when all requests have completed */
};

struct disk_writer {
    struct disk_writer_config config;
    struct disk_builder *builder; /* by batch number & (buffers - 1) */
    uint8_t *head;                /* a segment's first block */
    uint64_t done;                /* completed, but not yet synced; bits by the same index */
    uint64_t synced;              /* all batches up to this one are synced */
    uint64_t asked;               /* all batches up to this one were submitted */
    uint64_t closed;              /* all batches up to this one are closed; the next one is open */
    uint64_t last_empty;          /* the last batch without records */
    uint64_t segment;             /* number of the newest segment */
    uint64_t offset;              /* of the next batch in it */
    uint32_t seed;                /* of its CRCs */
    uint32_t under_way;           /* requests in flight */
    bool open;                    /* the open batch has records */
    bool removing;                /* a DELETE is in flight */
    bool full;        /* the disk was full at the last attempt, and nothing was written since */
    bool is_at_limit; /* set by the owner: no segment may begin, as on a full disk */
    enum disk_writer_segment phase;
    enum disk_writer_state state;
    uint32_t failures; /* in a row */
    int32_t error;     /* errno of the last failure */
    uint64_t remove;   /* a segment to be deleted; 0: none */
    /* counters */
    uint64_t batches, bytes, segments, failed, without_space, removed, unremoved;
};

/* Takes its memory from the arena, aligned to blocks. NULL when the arena only counts. */
struct disk_writer *disk_writer_create(
    struct arena *arena, const struct disk_writer_config *config);

/* Returns the memory that contains the data of all requests. */
const void *disk_writer_memory(const struct disk_writer *writer, uint64_t *bytes);

/* Begins, or begins again, with these numbers for the next batch and the next segment. */
void disk_writer_begin(struct disk_writer *writer, uint64_t next_batch, uint64_t next_segment);

/*
 * Returns the size of the largest body that a record may have now. 0: no buffer is free, call again
 * after a completion; or the writer has failed.
 */
uint32_t disk_writer_free_bytes(const struct disk_writer *writer);

/* True if the open batch has records. */
static inline bool disk_writer_is_open(const struct disk_writer *writer)
{
    return writer->open;
}

/* Returns the number of the open batch. */
static inline uint64_t disk_writer_batch(const struct disk_writer *writer)
{
    return writer->closed + 1;
}

/* Returns memory for a record's body in the open batch, to be set at once. Requires room. */
void *disk_writer_add(struct disk_writer *writer, uint16_t kind, uint32_t bytes);

/* Closes the open batch if there is one. Returns the number of the last closed batch. */
uint64_t disk_writer_close(struct disk_writer *writer);

/*
 * Closes a batch without records, whose head says that all earlier batches are synced. If the disk
 * then loses the last write although it was synced, recovery notices. False: there is nothing to
 * confirm, or a batch in flight confirms it.
 */
bool disk_writer_confirm(struct disk_writer *writer);

/*
 * Closes a batch without records, to measure how long the disk takes. False: a batch is open or in
 * flight, or the writer waits for space or has failed.
 */
bool disk_writer_probe(struct disk_writer *writer);

/*
 * Removes a segment, which is not the newest one. One at a time: false while another is being
 * removed. A failure is counted; the caller may try again.
 */
bool disk_writer_remove(struct disk_writer *writer, uint64_t segment);

/* The next batch goes into a new segment. */
static inline void disk_writer_turn(struct disk_writer *writer)
{
    if (writer->phase == DISK_WRITER_OPEN)
        writer->phase = DISK_WRITER_SEGMENT_FULL;
}

/* Gets up to `max` requests. The caller must give all of them to the driver. */
uint32_t disk_writer_requests(
    struct disk_writer *writer, struct torc_disk_request *request, uint32_t max);

/* Takes a completion. False: the writer did not submit such a request. */
bool disk_writer_complete(struct disk_writer *writer, const struct torc_disk_completion *done);

/* There may be space again. */
void disk_writer_retry(struct disk_writer *writer);

/* All batches up to this one are on disk, whatever happens. */
static inline uint64_t disk_writer_synced(const struct disk_writer *writer)
{
    return writer->synced;
}

/* Returns the state, but after a full disk FINE only once something was written. */
static inline enum disk_writer_state disk_writer_proven(const struct disk_writer *writer)
{
    return writer->full && writer->state == DISK_WRITER_FINE ? DISK_WRITER_NO_SPACE : writer->state;
}

static inline enum disk_writer_state disk_writer_state(const struct disk_writer *writer)
{
    return writer->state;
}

#endif
