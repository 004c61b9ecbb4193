/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/redis/commands/slowlog.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tools/redis/commands/commands.h"
#include "tools/redis/session/connection.h"

/* As in Redis. So the log is small enough to be outside the budget. */
#define WORDS_MAX      32u
#define WORD_BYTES_MAX 128u
#define GET_DEFAULT    10

struct slow_command {
    char user[TORC_ACCOUNT_NAME_BYTES];
    struct buffer_budget budget;
    struct reply reply; /* its element of SLOWLOG GET */
};

static void drop(struct slow_command **entry)
{
    if (*entry != NULL)
        buffer_free(&(*entry)->reply.buffer);
    free(*entry);
    *entry = NULL;
}

void slowlog_free(struct slowlog *slowlog)
{
    for (uint32_t i = 0; i < SLOWLOG_ENTRIES; i++)
        drop(&slowlog->entry[i]);
}

static void reply_shortened(struct reply *reply, struct word word)
{
    char text[WORD_BYTES_MAX + 48];
    size_t bytes = word.bytes < WORD_BYTES_MAX ? word.bytes : WORD_BYTES_MAX;
    memcpy(text, word.at, bytes);
    if (bytes < word.bytes)
        bytes += (size_t)snprintf(
            text + bytes, sizeof text - bytes, "... (%zu more bytes)", word.bytes - bytes);
    reply_string(reply, text, bytes);
}

static void reply_words(struct reply *reply, const struct words *words)
{
    const uint32_t shown = words->count <= WORDS_MAX ? words->count : WORDS_MAX - 1;
    char rest[48];
    reply_array(reply, shown + (shown < words->count));
    for (uint32_t i = 0; i < shown; i++)
        reply_shortened(reply, word_at(words, i));
    snprintf(rest, sizeof rest, "... (%u more arguments)", words->count - shown);
    if (shown < words->count)
        reply_text(reply, rest);
}

void slowlog_add(const struct command *command)
{
    const struct connection *connection = command->connection;
    const char *name = connection->label[CONNECTION_NAME];
    struct door *door = connection->door;
    /* A login has a secret, and a blocking command was asked to wait. */
    if ((command->kind->flags & COMMAND_NO_AUTH) != 0 || command->kind->run == run_blocking ||
        connection->login == NULL)
        return;
    struct slow_command *entry = malloc(sizeof *entry);
    if (entry == NULL)
        return;
    *entry = (struct slow_command){.budget.max = SIZE_MAX, .reply.buffer.budget = &entry->budget};
    memcpy(entry->user, connection->login->name, sizeof entry->user);
    reply_array(&entry->reply, 6);
    reply_number(&entry->reply, (int64_t)door->slowlog.next_id);
    reply_number(&entry->reply, (int64_t)(door->now_ms / 1000));
    reply_number(&entry->reply, (int64_t)((door->now_ns - command->begun_ns) / 1000));
    reply_words(&entry->reply, &command->words);
    reply_text(&entry->reply, connection->address);
    reply_shortened(&entry->reply, word_of(name != NULL ? name : ""));
    struct slow_command **place = &door->slowlog.entry[door->slowlog.next_id++ % SLOWLOG_ENTRIES];
    drop(place);
    *place = entry;
}

/* Finds the entries that a connection may see, newest first: an account sees only its own. */
static uint32_t find(const struct connection *connection, struct slow_command **found[])
{
    struct door *door = connection->door;
    uint32_t count = 0;
    for (uint32_t age = 1; age <= SLOWLOG_ENTRIES; age++) {
        struct slow_command **entry =
            &door->slowlog.entry[(door->slowlog.next_id - age) % SLOWLOG_ENTRIES];
        if (*entry != NULL && (connection->login == &door->own ||
                                  strcmp((*entry)->user, connection->login->name) == 0))
            found[count++] = entry;
    }
    return count;
}

void answer_slowlog(struct command *command)
{
    const struct words *words = &command->words;
    const struct word verb = word_at(words, 1);
    struct slow_command **found[SLOWLOG_ENTRIES];
    uint32_t count = find(command->connection, found);
    int64_t wanted = GET_DEFAULT;
    if (word_is(verb, "len")) {
        reply_number(&command->reply, count);
    } else if (word_is(verb, "reset")) {
        for (uint32_t i = 0; i < count; i++)
            drop(found[i]);
        answer_ok(command);
    } else if (!word_is(verb, "get")) {
        command_reply_unknown_verb(command, word_at(words, 0));
    } else if (words->count > 2 && (!word_number(word_at(words, 2), &wanted) || wanted < -1)) {
        reply_error(&command->reply, "ERR count should be greater than or equal to -1");
    } else {
        count = wanted >= 0 && wanted < count ? (uint32_t)wanted : count;
        reply_array(&command->reply, count);
        for (uint32_t i = 0; i < count; i++)
            reply_move(&command->reply, &(*found[i])->reply);
    }
}
