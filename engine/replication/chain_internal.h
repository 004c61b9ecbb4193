/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What the files behind chain.h share with each other. chain_appended has the moment of a commit.
 */
#ifndef REPLICATION_CHAIN_INTERNAL_H
#define REPLICATION_CHAIN_INTERNAL_H

#include "engine/replication/chain.h"
#include "engine/replication/send/packet.h"

/* The rest of chain_appended, for a chain with any bit in chain.special. */
void chain_appended_special(struct chain_set *set, uint32_t vnode);

/* Notes that the last entry begins a new epoch. */
void chain_note_epoch(struct chain_set *set, uint32_t vnode, uint64_t epoch);

/* For an entry that log_fits has refused: true if it may use the reserve of joiners, and fits. */
bool chain_reserve_accepts(struct chain_set *set, const struct chain *chain, uint32_t bytes);

/* True if an entry of so many bytes fits the log's memory and the vnode's window. */
static inline __attribute__((always_inline)) bool chain_log_accepts(
    struct chain_set *set, const struct chain *chain, uint32_t bytes)
{
    return !log_window_full(set->log, &chain->log) &&
           (TORC_LIKELY(log_fits(set->log, bytes, chain->log_steps)) ||
               chain_reserve_accepts(set, chain, bytes));
}

/* Commits the last entry, as a tail does with each one that it has (rule 4, durability memory). */
static inline void chain_commit_last(struct chain_set *set, struct chain *chain)
{
    chain->committed = chain->log.last;
    if (!chain_is_head(chain))
        chain_list(set, chain, CHAIN_UP);
}

/* Call it for each entry that was appended. Sends it on or, at the tail, commits it. */
static inline __attribute__((always_inline)) void chain_appended(
    struct chain_set *set, struct chain *chain, const struct wire_entry *entry, uint32_t bytes)
{
    if (TORC_UNLIKELY(entry->epoch != chain->last_epoch))
        chain_note_epoch(set, chain->vnode, entry->epoch);
    if (TORC_UNLIKELY(chain->special != 0)) {
        chain_appended_special(set, chain->vnode);
        return;
    }
    if (chain_is_tail(chain))
        chain_commit_last(set, chain);
    else if (TORC_UNLIKELY(!chain_send_now(set, chain, entry, bytes)))
        chain_pend(set, chain->vnode, CHAIN_DOWN);
}

/* Appends the predecessor's next entry. chain_log_accepts has just returned true. */
static inline __attribute__((always_inline)) void chain_append(
    struct chain_set *set, struct chain *chain, const struct wire_entry *entry, uint32_t bytes)
{
    TORC_ASSERT(entry->sequence == chain->log.last + 1);
    wire_copy(log_append(set->log, &chain->log, chain->vnode, bytes), entry, bytes);
    COUNT(set->counters->entries_received);
    chain_appended(set, chain, entry, bytes); /* from the packet: the new copy is slow to read */
}

/* True if the entry is of the chain's partition. */
static inline bool chain_has(const struct chain *chain, const struct wire_entry *entry)
{
    return wire_partition_word(&entry->class) == chain_partition_word(chain);
}

/* True if entries may wait for earlier ones: parked, or in fragments. */
static inline bool chain_waits(const struct chain_set *set, const struct chain *chain)
{
    return TORC_UNLIKELY((chain->parked | set->fragments.used) != 0);
}

/* out_of_order.c: keeps an entry that came early; appends what follows the log without a gap. */
enum chain_result chain_park(
    struct chain_set *set, struct chain *chain, const struct wire_entry *entry);
void chain_append_waiting(struct chain_set *set, uint32_t vnode);

/* False for a joiner that has not agreed with the tail yet on what it has, or that has a gap in the
 * entries behind its snapshot. */
static inline bool chain_takes(const struct chain_set *set, const struct chain *chain)
{
    if (TORC_LIKELY((chain->special & CHAIN_JOINER) == 0))
        return true;
    const struct chain_cold *cold = &set->cold[chain->vnode];
    return cold->agreed && (cold->whole || !cold->has_gap);
}

/* Schedules a frame in that direction. */
void chain_schedule(
    struct chain_set *set, uint32_t vnode, enum chain_direction direction, enum chain_due due);

/* At a joiner: commits the entries that it has, up to the tail's commit index. */
void chain_join_commit(struct chain_set *set, uint32_t vnode);

/* Returns the number up to which the successor is known to have all entries. */
uint64_t chain_passed(const struct chain_set *set, uint32_t vnode);

/* Returns an entry that the successor may lack. It may be a copy: see backlog_entry. */
static inline const struct wire_entry *chain_unpassed(
    const struct chain_set *set, uint32_t vnode, uint64_t number)
{
    if (TORC_LIKELY(number > log_released(set->log, vnode)))
        return log_entry(set->log, vnode, number);
    return backlog_entry(&set->backlogs, &set->cold[vnode].backlog, number);
}

/* True if entries may be sent to the successor. A joiner gets none before it can apply them. */
static inline bool chain_sends(const struct chain_set *set, uint32_t vnode)
{
    uint8_t special = set->chain[vnode].special;
    if (TORC_LIKELY((special & (CHAIN_UNSYNCED | CHAIN_JOINED)) == 0))
        return true;
    return (special & CHAIN_UNSYNCED) == 0 && set->cold[vnode].heard;
}

/* True if the frame came from the neighbour in that direction. Else counts a drop. */
static inline bool chain_from(const struct chain_set *set, const struct chain *chain, uint32_t from,
    enum chain_direction direction)
{
    if (TORC_LIKELY(chain->link[direction] == from))
        return true;
    COUNT(set->counters->drop_not_neighbour);
    return false;
}

/* Returns the number up to which this member and all before it have synced. */
uint64_t chain_durable_index(const struct chain_set *set, uint32_t vnode);

/* Returns how many of the entries up to `number` may be released. The others are not in the journal
 * yet, or are kept for a member that restarts. */
uint64_t chain_spares(const struct chain_set *set, uint32_t vnode, uint64_t number);

/* Lists the vnode for a frame that lets its successor commit: the one in chain.due, or else
 * DURABLE. Commits free log memory, so these frames go before all entries, which may wait for it.
 */
void chain_pend_urgent(struct chain_set *set, uint32_t vnode);
void chain_unpend_urgent(struct chain_set *set, uint32_t vnode);

/* Drops entries that wait to be appended. */
void chain_drop_waiting(struct chain_set *set, uint32_t vnode);

#endif
