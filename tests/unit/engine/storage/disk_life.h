/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A writer on a disk that does not exist, and what a test knows of the stream: which batches there
 * are, by tag, and up to which the writer said that they are on disk.
 */
#ifndef STORAGE_DISK_LIFE_H
#define STORAGE_DISK_LIFE_H

#include "drivers/disk/sim.h"
#include "engine/storage/writer.h"
#include "tests/unit/engine/storage/disk_fixture.h"

#define LIFE_BATCHES 4096u

struct life {
    struct torc_disk *disk;
    struct disk_writer *writer;
    void *memory;
    struct prng prng;
    uint64_t now_ns;
    uint64_t tag[LIFE_BATCHES];     /* by batch number */
    uint32_t records[LIFE_BATCHES]; /* in it */
    uint64_t synced;                /* promised, over all lives */
    uint64_t damaged;
};

static const struct disk_writer_config life_config = {
    .stream = FIXTURE_STREAM, .buffers = 8, .batch_bytes = 16384, .segment_bytes = 65536};

static inline void life_writer(struct life *life, uint64_t next_batch, uint64_t next_segment)
{
    struct disk_writer_config config = life_config;
    struct arena arena;
    config.identity = life->disk->identity;
    arena_init(&arena, NULL, 0);
    assert_null(disk_writer_create(&arena, &config));
    const size_t bytes = arena.used;
    free(life->memory);
    life->memory = aligned_alloc(ARENA_ALIGN, bytes);
    memset(life->memory, 0, bytes);
    arena_init(&arena, life->memory, bytes);
    life->writer = disk_writer_create(&arena, &config);
    assert_non_null(life->writer);
    assert_true(arena.used == bytes);
    disk_writer_begin(life->writer, next_batch, next_segment);
}

static inline void life_begin(
    struct life *life, uint64_t seed, const struct disk_sim_faults *faults)
{
    memset(life, 0, sizeof *life);
    life->prng.state = seed;
    life->disk = disk_sim_create(seed * 3 + 1, &FIXTURE_IDENTITY, faults);
    life_writer(life, 1, 1);
}

static inline void life_end(struct life *life)
{
    assert_true(disk_sim_counters(life->disk)->unpinned == 0);
    assert_true(disk_sim_counters(life->disk)->misused == 0);
    disk_sim_destroy(life->disk);
    free(life->memory);
}

/* Adds a record to the open batch, if there is room. */
static inline bool life_add(struct life *life, uint32_t bytes)
{
    struct disk_writer *writer = life->writer;
    if (bytes < 8)
        bytes = 8;
    if (disk_writer_free_bytes(writer) < bytes)
        return false;
    const uint64_t batch = disk_writer_batch(writer);
    assert_true(batch < LIFE_BATCHES);
    if (!disk_writer_is_open(writer)) {
        life->tag[batch] = prng_next(&life->prng);
        life->records[batch] = 0;
    }
    uint8_t *body = disk_writer_add(writer, (uint16_t)(life->records[batch]++), bytes);
    memset(body, (int)life->tag[batch], bytes);
    memcpy(body, &life->tag[batch], 8);
    return true;
}

static inline void life_promised(struct life *life)
{
    const uint64_t synced = disk_writer_synced(life->writer);
    assert_true(synced >= life->synced);
    assert_true(synced <= disk_writer_batch(life->writer) - 1);
    life->synced = synced;
}

/* Requests go out and what has completed by now comes back. */
static inline void life_turn(struct life *life)
{
    struct torc_disk_request request[5];
    struct torc_disk_completion done[3];
    uint32_t count;
    disk_sim_now(life->disk, life->now_ns);
    while ((count = life->disk->ops->complete(life->disk, FIXTURE_STREAM, done, 3)) > 0) {
        for (uint32_t i = 0; i < count; i++)
            assert_true(disk_writer_complete(life->writer, &done[i]));
    }
    while ((count = disk_writer_requests(life->writer, request, 5)) > 0)
        assert_int_equal(life->disk->ops->submit(life->disk, request, count), count);
    life_promised(life);
}

/* Until nothing is under way. */
static inline void life_settle(struct life *life)
{
    life_turn(life);
    for (uint64_t next; (next = disk_sim_next_ns(life->disk)) != UINT64_MAX;) {
        if (next > life->now_ns)
            life->now_ns = next;
        life_turn(life);
    }
}

static inline void life_check_record(struct life *life, const struct disk_scan_item *item)
{
    uint64_t tag;
    memcpy(&tag, item->body, 8);
    assert_true(item->batch < LIFE_BATCHES);
    assert_true(tag == life->tag[item->batch]);
    assert_true(item->kind < life->records[item->batch]);
}

/* Reads the whole stream; returns the scan. What is there must be what was written. */
static inline struct disk_scan life_scan(struct life *life)
{
    struct torc_disk_segment segment[64];
    struct disk_scan scan;
    struct disk_scan_item item;
    uint8_t *data = malloc(life_config.segment_bytes);
    const int count = life->disk->ops->list(life->disk, FIXTURE_STREAM, segment, 64);
    assert_true(count >= 0 && count <= 64);
    life->damaged = 0;
    disk_scan_begin(&scan, &life->disk->identity, FIXTURE_STREAM);
    for (int i = 0; i < count; i++) {
        const int64_t bytes = life->disk->ops->read(
            life->disk, FIXTURE_STREAM, &segment[i], data, life_config.segment_bytes);
        assert_true(bytes >= 0);
        const uint64_t next = i + 1 < count ? segment[i + 1].first_batch : 0;
        assert_true(
            disk_scan_feed(&scan, &segment[i], data, (uint64_t)bytes, next) <= DISK_HEAD_DAMAGED);
        for (enum disk_scan_what what; (what = disk_scan_next(&scan, &item)) != DISK_SCAN_END;) {
            if (what == DISK_SCAN_RECORD)
                life_check_record(life, &item);
            else if (what == DISK_SCAN_DAMAGED)
                life->damaged++;
        }
    }
    free(data);
    return scan;
}

/* After a crash: what was promised is there; a new writer goes on behind it. */
static inline void life_recover(struct life *life)
{
    const struct disk_scan scan = life_scan(life);
    assert_true(life->damaged == 0);
    assert_true(disk_scan_next_batch(&scan) > life->synced);
    /* What was read is synced, and thus promised from now on. */
    life->synced = disk_scan_next_batch(&scan) - 1;
    life_writer(life, disk_scan_next_batch(&scan), disk_scan_next_segment(&scan));
}

#endif
