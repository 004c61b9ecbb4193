/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/cli/host/log.h"

#include <stdio.h>
#include <stdlib.h>

#include <torc/error.h>

#include "drivers/disk/posix.h"
#include "engine/wire/level.h"

void log_stream_name(uint32_t stream, char *text, size_t bytes)
{
    if (stream == TORC_DISK_STREAM_RAFT)
        snprintf(text, bytes, "Raft");
    else if (stream == TORC_DISK_STREAM_COPY)
        snprintf(text, bytes, "Raft copy");
    else
        snprintf(text, bytes, "worker %u", stream - TORC_DISK_STREAM_WORKER);
}

static void read_records(
    const struct log_reader *reader, struct disk_scan *scan, struct log_segment *segment)
{
    struct disk_scan_item item;
    const uint64_t batches = scan->batches;
    for (enum disk_scan_what what; (what = disk_scan_next(scan, &item)) != DISK_SCAN_END;) {
        if (what == DISK_SCAN_RECORD) {
            segment->records++;
            segment->used_bytes = item.offset + disk_record_bytes(item.bytes);
            if (reader->record != NULL)
                reader->record(reader->context, segment->stream, &item);
        } else if (what == DISK_SCAN_TORN) {
            segment->torn_batch = item.batch;
            segment->torn_offset = item.offset;
        } else {
            if (segment->damaged == 0) {
                segment->damaged_batch = item.batch;
                segment->damaged_offset = item.offset;
            }
            segment->damaged += item.count == 0 ? 1 : item.count;
        }
    }
    segment->batches = scan->batches - batches;
}

static void read_segment(const struct log_reader *reader, struct disk_scan *scan,
    struct log_segment *segment, uint64_t next_first)
{
    void *data = malloc(segment->listed.bytes + 1);
    const int64_t bytes = data == NULL ? -1
                                       : reader->disk->ops->read(reader->disk, segment->stream,
                                             &segment->listed, data, segment->listed.bytes);
    segment->unreadable = bytes < 0;
    segment->is_missing = bytes == -TORC_ENOTFOUND;
    if (bytes >= 0)
        segment->head = disk_scan_feed(scan, &segment->listed, data, (uint64_t)bytes, next_first);
    if (bytes >= 0 && segment->head <= DISK_HEAD_DAMAGED)
        read_records(reader, scan, segment);
    if (reader->segment != NULL)
        reader->segment(reader->context, segment);
    free(data);
}

static int read_stream(const struct log_reader *reader, uint32_t stream)
{
    struct disk_scan scan;
    const int count = reader->disk->ops->list(reader->disk, stream, NULL, 0);
    if (count <= 0)
        return count;
    struct torc_disk_segment *listed = calloc((size_t)count, sizeof *listed);
    int result = listed == NULL
                     ? -TORC_ENOMEM
                     : reader->disk->ops->list(reader->disk, stream, listed, (uint32_t)count);
    disk_scan_begin(&scan, &reader->disk->identity,
        stream == TORC_DISK_STREAM_COPY ? TORC_DISK_STREAM_RAFT : stream);
    scan.marked = disk_scan_marked(reader->disk->ops->last_stop(reader->disk), stream);
    const bool lacks_mark = disk_posix_lacked_mark(reader->disk, stream);
    const bool is_of_worker = stream != TORC_DISK_STREAM_RAFT && stream != TORC_DISK_STREAM_COPY;
    const int known = result - (lacks_mark && is_of_worker); /* without a presumed segment */
    for (int i = 0; i < result; i++) {
        struct log_segment segment = {.stream = stream, .listed = listed[i]};
        segment.lacks_next = i + 1 < result && listed[i + 1].segment != listed[i].segment + 1;
        segment.lacks_mark = lacks_mark && i + 1 == result;
        read_segment(reader, &scan, &segment, i + 1 < known ? listed[i + 1].first_batch : 0);
    }
    free(listed);
    return result;
}

int log_read(const struct cli *cli, const char *path, struct log_reader *reader)
{
    const struct disk_posix_config config = {.path = path, .inspect = true, .level_max = LEVEL_MAX};
    char why[512];
    int result = disk_posix_open(&config, &reader->disk, why, sizeof why);
    if (result != 0) {
        cli_say(cli, "%s", why);
        return CLI_USAGE;
    }
    reader->identity = reader->disk->identity;
    result = read_stream(reader, TORC_DISK_STREAM_RAFT);
    if (result >= 0)
        result = read_stream(reader, TORC_DISK_STREAM_COPY);
    for (uint32_t i = TORC_DISK_STREAM_WORKER; i < TORC_DISK_STREAMS_MAX && result >= 0; i++)
        result = read_stream(reader, i);
    struct log_raft log;
    reader->raft_whole = log_raft_read(reader->disk, &log) >= 0;
    snprintf(reader->raft_why, sizeof reader->raft_why, "%s", log.why);
    free(log.memory);
    if (result < 0)
        cli_say(cli, "%s: its segments cannot be listed: %s", path,
            result == -TORC_EIO ? disk_posix_error() : torc_strerror(result));
    reader->disk->ops->close(reader->disk);
    return result < 0 ? CLI_NO : CLI_DONE;
}
