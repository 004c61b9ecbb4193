/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What the common path of applying (apply.c) shares with that of any entry (apply_alone.c).
 */
#ifndef REPLICATION_APPLY_H
#define REPLICATION_APPLY_H

#include "engine/replication/tail.h"

/* Completes the command of a request with WIRE_EXPIRES. Call it after vnode_command_time. */
static inline void vnode_command_expiry(
    const struct wire_request *request, struct torc_command *command)
{
    command->key += WIRE_EXPIRY_BYTES;
    command->value += WIRE_EXPIRY_BYTES;
    command->value_bytes -= WIRE_EXPIRY_BYTES;
    command->expiry_ms = wire_request_expiry(request, command->time_ms, command->day_ahead_ms);
}

/* Call it for each such command that is executed. */
static inline void vnode_command_due(
    struct vnode_set *set, uint32_t vnode, const struct torc_command *command)
{
    vnode_due_at(set, vnode_cluster_time(set, vnode, command->expiry_ms));
}

/* Until the client repeats a deferred write. A large one passes the whole chain each time. */
static inline uint32_t vnode_deferred_us(const struct wire_request *request)
{
    return 5000 + request->length / 32;
}

#endif
