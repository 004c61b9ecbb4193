/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/disk/posix_calls.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

struct torc_disk_completion calls_completion(const struct torc_disk_request *request, int error)
{
    const bool space = error == -ENOSPC || error == -EDQUOT;
    return (struct torc_disk_completion){.what = request->what,
        .stream = request->stream,
        .segment = request->segment,
        .batch = request->batch,
        .outcome = error == 0 ? TORC_DISK_OK
                   : space    ? TORC_DISK_NO_SPACE
                              : TORC_DISK_FAILED,
        .error = -error};
}

/* Of this thread: the last call that failed, and the text of the last error. */
static _Thread_local enum disk_posix_call calls_last;
static _Thread_local char calls_text[CALLS_ERROR];

int64_t calls_note(enum disk_posix_call call, int64_t result)
{
    if (result < 0)
        calls_last = call;
    return result;
}

const char *calls_describe(const char *folder, const char *name, int error)
{
    static const char *const names[] = {
#define CALLS_NAME(call) [DISK_POSIX_##call] = #call,
        DISK_POSIX_CALLS(CALLS_NAME)
#undef CALLS_NAME
    };
    (void)snprintf(calls_text, sizeof calls_text, "%s%s%s: %s: %s", folder, name[0] != 0 ? "/" : "",
        name, names[calls_last], strerror(-error));
    return calls_text;
}

const char *disk_posix_error(void)
{
    return calls_text;
}

int calls_fault(const struct disk_posix_faults *faults, enum disk_posix_call call, size_t *bytes)
{
    return faults == NULL ? 0
                          : (int)calls_note(call, -faults->before(faults->context, call, bytes));
}

int64_t calls_answer(
    const struct disk_posix_faults *faults, enum disk_posix_call call, int64_t result)
{
    return calls_note(call, faults == NULL || faults->after == NULL
                                ? result
                                : faults->after(faults->context, call, result));
}

static int calls_result(enum disk_posix_call call, int result)
{
    return (int)calls_note(call, result < 0 ? -errno : result);
}

/* Makes a system call, unless a test makes it fail. Has its result, or a negative errno. */
#define CALL(faults, name, call)                                                                   \
    (calls_fault(faults, DISK_POSIX_##name, &(size_t){0}) ?: calls_result(DISK_POSIX_##name, call))

int calls_mkdir(const struct disk_posix_faults *faults, const char *path)
{
    return CALL(faults, mkdir, mkdir(path, 0700));
}

int calls_open(const struct disk_posix_faults *faults, int folder, const char *name, int flags)
{
    const bool direct = (flags & O_DIRECT) != 0;
    const int fault =
        calls_fault(faults, direct ? DISK_POSIX_open_direct : DISK_POSIX_open, &(size_t){0});
    return fault != 0
               ? fault
               : calls_result(DISK_POSIX_open, openat(folder, name, flags | O_CLOEXEC, 0600));
}

int calls_lock(const struct disk_posix_faults *faults, int fd, bool shared)
{
    const int how = (shared ? LOCK_SH : LOCK_EX) | LOCK_NB;
    return CALL(faults, flock, flock(fd, how));
}

ssize_t calls_read(
    const struct disk_posix_faults *faults, int fd, void *data, size_t bytes, off_t offset)
{
    size_t done = 0;
    while (done < bytes) {
        size_t part = bytes - done;
        const int fault = calls_fault(faults, DISK_POSIX_pread, &part);
        if (fault != 0)
            return fault;
        if (faults != NULL && faults->unreadable != NULL &&
            faults->unreadable(faults->context, (uint64_t)offset + done, part))
            return calls_note(DISK_POSIX_pread, -EIO);
        const ssize_t count = pread(fd, (char *)data + done, part, offset + (off_t)done);
        if (count < 0 && errno != EINTR)
            return calls_note(DISK_POSIX_pread, -errno);
        if (count == 0)
            break;
        done += count > 0 ? (size_t)count : 0;
    }
    return (ssize_t)done;
}

ssize_t calls_read_once(const struct disk_posix_faults *faults, int fd, void *data, size_t bytes)
{
    return CALL(faults, pread, (int)pread(fd, data, bytes, 0));
}

int calls_write(
    const struct disk_posix_faults *faults, int fd, const void *data, size_t bytes, off_t offset)
{
    size_t done = 0;
    while (done < bytes) {
        size_t part = bytes - done;
        const int fault = calls_fault(faults, DISK_POSIX_pwrite, &part);
        if (fault != 0)
            return fault;
        ssize_t count = pwrite(fd, (const char *)data + done, part, offset + (off_t)done);
        count = calls_answer(faults, DISK_POSIX_pwrite, count < 0 ? -errno : count);
        if (count < 0 && count != -EINTR)
            return (int)count;
        if (count == 0)
            return (int)calls_note(DISK_POSIX_pwrite, -EIO);
        done += count > 0 ? (size_t)count : 0;
    }
    return 0;
}

/* Never retry after an error: the kernel may have dropped the data that it could not write. */
int calls_sync(const struct disk_posix_faults *faults, int fd)
{
    const int fault = calls_fault(faults, DISK_POSIX_fsync, &(size_t){0});
    return fault != 0 ? fault
                      : (int)calls_answer(
                            faults, DISK_POSIX_fsync, calls_result(DISK_POSIX_fsync, fsync(fd)));
}

int calls_sync_data(const struct disk_posix_faults *faults, int fd)
{
    const int fault = calls_fault(faults, DISK_POSIX_fdatasync, &(size_t){0});
    return fault != 0 ? fault
                      : (int)calls_answer(faults, DISK_POSIX_fdatasync,
                            calls_result(DISK_POSIX_fdatasync, fdatasync(fd)));
}

int calls_reserve(const struct disk_posix_faults *faults, int fd, off_t bytes)
{
    const int fault = calls_fault(faults, DISK_POSIX_fallocate, &(size_t){0});
    int result;
    do
        result =
            fault != 0 ? fault : calls_result(DISK_POSIX_fallocate, fallocate(fd, 0, 0, bytes));
    while (result == -EINTR && fault == 0);
    return result == -EOPNOTSUPP || result == -ENOSYS ? 0 : result;
}

int calls_zero(const struct disk_posix_faults *faults, int fd, off_t bytes)
{
    return CALL(faults, fallocate, fallocate(fd, FALLOC_FL_ZERO_RANGE, 0, bytes));
}

int calls_truncate(const struct disk_posix_faults *faults, int fd)
{
    return CALL(faults, ftruncate, ftruncate(fd, 0));
}

int calls_rename(
    const struct disk_posix_faults *faults, int folder, const char *from, const char *to)
{
    return CALL(faults, rename, renameat(folder, from, folder, to));
}

int calls_link(const struct disk_posix_faults *faults, int folder, const char *from, const char *to)
{
    return CALL(faults, link, linkat(folder, from, folder, to, 0));
}

int calls_unlink(const struct disk_posix_faults *faults, int folder, const char *name)
{
    return CALL(faults, unlink, unlinkat(folder, name, 0));
}

bool calls_is_missing(int folder, const char *name)
{
    struct stat file;
    return fstatat(folder, name, &file, 0) != 0 && errno == ENOENT;
}

int calls_random(const struct disk_posix_faults *faults, void *data, size_t bytes)
{
    const int fault = calls_fault(faults, DISK_POSIX_getrandom, &(size_t){0});
    if (fault != 0)
        return fault;
    const ssize_t count = getrandom(data, bytes, 0);
    return (int)calls_note(DISK_POSIX_getrandom, count < 0                ? -errno
                                                 : (size_t)count == bytes ? 0
                                                                          : -EIO);
}

int calls_names(const struct disk_posix_faults *faults, int folder,
    bool (*each)(void *context, const char *name), void *context)
{
    const int fault = calls_fault(faults, DISK_POSIX_opendir, &(size_t){0});
    if (fault != 0)
        return fault;
    const int fd = openat(folder, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return (int)calls_note(DISK_POSIX_opendir, -errno);
    DIR *stream = fdopendir(fd);
    if (stream == NULL) {
        const int error = errno;
        (void)close(fd);
        return (int)calls_note(DISK_POSIX_opendir, -error);
    }
    const struct dirent *entry;
    do {
        errno = 0;
        entry = readdir(stream);
    } while (
        entry != NULL && (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0 ||
                             each(context, entry->d_name)));
    const int result = entry == NULL ? (int)calls_note(DISK_POSIX_opendir, -errno) : 0;
    (void)closedir(stream);
    return result;
}
