/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What the two files of frozen scans share. frozen_scan.c finds the snapshot of a request and reads
 * it, and frozen_trains.c sends many pieces for one request.
 */
#ifndef STORE_FROZEN_SCAN_H
#define STORE_FROZEN_SCAN_H

#include "engine/replication/vnode_internal.h"
#include "engine/store/store.h"

/* Several reads of the service, joined into one answer. The caller sets the first four fields, and
 * the others to 0. */
struct joined_reads {
    struct torc_scan_frozen question; /* `from` moves on with each read */
    uint8_t *out;
    uint32_t capacity;
    uint32_t reads_max;

    uint32_t bytes; /* that were written to `out` */
    uint64_t cost_ns;
    bool has_ended; /* the snapshot has nothing more */
};

/* Reads with the request's bucket and prefix until `out` is nearly full, the snapshot ends, or
 * `reads_max` is reached. Returns the status of the last read. */
uint16_t frozen_scan_read(const struct vnode_set *set, const struct vnode_frozen *frozen,
    const struct wire_request *request, struct joined_reads *reads);

/* Answers with the status of a read that has failed. Ends the snapshot, unless the request may
 * merely be late. */
void frozen_scan_refuse(struct vnode_set *set, struct vnode_frozen *frozen,
    const struct vnode_caller *caller, uint16_t status);

/* Answers a request whose key is a struct wire_scan_ask. True if its first piece was sent. */
bool frozen_trains_answer(struct vnode_set *set, struct vnode_frozen *frozen,
    const struct vnode_caller *caller, const struct wire_request *request, uint64_t life);

#endif
