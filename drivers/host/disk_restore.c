/* SPDX-License-Identifier: BSD-3-Clause */
#include <inttypes.h>
#include <stdio.h>

#include <torc/error.h>

#include "drivers/disk/posix.h"
#include "drivers/host/disk.h"
#include "drivers/host/host.h"
#include "drivers/host/stream.h"

#define TELL_NS 10000000000u /* between two lines of progress */

struct restore {
    struct torc_node *node;
    struct host_stream host[TORC_DISK_STREAMS_MAX];
    struct host_stream *reading; /* the only one whose scratch takes memory */
    uint64_t keep_bytes; /* memory for segments of all streams: most are needed three times */
    uint64_t read_bytes, read_ns, began_ns, reported_ns;
    char *error;
    size_t error_bytes;
};

/* Returns the number of workers that wrote the logs. */
static uint32_t restore_writers(const struct restore *restore)
{
    uint32_t end = TORC_DISK_STREAMS_MAX;
    while (end > TORC_DISK_STREAM_WORKER && restore->host[end - 1].stream.segments == 0)
        end--;
    return end - TORC_DISK_STREAM_WORKER;
}

static int restore_refused(const struct restore *restore, int error)
{
    const struct node_restore_report *report = node_restore_report(restore->node->engine);
    const uint32_t worker = report->fault.stream - TORC_DISK_STREAM_WORKER;
    char partitions[128];
    (void)snprintf(partitions, sizeof partitions,
        "was written with more partitions than %d (it contains partition %" PRIu32
        "): set cluster.partitions back to its former value",
        (int)restore->node->config.cluster.partitions, report->partition);
    if (error == -TORC_ENOTFOUND) {
        (void)snprintf(restore->error, restore->error_bytes,
            "data_dir: %s has data of a bucket with the service %s, which this node lacks: add the "
            "shared object of this service to services",
            restore->node->config.data_dir, report->service);
        return -TORC_ECONFIG;
    }
    if (error == -TORC_ENOMEM && restore_writers(restore) < restore->node->workers) {
        (void)snprintf(restore->error, restore->error_bytes,
            "data_dir: the log of worker %" PRIu32 " does not fit into one of %u workers: set "
            "workers back to %" PRIu32 " (and memory.kv, if it was higher). To add workers, drain "
            "this node, stop it, and empty its data_dir",
            worker, (unsigned)restore->node->workers, restore_writers(restore));
        return error;
    }
    const char *what =
        error == -TORC_ECONFIG  ? disk_head_text(report->fault.head)
        : error == -TORC_ENOMEM ? "holds more than fits into memory: set memory.kv and "
                                  "memory.sessions back to their former values, and memory.log to "
                                  "twice its former value"
        : report->partition > 0
            ? partitions
            : "contains records that this release does not know: use the release that wrote them";
    (void)snprintf(restore->error, restore->error_bytes,
        "data_dir: the log of worker %" PRIu32 ", segment %" PRIu64
        ": %s; torc log verify %s shows details",
        worker, report->fault.segment, what, restore->node->config.data_dir);
    return error;
}

static void restore_tell(struct restore *restore, uint32_t stream, uint64_t segment)
{
    const struct torc_node *node = restore->node;
    const uint64_t now_ns = host_now_ns();
    char read[32], line[128];
    host_bytes_text(restore->read_bytes, read, sizeof read);
    snprintf(line, sizeof line,
        "restoring: %s read; now at segment %" PRIu64 " of worker %" PRIu32 "'s log", read, segment,
        stream - TORC_DISK_STREAM_WORKER);
    if (node->progress != NULL)
        node->progress(node->progress_context, line);
    if (now_ns < restore->reported_ns + TELL_NS)
        return;
    restore->reported_ns = now_ns;
    host_trace(&restore->node->trace, "%s", line);
}

/* host_stream_read, and tells of the progress. */
static const void *restore_read(const struct recovery_stream *stream, enum recovery_reader reader,
    uint32_t position, uint64_t *bytes)
{
    struct restore *restore = stream->context;
    struct host_stream *host = &restore->host[stream->number];
    if (restore->reading != host && restore->reading != NULL)
        host_stream_rest(restore->reading);
    restore->reading = host;
    const bool was_kept = host->kept[position].data != NULL;
    const uint64_t began_ns = host_now_ns();
    host->keep_bytes = restore->keep_bytes;
    const void *data = host_stream_read(&host->stream, reader, position, bytes);
    restore->keep_bytes = host->keep_bytes;
    restore->read_bytes += was_kept ? 0 : *bytes;
    restore->read_ns += host_now_ns() - began_ns;
    restore_tell(restore, stream->number, stream->segment[position].segment);
    return data;
}

static void restore_said(const struct restore *restore)
{
    const struct node_restore_report *report = node_restore_report(restore->node->engine);
    const double seconds = (double)(host_now_ns() - restore->began_ns) / 1e9;
    if (report->segments == 0)
        return;
    host_trace(&restore->node->trace,
        "restored: %" PRIu64 " partitions and %" PRIu64 " later writes, from %" PRIu64
        " segments in %.2f s, of which %.2f s for reading the disk",
        report->vnodes, report->entries, report->segments, seconds, (double)restore->read_ns / 1e9);
    if (report->torn > 0)
        host_trace(&restore->node->trace,
            "restored: the last writes of %" PRIu64
            " logs were cut short by a crash; they had not been acknowledged",
            report->torn);
    if (restore->node->disk->unreadable > 0)
        host_trace(&restore->node->trace,
            "restored: parts of the disk cannot be read and count as damaged: check the disk");
    if (report->damaged > 0)
        host_trace(&restore->node->trace,
            "restored: %" PRIu64 " batches are damaged, the first in segment %" PRIu64
            " of worker %" PRIu32 " at byte %" PRIu64 "; %" PRIu64
            " partitions fetch what is missing from their other replicas",
            report->damaged, report->fault.segment, report->fault.stream - TORC_DISK_STREAM_WORKER,
            report->fault.offset, report->vnodes_damaged);
}

int host_disk_restore(struct torc_node *node, char *error, size_t error_bytes)
{
    struct restore restore = {.node = node,
        .keep_bytes = host_memory_available("") / 2,
        .began_ns = host_now_ns(),
        .reported_ns = host_now_ns(),
        .error = error,
        .error_bytes = error_bytes};
    struct recovery_stream stream[TORC_DISK_STREAMS_MAX] = {0};
    int result = 0;
    for (uint32_t i = TORC_DISK_STREAM_WORKER; i < TORC_DISK_STREAMS_MAX && result == 0; i++) {
        result = host_stream_open(&restore.host[i], node->disk, i, 0);
        stream[i] = restore.host[i].stream;
        stream[i].read = restore_read;
        stream[i].context = &restore;
    }
    if (result == -TORC_EIO)
        (void)snprintf(error, error_bytes,
            "data_dir: its logs cannot be listed: %s; make all of it readable and writable for "
            "the user that runs torcd",
            disk_posix_error());
    else if (result != 0)
        (void)snprintf(error, error_bytes, "data_dir: not enough memory to read its logs");
    else if ((result = node_restore(node->engine, stream)) != 0)
        result = restore_refused(&restore, result);
    else
        restore_said(&restore);
    for (uint32_t i = 0; i < TORC_DISK_STREAMS_MAX; i++)
        host_stream_close(&restore.host[i]);
    return result;
}
