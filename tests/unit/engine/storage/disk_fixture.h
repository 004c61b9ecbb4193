/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Streams for tests, on the heap: segments with batches whose records say where they belong.
 */
#ifndef STORAGE_DISK_FIXTURE_H
#define STORAGE_DISK_FIXTURE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "engine/base/prng.h"
#include "engine/storage/scan.h"

#define FIXTURE_IDENTITY ((struct torc_disk_identity){.cluster = 77, .node = 3, .disk = {1, 2, 3}})
#define FIXTURE_STREAM   5u

/* One segment. */
struct image {
    uint8_t *data;
    uint64_t capacity, bytes; /* written so far */
    struct disk_place place;
    uint64_t next; /* batch */
};

static inline void image_start(
    struct image *image, uint64_t segment, uint64_t first, uint64_t capacity)
{
    *image = (struct image){.data = calloc(1, capacity),
        .capacity = capacity,
        .bytes = TORC_DISK_BLOCK,
        .place = {.identity = FIXTURE_IDENTITY,
            .stream = FIXTURE_STREAM,
            .segment = segment,
            .first_batch = first},
        .next = first};
    assert_non_null(image->data);
    disk_segment_write(image->data, &image->place, capacity);
}

/* No sector of a record's body is all 0. */
static inline void image_body(uint8_t *body, uint64_t batch, uint32_t place, uint32_t bytes)
{
    memset(body, (int)(1 + (batch * 31 + place * 7) % 255), bytes);
}

/* Appends a batch of `records` with bodies of `bytes`; returns its offset. */
static inline uint64_t image_batch(
    struct image *image, uint32_t records, uint32_t bytes, uint64_t synced)
{
    struct disk_builder builder;
    const uint64_t offset = image->bytes;
    uint8_t *memory = aligned_alloc(TORC_DISK_BLOCK, DISK_BATCH_MAX);
    disk_batch_begin(&builder, memory, DISK_BATCH_MAX);
    for (uint32_t i = 0; i < records; i++)
        image_body(disk_batch_add(&builder, (uint16_t)(i + 1), bytes), image->next, i, bytes);
    const struct disk_seal seal = {.seed = disk_seed(&image->place),
        .number = image->next,
        .offset = offset,
        .synced = synced};
    const uint32_t total = disk_batch_seal(&builder, &seal);
    assert_true(offset + total <= image->capacity);
    memcpy(image->data + offset, memory, total);
    free(memory);
    image->bytes += total;
    image->next++;
    return offset;
}

static inline enum disk_head image_feed(
    struct disk_scan *scan, const struct image *image, uint64_t next_first)
{
    const struct torc_disk_segment segment = {.segment = image->place.segment,
        .first_batch = image->place.first_batch,
        .bytes = image->capacity};
    return disk_scan_feed(scan, &segment, image->data, image->capacity, next_first);
}

/* What a scan said of one segment. Records must be what image_batch wrote, in order. */
struct said {
    uint64_t records, last_batch; /* the batch of the last record */
    uint64_t damaged, damaged_heads;
    uint64_t damaged_first;
    uint64_t torn_batch; /* 0: not torn */
};

static inline void said_record(
    struct said *said, const struct disk_scan_item *item, uint32_t *place)
{
    if (item->batch != said->last_batch)
        *place = 0;
    assert_true(item->batch >= said->last_batch);
    assert_int_equal(item->kind, *place + 1);
    if (item->bytes > 0) {
        /* The first byte is right, and each byte equals the next. */
        const uint8_t *body = item->body;
        assert_int_equal(body[0], 1 + (item->batch * 31 + *place * 7) % 255);
        assert_true(memcmp(body, body + 1, item->bytes - 1) == 0);
    }
    said->last_batch = item->batch;
    said->records++;
    (*place)++;
}

static inline struct said image_drain(struct disk_scan *scan)
{
    struct said said = {0};
    struct disk_scan_item item;
    uint32_t place = 0;
    enum disk_scan_what what;
    while ((what = disk_scan_next(scan, &item)) != DISK_SCAN_END) {
        if (what == DISK_SCAN_RECORD) {
            said_record(&said, &item, &place);
        } else if (what == DISK_SCAN_TORN) {
            said.torn_batch = item.batch;
        } else {
            if (said.damaged == 0)
                said.damaged_first = item.batch;
            said.damaged += item.count;
            said.damaged_heads += item.count == 0;
        }
    }
    return said;
}

/* Scans one segment that is all there is. */
static inline struct said image_scan_alone(const struct image *image)
{
    struct disk_scan scan;
    disk_scan_begin(&scan, &FIXTURE_IDENTITY, FIXTURE_STREAM);
    assert_true(image_feed(&scan, image, 0) <= DISK_HEAD_DAMAGED);
    return image_drain(&scan);
}

#endif
