/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Which cluster a data directory may have, and when an empty one may get a new cluster.
 */
#ifndef HOST_STORAGE_BELONGING_H
#define HOST_STORAGE_BELONGING_H

#include <fcntl.h>

#include <torc/disk.h>

#include "drivers/config/config.h"

/* What a data directory says of its cluster. */
struct belonging {
    struct torc_disk_identity identity;
    uint32_t generation;
    uint64_t epoch;
    bool votes_alone; /* this directory is the only voter, so it needs no other to serve */
};

/* Returns disk_posix_config.origin for a directory that is created under this record. */
uint32_t belonging_origin(const struct host_record *record);

/* Call it for a directory that has a cluster. Returns 0, or an error if the file's record shows
 * that it is the wrong one. */
int belonging_check(const struct host_config *config, const struct belonging *stored, char *error,
    size_t error_bytes);

/* `torc server form` holds this lock on the file `lock` of the data directory, and so allows its
 * node to form a cluster. Unlike a file, a lock cannot outlast the command. */
#define BELONGING_FORM_LOCK                                                                        \
    ((struct flock){.l_type = F_RDLCK, .l_whence = SEEK_SET, .l_start = 1 << 20, .l_len = 1})

/* True while a command holds that lock. */
bool belonging_is_told_to_form(const char *data_dir);

#endif
