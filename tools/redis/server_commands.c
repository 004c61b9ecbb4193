/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Commands about the server.
 */
#include <stdarg.h>
#include <stdio.h>

#include "tools/redis/commands.h"
#include "tools/redis/connection.h"

/* ---- INFO ---- */

struct info {
    char text[2048];
    size_t used;
    const struct words *wanted; /* names of sections behind the first word; none: all */
    bool is_wanted;             /* the section under way */
};

__attribute__((format(printf, 2, 3))) static void line(struct info *info, const char *format, ...)
{
    va_list arguments;
    if (!info->is_wanted)
        return;
    va_start(arguments, format);
    const int bytes =
        vsnprintf(info->text + info->used, sizeof info->text - info->used, format, arguments);
    va_end(arguments);
    info->used += (size_t)bytes;
    info->used += (size_t)snprintf(info->text + info->used, sizeof info->text - info->used, "\r\n");
}

static void section(struct info *info, const char *title, const char *name)
{
    const struct words *words = info->wanted;
    info->is_wanted = words->count == 1;
    for (uint32_t i = 1; i < words->count; i++) {
        const struct word word = word_at(words, i);
        info->is_wanted |= word_is(word, name) || word_is(word, "all") ||
                           word_is(word, "default") || word_is(word, "everything");
    }
    if (info->used != 0)
        line(info, "%s", "");
    line(info, "# %s", title);
}

void answer_info(struct command *command)
{
    const struct door *door = command->connection->door;
    const struct door_counters *counters = &door->counters;
    const bool is_cluster = door->settings->cluster.count != 0;
    struct info info = {.wanted = &command->words};
    section(&info, "Server", "server");
    line(&info, "redis_version:" DOOR_REDIS_VERSION);
    line(&info, "server_name:torc");
    line(&info, "torc_version:%s", door->settings->version);
    line(&info, "redis_mode:%s", is_cluster ? "cluster" : "standalone");
    line(&info, "tcp_port:%u", door->settings->port);
    line(&info, "uptime_in_seconds:%llu",
        (unsigned long long)(door->now_ms - door->begun_ms) / 1000);
    section(&info, "Clients", "clients");
    line(&info, "connected_clients:%u", door->clients);
    line(&info, "maxclients:%u", door->settings->clients_max);
    line(&info, "blocked_clients:0");
    section(&info, "Memory", "memory");
    line(&info, "used_memory:%zu", door->budget.used);
    line(&info, "maxmemory:%zu", door->budget.max);
    section(&info, "Persistence", "persistence");
    line(&info, "loading:0");
    section(&info, "Stats", "stats");
    line(&info, "total_connections_received:%llu", (unsigned long long)counters->connections);
    line(&info, "rejected_connections:%llu", (unsigned long long)counters->refused);
    line(&info, "total_commands_processed:%llu", (unsigned long long)counters->commands);
    line(&info, "torc_unknown_outcomes:%llu", (unsigned long long)counters->unknown);
    line(&info, "acl_access_denied_auth:%llu", (unsigned long long)counters->failed_logins);
    line(&info, "torc_failed_handshakes:%llu", (unsigned long long)counters->failed_handshakes);
    section(&info, "Replication", "replication");
    line(&info, "role:master");
    line(&info, "connected_slaves:0");
    section(&info, "Cluster", "cluster");
    line(&info, "cluster_enabled:%d", is_cluster);
    reply_verbatim(&command->reply, info.text, info.used);
}

/* ---- COMMAND ---- */

static void describe(struct reply *reply, const struct command_kind *kind)
{
    static const struct {
        uint32_t flag;
        const char *name;
    } flags[] = {{COMMAND_WRITE, "write"}, {COMMAND_READONLY, "readonly"}, {COMMAND_FAST, "fast"},
        {COMMAND_NO_AUTH, "no_auth"}};
    const unsigned known = sizeof flags / sizeof *flags;
    reply_array(reply, 10);
    reply_text(reply, kind->name);
    reply_number(reply, kind->arity);
    reply_array(reply, (size_t)__builtin_popcount(kind->flags & COMMAND_SHOWN));
    for (unsigned i = 0; i < known; i++)
        if ((kind->flags & flags[i].flag) != 0)
            reply_simple(reply, flags[i].name);
    reply_number(reply, kind->first);
    reply_number(reply, kind->last);
    reply_number(reply, kind->step);
    for (unsigned i = 0; i < 4; i++) /* categories, tips, key specifications, subcommands */
        reply_array(reply, 0);
}

void answer_command(struct command *command)
{
    struct reply *reply = &command->reply;
    const struct words *words = &command->words;
    const struct word verb = words->count > 1 ? word_at(words, 1) : (struct word){0};
    if (words->count == 1 || (words->count == 2 && word_is(verb, "info"))) {
        reply_array(reply, command_kinds_count());
        for (const struct command_kind *kind = command_kinds(); kind->name != NULL; kind++)
            describe(reply, kind);
    } else if (word_is(verb, "info")) {
        reply_array(reply, words->count - 2);
        for (uint32_t i = 2; i < words->count; i++) {
            const struct command_kind *kind = command_find(word_at(words, i));
            if (kind != NULL)
                describe(reply, kind);
            else
                reply_null(reply);
        }
    } else if (word_is(verb, "count")) {
        reply_number(reply, command_kinds_count());
    } else if (word_is(verb, "list") && words->count == 2) {
        reply_array(reply, command_kinds_count());
        for (const struct command_kind *kind = command_kinds(); kind->name != NULL; kind++)
            reply_text(reply, kind->name);
    } else if (word_is(verb, "docs")) {
        reply_map(reply, 0);
    } else {
        command_reply_unknown_verb(command, word_at(&command->words, 0));
    }
}

/* ---- CONFIG ---- */

static bool is_asked_for(const struct words *words, const char *name)
{
    for (uint32_t i = 2; i < words->count; i++)
        if (word_matches(word_of(name), word_at(words, i)))
            return true;
    return false;
}

void answer_config(struct command *command)
{
    const struct door *door = command->connection->door;
    const bool evicts = connection_bucket(command->connection).eviction != TORC_EVICTION_NONE;
    char clients[24], memory[24];
    const struct {
        const char *name, *value;
    } settings[] = {{"appendonly", "no"}, {"databases", "16"}, {"maxclients", clients},
        {"maxmemory", memory},
        {"maxmemory-policy", evicts ? "allkeys-lru" /* the nearest name */ : "noeviction"},
        {"save", ""}, {"timeout", "0"}};
    const unsigned count = sizeof settings / sizeof *settings;
    const struct word verb = word_at(&command->words, 1);
    size_t asked = 0;
    snprintf(clients, sizeof clients, "%u", door->settings->clients_max);
    snprintf(memory, sizeof memory, "%zu", door->budget.max);
    if (!word_is(verb, "get") || command->words.count < 3) {
        reply_error(&command->reply,
            "ERR torc-redis takes its settings from its options and its file when it starts; only "
            "CONFIG GET is possible");
        return;
    }
    for (unsigned i = 0; i < count; i++)
        asked += is_asked_for(&command->words, settings[i].name);
    reply_map(&command->reply, asked);
    for (unsigned i = 0; i < count; i++)
        if (is_asked_for(&command->words, settings[i].name))
            reply_pair(&command->reply, settings[i].name, settings[i].value);
}

/* ---- the others ---- */

void reply_time_of_day(struct reply *reply, uint64_t now_ms)
{
    char text[24];
    reply_array(reply, 2);
    snprintf(text, sizeof text, "%llu", (unsigned long long)now_ms / 1000);
    reply_text(reply, text);
    snprintf(text, sizeof text, "%llu", (unsigned long long)(now_ms % 1000) * 1000);
    reply_text(reply, text);
}

void answer_time(struct command *command)
{
    reply_time_of_day(&command->reply, command->connection->door->now_ms);
}

/* LATENCY, SLOWLOG: nothing is recorded. */
void answer_slowlog(struct command *command)
{
    const struct word verb = word_at(&command->words, 1);
    if (word_is(verb, "get") || word_is(verb, "latest") || word_is(verb, "history"))
        reply_array(&command->reply, 0);
    else if (word_is(verb, "len"))
        reply_number(&command->reply, 0);
    else if (word_is(verb, "reset"))
        answer_ok(command);
    else
        command_reply_unknown_verb(command, word_at(&command->words, 0));
}

void answer_latency(struct command *command)
{
    const struct word verb = word_at(&command->words, 1);
    if (word_is(verb, "reset"))
        reply_number(&command->reply, 0);
    else
        answer_slowlog(command);
}
