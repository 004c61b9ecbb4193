/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Raft's log in memory: a ring of slots, one for each entry, and a ring of bytes for their
 * payloads. Entries leave at the front when a snapshot includes them and memory is needed, and at
 * the back when a leader replaces them.
 *
 *   index    ... base | base + 1 ................ last |
 *                  term known     held
 *
 * Internal to engine/raft.
 */
#ifndef RAFT_LOG_H
#define RAFT_LOG_H

#include "engine/base/arena.h"
#include "engine/base/assert.h"
#include "engine/raft/message.h"

struct raft_slot {
    uint64_t term;
    uint32_t offset;
    uint16_t bytes;
    uint8_t kind;
};

struct raft_log {
    struct raft_slot *slots; /* by index & mask; NULL when the arena only counts */
    uint8_t *bytes;
    uint64_t base; /* index of the newest entry that was dropped; 0: none */
    uint64_t base_term;
    uint64_t last;
    uint32_t mask;
    uint32_t capacity; /* of bytes */
    uint32_t tail;     /* offset behind the newest entry */
    uint32_t used;     /* bytes of all entries held, padded */
};

void raft_log_init(struct raft_log *log, struct arena *arena, uint32_t entries, uint32_t bytes);

static inline bool raft_log_has(const struct raft_log *log, uint64_t index)
{
    return index > log->base && index <= log->last;
}

static inline const struct raft_slot *raft_log_slot(const struct raft_log *log, uint64_t index)
{
    TORC_ASSERT(raft_log_has(log, index));
    return &log->slots[index & log->mask];
}

/* Returns the term of an index in base .. last. */
static inline uint64_t raft_log_term(const struct raft_log *log, uint64_t index)
{
    return index == log->base ? log->base_term : raft_log_slot(log, index)->term;
}

static inline uint64_t raft_log_count(const struct raft_log *log)
{
    return log->last - log->base;
}

struct raft_entry raft_log_entry(const struct raft_log *log, uint64_t index);

/* True if an entry with a payload of so many bytes can be appended. */
bool raft_log_fits(const struct raft_log *log, uint32_t bytes);
/* Appends entry last + 1. It must fit. */
void raft_log_append(
    struct raft_log *log, uint64_t term, uint8_t kind, const uint8_t *data, uint32_t bytes);
/* Drops all from `from` on; `from` in base + 1 .. last + 1. */
void raft_log_truncate(struct raft_log *log, uint64_t from);
/* Drops the oldest entry. The log must not be empty. */
void raft_log_evict(struct raft_log *log);
/* Drops all: the log goes on behind (index, term). */
void raft_log_reset(struct raft_log *log, uint64_t index, uint64_t term);

#endif
