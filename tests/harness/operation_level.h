/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Pretends that an operation came with a later level, since no operation of clients has one yet.
 */
#ifndef TESTS_HARNESS_OPERATION_LEVEL_H
#define TESTS_HARNESS_OPERATION_LEVEL_H

#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "engine/wire/operations.h"

/* Call before nodes or clients are created, and again with level 0 at the end. */
static inline void operation_level_set(uint8_t operation, uint16_t level)
{
    const uintptr_t at = (uintptr_t)&wire_operations[operation].level;
    const uintptr_t page = (uintptr_t)getpagesize();
    if (mprotect((void *)(at / page * page), page, PROT_READ | PROT_WRITE) != 0)
        abort();
    *(volatile uint16_t *)at = level;
}

#endif
