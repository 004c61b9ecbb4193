/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/redis/script.h"

#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>

#include "drivers/redis/commands.h"
#include "drivers/redis/connection.h"
#include "drivers/redis/lua.h"

#define SCRIPTS_SHARE 8u        /* remembered scripts take at most this part of the door's memory */
#define TURN_NS       10000000u /* that the scripts of a connection compute before others are served */

/* ---- scripts that are remembered ---- */

static void hash_of(struct word text, uint8_t hash[SCRIPT_HASH_BYTES])
{
    EVP_Digest(text.at, text.bytes, hash, NULL, EVP_sha1(), NULL);
}

/* Reads a hash as clients write it. False: it is none. */
static bool read_hash(struct word word, uint8_t hash[SCRIPT_HASH_BYTES])
{
    static const char digits[] = "0123456789abcdef";
    if (word.bytes != 2 * SCRIPT_HASH_BYTES)
        return false;
    memset(hash, 0, SCRIPT_HASH_BYTES);
    for (unsigned i = 0; i < word.bytes; i++) {
        const uint8_t letter = word.at[i] >= 'A' ? word.at[i] | 0x20 : word.at[i];
        const char *digit = letter != 0 ? strchr(digits, letter) : NULL;
        if (digit == NULL)
            return false;
        hash[i / 2] = (uint8_t)(hash[i / 2] << 4 | (digit - digits));
    }
    return true;
}

/* NULL: the door does not know it. */
static const struct script *find(const struct door *door, const uint8_t *hash)
{
    for (uint32_t i = 0; door->scripts != NULL && i < door->scripts->count; i++)
        if (memcmp(door->scripts->script[i].hash, hash, SCRIPT_HASH_BYTES) == 0)
            return &door->scripts->script[i];
    return NULL;
}

static void forget(struct script *script)
{
    if (script->text.bytes != NULL)
        buffer_free(&script->text);
    memset(script->hash, 0, sizeof script->hash);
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

/* Remembers a script, in the place of the oldest if need be. Without memory it is forgotten. */
static void remember(struct door *door, struct word text, const uint8_t *hash)
{
    if (find(door, hash) != NULL)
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
    if (scripts->count < SCRIPTS_MAX)
        scripts->count++;
    shrink(scripts, door->budget.max / SCRIPTS_SHARE);
}

void scripts_free(struct scripts *scripts)
{
    for (uint32_t i = 0; scripts != NULL && i < SCRIPTS_MAX; i++)
        if (scripts->script[i].text.bytes != NULL)
            buffer_free(&scripts->script[i].text);
    free(scripts);
}

/* ---- SCRIPT ---- */

static void load(struct command *command)
{
    uint8_t hash[SCRIPT_HASH_BYTES];
    char text[2 * SCRIPT_HASH_BYTES + 1];
    const struct word script = word_at(&command->words, 2);
    hash_of(script, hash);
    remember(command->connection->door, script, hash);
    for (unsigned i = 0; i < sizeof hash; i++) {
        text[2 * i] = "0123456789abcdef"[hash[i] >> 4];
        text[2 * i + 1] = "0123456789abcdef"[hash[i] & 15];
    }
    reply_string(&command->reply, text, 2 * sizeof hash);
}

void answer_script(struct command *command)
{
    struct door *door = command->connection->door;
    const struct words *words = &command->words;
    const struct word verb = word_at(words, 1);
    uint8_t hash[SCRIPT_HASH_BYTES];
    if (word_is(verb, "load") && words->count == 3) {
        load(command);
    } else if (word_is(verb, "exists") && words->count > 2) {
        reply_array(&command->reply, words->count - 2);
        for (uint32_t i = 2; i < words->count; i++)
            reply_number(
                &command->reply, read_hash(word_at(words, i), hash) && find(door, hash) != NULL);
    } else if (word_is(verb, "flush")) {
        scripts_free(door->scripts);
        door->scripts = NULL;
        answer_ok(command);
    } else {
        reply_error(&command->reply,
            "ERR unknown subcommand or wrong number of arguments for '%.*s'. Try SCRIPT HELP.",
            verb.bytes < 64 ? (int)verb.bytes : 64, (const char *)verb.at);
    }
}

/* ---- EVAL, EVALSHA ---- */

/* The script that the command names. False, after an error. */
static bool find_text(struct command *command, struct word *text)
{
    struct door *door = command->connection->door;
    uint8_t hash[SCRIPT_HASH_BYTES];
    *text = word_at(&command->words, 1);
    if (command->words.count > 0 && word_is(word_at(&command->words, 0), "eval")) {
        hash_of(*text, hash);
        remember(door, *text, hash);
        return true;
    }
    const struct script *script = read_hash(*text, hash) ? find(door, hash) : NULL;
    if (script == NULL) {
        reply_error(&command->reply, "NOSCRIPT No matching script. Please use EVAL.");
        return false;
    }
    *text = (struct word){script->text.bytes, script->text.used};
    return true;
}

/* Runs the script once, on a copy of the key's record, or without a key. */
static bool run(struct command *command, struct copy *copy, struct reply *reply)
{
    struct lua_script script = {.command = command,
        .words = &command->words,
        .keys = copy != NULL,
        .first = 3,
        .copy = copy,
        .clock = command->connection->door->settings->processor_ns};
    return find_text(command, &script.text) && lua_run(&script, reply);
}

static void change_eval(struct change *change)
{
    struct copy copy;
    const struct record before = change->record;
    copy_begin(&copy, change);
    const bool is_good = run(change->command, &copy, change->reply);
    copy_end(&copy, change);
    if (!is_good)
        change->record = before;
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
        const uint64_t begun_ns = door->settings->processor_ns();
        (void)run(command, NULL, &command->reply);
        connection->script_ns += door->settings->processor_ns() - begun_ns;
    }
    connection_answered(command);
}

void run_eval(struct command *command)
{
    const struct words *words = &command->words;
    int64_t keys;
    if (!word_number(word_at(words, 2), &keys))
        reply_error(&command->reply, "ERR value is not an integer or out of range");
    else if (keys < 0)
        reply_error(&command->reply, "ERR Number of keys can't be negative");
    else if (keys > words->count - 3)
        reply_error(&command->reply, "ERR Number of keys can't be greater than number of args");
    else if (keys > 1)
        reply_error(
            &command->reply, "ERR torc runs scripts on one key, not on %lld", (long long)keys);
    else {
        if (keys == 0)
            run_without_key(command);
        else
            command_begin_on(command, words, 3, change_eval);
        return;
    }
    connection_answered(command);
}
