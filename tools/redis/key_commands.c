/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Commands that work on keys of any type.
 */
#include "tools/redis/commands.h"
#include "tools/redis/connection.h"

/* ---- DEL, UNLINK ---- */

void change_del(struct change *change)
{
    change->count = change->record.exists;
    record_remove(&change->record);
}

enum command_begin begin_del(struct change *change, struct torc_call *call)
{
    (void)change;
    call->operation = TORC_OPERATION_DELETE;
    return BEGIN_CALL;
}

void called_del(struct change *change, const struct torc_called *called)
{
    change->count = called->result.status == TORC_STATUS_OK;
}

/* ---- the others ---- */

void change_exists(struct change *change)
{
    change->count = change->record.exists;
}

/* A cache removes what was written long ago, so the key is written again as it is. */
void change_touch(struct change *change)
{
    change->count = change->record.exists;
    change->record.is_touched = change->record.exists;
}

void change_type(struct change *change)
{
    reply_simple(change->reply, change->record.exists ? "string" : "none");
}

/* DELIFEQ key value */
void change_delifeq(struct change *change)
{
    const bool is_equal =
        change->record.exists && word_equals(change->record.value, change_word(change, 2));
    if (is_equal)
        record_remove(&change->record);
    reply_number(change->reply, is_equal);
}

/* DELEX key [IFEQ value | IFNE value] */
void change_delex(struct change *change)
{
    const uint32_t count = change->words->count;
    const bool wants_equal = count == 4 && word_is(change_word(change, 2), "ifeq");
    if (count != 2 && !wants_equal && !(count == 4 && word_is(change_word(change, 2), "ifne"))) {
        reply_error(
            change->reply, "ERR syntax error: expected DELEX key [IFEQ value | IFNE value]");
        return;
    }
    const bool goes =
        change->record.exists &&
        (count == 2 || word_equals(change->record.value, change_word(change, 3)) == wants_equal);
    if (goes)
        record_remove(&change->record);
    reply_number(change->reply, goes);
}

/* ---- MEMORY USAGE ---- */

/* Key, value and expiry take one block for their first 104 bytes, and one for each further 120. */
static void change_usage(struct change *change)
{
    const struct record *record = &change->record;
    const size_t bytes = change_word(change, change->key).bytes + record->value.bytes +
                         (record->expiry != TORC_EXPIRY_NEVER ? sizeof record->expiry : 0);
    if (record->exists)
        reply_number(change->reply, (int64_t)(bytes + 16 + 119) / 120 * 128);
    else
        reply_null(change->reply);
}

void run_memory(struct command *command)
{
    const struct words *words = &command->words;
    if ((words->count == 3 || words->count == 5) && word_is(word_at(words, 1), "usage"))
        command_begin_on(command, words, 2, change_usage);
    else
        command_refuse(
            command, "ERR only MEMORY USAGE key is possible; torc status shows all memory");
}
