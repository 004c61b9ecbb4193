/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A snapshot as a sequence of pieces: the same for a joiner and for the disk. Its parts are the
 * epoch history, the sessions, the vnode's own record, and the service's state. A part and a cursor
 * name each piece, and each piece names the next one.
 */
#include <string.h>

#include "engine/base/assert.h"
#include "engine/replication/machine.h"
#include "engine/replication/memory/memory.h"
#include "engine/replication/vnode_internal.h"

int vnode_piece_read(
    struct vnode_set *set, const struct vnode_frozen *frozen, struct vnode_piece *piece)
{
    int result = 0;

    if (piece->part == WIRE_SNAPSHOT_HISTORY) {
        piece->read.bytes = frozen->history.count * (uint32_t)sizeof(struct wire_epoch_start);
        piece->read.ended = true;
        memcpy(piece->out, frozen->history.start, piece->read.bytes);
    } else if (piece->part == WIRE_SNAPSHOT_SESSIONS) {
        result = session_frozen_read(set->sessions, frozen->vnode, &piece->cursor, piece->out,
            piece->capacity, &piece->read);
    } else if (piece->part == WIRE_SNAPSHOT_VNODE) {
        const uint64_t ahead = frozen->ahead | (uint64_t)frozen->recoveries
                                                   << WIRE_RECORD_RAISE_SHIFT;
        const struct wire_vnode_record record = {
            .time = frozen->time_ms | (uint64_t)frozen->revision << WIRE_RECORD_RAISE_SHIFT,
            .limits = frozen->limits,
            .ahead = ahead,
            .raised = frozen->raised};

        piece->read.bytes = (uint32_t)sizeof record;
        piece->read.ended = true;
        memcpy(piece->out, &record, sizeof record);
        if (!wire_time_base_is_zero(&frozen->time_base)) {
            piece->read.bytes += (uint32_t)sizeof frozen->time_base;
            TORC_ASSERT(piece->read.bytes <= piece->capacity);
            memcpy(piece->out + sizeof record, &frozen->time_base, sizeof frozen->time_base);
        }
    } else {
        result = set->service->ops->frozen_read(
            set->service, frozen->vnode, &piece->cursor, piece->out, piece->capacity, &piece->read);
    }
    piece->next_part = piece->part;
    if (piece->read.ended) {
        piece->next_part = wire_snapshot_next(piece->part);
        piece->read.next = (struct torc_cursor){{0}};
    }
    return result;
}

void vnode_piece_passed(struct vnode_set *set, const struct vnode_frozen *frozen, uint16_t part,
    const struct torc_cursor *cursor)
{
    if (part == WIRE_SNAPSHOT_SESSIONS)
        (void)session_frozen_done(set->sessions, frozen->vnode, cursor);
    else if (part == WIRE_SNAPSHOT_SERVICE)
        (void)set->service->ops->frozen_done(set->service, frozen->vnode, cursor);
}

int vnode_piece_restore(struct vnode_set *set, uint32_t vnode, uint64_t number, uint16_t part,
    bool ends, const void *records, uint32_t bytes, struct epoch_history *history)
{
    const struct torc_service_ops *ops = set->service->ops;
    struct wire_vnode_record record;
    struct wire_time_base base = {0};
    int result;

    switch (part) {
    case WIRE_SNAPSHOT_HISTORY:
        return history_take(history, records, bytes / sizeof *history->start, number)
                   ? 0
                   : -TORC_EINVAL;
    case WIRE_SNAPSHOT_SESSIONS:
        result = session_restore(set->sessions, vnode, records, bytes);
        return result == 0 && ends ? session_restore_end(set->sessions, vnode) : result;
    case WIRE_SNAPSHOT_VNODE:
        if (bytes != sizeof record && bytes != sizeof record + sizeof base)
            return -TORC_EINVAL;
        memcpy(&record, records, sizeof record);
        memcpy(&base, (const uint8_t *)records + sizeof record, bytes - sizeof record);
        if ((record.time > WIRE_TIME_MAX && !set->traits.has_revisions) ||
            !vnode_clock_restore(set, vnode, &base) ||
            (record.limits != 0 && !wire_limits_are_sane(record.limits)) ||
            !vnode_raise_taken(set, vnode, number, &record))
            return -TORC_EINVAL;
        set->chains.chain[vnode].time_ms = record.time & WIRE_TIME_MAX;
        set->revision[vnode] = (uint16_t)(record.time >> WIRE_RECORD_RAISE_SHIFT);
        vnode_limits_set(set, vnode, record.limits);
        return 0;
    case WIRE_SNAPSHOT_SERVICE:
        number = vnode_service_number(set, vnode, number);
        set->vnode[vnode].is_copy = true;
        machine_notify(set, vnode, MACHINE_REPLACED, number);
        ledger_bound_restore(set, vnode);
        result = ops->restore(set->service, vnode, number, records, bytes);
        ledger_count(set, vnode);
        return result == 0 && ends ? ops->restore_end(set->service, vnode) : result;
    default:
        return -TORC_EINVAL;
    }
}
