/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/store/tx/answers.h"

#include <string.h>

#include "engine/base/assert.h"

#define UNIT         sizeof(struct answer) /* so no head wraps around */
#define SLOT_BYTES   256u                  /* of the buffer, for each slot of the index */
#define CAPACITY_MAX (UINT64_C(1) << 31)

static uint64_t room_for(uint64_t bytes)
{
    return UNIT + (bytes + UNIT - 1) / UNIT * UNIT;
}

void answers_create(struct answers *answers, struct arena *arena, uint64_t bytes, uint32_t longest)
{
    bytes = bytes < CAPACITY_MAX ? bytes : CAPACITY_MAX;
    answers->capacity = room_for(bytes > longest ? bytes : longest);
    answers->oldest = answers->next = UNIT; /* a slot with 0 is empty */
    answers->slots = answers->capacity / SLOT_BYTES;
    answers->memory = arena_take_for(arena, answers->capacity, ARENA_FOR_OCCASIONS);
    answers->index = arena_take_for(arena, sizeof(uint64_t) * answers->slots, ARENA_FOR_OCCASIONS);
}

static struct answer *answer_at(const struct answers *answers, uint64_t position)
{
    return (struct answer *)(answers->memory + position % answers->capacity);
}

static uint64_t *slot_of(const struct answers *answers, struct answer_name name)
{
    const uint64_t hash =
        ((name.ticket >> 8) ^ (uint64_t)name.partition << 32) * 0x9e3779b97f4a7c15u;
    return &answers->index[(hash >> 32) * answers->slots >> 32];
}

/* Returns where a byte of the results is in the buffer. */
static uint64_t place_of(
    const struct answers *answers, const struct answer *answer, uint32_t offset)
{
    const uint64_t place = (uint64_t)((const uint8_t *)(answer + 1) - answers->memory) + offset;
    return place < answers->capacity ? place : place - answers->capacity;
}

static uint64_t before_end(const struct answers *answers, uint64_t place, uint64_t bytes)
{
    return answers->capacity - place < bytes ? answers->capacity - place : bytes;
}

/* Covers unused room with a record that the index does not have. */
static void pad(struct answers *answers, uint64_t position, uint64_t room)
{
    if (room != 0)
        *answer_at(answers, position) = (struct answer){.bytes = (uint32_t)(room - UNIT)};
}

/* Makes the record at `next` the newest one. */
static void append(struct answers *answers, struct answer *answer)
{
    uint64_t *slot = slot_of(answers, answer->name);
    TORC_ASSERT(answer == answer_at(answers, answers->next));
    answer->before = *slot >= answers->oldest ? (uint32_t)(answers->next - *slot) : 0;
    *slot = answers->next;
    answers->next += room_for(answer->bytes);
}

/* Results that are still needed stay in their place, and get its position in the next lap. So a
 * slow client holds up nobody while there is other room. */
struct answer *answers_reserve(
    struct answers *answers, struct answer_name name, uint32_t bytes, uint64_t now_ns)
{
    const uint64_t room = room_for(bytes), lap_end = answers->next;
    TORC_ASSERT(bytes != 0 && room <= answers->capacity);
    while (answers->next + room - answers->oldest > answers->capacity) {
        struct answer *oldest = answer_at(answers, answers->oldest);
        const uint64_t next_lap = answers->oldest + answers->capacity;
        const bool is_needed = oldest->needed_ns > now_ns;
        if (is_needed && answers->oldest >= lap_end)
            return NULL;
        answers->oldest += room_for(oldest->bytes);
        if (is_needed) {
            pad(answers, answers->next, next_lap - answers->next);
            answers->next = next_lap;
            append(answers, oldest);
        }
    }
    struct answer *answer = answer_at(answers, answers->next);
    *answer = (struct answer){.name = name, .bytes = bytes};
    answer->name.is_unfilled = true;
    append(answers, answer);
    return answer;
}

uint64_t answers_first_expiry(const struct answers *answers, uint32_t partition, uint64_t now_ns)
{
    uint64_t first_ns = UINT64_MAX;
    for (uint64_t at = answers->oldest; at < answers->next;) {
        const struct answer *answer = answer_at(answers, at);
        if (answer->needed_ns > now_ns && !answer->name.is_unfilled &&
            answer->name.partition == partition && answer->needed_ns < first_ns)
            first_ns = answer->needed_ns;
        at += room_for(answer->bytes);
    }
    return first_ns;
}

void answers_fill(struct answers *answers, struct answer *answer, struct torc_bytes results)
{
    TORC_ASSERT(answer->name.is_unfilled && results.bytes <= answer->bytes);
    const uint64_t place = place_of(answers, answer, 0), room = room_for(results.bytes);
    const uint64_t first = before_end(answers, place, results.bytes);
    memcpy(answers->memory + place, results.data, first);
    memcpy(answers->memory, (const uint8_t *)results.data + first, results.bytes - first);
    pad(answers, place + room - UNIT, room_for(answer->bytes) - room);
    answer->bytes = (uint32_t)results.bytes;
    answer->name.is_unfilled = false;
}

struct answer *answers_keep(
    struct answers *answers, struct answer_name name, struct torc_bytes results, uint64_t now_ns)
{
    struct answer *answer = answers_reserve(answers, name, (uint32_t)results.bytes, now_ns);
    if (answer != NULL)
        answers_fill(answers, answer, results);
    return answer;
}

struct answer *answers_find(const struct answers *answers, struct answer_name name)
{
    uint64_t position = *slot_of(answers, name);
    while (position >= answers->oldest) {
        struct answer *answer = answer_at(answers, position);
        if (answer->name.ticket == name.ticket && answer->name.partition == name.partition &&
            answer->name.is_unfilled == name.is_unfilled && answer->name.account == name.account)
            return answer;
        position = answer->before != 0 ? position - answer->before : 0;
    }
    return NULL;
}

void answers_copy(const struct answers *answers, const struct answer *answer, uint32_t offset,
    uint32_t bytes, uint8_t *out)
{
    TORC_ASSERT((uint64_t)offset + bytes <= answer->bytes);
    const uint64_t place = place_of(answers, answer, offset);
    const uint64_t first = before_end(answers, place, bytes);
    memcpy(out, answers->memory + place, first);
    memcpy(out + first, answers->memory, bytes - first);
}
