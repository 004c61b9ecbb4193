/* SPDX-License-Identifier: BSD-3-Clause */
#include "tests/harness/scar.h"

#include <stdlib.h>
#include <string.h>

#include "drivers/disk/sim.h"
#include "engine/storage/batch.h"
#include "engine/storage/journal.h"
#include "engine/storage/segment.h"

#define SCAR_SEGMENTS 256u

struct scar_segment {
    struct torc_disk *disk;
    struct torc_disk_segment listed;
    uint8_t *data;
};

static struct scar_segment segment_open(
    struct torc_disk *disk, uint32_t stream, const struct torc_disk_segment *listed)
{
    struct scar_segment segment = {
        .disk = disk, .listed = *listed, .data = calloc(1, listed->bytes)};
    if (segment.data == NULL)
        abort();
    (void)disk->ops->read(
        disk, stream, listed, segment.data, listed->bytes); /* it may be missing */
    return segment;
}

/* The batch there; NULL: none, nor behind it. */
static const struct disk_batch *batch_at(const struct scar_segment *segment, uint64_t at)
{
    const struct disk_batch *batch = (const struct disk_batch *)(segment->data + at);
    return at < segment->listed.bytes && batch->magic == DISK_BATCH_MAGIC ? batch : NULL;
}

static unsigned scar_batch(const struct scar_segment *segment, uint32_t stream,
    const struct disk_batch *batch, uint16_t kind, uint32_t partition)
{
    uint64_t at = (uint64_t)((const uint8_t *)(batch + 1) - segment->data);
    unsigned found = 0;
    for (uint32_t i = 0; i < batch->records; i++) {
        const struct disk_record *record = (const struct disk_record *)(segment->data + at);
        const struct journal_head *head = (const struct journal_head *)(record + 1);
        if (record->kind == kind && head->partition == partition)
            found += disk_sim_flip(segment->disk, stream, segment->listed.segment,
                at + sizeof *record + sizeof *head / 2, 0x40);
        at += disk_record_bytes(record->bytes);
    }
    return found;
}

unsigned scar_records(
    struct world *world, unsigned id, uint32_t stream, uint16_t kind, uint32_t partition)
{
    struct torc_disk *disk = world_disk(world, id);
    struct torc_disk_segment listed[SCAR_SEGMENTS];
    const int count = disk->ops->list(disk, stream, listed, SCAR_SEGMENTS);
    unsigned found = 0;
    for (int i = 0; i < count; i++) {
        struct scar_segment segment = segment_open(disk, stream, &listed[i]);
        const struct disk_batch *batch;
        for (uint64_t at = TORC_DISK_BLOCK; (batch = batch_at(&segment, at)) != NULL;
             at += batch->bytes)
            found += scar_batch(&segment, stream, batch, kind, partition);
        free(segment.data);
    }
    return found;
}

/* ---- a batch more ---- */

#define SCAR_RECORDS 64u

struct scar_record {
    uint16_t kind;
    uint32_t bytes;
    void *body;
};

/* The records of a snapshot. */
struct scar_snapshot {
    struct scar_record record[SCAR_RECORDS];
    unsigned count;
    bool whole;
};

static void snapshot_take(struct scar_snapshot *snapshot, const struct disk_record *record)
{
    if (record->kind == JOURNAL_BEGIN) {
        while (snapshot->count > 0)
            free(snapshot->record[--snapshot->count].body);
        snapshot->whole = false;
    }
    if (snapshot->whole || record->kind > JOURNAL_WHOLE)
        return;
    if (snapshot->count == SCAR_RECORDS)
        abort();
    struct scar_record *copy = &snapshot->record[snapshot->count++];
    *copy = (struct scar_record){
        .kind = record->kind, .bytes = record->bytes, .body = malloc(record->bytes)};
    memcpy(copy->body, record + 1, record->bytes);
    snapshot->whole = record->kind == JOURNAL_WHOLE;
}

static void snapshot_find(
    struct scar_snapshot *snapshot, const struct disk_batch *batch, uint32_t partition)
{
    const uint8_t *at = (const uint8_t *)(batch + 1);
    for (uint32_t i = 0; i < batch->records; i++) {
        const struct disk_record *record = (const struct disk_record *)at;
        const struct journal_head *head = (const struct journal_head *)(record + 1);
        if (!journal_is_list(record->kind) && head->partition == partition)
            snapshot_take(snapshot, record);
        at += disk_record_bytes(record->bytes);
    }
}

static void snapshot_add(
    const struct scar_snapshot *snapshot, struct disk_builder *builder, uint32_t place)
{
    for (unsigned i = 0; i < snapshot->count; i++) {
        const struct scar_record *record = &snapshot->record[i];
        struct journal_head *head = disk_batch_add(builder, record->kind, record->bytes);
        memcpy(head, record->body, record->bytes);
        head->place = place++;
    }
}

static void disk_do(struct torc_disk *disk, const struct torc_disk_request *request)
{
    struct torc_disk_completion done;
    (void)disk->ops->submit(disk, request, 1);
    disk_sim_now(disk, disk_sim_next_ns(disk));
    if (disk->ops->complete(disk, request->stream, &done, 1) != 1 || done.outcome != TORC_DISK_OK)
        abort();
}

static void batch_write(const struct scar_segment *segment, struct disk_builder *builder,
    uint64_t number, uint64_t offset)
{
    struct torc_disk *disk = segment->disk;
    const struct disk_place place = {.identity = disk->identity,
        .stream = TORC_DISK_STREAM_WORKER,
        .segment = segment->listed.segment,
        .first_batch = segment->listed.first_batch};
    const struct disk_seal seal = {
        .seed = disk_seed(&place), .number = number, .offset = offset, .synced = number - 1};
    const struct torc_disk_request request = {.what = TORC_DISK_WRITE,
        .stream = place.stream,
        .segment = place.segment,
        .batch = number,
        .offset = offset,
        .data = builder->memory,
        .bytes = disk_batch_seal(builder, &seal)};
    disk_do(disk, &request);
}

void scar_append(struct world *world, unsigned id, struct disk_builder *builder)
{
    struct torc_disk *disk = world_disk(world, id);
    struct torc_disk_segment listed[SCAR_SEGMENTS];
    const int count = disk->ops->list(disk, TORC_DISK_STREAM_WORKER, listed, SCAR_SEGMENTS);
    const struct scar_segment segment =
        segment_open(disk, TORC_DISK_STREAM_WORKER, &listed[count - 1]);
    uint64_t at = TORC_DISK_BLOCK, number = segment.listed.first_batch;
    for (const struct disk_batch *batch; (batch = batch_at(&segment, at)) != NULL; number++)
        at += batch->bytes;
    batch_write(&segment, builder, number, at);
    free(segment.data);
}

void scar_return(struct world *world, unsigned id, uint32_t partition)
{
    struct torc_disk *disk = world_disk(world, id);
    struct torc_disk_segment listed[SCAR_SEGMENTS];
    struct scar_snapshot snapshot = {.count = 0};
    struct scar_segment segment = {.data = NULL};
    const struct disk_batch *batch;
    uint64_t at = 0, number = 0;
    const int count = disk->ops->list(disk, TORC_DISK_STREAM_WORKER, listed, SCAR_SEGMENTS);
    for (int i = 0; i < count; i++) {
        free(segment.data);
        segment = segment_open(disk, TORC_DISK_STREAM_WORKER, &listed[i]);
        for (at = TORC_DISK_BLOCK; (batch = batch_at(&segment, at)) != NULL; at += batch->bytes) {
            snapshot_find(&snapshot, batch, partition);
            number = batch->number;
        }
    }
    if (!snapshot.whole)
        abort();
    struct disk_builder builder;
    void *memory = aligned_alloc(TORC_DISK_BLOCK, DISK_BATCH_MAX);
    disk_batch_begin(&builder, memory, DISK_BATCH_MAX);
    snapshot_add(&snapshot, &builder, 101);
    struct journal_head *left = disk_batch_add(&builder, JOURNAL_LEFT, sizeof *left);
    *left = *(const struct journal_head *)snapshot.record[0].body;
    left->number = UINT64_MAX;
    snapshot_add(&snapshot, &builder, 100);
    batch_write(&segment, &builder, number + 1, at);
    for (unsigned i = 0; i < snapshot.count; i++)
        free(snapshot.record[i].body);
    free(memory);
    free(segment.data);
}

/* ---- a write cut short ---- */

void scar_tear(struct world *world, unsigned id)
{
    struct torc_disk *disk = world_disk(world, id);
    struct torc_disk_segment listed[SCAR_SEGMENTS];
    const int count = disk->ops->list(disk, TORC_DISK_STREAM_WORKER, listed, SCAR_SEGMENTS);
    if (count <= 0)
        abort();
    struct scar_segment segment = segment_open(disk, TORC_DISK_STREAM_WORKER, &listed[count - 1]);
    const struct disk_batch *batch;
    uint64_t at = TORC_DISK_BLOCK;
    while ((batch = batch_at(&segment, at)) != NULL)
        at += batch->bytes;
    if (!disk_sim_flip(
            disk, TORC_DISK_STREAM_WORKER, segment.listed.segment, at + 2ull * DISK_SECTOR, 1))
        abort();
    free(segment.data);
}

/* ---- a synced end that is lost ---- */

struct scar_boundary {
    uint64_t segment, offset;
    unsigned batches; /* before it */
};

/* Finds the end of the first `max` batches of the newest segment, or of all that it has. */
static struct scar_boundary boundary_after(struct torc_disk *disk, uint32_t stream, unsigned max)
{
    struct torc_disk_segment listed[SCAR_SEGMENTS];
    const int count = disk->ops->list(disk, stream, listed, SCAR_SEGMENTS);
    if (count <= 0 || count > (int)SCAR_SEGMENTS)
        return (struct scar_boundary){0};
    struct scar_segment segment = segment_open(disk, stream, &listed[count - 1]);
    struct scar_boundary end = {.segment = segment.listed.segment, .offset = TORC_DISK_BLOCK};
    for (const struct disk_batch *batch;
         end.batches < max && (batch = batch_at(&segment, end.offset)) != NULL; end.batches++)
        end.offset += batch->bytes;
    free(segment.data);
    return end;
}

unsigned scar_batches(struct world *world, unsigned id, uint32_t stream)
{
    return boundary_after(world_disk(world, id), stream, UINT16_MAX).batches;
}

void scar_shorten(
    struct world *world, unsigned id, uint32_t stream, unsigned batches, enum disk_sim_end how)
{
    struct torc_disk *disk = world_disk(world, id);
    const struct scar_boundary end = boundary_after(disk, stream, batches);
    disk_sim_lose_end(disk, stream, end.segment, end.offset, how);
}

void scar_lose_segment(struct world *world, unsigned id, uint32_t stream)
{
    struct torc_disk *disk = world_disk(world, id);
    const struct torc_disk_request request = {.what = TORC_DISK_DELETE,
        .stream = stream,
        .segment = boundary_after(disk, stream, 0).segment};
    disk_do(disk, &request);
}

unsigned scar_delete_files(struct world *world, unsigned id, uint32_t stream, enum scar_files which)
{
    struct torc_disk *disk = world_disk(world, id);
    struct torc_disk_segment listed[SCAR_SEGMENTS];
    const int count = disk->ops->list(disk, stream, listed, SCAR_SEGMENTS);
    if (count <= 0 || count > (int)SCAR_SEGMENTS)
        return 0;
    const int first = which == SCAR_NEWEST ? count - 1 : which == SCAR_MIDDLE ? count / 2 : 0;
    const int end = which == SCAR_ALL ? count : first + 1;
    for (int i = first; i < end; i++)
        disk_sim_lose_file(disk, stream, listed[i].segment);
    return (unsigned)(end - first);
}
