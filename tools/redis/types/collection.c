/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/redis/types/collection.h"

/* ---- words ---- */

bool plan_number(struct plan *plan, uint32_t i, int64_t *number)
{
    return plan_number_from(plan, i, INT64_MIN, ERROR_NOT_A_NUMBER, number);
}

bool plan_number_from(
    struct plan *plan, uint32_t i, int64_t min, const char *error, int64_t *number)
{
    if (word_number(plan_word(plan, i), number) && *number >= min)
        return true;
    (void)plan_refuse(plan, error);
    return false;
}

enum plan_next plan_refuse_arity(struct plan *plan, const char *name)
{
    reply_error(plan->reply, "ERR wrong number of arguments for '%s' command", name);
    return PLAN_REPLIED;
}

/* ---- keys and members ---- */

bool plan_other_type(struct plan *plan, const struct torc_done *done, enum torc_type type)
{
    if (done->type == TORC_TYPE_NONE || done->type == type)
        return false;
    (void)plan_refuse(plan, ERROR_WRONG_TYPE);
    return true;
}

struct torc_action *member_find(
    struct plan *plan, enum torc_do verb, enum torc_type type, struct word key, struct word text)
{
    uint8_t room[TORC_NAME_BYTES_MAX];
    struct torc_bytes name = redis_name(word_bytes(text), room);
    if (name.data == room)
        name = plan_copy(plan, room, name.bytes);
    struct torc_action *action = plan_add(plan, verb, type, key);
    action->name = name;
    return action;
}

struct torc_action *member_set(
    struct plan *plan, enum torc_type type, struct word key, struct redis_member member)
{
    const size_t bytes = redis_value_room(type, member);
    uint8_t *room = bytes != 0 ? plan_take(plan, bytes) : NULL;
    struct torc_action *action = member_find(plan, TORC_DO_SET, type, key, word_from(member.text));
    if (bytes == 0 || room != NULL)
        action->value = redis_value(type, member, room);
    return action;
}

struct torc_bytes member_payload(
    enum torc_type type, struct word text, const struct torc_done *done)
{
    uint8_t room[TORC_NAME_BYTES_MAX];
    const struct torc_element element = {redis_name(word_bytes(text), room), done->value};
    return redis_member(type, element).payload;
}

struct torc_bytes score_payload(struct plan *plan, double score)
{
    uint8_t bytes[TORC_SCORE_BYTES];
    torc_score_write(score, bytes);
    return plan_copy(plan, bytes, sizeof bytes);
}

double score_of(struct torc_bytes payload)
{
    return payload.bytes >= TORC_SCORE_BYTES ? torc_score_read(payload.data) : 0;
}

/* ---- batches ---- */

bool batch_next(const struct plan *plan, struct batch *batch, uint32_t total)
{
    const uint32_t left = total - batch->to;
    batch->from = batch->to;
    batch->to += left < plan->portion ? left : plan->portion;
    batch->total = total;
    return left != 0;
}

enum plan_next batch_reads(const struct batch *batch)
{
    return batch->to == batch->total ? PLAN_LAST : PLAN_MORE;
}

enum plan_next batch_writes(const struct batch *batch)
{
    return batch->to == batch->total ? PLAN_LAST : PLAN_PART;
}

/* ---- selections ---- */

struct torc_action range_of(const struct plan *plan, enum torc_type type, struct word key)
{
    return (struct torc_action){.verb = TORC_DO_RANGE,
        .type = (uint8_t)type,
        .bucket = plan->bucket,
        .key = word_bytes(key),
        .last_number = -1};
}

void range_clear(struct torc_action *range)
{
    *range = (struct torc_action){.verb = TORC_DO_RANGE,
        .type = range->type,
        .bucket = range->bucket,
        .key = range->key,
        .number = 1};
}

void range_limit(struct torc_action *range, int64_t skip, int64_t limit)
{
    if (skip < 0 || skip > UINT32_MAX || limit == 0) {
        range_clear(range);
        return;
    }
    range->skip = (uint32_t)skip;
    range->limit = limit < 0 || limit > UINT32_MAX ? 0 : (uint32_t)limit;
}

enum plan_next selection_ask(
    struct plan *plan, struct selection *selection, const struct torc_action *range)
{
    struct torc_action *action = plan_add(plan, TORC_DO_RANGE, range->type, word_from(range->key));
    *action = *range;
    selection->is_asked = true;
    if (plan->portion == PLAN_WHOLE)
        return PLAN_LAST;
    const uint32_t taken = (uint32_t)selection->count;
    const bool by_rank = (range->flags & (TORC_BY_NAME | TORC_BY_SCORE)) == 0;
    action->flags |= TORC_PARTLY;
    if (range->limit != 0)
        action->limit -= taken;
    if ((range->flags & TORC_REMOVES) == 0) {
        action->skip += taken;
        return PLAN_MORE;
    }
    /* The elements behind the removed ones have moved to the front. */
    if (by_rank && range->number < 0)
        action->number += taken;
    if (by_rank && range->last_number >= 0)
        action->last_number -= taken;
    return PLAN_PART;
}

void selection_take(struct plan *plan, struct selection *selection, const struct torc_done *done)
{
    selection->is_asked = false;
    selection->is_whole = !done->more;
    selection->exists |= done->type != TORC_TYPE_NONE;
    selection->count += done->number;
    struct piece *piece = done->elements.bytes != 0 ? plan_take(plan, sizeof *piece) : NULL;
    if (piece == NULL)
        return;
    *piece = (struct piece){.elements = done->elements};
    if (selection->last != NULL)
        selection->last->next = piece;
    else
        selection->first = piece;
    selection->last = piece;
}

bool selection_complete(struct plan *plan, struct selection *selection,
    const struct torc_action *range, enum plan_next *next)
{
    *next = PLAN_REPLIED;
    if (selection->is_asked) {
        if (plan_wrong_type(plan, plan->done))
            return false;
        selection_take(plan, selection, plan->done);
    }
    selection->is_whole |= plan->must_stop;
    if (!selection->is_whole)
        *next = selection_ask(plan, selection, range);
    return selection->is_whole;
}

struct walk walk_of(const struct selection *selection)
{
    return (struct walk){.piece = selection->first, .last = selection->last};
}

bool walk_next(struct walk *walk, struct torc_element *element)
{
    while (!torc_elements_next(&walk->rest, element)) {
        if (walk->piece == NULL)
            return false;
        walk->rest = walk->piece->elements;
        /* A plan that began again may have left a piece behind the last one. */
        walk->piece = walk->piece != walk->last ? walk->piece->next : NULL;
    }
    return true;
}

/* ---- replies ---- */

static bool is_nested(const struct reply *reply, enum shape shape)
{
    return shape == SHAPE_NESTED || (shape == SHAPE_PAIRS && reply->is_resp3);
}

void reply_members(struct reply *reply, enum shape shape, size_t count)
{
    if (shape == SHAPE_COUNT)
        reply_number(reply, (int64_t)count);
    else if (shape == SHAPE_SET)
        reply_set(reply, count);
    else if (shape == SHAPE_MAP)
        reply_map(reply, count);
    else if (shape == SHAPE_TEXTS || shape == SHAPE_VALUES || is_nested(reply, shape))
        reply_array(reply, count);
    else
        reply_array(reply, 2 * count);
}

static void reply_payload(struct reply *reply, enum torc_type type, struct torc_bytes payload)
{
    if (type == TORC_TYPE_SORTED)
        reply_double(reply, score_of(payload));
    else
        reply_bytes(reply, payload);
}

void reply_member(
    struct reply *reply, enum shape shape, enum torc_type type, struct redis_member member)
{
    if (shape == SHAPE_COUNT)
        return;
    if (is_nested(reply, shape))
        reply_array(reply, 2);
    if (shape != SHAPE_VALUES)
        reply_bytes(reply, member.text);
    if (shape != SHAPE_TEXTS && shape != SHAPE_SET)
        reply_payload(reply, type, member.payload);
}

void reply_selected(
    struct reply *reply, enum shape shape, enum torc_type type, const struct selection *selection)
{
    struct torc_element element;
    for (struct walk walk = walk_of(selection); walk_next(&walk, &element);)
        reply_member(reply, shape, type, redis_member(type, element));
}

void reply_selection(
    struct reply *reply, enum shape shape, enum torc_type type, const struct selection *selection)
{
    reply_members(reply, shape, (size_t)selection->count);
    reply_selected(reply, shape, type, selection);
}

/* ---- whole plans ---- */

enum plan_next plan_range(struct plan *plan, struct torc_action range, enum shape shape)
{
    struct selection *selection = PLAN_STATE(plan, struct selection);
    enum plan_next next;
    if (shape == SHAPE_COUNT)
        range.flags |= TORC_COUNTS;
    if (selection_complete(plan, selection, &range, &next))
        reply_selection(plan->reply, shape, range.type, selection);
    return next;
}

enum plan_next plan_length(struct plan *plan, enum torc_type type)
{
    if (plan->round == 0) {
        plan_look(plan, plan_word(plan, 1));
        return PLAN_LAST;
    }
    if (!plan_other_type(plan, plan->done, type))
        reply_number(plan->reply, plan->done->number);
    return PLAN_REPLIED;
}

enum plan_next plan_remove(struct plan *plan, enum torc_type type)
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
    for (uint32_t i = batch->from; i < batch->to; i++)
        (void)member_find(plan, TORC_DO_UNSET, type, plan_word(plan, 1), plan_word(plan, 2 + i));
    return batch_writes(batch);
}

enum plan_next plan_find_one(struct plan *plan, enum torc_type type, enum finding finding)
{
    struct batch *batch = PLAN_STATE(plan, struct batch);
    if (plan_met_other_type(plan))
        return PLAN_REPLIED;
    for (uint32_t i = 0; i < plan->count; i++) {
        const bool is_found = plan->done[i].status == TORC_STATUS_OK;
        const struct torc_bytes payload =
            member_payload(type, plan_word(plan, 2 + batch->from + i), &plan->done[i]);
        if (finding != FINDS_PAYLOAD)
            reply_number(plan->reply, finding == FINDS_LENGTH ? (int64_t)payload.bytes : is_found);
        else if (is_found)
            reply_payload(plan->reply, type, payload);
        else
            reply_null(plan->reply);
    }
    if (!batch_next(plan, batch, plan->words->count - 2))
        return PLAN_REPLIED;
    for (uint32_t i = batch->from; i < batch->to; i++)
        member_find(plan, TORC_DO_ELEMENT, type, plan_word(plan, 1), plan_word(plan, 2 + i))
            ->flags = finding == FINDS_PRESENCE ? TORC_NO_VALUES : 0;
    return batch_reads(batch);
}

enum plan_next plan_find_each(struct plan *plan, enum torc_type type, enum finding finding)
{
    if (plan->round == 1 && plan->done->status != TORC_STATUS_WRONG_TYPE)
        reply_array(plan->reply, plan->words->count - 2);
    return plan_find_one(plan, type, finding);
}
