/* SPDX-License-Identifier: BSD-3-Clause
 *
 * An input as a file, for parsers that take a path.
 */
#ifndef FUZZ_MEMORY_FILE_H
#define FUZZ_MEMORY_FILE_H

#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "engine/base/assert.h"

struct memory_file {
    int fd; /* the caller closes it */
    char path[32];
};

static inline struct memory_file memory_file_of(const void *data, size_t size)
{
    struct memory_file file = {.fd = memfd_create("input", 0)};
    const ssize_t written = write(file.fd, data, size);
    TORC_ASSERT(written == (ssize_t)size);
    snprintf(file.path, sizeof file.path, "/proc/self/fd/%d", file.fd);
    return file;
}

#endif
