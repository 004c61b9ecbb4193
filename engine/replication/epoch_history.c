/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/replication/epoch_history.h"

#include <string.h>

#include "engine/base/assert.h"

void history_note(struct epoch_history *marks, uint64_t epoch, uint64_t first)
{
    TORC_ASSERT(epoch > history_newest(marks));
    if (marks->count == WIRE_HISTORY_MAX) {
        memmove(marks->mark, marks->mark + 1, sizeof *marks->mark * (WIRE_HISTORY_MAX - 1));
        marks->count--;
    }
    marks->mark[marks->count++] = (struct wire_epoch_start){.epoch = epoch, .first = first};
}

void history_cut(struct epoch_history *marks, uint64_t last)
{
    while (marks->count > 0 && marks->mark[marks->count - 1].first > last)
        marks->count--;
}

/* Returns the index of the epoch that has the number; `count`: none has. */
static uint32_t history_find(const struct epoch_history *marks, uint64_t number)
{
    for (uint32_t i = marks->count; i-- > 0;)
        if (marks->mark[i].first <= number)
            return i;
    return marks->count;
}

uint64_t history_epoch(const struct epoch_history *marks, uint64_t number)
{
    uint32_t at = history_find(marks, number);
    return at < marks->count ? marks->mark[at].epoch : 0;
}

/* Returns the last number of the epoch that has `number`. */
static uint64_t history_end(const struct epoch_history *marks, uint64_t number)
{
    uint32_t at = history_find(marks, number);
    return at + 1 < marks->count ? marks->mark[at + 1].first - 1 : UINT64_MAX;
}

uint64_t history_common(
    const struct epoch_history *one, const struct epoch_history *other, uint64_t from, uint64_t to)
{
    uint64_t number = from;
    while (number < to) {
        uint64_t epoch = history_epoch(one, number + 1);
        if (epoch == 0 || epoch != history_epoch(other, number + 1))
            return number;
        uint64_t end = history_end(one, number + 1);
        uint64_t end_other = history_end(other, number + 1);
        end = end < end_other ? end : end_other;
        number = end < to ? end : to;
    }
    return number;
}

bool history_take(
    struct epoch_history *marks, const struct wire_epoch_start *mark, uint32_t count, uint64_t last)
{
    if (count > WIRE_HISTORY_MAX || !wire_history_is_sound(mark, count, last))
        return false;
    memset(marks, 0, sizeof *marks);
    marks->count = count;
    memcpy(marks->mark, mark, sizeof *mark * count);
    return true;
}
