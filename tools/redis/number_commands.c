/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Commands that count. The cluster adds whole numbers itself, exactly once; a client that repeats
 * nothing gets the right sum through the failure of a node.
 */
#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tools/redis/commands.h"

#define NUMBER_BYTES 24u
#define FLOAT_BYTES  5120u /* of the longest long double with 17 decimals */

static const char out_of_range[] = "ERR increment or decrement would overflow";

/* ---- INCR, DECR, INCRBY, DECRBY ---- */

/* What to add. False, after an error. */
static bool read_addend(struct change *change, int64_t *addend)
{
    const bool is_minus = (change_word(change, 0).at[0] | 0x20) == 'd';
    *addend = 1;
    if (change->words->count > 2 && !word_number(change_word(change, 2), addend)) {
        reply_error(change->reply, ERROR_NOT_A_NUMBER);
        return false;
    }
    if (is_minus && *addend == INT64_MIN) {
        reply_error(change->reply, "ERR decrement would overflow");
        return false;
    }
    *addend = is_minus ? -*addend : *addend;
    return true;
}

void change_incr(struct change *change)
{
    int64_t addend, number = 0;
    if (!read_addend(change, &addend))
        return;
    if (change->record.exists && !word_number(change->record.value, &number)) {
        reply_error(change->reply, ERROR_NOT_A_NUMBER);
        return;
    }
    if (__builtin_add_overflow(number, addend, &number)) {
        reply_error(change->reply, out_of_range);
        return;
    }
    char text[NUMBER_BYTES];
    const int bytes = snprintf(text, sizeof text, "%lld", (long long)number);
    if (change_make(change, text, (size_t)bytes, NULL, 0))
        reply_number(change->reply, number);
}

enum command_begin begin_incr(struct change *change, struct torc_call *call)
{
    int64_t addend;
    if (!read_addend(change, &addend))
        return BEGIN_ANSWERED;
    call->operation = TORC_OPERATION_ADD;
    call->argument = (uint64_t)addend;
    call->expiry = TORC_EXPIRY_KEPT;
    return BEGIN_CALL;
}

void called_incr(struct change *change, const struct torc_called *called)
{
    if (called->result.status == TORC_STATUS_NOT_A_NUMBER)
        reply_error(change->reply, ERROR_NOT_A_NUMBER);
    else if (called->result.status == TORC_STATUS_OUT_OF_RANGE)
        reply_error(change->reply, out_of_range);
    else
        reply_number(change->reply, called->number);
}

/* ---- INCRBYFLOAT ---- */

static bool read_float(struct word word, long double *number)
{
    char text[256], *end;
    if (word.bytes == 0 || word.bytes >= sizeof text || word.at[0] == ' ' ||
        memchr(word.at, 0, word.bytes) != NULL)
        return false;
    memcpy(text, word.at, word.bytes);
    text[word.bytes] = 0;
    errno = 0;
    *number = strtold(text, &end);
    return *end == 0 && !isnan(*number) && errno != ERANGE;
}

/* Without an exponent, and without zeros at the end, as Redis writes it. */
static size_t write_float(long double number, char text[FLOAT_BYTES])
{
    size_t bytes = (size_t)snprintf(text, FLOAT_BYTES, "%.17Lf", number);
    while (text[bytes - 1] == '0')
        bytes--;
    bytes -= text[bytes - 1] == '.';
    if (bytes == 2 && memcmp(text, "-0", 2) == 0) {
        text[0] = '0';
        bytes = 1;
    }
    return bytes;
}

void change_incrbyfloat(struct change *change)
{
    long double addend, number = 0;
    if (!read_float(change_word(change, 2), &addend) ||
        (change->record.exists && !read_float(change->record.value, &number))) {
        reply_error(change->reply, "ERR value is not a valid float");
        return;
    }
    number += addend;
    if (isnan(number) || isinf(number)) {
        reply_error(change->reply, "ERR increment would produce NaN or Infinity");
        return;
    }
    char text[FLOAT_BYTES];
    if (change_make(change, text, write_float(number, text), NULL, 0))
        reply_string(change->reply, change->record.value.at, change->record.value.bytes);
}
