/* SPDX-License-Identifier: BSD-3-Clause */
#include "tests/harness/pages.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "tests/sanitized.h"

#define PAGES_BYTES     4096u
#define PAGES_SHIFT_MIN 20u /* blocks are of 1 MiB and more, each twice as large as the last */
#define PAGES_SHIFT_MAX 40u
#define PAGES_KEPT      64u   /* blocks of a size */
#define PAGES_TOUCHED   4096u /* of a block, in use now or before: more are given back */

struct pages_size {
    void *free[PAGES_KEPT];
    unsigned count;
};

static struct pages_size sizes[PAGES_SHIFT_MAX + 1];

static unsigned shift_of(uint64_t bytes)
{
    unsigned shift = PAGES_SHIFT_MIN;
    while ((uint64_t)1 << shift < bytes)
        shift++;
    if (shift > PAGES_SHIFT_MAX)
        abort();
    return shift;
}

/* Under a sanitizer a block cannot be accessed while it waits, so that a use after pages_give
 * ends the test. */
static void protect(void *memory, unsigned shift, int access)
{
    if (TESTS_SANITIZED && mprotect(memory, (size_t)1 << shift, access) != 0)
        abort();
}

void *pages_take(uint64_t bytes)
{
    unsigned shift = shift_of(bytes);
    if (sizes[shift].count > 0) {
        void *kept = sizes[shift].free[--sizes[shift].count];
        protect(kept, shift, PROT_READ | PROT_WRITE);
        return kept;
    }
    void *memory = mmap(NULL, (size_t)1 << shift, PROT_READ | PROT_WRITE,
        MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (memory == MAP_FAILED)
        abort();
    return memory;
}

/* Clears what was ever touched; false: that was much. */
static bool clear(uint8_t *memory, uint64_t bytes)
{
    static unsigned char resident[PAGES_TOUCHED];
    uint64_t touched = 0;
    for (uint64_t at = 0; at < bytes; at += sizeof resident * PAGES_BYTES) {
        uint64_t left = (bytes - at + PAGES_BYTES - 1) / PAGES_BYTES;
        uint64_t pages = left < sizeof resident ? left : sizeof resident;
        if (mincore(memory + at, pages * PAGES_BYTES, resident) != 0)
            return false;
        for (uint64_t i = 0; i < pages; i++) {
            if ((resident[i] & 1) == 0)
                continue;
            if (++touched > PAGES_TOUCHED)
                return false;
            memset(memory + at + i * PAGES_BYTES, 0, PAGES_BYTES);
        }
    }
    return true;
}

static bool keep(void *memory, uint64_t bytes)
{
    struct pages_size *size = &sizes[shift_of(bytes)];
    if (size->count == PAGES_KEPT || !clear(memory, bytes))
        return false;
    protect(memory, shift_of(bytes), PROT_NONE);
    size->free[size->count++] = memory;
    return true;
}

void pages_give(void *memory, uint64_t bytes)
{
    if (!keep(memory, bytes))
        munmap(memory, (size_t)1 << shift_of(bytes));
}
