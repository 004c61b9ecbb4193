/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The commands that read streams. The plan of XREAD does not wait.
 */
#include "tools/redis/types/stream.h"

static const struct redis_id highest = {UINT64_MAX, UINT64_MAX};

static void reply_entry(struct reply *reply, struct torc_element entry)
{
    struct torc_bytes text;
    size_t texts = 0;
    for (struct torc_bytes rest = entry.value; redis_entry_next(&rest, &text);)
        texts++;
    reply_array(reply, 2);
    reply_id(reply, entry.name);
    reply_array(reply, texts);
    while (redis_entry_next(&entry.value, &text))
        reply_bytes(reply, text);
}

static void reply_entries(struct reply *reply, const struct selection *selection)
{
    struct torc_element entry;
    reply_array(reply, (size_t)selection->count);
    for (struct walk walk = walk_of(selection); walk_next(&walk, &entry);)
        reply_entry(reply, entry);
}

static struct torc_action range_of_ids(const struct plan *plan, struct word key)
{
    struct torc_action range = range_of(plan, TORC_TYPE_STREAM, key);
    range.flags = TORC_BY_NAME;
    range.last_number = 0;
    return range;
}

/* ---- XRANGE, XREVRANGE ---- */

/* `side` is TORC_AFTER_FIRST or TORC_BEFORE_LAST. Returns an error, or NULL. */
static const char *read_bound(
    struct plan *plan, struct word word, uint32_t side, struct torc_action *range)
{
    const bool is_first = side == TORC_AFTER_FIRST, excludes = word.bytes > 1 && word.at[0] == '(';
    const uint64_t edge = is_first ? UINT64_MAX : 0;
    struct redis_id id = {0};
    if (word_is(word, "+"))
        id = highest;
    else if (!word_is(word, "-") &&
             !word_id((struct word){word.at + excludes, word.bytes - excludes}, ~edge, &id))
        return ERROR_STREAM_ID;
    if (excludes && id.ms == edge && id.count == edge)
        return is_first ? "ERR invalid start ID for the interval"
                        : "ERR invalid end ID for the interval";
    *(is_first ? &range->name : &range->last) = id_name(plan, id);
    range->flags |= excludes ? side : 0;
    return NULL;
}

static enum plan_next list(struct plan *plan, uint32_t direction)
{
    struct selection *selection = PLAN_STATE(plan, struct selection);
    struct torc_action range = range_of_ids(plan, plan_word(plan, 1));
    const uint32_t first = direction == TORC_REVERSE ? 3 : 2;
    const char *error = read_bound(plan, plan_word(plan, first), TORC_AFTER_FIRST, &range);
    int64_t count = INT64_MAX;
    enum plan_next next;
    if (error == NULL)
        error = read_bound(plan, plan_word(plan, 5 - first), TORC_BEFORE_LAST, &range);
    for (uint32_t i = 4; i < plan->words->count && error == NULL; i += 2) {
        if (i + 1 == plan->words->count || !word_is(plan_word(plan, i), "count"))
            error = ERROR_SYNTAX;
        else if (!word_number(plan_word(plan, i + 1), &count))
            error = ERROR_NOT_A_NUMBER;
    }
    if (error != NULL)
        return plan_refuse(plan, error);
    range.flags |= direction;
    range_limit(&range, 0, count < 0 ? 0 : count);
    if (!selection_complete(plan, selection, &range, &next))
        return next;
    if (count <= 0 && selection->exists)
        reply_null_array(plan->reply);
    else
        reply_entries(plan->reply, selection);
    return PLAN_REPLIED;
}

enum plan_next plan_xrange(struct plan *plan)
{
    return list(plan, 0);
}

enum plan_next plan_xrevrange(struct plan *plan)
{
    return list(plan, TORC_REVERSE);
}

/* ---- XREAD ---- */

struct reading {
    uint32_t first, streams; /* the words that are keys; as many ids follow */
    int64_t count;           /* entries of each stream; 0 or less: all */
    struct selection *selection;
};

/* Returns an error, or NULL. */
static const char *read_options(const struct plan *plan, struct reading *reading)
{
    const uint32_t words = plan->words->count;
    int64_t timeout;
    for (uint32_t i = 1; i + 1 < words; i += 2) {
        const struct word name = plan_word(plan, i), value = plan_word(plan, i + 1);
        if (word_is(name, "streams")) {
            reading->first = i + 1;
            reading->streams = (words - reading->first) / 2;
            return (words - reading->first) % 2 == 0
                       ? NULL
                       : "ERR Unbalanced XREAD list of streams: for each stream key an ID or '$' "
                         "must be specified.";
        }
        if (word_is(name, "count")) {
            if (!word_number(value, &reading->count))
                return ERROR_NOT_A_NUMBER;
        } else if (!word_is(name, "block")) {
            return ERROR_SYNTAX;
        } else if (!word_number(value, &timeout)) {
            return "ERR timeout is not an integer or out of range";
        } else if (timeout < 0) {
            return "ERR timeout is negative";
        }
    }
    return ERROR_SYNTAX;
}

/* The entries to read of stream `i`: none, if its id is $ or wrong. Returns an error, or NULL. */
static const char *range_behind(
    struct plan *plan, const struct reading *reading, uint32_t i, struct torc_action *range)
{
    const struct word word = plan_word(plan, reading->first + reading->streams + i);
    struct redis_id id;
    *range = range_of_ids(plan, plan_word(plan, reading->first + i));
    if (word_id(word, 0, &id)) {
        range->flags |= TORC_AFTER_FIRST;
        range->name = id_name(plan, id);
        range_limit(range, 0, reading->count > 0 ? reading->count : -1);
        return NULL;
    }
    range_clear(range);
    if (word_is(word, ">"))
        return "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> "
               "<consumer> option.";
    return word_is(word, "$") ? NULL : ERROR_STREAM_ID;
}

static void reply_streams(struct plan *plan, const struct reading *reading)
{
    size_t streams = 0;
    for (uint32_t i = 0; i < reading->streams; i++)
        streams += reading->selection[i].count != 0;
    if (streams == 0)
        reply_null_array(plan->reply);
    else
        (plan->reply->is_resp3 ? reply_map : reply_array)(plan->reply, streams);
    for (uint32_t i = 0; i < reading->streams; i++) {
        if (reading->selection[i].count == 0)
            continue;
        if (!plan->reply->is_resp3)
            reply_array(plan->reply, 2);
        reply_bytes(plan->reply, word_bytes(plan_word(plan, reading->first + i)));
        reply_entries(plan->reply, &reading->selection[i]);
    }
}

enum plan_next plan_xread(struct plan *plan)
{
    struct reading *reading = PLAN_STATE(plan, struct reading);
    const struct torc_done *done = plan->done;
    struct torc_action range;
    const char *error = plan->round == 0 ? read_options(plan, reading) : NULL;
    if (error == NULL && plan->round == 0) {
        reading->selection = plan_take(plan, reading->streams * sizeof *reading->selection);
        if (reading->selection == NULL)
            return PLAN_REPLIED;
        for (uint32_t i = 0; i < reading->streams; i++)
            reading->selection[i] = (struct selection){0};
    }
    for (uint32_t i = 0; error == NULL && i < reading->streams; i++) {
        if (!reading->selection[i].is_asked)
            continue;
        error = done->status == TORC_STATUS_WRONG_TYPE ? ERROR_WRONG_TYPE
                                                       : range_behind(plan, reading, i, &range);
        selection_take(plan, &reading->selection[i], done++);
    }
    if (error != NULL)
        return plan_refuse(plan, error);
    /* All streams at once, or one piece in each round. */
    enum plan_next next = PLAN_REPLIED;
    for (uint32_t i = 0; i < reading->streams && next != PLAN_MORE; i++) {
        if (reading->selection[i].is_whole)
            continue;
        (void)range_behind(plan, reading, i, &range);
        next = selection_ask(plan, &reading->selection[i], &range);
    }
    if (next == PLAN_REPLIED)
        reply_streams(plan, reading);
    return next;
}

/* ---- XINFO ---- */

static void reply_figure(struct reply *reply, const char *name, int64_t number)
{
    reply_text(reply, name);
    reply_number(reply, number);
}

static void reply_end(struct reply *reply, const char *name, struct torc_bytes elements)
{
    struct torc_element entry;
    reply_text(reply, name);
    if (torc_elements_next(&elements, &entry))
        reply_entry(reply, entry);
    else
        reply_null(reply);
}

/* The first 7 pairs of both forms. */
static void reply_facts(struct reply *reply, const struct torc_done *look, struct torc_bytes oldest)
{
    struct torc_element entry = {0};
    (void)torc_elements_next(&oldest, &entry);
    reply_figure(reply, "length", look->number);
    reply_figure(reply, "radix-tree-keys", 0);
    reply_figure(reply, "radix-tree-nodes", 0);
    reply_text(reply, "last-generated-id");
    reply_id(reply, look->value);
    reply_pair(reply, "max-deleted-entry-id", "0-0");
    reply_figure(reply, "entries-added", look->number);
    reply_text(reply, "recorded-first-entry-id");
    reply_id(reply, entry.name);
}

/* Replies for XINFO STREAM. Round 0 has looked at the stream; `count` entries follow, or both ends.
 */
static enum plan_next describe(struct plan *plan, const int64_t *count)
{
    struct description {
        const struct torc_done *look;
        struct selection oldest;
    } *description = PLAN_STATE(plan, struct description);
    struct torc_action range = range_of(plan, TORC_TYPE_STREAM, plan_word(plan, 2));
    enum plan_next next;
    if (plan->round == 1)
        description->look = plan->done;
    range_limit(&range, 0, count == NULL ? 1 : *count == 0 ? -1 : *count);
    if (!selection_complete(plan, &description->oldest, &range, &next)) {
        range.flags = TORC_REVERSE;
        if (count == NULL && next != PLAN_REPLIED)
            *plan_add(plan, TORC_DO_RANGE, TORC_TYPE_STREAM, plan_word(plan, 2)) = range;
        return next;
    }
    const struct piece *first = description->oldest.first;
    const struct torc_bytes oldest = first != NULL ? first->elements : (struct torc_bytes){0};
    reply_map(plan->reply, count == NULL ? 10 : 9);
    reply_facts(plan->reply, description->look, oldest);
    if (count == NULL) {
        reply_figure(plan->reply, "groups", 0);
        reply_end(plan->reply, "first-entry", oldest);
        reply_end(plan->reply, "last-entry", plan->done[1].elements);
        return PLAN_REPLIED;
    }
    reply_text(plan->reply, "entries");
    reply_entries(plan->reply, &description->oldest);
    reply_text(plan->reply, "groups");
    reply_array(plan->reply, 0);
    return PLAN_REPLIED;
}

static enum plan_next describe_as_asked(struct plan *plan)
{
    const uint32_t words = plan->words->count;
    int64_t count = 10;
    if (words == 3)
        return describe(plan, NULL);
    if (!word_is(plan_word(plan, 3), "full") ||
        (words != 4 && (words != 6 || !word_is(plan_word(plan, 4), "count")))) {
        reply_error(plan->reply,
            "ERR unknown subcommand or wrong number of arguments for '%.*s'. Try XINFO HELP.",
            WORD_UP_TO(plan_word(plan, 1), 128));
        return PLAN_REPLIED;
    }
    if (words == 6 && !plan_number(plan, 5, &count))
        return PLAN_REPLIED;
    count = count < 0 ? 10 : count;
    return describe(plan, &count);
}

enum plan_next plan_xinfo(struct plan *plan)
{
    const struct word verb = plan_word(plan, 1);
    const uint32_t words = plan->words->count;
    const bool is_stream = word_is(verb, "stream"), is_groups = word_is(verb, "groups");
    if (word_is(verb, "help")) {
        reply_array(plan->reply, 1);
        reply_simple(plan->reply, "XINFO STREAM key [FULL [COUNT n]], XINFO GROUPS key");
        return PLAN_REPLIED;
    }
    if (!is_stream && !is_groups && !word_is(verb, "consumers")) {
        reply_error(
            plan->reply, "ERR unknown subcommand '%.*s'. Try XINFO HELP.", WORD_UP_TO(verb, 128));
        return PLAN_REPLIED;
    }
    if (is_stream ? words < 3 : words != (is_groups ? 3 : 4))
        return plan_refuse_arity(plan, is_stream   ? "xinfo|stream"
                                       : is_groups ? "xinfo|groups"
                                                   : "xinfo|consumers");
    if (plan->round == 0) {
        plan_look(plan, plan_word(plan, 2));
        return is_stream ? PLAN_MORE : PLAN_LAST;
    }
    if (plan->done->type != TORC_TYPE_STREAM)
        return plan_refuse(
            plan, plan->done->type == TORC_TYPE_NONE ? ERROR_NO_KEY : ERROR_WRONG_TYPE);
    if (is_stream)
        return describe_as_asked(plan);
    if (is_groups)
        reply_array(plan->reply, 0);
    else
        reply_error(plan->reply, "NOGROUP No such consumer group '%.*s' for key name '%.*s'",
            WORD_UP_TO(plan_word(plan, 3), 128), WORD_UP_TO(plan_word(plan, 2), 128));
    return PLAN_REPLIED;
}
