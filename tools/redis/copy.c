/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/redis/copy.h"

#include "engine/base/mutant.h"

void copy_begin(struct copy *copy, const struct change *change)
{
    struct buffer_budget *budget = change->made->budget;
    *copy = (struct copy){.command = change->command,
        .key = change_word(change, change->key),
        .record = change->record,
        .now_ms = change->now_ms,
        .made = {{.budget = budget}, {.budget = budget}}};
}

/* Does to the copy what the command does to key number `key` of its words. Adds its count to *sum.
 * False: there is no memory for the value, and the copy is unchanged. */
static bool run_on_key(struct copy *copy, const struct command_kind *kind,
    const struct words *words, uint32_t key, struct reply *reply, int64_t *sum)
{
    struct buffer *made = &copy->made[copy->turn];
    const uint8_t *before = copy->record.value.at;
    struct change change = {.command = copy->command,
        .words = words,
        .key = key,
        .record = copy->record,
        .reply = reply,
        .made = made,
        .now_ms = copy->now_ms};
    made->used = 0;
    kind->change(&change);
    /* The next command is not to see a key that this one has let expire. */
    if (change.record.is_moved && record_left_ms(&change.record, copy->now_ms) == 0 &&
        !MUTANT(expired_copy_stays))
        record_remove(&change.record);
    struct word *value = &change.record.value;
    if (value->at != before && value->bytes != 0 && made->used == 0) {
        /* It lies in the words, which a script does not keep. */
        if (!buffer_append(made, value->at, value->bytes))
            return false;
        value->at = made->bytes;
    }
    copy->turn ^= value->at != before;
    copy->record = change.record;
    *sum += change.count;
    return true;
}

void copy_run(struct copy *copy, const struct command_kind *kind, const struct words *words,
    struct reply *reply)
{
    const uint32_t keys = command_keys(kind, words);
    const size_t before = reply->buffer.used; /* in an EXEC: the answers to earlier commands */
    const bool was_cut = reply->is_cut;
    int64_t sum = 0;
    for (uint32_t i = 0; i < keys; i++) {
        const struct word key = word_at(words, command_key(kind, i));
        if (!word_equals(key, copy->key)) {
            reply_error(reply,
                "ERR torc runs scripts and transactions on one key, which is '%.*s' "
                "and not '%.*s'",
                WORD_UP_TO(copy->key, 64), WORD_UP_TO(key, 64));
            return;
        }
    }
    if (kind->join == JOIN_ARRAY)
        reply_array(reply, keys);
    for (uint32_t i = 0; i < keys; i++) {
        if (!run_on_key(copy, kind, words, command_key(kind, i), reply, &sum)) {
            reply_rewind(reply, before);
            reply->is_cut = was_cut;
            reply_error(reply, ERROR_NO_MEMORY);
            return;
        }
    }
    if (kind->join == JOIN_SUM)
        reply_number(reply, sum);
    else if (kind->join == JOIN_OK)
        reply_simple(reply, "OK");
}

void copy_end(struct copy *copy, struct change *change)
{
    struct buffer *last = &copy->made[copy->turn ^ 1u];
    change->record = copy->record;
    if (copy->record.is_written && copy->record.exists && copy->record.value.bytes != 0) {
        buffer_free(change->made);
        *change->made = *last;
        *last = (struct buffer){.budget = change->made->budget};
    }
    buffer_free(&copy->made[0]);
    buffer_free(&copy->made[1]);
}
