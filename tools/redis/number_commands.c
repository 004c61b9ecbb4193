/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Commands that count. The cluster adds whole numbers itself, exactly once; a client that repeats
 * nothing gets the right sum through the failure of a node.
 */
#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tools/redis/commands.h"
#include "tools/redis/keys.h"

#define FLOAT_BYTES 5120u /* of the longest long double with 17 decimals */

#define ERROR_NOT_A_FLOAT "ERR value is not a valid float"

/* INCR, DECR, INCRBY, DECRBY */
static enum plan_next plan_incr(struct plan *plan)
{
    if (plan->round == 0) {
        const bool is_minus = (plan_word(plan, 0).at[0] | 0x20) == 'd';
        int64_t addend = 1;
        if (plan->words->count > 2 && !word_number(plan_word(plan, 2), &addend))
            return plan_refuse(plan, ERROR_NOT_A_NUMBER);
        if (is_minus && addend == INT64_MIN)
            return plan_refuse(plan, "ERR decrement would overflow");
        keys_add_first(plan, TORC_DO_ADD)->number = is_minus ? -addend : addend;
        return PLAN_LAST;
    }
    if (plan->done->status == TORC_STATUS_NOT_A_NUMBER)
        return plan_refuse(plan, ERROR_NOT_A_NUMBER);
    if (plan->done->status == TORC_STATUS_OUT_OF_RANGE)
        return plan_refuse(plan, "ERR increment or decrement would overflow");
    if (!plan_wrong_type(plan, plan->done))
        reply_number(plan->reply, plan->done->number);
    return PLAN_REPLIED;
}

/* ---- INCRBYFLOAT ---- */

static bool read_float(struct word word, long double *number)
{
    char text[FLOAT_BYTES], *end;
    if (word.bytes == 0 || word.bytes >= sizeof text || isspace(word.at[0]))
        return false;
    memcpy(text, word.at, word.bytes);
    text[word.bytes] = 0;
    errno = 0;
    *number = strtold(text, &end);
    return end == text + word.bytes && !isnan(*number) &&
           !(errno == ERANGE && (isinf(*number) || *number == 0));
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

static enum plan_next plan_incrbyfloat(struct plan *plan)
{
    long double addend, number = 0;
    char text[FLOAT_BYTES];
    if (plan->round == 0) {
        keys_add_first(plan, TORC_DO_GET);
        return PLAN_MORE;
    }
    if (plan->round == 2 || plan_wrong_type(plan, plan->done))
        return PLAN_REPLIED;
    if (!read_float(plan_word(plan, 2), &addend) ||
        (plan->done->status == TORC_STATUS_OK &&
            !read_float(word_from(plan->done->value), &number)))
        return plan_refuse(plan, ERROR_NOT_A_FLOAT);
    number += addend;
    if (isnan(number) || isinf(number))
        return plan_refuse(plan, "ERR increment would produce NaN or Infinity");
    const struct torc_bytes sum = plan_copy(plan, text, write_float(number, text));
    struct torc_action *put = keys_add_first(plan, TORC_DO_PUT);
    put->value = sum;
    put->expiry = TORC_EXPIRY_KEPT;
    reply_string(plan->reply, sum.data, sum.bytes);
    return PLAN_LAST;
}

const struct command_kind number_kinds[] = {
    {"decr", 2, KEYS_UPDATE, 1, 1, 1, "string", "subtracts 1", .plan = plan_incr},
    {"decrby", 3, KEYS_UPDATE, 1, 1, 1, "string", "subtracts a whole number", .plan = plan_incr},
    {"incr", 2, KEYS_UPDATE, 1, 1, 1, "string", "adds 1", .plan = plan_incr},
    {"incrby", 3, KEYS_UPDATE, 1, 1, 1, "string", "adds a whole number", .plan = plan_incr},
    {"incrbyfloat", 3, KEYS_UPDATE, 1, 1, 1, "string", "adds a number with decimals",
        .plan = plan_incrbyfloat},
    {.name = NULL},
};
