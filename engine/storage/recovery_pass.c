/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/storage/recovery_pass.h"

#include <torc/error.h>

void recovery_begin(
    struct recovery_pass *pass, const struct recovery_stream *stream, uint32_t from, uint32_t to)
{
    *pass = (struct recovery_pass){.stream = stream, .position = from, .next = from, .to = to};
    disk_scan_begin(&pass->scan, &stream->identity, stream->number);
    pass->scan.marked = disk_scan_marked(stream->stop, stream->number);
}

bool recovery_next(struct recovery_pass *pass)
{
    const struct recovery_stream *stream = pass->stream;
    /* Before the first segment is fed, `next` is still the position. */
    while (
        pass->next == pass->position || disk_scan_next(&pass->scan, &pass->item) == DISK_SCAN_END) {
        if (pass->next >= pass->to)
            return false;
        pass->position = pass->next++;
        const struct torc_disk_segment *segment = &stream->segment[pass->position];
        uint64_t bytes;
        const void *data = stream->read(stream, pass->reader, pass->position, &bytes);
        const enum disk_head head = disk_scan_feed(&pass->scan, segment, data, bytes,
            pass->next < stream->segments ? segment[1].first_batch : 0);
        if (head > DISK_HEAD_DAMAGED) {
            pass->head = head;
            pass->item = (struct disk_scan_item){.segment = segment->segment};
            return false;
        }
    }
    return true;
}

struct recovery_fault recovery_fault_here(const struct recovery_pass *pass)
{
    return (struct recovery_fault){.head = pass->head,
        .stream = pass->stream->number,
        .segment = pass->item.segment,
        .offset = pass->item.offset};
}

int recovery_end(const struct recovery_pass *pass, int error, struct recovery_fault *fault)
{
    if (pass->head != DISK_HEAD_FINE)
        error = -TORC_ECONFIG;
    if (error != 0)
        *fault = recovery_fault_here(pass);
    return error;
}
