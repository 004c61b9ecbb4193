/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Writes one stream; writer.h has the overview. A full disk is noticed in writer_failed.
 * engine/replication/journal/disk_full.c explains how heads then refuse writes.
 */
#include "engine/storage/writer.h"

#include <string.h>

#include "engine/base/assert.h"

static struct disk_builder *writer_builder(const struct disk_writer *writer, uint64_t batch)
{
    return &writer->builder[batch & (writer->config.buffers - 1)];
}

static uint64_t writer_bit(const struct disk_writer *writer, uint64_t batch)
{
    return UINT64_C(1) << (batch & (writer->config.buffers - 1));
}

struct disk_writer *disk_writer_create(struct arena *arena, const struct disk_writer_config *config)
{
    TORC_ASSERT(config->buffers > 0 && config->buffers <= DISK_WRITER_BUFFERS_MAX);
    TORC_ASSERT((config->buffers & (config->buffers - 1)) == 0);
    TORC_ASSERT(config->batch_bytes >= TORC_DISK_BLOCK && config->batch_bytes <= DISK_BATCH_MAX);
    TORC_ASSERT(config->batch_bytes % TORC_DISK_BLOCK == 0);
    TORC_ASSERT(config->segment_bytes % TORC_DISK_BLOCK == 0);
    TORC_ASSERT(config->segment_bytes >= TORC_DISK_BLOCK + (uint64_t)config->batch_bytes);
    struct disk_writer *writer = ARENA_ARRAY(arena, struct disk_writer, 1);
    struct disk_builder *builder = ARENA_ARRAY(arena, struct disk_builder, config->buffers);
    /* a block more, to align: + segment head + batches */
    uint8_t *memory = arena_take(
        arena, TORC_DISK_BLOCK + TORC_DISK_BLOCK + (size_t)config->buffers * config->batch_bytes);
    if (memory == NULL)
        return NULL;
    memory += -(uintptr_t)memory % TORC_DISK_BLOCK;
    *writer = (struct disk_writer){.config = *config, .builder = builder, .head = memory};
    for (uint32_t i = 0; i < config->buffers; i++)
        builder[i].memory = memory + TORC_DISK_BLOCK + (size_t)i * config->batch_bytes;
    disk_writer_begin(writer, 1, 1);
    return writer;
}

const void *disk_writer_memory(const struct disk_writer *writer, uint64_t *bytes)
{
    *bytes = TORC_DISK_BLOCK + (uint64_t)writer->config.buffers * writer->config.batch_bytes;
    return writer->head;
}

void disk_writer_begin(struct disk_writer *writer, uint64_t next_batch, uint64_t next_segment)
{
    TORC_ASSERT(next_batch > 0 && next_segment > 0 && writer->under_way == 0);
    TORC_ASSERT(writer->phase != DISK_WRITER_STARTING && !writer->removing);
    writer->synced = writer->asked = writer->closed = next_batch - 1;
    writer->last_empty = next_batch - 1;
    writer->segment = next_segment - 1;
    writer->done = 0;
    writer->open = false;
    writer->phase = DISK_WRITER_NONE;
    writer->state = DISK_WRITER_FINE;
    writer->failures = 0;
    writer->remove = 0;
}

static uint32_t writer_body_max(uint32_t left)
{
    const uint32_t taken = sizeof(struct disk_trailer) + sizeof(struct disk_record);
    return left <= taken ? 0 : (left - taken) & ~(WIRE_ALIGN - 1);
}

uint32_t disk_writer_free_bytes(const struct disk_writer *writer)
{
    if (writer->state == DISK_WRITER_DEAD)
        return 0;
    if (writer->open) {
        const struct disk_builder *builder = writer_builder(writer, writer->closed + 1);
        return writer_body_max(builder->capacity - builder->used);
    }
    if (writer->closed - writer->synced >= writer->config.buffers)
        return 0;
    return writer_body_max(writer->config.batch_bytes - (uint32_t)sizeof(struct disk_batch));
}

void *disk_writer_add(struct disk_writer *writer, uint16_t kind, uint32_t bytes)
{
    struct disk_builder *builder = writer_builder(writer, writer->closed + 1);
    if (!writer->open) {
        TORC_ASSERT(disk_writer_free_bytes(writer) >= bytes);
        disk_batch_begin(builder, builder->memory, writer->config.batch_bytes);
        writer->open = true;
    }
    return disk_batch_add(builder, kind, bytes);
}

uint64_t disk_writer_close(struct disk_writer *writer)
{
    writer->closed += writer->open;
    writer->open = false;
    return writer->closed;
}

bool disk_writer_probe(struct disk_writer *writer)
{
    if (writer->open || writer->synced != writer->closed || writer->state != DISK_WRITER_FINE)
        return false;
    struct disk_builder *builder = writer_builder(writer, writer->closed + 1);
    disk_batch_begin(builder, builder->memory, writer->config.batch_bytes);
    writer->last_empty = ++writer->closed;
    return true;
}

bool disk_writer_confirm(struct disk_writer *writer)
{
    return writer->closed != writer->last_empty && writer->phase == DISK_WRITER_OPEN &&
           disk_writer_probe(writer);
}

bool disk_writer_remove(struct disk_writer *writer, uint64_t segment)
{
    TORC_ASSERT(segment > 0 && segment < writer->segment);
    if (writer->remove != 0 || writer->state == DISK_WRITER_DEAD)
        return false;
    writer->remove = segment;
    return true;
}

static void writer_ask_start(struct disk_writer *writer, struct torc_disk_request *request)
{
    const struct disk_place place = {.identity = writer->config.identity,
        .stream = writer->config.stream,
        .segment = ++writer->segment,
        .first_batch = writer->synced + 1};
    disk_segment_write(writer->head, &place, writer->config.segment_bytes);
    writer->seed = disk_seed(&place);
    writer->asked = writer->synced;
    writer->done = 0;
    writer->phase = DISK_WRITER_STARTING;
    *request = (struct torc_disk_request){.what = TORC_DISK_START,
        .stream = place.stream,
        .segment = place.segment,
        .batch = place.first_batch,
        .reserve = writer->config.segment_bytes,
        .data = writer->head,
        .bytes = TORC_DISK_BLOCK};
}

static void writer_ask_write(struct disk_writer *writer, struct torc_disk_request *request)
{
    struct disk_builder *builder = writer_builder(writer, ++writer->asked);
    const struct disk_seal seal = {.seed = writer->seed,
        .number = writer->asked,
        .offset = writer->offset,
        .synced = writer->synced};
    *request = (struct torc_disk_request){.what = TORC_DISK_WRITE,
        .stream = writer->config.stream,
        .segment = writer->segment,
        .batch = writer->asked,
        .offset = writer->offset,
        .data = builder->memory,
        .bytes = disk_batch_seal(builder, &seal)};
    writer->offset += request->bytes;
    writer->under_way++;
}

static bool writer_ask(struct disk_writer *writer, struct torc_disk_request *request)
{
    if (writer->state != DISK_WRITER_FINE)
        return false;
    if (writer->remove != 0 && !writer->removing) {
        *request = (struct torc_disk_request){
            .what = TORC_DISK_DELETE, .stream = writer->config.stream, .segment = writer->remove};
        writer->removing = true;
        return true;
    }
    const uint64_t unsynced = writer->phase == DISK_WRITER_OPEN ? writer->asked : writer->synced;
    if (unsynced == writer->closed)
        return false;
    if (writer->phase == DISK_WRITER_OPEN) {
        const uint32_t bytes = disk_batch_bytes(writer_builder(writer, writer->asked + 1));
        if (bytes <= writer->config.segment_bytes - writer->offset) {
            writer_ask_write(writer, request);
            return true;
        }
        writer->phase = DISK_WRITER_SEGMENT_FULL;
    }
    /* A new segment begins when no request is in flight. */
    if (writer->phase == DISK_WRITER_STARTING || writer->under_way != 0)
        return false;
    if (writer->is_at_limit) {
        writer->state = DISK_WRITER_NO_SPACE;
        writer->full = true;
        return false;
    }
    writer_ask_start(writer, request);
    return true;
}

uint32_t disk_writer_requests(
    struct disk_writer *writer, struct torc_disk_request *request, uint32_t max)
{
    uint32_t count = 0;
    while (count < max && writer_ask(writer, &request[count]))
        count++;
    return count;
}

/* Gives a segment up. Several failed writes of one segment count as one failure. */
static void writer_failed(struct disk_writer *writer, const struct torc_disk_completion *done)
{
    writer->error = done->error;
    if (writer->phase == DISK_WRITER_BROKEN)
        return;
    writer->phase = DISK_WRITER_BROKEN;
    if (done->outcome == TORC_DISK_NO_SPACE) {
        writer->without_space++;
        writer->state = DISK_WRITER_NO_SPACE;
        writer->full = true;
        return;
    }
    writer->failed++;
    if (++writer->failures >= 2)
        writer->state = DISK_WRITER_DEAD;
}

static bool writer_started(struct disk_writer *writer, const struct torc_disk_completion *done)
{
    if (writer->phase != DISK_WRITER_STARTING || done->segment != writer->segment)
        return false;
    if (done->outcome != TORC_DISK_OK) {
        writer_failed(writer, done);
        return true;
    }
    writer->phase = DISK_WRITER_OPEN;
    writer->offset = TORC_DISK_BLOCK;
    writer->segments++;
    return true;
}

static bool writer_written(struct disk_writer *writer, const struct torc_disk_completion *done)
{
    if (done->segment != writer->segment || done->batch <= writer->synced ||
        done->batch > writer->asked || writer->under_way == 0 ||
        (writer->done & writer_bit(writer, done->batch)) != 0)
        return false;
    writer->under_way--;
    if (done->outcome != TORC_DISK_OK) {
        writer_failed(writer, done);
        return true;
    }
    writer->full = false;
    writer->done |= writer_bit(writer, done->batch);
    while (writer->synced < writer->asked &&
           (writer->done & writer_bit(writer, writer->synced + 1)) != 0) {
        writer->synced++;
        writer->done &= ~writer_bit(writer, writer->synced);
        writer->bytes += disk_batch_bytes(writer_builder(writer, writer->synced));
        writer->batches++;
    }
    if (writer->phase == DISK_WRITER_OPEN)
        writer->failures = 0;
    return true;
}

static bool writer_removed(struct disk_writer *writer, const struct torc_disk_completion *done)
{
    if (!writer->removing || done->segment != writer->remove)
        return false;
    if (done->outcome == TORC_DISK_OK)
        writer->removed++;
    else
        writer->unremoved++;
    writer->remove = 0;
    writer->removing = false;
    return true;
}

bool disk_writer_complete(struct disk_writer *writer, const struct torc_disk_completion *done)
{
    if (done->stream != writer->config.stream)
        return false;
    switch (done->what) {
    case TORC_DISK_START:
        return writer_started(writer, done);
    case TORC_DISK_WRITE:
        return writer_written(writer, done);
    case TORC_DISK_DELETE:
        return writer_removed(writer, done);
    default:
        return false;
    }
}

void disk_writer_retry(struct disk_writer *writer)
{
    if (writer->state == DISK_WRITER_NO_SPACE)
        writer->state = DISK_WRITER_FINE;
}
