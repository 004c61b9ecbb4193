/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Commands that count. The cluster adds whole numbers itself, exactly once; a client that repeats
 * nothing gets the right sum through the failure of a node.
 */
#include <math.h>
#include <string.h>

#include "tools/redis/commands/commands.h"
#include "tools/redis/commands/keys.h"
#include "tools/redis/protocol/numbers.h"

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

static enum plan_next plan_incrbyfloat(struct plan *plan)
{
    long double addend, number = 0;
    char text[NUMBER_TEXT_BYTES];
    if (plan->round == 0) {
        keys_add_first(plan, TORC_DO_GET);
        return PLAN_MORE;
    }
    if (plan->round == 2 || plan_wrong_type(plan, plan->done))
        return PLAN_REPLIED;
    if (!word_long_double(plan_word(plan, 2), &addend) ||
        (plan->done->status == TORC_STATUS_OK &&
            !word_long_double(word_from(plan->done->value), &number)))
        return plan_refuse(plan, ERROR_NOT_A_FLOAT);
    number += addend;
    if (isnan(number) || isinf(number))
        return plan_refuse(plan, "ERR increment would produce NaN or Infinity");
    const struct torc_bytes sum = plan_copy(plan, text, long_double_text(number, text));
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
