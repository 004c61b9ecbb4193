/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A node's memory: one block, taken and touched at start. So a running node never waits for a page
 * fault, and a node that cannot have its memory says so before it serves. Only a node that
 * declares its largest value leaves a part untouched (reserve.h).
 */
#ifndef HOST_MACHINE_MEMORY_H
#define HOST_MACHINE_MEMORY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "engine/node/node.h"

struct host_memory {
    void *base; /* zeroed; NULL: none */
    uint64_t bytes;
    uint64_t reserve_bytes; /* of them, that are not touched; set it before host_memory_take */
    bool is_sparse; /* TORC_UNPOPULATED is set: for tests of nodes larger than their machine */
};

/* "16.0 MiB". */
void host_bytes_text(uint64_t bytes, char *text, size_t text_bytes);

/*
 * Maps the block, without its pages. They cannot be swapped out if RLIMIT_MEMLOCK is unlimited.
 * 0, or -TORC_ENOMEM with one line in `error` that names what is needed, for what (`terms`, up to
 * one without a name), what there is, and what to change.
 */
int host_memory_take(struct host_memory *memory, uint64_t bytes,
    const struct node_memory_term *terms, char *error, size_t error_bytes);
/* Gets the pages of a range, from the NUMA node of the calling thread. False: there are too few. */
bool host_memory_touch(const struct host_memory *memory, uint64_t offset, uint64_t bytes);
/* Keeps huge pages out of a range that is not touched, so that it takes only what is written. */
void host_memory_spare(const struct host_memory *memory, uint64_t offset, uint64_t bytes);
void host_memory_free(struct host_memory *memory);

/*
 * Bytes that this process may still take, by what the system and all control groups above it say,
 * page cache that would be given up included; UINT64_MAX: nothing says it. `root` stands before the
 * kernel's paths: "" but in tests. limits.c.
 */
uint64_t host_memory_available(const char *root);
/* The same if nothing were in use. */
uint64_t host_memory_limit(const char *root);

/* "log streams 16.0 MiB + kv 64.0 MiB = 80.0 MiB" */
void host_memory_sum(
    uint64_t bytes, const struct node_memory_term *terms, char *text, size_t text_bytes);

#endif
