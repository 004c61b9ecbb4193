/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/host/storage/stream.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include <torc/error.h>

int host_stream_open(struct host_stream *host, struct torc_disk *disk, uint32_t number)
{
    *host = (struct host_stream){.stream = {.identity = disk->identity,
                                     .number = number,
                                     .stop = disk->ops->last_stop(disk),
                                     .read = host_stream_read,
                                     .context = host},
        .disk = disk};
    const int count = disk->ops->list(disk, number, NULL, 0);
    if (count <= 0)
        return count;
    struct torc_disk_segment *segment = calloc((size_t)count, sizeof *segment);
    host->stream.segment = segment;
    if (segment == NULL)
        return -TORC_ENOMEM;
    if (disk->ops->list(disk, number, segment, (uint32_t)count) != count)
        return -TORC_EIO;
    uint64_t largest = TORC_DISK_BLOCK;
    for (int i = 0; i < count; i++)
        largest = segment[i].bytes > largest ? segment[i].bytes : largest;
    host->stream.segments = (uint32_t)count;
    host->scratch_bytes = RECOVERY_READERS * disk_blocks(largest);
    void *scratch = mmap(NULL, host->scratch_bytes, PROT_READ | PROT_WRITE,
        MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    host->scratch = scratch != MAP_FAILED ? scratch : NULL;
    return host->scratch != NULL ? 0 : -TORC_ENOMEM;
}

void host_stream_close(struct host_stream *host)
{
    if (host->scratch != NULL)
        (void)munmap(host->scratch, host->scratch_bytes);
    free((void *)host->stream.segment);
}

void host_stream_rest(struct host_stream *host)
{
    (void)madvise(host->scratch, host->scratch_bytes, MADV_DONTNEED);
    memset(host->buffer, 0, sizeof host->buffer);
}

const void *host_stream_read(const struct recovery_stream *stream, enum recovery_reader reader,
    uint32_t position, uint64_t *bytes)
{
    struct host_stream *host = stream->context;
    static_assert(RECOVERY_READERS == 2, "a reader has one other");
    unsigned index = host->uses[1 - reader];
    if (host->buffer[index].position != 1 + position)
        index = 1 - index;
    host->uses[reader] = index;
    struct host_segment *buffer = &host->buffer[index];
    uint8_t *data = host->scratch + index * (host->scratch_bytes / RECOVERY_READERS);
    if (buffer->position != 1 + position) {
        const uint64_t capacity = disk_blocks(stream->segment[position].bytes);
        const int64_t read = host->disk->ops->read(
            host->disk, stream->number, &stream->segment[position], data, capacity);
        if (read == -TORC_ENOTFOUND)
            host->missing = stream->segment[position].segment;
        if (read < 0)
            memset(data, TORC_DISK_UNREADABLE, capacity);
        *buffer = (struct host_segment){
            .position = 1 + position, .bytes = read < 0 ? capacity : (uint64_t)read};
    }
    *bytes = buffer->bytes;
    return data;
}
