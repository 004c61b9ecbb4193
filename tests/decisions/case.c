/* SPDX-License-Identifier: BSD-3-Clause */
#include "tests/decisions/case.h"

#include <sys/mman.h>

#define BYTES    ((size_t)64 << 20) /* of which a case touches a few pages */
#define PAGE_MAX ((size_t)64 << 10)

struct arena case_arena;

void case_begin(void)
{
    if (case_arena.base != NULL)
        munmap(case_arena.base, BYTES);
    void *base = mmap(NULL, BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    assert_true(base != MAP_FAILED);
    arena_init(&case_arena, base, BYTES);
}

void case_fence(void)
{
    const size_t kept = (case_arena.used / PAGE_MAX + 2) * PAGE_MAX;
    assert_int_equal(mprotect((char *)case_arena.base + kept, BYTES - kept, PROT_NONE), 0);
}
