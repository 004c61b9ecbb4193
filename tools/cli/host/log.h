/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Logs on disk, read where they lie while no node uses them.
 */
#ifndef CLI_HOST_LOG_H
#define CLI_HOST_LOG_H

#include "drivers/host/storage/log_raft.h"
#include "engine/storage/scan.h"
#include "tools/cli/cli.h"

/* One segment, read to its end. */
struct log_segment {
    uint32_t stream;
    struct torc_disk_segment listed;
    enum disk_head head;
    bool unreadable;
    bool is_missing; /* its file was deleted */
    bool lacks_mark; /* it is listed last, and the stream has lost its span mark */
    bool lacks_next; /* a later segment exists, but not the next one */
    uint64_t batches, records, used_bytes;  /* whole; used: up to the end of the last record */
    uint64_t damaged;                       /* batches that are lost, and heads */
    uint64_t damaged_batch, damaged_offset; /* of the first damage */
    uint64_t torn_batch, torn_offset;       /* 0: not torn */
};

struct log_reader {
    struct torc_disk *disk; /* while it is read */
    struct torc_disk_identity identity;
    bool raft_whole;    /* a node could start with Raft's log, or there is none */
    char raft_why[256]; /* what is wrong with it, "" if nothing is */
    void *context;
    /* Either may be NULL. */
    void (*record)(void *context, uint32_t stream, const struct disk_scan_item *item);
    void (*segment)(void *context, const struct log_segment *segment);
};

/*
 * All streams of a data directory, in order. CLI_DONE, or the exit status after one line on
 * stderr: it cannot be read, or not all of it.
 */
int log_read(const struct cli *cli, const char *path, struct log_reader *reader);

/* "Raft", "Raft copy", "worker 3". */
void log_stream_name(uint32_t stream, char *text, size_t bytes);

/* What a record says: "kind" and its fields. Never NULL; for one that is not understood, its bytes.
 */
json_t *log_record_json(uint32_t stream, const struct disk_scan_item *item);

/* Sets the fields of a worker's record. False: its kind is unknown. */
bool log_worker_record(json_t *json, const struct disk_scan_item *item);

#endif
