/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Reassembles entries (FORWARD_FRAGMENT) and requests (WRITE_FRAGMENT) that fit no packet. A pool
 * has a fixed number of buffers of the largest size, and an assembly takes as many slices of one as
 * it needs. An entry is named by its vnode and number, a request by its vnode, session and number.
 *
 * Context: the worker that owns them.
 */
#ifndef REPLICATION_REASSEMBLY_H
#define REPLICATION_REASSEMBLY_H

#include <stdbool.h>

#include "engine/base/arena.h"
#include "engine/wire/fragments.h"
#include "engine/wire/messages.h"

#define ASSEMBLY_FRAGMENTS_MAX                                                                     \
    ((WIRE_ENTRY_BYTES_MAX + WIRE_FRAGMENT_BYTES_MIN - 1) / WIRE_FRAGMENT_BYTES_MIN)
#define ASSEMBLY_SLICES 16u /* of a buffer */
#define ASSEMBLY_WORDS  ((ASSEMBLY_FRAGMENTS_MAX + 63) / 64)

struct assembly_name {
    uint32_t vnode;
    uint64_t major[2]; /* request: its session; entry: 0 */
    uint64_t minor;    /* number */
};

struct assembly {
    struct assembly_name name;
    bool used;
    uint32_t total;          /* bytes */
    uint32_t fragment_bytes; /* of each fragment but the last */
    uint32_t fragments;      /* that it consists of */
    uint32_t missing;        /* fragments that have not come */
    uint32_t gapless;        /* fragments that came without a gap from the first */
    uint64_t touched_ns;
    uint64_t packet; /* of an entry: the link's number of the packet with the last fragment */
    uint64_t came[ASSEMBLY_WORDS];
    uint8_t *bytes; /* 8-aligned, total of them */
};

struct assembly_pool {
    struct assembly *assembly; /* by their first slice */
    uint32_t count;            /* slices */
    uint32_t used;
};

/* Up to 32 buffers; nothing is set when the arena only counts. */
void assembly_pool_init(struct assembly_pool *pool, struct arena *arena, uint32_t buffers);

struct assembly *assembly_find(struct assembly_pool *pool, const struct assembly_name *name);

/*
 * For a pool of requests: while one of `total` bytes would get no memory, ends assemblies that an
 * account began without a first fragment. That has the key, so it may have been refused.
 */
void assembly_make_room(struct assembly_pool *pool, uint16_t account, uint32_t total);

/* Returns how many buffers follow the one that an entry of `total` bytes would get. */
uint32_t assembly_buffers_behind(const struct assembly_pool *pool, uint32_t total);

/* Begins an assembly of `total` bytes. NULL: there is no room. An account uses at most half of the
 * buffers. */
struct assembly *assembly_start(
    struct assembly_pool *pool, const struct assembly_name *name, uint32_t total, uint64_t now_ns);

/* Sets another length of fragments, and forgets those that have arrived. */
void assembly_cut(struct assembly *assembly, uint32_t fragment_bytes);

/* Copies a fragment, whose length wire_open has checked. False if `total` or `offset` does not fit
 * the assembly. */
bool assembly_add(struct assembly *assembly, uint32_t total, uint32_t offset, const uint8_t *bytes,
    uint64_t now_ns);

static inline bool assembly_whole(const struct assembly *assembly)
{
    return assembly->missing == 0;
}

/* Returns which later fragments have arrived: bit i for fragment gapless + 1 + i. */
uint64_t assembly_bitmap(const struct assembly *assembly);

void assembly_end(struct assembly_pool *pool, struct assembly *assembly);
void assembly_end_all(struct assembly_pool *pool, uint32_t vnode);

/* Returns the assembly that has been idle longest, if since before `before_ns`; else NULL. */
struct assembly *assembly_oldest(struct assembly_pool *pool, uint64_t before_ns);

#endif
