/* SPDX-License-Identifier: BSD-3-Clause
 *
 * An arena: memory handed out once, at start, and never given back piece by piece. Every pool of
 * the engine is cut from one, so that what a node needs is a sum known before it runs: run the same
 * cutting code over an arena with base NULL and read `used`.
 *
 * Context: the arena's owner, at start. Not thread-safe.
 */
#ifndef BASE_ARENA_H
#define BASE_ARENA_H

#include <stddef.h>
#include <stdint.h>

#define ARENA_ALIGN 64u /* a cache line: no two allocations share one */

/* What a buffer is for, if many nodes never fill it. Its owner writes nothing into it at the start,
 * so a host need not provide all of its pages then (drivers/host/machine/reserve.h). */
enum arena_use {
    ARENA_FOR_ITEMS,        /* keys and values, from the front */
    ARENA_FOR_ENTRIES,      /* writes in progress, from the front */
    ARENA_FOR_LARGE_VALUES, /* sized for values of TORC_VALUE_BYTES_MAX */
    ARENA_FOR_OCCASIONS,    /* batches, watches, snapshots and joins */
};

struct arena_observer {
    void (*taken)(struct arena_observer *observer, enum arena_use use, size_t offset, size_t bytes);
};

struct arena {
    uint8_t *base;                   /* NULL: only count */
    size_t capacity;                 /* bytes at base */
    size_t used;                     /* bytes handed out (or wanted, when counting) */
    struct arena_observer *observer; /* of arena_take_for; or NULL */
};

/* An arena over zeroed memory of the caller's; a counting one with base NULL. */
void arena_init(struct arena *arena, void *base, size_t capacity);

/*
 * `bytes` zeroed bytes, aligned to ARENA_ALIGN. NULL when counting; asserts that they fit
 * otherwise, since the size was computed by the same code.
 */
void *arena_take(struct arena *arena, size_t bytes);
/* The same, and tells the observer. */
void *arena_take_for(struct arena *arena, size_t bytes, enum arena_use use);

#define ARENA_ARRAY(arena, type, count)                                                            \
    ((type *)arena_take((arena), sizeof(type) * (size_t)(count)))

#endif
