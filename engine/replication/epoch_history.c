/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/replication/epoch_history.h"

#include <string.h>

#include "engine/base/assert.h"

void history_note(struct epoch_history *history, uint64_t epoch, uint64_t first)
{
    TORC_ASSERT(epoch > history_newest(history));
    if (history->count == WIRE_HISTORY_MAX) {
        memmove(
            history->start, history->start + 1, sizeof *history->start * (WIRE_HISTORY_MAX - 1));
        history->count--;
    }
    history->start[history->count++] = (struct wire_epoch_start){.epoch = epoch, .first = first};
}

void history_cut(struct epoch_history *history, uint64_t last)
{
    while (history->count > 0 && history->start[history->count - 1].first > last)
        history->count--;
}

/* Returns the index of the epoch that has the number; `count`: none has. */
static uint32_t history_find(const struct epoch_history *history, uint64_t number)
{
    for (uint32_t i = history->count; i-- > 0;)
        if (history->start[i].first <= number)
            return i;
    return history->count;
}

uint64_t history_epoch(const struct epoch_history *history, uint64_t number)
{
    uint32_t at = history_find(history, number);
    return at < history->count ? history->start[at].epoch : 0;
}

/* Returns the last number of the epoch that has `number`. */
static uint64_t history_end(const struct epoch_history *history, uint64_t number)
{
    uint32_t at = history_find(history, number);
    return at + 1 < history->count ? history->start[at + 1].first - 1 : UINT64_MAX;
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

bool history_take(struct epoch_history *history, const struct wire_epoch_start *start,
    uint32_t count, uint64_t last)
{
    if (count > WIRE_HISTORY_MAX || !wire_history_is_sound(start, count, last))
        return false;
    memset(history, 0, sizeof *history);
    history->count = count;
    memcpy(history->start, start, sizeof *start * count);
    return true;
}
