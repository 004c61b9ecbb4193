/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Records of any kind with anything in them, in batches that are whole: what a disk would say if it
 * lied well. Recovery into a real raft must end with 0 or an error, and a raft that took all of it
 * must start.
 *
 *   input    first batch | record | record ...
 *   record   kind (1 byte; with the high bit: in the next batch), length (1), bytes
 */
#include <string.h>

#include "engine/raft/store.h"
#include "engine/raft/store_format.h"

#define CAPACITY 32768u

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct disk_place place = {
    .identity = {.cluster = 1, .node = 2, .disk = {3}}, .segment = 1, .first_batch = 1};

static uint64_t seal(
    struct disk_builder *builder, uint8_t *image, uint64_t offset, uint64_t *number)
{
    const struct disk_seal seal = {
        .seed = disk_seed(&place), .number = *number, .offset = offset, .synced = *number - 1};
    const uint32_t bytes = disk_batch_bytes(builder);
    if (offset + bytes > CAPACITY)
        return offset;
    (void)disk_batch_seal(builder, &seal);
    memcpy(image + offset, builder->memory, bytes);
    (*number)++;
    return offset + bytes;
}

static void build(uint8_t *image, const uint8_t *data, size_t size)
{
    static uint8_t memory[16384] __attribute__((aligned(8)));
    struct disk_builder builder;
    uint64_t offset = TORC_DISK_BLOCK, number = place.first_batch;
    disk_segment_write(image, &place, CAPACITY);
    disk_batch_begin(&builder, memory, sizeof memory);
    while (size >= 2) {
        const size_t bytes = data[1] < size - 2 ? data[1] : size - 2;
        if ((data[0] & 0x80) != 0 || !disk_batch_fits(&builder, (uint32_t)bytes)) {
            offset = seal(&builder, image, offset, &number);
            disk_batch_begin(&builder, memory, sizeof memory);
        }
        memcpy(disk_batch_add(&builder, data[0] & 0x0f, (uint32_t)bytes), data + 2, bytes);
        data += 2 + bytes;
        size -= 2 + bytes;
    }
    (void)seal(&builder, image, offset, &number);
}

static struct raft *make_raft(void)
{
    static uint8_t memory[1 << 20] __attribute__((aligned(ARENA_ALIGN)));
    const struct raft_config config = {
        .id = 1, .log_entries = 64, .log_bytes = 65536, .snapshot_bytes = 4096, .learners_max = 8};
    struct arena arena;
    arena_init(&arena, NULL, 0);
    (void)raft_create(&arena, &config);
    const size_t bytes = arena.used;
    memset(memory, 0, bytes);
    arena_init(&arena, memory, sizeof memory);
    return raft_create(&arena, &config);
}

/* The store does without zeros; most of its memory stays untouched here. */
static struct raft_store *make_store(void)
{
    static uint8_t memory[4 << 20] __attribute__((aligned(ARENA_ALIGN)));
    const struct raft_store_config config = {.identity = place.identity};
    struct arena arena;
    arena_init(&arena, memory, sizeof memory);
    return raft_store_create(&arena, &config);
}

static const void *read_image(const struct recovery_stream *stream, enum recovery_reader reader,
    uint32_t position, uint64_t *bytes)
{
    (void)reader;
    *bytes = stream->segment[position].bytes;
    return stream->context;
}

static void recover(uint8_t *image)
{
    const struct torc_disk_segment segment = {
        .segment = 1, .first_batch = place.first_batch, .bytes = CAPACITY};
    static uint8_t scratch[8192];
    struct raft *raft = make_raft();
    struct raft_store *store = make_store();
    const struct recovery_stream stream = {.identity = place.identity,
        .number = TORC_DISK_STREAM_RAFT,
        .segments = 1,
        .segment = &segment,
        .read = read_image,
        .context = image};
    if (raft_store_recover(store, raft, &stream, scratch, sizeof scratch) == 0) {
        struct raft_update update;
        raft_start(raft, 1, &update);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static uint8_t image[CAPACITY] __attribute__((aligned(8)));
    if (size < 1)
        return 0;
    memset(image, 0, sizeof image);
    place.first_batch = data[0] % 4 + 1u;
    build(image, data + 1, size - 1);
    recover(image);
    return 0;
}
