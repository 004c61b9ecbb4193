/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/redis/executor/long_strings.h"

#include <assert.h>
#include <string.h>

#include "engine/wire/actions.h"
#include "tools/common/redis_layout.h"
#include "tools/redis/executor/record.h"

#define ALMOST_LONG_BYTES (TORC_VALUE_BYTES_MAX - 8192u)
static_assert(REDIS_STRING_BYTES_MAX == WIRE_PIECES_MAX * REDIS_PIECE_BYTES, "all pieces");

/* An action of the plan. */
struct long_action {
    struct torc_action action;
    const struct torc_done *look; /* at its key before the round; or NULL */
    uint8_t *old;                 /* the long string that it returns; or NULL */
    size_t old_bytes;             /* that have been read */
    uint32_t result;              /* the index of its result in the rewritten round */
    bool splits, looks;
};

struct long_round {
    const struct long_round *before; /* the plan's last round, if that was rewritten too */
    enum { ROUND_LOOKS, ROUND_READS, ROUND_ACTS } stage;
    enum plan_next next;
    uint32_t count, reading;
    uint8_t piece; /* the next of action `reading` */
    struct long_action action[];
};

static struct long_action classify(const struct torc_action *action, enum long_strings mode)
{
    const size_t most = mode == LONG_STRINGS_SPLIT_MORE ? ALMOST_LONG_BYTES : TORC_VALUE_BYTES_MAX;
    const bool splits = action->verb == TORC_DO_PUT && action->value.bytes > most;
    return (struct long_action){.splits = splits,
        .looks = splits ? action->flags != 0 || action->expiry == TORC_EXPIRY_KEPT
                        : mode != LONG_STRINGS_UNSEEN && record_needs_value(action)};
}

static bool meets_pieces(const struct long_action *one)
{
    return one->look != NULL && one->look->more;
}

static struct torc_action *add(struct plan *plan, const struct long_action *one, enum torc_do verb)
{
    struct torc_action *action = plan_add(plan, verb,
        verb >= TORC_DO_ELEMENT ? TORC_TYPE_PIECES : TORC_TYPE_NONE, word_from(one->action.key));
    action->bucket = one->action.bucket;
    return action;
}

/* ---- reading ---- */

/* False: another program has stored something else under this type. */
static bool take_piece(struct plan *plan, struct long_action *one)
{
    const size_t all = (size_t)one->look->number, left = all - one->old_bytes;
    const struct torc_bytes piece = plan->done->value;
    if (all > REDIS_STRING_BYTES_MAX ||
        piece.bytes != (left < REDIS_PIECE_BYTES ? left : REDIS_PIECE_BYTES))
        return false;
    if (one->old == NULL)
        one->old = plan_take(plan, all);
    if (one->old != NULL)
        memcpy(one->old + one->old_bytes, piece.data, piece.bytes);
    one->old_bytes += piece.bytes;
    return true;
}

/* False: all are read. One piece fits a list, so a reader needs no holds. */
static bool ask_for_piece(struct plan *plan, struct long_round *round)
{
    for (; round->reading < round->count; round->reading++, round->piece = 0) {
        const struct long_action *one = &round->action[round->reading];
        if (meets_pieces(one) && record_needs_value(&one->action) &&
            one->action.verb != TORC_DO_ADD && one->old_bytes < (size_t)one->look->number) {
            add(plan, one, TORC_DO_ELEMENT)->name = plan_copy(plan, &round->piece, 1);
            round->piece++;
            return true;
        }
    }
    return false;
}

/* ---- writing ---- */

/* Of a PUT that is split. */
static enum torc_status status_of_put(const struct long_action *put)
{
    const uint32_t flags = put->action.flags;
    const uint8_t type = put->look != NULL ? put->look->type : TORC_TYPE_NONE;
    if ((flags & TORC_RETURNS) != 0 && type > TORC_TYPE_STRING)
        return TORC_STATUS_WRONG_TYPE;
    return (flags & (type != TORC_TYPE_NONE ? TORC_IF_ABSENT : TORC_IF_PRESENT)) != 0
               ? TORC_STATUS_MISMATCH
               : TORC_STATUS_OK;
}

/* Returns the long string that a PUT edits, as APPEND and SETRANGE do; else an empty one. */
static struct word edited_by(const struct long_round *round, const struct torc_action *put)
{
    const struct long_action *read = round->before != NULL ? round->before->action : NULL;
    if (read == NULL || round->before->count != 1 || round->count != 1 ||
        read->action.verb != TORC_DO_GET || !wire_action_same_key(&read->action, put) ||
        put->expiry != TORC_EXPIRY_KEPT || read->old_bytes > put->value.bytes)
        return (struct word){0};
    return (struct word){read->old, read->old_bytes};
}

static void add_pieces(struct plan *plan, const struct long_action *put, struct word old)
{
    const struct word value = word_from(put->action.value);
    if (old.bytes == 0)
        (void)add(plan, put, TORC_DO_DELETE);
    for (size_t at = 0, bytes; at < value.bytes; at += bytes) {
        const uint8_t name = (uint8_t)(at / REDIS_PIECE_BYTES);
        bytes = value.bytes - at < REDIS_PIECE_BYTES ? value.bytes - at : REDIS_PIECE_BYTES;
        if (at + bytes < old.bytes && memcmp(old.at + at, value.at + at, bytes) == 0)
            continue;
        struct torc_action *set = add(plan, put, TORC_DO_SET);
        set->name = plan_copy(plan, &name, 1);
        set->value = (struct torc_bytes){value.at + at, bytes};
    }
    /* It comes last, since it may be over. Otherwise the key has what its bucket gives a new one.
     */
    const uint64_t expiry = put->action.expiry;
    if (expiry != TORC_EXPIRY_NEVER && expiry != TORC_EXPIRY_KEPT)
        add(plan, put, TORC_DO_EXPIRE)->expiry = expiry;
    else if (expiry == TORC_EXPIRY_KEPT && put->look != NULL && put->look->type != TORC_TYPE_NONE)
        add(plan, put, TORC_DO_EXPIRE)->expiry = old.bytes != 0 ? expiry : put->look->expiry_ms;
}

/* ---- the rewritten round ---- */

static void rewrite(struct plan *plan, const struct long_round *round, struct long_action *one)
{
    const struct torc_action *action = &one->action;
    one->result = plan->actions;
    if (one->splits) {
        if (one->looks)
            (void)add(plan, one,
                record_needs_value(action) && !meets_pieces(one) ? TORC_DO_GET : TORC_DO_LOOK);
        if (status_of_put(one) == TORC_STATUS_OK)
            add_pieces(plan, one, edited_by(round, action));
    } else if (meets_pieces(one) && (action->flags & TORC_RETURNS) == 0) {
        (void)add(plan, one, TORC_DO_LOOK);
    } else {
        struct torc_action *same = add(plan, one, action->verb);
        *same = *action;
        same->flags &= meets_pieces(one) ? ~(uint32_t)TORC_RETURNS : UINT32_MAX;
    }
}

static struct torc_done result_of(const struct long_action *one, struct torc_done done)
{
    if (one->splits) {
        done.status = status_of_put(one);
        done.number = done.type != TORC_TYPE_NONE;
    }
    if (meets_pieces(one)) {
        done.type = TORC_TYPE_STRING;
        done.value = (struct torc_bytes){one->old, one->old_bytes};
        done.status = one->action.verb == TORC_DO_ADD ? TORC_STATUS_NOT_A_NUMBER : done.status;
    }
    return done;
}

/* ---- stages ---- */

static enum plan_next refuse(struct plan *plan, const char *error)
{
    reply_rewind(plan->reply, 0);
    return plan_refuse(plan, error);
}

/* Takes the results of the LOOKs or of a piece, and adds the next actions. */
static enum plan_next advance(struct plan *plan, struct long_round *round)
{
    for (uint32_t i = 0, looks = 0; i < round->count && round->stage == ROUND_LOOKS; i++)
        round->action[i].look = round->action[i].looks ? &plan->done[looks++] : NULL;
    if (round->stage == ROUND_READS && !take_piece(plan, &round->action[round->reading]))
        return refuse(plan, "ERR a piece of this long string is missing or has a wrong length");
    plan->actions = 0;
    round->stage = ask_for_piece(plan, round) ? ROUND_READS : ROUND_ACTS;
    for (uint32_t i = 0; i < round->count && round->stage == ROUND_ACTS; i++)
        rewrite(plan, round, &round->action[i]);
    return round->stage == ROUND_ACTS && round->next == PLAN_LAST ? PLAN_LAST : PLAN_MORE;
}

/* The plan has added a round, and returned `next`. */
static enum plan_next begin(struct plan *plan, enum plan_next next, enum long_strings mode)
{
    const struct long_round *before = plan->long_round;
    bool is_plain = true;
    plan->long_round = NULL;
    for (uint32_t i = 0; i < plan->actions && next != PLAN_REPLIED && is_plain; i++) {
        const struct long_action one = classify(&plan->action[i], mode);
        is_plain = !one.splits && !one.looks;
    }
    struct long_round *round =
        is_plain ? NULL : plan_take(plan, sizeof *round + plan->actions * sizeof *round->action);
    if (round == NULL)
        return next;
    *round = (struct long_round){.before = before, .next = next, .count = plan->actions};
    for (uint32_t i = 0; i < round->count; i++) {
        round->action[i] = classify(&plan->action[i], mode);
        round->action[i].action = plan->action[i];
    }
    plan->long_round = round;
    plan->actions = plan->unseen = 0;
    for (uint32_t i = 0; i < round->count; i++)
        if (round->action[i].looks)
            (void)add(plan, &round->action[i], TORC_DO_LOOK);
    return plan->actions != 0 ? PLAN_MORE : advance(plan, round);
}

/* Gives the plan the results of its own actions. False: no memory. */
static bool finish(struct plan *plan, const struct long_round *round)
{
    struct torc_done *done = plan_take(plan, round->count * sizeof *done);
    for (uint32_t i = 0; i < round->count && done != NULL; i++)
        done[i] = result_of(&round->action[i], plan->done[round->action[i].result]);
    plan->done = done;
    plan->count = round->count;
    return done != NULL;
}

enum plan_next long_strings_call(
    struct plan *plan, enum plan_next (*function)(struct plan *plan), enum long_strings mode)
{
    struct long_round *round = plan->long_round;
    enum plan_next next = PLAN_REPLIED;
    if (round != NULL && round->stage != ROUND_ACTS)
        next = advance(plan, round);
    else if (round == NULL || finish(plan, round))
        next = begin(plan, plan_call(plan, function), mode);
    return plan->lacks_memory ? refuse(plan, ERROR_NO_MEMORY) : next;
}
