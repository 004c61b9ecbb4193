/* SPDX-License-Identifier: BSD-3-Clause
 *
 * SUBSCRIBE is answered once its hub is ready. A hub may lag, so the command also asks where each
 * channel's partition stands now, and older messages are not delivered. That question is a short
 * watch of the channel, which the nodes refuse if the account may not read it.
 */
#include <string.h>

#include "tools/redis/commands/commands.h"
#include "tools/redis/session/connection.h"
#include "tools/redis/session/errors.h"

#define PROBES_MAX 64u /* of one command; further channels may get a message that is just older */
#define SUBSCRIBE_NS                                                                               \
    UINT64_C(10000000000) /* clients seldom repeat it, so it outlasts a failover                   \
                           */

struct probe {
    struct subscribing *subscribing;
    struct torc_watcher *watcher;
    uint64_t version;
};

struct subscribing {
    TAILQ_ENTRY(subscribing) listed;
    struct command *command;
    struct hub *hub;
    enum torc_status status;
    uint32_t probes, unanswered;
    struct probe probe[];
};

/* The commands of each kind begin with a letter of their own. */
static enum topic_kind kind_of(const struct command *command)
{
    const char *name = command->kind->name;
    if (name[0] == 'p')
        return TOPIC_PATTERN;
    return name[0] == 's' && strcmp(name, "subscribe") != 0 ? TOPIC_SHARD : TOPIC_CHANNEL;
}

/* Returns a channel's key: its name, or bytes in `room`. */
static struct word key_of(enum topic_kind kind, struct word name, uint8_t *room)
{
    if (kind != TOPIC_SHARD)
        return name;
    memcpy(room, name.at, name.bytes);
    memcpy(room + name.bytes, SHARD_SUFFIX, SHARD_SUFFIX_BYTES);
    return (struct word){room, name.bytes + SHARD_SUFFIX_BYTES};
}

/* False, after an error. */
static bool name_fits(struct reply *reply, struct word name)
{
    if (name.bytes != 0 && name.bytes <= TOPIC_BYTES_MAX)
        return true;
    reply_error(reply, "ERR the channel or pattern has %zu bytes; torc takes 1 to %zu", name.bytes,
        TOPIC_BYTES_MAX);
    return false;
}

static void reply_count(struct command *command)
{
    const struct subscriber *subscriber = subscriber_of(command->connection);
    const uint32_t *count =
        subscriber != NULL ? subscriber->count : (const uint32_t[TOPIC_KINDS]){0};
    reply_number(&command->reply, kind_of(command) == TOPIC_SHARD
                                      ? count[TOPIC_SHARD]
                                      : (int64_t)count[TOPIC_CHANNEL] + count[TOPIC_PATTERN]);
}

/* `name` may be NULL. reply_count follows. */
static void reply_change(struct command *command, const struct word *name)
{
    reply_push(&command->reply, 3);
    reply_text(&command->reply, command->kind->name);
    if (name != NULL)
        reply_string(&command->reply, name->at, name->bytes);
    else
        reply_null(&command->reply);
}

/* ---- SUBSCRIBE ---- */

static size_t bytes_of(uint32_t probes)
{
    return sizeof(struct subscribing) + probes * sizeof(struct probe);
}

static void subscribe_all(struct subscribing *subscribing)
{
    struct command *command = subscribing->command;
    for (uint32_t i = 0; i + 1 < command->words.count; i++) {
        const struct word name = word_at(&command->words, i + 1);
        if (!subscribe(command->connection, subscribing->hub, kind_of(command), name,
                i < subscribing->probes ? subscribing->probe[i].version : 0)) {
            reply_error(&command->reply, ERROR_NO_MEMORY);
            continue;
        }
        reply_change(command, &name);
        reply_count(command);
    }
}

static void finish(struct subscribing *subscribing, enum torc_status status)
{
    struct command *command = subscribing->command;
    struct door *door = command->connection->door;
    if (status == TORC_STATUS_OK)
        subscribe_all(subscribing);
    else if (status == TORC_STATUS_STOPPED || status == TORC_STATUS_UPGRADE)
        reply_error(&command->reply, "ERR %s", torc_status_text((int)status));
    else
        reply_failure(&command->reply, command, NULL,
            &(struct torc_result){.outcome = TORC_REFUSED, .status = status});
    for (uint32_t i = 0; i < subscribing->probes; i++)
        torc_watcher_close(subscribing->probe[i].watcher);
    hub_release(subscribing->hub);
    TAILQ_REMOVE(&door->pubsub.commands, subscribing, listed);
    budget_return(&door->budget, subscribing, bytes_of(subscribing->probes));
    command->hooks = NULL;
    connection_answered(command);
}

void subscribing_step(struct door *door)
{
    for (struct subscribing *i = TAILQ_FIRST(&door->pubsub.commands), *next; i != NULL; i = next) {
        next = TAILQ_NEXT(i, listed);
        if (i->hub->watcher == NULL || i->status != TORC_STATUS_OK)
            finish(i, i->hub->watcher == NULL ? i->hub->status : i->status);
        else if (i->hub->is_ready && i->unanswered == 0)
            finish(i, TORC_STATUS_OK);
        else if (door->now_ns >= i->command->deadline_ns)
            finish(i, TORC_STATUS_TIMED_OUT);
    }
}

static bool probed(void *context, struct torc_watcher *watcher, const struct torc_event *event)
{
    struct probe *probe = context;
    if (event->kind == TORC_EVENT_END)
        probe->subscribing->status = event->status;
    probe->subscribing->unanswered--;
    probe->version = event->version;
    probe->watcher = NULL;
    torc_watcher_close(watcher);
    return false;
}

static void begin_probe(struct subscribing *subscribing, uint32_t i)
{
    const struct command *command = subscribing->command;
    struct probe *probe = &subscribing->probe[i];
    uint8_t room[TORC_LIST_KEY_BYTES_MAX];
    const struct torc_watch watch = {.bucket = command->bucket,
        .flags = TORC_WATCH_MESSAGES,
        .key = word_bytes(key_of(kind_of(command), word_at(&command->words, i + 1), room))};
    *probe = (struct probe){.subscribing = subscribing};
    subscribing->unanswered += torc_client_watch(command->connection->login->client, &watch, probed,
                                   probe, &probe->watcher) == 0;
}

static void cancel(struct command *command)
{
    if (command->connection->is_lost)
        finish(command->own, TORC_STATUS_STOPPED);
}

/* StackExchange.Redis subscribes to one channel at connect, on which Redis never says anything.
 * That needs neither a hub nor a finished upgrade. */
static bool is_silent_channel(const struct command *command)
{
    return command->words.count == 2 && kind_of(command) == TOPIC_CHANNEL &&
           subscriber_of(command->connection) == NULL &&
           word_equals(word_at(&command->words, 1), word_of("__Booksleeve_MasterChanged"));
}

static void run_subscribe(struct command *command)
{
    static const struct command_hooks hooks = {.cancel = cancel};
    struct door *door = command->connection->door;
    const uint32_t names = kind_of(command) != TOPIC_PATTERN ? command->words.count - 1 : 0;
    const uint32_t probes = names < PROBES_MAX ? names : PROBES_MAX;
    bool is_sound = !command->connection->is_lost;
    for (uint32_t i = 1; i < command->words.count && is_sound; i++)
        is_sound = name_fits(&command->reply, word_at(&command->words, i));
    if (is_silent_channel(command)) {
        const struct word name = word_at(&command->words, 1);
        reply_change(command, &name);
        reply_number(&command->reply, 1);
    }
    if (!is_sound || is_silent_channel(command)) {
        connection_answered(command);
        return;
    }
    struct subscribing *subscribing = budget_take(&door->budget, bytes_of(probes));
    struct hub *hub = subscribing != NULL ? hub_hold(command) : NULL;
    if (hub == NULL) {
        budget_return(&door->budget, subscribing, bytes_of(probes));
        command_refuse(command, ERROR_NO_MEMORY);
        return;
    }
    *subscribing = (struct subscribing){.command = command, .hub = hub, .probes = probes};
    TAILQ_INSERT_TAIL(&door->pubsub.commands, subscribing, listed);
    command->hooks = &hooks;
    command->own = subscribing;
    command->deadline_ns = door->now_ns + SUBSCRIBE_NS;
    for (uint32_t i = 0; i < probes; i++)
        begin_probe(subscribing, i);
}

/* ---- UNSUBSCRIBE, and the mode ---- */

static void answer_unsubscribe(struct command *command)
{
    struct connection *connection = command->connection;
    const enum topic_kind kind = kind_of(command);
    const struct subscriber *subscriber = subscriber_of(connection);
    const uint32_t all = subscriber != NULL ? subscriber->count[kind] : 0;
    const uint32_t count = command->words.count > 1 ? command->words.count - 1 : all;
    for (uint32_t i = 0; i < count; i++) {
        const struct word name = command->words.count > 1
                                     ? word_at(&command->words, i + 1)
                                     : TAILQ_FIRST(&subscriber->subscriptions[kind])->topic->name;
        reply_change(command, &name);
        unsubscribe(connection, kind, name);
        reply_count(command);
    }
    if (count == 0) {
        reply_change(command, NULL);
        reply_count(command);
    }
}

bool subscriber_admits(struct command *command)
{
    const struct command_kind *kind = command->kind;
    if (command->connection->is_resp3 || kind->run == run_subscribe ||
        kind->answer == answer_unsubscribe || kind->answer == answer_quit ||
        kind->answer == answer_reset || (kind->answer == answer_ping && command->words.count > 2))
        return true;
    if (kind->answer != answer_ping) {
        reply_error(&command->reply,
            "ERR Can't execute '%s': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET "
            "are allowed in this context",
            kind->name);
        return false;
    }
    const struct word text = command->words.count == 2 ? word_at(&command->words, 1) : word_of("");
    reply_array(&command->reply, 2);
    reply_text(&command->reply, "pong");
    reply_string(&command->reply, text.at, text.bytes);
    return false;
}

/* ---- PUBLISH, PUBSUB ---- */

/* Returns the next hub of the connection's database; with `is_private` only one that it may see. */
static const struct hub *next_hub(
    const struct connection *connection, const struct hub *hub, bool is_private)
{
    const struct door *door = connection->door;
    const bool sees_all = !is_private || connection->login == &door->own;
    hub = hub != NULL ? LIST_NEXT(hub, listed) : LIST_FIRST(&door->pubsub.hubs);
    while (hub != NULL && (hub->database != connection->database ||
                              (!sees_all && hub->login != connection->login)))
        hub = LIST_NEXT(hub, listed);
    return hub;
}

static int64_t count_subscribers(
    const struct connection *connection, enum topic_kind kind, struct word name, bool is_private)
{
    int64_t count = 0;
    for (const struct hub *hub = NULL; (hub = next_hub(connection, hub, is_private)) != NULL;) {
        const struct topic *topic = topic_find(hub, kind, name);
        count += topic != NULL ? topic->count : 0;
    }
    return count;
}

static int64_t count_by_patterns(const struct connection *connection, struct word name)
{
    int64_t count = 0;
    for (const struct hub *hub = NULL; (hub = next_hub(connection, hub, false)) != NULL;)
        for (const struct topic *i = LIST_FIRST(&hub->topics[TOPIC_PATTERN]); i != NULL;
             i = LIST_NEXT(i, listed))
            count += word_matches(name, i->name) ? i->count : 0;
    return count;
}

static enum plan_next publish(struct plan *plan, enum topic_kind kind)
{
    const struct word name = plan_word(plan, 1);
    int64_t *count = PLAN_STATE(plan, int64_t);
    if (plan->round != 0) {
        reply_number(plan->reply, *count);
        return PLAN_REPLIED;
    }
    uint8_t *room = kind == TOPIC_SHARD ? plan_take(plan, name.bytes + SHARD_SUFFIX_BYTES) : NULL;
    if (!name_fits(plan->reply, name) || (kind == TOPIC_SHARD && room == NULL))
        return PLAN_REPLIED;
    /* Counted now: a subscriber may get the message, and leave, before this is answered. */
    *count = count_subscribers(plan->connection, kind, name, false) +
             (kind == TOPIC_CHANNEL ? count_by_patterns(plan->connection, name) : 0);
    plan_add(plan, TORC_DO_PUBLISH, TORC_TYPE_NONE, key_of(kind, name, room))->value =
        word_bytes(plan_word(plan, 2));
    return PLAN_LAST;
}

static enum plan_next plan_publish(struct plan *plan)
{
    return publish(plan, TOPIC_CHANNEL);
}

static enum plan_next plan_spublish(struct plan *plan)
{
    return publish(plan, TOPIC_SHARD);
}

/* True if an earlier hub that the connection sees has the same topic. */
static bool is_repeated(const struct connection *connection, const struct topic *topic)
{
    for (const struct hub *hub = NULL; (hub = next_hub(connection, hub, true)) != topic->hub;)
        if (topic_find(hub, topic->kind, topic->name) != NULL)
            return true;
    return false;
}

/* Appends the names that match to `names`, unless that is NULL. Returns how many there are. */
static size_t list_topics(const struct connection *connection, enum topic_kind kind,
    struct word pattern, struct reply *names)
{
    size_t count = 0;
    for (const struct hub *hub = NULL; (hub = next_hub(connection, hub, true)) != NULL;)
        for (const struct topic *i = LIST_FIRST(&hub->topics[kind]); i != NULL;
             i = LIST_NEXT(i, listed)) {
            if (is_repeated(connection, i) || !word_matches(i->name, pattern))
                continue;
            count++;
            if (names != NULL)
                reply_string(names, i->name.at, i->name.bytes);
        }
    return count;
}

static void answer_pubsub(struct command *command)
{
    const struct connection *connection = command->connection;
    const struct words *words = &command->words;
    const struct word verb = word_at(words, 1);
    const bool is_shard = word_is(verb, "shardchannels") || word_is(verb, "shardnumsub");
    const enum topic_kind kind = is_shard ? TOPIC_SHARD : TOPIC_CHANNEL;
    const struct word pattern = words->count == 3 ? word_at(words, 2) : word_of("*");
    struct reply *reply = &command->reply;
    if (word_is(verb, is_shard ? "shardchannels" : "channels") && words->count <= 3) {
        if (pattern.bytes != 0 && !name_fits(reply, pattern))
            return;
        reply_array(reply, list_topics(connection, kind, pattern, NULL));
        (void)list_topics(connection, kind, pattern, reply);
    } else if (word_is(verb, is_shard ? "shardnumsub" : "numsub")) {
        reply_array(reply, 2 * (size_t)(words->count - 2));
        for (uint32_t i = 2; i < words->count; i++) {
            reply_string(reply, word_at(words, i).at, word_at(words, i).bytes);
            reply_number(reply, count_subscribers(connection, kind, word_at(words, i), true));
        }
    } else if (word_is(verb, "numpat") && words->count == 2) {
        reply_number(reply, (int64_t)list_topics(connection, TOPIC_PATTERN, pattern, NULL));
    } else if (word_is(verb, "help")) {
        reply_array(reply, 1);
        reply_simple(reply, "PUBSUB CHANNELS, NUMSUB, NUMPAT, SHARDCHANNELS, SHARDNUMSUB");
    } else {
        command_reply_unknown_verb(command, word_of("PUBSUB"));
    }
}

#define SUBSCRIBES (COMMAND_ALONE | COMMAND_LONG)

const struct command_kind pubsub_kinds[] = {
    {"psubscribe", -2, SUBSCRIBES, .group = "pubsub",
        .summary = "receives the messages of all channels that match", .run = run_subscribe},
    {"publish", 3, COMMAND_WRITE | COMMAND_FAST | COMMAND_MORE_KEYS, .group = "pubsub",
        .summary = "sends a message to the subscribers of a channel", .plan = plan_publish},
    {"pubsub", -2, 0, .group = "pubsub", .summary = "lists the subscriptions of this torc-redis",
        .answer = answer_pubsub},
    {"punsubscribe", -1, COMMAND_ALONE, .group = "pubsub", .summary = "undoes PSUBSCRIBE",
        .answer = answer_unsubscribe},
    {"spublish", 3, COMMAND_WRITE | COMMAND_FAST, 1, 1, 1, .group = "pubsub",
        .summary = "sends a message to the subscribers of a shard channel", .plan = plan_spublish},
    {"ssubscribe", -2, SUBSCRIBES, 1, -1, 1, .group = "pubsub",
        .summary = "receives the messages of shard channels", .run = run_subscribe},
    {"subscribe", -2, SUBSCRIBES, .group = "pubsub", .summary = "receives the messages of channels",
        .run = run_subscribe},
    {"sunsubscribe", -1, COMMAND_ALONE, .group = "pubsub", .summary = "undoes SSUBSCRIBE",
        .answer = answer_unsubscribe},
    {"unsubscribe", -1, COMMAND_ALONE, .group = "pubsub", .summary = "undoes SUBSCRIBE",
        .answer = answer_unsubscribe},
    {.name = NULL},
};
