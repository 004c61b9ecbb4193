/* SPDX-License-Identifier: BSD-3-Clause
 *
 * EVAL, EVALSHA and SCRIPT: scripts on one key, and those that the door remembers.
 */

#include <stdlib.h>
#include <string.h>

#include "tools/redis/commands.h"
#include "tools/redis/connection.h"
#include "tools/redis/sandbox.h"

#define KEY_WORD      3u /* of EVAL and EVALSHA: the key, if there is one; then the arguments */
#define SCRIPTS_MAX   500u
#define SCRIPTS_SHARE 8u        /* remembered scripts take at most this part of the door's memory */
#define TURN_NS       10000000u /* that the scripts of a connection run before others are served */

/* ---- scripts that are remembered; clients send those again that were forgotten ---- */

struct script {
    char hash[WORD_SHA1_BYTES]; /* "": none */
    struct buffer text;
};

struct scripts {
    struct script script[SCRIPTS_MAX];
    uint32_t next; /* the next script is put there */
};

/* NULL: the door does not know it. */
static const struct script *find(const struct door *door, struct word hash)
{
    for (uint32_t i = 0; door->scripts != NULL && hash.bytes != 0 && i < SCRIPTS_MAX; i++)
        if (word_is(hash, door->scripts->script[i].hash))
            return &door->scripts->script[i];
    return NULL;
}

static void forget(struct script *script)
{
    buffer_free(&script->text);
    script->hash[0] = 0;
}

/* Forgets the oldest scripts until the others take at most `bytes_max`. */
static void shrink(struct scripts *scripts, size_t bytes_max)
{
    size_t bytes = 0;
    for (uint32_t age = 1; age <= SCRIPTS_MAX; age++) {
        struct script *script = &scripts->script[(scripts->next + SCRIPTS_MAX - age) % SCRIPTS_MAX];
        bytes += script->text.capacity;
        if (bytes > bytes_max && age > 1)
            forget(script);
    }
}

/* Sets `hash`, and remembers the script, instead of the oldest if necessary. Without memory it is
 * not remembered. */
static void remember(struct door *door, struct word text, char hash[WORD_SHA1_BYTES])
{
    word_sha1(text, hash);
    if (find(door, word_of(hash)) != NULL)
        return;
    if (door->scripts == NULL)
        door->scripts = calloc(1, sizeof *door->scripts);
    if (door->scripts == NULL)
        return;
    struct scripts *scripts = door->scripts;
    struct script *script = &scripts->script[scripts->next];
    script->text.budget = &door->budget;
    forget(script);
    if (!buffer_append(&script->text, text.at, text.bytes))
        return;
    memcpy(script->hash, hash, sizeof script->hash);
    scripts->next = (scripts->next + 1) % SCRIPTS_MAX;
    shrink(scripts, door->budget.max / SCRIPTS_SHARE);
}

void scripts_free(struct scripts *scripts)
{
    for (uint32_t i = 0; scripts != NULL && i < SCRIPTS_MAX; i++)
        forget(&scripts->script[i]);
    free(scripts);
}

/* ---- SCRIPT ---- */

void answer_script(struct command *command)
{
    struct door *door = command->connection->door;
    const struct words *words = &command->words;
    const struct word verb = word_at(words, 1);
    char hash[WORD_SHA1_BYTES];
    if (word_is(verb, "load") && words->count == 3) {
        remember(door, word_at(words, 2), hash);
        reply_text(&command->reply, hash);
    } else if (word_is(verb, "exists") && words->count > 2) {
        reply_array(&command->reply, words->count - 2);
        for (uint32_t i = 2; i < words->count; i++)
            reply_number(&command->reply, find(door, word_at(words, i)) != NULL);
    } else if (word_is(verb, "flush")) {
        scripts_free(door->scripts);
        door->scripts = NULL;
        answer_ok(command);
    } else {
        command_reply_unknown_verb(command, word_of("SCRIPT"));
    }
}

/* ---- EVAL, EVALSHA ---- */

/* Runs the script once, on the record of its key, or without a key. */
static void run(struct change *change, uint32_t keys)
{
    struct door *door = change->command->connection->door;
    struct sandbox *sandbox = door->settings->sandbox;
    struct word text = change_word(change, 1);
    char hash[WORD_SHA1_BYTES];
    if (word_is(change_word(change, 0), "eval")) {
        remember(door, text, hash);
    } else {
        const struct script *script = find(door, text);
        if (script == NULL) {
            reply_error(change->reply, "NOSCRIPT No matching script. Please use EVAL.");
            return;
        }
        text = (struct word){script->text.bytes, script->text.used};
    }
    /* Each script ends in time, but very many of them may be due at once. */
    if (door->scripts_ns >= sandbox->patience_ns)
        reply_error(change->reply, "TRYAGAIN the commands before this script took all its time");
    else
        door->scripts_ns += sandbox_run(sandbox, text, keys, change);
}

static void change_eval(struct change *change)
{
    run(change, 1);
}

/* Such a script never waits for the cluster. So a pipeline of them has to let others take turns. */
static void run_without_key(struct command *command)
{
    struct connection *connection = command->connection;
    const struct door *door = connection->door;
    if (connection->script_turn_ns != door->now_ns) {
        connection->script_turn_ns = door->now_ns;
        connection->script_ns = 0;
    }
    if (door->now_ns >= command->deadline_ns) {
        reply_error(&command->reply, "TRYAGAIN the commands before this script took all its time");
    } else if (connection->script_ns >= TURN_NS) {
        door_wait(command, run_without_key);
        return;
    } else {
        const uint64_t before_ns = door->scripts_ns;
        struct change change = {.command = command,
            .words = &command->words,
            .key = KEY_WORD,
            .reply = &command->reply,
            .now_ms = door->now_ms};
        run(&change, 0);
        connection->script_ns += door->scripts_ns - before_ns;
    }
    connection_answered(command);
}

void run_eval(struct command *command)
{
    const struct words *words = &command->words;
    int64_t keys;
    if (!word_number(word_at(words, 2), &keys)) {
        command_refuse(command, ERROR_NOT_A_NUMBER);
    } else if (keys < 0) {
        command_refuse(command, "ERR Number of keys can't be negative");
    } else if (keys > words->count - KEY_WORD) {
        command_refuse(command, "ERR Number of keys can't be greater than number of args");
    } else if (keys == 0) {
        run_without_key(command);
    } else if (keys == 1) {
        command_begin_on(command, words, KEY_WORD, change_eval);
    } else {
        reply_error(
            &command->reply, "ERR torc runs scripts on one key, not on %lld", (long long)keys);
        connection_answered(command);
    }
}
