/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Batches: built in the caller's memory, and looked at where they lie.
 *
 * Context: the stream's owner; pure functions.
 */
#ifndef STORAGE_BATCH_H
#define STORAGE_BATCH_H

#include "engine/storage/format.h"

/* A batch under construction. */
struct disk_builder {
    uint8_t *memory;
    uint32_t capacity; /* bytes at memory, a multiple of TORC_DISK_BLOCK */
    uint32_t used;     /* head and records */
    uint32_t records;
};

/* Begins an empty batch in `memory`, aligned to 8 (a driver wants TORC_DISK_BLOCK). */
void disk_batch_begin(struct disk_builder *builder, void *memory, uint32_t capacity);

/* True if a record with a body of `bytes` fits. */
bool disk_batch_fits(const struct disk_builder *builder, uint32_t bytes);

/*
 * Returns memory for the body of the next record, 8-aligned, with its padding set to 0. Set it
 * before you seal the batch. Requires disk_batch_fits.
 */
void *disk_batch_add(struct disk_builder *builder, uint16_t kind, uint32_t bytes);

/* Returns the size of the batch on disk. */
uint32_t disk_batch_bytes(const struct disk_builder *builder);

struct disk_seal {
    uint32_t seed;   /* of its segment */
    uint64_t number; /* its own */
    uint64_t offset; /* in the segment */
    uint64_t synced; /* all batches up to this one are synced */
};

/* Closes and signs the batch, or signs it again for another place. Returns its size on disk. */
uint32_t disk_batch_seal(struct disk_builder *builder, const struct disk_seal *seal);

/* ---- reading: `data` has the first `bytes` of the segment ---- */

struct disk_view {
    const uint8_t *data;
    uint64_t bytes;
    uint32_t seed;
};

/* Returns the head of a batch at `offset` if it is signed for this place, else NULL. */
const struct disk_batch *disk_batch_head(const struct disk_view *view, uint64_t offset);

/* Returns the head of the batch at `offset` if every byte of the batch is right, else NULL. */
const struct disk_batch *disk_batch_whole(const struct disk_view *view, uint64_t offset);

/* The same for the batch that ends at `end`, a multiple of TORC_DISK_BLOCK. */
const struct disk_batch *disk_batch_before(const struct disk_view *view, uint64_t end);

/*
 * True if at `offset` there is only the head or only the trailer of a batch without records
 * (disk_writer_confirm), as a crash may leave it. Then nothing is missing.
 */
bool disk_batch_confirmed(const struct disk_view *view, uint64_t offset);

/*
 * For a batch at `offset` that is not whole: true if all its sectors were written. Then it was
 * damaged later. A write that was cut short leaves sectors as they were before, which is 0.
 */
bool disk_batch_written(const struct disk_view *view, uint64_t offset);

/*
 * Returns record number `place` of a batch, which begins at `at`. `seed` is the CRC of the
 * segment's seed and the batch's number. NULL: it is damaged or goes beyond `end`.
 */
const struct disk_record *disk_record_check(
    const uint8_t *at, const uint8_t *end, uint32_t seed, uint32_t place);

/* The seed of a batch's records. */
uint32_t disk_record_seed(uint32_t seed, uint64_t number);

/* True if these bytes are all 0. */
bool disk_zeros(const uint8_t *data, uint64_t bytes);

#endif
