/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The commands of sets. algebra.c has those that combine sets.
 */
#include "tools/redis/commands/commands.h"
#include "tools/redis/types/collection.h"

static enum plan_next plan_sadd(struct plan *plan)
{
    struct batch *batch = PLAN_STATE(plan, struct batch);
    if (plan_met_other_type(plan))
        return PLAN_REPLIED;
    for (uint32_t i = 0; i < plan->count; i++)
        batch->sum += plan->done[i].status == TORC_STATUS_OK;
    if (!batch_next(plan, batch, plan->words->count - 2)) {
        reply_number(plan->reply, batch->sum);
        return PLAN_REPLIED;
    }
    for (uint32_t i = batch->from; i < batch->to; i++) {
        const struct redis_member member = {.text = word_bytes(plan_word(plan, 2 + i))};
        member_set(plan, TORC_TYPE_SET, plan_word(plan, 1), member)->flags = TORC_IF_ABSENT;
    }
    return batch_writes(batch);
}

static enum plan_next plan_smove(struct plan *plan)
{
    const struct word from = plan_word(plan, 1), to = plan_word(plan, 2), text = plan_word(plan, 3);
    if (plan->round == 0) {
        member_find(plan, TORC_DO_ELEMENT, TORC_TYPE_SET, from, text)->flags = TORC_NO_VALUES;
        plan_look(plan, to);
        return PLAN_MORE;
    }
    if (plan->round == 2 || plan_met_other_type(plan) ||
        (plan->done[0].type != TORC_TYPE_NONE &&
            plan_other_type(plan, &plan->done[1], TORC_TYPE_SET)))
        return PLAN_REPLIED;
    const bool is_member = plan->done[0].status == TORC_STATUS_OK;
    reply_number(plan->reply, is_member);
    if (!is_member || word_equals(from, to))
        return PLAN_REPLIED;
    (void)member_find(plan, TORC_DO_UNSET, TORC_TYPE_SET, from, text);
    (void)member_set(plan, TORC_TYPE_SET, to, (struct redis_member){.text = word_bytes(text)});
    return PLAN_LAST;
}

/* ---- commands that other types have, too ---- */

static enum plan_next plan_scard(struct plan *plan)
{
    return plan_length(plan, TORC_TYPE_SET);
}

static enum plan_next plan_sismember(struct plan *plan)
{
    return plan_find_one(plan, TORC_TYPE_SET, FINDS_PRESENCE);
}

static enum plan_next plan_smembers(struct plan *plan)
{
    return plan_range(plan, range_of(plan, TORC_TYPE_SET, plan_word(plan, 1)), SHAPE_SET);
}

static enum plan_next plan_smismember(struct plan *plan)
{
    return plan_find_each(plan, TORC_TYPE_SET, FINDS_PRESENCE);
}

static enum plan_next plan_srandmember(struct plan *plan)
{
    return plan_random_members(plan, TORC_TYPE_SET);
}

static enum plan_next plan_srem(struct plan *plan)
{
    return plan_remove(plan, TORC_TYPE_SET);
}

static enum plan_next plan_sscan(struct plan *plan)
{
    return plan_scan_members(plan, TORC_TYPE_SET);
}

const struct command_kind set_kinds[] = {
    {"sadd", -3, WRITES_FAST, 1, 1, 1, .group = "set", .summary = "adds members",
        .plan = plan_sadd},
    {"scard", 2, READS_FAST, 1, 1, 1, .group = "set", .summary = "counts the members",
        .plan = plan_scard},
    {"sismember", 3, READS_FAST, 1, 1, 1, .group = "set",
        .summary = "tells whether a set has a member", .plan = plan_sismember},
    {"smembers", 2, READS, 1, 1, 1, .group = "set", .summary = "lists all members",
        .plan = plan_smembers},
    {"smismember", -3, READS_FAST, 1, 1, 1, .group = "set",
        .summary = "tells which of some members a set has", .plan = plan_smismember},
    {"smove", 4, WRITES_FAST, 1, 2, 1, .group = "set", .summary = "moves a member to another set",
        .plan = plan_smove},
    {"spop", -2, WRITES_FAST, 1, 1, 1, .group = "set", .summary = "removes random members",
        .plan = plan_pop_random},
    {"srandmember", -2, READS, 1, 1, 1, .group = "set", .summary = "names random members",
        .plan = plan_srandmember},
    {"srem", -3, WRITES_FAST, 1, 1, 1, .group = "set", .summary = "removes members",
        .plan = plan_srem},
    {"sscan", -3, READS, 1, 1, 1, .group = "set", .summary = "lists members step by step",
        .plan = plan_sscan},
    {.name = NULL},
};
