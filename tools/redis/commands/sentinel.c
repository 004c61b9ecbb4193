/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/redis/commands/sentinel.h"

#include <stdio.h>
#include <string.h>

#include "tools/redis/commands/commands.h"
#include "tools/redis/session/connection.h"

/* Returns this proxy as the connection's client reaches it. */
static struct cluster_door self_of(const struct connection *connection)
{
    const struct cluster *all = &connection->door->settings->sentinels;
    struct cluster alone;
    if (all->count != 0)
        return all->door[all->self];
    (void)cluster_read(connection->reached_at, &alone);
    return alone.door[0];
}

/* Takes the first of the names, which commas separate. False: none is left. */
static bool next_name(const char **names, struct word *name)
{
    if (*names == NULL)
        return false;
    *names += strspn(*names, ", ");
    *name = (struct word){(const uint8_t *)*names, strcspn(*names, ", ")};
    *names += name->bytes;
    return name->bytes != 0;
}

void sentinel_switch(struct door *door, struct word failed)
{
    char text[1024];
    struct word name;
    for (struct connection *i = door->connections; i != NULL; i = i->next) {
        const struct subscription *subscription =
            subscription_find(subscriber_of(i), TOPIC_CHANNEL, word_of("+switch-master"));
        if (subscription == NULL)
            continue;
        const struct cluster_door self = self_of(i);
        for (const char *names = door->settings->sentinel_names; next_name(&names, &name);) {
            snprintf(text, sizeof text, "%.*s %.*s %s %u", WORD_UP_TO(name, 512),
                WORD_UP_TO(failed, 128), self.host, self.port);
            subscription_tell(subscription, word_of(text));
        }
    }
}

/* ---- replies ---- */

static void reply_digits(struct reply *reply, uint32_t number)
{
    char text[12];
    snprintf(text, sizeof text, "%u", number);
    reply_text(reply, text);
}

/* `more` pairs follow. */
static void reply_server(struct reply *reply, struct word name, const struct cluster_door *server,
    const char *flags, size_t more)
{
    reply_map(reply, 5 + more);
    reply_text(reply, "name");
    reply_string(reply, name.at, name.bytes);
    reply_pair(reply, "ip", server->host);
    reply_text(reply, "port");
    reply_digits(reply, server->port);
    reply_pair(reply, "runid", server->id);
    reply_pair(reply, "flags", flags);
}

static uint32_t count_others(const struct command *command)
{
    const uint32_t all = command->connection->door->settings->sentinels.count;
    return all != 0 ? all - 1 : 0;
}

static void reply_master(struct command *command, struct word name, const char *flags)
{
    const struct cluster_door self = self_of(command->connection);
    struct reply *reply = &command->reply;
    reply_server(reply, name, &self, flags, 4);
    reply_pair(reply, "role-reported", "master");
    reply_pair(reply, "num-slaves", "0");
    reply_text(reply, "num-other-sentinels");
    reply_digits(reply, count_others(command));
    reply_pair(reply, "quorum", "1");
}

static void reply_masters(struct command *command, const char *flags)
{
    const char *all = command->connection->door->settings->sentinel_names;
    struct word name;
    size_t count = 0;
    for (const char *names = all; next_name(&names, &name);)
        count++;
    reply_array(&command->reply, count);
    for (const char *names = all; next_name(&names, &name);)
        reply_master(command, name, flags);
}

static void reply_sentinels(struct command *command)
{
    const struct cluster *all = &command->connection->door->settings->sentinels;
    reply_array(&command->reply, count_others(command));
    for (uint32_t i = 0; i < all->count; i++)
        if (i != all->self)
            reply_server(&command->reply, word_of(all->door[i].id), &all->door[i], "sentinel", 0);
}

/* ---- naming the master ---- */

/* A proxy names itself only if it reaches the cluster. The key is random, so that one unavailable
 * partition does not turn all clients away. */
static enum plan_next plan_probe(struct plan *plan)
{
    if (plan->round != 0) {
        reply_simple(plan->reply, "OK");
        return PLAN_REPLIED;
    }
    const struct word prefix = login_prefix(plan->connection->login);
    uint8_t key[TORC_ACCOUNT_PREFIX_BYTES + sizeof plan->random];
    memcpy(key, prefix.at, prefix.bytes);
    memcpy(key + prefix.bytes, &plan->random, sizeof plan->random);
    plan_add(plan, TORC_DO_GET, TORC_TYPE_NONE,
        word_from(plan_copy(plan, key, prefix.bytes + sizeof plan->random)))
        ->bucket = plan->connection->login->account.bucket[0];
    return PLAN_LAST;
}

/* The other proxies notice if this one fails. */
static void announce_master(const struct command *command, const struct cluster_door *self)
{
    const struct connection *connection = command->connection;
    char address[CLUSTER_HOST_BYTES + 8];
    if (!login_has_bucket(connection->login, 0))
        return;
    struct roster *roster = roster_of(connection->door, connection->login, 0);
    snprintf(address, sizeof address, "%s %u", self->host, self->port);
    if (roster != NULL)
        (void)roster_add(roster, (struct topic_id){.name = word_of(address), .kind = TOPIC_MASTER});
}

static bool begins_with(const struct reply *reply, const char *text)
{
    return reply->buffer.used >= strlen(text) &&
           memcmp(reply->buffer.bytes, text, strlen(text)) == 0;
}

/* Clients go on to the next Sentinel if a master is down or unknown, but not after an error. */
static void probed(struct command *command)
{
    struct reply *reply = &command->reply;
    const struct cluster_door self = self_of(command->connection);
    const bool is_up = begins_with(reply, "+OK") || begins_with(reply, "-NOPERM");
    const char *flags = is_up ? "master" : "s_down,o_down,master";
    reply_rewind(reply, 0);
    if (is_up)
        announce_master(command, &self);
    if (command->words.count == 2) {
        reply_masters(command, flags);
    } else if (word_is(word_at(&command->words, 1), "master")) {
        reply_master(command, word_at(&command->words, 2), flags);
    } else if (is_up) {
        reply_array(reply, 2);
        reply_text(reply, self.host);
        reply_digits(reply, self.port);
    } else {
        reply_null_array(reply);
    }
    connection_answered(command);
}

/* ---- the commands ---- */

static bool is_verb(const struct command *command, const char *verb, uint32_t words)
{
    return command->words.count == words && word_is(word_at(&command->words, 1), verb);
}

static void run_sentinel(struct command *command)
{
    struct reply *reply = &command->reply;
    if (is_verb(command, "get-master-addr-by-name", 3) || is_verb(command, "master", 3) ||
        is_verb(command, "masters", 2)) {
        command_plan(command, plan_probe, probed);
        return;
    }
    if (is_verb(command, "sentinels", 3)) {
        reply_sentinels(command);
    } else if (is_verb(command, "replicas", 3) || is_verb(command, "slaves", 3)) {
        reply_array(reply, 0);
    } else if (is_verb(command, "help", 2)) {
        reply_array(reply, 1);
        reply_simple(
            reply, "SENTINEL GET-MASTER-ADDR-BY-NAME, MASTER, MASTERS, REPLICAS, SENTINELS");
    } else {
        command_reply_unknown_verb(command, word_of("SENTINEL"));
    }
    connection_answered(command);
}

static void answer_role(struct command *command)
{
    reply_array(&command->reply, 3);
    reply_text(&command->reply, "master");
    reply_number(&command->reply, 0);
    reply_array(&command->reply, 0);
}

const struct command_kind sentinel_kinds[] = {
    {"role", 1, COMMAND_FAST, .group = "server", .summary = "answers that this is a master",
        .answer = answer_role},
    {"sentinel", -2, COMMAND_NO_MULTI, .group = "server",
        .summary = "names this torc-redis as the master", .run = run_sentinel},
    {.name = NULL},
};
