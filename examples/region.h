/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Snapshots without a pause, deltas and digests, for a service whose state is one block of memory
 * per partition. That takes 2.2 times the memory. The state has no pointers, and begins as zeros.
 *
 * Define REGION_BYTES first. `apply` gets the state from region_begin, and calls region_touch
 * before each write. REGION_OPS, region_bytes and region_create are the rest of the service.
 */
#ifndef EXAMPLES_REGION_H
#define EXAMPLES_REGION_H

#include <string.h>
#include <torc/service.h>

#define REGION_BLOCK  128u
#define REGION_BLOCKS ((REGION_BYTES + REGION_BLOCK - 1) / REGION_BLOCK)
#define REGION_STEP   256u /* blocks that one call looks at */

struct region_copy {
    uint8_t data[REGION_BLOCKS][REGION_BLOCK];
    uint64_t version[REGION_BLOCKS]; /* the entry that wrote the block last */
};

struct region {
    _Alignas(64) struct region_copy live;
    struct region_copy kept;         /* blocks as they were when frozen */
    uint64_t kept_in[REGION_BLOCKS]; /* the snapshot for which each was kept */
    uint64_t snapshot;               /* counts them */
    uint64_t sequence, since;
    uint32_t cleared; /* blocks */
    enum { REGION_THAWED, REGION_FROZEN, REGION_FAILED } phase;
};

struct regions {
    struct torc_service service;
    struct region of[];
};

/* In snapshots. A cursor is the number of a block. */
struct region_record {
    uint64_t version;
    uint32_t block;
    uint8_t data[REGION_BLOCK];
} __attribute__((packed));

/* Returns a vnode's region, which begins with the state. */
static inline void *region_of(struct torc_service *service, uint32_t vnode)
{
    return &((struct regions *)service)->of[vnode];
}

static inline void *region_begin(
    struct torc_service *service, uint32_t vnode, const struct torc_command *command)
{
    struct region *region = region_of(service, vnode);
    region->sequence = command->sequence;
    return region;
}

/* Returns `at`, which points into `state`. */
static inline void *region_touch(void *state, void *at, size_t bytes)
{
    struct region *region = state;
    const size_t offset = (size_t)((uint8_t *)at - (uint8_t *)state);
    for (size_t block = offset / REGION_BLOCK; block * REGION_BLOCK < offset + bytes; block++) {
        if (region->phase == REGION_FROZEN && region->kept_in[block] != region->snapshot) {
            memcpy(region->kept.data[block], region->live.data[block], REGION_BLOCK);
            region->kept.version[block] = region->live.version[block];
            region->kept_in[block] = region->snapshot;
        }
        region->live.version[block] = region->sequence;
    }
    return at;
}

/* ---- the source of a snapshot ---- */

static inline int region_freeze(struct torc_service *service, uint32_t vnode, uint64_t sequence)
{
    struct region *region = region_of(service, vnode);
    (void)sequence;
    if (region->phase != REGION_THAWED)
        return -TORC_EINUSE;
    region->phase = REGION_FROZEN;
    region->snapshot++;
    region->since = 0;
    return 0;
}

static inline int region_since(struct torc_service *service, uint32_t vnode, uint64_t since)
{
    struct region *region = region_of(service, vnode);
    region->since = since;
    return region->phase != REGION_THAWED ? 0 : -TORC_EINVAL;
}

/* Reads a cursor. Returns as frozen_read does. */
static inline int region_seek(
    const struct region *region, const struct torc_cursor *at, uint32_t *block)
{
    memcpy(block, at, sizeof *block);
    if (region->phase == REGION_THAWED || *block > REGION_BLOCKS)
        return -TORC_EINVAL;
    return region->phase == REGION_FAILED ? -TORC_ENOMEM : 0;
}

static inline const struct region_copy *region_frozen(const struct region *region, uint32_t block)
{
    return region->kept_in[block] == region->snapshot ? &region->kept : &region->live;
}

static inline int region_read(struct torc_service *service, uint32_t vnode,
    const struct torc_cursor *from, uint8_t *out, uint32_t room, struct torc_frozen_piece *piece)
{
    const struct region *region = region_of(service, vnode);
    uint32_t block;
    const int error = region_seek(region, from, &block);
    if (error != 0)
        return error;
    *piece = (struct torc_frozen_piece){0};
    for (const uint32_t end = block + 16 * REGION_STEP;
         block < REGION_BLOCKS && block < end &&
         room - piece->bytes >= sizeof(struct region_record);
         block++) {
        const struct region_copy *copy = region_frozen(region, block);
        struct region_record *record = (struct region_record *)(out + piece->bytes);
        if (copy->version[block] <= region->since)
            continue;
        record->version = copy->version[block];
        record->block = block;
        memcpy(record->data, copy->data[block], REGION_BLOCK);
        piece->bytes += sizeof *record;
    }
    memcpy(&piece->next, &block, sizeof block);
    piece->ended = block == REGION_BLOCKS;
    return 0;
}

/* It covers all bytes, so a comparison finds a replica that has missed a write without a touch. */
static inline int region_digest(
    struct torc_service *service, uint32_t vnode, struct torc_cursor *at, uint64_t *sum)
{
    const struct region *region = region_of(service, vnode);
    uint32_t block;
    const int error = region_seek(region, at, &block);
    if (error != 0)
        return error;
    for (const uint32_t end = block + REGION_STEP; block < REGION_BLOCKS && block < end; block++) {
        uint64_t word[REGION_BLOCK / 8], hash = block;
        memcpy(word, region_frozen(region, block)->data[block], REGION_BLOCK);
        for (size_t i = 0; i < REGION_BLOCK / 8; i++)
            hash = (hash ^ hash >> 29 ^ word[i]) * TORC_HASH_SPREAD;
        *sum += hash;
    }
    memcpy(at, &block, sizeof block);
    return block == REGION_BLOCKS;
}

static inline int region_done(
    struct torc_service *service, uint32_t vnode, const struct torc_cursor *before)
{
    uint32_t block;
    return region_seek(region_of(service, vnode), before, &block) == -TORC_EINVAL ? -TORC_EINVAL
                                                                                  : 0;
}

static inline bool region_thaw(struct torc_service *service, uint32_t vnode, uint32_t budget)
{
    struct region *region = region_of(service, vnode);
    (void)budget;
    region->phase = REGION_THAWED;
    return true;
}

/* ---- its receiver ---- */

static inline int region_restore(struct torc_service *service, uint32_t vnode, uint64_t sequence,
    const uint8_t *records, uint32_t bytes)
{
    struct region *region = region_of(service, vnode);
    const struct region_record *record = (const struct region_record *)records;
    for (; bytes > 0; record++, bytes -= sizeof *record) {
        if (bytes < sizeof *record || record->block >= REGION_BLOCKS || record->version > sequence)
            return -TORC_EINVAL;
        region->live.version[record->block] = record->version;
        memcpy(region->live.data[record->block], record->data, REGION_BLOCK);
    }
    return 0;
}

/* Blocks are never removed or split, so these two have nothing to do. */
static inline void region_restore_since(
    struct torc_service *service, uint32_t vnode, uint64_t since)
{
    (void)service, (void)vnode, (void)since;
}

static inline int region_restore_end(struct torc_service *service, uint32_t vnode)
{
    (void)service, (void)vnode;
    return 0;
}

static inline bool region_clear(struct torc_service *service, uint32_t vnode, uint32_t budget)
{
    struct region *region = region_of(service, vnode);
    if (region->phase == REGION_FROZEN)
        region->phase = REGION_FAILED;
    for (; budget > 0 && region->cleared < REGION_BLOCKS; budget--, region->cleared++) {
        memset(region->live.data[region->cleared], 0, REGION_BLOCK);
        region->live.version[region->cleared] = 0;
    }
    if (region->cleared < REGION_BLOCKS)
        return false;
    region->cleared = 0;
    return true;
}

/* ---- the service ---- */

static inline uint64_t region_bytes(const struct torc_service_config *config)
{
    return sizeof(struct regions) + config->vnodes * sizeof(struct region);
}

static inline struct torc_service *region_create(
    void *memory, const struct torc_service_config *config)
{
    (void)config;
    return memory;
}

#define REGION_OPS                                                                                 \
    .freeze = region_freeze, .frozen_since = region_since, .frozen_read = region_read,             \
    .frozen_digest = region_digest, .frozen_done = region_done, .thaw = region_thaw,               \
    .restore_since = region_restore_since, .restore = region_restore,                              \
    .restore_end = region_restore_end, .clear = region_clear

#endif
