/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/disk/open.h"

#include <stdio.h>
#include <torc/error.h>

#ifdef TORC_HAVE_URING
#include "drivers/disk/uring.h"
#else
static int disk_uring_open(
    const struct disk_posix_config *config, struct torc_disk **disk, char *why, size_t why_bytes)
{
    (void)config;
    (void)disk;
    (void)snprintf(why, why_bytes, "this build has no io_uring");
    return -TORC_ENODEV;
}

static struct torc_disk *disk_uring_files(struct torc_disk *disk)
{
    return disk;
}

static void disk_uring_leave_thread(struct torc_disk *disk, uint32_t stream)
{
    (void)disk;
    (void)stream;
}
#endif

void disk_leave_thread(struct torc_disk *disk, uint32_t stream)
{
    disk_uring_leave_thread(disk, stream);
}

void disk_check_files(struct torc_disk *disk, struct disk_missing *missing)
{
    disk_posix_check_files(disk_uring_files(disk), missing);
}

int disk_open(enum disk_driver driver, const struct disk_posix_config *config,
    struct torc_disk **disk, char *why, size_t why_bytes)
{
    if (driver == DISK_DRIVER_POSIX)
        return disk_posix_open(config, disk, why, why_bytes);
    const int error = disk_uring_open(config, disk, why, why_bytes);
    if (error != -TORC_ENODEV || driver == DISK_DRIVER_URING)
        return error;
    char reason[160], posix_why[256];
    (void)snprintf(reason, sizeof reason, "%s", why);
    const int result = disk_posix_open(config, disk, posix_why, sizeof posix_why);
    if (result != 0)
        (void)snprintf(why, why_bytes, "%s", posix_why);
    else
        (void)snprintf(why, why_bytes, "%s: using plain system calls (disk.driver: posix)", reason);
    return result;
}
