/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Segments as files of a data directory: creation, removal, list, reading.
 *
 *   DIR/STREAM-SEGMENT-BATCH.seg     a segment; BATCH is its first one
 *   DIR/STREAM.spare                 becomes the stream's next segment
 *
 * A spare file can be filled with zeros. Later writes to it change no extent of the file, so a sync
 * does not wait for the file system's journal. On ext4 this halves the time of a sync.
 *
 * Internal to drivers/disk. Context: a stream's threads; list and read: any thread.
 */
#ifndef DISK_POSIX_SEGMENT_H
#define DISK_POSIX_SEGMENT_H

#include "drivers/disk/posix_calls.h"

struct segment_folder {
    const struct disk_posix_faults *faults;
    const char *path;
    int fd;
    bool direct; /* files are written past the page cache */
};

#define SEGMENT_NAME 48u /* bytes */
void segment_name(char *name, uint32_t stream, uint64_t segment, uint64_t first_batch);
/* False: that is not the name of a segment. */
bool segment_parse(const char *name, uint32_t *stream, struct torc_disk_segment *segment);

/* The file that becomes a stream's next segment. All 0 and fd -1: none. */
struct segment_spare {
    int fd;
    uint64_t bytes; /* wanted size; 0: no spare is wanted */
    uint64_t filled;
    bool synced;
};

/*
 * Creates the segment of a START, from the spare if that has the right size, however much of it is
 * filled. Returns its descriptor, or a negative errno.
 */
int segment_start(const struct segment_folder *folder, const struct torc_disk_request *request,
    struct segment_spare *spare);
/*
 * Removes a segment's name, and syncs the directory. Returns 0 or a negative errno. If nobody else
 * uses the file, *orphan is its descriptor, and its blocks stay until the caller truncates or
 * closes it. Otherwise *orphan is -1.
 */
int segment_delete(
    const struct segment_folder *folder, uint32_t stream, uint64_t segment, int *orphan);

/* As calls_describe, for a failed call on a segment. */
const char *segment_describe(const struct segment_folder *folder, uint32_t stream, uint64_t segment,
    uint64_t first_batch, int error);

struct roster;
/* As torc_disk_ops; disk_posix_error says what failed. */
int segment_list(
    struct roster *roster, uint32_t stream, struct torc_disk_segment *segment, uint32_t max);
int64_t segment_read(const struct segment_folder *folder, uint32_t stream,
    const struct torc_disk_segment *segment, void *data, uint64_t bytes, uint64_t *unreadable);

/* Fills a part of a spare. False: it is complete, or failed; segments can do without one. */
bool segment_spare_step(
    const struct segment_folder *folder, uint32_t stream, struct segment_spare *spare);
/* Wants a spare of `bytes`. Empties and takes the file of an earlier process, or removes it. */
void segment_spare_reuse(const struct segment_folder *folder, uint32_t stream, uint64_t bytes,
    struct segment_spare *spare);
/*
 * Takes the file that has the spare's name, whatever its size, and overwrites it with zeros, so
 * that it keeps its blocks. Removes the name instead if anybody else uses the file.
 */
void segment_spare_adopt(
    const struct segment_folder *folder, uint32_t stream, struct segment_spare *spare);
/* Gives a segment's file the spare's name too, so that its blocks outlast segment_delete. */
void segment_link_as_spare(const struct segment_folder *folder, uint32_t stream, uint64_t segment);
/* Removes the spares of streams from `first` on, whose workers no longer exist. */
void segment_spares_forget(const struct segment_folder *folder, uint32_t first);
/* Closes and removes a spare, also one that an earlier process left. */
void segment_spare_drop(
    const struct segment_folder *folder, uint32_t stream, struct segment_spare *spare);
/* Reads through the page cache. Returns the bytes, or a negative errno if any block is bad. */
int64_t segment_read_cached(const struct segment_folder *folder, uint32_t stream,
    const struct torc_disk_segment *segment, void *data, uint64_t bytes);

#endif
