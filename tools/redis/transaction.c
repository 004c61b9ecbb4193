/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/redis/transaction.h"

#include <stdlib.h>
#include <string.h>

#include "engine/base/mutant.h"
#include "tools/redis/commands.h"
#include "tools/redis/connection.h"
#include "tools/redis/copy.h"

/* ---- its memory ---- */

/* The connection's transaction, which begins here if there is none. NULL: no memory. */
static struct transaction *transaction_of(struct connection *connection)
{
    if (connection->transaction != NULL)
        return connection->transaction;
    struct transaction *transaction = calloc(1, sizeof *transaction);
    if (transaction != NULL) {
        transaction->budget = &connection->door->budget;
        transaction->last = &transaction->first;
    }
    connection->transaction = transaction;
    return transaction;
}

static void free_watched(struct transaction *transaction)
{
    while (transaction->watched != NULL) {
        struct watched *watched = transaction->watched;
        transaction->watched = watched->next;
        budget_return(transaction->budget, watched, sizeof *watched + watched->key_bytes);
    }
}

void transaction_free(struct transaction *transaction)
{
    if (transaction == NULL)
        return;
    free_watched(transaction);
    while (transaction->first != NULL) {
        struct queued *queued = transaction->first;
        transaction->first = queued->next;
        words_release(&queued->words);
        budget_return(transaction->budget, queued, sizeof *queued);
    }
    free(transaction);
}

void transaction_discard(struct connection *connection)
{
    transaction_free(connection->transaction);
    connection->transaction = NULL;
}

/* Its client may go on as if a SELECT in it had run, or as if it had not. */
static void leave_database(struct connection *connection, const struct transaction *refused)
{
    if (refused->has_select && !MUTANT(refused_exec_keeps_database))
        connection->database = DATABASE_NONE;
}

void transaction_abort(struct connection *connection)
{
    if (connection->transaction == NULL || !connection->transaction->is_open)
        return;
    leave_database(connection, connection->transaction);
    transaction_discard(connection);
}

/* ---- MULTI, and what it queues ---- */

void answer_multi(struct command *command)
{
    struct transaction *transaction = transaction_of(command->connection);
    if (transaction == NULL) {
        reply_error(&command->reply, "OOM torc-redis has no memory left for a transaction");
    } else if (transaction->is_open) {
        reply_error(&command->reply, "ERR MULTI calls can not be nested");
    } else {
        transaction->is_open = true;
        reply_simple(&command->reply, "OK");
    }
}

void transaction_break(struct connection *connection)
{
    if (connection->transaction != NULL && connection->transaction->is_open)
        connection->transaction->is_broken = true;
}

bool transaction_queue(struct command *command)
{
    struct transaction *transaction = command->connection->transaction;
    if (transaction == NULL || !transaction->is_open ||
        (command->kind->flags & COMMAND_AT_ONCE) != 0)
        return false;
    struct queued *queued = NULL;
    transaction->has_select |= command->kind->run == run_select;
    if (transaction->count < TRANSACTION_COMMANDS_MAX &&
        transaction->budget->used < transaction->budget->max)
        queued = budget_take(transaction->budget, sizeof *queued);
    if (queued == NULL) {
        transaction->is_broken = true;
        reply_error(&command->reply,
            "OOM torc-redis takes up to %u commands in a MULTI, and has no memory left for more",
            TRANSACTION_COMMANDS_MAX);
        return true;
    }
    *queued = (struct queued){.kind = command->kind, .words = command->words};
    command->words = (struct words){0};
    *transaction->last = queued;
    transaction->last = &queued->next;
    transaction->count++;
    reply_simple(&command->reply, "QUEUED");
    return true;
}

void answer_discard(struct command *command)
{
    const struct transaction *transaction = command->connection->transaction;
    if (transaction == NULL || !transaction->is_open) {
        reply_error(&command->reply, "ERR DISCARD without MULTI");
    } else {
        transaction_discard(command->connection);
        reply_simple(&command->reply, "OK");
    }
}

/* ---- WATCH ---- */

void change_watch(struct change *change)
{
    const struct command *command = change->command;
    const struct word key = change_word(change, change->key);
    struct transaction *transaction = transaction_of(command->connection);
    struct watched *watched = NULL;
    if (transaction != NULL && transaction->is_open) {
        reply_error(change->reply, "ERR WATCH inside MULTI is not allowed");
        return;
    }
    if (transaction != NULL)
        watched = budget_take(transaction->budget, sizeof *watched + key.bytes);
    if (watched == NULL) {
        reply_error(change->reply, "OOM torc-redis has no memory left to watch keys");
        return;
    }
    *watched = (struct watched){.next = transaction->watched,
        .version = change->record.version,
        .bucket = command->bucket,
        .key_bytes = (uint16_t)key.bytes};
    memcpy(watched->key, key.at, key.bytes);
    transaction->watched = watched;
}

void answer_unwatch(struct command *command)
{
    struct transaction *transaction = command->connection->transaction;
    if (transaction != NULL)
        free_watched(transaction);
    reply_simple(&command->reply, "OK");
}

/* ---- EXEC on one key ---- */

static void change_exec(struct change *change)
{
    struct command *exec = change->command;
    const struct transaction *transaction = exec->transaction;
    struct copy copy;
    for (const struct watched *i = transaction->watched; i != NULL; i = i->next) {
        if (i->version == change->record.version)
            continue;
        reply_null_array(change->reply);
        return;
    }
    reply_array(change->reply, transaction->count);
    copy_begin(&copy, change);
    for (const struct queued *i = transaction->first; i != NULL; i = i->next) {
        if (i->kind->answer != NULL)
            connection_answer_part(exec->connection, i->kind, &i->words, &exec->reply);
        else
            copy_run(&copy, i->kind, &i->words, change->reply);
    }
    copy_end(&copy, change);
}

/* True if all commands have the same key, and nothing else is watched. */
static bool has_one_key(const struct transaction *transaction, struct word key, uint16_t bucket)
{
    for (const struct queued *i = transaction->first; i != NULL; i = i->next) {
        const uint32_t keys = command_keys(i->kind, &i->words);
        for (uint32_t j = 0; j < keys; j++)
            if (!word_equals(key, word_at(&i->words, command_key(i->kind, j))))
                return false;
        if (i->kind->run != NULL)
            return false;
    }
    for (const struct watched *i = transaction->watched; i != NULL; i = i->next)
        if (i->bucket != bucket || !word_equals(key, (struct word){i->key, i->key_bytes}))
            return false;
    return true;
}

/* ---- EXEC command by command ---- */

static void begin_part(struct command *exec)
{
    struct transaction *transaction = exec->transaction;
    struct queued *queued = transaction->first;
    struct command *part = calloc(1, sizeof *part);
    transaction->first = queued->next;
    if (part == NULL) {
        reply_error(&exec->reply, ERROR_NO_MEMORY);
    } else {
        *part = (struct command){.connection = exec->connection,
            .parent = exec,
            .kind = queued->kind,
            .deadline_ns = exec->deadline_ns,
            .words = queued->words,
            .reply = {.buffer.budget = transaction->budget, .is_resp3 = exec->reply.is_resp3}};
        queued->words = (struct words){0};
        transaction->part = part;
        command_run(part);
    }
    words_release(&queued->words);
    budget_return(transaction->budget, queued, sizeof *queued);
}

/* Begins parts until one has to wait for the cluster; answers after the last. */
static void go_on(struct command *exec)
{
    struct transaction *transaction = exec->transaction;
    if (transaction->is_working)
        return;
    transaction->is_working = true;
    while (transaction->part == NULL && transaction->first != NULL)
        begin_part(exec);
    transaction->is_working = false;
    if (transaction->part == NULL)
        connection_answered(exec);
}

void transaction_part_answered(struct command *part)
{
    struct command *exec = part->parent;
    reply_move(&exec->reply, &part->reply);
    exec->transaction->part = NULL;
    command_free(part);
    go_on(exec);
}

/* ---- EXEC ---- */

static void refuse(struct command *exec, const char *error)
{
    leave_database(exec->connection, exec->transaction);
    command_refuse(exec, error);
}

void run_exec(struct command *exec)
{
    struct connection *connection = exec->connection;
    struct transaction *transaction = connection->transaction;
    if (transaction == NULL || !transaction->is_open) {
        command_refuse(exec, "ERR EXEC without MULTI");
        return;
    }
    connection->transaction = NULL;
    exec->transaction = transaction;
    const struct queued *keyed = transaction->first; /* the first command with keys, or NULL */
    while (keyed != NULL && keyed->kind->step == 0)
        keyed = keyed->next;
    const struct watched *watched = transaction->watched;
    const struct words *words = &transaction->watched_key;
    uint32_t key = 0;
    if (keyed != NULL) {
        words = &keyed->words;
        key = (uint32_t)keyed->kind->first;
    } else if (watched != NULL) {
        transaction->watched_key =
            (struct words){.count = 1, .base = watched->key, .few = {{0, watched->key_bytes}}};
    }
    const bool has_key = keyed != NULL || watched != NULL;
    if (transaction->is_broken) {
        refuse(exec, "EXECABORT Transaction discarded because of previous errors.");
    } else if (has_key && has_one_key(transaction, word_at(words, key), exec->bucket)) {
        command_begin_on(exec, words, key, change_exec);
    } else if (watched != NULL) {
        refuse(
            exec, "ERR torc-redis can WATCH only the one key that the commands of the MULTI use");
    } else if (keyed != NULL && !connection->door->settings->exec_splits) {
        refuse(exec,
            "ERR torc-redis runs a MULTI on one key only. With the setting \"exec: split\" "
            "it runs others command by command, which is not atomic. Clients that use MULTI "
            "for pipelines can do without: in redis-py, pipeline(transaction=False)");
    } else {
        reply_array(&exec->reply, transaction->count);
        go_on(exec);
    }
}
