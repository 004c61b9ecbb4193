/* SPDX-License-Identifier: BSD-3-Clause */
#include "lib/backup/lanes.h"

#include "engine/base/assert.h"

/* A turn hands on about as much as a partition takes at once: 64 packets. */
#define TURN_BYTES       65536u
#define TURN_COLLECTIONS 16u

enum lane_phase {
    LANE_FREE,
    LANE_READING, /* the records of its section */
    LANE_ENDING,  /* it hands on the collections that it has kept */
    LANE_CLOSED,  /* no section was left for it */
};

struct lane {
    enum lane_phase phase;
    bool has_collections; /* its section */
    struct backup_cursor cursor;
    struct torc_bytes records; /* what is left of the cursor's block */
    struct items *items;
};

struct lanes {
    struct lanes_pass *pass;
    uint64_t memory_bytes;
    uint32_t count, closed;
    struct lane lane[LANES_MAX];
};

static void begin_section(struct lanes *lanes, struct lane *lane)
{
    const struct backup_reader *reader = lanes->pass->reader;
    const uint32_t section = atomic_fetch_add(&lanes->pass->begun, 1);
    if (section >= reader->sections) {
        lane->phase = LANE_CLOSED;
        lanes->closed++;
        return;
    }
    backup_cursor_seek(&lane->cursor, section);
    lane->has_collections = reader->section[section].tally.collections != 0;
    lane->phase = LANE_READING;
}

/* The fullest lane never waits, so its section ends and frees its memory. */
static bool waits_for_memory(const struct lanes *lanes, const struct lane *lane)
{
    const struct lane *fullest = lanes->lane;
    uint64_t bytes = 0;
    for (const struct lane *each = lanes->lane; each < lanes->lane + lanes->count; each++) {
        bytes += items_kept_bytes(each->items);
        if (items_kept_bytes(each->items) > items_kept_bytes(fullest->items))
            fullest = each;
    }
    return lane->has_collections && bytes > lanes->memory_bytes && lane != fullest;
}

static bool read_records(struct lane *lane)
{
    if (lane->records.bytes == 0 && !backup_cursor_next(&lane->cursor, &lane->records))
        return false;
    if (lane->records.bytes == 0)
        lane->phase = LANE_ENDING;
    return items_add_some(lane->items, &lane->records, TURN_BYTES);
}

static bool take_turn(struct lanes *lanes, struct lane *lane)
{
    if (lane->phase == LANE_FREE)
        begin_section(lanes, lane);
    if (lane->phase == LANE_READING && !waits_for_memory(lanes, lane) && !read_records(lane))
        return false;
    if (lane->phase != LANE_ENDING)
        return true;
    if (!items_end_some(lane->items, TURN_COLLECTIONS))
        return false;
    if (items_kept_bytes(lane->items) == 0)
        lane->phase = LANE_FREE;
    return true;
}

/* Sections are about equally long, so the lanes of a thread finish together, round by round. With
 * 16 lanes, one of two threads would read the last 16 of 48 sections alone. With 12, both work
 * until the end. */
static uint32_t lanes_per_thread(const struct lanes_pass *pass)
{
    const uint32_t share = (pass->reader->sections + pass->threads - 1) / pass->threads;
    const uint32_t rounds = (share + LANES_MAX - 1) / LANES_MAX;
    return rounds != 0 ? (share + rounds - 1) / rounds : 0;
}

bool lanes_read(struct lanes_pass *pass, struct backup_job *job, stored_take *take, void *context)
{
    struct lanes lanes = {.pass = pass,
        .memory_bytes = backup_memory_bytes(job) / pass->threads,
        .count = lanes_per_thread(pass)};
    TORC_ASSERT(lanes.count <= LANES_MAX);
    bool fine = true;
    for (uint32_t i = 0; fine && i < lanes.count; i++) {
        lanes.lane[i].cursor = (struct backup_cursor){.reader = pass->reader, .job = job};
        lanes.lane[i].items = items_create(job, take, context);
        fine = lanes.lane[i].items != NULL;
    }
    for (uint32_t i = 0; fine && lanes.closed < lanes.count; i = (i + 1) % lanes.count)
        fine = take_turn(&lanes, &lanes.lane[i]);
    for (uint32_t i = 0; i < lanes.count; i++) {
        backup_cursor_close(&lanes.lane[i].cursor);
        items_destroy(lanes.lane[i].items);
    }
    return fine;
}
