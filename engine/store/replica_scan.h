/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Reads the pieces of a replica scan for frozen_scan.c. engine/wire/replica_scan.h has the format.
 */
#ifndef STORE_REPLICA_SCAN_H
#define STORE_REPLICA_SCAN_H

#include "engine/store/store.h"
#include "engine/wire/replica_scan.h"

/* What is fixed when the scan begins. */
struct replica_scan {
    struct wire_replica_head head;
    uint64_t last, last_epoch; /* of its entries; without any, `last` is head.applied */
};

static inline bool replica_scan_is_asked(const struct wire_request *request)
{
    return frozen_scan_is_asked(request) && wire_request_key(request)[0] == WIRE_SCAN_REPLICA;
}

/* Returns OK if the sender may make such a request, else the status that refuses it. */
uint16_t replica_scan_refusal(
    const struct vnode_set *set, uint32_t vnode, const struct wire_request *request);

/* Call it right after the vnode was frozen. */
struct replica_scan replica_scan_begin(struct vnode_set *set, const struct vnode_frozen *frozen);

/* True if the cursor is one of the store's, so that the snapshot may free what lies before it. */
bool replica_scan_is_in_store(const struct torc_cursor *cursor);

/* Writes the piece at that cursor, as a service answers a frozen scan. */
struct torc_answer replica_scan_read(const struct vnode_set *set, const struct replica_scan *scan,
    uint32_t vnode, struct torc_cursor from, uint8_t *out, uint32_t capacity);

#endif
