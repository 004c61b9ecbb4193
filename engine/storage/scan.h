/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Recovery of a stream. The caller feeds whole segments in their order, and gets records in order,
 * with all damage between them.
 *
 *   torn      the stream ends in batches that were never synced, as after a crash. They are cut
 *             off; nothing in them was acknowledged.
 *   damaged   a batch was synced and is not whole. A later batch or segment shows this, or all of
 *             its sectors were written. It is never cut off: its number is reported as lost, and
 *             the scan continues after it.
 *
 * If the last batch was synced and then lost completely, it cannot be told from one that was never
 * written, and counts as torn.
 *
 * A damaged batch gives no records, unless `salvages` is set after disk_scan_begin. Then it gives
 * those with a right CRC. This is for streams whose records show by their own numbers whether one
 * is missing.
 *
 * Context: the stream's owner, at start. Memory: the caller's, one segment at a time.
 */
#ifndef STORAGE_SCAN_H
#define STORAGE_SCAN_H

#include "engine/storage/batch.h"
#include "engine/storage/segment.h"

struct disk_scan {
    struct disk_place place; /* of the current segment */
    struct disk_view view;
    uint64_t next_first;  /* first batch of the next segment; 0: this is the last one */
    uint64_t offset;      /* of the next batch */
    uint64_t expected;    /* its number; 0: nothing was fed yet */
    const uint8_t *at;    /* next record of the current batch */
    const uint8_t *end;   /* end of its records */
    uint64_t batch;       /* its number */
    uint32_t record_seed; /* of its records' CRCs */
    uint32_t record, records;
    bool head_damaged; /* the segment's head; to be reported */
    bool salvages;     /* the caller wants intact records of damaged batches */
    bool broken;       /* the current batch is damaged */
    bool ended;        /* the segment has no more batches */
    bool tear;         /* a torn end is to be reported */
    uint64_t marked;   /* set by the caller: batches up to this one are known to have been synced */
    /* results */
    uint64_t batches, damaged_batches, damaged_heads;
    uint64_t last_segment; /* highest number fed */
    bool torn;             /* the last segment ended in a torn batch, which was cut off */
    uint64_t cut;          /* the last batch that was cut off an earlier segment; 0: none */
};

enum disk_scan_what {
    DISK_SCAN_END = 0, /* end of this segment: feed the next one */
    DISK_SCAN_RECORD = 1,
    DISK_SCAN_DAMAGED = 2,
    DISK_SCAN_TORN = 3, /* the stream is cut off here; only in the last segment */
};

struct disk_scan_item {
    enum disk_scan_what what;
    uint64_t segment;
    uint64_t offset; /* of the record, or of the first damaged or torn batch */
    uint64_t batch;  /* the record's; the first damaged or torn one */
    uint64_t count;  /* DAMAGED: number of lost batches; 0: only the segment's head is lost */
    bool sound;      /* DAMAGED: all records of this batch are intact, and follow */
    uint16_t kind;   /* RECORD */
    uint32_t bytes;
    const void *body; /* in the segment's memory, with its alignment up to 8 */
};

void disk_scan_begin(
    struct disk_scan *scan, const struct torc_disk_identity *identity, uint32_t stream);

/* Returns the stream's last batch in a stop mark, which may be NULL; 0: there is none. */
static inline uint64_t disk_scan_marked(const struct torc_disk_stop *stop, uint32_t stream)
{
    const uint64_t batch = stop != NULL && stream < TORC_DISK_STREAMS_MAX ? stop->batch[stream] : 0;
    return batch < DISK_NUMBER_MAX ? batch : 0;
}

/*
 * Feeds the next segment: its number and first batch as the driver listed them, `bytes` of it at
 * `data` (8-aligned, unchanged until the scan reaches its end), and the first batch of the next
 * segment in the list, 0 if there is none. With FINE, ABSENT and DAMAGED, the scan reads what it
 * can. With any other result, the segment does not belong to this stream and is ignored.
 */
enum disk_head disk_scan_feed(struct disk_scan *scan, const struct torc_disk_segment *segment,
    const void *data, uint64_t bytes, uint64_t next_first);

/* Gets the next record, or the next damage, of the segment. */
enum disk_scan_what disk_scan_next(struct disk_scan *scan, struct disk_scan_item *item);

/* The numbers with which a writer continues. Call them after the last segment has ended. */
static inline uint64_t disk_scan_next_batch(const struct disk_scan *scan)
{
    return scan->expected == 0 ? 1 : scan->expected;
}

static inline uint64_t disk_scan_next_segment(const struct disk_scan *scan)
{
    return scan->last_segment + 1;
}

#endif
