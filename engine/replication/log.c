/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/replication/log.h"
#include "engine/base/mutant.h"

#include <string.h>

#define LOG_PAGE 4096u
#define LOG_LARGE_BYTES                                                                            \
    ((uint32_t)((sizeof(struct log_record) + WIRE_ENTRY_BYTES_MAX + LOG_PAGE - 1) &                \
                ~(LOG_PAGE - 1)))
#define LOG_LARGE_UNITS  (LOG_LARGE_BYTES / WIRE_ALIGN)
#define LOG_LARGE_MIN    LOG_CLASSES /* one for each class */
#define LOG_SEGMENTS_MIN 8u
#define LOG_SHARES       16u /* a step away from the tail costs one of so many shares */
#define LOG_BYTES_MAX    (((uint64_t)UINT32_MAX + 1) * WIRE_ALIGN) /* what a handle can name */

/*
 * Returns how many bytes may be live in so many segments. One is being filled, and one stays free
 * for moving entries. If the others are at most three quarters full on average, then one of them
 * is. Its entries, moved into the free segment, leave space for one more small entry, and it
 * becomes the free segment.
 */
static uint64_t log_segments_capacity(uint32_t segments)
{
    return (uint64_t)(segments - 2) * (LOG_SEGMENT_BYTES - LOG_SMALL_BYTES);
}
static_assert(
    LOG_CLASSES * LOG_SMALL_BYTES <= (LOG_SEGMENTS_MIN - 2) * (LOG_SEGMENT_BYTES - LOG_SMALL_BYTES),
    "each class has at least one small entry more than the one below");
static_assert(LOG_CLASSES <= LOG_SHARES, "shares");

uint64_t log_bytes_min(void)
{
    return (uint64_t)LOG_SEGMENTS_MIN * LOG_SEGMENT_BYTES +
           (uint64_t)LOG_LARGE_MIN * LOG_LARGE_BYTES;
}

struct log_stream *log_create(struct arena *arena, uint64_t bytes, uint32_t vnodes, uint32_t window,
    struct log_index *first, size_t stride)
{
    TORC_ASSERT(window != 0 && (window & (window - 1)) == 0 && window <= LOG_WINDOW_MAX);
    TORC_ASSERT(vnodes <= LOG_VNODES_MAX);
    bytes = bytes < log_bytes_min() ? log_bytes_min() : bytes;
    bytes = bytes > LOG_BYTES_MAX ? LOG_BYTES_MAX : bytes;
    uint32_t large = (uint32_t)(bytes / 2 / LOG_LARGE_BYTES);
    large = large < LOG_LARGE_MIN ? LOG_LARGE_MIN : large;
    uint32_t segments = (uint32_t)((bytes - (uint64_t)large * LOG_LARGE_BYTES) / LOG_SEGMENT_BYTES);
    uint64_t memory_bytes =
        (uint64_t)segments * LOG_SEGMENT_BYTES + (uint64_t)large * LOG_LARGE_BYTES;
    /* A cache line more, so that the same slots of all vnodes do not compete for a set of the
     * cache. */
    const size_t handles = window + ARENA_ALIGN / sizeof(uint32_t);

    struct log_stream *log = ARENA_ARRAY(arena, struct log_stream, 1);
    uint8_t *memory = ARENA_ARRAY(arena, uint8_t, memory_bytes);
    uint32_t *handle = ARENA_ARRAY(arena, uint32_t, vnodes * handles);
    uint32_t *live = ARENA_ARRAY(arena, uint32_t, segments);
    uint32_t *free = ARENA_ARRAY(arena, uint32_t, segments);
    uint32_t *large_free = ARENA_ARRAY(arena, uint32_t, large);
    if (log == NULL)
        return NULL;
    *log = (struct log_stream){.memory = memory,
        .index = (uint8_t *)first,
        .end = LOG_SEGMENT_BYTES,
        .live = live,
        .free = free,
        .large_free = large_free,
        .index_stride = stride,
        .mask = window - 1,
        .vnodes = vnodes,
        .segments = segments,
        .large_slots = large,
        .large_first = segments << (LOG_SEGMENT_SHIFT - 3)};
    for (uint32_t i = 0; i < vnodes; i++)
        *log_index(log, i) = (struct log_index){.handle = handle + i * handles};
    for (uint32_t i = segments; i-- > 1;) /* segment 0 is current, 1 the next */
        free[log->free_count++] = i;
    for (uint32_t i = large; i-- > 0;)
        large_free[log->large_free_count++] = i;
    uint64_t small = log_segments_capacity(log->segments);
    uint64_t small_step =
        small / LOG_SHARES > LOG_SMALL_BYTES ? small / LOG_SHARES : LOG_SMALL_BYTES;
    uint32_t large_step = log->large_slots > LOG_SHARES ? log->large_slots / LOG_SHARES : 1;
    for (uint32_t steps = 0; steps < LOG_CLASSES; steps++) {
        log->limit[steps] = small - steps * small_step;
        log->large_limit[steps] = log->large_slots - steps * large_step;
    }
    return log;
}

/* ---- large entries ---- */

bool log_fits_large(const struct log_stream *log, uint32_t bytes, uint32_t steps)
{
    TORC_ASSERT(bytes <= WIRE_ENTRY_BYTES_MAX);
    return log->large_slots - log->large_free_count < log->large_limit[steps];
}

uint64_t log_take_large(struct log_stream *log)
{
    TORC_ASSERT(log->large_free_count != 0);
    uint64_t slot = log->large_free[--log->large_free_count];
    if (MUTANT(large_slot_twice))
        slot = 0;
    return (uint64_t)log->large_first * WIRE_ALIGN + slot * LOG_LARGE_BYTES;
}

void log_give_large(struct log_stream *log, uint32_t handle)
{
    uint32_t slot = (handle - log->large_first) / LOG_LARGE_UNITS;
    log->large_free[log->large_free_count++] = slot;
    TORC_ASSERT(log->large_free_count <= log->large_slots);
}

/* ---- segments ---- */

/* The segment that is being filled. */
static uint32_t log_current(const struct log_stream *log)
{
    return (uint32_t)(log->end >> LOG_SEGMENT_SHIFT) - 1;
}

__attribute__((noinline)) void log_segment_free(struct log_stream *log, uint32_t segment)
{
    if (segment == log_current(log))
        log->next = log->end - LOG_SEGMENT_BYTES;
    else
        log->free[log->free_count++] = segment;
}

static void log_segment_open(struct log_stream *log)
{
    TORC_ASSERT(log->free_count != 0 && log->live[log_current(log)] != 0);
    log->next = (uint64_t)log->free[--log->free_count] << LOG_SEGMENT_SHIFT;
    log->end = log->next + LOG_SEGMENT_BYTES;
}

void log_release(struct log_stream *log, uint32_t vnode, uint64_t sequence)
{
    struct log_index *index = log_index(log, vnode);
    TORC_ASSERT(sequence <= index->last);
    while (index->released < sequence)
        (void)log_release_next(log, index);
}

void log_cut(struct log_stream *log, uint32_t vnode, uint64_t sequence)
{
    struct log_index *index = log_index(log, vnode);
    TORC_ASSERT(sequence >= index->released);
    while (index->last > sequence)
        (void)log_give(log, index->handle[index->last-- & log->mask]);
}

void log_begin(struct log_stream *log, uint32_t vnode, uint64_t sequence)
{
    struct log_index *index = log_index(log, vnode);
    TORC_ASSERT(index->last == index->released);
    index->last = index->released = sequence;
}

/* ---- old entries that keep a segment in use ---- */

/* The sealed segment with the fewest live bytes. */
static uint32_t log_segment_sparsest(const struct log_stream *log)
{
    uint32_t found = log_current(log);
    uint32_t fewest = UINT32_MAX;
    for (uint32_t i = 0; i < log->segments; i++) {
        if (log->live[i] != 0 && log->live[i] < fewest && i != log_current(log)) {
            fewest = log->live[i];
            found = i;
        }
    }
    TORC_ASSERT(found != log_current(log));
    return found;
}

/* True if the vnode's index still points at this record. A later number may have its slot by now,
 * and the slot of a released number keeps its old handle. */
static bool log_record_live(const struct log_stream *log, const struct log_record *record)
{
    const struct log_index *index = log_index(log, record->vnode);
    uint64_t first = index->released + 1;
    uint64_t number = first + ((record->slot - first) & log->mask);
    return number <= index->last &&
           index->handle[record->slot] ==
               log_handle((uint64_t)((const uint8_t *)record - log->memory));
}

static void log_record_move(struct log_stream *log, const struct log_record *record)
{
    if (log->next + record->bytes > log->end)
        log_segment_open(log);
    const uint64_t to = log_take(log, record->bytes);
    memcpy(log->memory + to, record, record->bytes);
    if (!MUTANT(compaction_forgets))
        log_index(log, record->vnode)->handle[record->slot] = log_handle(to);
    log->moved += record->bytes;
}

/* Moves the live records of the sparsest segment to where new ones go. */
static void log_compact(struct log_stream *log)
{
    uint32_t segment = log_segment_sparsest(log);
    const uint8_t *at = log->memory + ((uint64_t)segment << LOG_SEGMENT_SHIFT);
    while (log->live[segment] != 0) {
        const struct log_record *record = (const struct log_record *)at;
        at += record->bytes;
        if (log_record_live(log, record)) {
            log_record_move(log, record);
            log_segment_give(log, segment, record->bytes);
        }
    }
}

__attribute__((noinline)) void log_ensure_free(struct log_stream *log, uint32_t bytes)
{
    if (log->free_count < 2)
        log_compact(log);
    if (log->next + bytes > log->end)
        log_segment_open(log);
    TORC_ASSERT(log->free_count != 0);
}

/* ---- statistics ---- */

uint64_t log_used_bytes(const struct log_stream *log)
{
    return log->used + (uint64_t)(log->large_slots - log->large_free_count) * LOG_LARGE_BYTES;
}

uint64_t log_capacity_bytes(const struct log_stream *log)
{
    return log->limit[0] + (uint64_t)log->large_limit[0] * LOG_LARGE_BYTES;
}

uint64_t log_moved_bytes(const struct log_stream *log)
{
    return log->moved;
}
