/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A stream on a disk, as recovery reads it (engine/storage/recovery_pass.h).
 *
 * Context: one thread at a time. Allocates.
 */
#ifndef HOST_STORAGE_STREAM_H
#define HOST_STORAGE_STREAM_H

#include "engine/storage/recovery_pass.h"

/* A segment in memory. */
struct host_segment {
    uint32_t position; /* + 1; 0: none */
    uint64_t bytes;
};

struct host_stream {
    struct recovery_stream stream;
    struct torc_disk *disk;
    uint64_t missing; /* a listed segment whose file was not there to read; 0: none */
    uint8_t *scratch; /* a buffer for each reader; both may use the same one */
    uint64_t scratch_bytes;
    struct host_segment buffer[RECOVERY_READERS];
    unsigned uses[RECOVERY_READERS]; /* each reader's buffer */
};

/*
 * Lists a stream's segments. Returns 0, -TORC_EIO or -TORC_ENOMEM. Call host_stream_close in any
 * case, and do not move *host before.
 */
int host_stream_open(struct host_stream *host, struct torc_disk *disk, uint32_t number);
void host_stream_close(struct host_stream *host);

/* Gives back the memory of the last segments that were read. */
void host_stream_rest(struct host_stream *host);

/* recovery_stream.read. A segment that cannot be read counts as damaged, like unreadable blocks. */
const void *host_stream_read(const struct recovery_stream *stream, enum recovery_reader reader,
    uint32_t position, uint64_t *bytes);

#endif
