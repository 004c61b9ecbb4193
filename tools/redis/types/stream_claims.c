/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The commands that change pending entries: XACK, XCLAIM and XAUTOCLAIM. Word 1 is the key, word 2
 * the group.
 */
#include "tools/redis/types/stream.h"

#define AUTOCLAIM_COUNT    100
#define AUTOCLAIM_EXAMINES 10 /* pending entries, per entry that it may take */

/* ---- XACK ---- */

/* Redis looks at the ids only if the group exists. */
static enum plan_next refuse_ids(struct plan *plan)
{
    if (plan->round == 0) {
        (void)plan_push(plan, group_find(plan, plan_word(plan, 1), plan_word(plan, 2)));
        return PLAN_LAST;
    }
    if (plan->done->status == TORC_STATUS_OK)
        return plan_refuse(plan, ERROR_STREAM_ID);
    reply_number(plan->reply, 0);
    return PLAN_REPLIED;
}

enum plan_next plan_xack(struct plan *plan)
{
    struct batch *batch = PLAN_STATE(plan, struct batch);
    struct redis_id id;
    if (!group_names_fit(plan, 2, 1) || plan_met_other_type(plan))
        return PLAN_REPLIED;
    for (uint32_t i = 3; i < plan->words->count && batch->total == 0; i++)
        if (!word_id(plan_word(plan, i), 0, &id))
            return refuse_ids(plan);
    for (uint32_t i = 0; i < plan->count; i++)
        batch->sum += plan->done[i].status == TORC_STATUS_OK;
    if (!batch_next(plan, batch, plan->words->count - 3)) {
        reply_number(plan->reply, batch->sum);
        return PLAN_REPLIED;
    }
    for (uint32_t i = batch->from; i < batch->to; i++) {
        (void)word_id(plan_word(plan, 3 + i), 0, &id);
        (void)plan_push(plan, (struct torc_action){.verb = WIRE_DO_ACK,
                                  .type = TORC_TYPE_STREAM,
                                  .bucket = plan->bucket,
                                  .flags = TORC_GROUPS,
                                  .key = word_bytes(plan_word(plan, 1)),
                                  .name = word_bytes(plan_word(plan, 2)),
                                  .value = id_name(plan, id)});
    }
    return batch_writes(batch);
}

/* ---- what both claims share ---- */

struct claiming {
    struct torc_action action;
    struct wire_claim claim;
};

/* Word 4 is the least idle time. False, after `error`. */
static bool claiming_begin(struct plan *plan, struct claiming *claiming, const char *error)
{
    int64_t idle_ms;
    if (!group_names_fit(plan, 2, 2) || !plan_number_from(plan, 4, INT64_MIN, error, &idle_ms))
        return false;
    claiming->action = consumer_action(plan, WIRE_DO_CLAIM, plan_word(plan, 1), 2);
    claiming->claim = (struct wire_claim){.idle_ms = idle_ms > 0 ? (uint64_t)idle_ms : 0,
        .delivered_ms = plan->now_ms,
        .deliveries = -1};
    return true;
}

static void claiming_add(struct plan *plan, struct claiming *claiming, struct redis_id id)
{
    redis_id_write(id, claiming->claim.id);
    claiming->action.value = plan_copy(plan, &claiming->claim, sizeof claiming->claim);
    (void)queries_add(plan, PLAN_STATE(plan, struct queries), claiming->action);
}

/* Replies with the entries that were claimed, or with the ids of the deleted ones. */
static void reply_claimed(struct reply *reply, const struct query *first, bool wants_deleted)
{
    struct torc_element entry;
    size_t count = 0;
    for (const struct query *i = first; i != NULL; i = i->next)
        for (struct walk walk = walk_of(&i->found); walk_next(&walk, &entry);)
            count += entry_is_deleted(entry) == wants_deleted;
    reply_array(reply, count);
    for (const struct query *i = first; i != NULL; i = i->next) {
        for (struct walk walk = walk_of(&i->found); walk_next(&walk, &entry);) {
            if (entry_is_deleted(entry) != wants_deleted)
                continue;
            if (wants_deleted || (i->action.flags & TORC_NO_VALUES) != 0)
                reply_id(reply, entry_id(entry));
            else
                reply_entry(reply, entry);
        }
    }
}

/* ---- XCLAIM ---- */

/* Reads the option at word *i, with its value. False, after an error. */
static bool read_claim_option(struct plan *plan, uint32_t *i, struct claiming *claiming)
{
    const struct word word = plan_word(plan, *i);
    const bool has_value = *i + 1 < plan->words->count, is_idle = word_is(word, "idle");
    struct wire_claim *claim = &claiming->claim;
    struct redis_id id;
    int64_t ms;
    if (word_is(word, "force")) {
        claim->forces = 1;
    } else if (word_is(word, "justid")) {
        claiming->action.flags |= TORC_NO_VALUES;
    } else if (has_value && (is_idle || word_is(word, "time"))) {
        if (!plan_number_from(plan, ++*i, INT64_MIN,
                is_idle ? "ERR Invalid IDLE option argument for XCLAIM"
                        : "ERR Invalid TIME option argument for XCLAIM",
                &ms))
            return false;
        const uint64_t at_ms = is_idle ? plan->now_ms - (uint64_t)ms : (uint64_t)ms;
        claim->delivered_ms = at_ms < plan->now_ms ? at_ms : plan->now_ms;
    } else if (has_value && word_is(word, "retrycount")) {
        return plan_number_from(plan, ++*i, INT64_MIN,
            "ERR Invalid RETRYCOUNT option argument for XCLAIM", &claim->deliveries);
    } else if (!has_value || !word_is(word, "lastid")) {
        reply_error(plan->reply, "ERR Unrecognized XCLAIM option '%.*s'", WORD_UP_TO(word, 128));
        return false;
    } else if (word_id(plan_word(plan, ++*i), 0, &id)) {
        redis_id_write(id, claim->last_id);
    } else {
        (void)plan_refuse(plan, ERROR_STREAM_ID);
        return false;
    }
    return true;
}

/* False, after an error. */
static bool add_claims(struct plan *plan)
{
    struct claiming claiming;
    struct redis_id id;
    uint32_t end = 5;
    if (!claiming_begin(plan, &claiming, "ERR Invalid min-idle-time argument for XCLAIM"))
        return false;
    while (end < plan->words->count && word_id(plan_word(plan, end), 0, &id))
        end++;
    for (uint32_t i = end; i < plan->words->count; i++)
        if (!read_claim_option(plan, &i, &claiming))
            return false;
    if (end == 5) /* no entry has this id, but LASTID takes effect */
        claiming_add(plan, &claiming, (struct redis_id){0});
    for (uint32_t i = 5; i < end && word_id(plan_word(plan, i), 0, &id); i++)
        claiming_add(plan, &claiming, id);
    return true;
}

/* Redis reports a missing group before wrong words. */
enum plan_next plan_xclaim(struct plan *plan)
{
    struct queries *queries = PLAN_STATE(plan, struct queries);
    enum plan_next next;
    if (plan->round == 0 && !add_claims(plan)) {
        reply_rewind(plan->reply, 0);
        (void)queries_add(plan, queries, group_find(plan, plan_word(plan, 1), plan_word(plan, 2)));
    }
    if (!queries_complete(plan, queries, &next) ||
        group_is_missing(plan, &queries->first->done, plan_word(plan, 1), 2))
        return next;
    if (queries->first->action.verb == WIRE_DO_CLAIM)
        reply_claimed(plan->reply, queries->first, false);
    else
        (void)add_claims(plan);
    return PLAN_REPLIED;
}

/* ---- XAUTOCLAIM ---- */

/* Returns an error, or NULL. */
static const char *add_autoclaim(struct plan *plan, struct claiming *claiming)
{
    struct torc_action bound = {0};
    int64_t count = AUTOCLAIM_COUNT;
    const char *error = stream_bound(plan, plan_word(plan, 5), TORC_AFTER_FIRST, &bound);
    if (error != NULL)
        return error;
    for (uint32_t i = 6; i < plan->words->count; i++) {
        if (word_is(plan_word(plan, i), "justid"))
            claiming->action.flags |= TORC_NO_VALUES;
        else if (!word_is(plan_word(plan, i), "count") || ++i == plan->words->count)
            return ERROR_SYNTAX;
        else if (!word_number(plan_word(plan, i), &count) || count < 1 ||
                 count > INT64_MAX / TORC_ID_BYTES)
            return "ERR COUNT must be > 0";
    }
    const uint32_t most = UINT32_MAX / AUTOCLAIM_EXAMINES;
    claiming->action.limit = count < most ? (uint32_t)count : most;
    claiming->action.skip = AUTOCLAIM_EXAMINES * claiming->action.limit;
    const struct redis_id first = redis_id_read(bound.name);
    claiming_add(plan, claiming, bound.flags != 0 ? id_after(first) : first);
    return NULL;
}

enum plan_next plan_xautoclaim(struct plan *plan)
{
    struct queries *queries = PLAN_STATE(plan, struct queries);
    enum plan_next next;
    if (plan->round == 0) {
        struct claiming claiming;
        if (!claiming_begin(plan, &claiming, "ERR Invalid min-idle-time argument for XAUTOCLAIM"))
            return PLAN_REPLIED;
        const char *error = add_autoclaim(plan, &claiming);
        if (error != NULL)
            return plan_refuse(plan, error);
    }
    if (!queries_complete(plan, queries, &next) ||
        group_is_missing(plan, &queries->first->done, plan_word(plan, 1), 2))
        return next;
    reply_array(plan->reply, 3);
    reply_id(plan->reply, queries->first->done.value);
    reply_claimed(plan->reply, queries->first, false);
    reply_claimed(plan->reply, queries->first, true);
    return PLAN_REPLIED;
}
