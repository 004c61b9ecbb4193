/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/host/storage_read.h"

#include <stdlib.h>
#include <string.h>

#include <torc/error.h>

static const uint32_t streams[DISK_COPIES] = {TORC_DISK_STREAM_RAFT, TORC_DISK_STREAM_COPY};

/* ---- which segments there are ---- */

static int read_list(
    struct torc_disk *disk, uint32_t stream, struct torc_disk_segment **segment, uint32_t *count)
{
    const int there = disk->ops->list(disk, stream, NULL, 0);
    if (there < 0)
        return there;
    *count = (uint32_t)there;
    *segment = calloc(*count + 1, sizeof **segment);
    if (*segment == NULL)
        return -TORC_ENOMEM;
    return disk->ops->list(disk, stream, *segment, *count) == there ? 0 : -TORC_EIO;
}

static void read_merge_lists(struct storage_read *read,
    struct torc_disk_segment *const segment[DISK_COPIES], const uint32_t count[DISK_COPIES])
{
    uint32_t at[DISK_COPIES] = {0, 0};
    while (at[0] < count[0] || at[1] < count[1]) {
        const uint64_t next[DISK_COPIES] = {
            at[0] < count[0] ? segment[0][at[0]].segment : UINT64_MAX,
            at[1] < count[1] ? segment[1][at[1]].segment : UINT64_MAX};
        struct storage_segment *one = &read->segment[read->count++];
        one->in[0] = next[0] <= next[1];
        one->in[1] = next[1] <= next[0];
        one->listed = one->in[0] ? segment[0][at[0]] : segment[1][at[1]];
        if (at[1] < count[1] && one->in[0] && one->in[1] &&
            segment[1][at[1]].bytes > one->listed.bytes)
            one->listed.bytes = segment[1][at[1]].bytes;
        at[0] += one->in[0];
        at[1] += one->in[1];
    }
}

static int read_lists(struct storage_read *read)
{
    struct torc_disk_segment *segment[DISK_COPIES] = {NULL, NULL};
    uint32_t count[DISK_COPIES] = {0, 0};
    int error = 0;
    for (uint32_t i = 0; i < DISK_COPIES && error == 0; i++)
        error = read_list(read->disk, streams[i], &segment[i], &count[i]);
    if (error == 0) {
        read->segment = calloc(count[0] + count[1] + 1, sizeof *read->segment);
        error = read->segment == NULL ? -TORC_ENOMEM : 0;
    }
    if (error == 0)
        read_merge_lists(read, segment, count);
    free(segment[0]);
    free(segment[1]);
    return error;
}

/* ---- what is in them ---- */

/* A segment that cannot be read at all counts as damaged, like its unreadable blocks. */
static void read_half(struct storage_read *read, const struct storage_segment *segment,
    uint32_t which, struct disk_mirror_copy *half, uint64_t room)
{
    struct torc_disk *disk = read->disk;
    int64_t bytes = disk->ops->read(disk, streams[which], &segment->listed, half->data, room);
    if (bytes < 0) {
        memset(half->data, TORC_DISK_UNREADABLE, room);
        bytes = (int64_t)room;
    }
    memset(half->data + bytes, 0, room - (uint64_t)bytes);
    half->bytes = (uint64_t)bytes;
}

static void read_count(struct storage_read *read, const struct storage_segment *segment,
    const struct disk_mirror_copy half[DISK_COPIES])
{
    for (uint32_t i = 0; i < DISK_COPIES; i++) {
        if (half[i].damaged > 0 && read->damaged == 0)
            read->first_segment = segment->listed.segment;
        read->lacked += half[i].lacked;
        read->damaged += half[i].damaged;
    }
    read->lacked += segment->in[0] != segment->in[1];
}

/* Keeps a segment's data without the zeros at its end. */
static int read_keep(struct storage_segment *segment, const struct disk_mirror_copy *half)
{
    uint64_t bytes = half->bytes;
    while (bytes >= TORC_DISK_BLOCK && bytes % TORC_DISK_BLOCK == 0 &&
           disk_zeros(half->data + bytes - TORC_DISK_BLOCK, TORC_DISK_BLOCK))
        bytes -= TORC_DISK_BLOCK;
    segment->data = malloc(bytes + 1);
    if (segment->data == NULL)
        return -TORC_ENOMEM;
    memcpy(segment->data, half->data, bytes);
    segment->bytes = bytes;
    return 0;
}

static int read_segment(
    struct storage_read *read, uint32_t position, uint8_t *const data[DISK_COPIES])
{
    struct storage_segment *segment = &read->segment[position];
    struct disk_mirror_segment mirrored = {.place = {.identity = read->disk->identity,
                                               .stream = TORC_DISK_STREAM_RAFT,
                                               .segment = segment->listed.segment,
                                               .first_batch = segment->listed.first_batch},
        .next_first = position + 1 < read->count ? segment[1].listed.first_batch : 0,
        .room = disk_blocks(segment->listed.bytes)};
    for (uint32_t i = 0; i < DISK_COPIES; i++) {
        if (!segment->in[i])
            continue;
        mirrored.half[i].data = data[i];
        read_half(read, segment, i, &mirrored.half[i], mirrored.room);
    }
    const struct disk_mirror_copy *half = disk_mirror_merge(&mirrored);
    read_count(read, segment, mirrored.half);
    return read_keep(segment, half);
}

int storage_read(struct storage_read *read, struct torc_disk *disk)
{
    *read = (struct storage_read){.disk = disk};
    int error = read_lists(read);
    uint64_t room = TORC_DISK_BLOCK;
    for (uint32_t i = 0; i < read->count; i++) {
        const uint64_t bytes = disk_blocks(read->segment[i].listed.bytes);
        room = bytes > room ? bytes : room;
    }
    uint8_t *data[DISK_COPIES] = {
        aligned_alloc(TORC_DISK_BLOCK, room), aligned_alloc(TORC_DISK_BLOCK, room)};
    if (error == 0 && (data[0] == NULL || data[1] == NULL))
        error = -TORC_ENOMEM;
    for (uint32_t i = 0; i < read->count && error == 0; i++)
        error = read_segment(read, i, data);
    free(data[0]);
    free(data[1]);
    return error;
}

void storage_read_free(struct storage_read *read)
{
    for (uint32_t i = 0; i < read->count; i++)
        free(read->segment[i].data);
    free(read->segment);
    *read = (struct storage_read){.disk = NULL};
}

const struct storage_segment *storage_read_find(const struct storage_read *read, uint64_t segment)
{
    uint32_t i = 0;
    while (i + 1 < read->count && read->segment[i].listed.segment != segment)
        i++;
    return &read->segment[i];
}
