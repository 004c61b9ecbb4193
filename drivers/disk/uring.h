/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Streams as files of a directory, written through io_uring. The caller neither waits for the disk
 * nor needs a thread for it. Each stream has a ring. Directories and segments are those of posix.h:
 * its threads start and remove segments, and prepare the next one. Needs Linux 5.6,
 * with `sqpoll` 5.11.
 *
 * Each batch is a write past the page cache (O_DIRECT) with a linked fdatasync. A write that syncs
 * by itself (RWF_DSYNC) would be one request. But if the disk has no forced unit access, the kernel
 * ends it in a worker that is bound to one core. Behind a busy poller, this worker waits for a time
 * slice. On two busy cores, the link gave 15 times as many batches a second.
 *
 * Both post a completion. With IOSQE_CQE_SKIP_SUCCESS the write would post none, and nothing would
 * tell when it has ended if the kernel separated it from its sync.
 */
#ifndef DISK_URING_H
#define DISK_URING_H

#include "drivers/disk/posix.h"

/*
 * As disk_posix_open, but `direct` depends only on the file system. One more result:
 *   -TORC_ENODEV    io_uring is missing or not allowed; use posix. `why` has the reason
 * After 0, `why` may have a remark.
 */
int disk_uring_open(
    const struct disk_posix_config *config, struct torc_disk **disk, char *why, size_t why_bytes);

/* Returns the driver of posix.h that has its files; `disk` itself if it is one. */
struct torc_disk *disk_uring_files(struct torc_disk *disk);

/* As disk_leave_thread. */
void disk_uring_leave_thread(struct torc_disk *disk, uint32_t stream);

#endif
