/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/storage/mirror.h"

#include <string.h>

#include "engine/base/assert.h"
#include "engine/storage/scan.h"

#define MIRROR_BOTH 3u

void disk_mirror_begin(struct disk_mirror *mirror, uint32_t stream, uint32_t copy)
{
    *mirror = (struct disk_mirror){.stream = {stream, copy}};
}

/* ---- writing ---- */

/* Chooses the copies for a new segment: a copy that failed does not get it, unless both did. */
static uint8_t mirror_open(struct disk_mirror *mirror)
{
    const bool both = mirror->failed == mirror->open;
    mirror->open = both ? MIRROR_BOTH : MIRROR_BOTH & ~mirror->failed;
    mirror->failed = 0;
    return mirror->open;
}

uint32_t disk_mirror_ask(struct disk_mirror *mirror, const struct torc_disk_request *request,
    struct torc_disk_request out[DISK_COPIES])
{
    const uint8_t to = request->what == TORC_DISK_START   ? mirror_open(mirror)
                       : request->what == TORC_DISK_WRITE ? mirror->open
                                                          : MIRROR_BOTH;
    uint32_t count = 0;
    TORC_ASSERT(mirror->asked_count < DISK_MIRROR_ASKED && request->stream == mirror->stream[0]);
    mirror->asked[mirror->asked_count++] = (struct disk_mirror_asked){.to = to,
        .waits = to,
        .answer = {.what = request->what,
            .stream = request->stream,
            .segment = request->segment,
            .batch = request->batch}};
    for (uint32_t i = 0; i < DISK_COPIES; i++) {
        if ((to >> i & 1) == 0)
            continue;
        out[count] = *request;
        out[count++].stream = mirror->stream[i];
    }
    return count;
}

static struct disk_mirror_asked *mirror_find(
    struct disk_mirror *mirror, const struct torc_disk_completion *done)
{
    for (uint32_t i = 0; i < mirror->asked_count; i++) {
        const struct torc_disk_completion *answer = &mirror->asked[i].answer;
        if (answer->what == done->what && answer->segment == done->segment &&
            answer->batch == done->batch)
            return &mirror->asked[i];
    }
    return NULL;
}

bool disk_mirror_complete(struct disk_mirror *mirror, const struct torc_disk_completion *done,
    struct torc_disk_completion *answer)
{
    struct disk_mirror_asked *asked = mirror_find(mirror, done);
    const uint8_t bit = done->stream == mirror->stream[0] ? 1 : 2;
    if (asked == NULL || (asked->waits & bit) == 0 || done->stream != mirror->stream[bit - 1])
        return false;
    asked->waits &= ~bit;
    if (done->outcome != TORC_DISK_OK) {
        asked->failed |= bit;
        if (asked->answer.outcome != TORC_DISK_FAILED) {
            asked->answer.outcome = done->outcome;
            asked->answer.error = done->error;
        }
    } else if (done->error != 0) {
        asked->warning = done->error;
    }
    if (asked->waits != 0)
        return false;
    const bool only_one_failed = asked->failed != 0 && asked->failed != asked->to;
    *answer = asked->answer;
    mirror->failures += only_one_failed;
    if (answer->what == TORC_DISK_WRITE) {
        mirror->failed |= asked->failed;
        if (only_one_failed) /* if only one copy has no space, the other continues */
            answer->outcome = TORC_DISK_FAILED;
    }
    if (answer->what == TORC_DISK_START && only_one_failed) {
        mirror->open &= ~asked->failed;
        answer->outcome = TORC_DISK_OK;
    }
    if (answer->outcome == TORC_DISK_OK)
        answer->error = asked->warning;
    *asked = mirror->asked[--mirror->asked_count];
    return true;
}

/* ---- reading ---- */

static bool mirror_head_fine(const struct disk_mirror_segment *segment, uint32_t which)
{
    const enum disk_head head =
        disk_segment_check(segment->half[which].data, TORC_DISK_BLOCK, &segment->place);
    return head != DISK_HEAD_DAMAGED && head != DISK_HEAD_ABSENT;
}

static const struct disk_batch *mirror_batch(
    const struct disk_mirror_segment *segment, uint32_t which, uint64_t offset, uint64_t number)
{
    const struct disk_view view = {.data = segment->half[which].data,
        .bytes = segment->capacity,
        .seed = disk_seed(&segment->place)};
    const struct disk_batch *batch = disk_batch_whole(&view, offset);
    return batch != NULL && batch->number == number ? batch : NULL;
}

/* Copies a range from one copy of the segment to the other, which lacks it. */
static void mirror_mend(
    struct disk_mirror_segment *segment, uint32_t from, uint64_t offset, uint64_t bytes)
{
    struct disk_mirror_copy *half = &segment->half[from ^ 1];
    const struct disk_view view = {
        .data = half->data, .bytes = segment->capacity, .seed = disk_seed(&segment->place)};
    half->damaged += disk_batch_written(&view, offset);
    memcpy(half->data + offset, segment->half[from].data + offset, bytes);
    if (half->bytes < offset + bytes)
        half->bytes = offset + bytes;
    half->lacked++;
}

/* Makes both copies equal, up to the first batch that is whole in neither. */
static void mirror_mend_all(struct disk_mirror_segment *segment)
{
    uint64_t offset = TORC_DISK_BLOCK, number = segment->place.first_batch;
    const bool fine[DISK_COPIES] = {mirror_head_fine(segment, 0), mirror_head_fine(segment, 1)};
    if (fine[0] != fine[1])
        mirror_mend(segment, fine[1], 0, TORC_DISK_BLOCK);
    for (; segment->next_first == 0 || number < segment->next_first; number++) {
        const struct disk_batch *batch[DISK_COPIES] = {
            mirror_batch(segment, 0, offset, number), mirror_batch(segment, 1, offset, number)};
        const uint32_t from = batch[0] == NULL;
        if (batch[from] == NULL)
            return;
        const uint32_t bytes = batch[from]->bytes;
        if (batch[from ^ 1] == NULL)
            mirror_mend(segment, from, offset, bytes);
        offset += bytes;
    }
}

/* True if this copy of the last segment, read alone, lacks a synced batch. */
static bool mirror_damaged(const struct disk_mirror_segment *segment, uint32_t which)
{
    const struct torc_disk_segment listed = {
        .segment = segment->place.segment, .first_batch = segment->place.first_batch};
    const struct disk_mirror_copy *half = &segment->half[which];
    struct disk_scan scan;
    struct disk_scan_item item;
    enum disk_scan_what what;
    disk_scan_begin(&scan, &segment->place.identity, segment->place.stream);
    if (disk_scan_feed(&scan, &listed, half->data, half->bytes, 0) > DISK_HEAD_DAMAGED)
        return true;
    while ((what = disk_scan_next(&scan, &item)) != DISK_SCAN_END) {
        if (what == DISK_SCAN_DAMAGED)
            return true;
    }
    return false;
}

/* True if anything follows the head. Otherwise a failed START may have left the segment. */
static bool mirror_used(const struct disk_mirror_segment *segment, uint32_t which)
{
    return segment->capacity > TORC_DISK_BLOCK &&
           !disk_zeros(segment->half[which].data + TORC_DISK_BLOCK, DISK_SECTOR);
}

/*
 * Chooses the copy to read from the first batch that is whole in neither. A copy in use had every
 * synced batch of the segment. So if it ends there, or is torn there, no synced batch is missing.
 */
static uint32_t mirror_choose(
    const struct disk_mirror_segment *segment, const bool used[DISK_COPIES])
{
    const bool damaged[DISK_COPIES] = {mirror_damaged(segment, 0), mirror_damaged(segment, 1)};
    for (uint32_t i = 0; i < DISK_COPIES; i++) {
        if (used[i] && !damaged[i])
            return i;
    }
    return damaged[1];
}

const struct disk_mirror_copy *disk_mirror_merge(struct disk_mirror_segment *segment)
{
    struct disk_mirror_copy *half = segment->half;
    if (half[0].data == NULL || half[1].data == NULL)
        return &half[half[0].data == NULL];
    const struct disk_mirror_copy *longer = &half[half[1].bytes > half[0].bytes];
    if (memcmp(half[0].data, half[1].data, longer->bytes) == 0)
        return longer;
    const bool used[DISK_COPIES] = {mirror_used(segment, 0), mirror_used(segment, 1)};
    mirror_mend_all(segment);
    return &half[segment->next_first == 0 ? mirror_choose(segment, used) : 0];
}
