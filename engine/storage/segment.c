/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/storage/segment.h"

#include <string.h>

#include "engine/wire/wire.h"

#define SEGMENT_CRC_START offsetof(struct disk_segment, version)

struct WIRE_PACKED segment_seed {
    uint64_t cluster;
    uint8_t disk[16];
    uint32_t node;
    uint32_t stream;
    uint64_t segment;
    uint64_t first_batch;
};

uint32_t disk_seed(const struct disk_place *place)
{
    struct segment_seed seed = {.cluster = place->identity.cluster,
        .node = place->identity.node,
        .stream = place->stream,
        .segment = place->segment,
        .first_batch = place->first_batch};
    memcpy(seed.disk, place->identity.disk, sizeof seed.disk);
    return wire_crc(WIRE_CRC_START, &seed, sizeof seed);
}

static uint32_t segment_crc(const uint8_t *block)
{
    return wire_crc(WIRE_CRC_START, block + SEGMENT_CRC_START, TORC_DISK_BLOCK - SEGMENT_CRC_START);
}

void disk_segment_write(void *block, const struct disk_place *place, uint64_t bytes)
{
    struct disk_segment head = {.magic = DISK_SEGMENT_MAGIC,
        .version = DISK_VERSION,
        .node = place->identity.node,
        .stream = place->stream,
        .block_bytes = TORC_DISK_BLOCK,
        .cluster = place->identity.cluster,
        .segment = place->segment,
        .first_batch = place->first_batch,
        .bytes = bytes};
    memcpy(head.disk, place->identity.disk, sizeof head.disk);
    memset(block, 0, TORC_DISK_BLOCK);
    memcpy(block, &head, sizeof head);
    head.crc = segment_crc(block);
    memcpy(block, &head, sizeof head);
}

enum disk_head disk_segment_check(const void *block, uint64_t bytes, const struct disk_place *place)
{
    static const uint8_t nothing[DISK_SECTOR];
    if (bytes < DISK_SECTOR || memcmp(block, nothing, DISK_SECTOR) == 0)
        return DISK_HEAD_ABSENT;
    if (bytes < TORC_DISK_BLOCK)
        return DISK_HEAD_DAMAGED;
    struct disk_segment head;
    memcpy(&head, block, sizeof head);
    if (head.magic != DISK_SEGMENT_MAGIC || head.crc != segment_crc(block))
        return DISK_HEAD_DAMAGED;
    if (head.version < DISK_VERSION_MIN || head.version > DISK_VERSION)
        return DISK_HEAD_FOREIGN_VERSION;
    if (head.cluster != place->identity.cluster)
        return DISK_HEAD_FOREIGN_CLUSTER;
    if (head.node != place->identity.node)
        return DISK_HEAD_FOREIGN_NODE;
    if (memcmp(head.disk, place->identity.disk, sizeof head.disk) != 0)
        return DISK_HEAD_FOREIGN_DISK;
    if (head.stream != place->stream)
        return DISK_HEAD_FOREIGN_STREAM;
    if (head.segment != place->segment || head.first_batch != place->first_batch)
        return DISK_HEAD_MISPLACED;
    return head.block_bytes == TORC_DISK_BLOCK && head.flags == 0 ? DISK_HEAD_FINE
                                                                  : DISK_HEAD_DAMAGED;
}

const char *disk_head_text(enum disk_head head)
{
    static const char *const text[] = {
#define SEGMENT_HEAD_TEXT(name, what) what,
        DISK_HEADS(SEGMENT_HEAD_TEXT)
#undef SEGMENT_HEAD_TEXT
    };
    return (unsigned)head < sizeof text / sizeof *text ? text[head] : "unknown";
}
