/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Marks: the history of a vnode's entries as a few (chain epoch, first number): entries from
 * `first` on, up to the next mark's, were created in `epoch`. Kept also of entries that the log
 * does not hold any more, since (epoch, number) names an entry for ever: two members have the same
 * entry under a number if both know its epoch and it is the same (rules 1 and 7). Bounded: of the
 * oldest entries nothing is known.
 */
#ifndef REPLICATION_EPOCH_HISTORY_H
#define REPLICATION_EPOCH_HISTORY_H

#include <stdbool.h>

#include "engine/wire/messages.h"

struct epoch_history {
    uint32_t count;
    uint32_t reserved;
    struct wire_epoch_start mark[WIRE_HISTORY_MAX];
};

/* Entries from `first` on are of `epoch`, which is newer than all before. */
void history_note(struct epoch_history *marks, uint64_t epoch, uint64_t first);

/* Forgets what is said of entries after `last`. */
void history_cut(struct epoch_history *marks, uint64_t last);

/* The epoch of the entry of that number, if there is one; 0: not known. */
uint64_t history_epoch(const struct epoch_history *marks, uint64_t number);

/* Of the newest mark; 0: there is none. */
static inline uint64_t history_newest(const struct epoch_history *marks)
{
    return marks->count > 0 ? marks->mark[marks->count - 1].epoch : 0;
}

/*
 * The longest common prefix of two logs: `from` is a number up to which they are known to be the
 * same, `to` the end of the shorter one.
 */
uint64_t history_common(
    const struct epoch_history *one, const struct epoch_history *other, uint64_t from, uint64_t to);

/* Marks as they come from another node, checked: both numbers grow, none is 0 or beyond `last`. */
bool history_take(struct epoch_history *marks, const struct wire_epoch_start *mark, uint32_t count,
    uint64_t last);

#endif
