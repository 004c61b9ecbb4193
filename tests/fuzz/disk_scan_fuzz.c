/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A small stream of three batches is patched as the input says, and where the input asks for it,
 * the CRCs are made right again: so fields lie, and not only bytes. Recovery must end, stay inside,
 * give records and batches in order, say the same twice, and agree with reading backwards.
 *
 *   input   flags, next_first + 16 * stop mark, end of the file (in sectors) | patch | patch ...
 *   patch   offset / 4 (2 bytes), length (1), bytes
 */
#include <stdlib.h>
#include <string.h>

#include "engine/storage/scan.h"
#include "engine/wire/wire.h"

#define BLOCKS   8u
#define CAPACITY (BLOCKS * TORC_DISK_BLOCK)

enum { SIGN_HEADS = 1, SIGN_TRAILERS = 2, SIGN_RECORDS = 4, SIGN_SEGMENT = 8, SALVAGE = 16 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const struct torc_disk_identity identity = {.cluster = 1, .node = 2, .disk = {3}};
static const struct disk_place place = {
    .identity = {.cluster = 1, .node = 2, .disk = {3}}, .segment = 1, .first_batch = 1};

static void promise(bool kept)
{
    if (!kept)
        __builtin_trap();
}

static void build(uint8_t *image)
{
    struct disk_builder builder;
    uint64_t offset = TORC_DISK_BLOCK;
    memset(image, 0, CAPACITY);
    disk_segment_write(image, &place, CAPACITY);
    for (uint64_t number = 1; number <= 3; number++) {
        disk_batch_begin(&builder, image + offset, number == 2 ? 8192 : 4096);
        for (uint32_t i = 0; i < 3; i++)
            memset(disk_batch_add(&builder, (uint16_t)i, number == 2 ? 1500 : 100), 7,
                number == 2 ? 1500 : 100);
        const struct disk_seal seal = {
            .seed = disk_seed(&place), .number = number, .offset = offset, .synced = number - 1};
        offset += disk_batch_seal(&builder, &seal);
    }
}

static void sign_records(uint8_t *at, const uint8_t *end, uint32_t seed)
{
    struct disk_record record;
    for (uint32_t i = 0; i < 8 && (size_t)(end - at) >= sizeof record; i++) {
        memcpy(&record, at, sizeof record);
        const uint64_t left = (uint64_t)(end - at) - sizeof record;
        if (record.bytes > left || wire_pad(record.bytes) > left)
            return;
        record.crc = wire_crc(seed, at + 4, sizeof record - 4 + record.bytes);
        memcpy(at, &record, sizeof record);
        at += disk_record_bytes(record.bytes);
    }
}

static void sign_head(uint8_t *at, uint32_t seed)
{
    struct disk_batch head;
    memcpy(&head, at, sizeof head);
    head.magic = DISK_BATCH_MAGIC;
    head.crc = wire_crc(seed, at + 8, sizeof head - 8);
    memcpy(at, &head, sizeof head);
}

static void sign_trailer(uint8_t *image, uint8_t *at, uint32_t seed)
{
    struct disk_trailer trailer;
    memcpy(&trailer, at, sizeof trailer);
    trailer.magic = DISK_TRAILER_MAGIC;
    if (trailer.offset < (uint64_t)(at - image))
        trailer.body_crc =
            wire_crc(seed, image + trailer.offset, (size_t)(at - image) - trailer.offset);
    memcpy(at, &trailer, sizeof trailer);
    trailer.crc = wire_crc(seed, at + 8, sizeof trailer - 8);
    memcpy(at, &trailer, sizeof trailer);
}

static void sign(uint8_t *image, uint8_t flags)
{
    const uint32_t seed = disk_seed(&place);
    for (uint32_t block = 1; block < BLOCKS; block++) {
        uint8_t *at = image + (size_t)block * TORC_DISK_BLOCK;
        struct disk_batch head;
        memcpy(&head, at, sizeof head);
        if (head.magic == DISK_BATCH_MAGIC && (flags & SIGN_RECORDS) != 0)
            sign_records(at + sizeof head, image + CAPACITY, disk_record_seed(seed, head.number));
        if (head.magic == DISK_BATCH_MAGIC && (flags & SIGN_HEADS) != 0)
            sign_head(at, seed);
    }
    for (uint32_t block = 2; block <= BLOCKS; block++) {
        uint8_t *at = image + (size_t)block * TORC_DISK_BLOCK - sizeof(struct disk_trailer);
        if (memcmp(at, "TEND", 4) == 0 && (flags & SIGN_TRAILERS) != 0)
            sign_trailer(image, at, seed);
    }
    if ((flags & SIGN_SEGMENT) != 0) {
        const uint32_t crc = wire_crc(WIRE_CRC_START, image + 8, TORC_DISK_BLOCK - 8);
        memcpy(image + 4, &crc, sizeof crc);
    }
}

static void patch(uint8_t *image, const uint8_t *data, size_t size)
{
    while (size >= 3) {
        const size_t offset = ((size_t)data[0] | (size_t)data[1] << 8) * 4 % CAPACITY;
        size_t count = data[2];
        data += 3;
        size -= 3;
        if (count > size)
            count = size;
        if (count > CAPACITY - offset)
            count = CAPACITY - offset;
        memcpy(image + offset, data, count);
        data += count;
        size -= count;
    }
}

/* What a scan says, in one number; holds it to its promises. */
static uint64_t scan(const uint8_t *image, uint64_t bytes, uint8_t numbers, bool salvages)
{
    const uint64_t next_first = numbers % 16, mark = numbers / 16;
    const struct torc_disk_stop stop = {.batch = {mark < 14 ? mark : DISK_NUMBER_MAX - mark % 2}};
    const struct torc_disk_segment segment = {.segment = 1, .first_batch = 1, .bytes = bytes};
    const struct disk_view view = {image, bytes, disk_seed(&place)};
    struct disk_scan scan;
    struct disk_scan_item item;
    uint64_t said = 0, batch = 0, steps = 0;
    enum disk_scan_what what;
    disk_scan_begin(&scan, &identity, 0);
    scan.salvages = salvages;
    scan.marked = disk_scan_marked(&stop, 0);
    const enum disk_head head = disk_scan_feed(&scan, &segment, image, bytes, next_first);
    if (head > DISK_HEAD_DAMAGED)
        return head;
    while ((what = disk_scan_next(&scan, &item)) != DISK_SCAN_END) {
        promise(++steps < 100000 && item.segment == 1);
        said =
            (said ^ item.batch ^ (uint64_t)what << 60 ^ item.offset ^ item.count) * 1099511628211u;
        promise(what != DISK_SCAN_TORN || next_first == 0);
        promise(what != DISK_SCAN_DAMAGED || item.batch > 0);
        if (what != DISK_SCAN_RECORD)
            continue;
        promise(item.batch >= batch);
        batch = item.batch;
        promise(item.offset + sizeof(struct disk_record) + item.bytes <= bytes);
        promise((const uint8_t *)item.body == image + item.offset + sizeof(struct disk_record));
        promise(next_first == 0 || item.batch < next_first);
    }
    if (scan.batches > 0 && scan.damaged_batches == 0 && !scan.torn && next_first == 0)
        promise(disk_batch_before(&view, scan.offset) != NULL);
    promise(disk_scan_next_batch(&scan) > batch);
    promise(next_first != 0 || disk_scan_next_batch(&scan) > scan.marked);
    return said;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < 3)
        return 0;
    uint8_t *image = aligned_alloc(8, CAPACITY);
    build(image);
    patch(image, data + 3, size - 3);
    sign(image, data[0]);
    const uint64_t bytes = data[2] == 0 ? CAPACITY : (uint64_t)(data[2] % (CAPACITY / 512)) * 512;
    uint8_t *exact = malloc(bytes > 0 ? bytes : 1);
    memcpy(exact, image, bytes);
    const bool salvages = (data[0] & SALVAGE) != 0;
    const uint64_t first = scan(exact, bytes, data[1], salvages);
    promise(scan(exact, bytes, data[1], salvages) == first);
    free(exact);
    free(image);
    return 0;
}
