/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The epoch history of a vnode's log: for each chain epoch, its first entry number. It also covers
 * entries that the log has released. (epoch, number) names an entry for ever, so two members have
 * the same entry if both know the same epoch for its number (rules 1 and 7). The history is
 * bounded: it forgets the oldest epochs.
 */
#ifndef REPLICATION_EPOCH_HISTORY_H
#define REPLICATION_EPOCH_HISTORY_H

#include <stdbool.h>

#include "engine/wire/join_messages.h"
#include "engine/wire/messages.h"

struct epoch_history {
    uint32_t count;
    uint32_t reserved;
    struct wire_epoch_start start[WIRE_HISTORY_MAX];
};

/* Entries from `first` on are of `epoch`, which is newer than all before. */
void history_note(struct epoch_history *history, uint64_t epoch, uint64_t first);

/* Forgets the epochs that begin after `last`. */
void history_cut(struct epoch_history *history, uint64_t last);

/* Returns the epoch of the entry with that number; 0: not known. */
uint64_t history_epoch(const struct epoch_history *history, uint64_t number);

/* True if the entry with that number is older than all epochs that a full history still has. */
static inline bool history_has_forgotten(const struct epoch_history *history, uint64_t number)
{
    return history->count == WIRE_HISTORY_MAX && number < history->start[0].first;
}

/* Returns the newest epoch; 0: there is none. */
static inline uint64_t history_newest(const struct epoch_history *history)
{
    return history->count > 0 ? history->start[history->count - 1].epoch : 0;
}

/* Returns the end of the longest common prefix of two logs. They are known to be equal up to
 * `from`, and the shorter one ends at `to`. */
uint64_t history_common(
    const struct epoch_history *one, const struct epoch_history *other, uint64_t from, uint64_t to);

/* Takes a history from a packet or a disk. False unless wire_history_is_sound. */
bool history_take(struct epoch_history *history, const struct wire_epoch_start *start,
    uint32_t count, uint64_t last);

#endif
