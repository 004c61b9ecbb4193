/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The upkeep of a stream's files: removing old segments, and preparing the spare. A file system may
 * take tens of milliseconds to free a segment's blocks. So this work has a thread of its own, and
 * the thread that syncs entries never does it.
 *
 * The thread syncs the directory after each removal, so a power failure leaves no hole in a stream.
 * While a removal is being retried, no later segment is removed.
 *
 * The spare becomes the stream's next segment. A sync after a write to new blocks also waits for
 * the file system's journal, and zeros in the spare save that wait. But they double what the disk
 * writes. So the spare gets them only while batches average less than 32 KiB, and for at most an
 * eighth of the time. A spare stays when the node stops, and is emptied or removed at the next
 * start.
 *
 * For Raft's log, the spare is also the reserve that include/torc/disk.h asks for. So it is
 * allocated during each START, and if the disk is full, the next removed segment becomes the spare.
 *
 * The kernel's threads for io_uring run on the same processors as these threads, away from pinned
 * workers (Linux 5.14 or later).
 *
 * Internal to drivers/disk. Context: the stream's writer.
 */
#ifndef DISK_POSIX_UPKEEP_H
#define DISK_POSIX_UPKEEP_H

#include <pthread.h>

#include "drivers/disk/posix_roster.h"

#define POSIX_QUEUE 128u /* requests of a stream, from submit to complete */

struct upkeep_config {
    const struct segment_folder *folder;
    struct roster *roster;
    uint32_t stream;
    uint64_t spare_bytes; /* as in struct disk_posix_config */
    /* Called in the thread that has tried a removal, with 0 or a negative errno. */
    void (*removed)(void *context, const struct torc_disk_request *request, int error);
    void *context;
};

struct upkeep {
    struct upkeep_config config;
    pthread_t thread;
    bool threaded;
    uint32_t batch_bytes; /* moving average; atomic */
    uint64_t written;     /* bytes of all batches; atomic */

    pthread_mutex_t mutex; /* for the next fields; never held during a call to the disk */
    pthread_cond_t work;
    struct torc_disk_request removal[POSIX_QUEUE];
    uint32_t removals;
    bool spare_is_due, stop;

    pthread_mutex_t spare_mutex; /* so that no zeros reach a file that has become a segment */
    struct segment_spare spare;
    uint64_t segment_bytes; /* of the newest segment that this process has begun, or 0 */
};

/* Takes over the spare that an earlier process left. */
void upkeep_begin(struct upkeep *upkeep, const struct upkeep_config *config);
/* Returns 0 or an errno. Without a thread, the caller must call upkeep_catch_up. */
int upkeep_start_thread(struct upkeep *upkeep);
void upkeep_catch_up(struct upkeep *upkeep);
/* Waits for the removals that were queued. */
void upkeep_end(struct upkeep *upkeep);

/* Queues a DELETE. Removals are carried out and synced one by one, in this order. */
void upkeep_remove(struct upkeep *upkeep, const struct torc_disk_request *request);
/* As segment_start. The next spare is prepared afterwards. */
int upkeep_start_segment(struct upkeep *upkeep, const struct torc_disk_request *request);
/* True if this is a stream of Raft's log, and it has no space for its next segment. */
bool upkeep_lacks_reserve(struct upkeep *upkeep);
/* Call for each batch. Their sizes decide whether the spare is filled with zeros, and how fast
 * blocks are freed. */
void upkeep_count_batch(struct upkeep *upkeep, uint32_t bytes);

#endif
