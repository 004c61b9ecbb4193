/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A data directory by the best driver that works here: io_uring, or plain system calls in threads.
 */
#ifndef DISK_OPEN_H
#define DISK_OPEN_H

#include "drivers/disk/posix.h"

enum disk_driver {
    DISK_DRIVER_AUTO = 0, /* io_uring, or else posix; `why` says why */
    DISK_DRIVER_URING = 1,
    DISK_DRIVER_POSIX = 2,
};

/* As disk_posix_open and disk_uring_open. (*disk)->ops->name says which one it is. */
int disk_open(enum disk_driver driver, const struct disk_posix_config *config,
    struct torc_disk **disk, char *why, size_t why_bytes);

/*
 * A stream's owner calls this before its thread may end, since io_uring fails the writes of a
 * thread that has ended. It waits for those, and leaves their completions to the next owner.
 */
void disk_leave_thread(struct torc_disk *disk, uint32_t stream);

/* As disk_posix_check_files, for either driver. */
void disk_check_files(struct torc_disk *disk, struct disk_missing *missing);

#endif
