/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Commands about the time at which a key expires.
 */
#include "tools/redis/expiry.h"

#include "tools/redis/commands.h"

/* ---- times ---- */

static void refuse_time(struct change *change)
{
    const struct word name = change_word(change, 0);
    char small[32];
    size_t i = 0;
    for (; i < name.bytes && i < sizeof small - 1; i++)
        small[i] = (char)(name.at[i] | 0x20);
    small[i] = 0;
    reply_error(change->reply, "ERR invalid expire time in '%s' command", small);
}

/* As expiry_read_positive, for any time. Sets *left_ms to the milliseconds from now. */
static bool expiry_read(struct change *change, struct word word, enum expiry_unit unit,
    enum expiry_from from, uint64_t *expiry, int64_t *left_ms)
{
    int64_t ms;
    if (!word_number(word, &ms)) {
        reply_error(change->reply, ERROR_NOT_A_NUMBER);
        return false;
    }
    const int64_t now = (int64_t)change->now_ms;
    if (__builtin_mul_overflow(ms, (int64_t)unit, &ms) ||
        (from == EXPIRY_FROM_NOW && ms > INT64_MAX - now)) {
        refuse_time(change);
        return false;
    }
    *left_ms = from == EXPIRY_AT && ms >= 0 ? ms - now : ms;
    *expiry = from == EXPIRY_AT ? (uint64_t)ms : TORC_EXPIRY_IN(ms);
    return true;
}

bool expiry_read_positive(struct change *change, struct word word, enum expiry_unit unit,
    enum expiry_from from, uint64_t *expiry)
{
    int64_t left_ms;
    if (!expiry_read(change, word, unit, from, expiry, &left_ms))
        return false;
    const int64_t number = from == EXPIRY_AT ? (int64_t)*expiry : left_ms;
    if (number <= 0)
        refuse_time(change);
    return number > 0;
}

static const struct option {
    const char *name;
    enum expiry_unit unit;
    enum expiry_from from;
} options[] = {{"ex", EXPIRY_SECONDS, EXPIRY_FROM_NOW}, {"px", EXPIRY_MS, EXPIRY_FROM_NOW},
    {"exat", EXPIRY_SECONDS, EXPIRY_AT}, {"pxat", EXPIRY_MS, EXPIRY_AT}, {NULL, 0, 0}};

static const struct option *find_option(struct word word)
{
    const struct option *option = options;
    while (option->name != NULL && !word_is(word, option->name))
        option++;
    return option->name != NULL ? option : NULL;
}

bool expiry_is_option(struct word word)
{
    return find_option(word) != NULL;
}

int expiry_option(struct change *change, uint32_t *i, uint64_t *expiry)
{
    const struct option *option = find_option(change_word(change, *i));
    if (option == NULL)
        return 0;
    if (*i + 1 == change->words->count) {
        reply_error(change->reply, ERROR_SYNTAX);
        return -1;
    }
    *i += 1;
    const struct word time = change_word(change, *i);
    return expiry_read_positive(change, time, option->unit, option->from, expiry) ? 1 : -1;
}

/* ---- EXPIRE, PEXPIRE, EXPIREAT, PEXPIREAT ---- */

enum condition { ALWAYS = 0, IF_NONE = 1, IF_ANY = 2, IF_LATER = 4, IF_EARLIER = 8 };

/* The words behind the time. -1 after an error. */
static int read_conditions(struct change *change)
{
    unsigned conditions = ALWAYS;
    for (uint32_t i = 3; i < change->words->count; i++) {
        const struct word word = change_word(change, i);
        if (word_is(word, "nx")) {
            conditions |= IF_NONE;
        } else if (word_is(word, "xx")) {
            conditions |= IF_ANY;
        } else if (word_is(word, "gt")) {
            conditions |= IF_LATER;
        } else if (word_is(word, "lt")) {
            conditions |= IF_EARLIER;
        } else {
            reply_error(change->reply, "ERR Unsupported option %.*s", (int)word.bytes,
                (const char *)word.at);
            return -1;
        }
    }
    if ((conditions & IF_NONE) != 0 && conditions != IF_NONE)
        reply_error(
            change->reply, "ERR NX and XX, GT or LT options at the same time are not compatible");
    else if ((conditions & IF_LATER) != 0 && (conditions & IF_EARLIER) != 0)
        reply_error(change->reply, "ERR GT and LT options at the same time are not compatible");
    else
        return (int)conditions;
    return -1;
}

static bool read_expire(struct change *change, uint64_t *expiry, int64_t *left_ms)
{
    const struct word name = change_word(change, 0);
    const enum expiry_unit unit = (name.at[0] | 0x20) == 'p' ? EXPIRY_MS : EXPIRY_SECONDS;
    const enum expiry_from from =
        (name.at[name.bytes - 1] | 0x20) == 't' ? EXPIRY_AT : EXPIRY_FROM_NOW;
    return expiry_read(change, change_word(change, 2), unit, from, expiry, left_ms);
}

/* A key without an expiry counts as one that expires last. */
static bool holds(unsigned conditions, int64_t before_ms, int64_t left_ms)
{
    if ((conditions & IF_NONE) != 0 && before_ms >= 0)
        return false;
    if ((conditions & IF_ANY) != 0 && before_ms < 0)
        return false;
    if ((conditions & IF_LATER) != 0 && (before_ms < 0 || left_ms <= before_ms))
        return false;
    return (conditions & IF_EARLIER) == 0 || before_ms < 0 || left_ms < before_ms;
}

void change_expire(struct change *change)
{
    uint64_t expiry;
    int64_t left_ms;
    const int conditions = read_conditions(change);
    if (conditions < 0 || !read_expire(change, &expiry, &left_ms))
        return;
    if (!change->record.exists ||
        !holds((unsigned)conditions, record_left_ms(&change->record, change->now_ms), left_ms)) {
        reply_number(change->reply, 0);
        return;
    }
    if (left_ms <= 0)
        record_remove(&change->record);
    else
        record_move(&change->record, expiry);
    reply_number(change->reply, 1);
}

enum command_begin begin_expire(struct change *change, struct torc_call *call)
{
    uint64_t expiry;
    int64_t left_ms;
    if (change->words->count != 3)
        return BEGIN_READ;
    if (!read_expire(change, &expiry, &left_ms))
        return BEGIN_ANSWERED;
    call->operation = left_ms <= 0 ? TORC_OPERATION_DELETE : TORC_OPERATION_EXPIRE;
    call->expiry = left_ms <= 0 ? TORC_EXPIRY_NEVER : expiry;
    return BEGIN_CALL;
}

/* ---- the others ---- */

void change_persist(struct change *change)
{
    const bool expires = change->record.exists && change->record.expiry != TORC_EXPIRY_NEVER;
    if (expires)
        record_move(&change->record, TORC_EXPIRY_NEVER);
    reply_number(change->reply, expires);
}

/* Answers -2 without a key, -1 without an expiry. */
static void reply_time(struct change *change, enum expiry_unit unit, enum expiry_from from)
{
    int64_t ms = change->record.exists ? record_left_ms(&change->record, change->now_ms) : -2;
    if (ms >= 0) {
        if (from == EXPIRY_AT)
            ms += (int64_t)change->now_ms;
        ms = unit == EXPIRY_SECONDS ? (ms + 500) / 1000 : ms;
    }
    reply_number(change->reply, ms);
}

void change_ttl(struct change *change)
{
    reply_time(change, EXPIRY_SECONDS, EXPIRY_FROM_NOW);
}

void change_pttl(struct change *change)
{
    reply_time(change, EXPIRY_MS, EXPIRY_FROM_NOW);
}

void change_expiretime(struct change *change)
{
    reply_time(change, EXPIRY_SECONDS, EXPIRY_AT);
}

void change_pexpiretime(struct change *change)
{
    reply_time(change, EXPIRY_MS, EXPIRY_AT);
}
