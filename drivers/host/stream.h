/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A stream on a disk, as recovery reads it (engine/storage/recovery_pass.h).
 *
 * Context: the thread that starts the node. Allocates.
 */
#ifndef HOST_STREAM_H
#define HOST_STREAM_H

#include "engine/storage/recovery_pass.h"

/* The data of a segment that was read. */
struct host_segment {
    uint8_t *data; /* NULL: it is not in memory */
    uint64_t bytes;
};

struct host_stream {
    struct recovery_stream stream;
    struct torc_disk *disk;
    struct host_segment *kept; /* by position */
    uint8_t *scratch;          /* for a segment that is not kept, of each reader */
    uint64_t scratch_bytes;
    uint64_t keep_bytes; /* memory for further ones */
};

/*
 * Lists a stream's segments. As many as fit into `keep_bytes` will be read only once. Returns 0,
 * -TORC_EIO or -TORC_ENOMEM. Call host_stream_close in any case, and do not move *host before.
 */
int host_stream_open(
    struct host_stream *host, struct torc_disk *disk, uint32_t number, uint64_t keep_bytes);
void host_stream_close(struct host_stream *host);

/* Gives back the memory of the last segments that were read and not kept. */
void host_stream_rest(struct host_stream *host);

/* recovery_stream.read. A segment that cannot be read counts as damaged, like unreadable blocks. */
const void *host_stream_read(const struct recovery_stream *stream, enum recovery_reader reader,
    uint32_t position, uint64_t *bytes);

#endif
