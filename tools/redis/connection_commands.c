/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Commands about the connection that sends them.
 */
#include <stdio.h>
#include <string.h>

#include "tools/redis/commands.h"
#include "tools/redis/connection.h"

void answer_ok(struct command *command)
{
    reply_simple(&command->reply, "OK");
}

void answer_ping(struct command *command)
{
    const uint32_t count = command->words.count;
    if (count == 1)
        reply_simple(&command->reply, "PONG");
    else if (count == 2)
        answer_echo(command);
    else
        reply_error(&command->reply, "ERR wrong number of arguments for 'ping' command");
}

void answer_echo(struct command *command)
{
    const struct word word = word_at(&command->words, 1);
    reply_string(&command->reply, word.at, word.bytes);
}

/* The connection has been ending since the request was read. */
void answer_quit(struct command *command)
{
    answer_ok(command);
}

void answer_reset(struct command *command)
{
    struct connection *connection = command->connection;
    connection->is_resp3 = command->reply.is_resp3 = false;
    connection_use(connection, door_open_login(connection->door));
    transaction_discard(connection);
    connection_leave_mode(connection);
    connection->name[0] = 0;
    connection->database = 0;
    reply_simple(&command->reply, "RESET");
}

/* ---- CLIENT ---- */

bool command_name_connection(struct command *command, struct word name)
{
    struct connection *connection = command->connection;
    if (name.bytes >= sizeof connection->name) {
        reply_error(&command->reply, "ERR the name has %zu bytes; torc takes %zu", name.bytes,
            sizeof connection->name - 1);
        return false;
    }
    for (size_t i = 0; i < name.bytes; i++) {
        if (name.at[i] > ' ' && name.at[i] < 127)
            continue;
        reply_error(&command->reply,
            "ERR Client names cannot contain spaces, newlines or special characters.");
        return false;
    }
    memcpy(connection->name, name.at, name.bytes);
    connection->name[name.bytes] = 0;
    return true;
}

static int describe(const struct connection *connection, char *line, size_t bytes)
{
    return snprintf(line, bytes, "id=%llu name=%s db=%d cmds=%u omem=%zu user=%s resp=%u\n",
        (unsigned long long)connection->id, connection->name, connection->database,
        connection->commands, connection->out.used - connection->sent,
        connection->login != NULL ? connection->login->name : "", connection->is_resp3 ? 3 : 2);
}

/* An account sees only its own connections. */
static void list_clients(struct command *command)
{
    const struct door *door = command->connection->door;
    const struct login *login = command->connection->login;
    struct buffer text = {.budget = command->reply.buffer.budget};
    char line[256];
    bool is_whole = true;
    for (const struct connection *i = door->connections; i != NULL; i = i->next)
        if (login == &door->own || login == i->login)
            is_whole &= buffer_append(&text, line, (size_t)describe(i, line, sizeof line));
    reply_verbatim(&command->reply, text.bytes, text.used);
    command->reply.is_cut |= !is_whole;
    buffer_free(&text);
}

void answer_client(struct command *command)
{
    struct connection *connection = command->connection;
    struct reply *reply = &command->reply;
    const struct word verb = word_at(&command->words, 1);
    const uint32_t count = command->words.count;
    char line[256];
    if (word_is(verb, "setname") && count == 3) {
        if (command_name_connection(command, word_at(&command->words, 2)))
            answer_ok(command);
    } else if (word_is(verb, "getname") && count == 2) {
        if (connection->name[0] != 0)
            reply_text(reply, connection->name);
        else
            reply_null(reply);
    } else if (word_is(verb, "id") && count == 2) {
        reply_number(reply, (int64_t)connection->id);
    } else if (word_is(verb, "info") && count == 2) {
        reply_verbatim(reply, line, (size_t)describe(connection, line, sizeof line));
    } else if (word_is(verb, "list")) {
        list_clients(command);
    } else if ((word_is(verb, "setinfo") && count == 4) ||
               ((word_is(verb, "no-evict") || word_is(verb, "no-touch")) && count == 3)) {
        answer_ok(command);
    } else {
        command_reply_unknown_verb(command, word_of("CLIENT"));
    }
}

/* ---- the others ---- */

/* StackExchange.Redis subscribes to one channel at connect, on which Redis never says anything. */
void answer_subscribe(struct command *command)
{
    const struct word channel = word_at(&command->words, 1);
    if (command->words.count != 2 || !word_equals(channel, word_of("__Booksleeve_MasterChanged"))) {
        command_reply_unknown(&command->words, &command->reply);
        return;
    }
    reply_push(&command->reply, 3);
    reply_text(&command->reply, "subscribe");
    reply_string(&command->reply, channel.at, channel.bytes);
    reply_number(&command->reply, 1);
}

/* A write is answered only once all replicas have it, so there is nothing to wait for. */
void answer_wait(struct command *command)
{
    const uint32_t replicas = connection_bucket(command->connection).replicas;
    reply_number(&command->reply, replicas != 0 ? replicas - 1 : 0);
}
