/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Members of hashes, sets and sorted sets, step by step or at random.
 */
#include <inttypes.h>
#include <stdio.h>

#include <xxhash.h>

#include "tools/redis/types/collection.h"

#define PATTERN_BYTES_MAX 2048u
#define REPEATED_MAX      100000 /* members of a negative count */

/* ---- HSCAN, SSCAN, ZSCAN ---- */

struct scan_options {
    struct word pattern; /* `at` is NULL: none */
    int64_t count;
};

static bool read_cursor(struct word word, int64_t *cursor)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < word.bytes; i++)
        if (word.at[i] < '0' || word.at[i] > '9' || __builtin_mul_overflow(sum, 10u, &sum) ||
            __builtin_add_overflow(sum, (unsigned)(word.at[i] - '0'), &sum))
            return false;
    *cursor = (int64_t)(sum & INT64_MAX);
    return true;
}

/* Returns an error, or NULL. */
static const char *read_scan_options(const struct plan *plan, struct scan_options *options)
{
    for (uint32_t i = 3; i < plan->words->count; i += 2) {
        if (i + 1 == plan->words->count)
            return ERROR_SYNTAX;
        const struct word name = plan_word(plan, i), value = plan_word(plan, i + 1);
        if (word_is(name, "match") && value.bytes > PATTERN_BYTES_MAX)
            return "ERR the pattern has more than 2048 bytes";
        if (word_is(name, "match"))
            options->pattern = value;
        else if (!word_is(name, "count"))
            return ERROR_SYNTAX;
        else if (!word_number(value, &options->count))
            return ERROR_NOT_A_NUMBER;
        if (options->count < 1)
            return ERROR_SYNTAX;
    }
    return NULL;
}

static bool next_match(struct torc_bytes *elements, enum torc_type type, struct word pattern,
    struct redis_member *member)
{
    for (struct torc_element element; torc_elements_next(elements, &element);) {
        *member = redis_member(type, element);
        if (pattern.at == NULL || word_matches(word_from(member->text), pattern))
            return true;
    }
    return false;
}

static void reply_step(
    struct reply *reply, enum torc_type type, struct word pattern, const struct torc_done *done)
{
    char cursor[24];
    struct redis_member member;
    size_t count = 0;
    for (struct torc_bytes rest = done->elements; next_match(&rest, type, pattern, &member);)
        count++;
    snprintf(cursor, sizeof cursor, "%" PRId64, done->number);
    reply_array(reply, 2);
    reply_text(reply, cursor);
    reply_members(reply, type == TORC_TYPE_SET ? SHAPE_TEXTS : SHAPE_FLAT, count);
    for (struct torc_bytes rest = done->elements; next_match(&rest, type, pattern, &member);) {
        reply_bytes(reply, member.text);
        if (type == TORC_TYPE_HASH)
            reply_bytes(reply, member.payload);
        else if (type == TORC_TYPE_SORTED)
            reply_double_text(reply, score_of(member.payload));
    }
}

enum plan_next plan_scan_members(struct plan *plan, enum torc_type type)
{
    struct scan_options options = {.count = 10};
    const char *error = read_scan_options(plan, &options);
    int64_t cursor;
    if (!read_cursor(plan_word(plan, 2), &cursor))
        return plan_refuse(plan, "ERR invalid cursor");
    if (plan->round == 0) {
        struct torc_action *action = plan_add(plan, TORC_DO_RANGE, type, plan_word(plan, 1));
        action->flags = TORC_BY_CURSOR | (plan->portion != PLAN_WHOLE ? TORC_PARTLY : 0);
        action->number = cursor;
        range_limit(action, 0, error != NULL ? 1 : options.count);
        return PLAN_LAST;
    }
    if (plan_met_other_type(plan))
        return PLAN_REPLIED;
    /* Redis looks at the options only if the key exists. */
    if (error != NULL && plan->done->type != TORC_TYPE_NONE)
        return plan_refuse(plan, error);
    reply_step(plan->reply, type, options.pattern, plan->done);
    return PLAN_REPLIED;
}

/* ---- HRANDFIELD, SRANDMEMBER, ZRANDMEMBER, SPOP ---- */

enum draw {
    DRAW_DISTINCT,
    DRAW_REPEATING,
    DRAW_REMOVING,
};

struct sample {
    struct selection selection;
    struct batch batch;
    uint32_t size; /* of the collection */
};

static uint64_t chance(const struct plan *plan, uint32_t i)
{
    return XXH3_64bits_withSeed(&i, sizeof i, plan->random);
}

static bool are_coprime(uint64_t one, uint64_t other)
{
    while (other != 0) {
        const uint64_t rest = one % other;
        one = other;
        other = rest;
    }
    return one == 1;
}

/* Steps that have no divisor in common with the size reach each rank once, and need no memory. */
static void ask_ranks(
    struct plan *plan, const struct sample *sample, enum torc_type type, enum draw draw)
{
    const uint64_t size = sample->size, start = chance(plan, 0) % size;
    uint64_t step = chance(plan, 1) % size;
    while (!are_coprime(step, size))
        step++;
    for (uint32_t i = sample->batch.from; i < sample->batch.to; i++) {
        struct torc_action *action = plan_add(plan, TORC_DO_RANGE, type, plan_word(plan, 1));
        uint64_t rank = (start + i * step) % size;
        if (draw != DRAW_DISTINCT)
            rank = chance(plan, i) % (draw == DRAW_REMOVING ? size - i : size);
        action->number = action->last_number = (int64_t)rank;
        action->flags = draw == DRAW_REMOVING ? TORC_REMOVES : 0;
    }
}

/* Draws `count` members into the state's selection. False: the plan returns `next`. */
static bool sample_complete(
    struct plan *plan, enum torc_type type, enum draw draw, int64_t count, enum plan_next *next)
{
    struct sample *sample = PLAN_STATE(plan, struct sample);
    *next = PLAN_REPLIED;
    if (plan->round == 0) {
        plan_look(plan, plan_word(plan, 1));
        *next = PLAN_MORE;
        return false;
    }
    if (plan->round == 1 && plan_other_type(plan, plan->done, type))
        return false;
    if (plan->round == 1)
        sample->size = (uint32_t)plan->done->number;
    if (sample->size == 0)
        return true;
    plan->may_stop = draw == DRAW_REMOVING;
    if (draw != DRAW_REPEATING && count >= sample->size) {
        struct torc_action range = range_of(plan, type, plan_word(plan, 1));
        range.flags = draw == DRAW_REMOVING ? TORC_REMOVES : 0;
        range.limit = sample->size;
        return selection_complete(plan, &sample->selection, &range, next);
    }
    for (uint32_t i = 0; i < plan->count && plan->round > 1; i++)
        selection_take(plan, &sample->selection, &plan->done[i]);
    if (plan->must_stop || !batch_next(plan, &sample->batch, (uint32_t)count))
        return true;
    ask_ranks(plan, sample, type, draw);
    *next = draw == DRAW_REMOVING ? batch_writes(&sample->batch) : batch_reads(&sample->batch);
    return false;
}

static enum plan_next plan_sample(
    struct plan *plan, enum torc_type type, enum draw draw, int64_t count, enum shape shape)
{
    const struct selection *selection = &PLAN_STATE(plan, struct sample)->selection;
    enum plan_next next;
    if (!sample_complete(plan, type, draw, count, &next))
        return next;
    if (plan->words->count > 2)
        reply_selection(plan->reply, shape, type, selection);
    else if (selection->count == 0)
        reply_null(plan->reply);
    else
        reply_selected(plan->reply, shape, type, selection);
    return PLAN_REPLIED;
}

enum plan_next plan_random_members(struct plan *plan, enum torc_type type)
{
    const uint32_t words = plan->words->count;
    int64_t count = 1;
    if (words > 3 && type == TORC_TYPE_SET)
        return plan_refuse(plan, ERROR_SYNTAX);
    if (words > 2 && !plan_number(plan, 2, &count))
        return PLAN_REPLIED;
    if (count == INT64_MIN)
        return plan_refuse(plan, ERROR_LOWEST_NUMBER);
    if (words > 4 || (words == 4 && !word_is(plan_word(plan, 3),
                                        type == TORC_TYPE_HASH ? "withvalues" : "withscores")))
        return plan_refuse(plan, ERROR_SYNTAX);
    if (count < -REPEATED_MAX)
        return plan_refuse(plan, "ERR value is out of range: torc repeats up to 100000 members");
    return plan_sample(plan, type, count < 0 ? DRAW_REPEATING : DRAW_DISTINCT,
        count < 0 ? -count : count, words == 4 ? SHAPE_PAIRS : SHAPE_TEXTS);
}

enum plan_next plan_pop_random(struct plan *plan)
{
    int64_t count = 1;
    if (plan->words->count > 3)
        return plan_refuse(plan, ERROR_SYNTAX);
    if (plan->words->count == 3 && !plan_number_from(plan, 2, 0, ERROR_NOT_POSITIVE, &count))
        return PLAN_REPLIED;
    return plan_sample(plan, TORC_TYPE_SET, DRAW_REMOVING, count, SHAPE_SET);
}
