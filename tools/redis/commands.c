/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The table of all commands, by name. docs/using/redis.md has the same list:
 * tests/redis/commands.py compares them.
 */
#include "tools/redis/commands.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "engine/base/assert.h"
#include "tools/redis/connection.h"

#define READ    (COMMAND_READONLY | COMMAND_FAST)
#define WRITE   COMMAND_WRITE
#define UPDATE  (COMMAND_WRITE | COMMAND_FAST)
#define CONTROL (COMMAND_FAST | COMMAND_AT_ONCE | COMMAND_ALONE)
#define OPEN    (COMMAND_NO_AUTH | COMMAND_FAST)

/* Columns: name, arity, flags, keys (first, last, step), and what is named. */
static const struct command_kind basic_kinds[] = {
    {"acl", -2, 0, .group = "connection", .summary = "WHOAMI names the connection's user",
        .answer = answer_acl},
    {"append", 3, WRITE, 1, 1, 1, .group = "string", .summary = "appends to a value",
        .change = change_append},
    {"auth", -2, OPEN | COMMAND_ALONE, .group = "connection", .summary = "logs in",
        .answer = answer_auth},
    {"client", -2, 0, .group = "connection", .summary = "names and lists connections",
        .answer = answer_client},
    {"cluster", -2, 0, .group = "cluster", .summary = "lists the servers, in cluster mode",
        .answer = answer_cluster},
    {"command", -1, 0, .group = "server", .summary = "describes commands",
        .answer = answer_command},
    {"config", -2, 0, .group = "server", .summary = "GET shows some settings",
        .answer = answer_config},
    {"dbsize", 1, COMMAND_READONLY, .group = "server", .summary = "counts all keys",
        .run = run_dbsize},
    {"decr", 2, UPDATE, 1, 1, 1, .group = "string", .summary = "subtracts 1", .change = change_incr,
        .begin = begin_incr, .called = called_incr},
    {"decrby", 3, UPDATE, 1, 1, 1, .group = "string", .summary = "subtracts a whole number",
        .change = change_incr, .begin = begin_incr, .called = called_incr},
    {"del", -2, WRITE, 1, -1, 1, .group = "generic", .summary = "deletes keys", .join = JOIN_SUM,
        .change = change_del, .begin = begin_del, .called = called_del},
    {"delex", -2, UPDATE, 1, 1, 1, .group = "string",
        .summary = "deletes a key, if it has or lacks a value", .change = change_delex},
    {"delifeq", 3, UPDATE, 1, 1, 1, .group = "string",
        .summary = "deletes a key that has this value", .change = change_delifeq},
    {"discard", 1, CONTROL, .group = "transactions", .summary = "forgets what MULTI has queued",
        .answer = answer_discard},
    {"echo", 2, COMMAND_FAST, .group = "connection", .summary = "answers with its argument",
        .answer = answer_echo},
    {"eval", -3, WRITE, .group = "scripting", .summary = "runs a Lua script on one key",
        .run = run_eval},
    {"evalsha", -3, WRITE, .group = "scripting", .summary = "runs a script by its SHA-1",
        .run = run_eval},
    {"exec", 1, CONTROL, .group = "transactions", .summary = "runs what MULTI has queued",
        .run = run_exec},
    {"exists", -2, READ, 1, -1, 1, .group = "generic", .summary = "counts keys that exist",
        .join = JOIN_SUM, .needs = NEEDS_LOOK, .change = change_exists},
    {"expire", -3, UPDATE, 1, 1, 1, .group = "generic",
        .summary = "lets a key expire in some seconds", .needs = NEEDS_LOOK,
        .change = change_expire, .begin = begin_expire, .called = called_flag},
    {"expireat", -3, UPDATE, 1, 1, 1, .group = "generic",
        .summary = "lets a key expire at a time in seconds", .needs = NEEDS_LOOK,
        .change = change_expire, .begin = begin_expire, .called = called_flag},
    {"expiretime", 2, READ, 1, 1, 1, .group = "generic",
        .summary = "tells at which second a key expires", .needs = NEEDS_LOOK,
        .change = change_expiretime},
    {"flushall", -1, WRITE | COMMAND_ALONE, .group = "server",
        .summary = "deletes the keys of all databases", .run = run_flush},
    {"flushdb", -1, WRITE | COMMAND_ALONE, .group = "server",
        .summary = "deletes the keys of the database", .run = run_flush},
    {"get", 2, READ, 1, 1, 1, .group = "string", .summary = "reads a value", .change = change_get},
    {"getdel", 2, UPDATE, 1, 1, 1, .group = "string",
        .summary = "reads a value and deletes the key", .change = change_getdel},
    {"getex", -2, UPDATE, 1, 1, 1, .group = "string",
        .summary = "reads a value and changes when the key expires", .change = change_getex},
    {"getrange", 4, COMMAND_READONLY, 1, 1, 1, .group = "string",
        .summary = "reads a part of a value", .change = change_getrange},
    {"getset", 3, UPDATE, 1, 1, 1, .group = "string",
        .summary = "writes a value and answers with the old one", .change = change_getset},
    {"hello", -1, OPEN | COMMAND_ALONE, .group = "connection",
        .summary = "chooses the protocol version", .answer = answer_hello},
    {"incr", 2, UPDATE, 1, 1, 1, .group = "string", .summary = "adds 1", .change = change_incr,
        .begin = begin_incr, .called = called_incr},
    {"incrby", 3, UPDATE, 1, 1, 1, .group = "string", .summary = "adds a whole number",
        .change = change_incr, .begin = begin_incr, .called = called_incr},
    {"incrbyfloat", 3, UPDATE, 1, 1, 1, .group = "string", .summary = "adds a number with decimals",
        .change = change_incrbyfloat},
    {"info", -1, 0, .group = "server", .summary = "describes the server", .answer = answer_info},
    {"keys", 2, COMMAND_READONLY, .group = "generic", .summary = "lists the keys that match",
        .run = run_keys},
    {"latency", -2, 0, .group = "server", .summary = "answers that nothing was slow",
        .answer = answer_latency},
    {"memory", -2, COMMAND_READONLY, .group = "server",
        .summary = "USAGE tells how much a replica of a key takes", .run = run_memory},
    {"mget", -2, READ, 1, -1, 1, .group = "string", .summary = "reads several values",
        .join = JOIN_ARRAY, .change = change_get},
    {"mset", -3, WRITE, 1, -1, 2, .group = "string", .summary = "writes several values",
        .join = JOIN_OK, .change = change_mset, .begin = begin_mset, .called = called_mset},
    {"multi", 1, CONTROL, .group = "transactions", .summary = "queues commands until EXEC",
        .answer = answer_multi},
    {"persist", 2, UPDATE, 1, 1, 1, .group = "generic", .summary = "keeps a key from expiring",
        .needs = NEEDS_LOOK, .change = change_persist},
    {"pexpire", -3, UPDATE, 1, 1, 1, .group = "generic",
        .summary = "lets a key expire in some milliseconds", .needs = NEEDS_LOOK,
        .change = change_expire, .begin = begin_expire, .called = called_flag},
    {"pexpireat", -3, UPDATE, 1, 1, 1, .group = "generic",
        .summary = "lets a key expire at a time in milliseconds", .needs = NEEDS_LOOK,
        .change = change_expire, .begin = begin_expire, .called = called_flag},
    {"pexpiretime", 2, READ, 1, 1, 1, .group = "generic",
        .summary = "tells at which millisecond a key expires", .needs = NEEDS_LOOK,
        .change = change_pexpiretime},
    {"ping", -1, COMMAND_FAST, .group = "connection", .summary = "answers PONG",
        .answer = answer_ping},
    {"psetex", 4, WRITE, 1, 1, 1, .group = "string",
        .summary = "writes a value that expires in some milliseconds", .change = change_setex,
        .begin = begin_setex, .called = called_set},
    {"pttl", 2, READ, 1, 1, 1, .group = "generic",
        .summary = "tells in how many milliseconds a key expires", .needs = NEEDS_LOOK,
        .change = change_pttl},
    {"quit", -1, OPEN | COMMAND_AT_ONCE, .group = "connection", .summary = "closes the connection",
        .answer = answer_quit},
    {"randomkey", 1, COMMAND_READONLY, .group = "generic", .summary = "names any key",
        .run = run_randomkey},
    {"readonly", 1, COMMAND_FAST, .group = "cluster", .summary = "answers OK", .answer = answer_ok},
    {"readwrite", 1, COMMAND_FAST, .group = "cluster", .summary = "answers OK",
        .answer = answer_ok},
    {"reset", 1, COMMAND_NO_AUTH | CONTROL, .group = "connection",
        .summary = "makes the connection like a new one", .answer = answer_reset},
    {"scan", -2, COMMAND_READONLY, .group = "generic", .summary = "lists keys step by step",
        .run = run_scan},
    {"script", -2, 0, .group = "scripting", .summary = "loads scripts", .answer = answer_script},
    {"select", 2, COMMAND_FAST | COMMAND_ALONE, .group = "connection",
        .summary = "chooses a database", .run = run_select},
    {"set", -3, WRITE, 1, 1, 1, .group = "string", .summary = "writes a value",
        .change = change_set, .begin = begin_set, .called = called_set},
    {"setex", 4, WRITE, 1, 1, 1, .group = "string",
        .summary = "writes a value that expires in some seconds", .change = change_setex,
        .begin = begin_setex, .called = called_set},
    {"setnx", 3, UPDATE, 1, 1, 1, .group = "string",
        .summary = "writes a value if the key does not exist", .change = change_setnx,
        .begin = begin_setnx, .called = called_flag},
    {"setrange", 4, WRITE, 1, 1, 1, .group = "string", .summary = "writes a part of a value",
        .change = change_setrange},
    {"slowlog", -2, 0, .group = "server", .summary = "answers that nothing was slow",
        .answer = answer_slowlog},
    {"strlen", 2, READ, 1, 1, 1, .group = "string", .summary = "tells how long a value is",
        .needs = NEEDS_LOOK, .change = change_strlen},
    {"subscribe", -2, 0, .group = "pubsub",
        .summary = "accepts only the channel that StackExchange.Redis asks for",
        .answer = answer_subscribe},
    {"substr", 4, COMMAND_READONLY, 1, 1, 1, .group = "string",
        .summary = "reads a part of a value", .change = change_getrange},
    {"time", 1, COMMAND_FAST, .group = "server", .summary = "tells the time",
        .answer = answer_time},
    {"touch", -2, UPDATE, 1, -1, 1, .group = "generic",
        .summary = "counts keys that exist, and keeps them in a cache", .join = JOIN_SUM,
        .needs = NEEDS_LOOK, .change = change_touch},
    {"ttl", 2, READ, 1, 1, 1, .group = "generic",
        .summary = "tells in how many seconds a key expires", .needs = NEEDS_LOOK,
        .change = change_ttl},
    {"type", 2, READ, 1, 1, 1, .group = "generic", .summary = "tells the type of a value",
        .needs = NEEDS_LOOK, .change = change_type},
    {"unlink", -2, UPDATE, 1, -1, 1, .group = "generic", .summary = "deletes keys",
        .join = JOIN_SUM, .change = change_del, .begin = begin_del, .called = called_del},
    {"unwatch", 1, COMMAND_FAST | COMMAND_ALONE, .group = "transactions",
        .summary = "forgets what WATCH has noted", .answer = answer_unwatch},
    {"wait", 3, 0, .group = "generic", .summary = "tells how many more servers have all writes",
        .answer = answer_wait},
    {"watch", -2, CONTROL, 1, -1, 1, .group = "transactions",
        .summary = "lets EXEC do nothing if a key changes", .join = JOIN_OK, .needs = NEEDS_LOOK,
        .change = change_watch},
    {.name = NULL},
};

/* The last row of each table has no name. */
static const struct command_kind *const families[] = {
    /* connections, the server, strings and keys */
    basic_kinds,
    /* collections */

    /* blocking commands and messages */

    /* tables */
};

#define SLOTS (2 * COMMAND_KINDS_MAX)

static struct {
    struct command_kind kind[COMMAND_KINDS_MAX];
    uint32_t count;
    const struct command_kind *slot[SLOTS]; /* by the hash of the name */
} all;

static int compare(const void *one, const void *other)
{
    return strcmp(
        ((const struct command_kind *)one)->name, ((const struct command_kind *)other)->name);
}

/* Returns the slot that has the name, in any letters; else a free one. */
static const struct command_kind **slot_of(struct word name)
{
    uint32_t hash = 0;
    for (size_t i = 0; i < name.bytes && i < 32; i++)
        hash = hash * 31 + (name.at[i] | 0x20u);
    while (all.slot[hash % SLOTS] != NULL && !word_is(name, all.slot[hash % SLOTS]->name))
        hash++;
    return &all.slot[hash % SLOTS];
}

static void join_families(void)
{
    for (size_t i = 0; i < sizeof families / sizeof families[0]; i++) {
        for (const struct command_kind *kind = families[i]; kind->name != NULL; kind++) {
            TORC_ASSERT(all.count + 1 < COMMAND_KINDS_MAX);
            all.kind[all.count++] = *kind;
        }
    }
    qsort(all.kind, all.count, sizeof *all.kind, compare);
    for (uint32_t i = 0; i < all.count; i++) {
        const struct command_kind **slot = slot_of(word_of(all.kind[i].name));
        TORC_ASSERT(*slot == NULL);
        *slot = &all.kind[i];
    }
}

uint32_t command_kinds_count(void)
{
    if (TORC_UNLIKELY(all.count == 0))
        join_families();
    return all.count;
}

const struct command_kind *command_kinds(void)
{
    (void)command_kinds_count();
    return all.kind;
}

const struct command_kind *command_find(struct word name)
{
    (void)command_kinds_count();
    return *slot_of(name);
}

/* Well-known commands of Redis that torc lacks. */
static const struct {
    const char *reason;
    const char *names; /* separated by spaces */
} missing[] = {
    {"torc has no lists, only strings",
        "blmove blmpop blpop brpop brpoplpush lindex linsert llen lmove lmpop lpop lpos lpush "
        "lpushx lrange lrem lset ltrim rpop rpoplpush rpush rpushx"},
    {"torc has no hashes, only strings; use a key for each field",
        "hdel hexists hexpire hget hgetall hincrby hincrbyfloat hkeys hlen hmget hmset "
        "hrandfield hscan hset hsetnx hstrlen httl hvals"},
    {"torc has no sets, only strings",
        "sadd scard sdiff sdiffstore sinter sintercard sinterstore sismember smembers "
        "smismember smove spop srandmember srem sscan sunion sunionstore"},
    {"torc has no sorted sets, only strings",
        "bzmpop bzpopmax bzpopmin zadd zcard zcount zdiff zdiffstore zincrby zinter zintercard "
        "zinterstore zlexcount zmpop zmscore zpopmax zpopmin zrandmember zrange zrangebylex "
        "zrangebyscore zrangestore zrank zrem zremrangebylex zremrangebyrank zremrangebyscore "
        "zrevrange zrevrangebylex zrevrangebyscore zrevrank zscan zscore zunion zunionstore"},
    {"torc has no streams, only strings",
        "xack xadd xautoclaim xclaim xdel xgroup xinfo xlen xpending xrange xread xreadgroup "
        "xrevrange xtrim"},
    {"torc has no geospatial indexes, only strings",
        "geoadd geodist geohash geopos georadius georadiusbymember geosearch geosearchstore"},
    {"torc has no HyperLogLogs, only strings", "pfadd pfcount pfmerge"},
    {"torc has no commands for bits; GETRANGE and SETRANGE work on bytes",
        "bitcount bitfield bitfield_ro bitop bitpos getbit setbit"},
    {"torc has no publish/subscribe",
        "psubscribe publish pubsub punsubscribe spublish ssubscribe subscribe sunsubscribe "
        "unsubscribe"},
    {"torc has no atomic commands on several keys, which may be on different nodes; use "
     "GET, SET and DEL on each key",
        "copy move msetnx rename renamenx"},
    {"torc has no functions; EVAL runs a script on one key", "fcall fcall_ro function"},
    {"torc has no RDB or AOF files; see torc backup --help",
        "bgrewriteaof bgsave dump lastsave migrate restore save"},
    {"torc replicates and fails over by itself; torc status shows the nodes",
        "failover psync replicaof role sentinel slaveof sync"},
};

/* Returns why torc lacks the command; NULL if the name is not among those above. */
static const char *why_missing(struct word name)
{
    for (size_t i = 0; i < sizeof missing / sizeof missing[0]; i++) {
        for (const char *at = missing[i].names; *at != 0; at += *at == ' ') {
            const size_t bytes = strcspn(at, " ");
            if (bytes == name.bytes && strncasecmp(at, (const char *)name.at, bytes) == 0)
                return missing[i].reason;
            at += bytes;
        }
    }
    return NULL;
}

void command_reply_unknown(const struct words *words, struct reply *reply)
{
    const struct word name = word_at(words, 0);
    const char *reason = why_missing(name);
    if (reason != NULL) {
        reply_error(reply, "ERR unknown command '%.*s': %s", WORD_UP_TO(name, 128), reason);
        return;
    }
    char arguments[160] = "";
    size_t used = 0;
    for (uint32_t i = 1; i < words->count && used < 128; i++) {
        const struct word word = word_at(words, i);
        const int bytes = word.bytes < 128 - used ? (int)word.bytes : (int)(128 - used);
        used += (size_t)snprintf(
            arguments + used, sizeof arguments - used, "'%.*s' ", bytes, (const char *)word.at);
    }
    reply_error(reply, "ERR unknown command '%.*s', with args beginning with: %s",
        WORD_UP_TO(name, 128), arguments);
}

void command_reply_unknown_verb(struct command *command, struct word name)
{
    const struct word verb = word_at(&command->words, 1);
    reply_error(&command->reply,
        "ERR unknown subcommand or wrong number of arguments for '%.*s'. Try %.*s HELP.",
        WORD_UP_TO(verb, 64), WORD_UP_TO(name, 64));
}

bool command_fits(const struct command_kind *kind, const struct words *words, struct reply *reply)
{
    const int64_t count = words->count;
    const bool is_enough = kind->arity < 0 ? count >= -kind->arity : count == kind->arity;
    const bool is_even = kind->step < 2 || (count - kind->first) % kind->step == 0;
    if (!is_enough || !is_even)
        reply_error(reply, "ERR wrong number of arguments for '%s' command", kind->name);
    return is_enough && is_even;
}

uint32_t command_keys(const struct command_kind *kind, const struct words *words)
{
    if (kind->step == 0)
        return 0;
    const uint32_t last = (uint32_t)kind->last + (kind->last < 0 ? words->count : 0);
    return (last - (uint32_t)kind->first) / (uint32_t)kind->step + 1;
}
