/* SPDX-License-Identifier: BSD-3-Clause
 *
 * System calls that a test can make fail. All return 0, or what their comment says, or a negative
 * errno.
 *
 * Internal to drivers/disk.
 */
#ifndef DISK_POSIX_CALLS_H
#define DISK_POSIX_CALLS_H

#include <sys/types.h>

#include "drivers/disk/posix.h"

#define CALLS_ERROR 512u /* maximum length of an error's text */

/* Notes for this thread which call failed, and returns the result. */
int64_t calls_note(enum disk_posix_call call, int64_t result);
/*
 * Returns "FOLDER/NAME: CALL: ERROR" for the last call that failed in this thread. From then on,
 * disk_posix_error returns it, too. `name` "": the folder itself.
 */
const char *calls_describe(const char *folder, const char *name, int error);

/* Makes the completion of a request from 0 or a negative errno. */
struct torc_disk_completion calls_completion(const struct torc_disk_request *request, int error);

/* Returns 0, or the error with which a test makes a call fail: see disk_posix_faults.before. */
int calls_fault(const struct disk_posix_faults *faults, enum disk_posix_call call, size_t *bytes);
/* Returns the result that the driver uses instead of the kernel's: see disk_posix_faults.after. */
int64_t calls_answer(
    const struct disk_posix_faults *faults, enum disk_posix_call call, int64_t result);

int calls_mkdir(const struct disk_posix_faults *faults, const char *path);
/* Opens a file in `folder` (AT_FDCWD: anywhere), and returns the descriptor. */
int calls_open(const struct disk_posix_faults *faults, int folder, const char *name, int flags);
/* `shared`: for a read-only descriptor, which gets no exclusive lock on NFS. */
int calls_lock(const struct disk_posix_faults *faults, int fd, bool shared);
/* Reads `bytes`, or up to the end of the file. Returns how many were read. */
ssize_t calls_read(
    const struct disk_posix_faults *faults, int fd, void *data, size_t bytes, off_t offset);
/* Reads from the beginning of a file with a single system call. Returns how many bytes it got. */
ssize_t calls_read_once(const struct disk_posix_faults *faults, int fd, void *data, size_t bytes);
/* Writes all bytes. */
int calls_write(
    const struct disk_posix_faults *faults, int fd, const void *data, size_t bytes, off_t offset);
int calls_sync(const struct disk_posix_faults *faults, int fd);
int calls_sync_data(const struct disk_posix_faults *faults, int fd);
/* Returns 0 also if the file system cannot reserve space. */
int calls_reserve(const struct disk_posix_faults *faults, int fd, off_t bytes);
/* Makes a file's first bytes read as zeros, and keeps their blocks. Not all file systems can. */
int calls_zero(const struct disk_posix_faults *faults, int fd, off_t bytes);
int calls_truncate(const struct disk_posix_faults *faults, int fd);
int calls_rename(
    const struct disk_posix_faults *faults, int folder, const char *from, const char *to);
int calls_link(
    const struct disk_posix_faults *faults, int folder, const char *from, const char *to);
int calls_unlink(const struct disk_posix_faults *faults, int folder, const char *name);
/* True only if the folder certainly has no such file. */
bool calls_is_missing(int folder, const char *name);
int calls_random(const struct disk_posix_faults *faults, void *data, size_t bytes);

/*
 * Calls `each` for every name in a folder except . and .., until it returns false. This is no
 * error.
 */
int calls_names(const struct disk_posix_faults *faults, int folder,
    bool (*each)(void *context, const char *name), void *context);

#endif
