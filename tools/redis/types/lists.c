/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The commands of lists. pops.c has those that take elements from an end.
 */
#include <string.h>

#include "tools/redis/commands/commands.h"
#include "tools/redis/types/collection.h"

static struct torc_action *list_add(struct plan *plan, enum torc_do verb, int64_t rank)
{
    struct torc_action *action = plan_add(plan, verb, TORC_TYPE_LIST, plan_word(plan, 1));
    action->number = rank;
    return action;
}

/* ---- LPUSH, RPUSH, LPUSHX, RPUSHX ---- */

static enum plan_next push(struct plan *plan, int64_t rank, uint32_t flags)
{
    struct batch *batch = PLAN_STATE(plan, struct batch);
    if (plan_met_other_type(plan))
        return PLAN_REPLIED;
    if (!batch_next(plan, batch, plan->words->count - 2)) {
        reply_number(plan->reply, plan->done[plan->count - 1].number);
        return PLAN_REPLIED;
    }
    for (uint32_t i = batch->from; i < batch->to; i++) {
        struct torc_action *action = list_add(plan, TORC_DO_INSERT, rank);
        action->flags = flags;
        action->value = word_bytes(plan_word(plan, 2 + i));
    }
    return batch_writes(batch);
}

static enum plan_next plan_lpush(struct plan *plan)
{
    return push(plan, 0, 0);
}

static enum plan_next plan_rpush(struct plan *plan)
{
    return push(plan, -1, 0);
}

static enum plan_next plan_lpushx(struct plan *plan)
{
    return push(plan, 0, TORC_IF_PRESENT);
}

static enum plan_next plan_rpushx(struct plan *plan)
{
    return push(plan, -1, TORC_IF_PRESENT);
}

/* ---- by rank: LLEN, LINDEX, LSET, LRANGE, LTRIM ---- */

static enum plan_next plan_llen(struct plan *plan)
{
    return plan_length(plan, TORC_TYPE_LIST);
}

/* Redis looks at the key before it looks at the index; so does LSET. */
static enum plan_next plan_lindex(struct plan *plan)
{
    int64_t rank = 0;
    const bool is_number = word_number(plan_word(plan, 2), &rank);
    if (plan->round == 0) {
        (void)list_add(plan, TORC_DO_ELEMENT, rank);
        return PLAN_LAST;
    }
    if (plan_met_other_type(plan))
        return PLAN_REPLIED;
    if (!is_number && plan->done->type != TORC_TYPE_NONE)
        return plan_refuse(plan, ERROR_NOT_A_NUMBER);
    if (plan->done->status == TORC_STATUS_OK)
        reply_bytes(plan->reply, plan->done->value);
    else
        reply_null(plan->reply);
    return PLAN_REPLIED;
}

static enum plan_next plan_lset(struct plan *plan)
{
    int64_t rank = INT64_MAX; /* no list has it */
    const bool is_number = word_number(plan_word(plan, 2), &rank);
    if (plan->round == 0) {
        list_add(plan, TORC_DO_SET, rank)->value = word_bytes(plan_word(plan, 3));
        return PLAN_LAST;
    }
    if (plan_met_other_type(plan))
        return PLAN_REPLIED;
    if (plan->done->type == TORC_TYPE_NONE)
        return plan_refuse(plan, ERROR_NO_KEY);
    if (plan->done->status != TORC_STATUS_OK)
        return plan_refuse(plan, is_number ? "ERR index out of range" : ERROR_NOT_A_NUMBER);
    reply_simple(plan->reply, "OK");
    return PLAN_REPLIED;
}

static enum plan_next plan_lrange(struct plan *plan)
{
    struct torc_action range = range_of(plan, TORC_TYPE_LIST, plan_word(plan, 1));
    if (!plan_number(plan, 2, &range.number) || !plan_number(plan, 3, &range.last_number))
        return PLAN_REPLIED;
    return plan_range(plan, range, SHAPE_VALUES);
}

struct trim {
    struct selection removed; /* of the current end */
    int64_t length;           /* of the list, if the plan has looked at it */
    uint32_t end;             /* 0 or 1 */
};

/* Fills in the removals at both ends, so that the first one does not move the ranks of the second.
 * That is impossible if only `start` is negative. */
static void trim_ranges(
    const struct plan *plan, int64_t start, int64_t stop, struct torc_action range[2])
{
    struct torc_action *front = &range[start >= 0], *back = &range[start < 0];
    *front = range_of(plan, TORC_TYPE_LIST, plan_word(plan, 1));
    front->flags = TORC_REMOVES | TORC_COUNTS;
    *back = *front;
    if (start == 0 || start == INT64_MIN)
        range_clear(front);
    else
        front->last_number = start - 1;
    if (stop == -1 || stop == INT64_MAX)
        range_clear(back);
    else
        back->number = stop + 1;
}

static enum plan_next plan_ltrim(struct plan *plan)
{
    struct trim *trim = PLAN_STATE(plan, struct trim);
    struct torc_action range[2];
    enum plan_next next;
    int64_t start, stop;
    if (!plan_number(plan, 2, &start) || !plan_number(plan, 3, &stop) ||
        (plan->round != 0 && plan_other_type(plan, plan->done, TORC_TYPE_LIST)))
        return PLAN_REPLIED;
    if (start < 0 && stop >= 0) {
        if (plan->round == 0) {
            plan_look(plan, plan_word(plan, 1));
            return PLAN_MORE;
        }
        if (plan->round == 1)
            trim->length = plan->done->number;
        start = start + trim->length > 0 ? start + trim->length : 0;
    }
    trim_ranges(plan, start, stop, range);
    if (plan->portion == PLAN_WHOLE && !trim->removed.is_asked) {
        (void)selection_ask(plan, &trim->removed, &range[0]);
        return selection_ask(plan, &trim->removed, &range[1]);
    }
    for (; plan->portion != PLAN_WHOLE && trim->end < 2; trim->end++) {
        if (!selection_complete(plan, &trim->removed, &range[trim->end], &next))
            return next;
        trim->removed = (struct selection){0};
    }
    reply_simple(plan->reply, "OK");
    return PLAN_REPLIED;
}

/* ---- by value: LPOS, LREM, LINSERT ---- */

struct search {
    struct selection found;
    int64_t passed; /* elements that were examined, and are still there */
};

struct wanted {
    struct word value;
    uint32_t flags;
    uint64_t limit; /* of matches; 0: none */
    int64_t span;   /* elements to examine; 0: all */
};

/* Elements of a list have no names to resume by, and pops between two parts (parts.h) move their
 * ranks. So a part looks again at some that the last one has passed. */
static int64_t overlap(int64_t passed, const struct torc_done *done)
{
    const int64_t most = done->number != 0 ? TORC_LIST_ACTIONS_MAX : done->examined / 2;
    return passed < most ? passed : most;
}

/* Finds matches into the state's selection. False: the plan returns `next`. */
static bool search_complete(struct plan *plan, struct wanted wanted, enum plan_next *next)
{
    struct search *search = PLAN_STATE(plan, struct search);
    const bool removes = (wanted.flags & TORC_REMOVES) != 0;
    *next = PLAN_REPLIED;
    if (plan_met_other_type(plan))
        return false;
    if (plan->round != 0) {
        selection_take(plan, &search->found, plan->done);
        search->passed += plan->done->examined - (removes ? plan->done->number : 0);
        if (removes && plan->is_short)
            search->passed -= overlap(search->passed, plan->done);
    }
    if (search->found.is_whole)
        return true;
    /* Ranks from the end at which the search begins. */
    const int64_t first = search->passed, last = wanted.span - 1;
    const bool reverses = (wanted.flags & TORC_REVERSE) != 0;
    struct torc_action *action = list_add(plan, TORC_DO_FIND, reverses ? -1 - last : first);
    action->last_number = reverses ? -1 - first : last;
    action->value = word_bytes(wanted.value);
    action->flags = wanted.flags | (plan->portion != PLAN_WHOLE ? TORC_PARTLY : 0);
    if (wanted.limit != 0 && wanted.limit <= UINT32_MAX)
        action->limit = (uint32_t)wanted.limit - (uint32_t)search->found.count;
    *next = removes ? PLAN_PART : PLAN_MORE;
    if (plan->portion == PLAN_WHOLE)
        *next = PLAN_LAST;
    return false;
}

static bool next_rank(struct walk *walk, int64_t *rank)
{
    struct torc_element element;
    if (!walk_next(walk, &element) || element.name.bytes != sizeof *rank)
        return false;
    memcpy(rank, element.name.data, sizeof *rank);
    return true;
}

/* False, after an error. */
static bool read_lpos_option(
    struct plan *plan, uint32_t i, int64_t *rank, int64_t *count, int64_t *span)
{
    const struct word name = plan_word(plan, i);
    const char *error = ERROR_SYNTAX;
    if (i + 1 < plan->words->count && word_is(name, "count"))
        return plan_number_from(plan, i + 1, 0, "ERR COUNT can't be negative", count);
    if (i + 1 < plan->words->count && word_is(name, "maxlen"))
        return plan_number_from(plan, i + 1, 0, "ERR MAXLEN can't be negative", span);
    if (i + 1 < plan->words->count && word_is(name, "rank")) {
        if (!plan_number(plan, i + 1, rank))
            return false;
        if (*rank != 0 && *rank != INT64_MIN)
            return true;
        error = *rank != 0 ? ERROR_LOWEST_NUMBER
                           : "ERR RANK can't be zero: use 1 to start from the first match, 2 from "
                             "the second ... or use negative to start from the end of the list";
    }
    (void)plan_refuse(plan, error);
    return false;
}

static enum plan_next plan_lpos(struct plan *plan)
{
    const struct selection *found = &PLAN_STATE(plan, struct search)->found;
    struct wanted wanted = {.value = plan_word(plan, 2)};
    int64_t rank = 1, count = -1;
    enum plan_next next;
    for (uint32_t i = 3; i < plan->words->count; i += 2)
        if (!read_lpos_option(plan, i, &rank, &count, &wanted.span))
            return PLAN_REPLIED;
    const int64_t skip = (rank < 0 ? -rank : rank) - 1;
    wanted.flags = rank < 0 ? TORC_REVERSE : 0;
    wanted.limit = count == 0 ? 0 : (uint64_t)skip + (uint64_t)(count < 0 ? 1 : count);
    if (!search_complete(plan, wanted, &next))
        return next;
    const int64_t matches = found->count > skip ? found->count - skip : 0;
    if (count >= 0)
        reply_array(plan->reply, (size_t)matches);
    else if (matches == 0)
        reply_null(plan->reply);
    struct walk walk = walk_of(found);
    for (int64_t i = 0; next_rank(&walk, &rank); i++)
        if (i >= skip)
            reply_number(plan->reply, rank);
    return PLAN_REPLIED;
}

static enum plan_next plan_lrem(struct plan *plan)
{
    enum plan_next next;
    int64_t count;
    if (!plan_number(plan, 2, &count))
        return PLAN_REPLIED;
    const struct wanted wanted = {.value = plan_word(plan, 3),
        .flags = TORC_REMOVES | TORC_COUNTS | (count < 0 ? TORC_REVERSE : 0),
        .limit = count < 0 ? 0 - (uint64_t)count : (uint64_t)count};
    if (search_complete(plan, wanted, &next))
        reply_number(plan->reply, PLAN_STATE(plan, struct search)->found.count);
    return next;
}

static enum plan_next plan_linsert(struct plan *plan)
{
    const struct selection *found = &PLAN_STATE(plan, struct search)->found;
    const bool is_after = word_is(plan_word(plan, 2), "after");
    enum plan_next next;
    int64_t rank;
    if (!is_after && !word_is(plan_word(plan, 2), "before"))
        return plan_refuse(plan, ERROR_SYNTAX);
    if (found->is_whole) {
        reply_number(plan->reply, plan->done->number);
        return PLAN_REPLIED;
    }
    if (!search_complete(plan, (struct wanted){.value = plan_word(plan, 3), .limit = 1}, &next))
        return and_more(next);
    struct walk walk = walk_of(found);
    if (!next_rank(&walk, &rank)) {
        reply_number(plan->reply, found->exists ? -1 : 0);
        return PLAN_REPLIED;
    }
    list_add(plan, TORC_DO_INSERT, rank + is_after)->value = word_bytes(plan_word(plan, 4));
    return PLAN_LAST;
}

const struct command_kind list_kinds[] = {
    {"lindex", 3, READS, 1, 1, 1, .group = "list", .summary = "reads the element at an index",
        .plan = plan_lindex},
    {"linsert", 5, WRITES, 1, 1, 1, .group = "list",
        .summary = "adds an element before or after another", .plan = plan_linsert},
    {"llen", 2, READS_FAST, 1, 1, 1, .group = "list", .summary = "counts the elements",
        .plan = plan_llen},
    {"lpos", -3, READS, 1, 1, 1, .group = "list", .summary = "finds the indexes of an element",
        .plan = plan_lpos},
    {"lpush", -3, WRITES_FAST, 1, 1, 1, .group = "list", .summary = "adds elements at the front",
        .plan = plan_lpush},
    {"lpushx", -3, WRITES_FAST, 1, 1, 1, .group = "list",
        .summary = "adds elements at the front of a list that exists", .plan = plan_lpushx},
    {"lrange", 4, READS, 1, 1, 1, .group = "list", .summary = "reads a range of elements",
        .plan = plan_lrange},
    {"lrem", 4, WRITES, 1, 1, 1, .group = "list", .summary = "removes elements that have a value",
        .plan = plan_lrem},
    {"lset", 4, WRITES, 1, 1, 1, .group = "list", .summary = "writes the element at an index",
        .plan = plan_lset},
    {"ltrim", 4, WRITES, 1, 1, 1, .group = "list",
        .summary = "removes the elements outside a range", .plan = plan_ltrim},
    {"rpush", -3, WRITES_FAST, 1, 1, 1, .group = "list", .summary = "adds elements at the back",
        .plan = plan_rpush},
    {"rpushx", -3, WRITES_FAST, 1, 1, 1, .group = "list",
        .summary = "adds elements at the back of a list that exists", .plan = plan_rpushx},
    {.name = NULL},
};
