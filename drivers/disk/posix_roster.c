/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/disk/posix_roster.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define STREAMS (TORC_DISK_STREAMS_MAX + 1)

/* ---- marks ---- */

static void mark_name(char *name, uint32_t stream, const struct roster_span *span)
{
    (void)snprintf(name, ROSTER_MARK_NAME,
        "span-%" PRIu32 "-%" PRIx64 "-%" PRIx64 "-%" PRIx64 "-%" PRIx64, stream,
        span->end[0].segment, span->end[0].first_batch, span->end[1].segment,
        span->end[1].first_batch);
}

bool roster_read_mark(const char *name, uint32_t stream, struct roster_span *span)
{
    char again[ROSTER_MARK_NAME];
    struct roster_span found = {0};
    struct torc_disk_segment *oldest = &found.end[0], *newest = &found.end[1];
    if (name[0] != 's' ||
        sscanf(name, "span-%*u-%" SCNx64 "-%" SCNx64 "-%" SCNx64 "-%" SCNx64, &oldest->segment,
            &oldest->first_batch, &newest->segment, &newest->first_batch) != 4)
        return false;
    mark_name(again, stream, &found);
    if (strcmp(name, again) != 0 || oldest->segment == 0 || oldest->segment > newest->segment ||
        oldest->segment < span->end[0].segment || newest->segment < span->end[1].segment)
        return false;
    *span = found;
    return true;
}

struct mark_sweep {
    const struct segment_folder *folder;
    uint32_t stream;
    int error;
};

static bool sweep_mark(void *context, const char *name)
{
    struct mark_sweep *sweep = context;
    if (roster_read_mark(name, sweep->stream, &(struct roster_span){0}))
        sweep->error = calls_unlink(sweep->folder->faults, sweep->folder->fd, name);
    return sweep->error == 0;
}

/* Removes all marks of the stream. */
static int mark_remove(const struct segment_folder *folder, struct roster_stream *stream)
{
    struct mark_sweep sweep = {.folder = folder, .stream = stream->number};
    const int error = calls_names(folder->faults, folder->fd, sweep_mark, &sweep);
    if (error != 0 || sweep.error != 0)
        return error != 0 ? error : sweep.error;
    stream->mark[0] = '\0';
    return calls_sync(folder->faults, folder->fd);
}

static int mark_create(const struct segment_folder *folder, const char *name)
{
    const int fd = calls_open(folder->faults, folder->fd, name, O_WRONLY | O_CREAT | O_NOFOLLOW);
    if (fd < 0)
        return fd;
    (void)close(fd);
    return 0;
}

/* Makes the stream's mark name its present ends, and syncs that. */
static int mark_write(const struct segment_folder *folder, struct roster_stream *stream)
{
    if (!stream->is_marked)
        return 0;
    if (stream->count == 0)
        return mark_remove(folder, stream);
    const struct roster_segment *oldest = stream->segment, *newest = oldest + stream->count - 1;
    const struct roster_span span = {
        {{oldest->segment, oldest->first_batch, 0}, {newest->segment, newest->first_batch, 0}}};
    char name[ROSTER_MARK_NAME];
    mark_name(name, stream->number, &span);
    int error = stream->mark[0] != '\0'
                    ? calls_rename(folder->faults, folder->fd, stream->mark, name)
                    : -ENOENT;
    if (error == -ENOENT)
        error = mark_create(folder, name);
    if (error == 0) {
        memcpy(stream->mark, name, sizeof name);
        error = calls_sync(folder->faults, folder->fd);
    }
    if (error != 0)
        (void)calls_describe(folder->path, name, error);
    return error;
}

/* ---- segments ---- */

/* NULL: torc has no such stream. */
static struct roster_stream *stream_of(struct roster *roster, uint32_t number)
{
    if (number == TORC_DISK_STREAM_COPY)
        return &roster->stream[STREAMS - 1];
    return number < TORC_DISK_STREAMS_MAX ? &roster->stream[number] : NULL;
}

/* Does nothing if the stream has that segment. */
static int insert(struct roster_stream *stream, struct roster_segment one)
{
    uint32_t at = stream->count;
    while (at > 0 && stream->segment[at - 1].segment > one.segment)
        at--;
    if (at > 0 && stream->segment[at - 1].segment == one.segment)
        return 0;
    struct roster_segment *all = realloc(stream->segment, (stream->count + 1) * sizeof one);
    if (all == NULL)
        return -ENOMEM;
    memmove(all + at + 1, all + at, (stream->count - at) * sizeof one);
    all[at] = one;
    stream->segment = all;
    stream->count++;
    return 0;
}

int roster_add(struct roster *roster, const struct torc_disk_request *start)
{
    struct roster_stream *stream = stream_of(roster, start->stream);
    if (stream == NULL)
        return -EINVAL;
    (void)pthread_mutex_lock(&stream->mutex);
    int error = insert(
        stream, (struct roster_segment){.segment = start->segment, .first_batch = start->batch});
    if (error == 0)
        error = mark_write(roster->folder, stream);
    (void)pthread_mutex_unlock(&stream->mutex);
    return error;
}

int roster_remove(struct roster *roster, uint32_t number, uint64_t segment)
{
    struct roster_stream *stream = stream_of(roster, number);
    if (stream == NULL)
        return 0;
    (void)pthread_mutex_lock(&stream->mutex);
    uint32_t kept = 0;
    for (uint32_t i = 0; i < stream->count; i++)
        if (stream->segment[i].segment != segment)
            stream->segment[kept++] = stream->segment[i];
    stream->count = kept;
    int error = mark_write(roster->folder, stream);
    /* A file system may be too full for a rename, and only this removal frees space. */
    if (error == -ENOSPC || error == -EDQUOT)
        error = mark_remove(roster->folder, stream);
    (void)pthread_mutex_unlock(&stream->mutex);
    return error;
}

/* The mutex is not held for long, since the stream's next segment would wait for it. If a removal
 * shifts the table meanwhile, the segment that is skipped has its turn at the next check. */
static void check_stream(
    const struct segment_folder *folder, struct roster_stream *stream, struct disk_missing *missing)
{
    const uint32_t log =
        stream->number < TORC_DISK_STREAMS_MAX ? stream->number : TORC_DISK_STREAM_RAFT;
    for (uint32_t i = 0, count = 1; i < count; i++) {
        (void)pthread_mutex_lock(&stream->mutex);
        count = stream->count;
        if (i < count && !stream->segment[i].was_missing) {
            char name[SEGMENT_NAME];
            segment_name(
                name, stream->number, stream->segment[i].segment, stream->segment[i].first_batch);
            if (calls_is_missing(folder->fd, name)) {
                if (missing->files++ == 0)
                    (void)snprintf(missing->first, sizeof missing->first, "%s", name);
                missing->newest[log] = stream->segment[i].segment;
            }
        }
        (void)pthread_mutex_unlock(&stream->mutex);
    }
}

void roster_check(struct roster *roster, bool repairs, struct disk_missing *missing)
{
    for (struct roster_stream *at = roster->stream; at < roster->stream + STREAMS; at++) {
        check_stream(roster->folder, at, missing);
        (void)pthread_mutex_lock(&at->mutex);
        if (repairs && at->count > 0 && calls_is_missing(roster->folder->fd, at->mark))
            (void)mark_write(roster->folder, at); /* the next check tries again */
        (void)pthread_mutex_unlock(&at->mutex);
    }
}

/* ---- beginning and end ---- */

struct survey {
    struct roster *roster;
    struct roster_span span[STREAMS];
    int error;
};

static bool survey_file(void *context, const char *name)
{
    struct survey *survey = context;
    for (uint32_t i = 0; i < STREAMS; i++)
        (void)roster_read_mark(name, survey->roster->stream[i].number, &survey->span[i]);
    struct torc_disk_segment found;
    uint32_t number;
    struct roster_stream *stream =
        segment_parse(name, &number, &found) ? stream_of(survey->roster, number) : NULL;
    if (stream != NULL)
        survey->error =
            insert(stream, (struct roster_segment){found.segment, found.first_batch, false});
    return survey->error == 0;
}

int roster_begin(struct roster *roster, const struct segment_folder *folder, uint32_t level)
{
    struct survey survey = {.roster = roster};
    *roster = (struct roster){.folder = folder};
    for (uint32_t i = 0; i < STREAMS; i++) {
        (void)pthread_mutex_init(&roster->stream[i].mutex, NULL);
        roster->stream[i].number = disk_posix_stream(i, STREAMS);
        roster->stream[i].is_marked = level >= ROSTER_MARK_LEVEL;
    }
    const int error = calls_names(folder->faults, folder->fd, survey_file, &survey);
    for (uint32_t i = 0; i < STREAMS; i++) {
        struct roster_stream *stream = &roster->stream[i];
        const struct torc_disk_segment *end = survey.span[i].end;
        if (end[0].segment == 0)
            continue;
        mark_name(stream->mark, stream->number, &survey.span[i]);
        for (unsigned k = 0; k < 2 && survey.error == 0; k++)
            survey.error =
                insert(stream, (struct roster_segment){end[k].segment, end[k].first_batch, true});
    }
    return error != 0 ? error : survey.error;
}

int roster_raise(struct roster *roster, uint32_t level)
{
    int error = 0;
    for (uint32_t i = 0; i < STREAMS && level >= ROSTER_MARK_LEVEL && error == 0; i++) {
        struct roster_stream *stream = &roster->stream[i];
        (void)pthread_mutex_lock(&stream->mutex);
        stream->is_marked = true;
        if (stream->count > 0)
            error = mark_write(roster->folder, stream);
        (void)pthread_mutex_unlock(&stream->mutex);
    }
    return error;
}

void roster_end(struct roster *roster)
{
    for (uint32_t i = 0; i < STREAMS && roster->folder != NULL; i++) {
        (void)pthread_mutex_destroy(&roster->stream[i].mutex);
        free(roster->stream[i].segment);
    }
}
