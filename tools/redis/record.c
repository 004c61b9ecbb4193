/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/redis/record.h"

#include <stdio.h>

#include "engine/base/mutant.h"
#include "tools/redis/plan.h"

struct record record_of(const struct torc_done *look)
{
    if (look->status != TORC_STATUS_OK)
        return (struct record){0};
    return (struct record){.type = look->type,
        .existed = true,
        .number = look->number,
        .expiry = look->expiry_ms,
        .value = look->value};
}

bool record_needs_value(const struct torc_action *action)
{
    return action->verb == TORC_DO_GET || action->verb == TORC_DO_ADD ||
           (action->flags & TORC_RETURNS) != 0;
}

/* Returns milliseconds since 1970; 0 for none. */
static uint64_t time_of(uint64_t expiry, uint64_t now_ms)
{
    return expiry >> 63 != 0 ? now_ms + (expiry & INT64_MAX) : expiry;
}

static void remove_key(struct record *record)
{
    *record = (struct record){.existed = record->existed};
}

static void move(struct record *record, uint64_t expiry, uint64_t now_ms)
{
    record->is_touched = true;
    if (expiry == TORC_EXPIRY_KEPT)
        return;
    record->expiry = expiry;
    record->is_moved = true;
    if (expiry != TORC_EXPIRY_NEVER && time_of(expiry, now_ms) <= now_ms &&
        !MUTANT(expired_copy_stays))
        remove_key(record);
}

static void write_value(
    struct record *record, struct torc_bytes value, uint64_t expiry, uint64_t now_ms)
{
    const bool is_new = record->type == TORC_TYPE_NONE;
    record->type = TORC_TYPE_STRING;
    record->value = value;
    record->number = (int64_t)value.bytes;
    record->is_written = true;
    move(record, expiry == TORC_EXPIRY_KEPT && is_new ? TORC_EXPIRY_NEVER : expiry, now_ms);
}

static bool presence_fits(uint32_t flags, bool is_present)
{
    return (flags & (is_present ? TORC_IF_ABSENT : TORC_IF_PRESENT)) == 0;
}

static enum torc_status expire(
    struct record *record, const struct torc_action *action, uint64_t now_ms)
{
    /* Less 1, so that none is the greatest. */
    const uint64_t before = time_of(record->expiry, now_ms) - 1;
    const uint64_t after = time_of(action->expiry, now_ms) - 1;
    if (!presence_fits(action->flags, record->expiry != TORC_EXPIRY_NEVER) ||
        ((action->flags & TORC_IF_GREATER) != 0 && after <= before) ||
        ((action->flags & TORC_IF_LESS) != 0 && after >= before))
        return TORC_STATUS_MISMATCH;
    move(record, action->expiry, now_ms);
    return TORC_STATUS_OK;
}

static enum torc_status add(struct record *record, const struct torc_action *action,
    uint64_t now_ms, char text[RECORD_NUMBER_BYTES], int64_t *sum)
{
    const bool exists = record->type != TORC_TYPE_NONE;
    if (exists && !word_number(word_from(record->value), sum))
        return TORC_STATUS_NOT_A_NUMBER;
    if (__builtin_add_overflow(*sum, action->number, sum))
        return TORC_STATUS_OUT_OF_RANGE;
    const int bytes = snprintf(text, RECORD_NUMBER_BYTES, "%lld", (long long)*sum);
    write_value(record, (struct torc_bytes){text, (size_t)bytes},
        exists ? TORC_EXPIRY_KEPT : action->expiry, now_ms);
    return TORC_STATUS_OK;
}

struct torc_done record_run(struct record *record, const struct torc_action *action,
    uint64_t now_ms, char number[RECORD_NUMBER_BYTES])
{
    const bool exists = record->type != TORC_TYPE_NONE;
    struct torc_done done = {.type = record->type};
    if (record_needs_value(action) && record->type > TORC_TYPE_STRING) {
        done.status = TORC_STATUS_WRONG_TYPE;
        return done;
    }
    if (action->verb == TORC_DO_GET || (action->flags & TORC_RETURNS) != 0)
        done.value = record->value;
    if (action->verb == TORC_DO_PUT) {
        done.number = exists;
        if (presence_fits(action->flags, exists))
            write_value(record, action->value, action->expiry, now_ms);
        else
            done.status = TORC_STATUS_MISMATCH;
    } else if (action->verb == TORC_DO_ADD) {
        done.status = add(record, action, now_ms, number, &done.number);
    } else if (!exists) {
        done.status = TORC_STATUS_NOT_FOUND;
    } else if (action->verb == TORC_DO_DELETE) {
        remove_key(record);
    } else if (action->verb == TORC_DO_EXPIRE) {
        done.status = expire(record, action, now_ms);
    } else if (action->verb == TORC_DO_LOOK) {
        done.number = record->number;
        done.expiry_ms = time_of(record->expiry, now_ms);
        done.value = record->type == TORC_TYPE_STREAM ? record->value : done.value;
    }
    return done;
}

bool record_change(const struct record *record, struct torc_action *action)
{
    if (record->type == TORC_TYPE_NONE) {
        action->verb = TORC_DO_DELETE;
        return record->existed;
    }
    action->verb = record->is_written ? TORC_DO_PUT : TORC_DO_EXPIRE;
    if (record->is_written)
        action->value = record->value;
    action->expiry =
        record->is_moved || MUTANT(kept_expiry_rewritten) ? record->expiry : TORC_EXPIRY_KEPT;
    return record->is_touched;
}
