/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Checks of requests and entries, inline in the walk over a packet's frames. The order is always:
 * lengths, so that nothing is read out of bounds; the CRC; what the fields mean.
 *
 * Internal to engine/wire.
 */
#ifndef WIRE_CHECK_H
#define WIRE_CHECK_H

#include "engine/base/assert.h"
#include "engine/base/mutant.h"
#include "engine/wire/crc.h"
#include "engine/wire/wire.h"

static inline uint32_t check_request_crc(const struct wire_request *request)
{
    return wire_crc_run(WIRE_CRC_START, (const uint8_t *)request + WIRE_REQUEST_CRC_START,
        request->length - WIRE_REQUEST_CRC_START);
}

static inline uint32_t check_entry_crc(const struct wire_entry *entry)
{
    return wire_crc_short(
        WIRE_CRC_START, (const uint8_t *)entry + WIRE_ENTRY_CRC_START, WIRE_ENTRY_CRC_BYTES);
}

static inline bool check_no_session(const struct wire_session *session)
{
    return (session->epoch | session->number) == 0;
}

/*
 * The engine's own operations: each has one shape. Those that are kept for later releases have no
 * key either; a vnode that gets one from a client answers that it does not know it.
 */
static inline bool check_engine_operation(const struct wire_request *request)
{
    if (request->length != sizeof *request || request->key_bytes != 0)
        return false;
    switch (request->operation) {
    case WIRE_OP_SESSION_OPEN: /* {life, account} */
        return request->session.number <= UINT16_MAX &&
               (request->number | request->awaited_behind) == 0;
    case WIRE_OP_NOOP:
        return check_no_session(&request->session) &&
               (request->number | request->awaited_behind) == 0;
    case WIRE_OP_TIME:
        return check_no_session(&request->session) &&
               (request->number | request->awaited_behind | request->argument) == 0;
    case WIRE_OP_CLEAR:
        return request->bucket != 0 && check_no_session(&request->session) &&
               (request->number | request->awaited_behind) == 0;
    case WIRE_OP_LIMITS:
        return wire_limits_are_sane(request->argument) && check_no_session(&request->session) &&
               (request->number | request->awaited_behind) == 0;
    case WIRE_OP_SESSION_CLOSE:
        return request->session.number != 0 && request->argument == 0 &&
               (request->number | request->awaited_behind) == 0;
    default:
        return request->operation != 0;
    }
}

/*
 * A service's operation, of which only the frame is known here: key, value, session. Of a key
 * longer than the request the value's length wraps around, and is too large.
 */
static inline bool check_service_operation(const struct wire_request *request, uint32_t value_bytes)
{
    if (request->key_bytes == 0 || request->key_bytes > TORC_KEY_BYTES_MAX ||
        value_bytes > TORC_VALUE_BYTES_MAX)
        return false;
    if (WIRE_OP_IS_READ(request->operation))
        return wire_is_no_session(&request->session);
    return request->awaited_behind < request->number;
}

/* The engine's own, and those with an expiry. Flags that no release knows a vnode refuses. */
static inline bool check_unusual(const struct wire_request *request)
{
    return request->operation < WIRE_OP_PUT
               ? check_engine_operation(request)
               : check_service_operation(request, wire_request_value_bytes(request));
}

/* Inlined with check_entry in the frames that carry most requests: a call costs a fifth of it. */
static inline __attribute__((always_inline)) enum wire_drop check_request(
    const struct wire_request *request, size_t bytes)
{
    if (bytes < sizeof *request || bytes > WIRE_REQUEST_BYTES_MAX || request->length != bytes)
        return WIRE_DROP_bad_request;
    if (TORC_UNLIKELY(check_request_crc(request) != request->crc && !MUTANT(entry_crc_unchecked)))
        return WIRE_DROP_bad_request_crc;
    if (TORC_UNLIKELY(!wire_request_is_usual(request)))
        return check_unusual(request) ? WIRE_TAKEN : WIRE_DROP_bad_request;
    return check_service_operation(request, wire_usual_value_bytes(request))
               ? WIRE_TAKEN
               : WIRE_DROP_bad_request;
}

/* Are the flags of an entry's write some that this release knows? */
static inline bool check_write_flags(const struct wire_request *request)
{
    if ((request->flags & WIRE_RESTORES) == 0)
        return request->flags <= (WIRE_EXPIRES | WIRE_KEEPS_EXPIRY);
    return wire_restores_soundly(request);
}

/* The same of an entry: its request was checked. A member that took one with something that is kept
 * for a later release would ignore it. */
static inline enum wire_drop check_unusual_entry(const struct wire_entry *entry)
{
    const struct wire_request *request = &entry->request;
    const uint8_t operation = request->operation;
    const bool is_engines =
        operation <= WIRE_OP_TIME || operation == WIRE_OP_LIMITS || operation == WIRE_OP_CLEAR;
    const bool is_known = operation == WIRE_OP_CLEAR
                              ? request->flags == 0
                              : operation >= WIRE_OP_PUT && check_write_flags(request);
    if ((operation < WIRE_OP_PUT && !is_engines) || entry->flags != 0 ||
        (!wire_request_is_plain(request) && !is_known))
        return WIRE_DROP_bad_flags;
    const bool has_place = request->key_bytes != 0 || (entry->hash | entry->position) == 0;
    return has_place ? WIRE_TAKEN : WIRE_DROP_bad_request;
}

static inline __attribute__((always_inline)) enum wire_drop check_entry(
    const struct wire_entry *entry, size_t bytes)
{
    if (bytes < sizeof *entry || bytes > WIRE_ENTRY_BYTES_MAX || wire_entry_bytes(entry) != bytes)
        return WIRE_DROP_bad_request;
    if (TORC_UNLIKELY(check_entry_crc(entry) != entry->crc && !MUTANT(entry_crc_unchecked)))
        return WIRE_DROP_bad_entry_crc;
    enum wire_drop drop = check_request(&entry->request, entry->request.length);
    if (TORC_LIKELY(drop == WIRE_TAKEN) && TORC_UNLIKELY(!wire_request_is_usual(&entry->request)))
        drop = check_unusual_entry(entry);
    if (TORC_UNLIKELY(drop != WIRE_TAKEN))
        return drop;
    if (TORC_UNLIKELY((entry->kind | entry->flags << 8) != WIRE_ENTRY_REQUEST))
        return entry->flags != 0 ? WIRE_DROP_bad_flags : WIRE_DROP_bad_request;
    if (WIRE_OP_IS_READ(entry->request.operation) || entry->sequence >> 48 != 0)
        return WIRE_DROP_bad_request;
    return WIRE_TAKEN;
}

#endif
