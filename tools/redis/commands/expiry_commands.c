/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Commands about the time at which a key expires.
 */
#include "tools/redis/commands/expiry.h"

#include "tools/redis/commands/commands.h"
#include "tools/redis/commands/keys.h"

#define LONG_AGO 1u /* an expiry that is over */

/* ---- times ---- */

static void refuse_time(struct plan *plan)
{
    reply_error(plan->reply, "ERR invalid expire time in '%s' command",
        command_find(plan_word(plan, 0))->name);
}

/* As expiry_read_positive, for any time. Sets *ms to it, from now or since 1970. */
static bool read_ms(
    struct plan *plan, struct word word, const struct expiry_form *form, int64_t *ms)
{
    if (!word_number(word, ms)) {
        reply_error(plan->reply, ERROR_NOT_A_NUMBER);
        return false;
    }
    if (__builtin_mul_overflow(*ms, (int64_t)form->unit, ms) ||
        (form->from == EXPIRY_FROM_NOW && *ms > INT64_MAX - (int64_t)plan->now_ms)) {
        refuse_time(plan);
        return false;
    }
    return true;
}

static uint64_t expiry_of(const struct expiry_form *form, int64_t ms)
{
    return form->from == EXPIRY_AT ? (uint64_t)ms : TORC_EXPIRY_IN(ms);
}

bool expiry_read_positive(
    struct plan *plan, struct word word, const struct expiry_form *form, uint64_t *expiry)
{
    int64_t ms;
    if (!read_ms(plan, word, form, &ms))
        return false;
    if (ms <= 0)
        refuse_time(plan);
    *expiry = expiry_of(form, ms);
    return ms > 0;
}

const struct expiry_form *expiry_option(struct word word)
{
    static const struct expiry_form forms[] = {{"ex", EXPIRY_SECONDS, EXPIRY_FROM_NOW},
        {"px", EXPIRY_MS, EXPIRY_FROM_NOW}, {"exat", EXPIRY_SECONDS, EXPIRY_AT},
        {"pxat", EXPIRY_MS, EXPIRY_AT}};
    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++)
        if (word_is(word, forms[i].option))
            return &forms[i];
    return NULL;
}

/* Returns the unit by the command's first letter, and the origin by its last one. */
static struct expiry_form form_of(const struct plan *plan, char last_if_at)
{
    const struct word name = plan_word(plan, 0);
    return (struct expiry_form){.unit = (name.at[0] | 0x20) == 'p' ? EXPIRY_MS : EXPIRY_SECONDS,
        .from = (name.at[name.bytes - 1] | 0x20) == last_if_at ? EXPIRY_AT : EXPIRY_FROM_NOW};
}

/* ---- EXPIRE, PEXPIRE, EXPIREAT, PEXPIREAT, PERSIST ---- */

/* Reads the words behind the time. False, after an error. */
static bool read_conditions(struct plan *plan, uint32_t *flags)
{
    for (uint32_t i = 3; i < plan->words->count; i++) {
        const struct word word = plan_word(plan, i);
        if (word_is(word, "nx")) {
            *flags |= TORC_IF_ABSENT;
        } else if (word_is(word, "xx")) {
            *flags |= TORC_IF_PRESENT;
        } else if (word_is(word, "gt")) {
            *flags |= TORC_IF_GREATER;
        } else if (word_is(word, "lt")) {
            *flags |= TORC_IF_LESS;
        } else {
            reply_error(plan->reply, "ERR Unsupported option %.*s", WORD_UP_TO(word, 128));
            return false;
        }
    }
    if ((*flags & TORC_IF_ABSENT) != 0 && *flags != TORC_IF_ABSENT)
        reply_error(
            plan->reply, "ERR NX and XX, GT or LT options at the same time are not compatible");
    else if ((*flags & TORC_IF_GREATER) != 0 && (*flags & TORC_IF_LESS) != 0)
        reply_error(plan->reply, "ERR GT and LT options at the same time are not compatible");
    else
        return true;
    return false;
}

static enum plan_next plan_expire(struct plan *plan)
{
    const struct expiry_form form = form_of(plan, 't');
    uint32_t flags = 0;
    int64_t ms;
    if (plan->round != 0)
        return keys_reply_flag(plan);
    if (!read_conditions(plan, &flags) || !read_ms(plan, plan_word(plan, 2), &form, &ms))
        return PLAN_REPLIED;
    const bool is_over = ms <= (form.from == EXPIRY_AT ? (int64_t)plan->now_ms : 0);
    if (is_over && flags == 0) {
        keys_add_first(plan, TORC_DO_DELETE);
        return PLAN_LAST;
    }
    struct torc_action *action = keys_add_first(plan, TORC_DO_EXPIRE);
    action->flags = flags;
    action->expiry = is_over ? LONG_AGO : expiry_of(&form, ms);
    return PLAN_LAST;
}

static enum plan_next plan_persist(struct plan *plan)
{
    if (plan->round != 0)
        return keys_reply_flag(plan);
    keys_add_first(plan, TORC_DO_EXPIRE)->flags = TORC_IF_PRESENT;
    return PLAN_LAST;
}

/* TTL, PTTL, EXPIRETIME, PEXPIRETIME: -2 without a key, -1 without an expiry. */
static enum plan_next plan_ttl(struct plan *plan)
{
    if (plan->round == 0) {
        keys_add_first(plan, TORC_DO_LOOK);
        return PLAN_LAST;
    }
    const struct expiry_form form = form_of(plan, 'e');
    uint64_t ms = plan->done->expiry_ms;
    if (plan->done->status != TORC_STATUS_OK || ms == 0) {
        reply_number(plan->reply, plan->done->status != TORC_STATUS_OK ? -2 : -1);
        return PLAN_REPLIED;
    }
    if (form.from == EXPIRY_FROM_NOW)
        ms = ms > plan->now_ms ? ms - plan->now_ms : 0;
    reply_number(plan->reply, (int64_t)(form.unit == EXPIRY_SECONDS ? (ms + 500) / 1000 : ms));
    return PLAN_REPLIED;
}

const struct command_kind expiry_kinds[] = {
    {"expire", -3, KEYS_UPDATE, 1, 1, 1, "generic", "lets a key expire in some seconds",
        .plan = plan_expire},
    {"expireat", -3, KEYS_UPDATE, 1, 1, 1, "generic", "lets a key expire at a time in seconds",
        .plan = plan_expire},
    {"expiretime", 2, KEYS_READ, 1, 1, 1, "generic", "tells at which second a key expires",
        .plan = plan_ttl},
    {"persist", 2, KEYS_UPDATE, 1, 1, 1, "generic", "keeps a key from expiring",
        .plan = plan_persist},
    {"pexpire", -3, KEYS_UPDATE, 1, 1, 1, "generic", "lets a key expire in some milliseconds",
        .plan = plan_expire},
    {"pexpireat", -3, KEYS_UPDATE, 1, 1, 1, "generic",
        "lets a key expire at a time in milliseconds", .plan = plan_expire},
    {"pexpiretime", 2, KEYS_READ, 1, 1, 1, "generic", "tells at which millisecond a key expires",
        .plan = plan_ttl},
    {"pttl", 2, KEYS_READ, 1, 1, 1, "generic", "tells in how many milliseconds a key expires",
        .plan = plan_ttl},
    {"ttl", 2, KEYS_READ, 1, 1, 1, "generic", "tells in how many seconds a key expires",
        .plan = plan_ttl},
    {.name = NULL},
};
