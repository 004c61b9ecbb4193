/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Expiry, as the store's other files use it. expiry.c explains how it works. All times are cluster
 * times (replication/vnode_time.h), except those in a command.
 */
#ifndef STORE_EXPIRY_H
#define STORE_EXPIRY_H

#include "engine/replication/vnode_internal.h"
#include "engine/store/store.h"

/* A key may be shown for this long after its expiry, while the entry that ends it is under way. */
#define EXPIRY_GRACE_MS 100u

/* A key that expires by this time is overdue: it may not be shown any more. */
static inline uint64_t expiry_overdue_ms(const struct vnode_set *set)
{
    const uint64_t latest_ms = set->clock.latest_ms;
    return latest_ms > EXPIRY_GRACE_MS ? latest_ms - EXPIRY_GRACE_MS : 0;
}

/* True if a key of this worker should have expired, and may not have. */
static inline bool expiry_any_is_overdue(const struct vnode_set *set)
{
    return set->machine->first_due_ms <= expiry_overdue_ms(set);
}

/* Notes that a key may expire at this time. With 0, all vnodes are looked at. */
static inline void expiry_note(struct vnode_set *set, uint64_t expiry_ms)
{
    struct machine *machine = set->machine;
    if (expiry_ms < machine->due_ms)
        machine->due_ms = expiry_ms;
    if (expiry_ms < machine->first_due_ms)
        machine->first_due_ms = expiry_ms;
    set->machine_checks_all = !set->clock.is_sure; /* see expiry_refusal */
}

/* Completes the command of a request with WIRE_EXPIRES. Call it after vnode_command_time. */
static inline void expiry_into_command(
    const struct wire_request *request, struct torc_command *command)
{
    command->key += WIRE_EXPIRY_BYTES;
    command->value += WIRE_EXPIRY_BYTES;
    command->value_bytes -= WIRE_EXPIRY_BYTES;
    command->expiry_ms = wire_request_expiry(request, command->time_ms, command->day_ahead_ms);
}

/* Call it for each such command that is executed. */
static inline void expiry_note_command(
    struct vnode_set *set, uint32_t vnode, const struct torc_command *command)
{
    expiry_note(set, vnode_cluster_time(set, vnode, command->expiry_ms));
}

/* Appends the TIME and CLOCK entries that are due. Lowers *wake_ns to the next expiry. */
void expiry_look(struct vnode_set *set, uint64_t *wake_ns);
/* At a head: appends a TIME entry if keys or garbage are due; if they are many, in its turn. */
void expiry_free(struct vnode_set *set, uint32_t vnode);
/* Applies a TIME entry. */
void expiry_apply(struct vnode_set *set, uint32_t vnode, const struct wire_entry *entry);

/* Returns the status that refuses a new write for lack of the right time, or OK. */
uint16_t expiry_refusal(
    const struct vnode_set *set, uint32_t vnode, const struct wire_request *request);
/* True if the key of a read expires by the time of the last entry that is not applied yet. */
bool expiry_matters(
    const struct vnode_set *set, uint32_t vnode, const struct wire_request *request);
/* The same by any cluster time; and whether a scan would still show a key that expires by then. */
bool expiry_changes_read(const struct vnode_set *set, uint32_t vnode,
    const struct wire_request *request, uint64_t then_ms);
bool expiry_changes_scan(const struct vnode_set *set, uint32_t vnode, uint64_t then_ms);
/* For a read while a key of the worker is overdue. *time_ms is the time as of which it would be
 * answered, and may be raised. False: the read must wait. `level` is that of its frame. */
bool expiry_late_read_time(const struct vnode_set *set, uint32_t vnode,
    const struct wire_request *request, uint8_t level, uint64_t *time_ms);

#endif
