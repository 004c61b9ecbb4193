/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The commands of hashes.
 */
#include <inttypes.h>
#include <math.h>
#include <stdio.h>

#include "tools/redis/commands/commands.h"
#include "tools/redis/types/collection.h"

#define ERROR_NO_INTEGER "ERR hash value is not an integer"
#define ERROR_OVERFLOW   "ERR increment or decrement would overflow"

/* ---- HSET, HMSET, HSETNX ---- */

/* True: all fields are written, and the sum counts the new ones. False: the plan returns `next`. */
static bool set_fields(struct plan *plan, uint32_t flags, enum plan_next *next)
{
    struct batch *batch = PLAN_STATE(plan, struct batch);
    *next = PLAN_REPLIED;
    if (plan_met_other_type(plan))
        return false;
    for (uint32_t i = 0; i < plan->count; i++)
        batch->sum += plan->done[i].status == TORC_STATUS_OK && plan->done[i].number == TORC_ADDED;
    if (!batch_next(plan, batch, plan->words->count / 2 - 1))
        return true;
    for (uint32_t i = batch->from; i < batch->to; i++) {
        const struct redis_member field = {
            word_bytes(plan_word(plan, 2 + 2 * i)), word_bytes(plan_word(plan, 3 + 2 * i))};
        member_set(plan, TORC_TYPE_HASH, plan_word(plan, 1), field)->flags = flags;
    }
    *next = batch_writes(batch);
    return false;
}

static enum plan_next plan_hset(struct plan *plan)
{
    enum plan_next next;
    if (plan->words->count % 2 != 0)
        return plan_refuse_arity(plan, "hset");
    if (set_fields(plan, 0, &next))
        reply_number(plan->reply, PLAN_STATE(plan, struct batch)->sum);
    return next;
}

static enum plan_next plan_hmset(struct plan *plan)
{
    enum plan_next next;
    if (plan->words->count % 2 != 0)
        return plan_refuse_arity(plan, "hmset");
    if (set_fields(plan, 0, &next))
        reply_simple(plan->reply, "OK");
    return next;
}

static enum plan_next plan_hsetnx(struct plan *plan)
{
    enum plan_next next;
    if (set_fields(plan, TORC_IF_ABSENT, &next))
        reply_number(plan->reply, PLAN_STATE(plan, struct batch)->sum);
    return next;
}

/* ---- HINCRBY, HINCRBYFLOAT ---- */

static enum plan_next read_field(struct plan *plan)
{
    (void)member_find(
        plan, TORC_DO_ELEMENT, TORC_TYPE_HASH, plan_word(plan, 1), plan_word(plan, 2));
    return PLAN_MORE;
}

/* The value that read_field has found; 0 if there is none. */
static struct word field_value(const struct plan *plan)
{
    if (plan->done->status != TORC_STATUS_OK)
        return word_of("0");
    return word_from(member_payload(TORC_TYPE_HASH, plan_word(plan, 2), plan->done));
}

static enum plan_next write_field(struct plan *plan, const char *text, size_t bytes)
{
    const struct redis_member field = {
        word_bytes(plan_word(plan, 2)), plan_copy(plan, text, bytes)};
    (void)member_set(plan, TORC_TYPE_HASH, plan_word(plan, 1), field);
    return PLAN_LAST;
}

/* The element of a long field has more than the number, so the cluster cannot add to it. */
static enum plan_next increase_long_field(struct plan *plan, int64_t addend)
{
    char text[24];
    int64_t number;
    if (plan->round != 1)
        return plan->round == 0 ? read_field(plan) : PLAN_REPLIED;
    if (!word_number(field_value(plan), &number))
        return plan_refuse(plan, ERROR_NO_INTEGER);
    if (__builtin_add_overflow(number, addend, &number))
        return plan_refuse(plan, ERROR_OVERFLOW);
    reply_number(plan->reply, number);
    return write_field(plan, text, (size_t)snprintf(text, sizeof text, "%" PRId64, number));
}

static enum plan_next plan_hincrby(struct plan *plan)
{
    const struct word field = plan_word(plan, 2);
    int64_t addend;
    if (!plan_number(plan, 3, &addend) || plan_met_other_type(plan))
        return PLAN_REPLIED;
    if (redis_is_long(word_bytes(field)))
        return increase_long_field(plan, addend);
    if (plan->round == 0) {
        member_find(plan, TORC_DO_INCREASE, TORC_TYPE_HASH, plan_word(plan, 1), field)->number =
            addend;
        return PLAN_LAST;
    }
    if (plan->done->status != TORC_STATUS_OK)
        return plan_refuse(plan,
            plan->done->status == TORC_STATUS_OUT_OF_RANGE ? ERROR_OVERFLOW : ERROR_NO_INTEGER);
    reply_number(plan->reply, plan->done->number);
    return PLAN_REPLIED;
}

static enum plan_next plan_hincrbyfloat(struct plan *plan)
{
    char text[NUMBER_TEXT_BYTES];
    long double addend, number;
    if (!word_long_double(plan_word(plan, 3), &addend))
        return plan_refuse(plan, ERROR_NOT_A_FLOAT);
    if (isinf(addend))
        return plan_refuse(plan, "ERR value is NaN or Infinity");
    if (plan->round == 0)
        return read_field(plan);
    if (plan->round == 2 || plan_met_other_type(plan))
        return PLAN_REPLIED;
    if (!word_long_double(field_value(plan), &number))
        return plan_refuse(plan, "ERR hash value is not a float");
    number += addend;
    if (!isfinite(number))
        return plan_refuse(plan, "ERR increment would produce NaN or Infinity");
    const size_t bytes = long_double_text(number, text);
    reply_string(plan->reply, text, bytes);
    return write_field(plan, text, bytes);
}

/* ---- commands that other types have, too ---- */

static enum plan_next plan_hdel(struct plan *plan)
{
    return plan_remove(plan, TORC_TYPE_HASH);
}

static enum plan_next plan_hexists(struct plan *plan)
{
    return plan_find_one(plan, TORC_TYPE_HASH, FINDS_PRESENCE);
}

static enum plan_next plan_hget(struct plan *plan)
{
    return plan_find_one(plan, TORC_TYPE_HASH, FINDS_PAYLOAD);
}

static enum plan_next plan_hgetall(struct plan *plan)
{
    return plan_range(plan, range_of(plan, TORC_TYPE_HASH, plan_word(plan, 1)), SHAPE_MAP);
}

static enum plan_next plan_hkeys(struct plan *plan)
{
    return plan_range(plan, range_of(plan, TORC_TYPE_HASH, plan_word(plan, 1)), SHAPE_TEXTS);
}

static enum plan_next plan_hlen(struct plan *plan)
{
    return plan_length(plan, TORC_TYPE_HASH);
}

static enum plan_next plan_hmget(struct plan *plan)
{
    return plan_find_each(plan, TORC_TYPE_HASH, FINDS_PAYLOAD);
}

static enum plan_next plan_hrandfield(struct plan *plan)
{
    return plan_random_members(plan, TORC_TYPE_HASH);
}

static enum plan_next plan_hscan(struct plan *plan)
{
    return plan_scan_members(plan, TORC_TYPE_HASH);
}

static enum plan_next plan_hstrlen(struct plan *plan)
{
    return plan_find_one(plan, TORC_TYPE_HASH, FINDS_LENGTH);
}

static enum plan_next plan_hvals(struct plan *plan)
{
    return plan_range(plan, range_of(plan, TORC_TYPE_HASH, plan_word(plan, 1)), SHAPE_VALUES);
}

const struct command_kind hash_kinds[] = {
    {"hdel", -3, WRITES_FAST, 1, 1, 1, .group = "hash", .summary = "deletes fields",
        .plan = plan_hdel},
    {"hexists", 3, READS_FAST, 1, 1, 1, .group = "hash", .summary = "tells whether a field exists",
        .plan = plan_hexists},
    {"hget", 3, READS_FAST, 1, 1, 1, .group = "hash", .summary = "reads a field",
        .plan = plan_hget},
    {"hgetall", 2, READS, 1, 1, 1, .group = "hash", .summary = "reads all fields with their values",
        .plan = plan_hgetall},
    {"hincrby", 4, WRITES_FAST, 1, 1, 1, .group = "hash",
        .summary = "adds a whole number to a field", .plan = plan_hincrby},
    {"hincrbyfloat", 4, WRITES_FAST, 1, 1, 1, .group = "hash",
        .summary = "adds a number with decimals to a field", .plan = plan_hincrbyfloat},
    {"hkeys", 2, READS, 1, 1, 1, .group = "hash", .summary = "lists all fields",
        .plan = plan_hkeys},
    {"hlen", 2, READS_FAST, 1, 1, 1, .group = "hash", .summary = "counts the fields",
        .plan = plan_hlen},
    {"hmget", -3, READS_FAST, 1, 1, 1, .group = "hash", .summary = "reads several fields",
        .plan = plan_hmget},
    {"hmset", -4, WRITES_FAST, 1, 1, 1, .group = "hash", .summary = "writes fields",
        .plan = plan_hmset},
    {"hrandfield", -2, READS, 1, 1, 1, .group = "hash", .summary = "names random fields",
        .plan = plan_hrandfield},
    {"hscan", -3, READS, 1, 1, 1, .group = "hash", .summary = "lists fields step by step",
        .plan = plan_hscan},
    {"hset", -4, WRITES_FAST, 1, 1, 1, .group = "hash",
        .summary = "writes fields, and counts the new ones", .plan = plan_hset},
    {"hsetnx", 4, WRITES_FAST, 1, 1, 1, .group = "hash",
        .summary = "writes a field that does not exist", .plan = plan_hsetnx},
    {"hstrlen", 3, READS_FAST, 1, 1, 1, .group = "hash",
        .summary = "tells the length of a field's value", .plan = plan_hstrlen},
    {"hvals", 2, READS, 1, 1, 1, .group = "hash", .summary = "lists all values",
        .plan = plan_hvals},
    {.name = NULL},
};
