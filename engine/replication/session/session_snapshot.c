/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Frozen snapshots of a vnode's sessions. A session is copied before its first change after the
 * freeze; sessions are read in the order of their indices, which they keep while they are open. A
 * snapshot has the answers that clients may still await, and nothing of what only a head keeps.
 */
#include <string.h>

#include "engine/base/assert.h"
#include "engine/replication/session/session_record.h"

#define SESSION_READ_LOOKS 4096u /* sessions and numbers after which a read ends */

/* A position in a snapshot: the content of a struct torc_cursor. */
struct session_cursor {
    uint64_t number; /* the answer to it comes next; 0: the session itself */
    uint32_t index;
    uint32_t reserved;
};
static_assert(sizeof(struct session_cursor) == sizeof(struct torc_cursor), "mark");

void session_take_snapshots(struct session_table *table, struct arena *arena, uint32_t vnodes)
{
    table->moving = ARENA_ARRAY(arena, struct session_moving, vnodes);
    for (uint32_t i = 0; i < SESSION_FROZEN_MAX; i++)
        table->frozen[i] = (struct session_frozen){
            .is_kept = ARENA_ARRAY(arena, uint8_t, table->sessions),
            .kept = ARENA_ARRAY(arena, struct session_kept, table->sessions),
            .answer = ARENA_ARRAY(arena, struct session_slot, table->stride),
        };
}

/* ---- keeping ---- */

static struct session_frozen *session_frozen_of(struct session_table *table, uint32_t vnode)
{
    for (uint32_t i = 0; i < SESSION_FROZEN_MAX; i++)
        if (table->frozen[i].used && table->frozen[i].vnode == vnode)
            return &table->frozen[i];
    return NULL;
}

struct session_kept session_live(const struct session_table *table, uint32_t vnode, uint32_t index)
{
    const struct session *session = session_at(table, vnode, index);
    if (session == NULL)
        return (struct session_kept){0};
    return (struct session_kept){.epoch = session->epoch,
        .number = session->number,
        .applied = session->applied,
        .answer = session->answer,
        .life = session->life,
        .nonce = session_cold(table, vnode, index)->nonce,
        .slots = &table->answer[session->first],
        .mask = session->mask};
}

void session_keep_index(struct session_table *table, uint32_t vnode, uint32_t index)
{
    struct session_frozen *frozen = session_frozen_of(table, vnode);
    if (frozen == NULL || index < frozen->done || index >= frozen->end || frozen->is_kept[index])
        return;
    const struct session_kept live = session_live(table, vnode, index);
    const uint64_t lowest = session_span_lowest(live.applied);
    const uint64_t highest = session_span_highest(live.applied);
    struct session_slot *copy = &frozen->answer[frozen->answers];
    struct session_kept *kept = &frozen->kept[index];
    frozen->is_kept[index] = 1;
    *kept = live;
    if (live.number == 0)
        return;
    /* No more sessions needed a window at the freeze than there are windows. */
    kept->mask = lowest != highest ? live.mask : 0;
    kept->slots = copy;
    frozen->answers += kept->mask + 1;
    TORC_ASSERT(frozen->answers <= table->stride);
    for (uint64_t number = lowest; number <= highest; number++)
        copy[number & kept->mask] = live.slots[number & live.mask];
}

__attribute__((noinline)) void session_keep(
    struct session_table *table, uint32_t vnode, const struct session *session)
{
    if (session_frozen_of(table, vnode) != NULL)
        session_keep_index(table, vnode, session_index(table, session));
}

/* ---- freeze and thaw ---- */

int session_freeze(struct session_table *table, uint32_t vnode)
{
    uint32_t number = 0;
    if (session_frozen_of(table, vnode) != NULL)
        return -TORC_EINUSE;
    while (number < SESSION_FROZEN_MAX && table->frozen[number].used)
        number++;
    if (number == SESSION_FROZEN_MAX)
        return -TORC_EAGAIN;
    struct session_frozen *frozen = &table->frozen[number];
    frozen->used = true;
    frozen->vnode = vnode;
    frozen->done = frozen->answers = 0;
    frozen->end = table->vnodes[vnode].made;
    memset(frozen->is_kept, 0, frozen->end);
    table->frozen_now++;
    return 0;
}

void session_thaw(struct session_table *table, uint32_t vnode)
{
    struct session_frozen *frozen = session_frozen_of(table, vnode);
    if (frozen == NULL)
        return;
    frozen->used = false;
    table->frozen_now--;
}

int session_frozen_done(
    struct session_table *table, uint32_t vnode, const struct torc_cursor *before)
{
    struct session_frozen *frozen = session_frozen_of(table, vnode);
    struct session_cursor cursor;
    memcpy(&cursor, before, sizeof cursor);
    if (frozen == NULL || cursor.index > frozen->end)
        return -TORC_EINVAL;
    if (cursor.index > frozen->done)
        frozen->done = cursor.index;
    return 0;
}

/* ---- reading ---- */

struct session_reader {
    const struct session_table *table;
    const struct session_frozen *frozen;
    struct session_cursor cursor; /* what comes next */
    uint8_t *out;
    uint32_t free_bytes;
    uint32_t looks;
};

/* Returns an answer as a record has it; 0: there is none. */
static uint64_t session_answer_travelling(const struct session_slot *slot)
{
    if (slot->answer == 0)
        return 0;
    const uint64_t word = slot->answer - (UINT64_C(1) << SESSION_STATUS);
    return word == 0 ? (uint64_t)SESSION_ANSWER_OK_0 << SESSION_STATUS : word;
}

/* Counts the answers for which there is room behind the record, and how many have a result. */
static void session_count_answers(struct session_reader *reader, uint64_t from,
    const struct session_kept *session, struct session_record *record)
{
    const uint64_t highest = session_span_highest(session->applied);
    for (uint64_t number = from; number <= highest && number != 0; number++) {
        const struct session_slot slot = session_kept_answer(session, number);
        const uint32_t results = (slot.answer & SESSION_HAS_RESULT) != 0;
        const uint32_t bytes = (1 + results) * (uint32_t)sizeof(uint64_t);
        reader->looks++;
        if (reader->free_bytes < bytes) {
            record->more = 1;
            reader->cursor.number = number;
            return;
        }
        reader->free_bytes -= bytes;
        record->answers++;
        record->results = (uint16_t)(record->results + results);
    }
}

/* Writes these answers, then their results. */
static void session_read_answers(struct session_reader *reader, uint64_t from,
    const struct session_kept *session, const struct session_record *record)
{
    uint8_t *result = reader->out + record->answers * sizeof(uint64_t);
    for (uint64_t number = from; number < from + record->answers; number++) {
        const struct session_slot slot = session_kept_answer(session, number);
        const uint64_t word = session_answer_travelling(&slot);
        memcpy(reader->out, &word, sizeof word);
        reader->out += sizeof word;
        if ((slot.answer & SESSION_HAS_RESULT) == 0)
            continue;
        memcpy(result, &slot.result, sizeof slot.result);
        result += sizeof slot.result;
    }
    reader->out = result;
}

/*
 * Writes a record of a session, with the answers from a number on. 1: to its end; 0: there was no
 * more room, and the mark says where it goes on.
 */
static int session_read_record(
    struct session_reader *reader, uint64_t from, const struct session_kept *session)
{
    struct session_record record = {.epoch = session->epoch,
        .number = session->number,
        .life = session->life,
        .nonce = session->nonce,
        .applied = session->applied,
        .first = (uint16_t)(session_span_highest(session->applied) - from)};
    uint8_t *head = reader->out;
    if (reader->free_bytes < sizeof record + 2 * sizeof(uint64_t))
        return 0;
    reader->out += sizeof record;
    reader->free_bytes -= (uint32_t)sizeof record;
    session_count_answers(reader, from, session, &record);
    session_read_answers(reader, from, session, &record);
    memcpy(head, &record, sizeof record);
    return record.more == 0;
}

/* Continues with the session at the mark. Returns as above, or -TORC_EINVAL for a wrong mark. */
static int session_read_one(struct session_reader *reader)
{
    const struct session_table *table = reader->table;
    const struct session_frozen *frozen = reader->frozen;
    struct session_cursor *cursor = &reader->cursor;
    const struct session_kept session = frozen->is_kept[cursor->index]
                                            ? frozen->kept[cursor->index]
                                            : session_live(table, frozen->vnode, cursor->index);
    const uint64_t first = session_span_lowest(session.applied);
    if (cursor->number != 0 && (session.number == 0 || cursor->number < first ||
                                   cursor->number > session_span_highest(session.applied)))
        return -TORC_EINVAL;
    reader->looks++;
    if (session.number != 0) {
        uint64_t from = cursor->number == 0 ? first : cursor->number;
        if (session_read_record(reader, from, &session) == 0)
            return 0;
    }
    *cursor = (struct session_cursor){.index = cursor->index + 1};
    return 1;
}

int session_frozen_read(struct session_table *table, uint32_t vnode, const struct torc_cursor *from,
    uint8_t *out, uint32_t out_bytes, struct torc_frozen_piece *piece)
{
    const struct session_frozen *frozen = session_frozen_of(table, vnode);
    struct session_cursor cursor;
    memcpy(&cursor, from, sizeof cursor);
    if (frozen == NULL || out_bytes < TORC_FROZEN_BYTES_MIN || cursor.index > frozen->end ||
        cursor.index < frozen->done)
        return -TORC_EINVAL;
    struct session_reader reader = {
        .table = table, .frozen = frozen, .cursor = cursor, .out = out, .free_bytes = out_bytes};
    int result = 1;
    while (result == 1 && reader.cursor.index < frozen->end && reader.looks < SESSION_READ_LOOKS)
        result = session_read_one(&reader);
    if (result < 0)
        return result;
    memcpy(&piece->next, &reader.cursor, sizeof piece->next);
    piece->bytes = out_bytes - reader.free_bytes;
    piece->ended = reader.cursor.index == frozen->end;
    return 0;
}
