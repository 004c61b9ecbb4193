/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The commands of sorted sets that name members. sorted_ranges.c has those on ranges.
 */
#include "tools/redis/commands/commands.h"
#include "tools/redis/types/collection.h"

/* ---- ZADD, ZINCRBY ---- */

struct adding {
    uint32_t flags; /* conditions of the actions */
    bool counts_changes, increases;
    uint32_t first; /* the word of the first score */
};

/* Returns an error, or NULL. */
static const char *read_adding(const struct plan *plan, struct adding *adding)
{
    const uint32_t words = plan->words->count;
    for (adding->first = 2; adding->first < words; adding->first++) {
        const struct word word = plan_word(plan, adding->first);
        if (word_is(word, "nx"))
            adding->flags |= TORC_IF_ABSENT;
        else if (word_is(word, "xx"))
            adding->flags |= TORC_IF_PRESENT;
        else if (word_is(word, "gt"))
            adding->flags |= TORC_IF_GREATER;
        else if (word_is(word, "lt"))
            adding->flags |= TORC_IF_LESS;
        else if (word_is(word, "ch"))
            adding->counts_changes = true;
        else if (word_is(word, "incr"))
            adding->increases = true;
        else
            break;
    }
    const uint32_t left = words - adding->first;
    if (left == 0 || left % 2 != 0)
        return ERROR_SYNTAX;
    if ((adding->flags & TORC_IF_ABSENT) != 0 && (adding->flags & TORC_IF_PRESENT) != 0)
        return "ERR XX and NX options at the same time are not compatible";
    if (__builtin_popcount(adding->flags & ~(uint32_t)TORC_IF_PRESENT) > 1)
        return "ERR GT, LT, and/or NX options at the same time are not compatible";
    if (adding->increases && left > 2)
        return "ERR INCR option supports a single increment-element pair";
    double score;
    for (uint32_t i = adding->first; i < words && plan->round == 0; i += 2)
        if (!word_double(plan_word(plan, i), &score))
            return ERROR_NOT_A_FLOAT;
    return NULL;
}

static void reply_increased(struct plan *plan)
{
    if (plan->done->status == TORC_STATUS_NOT_A_NUMBER)
        (void)plan_refuse(plan, "ERR resulting score is not a number (NaN)");
    else if (plan->done->status == TORC_STATUS_OK)
        reply_double(plan->reply, score_of(plan->done->value));
    else
        reply_null(plan->reply);
}

static enum plan_next add(struct plan *plan, struct adding adding)
{
    struct batch *batch = PLAN_STATE(plan, struct batch);
    const char *error = read_adding(plan, &adding);
    if (error != NULL)
        return plan_refuse(plan, error);
    if (plan_met_other_type(plan))
        return PLAN_REPLIED;
    for (uint32_t i = 0; i < plan->count; i++)
        batch->sum += plan->done[i].number == TORC_ADDED ||
                      (adding.counts_changes && plan->done[i].number == TORC_CHANGED);
    if (!batch_next(plan, batch, (plan->words->count - adding.first) / 2)) {
        if (adding.increases)
            reply_increased(plan);
        else
            reply_number(plan->reply, batch->sum);
        return PLAN_REPLIED;
    }
    for (uint32_t i = batch->from; i < batch->to; i++) {
        const uint32_t word = adding.first + 2 * i;
        double score = 0;
        (void)word_double(plan_word(plan, word), &score);
        const struct redis_member member = {
            word_bytes(plan_word(plan, word + 1)), score_payload(plan, score)};
        struct torc_action *action = member_set(plan, TORC_TYPE_SORTED, plan_word(plan, 1), member);
        action->verb = adding.increases ? TORC_DO_INCREASE : TORC_DO_SET;
        action->flags = adding.flags;
    }
    return batch_writes(batch);
}

static enum plan_next plan_zadd(struct plan *plan)
{
    return add(plan, (struct adding){0});
}

static enum plan_next plan_zincrby(struct plan *plan)
{
    return add(plan, (struct adding){.increases = true});
}

/* ---- ZRANK, ZREVRANK ---- */

static enum plan_next rank(struct plan *plan, const char *name, uint32_t direction)
{
    const struct word key = plan_word(plan, 1), text = plan_word(plan, 2);
    const bool has_score = plan->words->count == 4;
    if (plan->words->count > 4)
        return plan_refuse_arity(plan, name);
    if (has_score && !word_is(plan_word(plan, 3), "withscore"))
        return plan_refuse(plan, ERROR_SYNTAX);
    if (plan->round == 0) {
        (void)member_find(plan, TORC_DO_ELEMENT, TORC_TYPE_SORTED, key, text);
        plan->needs_ranks = true;
        plan_look(plan, key);
        return PLAN_LAST;
    }
    if (plan_met_other_type(plan))
        return PLAN_REPLIED;
    if (plan->done->status != TORC_STATUS_OK) {
        (has_score ? reply_null_array : reply_null)(plan->reply);
        return PLAN_REPLIED;
    }
    const int64_t below = plan->done[0].number, length = plan->done[1].number;
    if (has_score)
        reply_array(plan->reply, 2);
    reply_number(plan->reply, direction == TORC_REVERSE ? length - 1 - below : below);
    if (has_score)
        reply_double(plan->reply, score_of(plan->done->value));
    return PLAN_REPLIED;
}

static enum plan_next plan_zrank(struct plan *plan)
{
    return rank(plan, "zrank", 0);
}

static enum plan_next plan_zrevrank(struct plan *plan)
{
    return rank(plan, "zrevrank", TORC_REVERSE);
}

/* ---- commands that other types have, too ---- */

static enum plan_next plan_zcard(struct plan *plan)
{
    return plan_length(plan, TORC_TYPE_SORTED);
}

static enum plan_next plan_zmscore(struct plan *plan)
{
    return plan_find_each(plan, TORC_TYPE_SORTED, FINDS_PAYLOAD);
}

static enum plan_next plan_zrandmember(struct plan *plan)
{
    return plan_random_members(plan, TORC_TYPE_SORTED);
}

static enum plan_next plan_zrem(struct plan *plan)
{
    return plan_remove(plan, TORC_TYPE_SORTED);
}

static enum plan_next plan_zscan(struct plan *plan)
{
    return plan_scan_members(plan, TORC_TYPE_SORTED);
}

static enum plan_next plan_zscore(struct plan *plan)
{
    return plan_find_one(plan, TORC_TYPE_SORTED, FINDS_PAYLOAD);
}

const struct command_kind sorted_kinds[] = {
    {"zadd", -4, WRITES_FAST, 1, 1, 1, .group = "sorted-set",
        .summary = "adds members, or changes their scores", .plan = plan_zadd},
    {"zcard", 2, READS_FAST, 1, 1, 1, .group = "sorted-set", .summary = "counts the members",
        .plan = plan_zcard},
    {"zincrby", 4, WRITES_FAST, 1, 1, 1, .group = "sorted-set",
        .summary = "adds to a member's score", .plan = plan_zincrby},
    {"zmscore", -3, READS_FAST, 1, 1, 1, .group = "sorted-set",
        .summary = "reads the scores of several members", .plan = plan_zmscore},
    {"zrandmember", -2, READS, 1, 1, 1, .group = "sorted-set", .summary = "names random members",
        .plan = plan_zrandmember},
    {"zrank", -3, READS_FAST, 1, 1, 1, .group = "sorted-set", .summary = "tells a member's rank",
        .plan = plan_zrank},
    {"zrem", -3, WRITES_FAST, 1, 1, 1, .group = "sorted-set", .summary = "removes members",
        .plan = plan_zrem},
    {"zrevrank", -3, READS_FAST, 1, 1, 1, .group = "sorted-set",
        .summary = "tells a member's rank from the highest score", .plan = plan_zrevrank},
    {"zscan", -3, READS, 1, 1, 1, .group = "sorted-set", .summary = "lists members step by step",
        .plan = plan_zscan},
    {"zscore", 3, READS_FAST, 1, 1, 1, .group = "sorted-set", .summary = "reads a member's score",
        .plan = plan_zscore},
    {.name = NULL},
};
