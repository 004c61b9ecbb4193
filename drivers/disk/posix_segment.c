/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/disk/posix_segment.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <torc/error.h>
#include <unistd.h>

#include "drivers/disk/posix_roster.h"

#define SEGMENT_FORMAT "%05" PRIu32 "-%016" PRIx64 "-%016" PRIx64 ".seg"
#define SPARE_FORMAT   "%05" PRIu32 ".spare"
#define SPARE_BYTES    32768u  /* written at once, which limits how long other requests wait */
#define SALVAGE_BYTES  262144u /* read at once in a file with unreadable blocks */

void segment_name(char *name, uint32_t stream, uint64_t segment, uint64_t first_batch)
{
    (void)snprintf(name, SEGMENT_NAME, SEGMENT_FORMAT, stream, segment, first_batch);
}

bool segment_parse(const char *name, uint32_t *stream, struct torc_disk_segment *segment)
{
    char again[SEGMENT_NAME];
    if (sscanf(name, "%" SCNu32 "-%" SCNx64 "-%" SCNx64 ".seg", stream, &segment->segment,
            &segment->first_batch) != 3)
        return false;
    segment_name(again, *stream, segment->segment, segment->first_batch);
    return segment->segment > 0 && strcmp(name, again) == 0;
}

/* Reports a failure before anything is cleaned up. Returns the error. */
static int segment_failed(const struct segment_folder *folder, const char *name, int error)
{
    (void)calls_describe(folder->path, name, error);
    return error;
}

const char *segment_describe(const struct segment_folder *folder, uint32_t stream, uint64_t segment,
    uint64_t first_batch, int error)
{
    char name[SEGMENT_NAME];
    segment_name(name, stream, segment, first_batch);
    return calls_describe(folder->path, name, error);
}

/*
 * True if the file has just so many names, and no other descriptor. An operator may have linked it
 * elsewhere, or the scrubber may be reading it. The kernel grants a write lease only to a file's
 * sole user. If that lease is broken it sends a signal, so this asks for one that is ignored by
 * default.
 */
static bool is_sole_user(int fd, nlink_t names)
{
    struct stat file;
    return fstat(fd, &file) == 0 && file.st_nlink == names && fcntl(fd, F_SETSIG, SIGURG) == 0 &&
           fcntl(fd, F_SETLEASE, F_WRLCK) == 0 && fcntl(fd, F_SETLEASE, F_UNLCK) == 0;
}

/* ---- spares ---- */

static int segment_open_new(const struct segment_folder *folder, const char *name)
{
    const int flags = O_RDWR | O_CREAT | O_EXCL;
    return calls_open(folder->faults, folder->fd, name, folder->direct ? flags | O_DIRECT : flags);
}

static void spare_name(char *name, uint32_t stream)
{
    (void)snprintf(name, SEGMENT_NAME, SPARE_FORMAT, stream);
}

void segment_spare_drop(
    const struct segment_folder *folder, uint32_t stream, struct segment_spare *spare)
{
    char name[SEGMENT_NAME];
    spare_name(name, stream);
    if (spare->fd >= 0)
        (void)close(spare->fd);
    (void)calls_unlink(folder->faults, folder->fd, name);
    *spare = (struct segment_spare){.fd = -1};
}

static int spare_open(const struct segment_folder *folder, uint32_t stream)
{
    char name[SEGMENT_NAME];
    spare_name(name, stream);
    const int flags = O_RDWR | O_NOFOLLOW | (folder->direct ? O_DIRECT : 0);
    return calls_open(folder->faults, folder->fd, name, flags);
}

void segment_spare_reuse(const struct segment_folder *folder, uint32_t stream, uint64_t bytes,
    struct segment_spare *spare)
{
    struct stat file;
    *spare = (struct segment_spare){.fd = spare_open(folder, stream)};
    /* After a crash in segment_start, the file may be a segment under a second name. */
    const bool is_usable = spare->fd >= 0 && fstat(spare->fd, &file) == 0 && file.st_nlink == 1 &&
                           (uint64_t)file.st_size == bytes &&
                           calls_zero(folder->faults, spare->fd, (off_t)bytes) == 0;
    if (!is_usable)
        segment_spare_drop(folder, stream, spare);
    spare->bytes = bytes;
}

void segment_spare_adopt(
    const struct segment_folder *folder, uint32_t stream, struct segment_spare *spare)
{
    *spare = (struct segment_spare){.fd = spare_open(folder, stream)};
    const off_t bytes = spare->fd >= 0 ? lseek(spare->fd, 0, SEEK_END) : 0;
    /* Until the directory is synced, a power failure could give the file its former name back. */
    if (bytes <= 0 || bytes % TORC_DISK_BLOCK != 0 || !is_sole_user(spare->fd, 1) ||
        calls_sync(folder->faults, folder->fd) != 0) {
        segment_spare_drop(folder, stream, spare);
        return;
    }
    spare->bytes = (uint64_t)bytes;
    while (segment_spare_step(folder, stream, spare))
        continue;
}

struct spares_forget {
    const struct segment_folder *folder;
    uint32_t first;
};

static bool forget_spare(void *context, const char *name)
{
    const struct spares_forget *forget = context;
    char again[SEGMENT_NAME];
    uint32_t stream;
    if (sscanf(name, "%" SCNu32 ".spare", &stream) != 1 || stream < forget->first ||
        stream == TORC_DISK_STREAM_COPY)
        return true;
    spare_name(again, stream);
    if (strcmp(name, again) == 0)
        (void)calls_unlink(forget->folder->faults, forget->folder->fd, name);
    return true;
}

void segment_spares_forget(const struct segment_folder *folder, uint32_t first)
{
    struct spares_forget forget = {folder, first};
    (void)calls_names(folder->faults, folder->fd, forget_spare, &forget);
}

bool segment_spare_step(
    const struct segment_folder *folder, uint32_t stream, struct segment_spare *spare)
{
    static uint8_t zeros[SPARE_BYTES] __attribute__((aligned(TORC_DISK_BLOCK)));
    int error = 0;
    if (spare->bytes == 0 || spare->synced)
        return false;
    if (spare->fd < 0) {
        char name[SEGMENT_NAME];
        spare_name(name, stream);
        spare->filled = 0;
        spare->fd = segment_open_new(folder, name);
        error = spare->fd < 0 ? spare->fd
                              : calls_reserve(folder->faults, spare->fd, (off_t)spare->bytes);
    } else if (spare->filled < spare->bytes) {
        const uint64_t left = spare->bytes - spare->filled;
        const size_t bytes = left < sizeof zeros ? (size_t)left : sizeof zeros;
        error = calls_write(folder->faults, spare->fd, zeros, bytes, (off_t)spare->filled);
        spare->filled += bytes;
    } else {
        error = calls_sync(folder->faults, spare->fd);
        spare->synced = true;
    }
    if (error != 0)
        segment_spare_drop(folder, stream, spare);
    return error == 0 && !spare->synced;
}

/* ---- creation, removal ---- */

int segment_start(const struct segment_folder *folder, const struct torc_disk_request *request,
    struct segment_spare *spare)
{
    char name[SEGMENT_NAME], old[SEGMENT_NAME];
    segment_name(name, request->stream, request->segment, request->batch);
    spare_name(old, request->stream);
    if (spare->fd >= 0 && (spare->bytes != request->reserve || calls_is_missing(folder->fd, old)))
        segment_spare_drop(folder, request->stream, spare);
    const bool takes_spare = spare->fd >= 0;
    const int fd = takes_spare ? spare->fd : segment_open_new(folder, name);
    if (fd < 0)
        return segment_failed(folder, name, fd);
    int error = takes_spare ? 0 : calls_reserve(folder->faults, fd, (off_t)request->reserve);
    if (error == 0)
        error = calls_write(folder->faults, fd, request->data, request->bytes, 0);
    if (error == 0)
        error = calls_sync(folder->faults, fd);
    if (takes_spare) {
        /* Unlike a rename, a link does not replace an existing file with the segment's name. */
        if (error == 0)
            error = calls_link(folder->faults, folder->fd, old, name);
        if (error != 0) {
            (void)segment_failed(folder, name, error);
            segment_spare_drop(folder, request->stream, spare);
            return error;
        }
        error = calls_unlink(folder->faults, folder->fd, old);
        *spare = (struct segment_spare){.fd = -1};
    }
    if (error == 0)
        error = calls_sync(folder->faults, folder->fd);
    if (error == 0)
        return fd;
    (void)segment_failed(folder, name, error);
    (void)close(fd);
    /* If this fails, too, the file stays and holds no batch. */
    (void)calls_unlink(folder->faults, folder->fd, name);
    return error;
}

/* Searches a segment's file by stream and number. */
struct segment_find {
    uint32_t stream;
    uint64_t segment;
    char name[SEGMENT_NAME]; /* "": not found */
};

static bool find_segment(void *context, const char *name)
{
    struct segment_find *find = context;
    struct torc_disk_segment segment;
    uint32_t stream;
    if (!segment_parse(name, &stream, &segment) || stream != find->stream ||
        segment.segment != find->segment)
        return true;
    segment_name(find->name, stream, segment.segment, segment.first_batch);
    return false;
}

void segment_link_as_spare(const struct segment_folder *folder, uint32_t stream, uint64_t segment)
{
    struct segment_find find = {.stream = stream, .segment = segment};
    char name[SEGMENT_NAME];
    spare_name(name, stream);
    if (calls_names(folder->faults, folder->fd, find_segment, &find) == 0 && find.name[0] != '\0')
        (void)calls_link(folder->faults, folder->fd, find.name, name);
}

int segment_delete(
    const struct segment_folder *folder, uint32_t stream, uint64_t segment, int *orphan)
{
    struct segment_find find = {.stream = stream, .segment = segment};
    int fd = -1;
    int error = calls_names(folder->faults, folder->fd, find_segment, &find);
    if (error == 0 && find.name[0] != '\0') {
        fd = calls_open(folder->faults, folder->fd, find.name, O_WRONLY | O_NOFOLLOW);
        error = calls_unlink(folder->faults, folder->fd, find.name);
    }
    if (error == 0)
        error = calls_sync(folder->faults, folder->fd);
    *orphan = fd >= 0 && error == 0 && is_sole_user(fd, 0) ? fd : -1;
    if (fd >= 0 && *orphan < 0)
        (void)close(fd);
    return error == 0 ? 0 : segment_failed(folder, find.name, error);
}

/* ---- list, reading ---- */

struct segment_names {
    uint32_t stream, max;
    int count;
    struct torc_disk_segment *segment; /* the `max` lowest ones, in order */
    struct roster_span span;
};

static void list_insert(struct segment_names *list, struct torc_disk_segment segment)
{
    uint32_t at = (uint32_t)list->count < list->max ? (uint32_t)list->count : list->max;
    for (; at > 0 && list->segment[at - 1].segment > segment.segment; at--) {
        if (at < list->max)
            list->segment[at] = list->segment[at - 1];
    }
    if (at < list->max)
        list->segment[at] = segment;
    list->count++;
}

static bool list_segment(void *context, const char *name)
{
    struct segment_names *list = context;
    struct torc_disk_segment segment = {0};
    uint32_t stream;
    if (segment_parse(name, &stream, &segment) && stream == list->stream)
        list_insert(list, segment);
    (void)roster_read_mark(name, list->stream, &list->span);
    return true;
}

/* J8. Adds the ends that the stream's mark names, if their files are gone. */
static void list_missing(const struct segment_folder *folder, struct segment_names *list)
{
    uint64_t last = 0;
    for (unsigned i = 0; i < 2; i++) {
        struct torc_disk_segment end = list->span.end[i];
        char name[SEGMENT_NAME];
        segment_name(name, list->stream, end.segment, end.first_batch);
        end.bytes = 2 * (uint64_t)TORC_DISK_BLOCK; /* its head, and at least one batch */
        if (end.segment > last && calls_is_missing(folder->fd, name))
            list_insert(list, end);
        last = end.segment;
    }
}

static int segment_open(const struct segment_folder *folder, uint32_t stream,
    const struct torc_disk_segment *segment, int flags)
{
    char name[SEGMENT_NAME];
    segment_name(name, stream, segment->segment, segment->first_batch);
    return calls_open(folder->faults, folder->fd, name, O_RDONLY | flags);
}

/*
 * Syncs a file and returns its length. If an earlier process's sync failed, the page cache may have
 * data that never reached the disk, and count it as clean. So the cache is dropped before reading.
 */
static off_t segment_settle(const struct segment_folder *folder, int fd)
{
    const int error = calls_sync(folder->faults, fd);
    if (error != 0)
        return error;
    (void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
    return lseek(fd, 0, SEEK_END);
}

/* The names must be on disk before the node relies on the files. */
int segment_list(
    struct roster *roster, uint32_t stream, struct torc_disk_segment *segment, uint32_t max)
{
    const struct segment_folder *folder = roster->folder;
    struct segment_names list = {.stream = stream, .max = max, .segment = segment};
    int error = calls_sync(folder->faults, folder->fd);
    if (error == 0)
        error = calls_names(folder->faults, folder->fd, list_segment, &list);
    if (error != 0) {
        (void)segment_failed(folder, "", error);
        return -TORC_EIO;
    }
    list.span = roster_span_in_force(roster, stream, list.span);
    list_missing(folder, &list);
    for (uint32_t i = 0; i < max && i < (uint32_t)list.count; i++) {
        if (segment[i].bytes != 0)
            continue; /* it is missing */
        const int fd = segment_open(folder, stream, &segment[i], 0);
        const off_t end = fd < 0 ? fd : segment_settle(folder, fd);
        if (fd >= 0)
            (void)close(fd);
        if (end < 0) {
            (void)segment_describe(
                folder, stream, segment[i].segment, segment[i].first_batch, (int)end);
            return -TORC_EIO;
        }
        segment[i].bytes = (uint64_t)end;
    }
    return list.count;
}

/* A range to read, and how much of it the file has. */
struct salvage {
    const struct segment_folder *folder;
    int fd;
    uint8_t *data;
    uint64_t bytes, end;
    uint64_t unreadable; /* blocks */
};

static bool salvage_read(const struct salvage *salvage, uint64_t at, uint64_t bytes)
{
    const uint64_t wanted = bytes < salvage->end - at ? bytes : salvage->end - at;
    const uint64_t capacity = bytes < salvage->bytes - at ? bytes : salvage->bytes - at;
    const ssize_t count =
        calls_read(salvage->folder->faults, salvage->fd, salvage->data + at, capacity, (off_t)at);
    return count >= 0 && (uint64_t)count >= wanted;
}

/* One bad sector makes a whole read fail. Reading block by block gets all others. */
static void salvage_blocks(struct salvage *salvage, uint64_t from, uint64_t to)
{
    for (uint64_t at = from; at < to && at < salvage->end; at += TORC_DISK_BLOCK) {
        if (salvage_read(salvage, at, TORC_DISK_BLOCK))
            continue;
        const uint64_t left = salvage->end - at;
        memset(salvage->data + at, TORC_DISK_UNREADABLE,
            left < TORC_DISK_BLOCK ? left : TORC_DISK_BLOCK);
        salvage->unreadable++;
    }
}

/* Returns the number of bytes in the range, or -EIO if none can be read. */
static ssize_t segment_salvage(
    const struct segment_folder *folder, int fd, void *data, uint64_t bytes, uint64_t *unreadable)
{
    const off_t end = lseek(fd, 0, SEEK_END);
    struct salvage salvage = {.folder = folder, .fd = fd, .data = data, .bytes = bytes};
    salvage.end = end < 0 ? 0 : (uint64_t)end < bytes ? (uint64_t)end : bytes;
    for (uint64_t at = 0; at < salvage.end; at += SALVAGE_BYTES) {
        if (!salvage_read(&salvage, at, SALVAGE_BYTES))
            salvage_blocks(&salvage, at, at + SALVAGE_BYTES);
    }
    (void)__atomic_fetch_add(unreadable, salvage.unreadable, __ATOMIC_RELAXED);
    return salvage.unreadable * TORC_DISK_BLOCK >= salvage.end ? -EIO : (ssize_t)salvage.end;
}

static ssize_t segment_read_by(const struct segment_folder *folder, uint32_t stream,
    const struct torc_disk_segment *segment, void *data, uint64_t bytes, int flags,
    uint64_t *unreadable)
{
    const int fd = segment_open(folder, stream, segment, flags);
    if (fd < 0)
        return fd;
    ssize_t count = calls_read(folder->faults, fd, data, bytes, 0);
    if (count < 0 && count != -EINVAL)
        count = segment_salvage(folder, fd, data, bytes, unreadable);
    (void)close(fd);
    return count;
}

/* Reads past the page cache if possible: no copy, and other files keep their pages. */
int64_t segment_read(const struct segment_folder *folder, uint32_t stream,
    const struct torc_disk_segment *segment, void *data, uint64_t bytes, uint64_t *unreadable)
{
    ssize_t count = -EINVAL;
    if (folder->direct && ((uintptr_t)data | bytes) % TORC_DISK_BLOCK == 0)
        count = segment_read_by(folder, stream, segment, data, bytes, O_DIRECT, unreadable);
    if (count == -EINVAL)
        count = segment_read_by(folder, stream, segment, data, bytes, 0, unreadable);
    if (count == -ENOENT)
        return -TORC_ENOTFOUND;
    return count < 0 ? -TORC_EIO : count;
}

int64_t segment_read_cached(const struct segment_folder *folder, uint32_t stream,
    const struct torc_disk_segment *segment, void *data, uint64_t bytes)
{
    const int fd = segment_open(folder, stream, segment, 0);
    if (fd < 0)
        return fd;
    (void)posix_fadvise(fd, 0, 0, POSIX_FADV_SEQUENTIAL);
    const ssize_t count = calls_read(folder->faults, fd, data, bytes, 0);
    (void)close(fd);
    return count;
}
