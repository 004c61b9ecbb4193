/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Commands that read and write strings.
 */
#include <string.h>

#include "tools/redis/commands.h"
#include "tools/redis/expiry.h"

/* GET, MGET */
void change_get(struct change *change)
{
    if (change->record.exists)
        reply_string(change->reply, change->record.value.at, change->record.value.bytes);
    else
        reply_null(change->reply);
}

/* Makes the command one call that writes word number `i` as the value. */
static enum command_begin call_with_value(
    const struct change *change, struct torc_call *call, uint8_t operation, uint32_t i)
{
    const struct word value = change_word(change, i);
    call->operation = operation;
    call->value = value.at;
    call->value_bytes = value.bytes;
    return BEGIN_CALL;
}

/* ---- SET ---- */

struct set_options {
    bool if_new, if_exists, if_equal; /* NX, XX, IFEQ */
    bool answers_old;                 /* GET */
    struct word equal;                /* of IFEQ */
    uint64_t expiry;
};

/* False, after an error. */
static bool read_set_options(struct change *change, struct set_options *options)
{
    const uint32_t count = change->words->count;
    unsigned expiries = 0;
    *options = (struct set_options){.expiry = TORC_EXPIRY_NEVER};
    for (uint32_t i = 3; i < count; i++) {
        const struct word word = change_word(change, i);
        const int is_expiry = expiry_option(change, &i, &options->expiry);
        if (is_expiry < 0)
            return false;
        if (is_expiry > 0) {
            expiries++;
        } else if (word_is(word, "nx")) {
            options->if_new = true;
        } else if (word_is(word, "xx")) {
            options->if_exists = true;
        } else if (word_is(word, "get")) {
            options->answers_old = true;
        } else if (word_is(word, "keepttl")) {
            options->expiry = TORC_EXPIRY_KEPT;
            expiries++;
        } else if (word_is(word, "ifeq") && i + 1 < count) {
            options->if_equal = true;
            options->equal = change_word(change, ++i);
        } else {
            expiries = 2;
        }
    }
    if (expiries <= 1 && options->if_new + options->if_exists + options->if_equal <= 1)
        return true;
    reply_error(change->reply, ERROR_SYNTAX);
    return false;
}

void change_set(struct change *change)
{
    struct set_options options;
    if (!read_set_options(change, &options))
        return;
    struct record *record = &change->record;
    const bool is_met =
        !(options.if_new && record->exists) && !(options.if_exists && !record->exists) &&
        !(options.if_equal && !(record->exists && word_equals(record->value, options.equal)));
    if (options.answers_old)
        change_get(change);
    else if (is_met)
        reply_simple(change->reply, "OK");
    else
        reply_null(change->reply);
    if (is_met)
        record_write(record, change_word(change, 2), options.expiry);
}

enum command_begin begin_set(struct change *change, struct torc_call *call)
{
    struct set_options options = {.expiry = TORC_EXPIRY_NEVER};
    if (change->words->count > 3 && !read_set_options(change, &options))
        return BEGIN_ANSWERED;
    if (options.answers_old || options.if_exists || options.if_equal)
        return BEGIN_READ;
    call->expiry = options.expiry;
    return call_with_value(
        change, call, options.if_new ? TORC_OPERATION_CAS : TORC_OPERATION_PUT, 2);
}

void called_set(struct change *change, const struct torc_called *called)
{
    if (called->result.status == TORC_STATUS_OK)
        reply_simple(change->reply, "OK");
    else
        reply_null(change->reply);
}

/* ---- SETNX, SETEX, PSETEX, MSET, GETSET ---- */

void change_setnx(struct change *change)
{
    const bool is_new = !change->record.exists;
    if (is_new)
        record_write(&change->record, change_word(change, 2), TORC_EXPIRY_NEVER);
    reply_number(change->reply, is_new);
}

enum command_begin begin_setnx(struct change *change, struct torc_call *call)
{
    return call_with_value(change, call, TORC_OPERATION_CAS, 2);
}

void called_flag(struct change *change, const struct torc_called *called)
{
    reply_number(change->reply, called->result.status == TORC_STATUS_OK);
}

static bool read_setex(struct change *change, uint64_t *expiry)
{
    const enum expiry_unit unit =
        (change_word(change, 0).at[0] | 0x20) == 'p' ? EXPIRY_MS : EXPIRY_SECONDS;
    return expiry_read_positive(change, change_word(change, 2), unit, EXPIRY_FROM_NOW, expiry);
}

void change_setex(struct change *change)
{
    uint64_t expiry;
    if (!read_setex(change, &expiry))
        return;
    record_write(&change->record, change_word(change, 3), expiry);
    reply_simple(change->reply, "OK");
}

enum command_begin begin_setex(struct change *change, struct torc_call *call)
{
    if (!read_setex(change, &call->expiry))
        return BEGIN_ANSWERED;
    return call_with_value(change, call, TORC_OPERATION_PUT, 3);
}

void change_mset(struct change *change)
{
    record_write(&change->record, change_word(change, change->key + 1), TORC_EXPIRY_NEVER);
}

enum command_begin begin_mset(struct change *change, struct torc_call *call)
{
    return call_with_value(change, call, TORC_OPERATION_PUT, change->key + 1);
}

void called_mset(struct change *change, const struct torc_called *called)
{
    (void)change;
    (void)called;
}

void change_getset(struct change *change)
{
    change_get(change);
    record_write(&change->record, change_word(change, 2), TORC_EXPIRY_NEVER);
}

/* ---- reading ---- */

void change_getdel(struct change *change)
{
    change_get(change);
    record_remove(&change->record);
}

/* GETEX key [EX s | PX ms | EXAT s | PXAT ms | PERSIST] */
void change_getex(struct change *change)
{
    const uint32_t count = change->words->count;
    const struct word option = count > 2 ? change_word(change, 2) : (struct word){0};
    const bool persists = count == 3 && word_is(option, "persist");
    uint64_t expiry = TORC_EXPIRY_NEVER;
    uint32_t i = 2;
    if (count != 2 && !persists && !(count == 4 && expiry_is_option(option))) {
        reply_error(change->reply, ERROR_SYNTAX);
        return;
    }
    if (change->record.exists && count == 4 && expiry_option(change, &i, &expiry) < 0)
        return;
    change_get(change);
    if (change->record.exists && count != 2)
        record_move(&change->record, expiry);
}

void change_strlen(struct change *change)
{
    reply_number(change->reply, change->record.exists ? (int64_t)change->record.value.bytes : 0);
}

/* Two places of a string, which count from its end if they are negative. False after an error. */
static bool read_range(struct change *change, int64_t *first, int64_t *last)
{
    const int64_t bytes = change->record.exists ? (int64_t)change->record.value.bytes : 0;
    if (!word_number(change_word(change, 2), first) || !word_number(change_word(change, 3), last)) {
        reply_error(change->reply, ERROR_NOT_A_NUMBER);
        return false;
    }
    const bool is_empty = *first < 0 && *last < 0 && *first > *last;
    *first += *first < 0 ? bytes : 0;
    *last += *last < 0 ? bytes : 0;
    *first = *first < 0 ? 0 : *first;
    *last = *last < 0 ? 0 : *last;
    *last = is_empty ? *first - 1 : *last < bytes ? *last : bytes - 1;
    return true;
}

/* GETRANGE, SUBSTR */
void change_getrange(struct change *change)
{
    int64_t first, last;
    if (!read_range(change, &first, &last))
        return;
    if (first > last)
        reply_string(change->reply, "", 0);
    else
        reply_string(change->reply, change->record.value.at + first, (size_t)(last - first + 1));
}

/* ---- writing a part ---- */

void change_append(struct change *change)
{
    const struct word more = change_word(change, 2);
    const struct word old = change->record.exists ? change->record.value : (struct word){0};
    if (change_make(change, old.at, old.bytes, more.at, more.bytes))
        reply_number(change->reply, (int64_t)(old.bytes + more.bytes));
}

void change_setrange(struct change *change)
{
    const struct word old = change->record.exists ? change->record.value : (struct word){0};
    const struct word part = change_word(change, 3);
    int64_t at;
    if (!word_number(change_word(change, 2), &at)) {
        reply_error(change->reply, ERROR_NOT_A_NUMBER);
        return;
    }
    if (at < 0) {
        reply_error(change->reply, "ERR offset is out of range");
        return;
    }
    if (part.bytes == 0) {
        reply_number(change->reply, (int64_t)old.bytes);
        return;
    }
    const size_t end = (size_t)at + part.bytes, bytes = end > old.bytes ? end : old.bytes;
    uint8_t *made = change_make_empty(change, bytes);
    if (made == NULL)
        return;
    if (old.bytes != 0)
        memcpy(made, old.at, old.bytes);
    if (bytes > old.bytes)
        memset(made + old.bytes, 0, bytes - old.bytes);
    memcpy(made + at, part.at, part.bytes);
    reply_number(change->reply, (int64_t)bytes);
}
