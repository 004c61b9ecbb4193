/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/replication/journal/disk_format1.h"

#include <string.h>

#include "engine/replication/vnode_internal.h"

/* The key-value store has no such operation, and never will. */
#define FORMER_NO_OPERATION 127u
#define FORMER_CRC_BYTES                                                                           \
    (sizeof(struct journal_former) - sizeof(struct wire_request) + 8u - WIRE_ENTRY_CRC_START)

/* Clears fields that the former release ignored, and that this one would execute or refuse. */
static void former_request_mend(struct wire_request *request)
{
    switch (request->operation) {
    case WIRE_OP_SESSION_CLOSE:
        request->number = request->awaited_behind = 0;
        request->argument = 0;
        break;
    case WIRE_OP_PUT:
    case WIRE_OP_DELETE:
        request->argument = 0;
        break;
    default:
        if (request->operation > WIRE_OP_CAS && !WIRE_OP_IS_READ(request->operation))
            request->operation = FORMER_NO_OPERATION;
    }
    wire_request_sign(request);
}

const struct wire_entry *former_entry_read(
    struct vnode_set *set, const struct journal_former *former, uint32_t *bytes)
{
    const uint32_t head = (uint32_t)(sizeof *former - sizeof former->request);
    const uint32_t length = *bytes - head;
    struct wire_entry *entry = (struct wire_entry *)set->requests.assembly[0].bytes;
    if (former->flags != 0 || length > WIRE_REQUEST_BYTES_MAX || length != former->request.length ||
        wire_crc(WIRE_CRC_START, (const uint8_t *)former + WIRE_ENTRY_CRC_START,
            FORMER_CRC_BYTES) != former->crc ||
        wire_crc(WIRE_CRC_START, (const uint8_t *)&former->request + WIRE_REQUEST_CRC_START,
            length - WIRE_REQUEST_CRC_START) != former->request.crc ||
        !wire_request_is_plain(&former->request))
        return NULL;
    *entry = (struct wire_entry){.kind = WIRE_ENTRY_REQUEST,
        .client_port = former->client_port,
        .class = former->class,
        .partition = former->partition,
        .client_ip = former->client_ip,
        .epoch = former->epoch,
        .sequence = former->sequence};
    memcpy(&entry->request, &former->request, length);
    former_request_mend(&entry->request);
    if (wire_request_check(&entry->request, length) != WIRE_TAKEN)
        return NULL;
    if (entry->request.key_bytes != 0) {
        entry->hash = vnode_hash(&entry->request);
        const struct ring_hash hash = ring_hash_known((enum torc_hash)set->hash, entry->hash,
            wire_request_key(&entry->request), entry->request.key_bytes);
        entry->position = ring_position(set->partitions, ring_hash_top(&hash), former->partition);
    }
    wire_entry_sign(entry);
    *bytes = wire_entry_bytes(entry);
    return entry;
}

int former_piece_restore(struct vnode_set *set, uint32_t vnode, uint64_t number,
    const struct journal_piece *piece, uint32_t bytes, struct epoch_history *history)
{
    const struct torc_service_ops *ops = set->service->ops;
    const void *records = piece + 1;
    int result;
    switch (piece->part) {
    case WIRE_SNAPSHOT_SESSIONS:
        result = session_restore_former(set->sessions, vnode, records, bytes);
        return result == 0 && piece->ends != 0 ? session_restore_end(set->sessions, vnode) : result;
    case WIRE_SNAPSHOT_FORMER:
        result = (ops->restore_former != NULL ? ops->restore_former : ops->restore)(
            set->service, vnode, number, records, bytes);
        return result == 0 && piece->ends != 0 ? ops->restore_end(set->service, vnode) : result;
    default:
        return vnode_piece_restore(
            set, vnode, number, piece->part, piece->ends != 0, records, bytes, history);
    }
}
