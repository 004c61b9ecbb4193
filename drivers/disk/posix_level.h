/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Raises the level in a data directory's identity while the node runs. A thread of its own writes
 * and syncs the file, so that control never waits for the disk.
 *
 * Internal to drivers/disk.
 */
#ifndef DISK_POSIX_LEVEL_H
#define DISK_POSIX_LEVEL_H

#include <pthread.h>

#include "drivers/disk/posix_directory.h"
#include "drivers/disk/posix_roster.h"

struct level_writer {
    struct directory *directory; /* the thread's, while there is one */
    const struct disk_posix_config *config;
    struct roster *roster;
    pthread_mutex_t *identity_mutex; /* held while the file is written */
    pthread_t thread;
    bool has_thread;
    uint16_t level; /* that is being written */
    bool stop;      /* atomic */
    int result;     /* atomic; as level_writer_raise returns it */
};

/* As the driver's `lock`. */
int level_writer_raise(struct level_writer *writer, uint16_t level);
/* Waits for the thread, if there is one. */
void level_writer_end(struct level_writer *writer);

#endif
