/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Blocking commands, messages, INFO and CLIENT: the door, libtorc and three nodes in a simulated
 * world. The door gets a step only when it asks for one, or a packet comes.
 */
#include <stdio.h>
#include <stdlib.h>

#include "engine/client/core.h"
#include "lib/client/client_host.h"
#include "tests/harness/divide.h"
#include "tests/harness/memory_fixture.h"
#include "tests/redis/scripts.h"
#include "tests/redis/world_host.h"
#include "tools/redis/session/connection.h"

#define MS    TALE_MS
#define USERS 9u
#define FAR   USERS /* the user of the second door */

static struct sandbox sandbox = {.limit_ns = 1000 * MS, .patience_ns = 20000 * MS};
static struct door_settings settings = {.sentinel_names = "one, two",
    .password = "",
    .version = "",
    .memory_max = 4 << 20,
    .sandbox = &sandbox};
static struct world *world;
static struct door door, second; /* the second runs if it has its user */
static struct connection *user[USERS + 1];

static void step(void *context, struct torc_burst *burst)
{
    struct door *proxy = context;
    world_host_begin(burst);
    proxy->now_ns = burst->now_ns;
    torc_client_poll(proxy->own.client, 0);
    door_step(proxy);
    await_scripts(proxy);
    for (; proxy->touched != NULL; proxy->touched = proxy->touched->next_touched)
        proxy->touched->is_touched = false;
    const uint64_t idle_ns = proxy->waiting != NULL || door_has_held(proxy) ? 10 * MS : 60000 * MS;
    const uint64_t client_ns = torc_client_wake_ns(proxy->own.client);
    burst->wake_ns = burst->now_ns + (client_ns < idle_ns ? client_ns : idle_ns);
    if (door_wake_ns(proxy) < burst->wake_ns)
        burst->wake_ns = door_wake_ns(proxy);
    burst->wake_ns = (burst->wake_ns > burst->now_ns ? burst->wake_ns : burst->now_ns) + 1000;
    world_host_end();
}

static void run(uint64_t ns)
{
    world_client(world, 1, step, &door);
    if (user[FAR] != NULL)
        world_client(world, 2, step, &second);
    world_run(world, ns);
    second.now_ns = door.now_ns = world_now_ns(world);
}

static int start(void **state)
{
    (void)state;
    world = divide_world((struct world_config){
        .partitions = 4, .places = 4, .lease_ns = 200 * MS, .class.kv_blocks = 4000});
    memset(&door, 0, sizeof door);
    door.now_ns = world_now_ns(world);
    door_init(&door, &settings, world_host_open(world, &door, 512));
    for (unsigned i = 0; i < USERS; i++)
        user[i] = connection_open(&door, NULL);
    run(50 * MS);
    return 0;
}

static void start_second(void)
{
    second = (struct door){.now_ns = door.now_ns, .random = 1};
    door_init(&second, &settings, world_host_open(world, &door, 4096));
    user[FAR] = connection_open(&second, NULL);
    run(50 * MS);
}

static void finish_second(void)
{
    connection_lose(user[FAR]);
    run(MS);
    connection_close(user[FAR]);
    user[FAR] = NULL;
    logins_stop(&second);
    door_end(&second);
    assert_int_equal(second.budget.used, 0);
}

static int finish(void **state)
{
    (void)state;
    for (unsigned i = 0; i < USERS; i++)
        connection_lose(user[i]);
    run(100 * MS);
    if (user[FAR] != NULL)
        finish_second();
    settings.channels = DOOR_CHANNELS_SHARED;
    settings.refuses_other_masters = settings.wait_blocks = false;
    for (unsigned i = 0; i < USERS; i++)
        connection_close(user[i]);
    logins_stop(&door);
    door_end(&door);
    world_destroy(world);
    return door.budget.used != 0 || door.blocking.count != 0 || door.pubsub.subscribers != 0;
}

static void say(unsigned who, const char *line)
{
    const char *const parts[] = {line, "\r\n"};
    for (unsigned i = 0; i < 2; i++)
        for (const char *at = parts[i]; *at != 0;) {
            size_t bytes;
            uint8_t *to = connection_space(user[who], &bytes);
            bytes = bytes < strlen(at) ? bytes : strlen(at);
            memcpy(to, at, bytes);
            connection_hold_received(user[who], bytes);
            connection_run_received(user[who]);
            at += bytes;
        }
}

/* Returns what the user gets within that time, with spaces in place of the ends of lines. */
static const char *heard(unsigned who, uint64_t patience_ns)
{
    static char text[8192];
    struct connection *connection = user[who];
    size_t used = 0;
    for (uint64_t ns = 0; ns == 0 || (connection->out.used == 0 && ns < patience_ns); ns += MS) {
        if (ns == 0)
            run(MS);
        else
            world_run(world, MS);
    }
    second.now_ns = door.now_ns = world_now_ns(world);
    assert_true(connection->out.used < sizeof text);
    for (size_t i = 0; i < connection->out.used; i++)
        if (connection->out.bytes[i] != '\r')
            text[used++] =
                (char)(connection->out.bytes[i] == '\n' ? ' ' : connection->out.bytes[i]);
    text[used != 0 ? used - 1 : 0] = 0;
    connection_taken(connection, connection->out.used);
    return text;
}

static const char *ask(unsigned who, const char *line)
{
    say(who, line);
    return heard(who, 5000 * MS);
}

#define CHECK(who, line, reply) assert_string_equal(ask(who, line), reply)
#define HEARS(who, reply)       assert_string_equal(heard(who, 2 * MS), reply)
#define HAS(text, part)         assert_non_null(strstr(text, part))

static void blocks(unsigned who, const char *line)
{
    say(who, line);
    HEARS(who, "");
}

/* ---- blocking commands ---- */

static void waiters_are_served_in_their_order(void **state)
{
    (void)state;
    blocks(1, "BLPOP a q 0");
    blocks(2, "BRPOP q b 0");
    blocks(3, "BLMOVE q done LEFT LEFT 0");
    blocks(4, "BLMPOP 0 2 c q LEFT COUNT 5");
    HAS(ask(0, "INFO clients"), "blocked_clients:4");
    CHECK(0, "RPUSH q 1 2 3", ":3");
    HEARS(1, "*2 $1 q $1 1");
    HEARS(2, "*2 $1 q $1 3");
    HEARS(3, "$1 2");
    HEARS(4, "");
    CHECK(0, "RPUSH c 4 5", ":2");
    HEARS(4, "*2 $1 c *2 $1 4 $1 5");
    CHECK(0, "EXISTS q c done", ":1");
}

static void sorted_sets_and_streams_wake_their_waiters(void **state)
{
    (void)state;
    CHECK(0, "XADD s 1-1 f v", "$3 1-1");
    blocks(1, "BZPOPMIN z 0");
    blocks(2, "XREAD BLOCK 0 STREAMS s $");
    blocks(3, "XREAD BLOCK 0 STREAMS t s $ 1-1");
    CHECK(0, "ZADD z 2 b 1 a", ":2");
    HEARS(1, "*3 $1 z $1 a $1 1");
    CHECK(0, "XADD s 2-1 g w", "$3 2-1");
    HEARS(2, "*1 *2 $1 s *1 *2 $3 2-1 *2 $1 g $1 w");
    HEARS(3, "*1 *2 $1 s *1 *2 $3 2-1 *2 $1 g $1 w");
}

static void each_group_serves_its_waiters_in_their_order(void **state)
{
    (void)state;
    CHECK(0, "XGROUP CREATE s g $ MKSTREAM", "+OK");
    CHECK(0, "XGROUP CREATE t g $ MKSTREAM", "+OK");
    CHECK(0, "XGROUP CREATE s h $", "+OK");
    blocks(1, "XREADGROUP GROUP g a BLOCK 0 STREAMS s >");
    blocks(2, "XREADGROUP GROUP g b NOACK BLOCK 0 STREAMS t s > >");
    blocks(3, "XREADGROUP GROUP g c BLOCK 0 STREAMS s >");
    blocks(4, "XREADGROUP GROUP h a BLOCK 0 STREAMS s >");
    run(50 * MS);
    const uint64_t changes = door.blocking.ticks;
    run(3000 * MS);
    assert_int_equal(door.blocking.ticks, changes);
    CHECK(0, "XADD s 1-1 f v", "$3 1-1");
    HEARS(1, "*1 *2 $1 s *1 *2 $3 1-1 *2 $1 f $1 v");
    HEARS(4, "*1 *2 $1 s *1 *2 $3 1-1 *2 $1 f $1 v");
    CHECK(0, "XADD s 2-1 g w", "$3 2-1");
    HEARS(2, "*1 *2 $1 s *1 *2 $3 2-1 *2 $1 g $1 w");
    HEARS(3, "");
    CHECK(0, "XGROUP SETID s g 1-1", "+OK");
    HEARS(3, "*1 *2 $1 s *1 *2 $3 2-1 *2 $1 g $1 w");
    blocks(1, "XREADGROUP GROUP g a BLOCK 0 STREAMS s >");
    blocks(2, "XREADGROUP GROUP g a BLOCK 0 STREAMS t >");
    CHECK(0, "XGROUP DESTROY s g", ":1");
    HAS(heard(1, 2 * MS), "-NOGROUP");
    CHECK(0, "DEL t", ":1");
    HAS(heard(2, 2 * MS), "-NOGROUP");
}

static void a_wait_ends_at_its_timeout_or_by_another_client(void **state)
{
    (void)state;
    blocks(1, "BLPOP q 7\r\nGET k"); /* longer than a wait of the door, and than the time of GET */
    blocks(2, "BLPOP q 0");
    assert_string_equal(heard(1, 6980 * MS), "");
    run(30 * MS);
    HEARS(1, "*-1 $-1");
    CHECK(0, "CLIENT UNBLOCK 2", ":0");
    CHECK(0, "CLIENT UNBLOCK 3 ERROR", ":1");
    HEARS(2, "-UNBLOCKED client unblocked via CLIENT UNBLOCK");
    CHECK(0, "BLPOP q -1", "-ERR timeout is negative");
    CHECK(0, "SET k v", "+OK");
    HAS(ask(0, "BLPOP q k 0"), "-WRONGTYPE");
    say(0, "MULTI\r\nBLPOP q 0\r\nEXEC");
    HEARS(0, "+OK +QUEUED *1 *-1");
}

/* The client leaves at each moment between the push and the answer. */
static void no_element_is_lost_when_a_connection_closes(void **state)
{
    (void)state;
    unsigned put_back = 0;
    for (uint64_t ns = 0; ns < 200000; ns += 4000) {
        blocks(1, "BLPOP q 0");
        say(0, "RPUSH q 1 2");
        run(ns);
        const bool has_element = user[1]->out.used != 0;
        put_back += user[1]->blocked != NULL && !user[1]->blocked->is_asleep;
        connection_finish(user[1]);
        HEARS(0, ":2");
        HEARS(1, has_element ? "*2 $1 q $1 1" : "*-1");
        CHECK(0, "LPOP q 2", has_element ? "*1 $1 2" : "*2 $1 1 $1 2");
        connection_close(user[1]);
        user[1] = connection_open(&door, NULL);
    }
    assert_true(put_back > 0);
}

/* A lock as a list with one element: a client that never got it must not give it back. */
static void commands_behind_an_abandoned_one_do_not_run(void **state)
{
    (void)state;
    blocks(1, "BLPOP lock 0\r\nRPUSH lock 1");
    connection_finish(user[1]);
    HEARS(1, "*-1");
    assert_true(connection_is_over(user[1]));
    CHECK(0, "EXISTS lock", ":0");
}

static bool is_of_door(
    void *context, struct torc_addr from, struct torc_addr to, const void *packet, uint32_t bytes)
{
    (void)context, (void)to, (void)packet, (void)bytes;
    return from.ip == world_client_address(1).ip;
}

/* Both pops take effect long after their deadline. One client is still there, the other is not. */
static void no_element_is_lost_in_a_long_outage(void **state)
{
    (void)state;
    CHECK(0, "RPUSH q 1 2", ":2");
    CHECK(0, "RPUSH r 3 4", ":2");
    world_lose_if(world, is_of_door, NULL);
    blocks(1, "BLPOP q 1");
    blocks(2, "BLPOP r 1");
    run(11000 * MS);
    connection_lose(user[2]);
    HAS(ask(3, "LPOP q"), "-TRYAGAIN");
    world_lose_if(world, NULL, NULL);
    assert_string_equal(heard(1, 3000 * MS), "*2 $1 q $1 1");
    run(1000 * MS);
    CHECK(0, "LRANGE q 0 -1", "*1 $1 2");
    CHECK(0, "LRANGE r 0 -1", "*2 $1 3 $1 4");
}

static void each_element_is_popped_once_while_nodes_fail(void **state)
{
    (void)state;
    char line[64];
    world_faults(world, 20, 20, 0, 20000);
    for (unsigned i = 10; i < 60; i++) {
        say(1, "BRPOP a q 0");
        run(MS);
        snprintf(line, sizeof line, "LPUSH q %u", i);
        say(0, line);
        run(world_random(world, 100000));
        if (i % 20 == 15)
            world_kill(world, i / 20 + 1);
        assert_string_equal(heard(0, 2000 * MS), ":1");
        snprintf(line, sizeof line, "*2 $1 q $2 %u", i);
        assert_string_equal(heard(1, 5000 * MS), line);
        if (i % 20 == 19) {
            world_start(world, i / 20 + 1);
            durable_whole(world);
            run(MS);
        }
    }
    CHECK(0, "EXISTS q", ":0");
}

/* A proxy waits for 2,048 keys, and polls further ones. Its other commands still find a place. */
static void keys_beyond_the_limit_are_polled(void **state)
{
    (void)state;
    enum { CLIENTS = 3, KEYS = 720 };
    struct connection *blocked[CLIENTS];
    start_second();
    struct connection *other = user[FAR];
    for (unsigned i = 0; i < CLIENTS; i++) {
        char line[KEYS * 8], *end = line + sprintf(line, "BLPOP");
        for (unsigned k = 0; k < KEYS; k++)
            end += sprintf(end, " %u:%u", i, k);
        sprintf(end, " 0");
        user[FAR] = blocked[i] = connection_open(&second, NULL);
        say(FAR, line);
        run(50 * MS);
    }
    assert_int_equal(second.blocking.keys, CLIENTS * KEYS);
    assert_int_equal(second.blocking.waits, 2048);
    for (unsigned i = 0; i < CLIENTS; i++) {
        char line[32];
        sprintf(line, "RPUSH %u:%u job", i, KEYS - 1);
        user[FAR] = other;
        CHECK(FAR, line, ":1");
        user[FAR] = blocked[i];
        HAS(heard(FAR, 250 * MS), "job");
        connection_close(blocked[i]);
    }
    user[FAR] = other;
}

/* ---- other commands that need real nodes ---- */

static void ranges_by_text_span_scores(void **state)
{
    (void)state;
    CHECK(0, "ZADD z 1 a 2 b 2 c 2 d 3 e 4 g 5 h", ":7");
    CHECK(0, "ZRANGEBYLEX z (c [e", "*2 $1 d $1 e");
    CHECK(0, "ZREVRANGEBYLEX z + [f", "*2 $1 h $1 g");
    CHECK(0, "ZLEXCOUNT z [0 (z", ":7");
    CHECK(0, "ZREMRANGEBYLEX z (a (h", ":5");
}

static void a_pipeline_of_scripts_may_outlast_the_timeout(void **state)
{
    (void)state;
    world_faults(world, 0, 0, 0, 20 * MS);
    for (unsigned i = 0; i < 40; i++)
        say(1, "EVAL \"return redis.call('incr','n')\" 0");
    run(DOOR_ANSWER_NS);
    assert_true(user[1]->commands > 1);
    run(2 * (uint64_t)DOOR_ANSWER_NS);
    HAS(heard(1, MS), ":39 :40");
}

/* ---- messages ---- */

static void messages_reach_channels_and_patterns(void **state)
{
    (void)state;
    CHECK(0, "PUBLISH news early", ":0");
    CHECK(1, "SUBSCRIBE news other", "*3 $9 subscribe $4 news :1 *3 $9 subscribe $5 other :2");
    CHECK(2, "PSUBSCRIBE n*", "*3 $10 psubscribe $2 n* :1");
    HAS(ask(3, "HELLO 3"), "proto");
    CHECK(3, "SSUBSCRIBE news", ">3 $10 ssubscribe $4 news :1");
    CHECK(0, "PUBLISH news one", ":2");
    HEARS(1, "*3 $7 message $4 news $3 one");
    HEARS(2, "*4 $8 pmessage $2 n* $4 news $3 one");
    CHECK(3, "GET news", "_");
    CHECK(0, "SPUBLISH news two", ":1");
    HEARS(3, ">3 $8 smessage $4 news $3 two");
    say(0, "MULTI\r\nSET a 1\r\nSET b 1\r\nSET c 1\r\nPUBLISH other three\r\nEXEC");
    HAS(heard(0, MS), "*4 +OK +OK +OK :1");
    assert_string_equal(heard(1, 100 * MS), "*3 $7 message $5 other $5 three");
    CHECK(0, "PUBSUB NUMSUB news none", "*4 $4 news :1 $4 none :0");
    CHECK(1, "PING", "*2 $4 pong $0 ");
    HAS(ask(1, "GET a"), "-ERR Can't execute 'get'");
    CHECK(1, "UNSUBSCRIBE", "*3 $11 unsubscribe $4 news :1 *3 $11 unsubscribe $5 other :0");
    CHECK(1, "GET a", "$1 1");
    CHECK(2, "RESET", "+RESET");
    CHECK(0, "PUBLISH news four", ":0");
    HEARS(2, "");
}

static void a_subscriber_outlasts_a_node(void **state)
{
    (void)state;
    CHECK(1, "SUBSCRIBE news", "*3 $9 subscribe $4 news :1");
    for (unsigned id = 1; id <= 3; id++) {
        world_kill(world, id);
        CHECK(0, "PUBLISH news hello", ":1");
        assert_string_equal(heard(1, 5000 * MS), "*3 $7 message $4 news $5 hello");
        world_start(world, id);
        durable_whole(world);
        run(1000 * MS);
    }
    assert_false(user[1]->is_lost);
}

static void publish_long(size_t bytes)
{
    char line[80];
    snprintf(
        line, sizeof line, "EVAL \"return redis.call('publish','c',('x'):rep(%zu))\" 0", bytes);
    assert_int_equal(*ask(0, line), ':');
}

static void a_subscriber_that_does_not_read_is_closed(void **state)
{
    (void)state;
    CHECK(1, "SUBSCRIBE c", "*3 $9 subscribe $1 c :1");
    CHECK(2, "SUBSCRIBE c", "*3 $9 subscribe $1 c :1");
    size_t taken = 0;
    for (unsigned i = 0; i < 56; i++) {
        publish_long(20000);
        run(5 * MS);
        taken += user[2]->out.used;
        connection_taken(user[2], user[2]->out.used);
    }
    assert_true(connection_is_over(user[1]));
    assert_int_equal(taken / 20000, 56);
}

static void many_that_do_not_read_leave_memory_for_one_that_does(void **state)
{
    (void)state;
    for (unsigned i = 1; i < USERS; i++)
        CHECK(i, "SUBSCRIBE c", "*3 $9 subscribe $1 c :1");
    for (unsigned i = 0; i < 30; i++) {
        publish_long(20000);
        run(5 * MS);
        assert_true(door.budget.used < settings.memory_max / 4 * 3);
        assert_true(user[1]->out.used > 20000);
        connection_taken(user[1], user[1]->out.used);
    }
    assert_int_not_equal(door.pubsub.closed, 0);
}

static void a_subscriber_that_has_missed_a_message_is_closed(void **state)
{
    (void)state;
    CHECK(1, "SUBSCRIBE c", "*3 $9 subscribe $1 c :1");
    publish_long(300000); /* more than the feeds of these nodes hold */
    run(1000 * MS);
    assert_true(connection_is_over(user[1]));
    HAS(ask(0, "INFO stats"), "torc_closed_subscribers:1");
}

static void channels_span_databases_unless_set_otherwise(void **state)
{
    (void)state;
    CHECK(0, "SELECT 1", "+OK");
    CHECK(1, "SELECT 2", "+OK");
    CHECK(1, "SUBSCRIBE c", "*3 $9 subscribe $1 c :1");
    CHECK(0, "PUBLISH c 1", ":1");
    HEARS(1, "*3 $7 message $1 c $1 1");
    CHECK(0, "EVAL \"redis.call('set','c',1) return redis.call('publish','c',2)\" 0", ":1");
    assert_string_equal(heard(1, 100 * MS), "*3 $7 message $1 c $1 2");
    settings.channels = DOOR_CHANNELS_DATABASE;
    CHECK(2, "SELECT 1", "+OK");
    CHECK(2, "SUBSCRIBE c", "*3 $9 subscribe $1 c :1");
    CHECK(0, "PUBLISH c 3", ":1");
    HEARS(2, "*3 $7 message $1 c $1 3");
    HEARS(1, "");
}

/* ---- several proxies ---- */

static bool is_of_second(
    void *context, struct torc_addr from, struct torc_addr to, const void *packet, uint32_t bytes)
{
    (void)context, (void)to, (void)packet, (void)bytes;
    return from.ip == world_client_address(2).ip;
}

static void subscribe_to_rooms(unsigned who, unsigned count)
{
    char line[2048];
    for (unsigned first = 0; first < count; first += 100) {
        char *at = stpcpy(line, "SUBSCRIBE");
        for (unsigned i = first; i < first + 100; i++)
            at += sprintf(at, " room:%u", i);
        assert_null(strchr(ask(who, line), '-'));
    }
}

static void subscribers_count_on_all_proxies(void **state)
{
    (void)state;
    subscribe_to_rooms(1, 1000); /* a listing of several announcements */
    CHECK(2, "PSUBSCRIBE *", "*3 $10 psubscribe $1 * :1");
    start_second();
    CHECK(FAR, "PUBLISH room:999 m", ":2");
    HEARS(1, "*3 $7 message $8 room:999 $1 m");
    HEARS(2, "*4 $8 pmessage $1 * $8 room:999 $1 m");
    CHECK(FAR, "PUBSUB CHANNELS *500", "*1 $8 room:500");
    CHECK(FAR, "PUBSUB NUMPAT", ":1");
    CHECK(3, "SSUBSCRIBE s", "*3 $10 ssubscribe $1 s :1");
    CHECK(FAR, "PUBSUB SHARDNUMSUB s room:0", "*4 $1 s :1 $6 room:0 :0");
    CHECK(FAR, "SUBSCRIBE room:0", "*3 $9 subscribe $6 room:0 :1");
    CHECK(0, "PUBSUB NUMSUB room:0", "*2 $6 room:0 :2");
    CHECK(1, "RESET", "+RESET");
    CHECK(FAR, "RESET", "+RESET");
    run(10 * MS);
    CHECK(FAR, "PUBSUB CHANNELS", "*0");
    CHECK(0, "PUBSUB CHANNELS", "*0");
}

static bool count_message(
    void *context, struct torc_watcher *watcher, const struct torc_event *event)
{
    (void)watcher;
    *(unsigned *)context += event->kind == TORC_EVENT_MESSAGE;
    return true;
}

static void expect_done(void *context, const struct torc_acted *acted)
{
    (void)context;
    assert_int_equal(acted->outcome, TORC_DONE);
}

/* Programs with libtorc, and proxies of 0.2.0, use the database's bucket and announce nothing. */
static void a_channel_is_a_key_of_its_database(void **state)
{
    (void)state;
    struct torc_watch watch = {.flags = TORC_WATCH_MESSAGES, .key = TORC_TEXT("c")};
    struct torc_watcher *watcher;
    unsigned messages = 0;
    CHECK(0, "SELECT 1", "+OK");
    assert_true(database_find(&door.own, 1, &watch.bucket));
    assert_int_equal(
        torc_client_watch(door.own.client, &watch, count_message, &messages, &watcher), 0);
    run(10 * MS);
    CHECK(0, "PUBLISH c 1", ":0");
    CHECK(0, "SUBSCRIBE c", "*3 $9 subscribe $1 c :1");
    torc_watcher_close(watcher);
    assert_int_equal(messages, 1);
    const struct torc_action action = {
        .verb = TORC_DO_PUBLISH, .bucket = watch.bucket, .key = watch.key, .value = TORC_TEXT("2")};
    const struct torc_list list = {.action = &action, .count = 1};
    assert_int_equal(torc_client_act(door.own.client, &list, expect_done, NULL), 0);
    run(10 * MS);
    HEARS(0, "*3 $7 message $1 c $1 2");
}

static void each_database_gets_one_copy_from_another_proxy(void **state)
{
    (void)state;
    start_second();
    CHECK(FAR, "PUBLISH c 0", ":0"); /* its ring is older than the database */
    CHECK(1, "SELECT 1", "+OK");
    CHECK(2, "SELECT 1", "+OK");
    CHECK(1, "SUBSCRIBE c", "*3 $9 subscribe $1 c :1");
    CHECK(2, "PSUBSCRIBE c*", "*3 $10 psubscribe $2 c* :1");
    CHECK(3, "SUBSCRIBE c", "*3 $9 subscribe $1 c :1");
    CHECK(FAR, "PUBLISH c 1", ":3");
    run(10 * MS);
    HEARS(1, "*3 $7 message $1 c $1 1");
    HEARS(2, "*4 $8 pmessage $2 c* $1 c $1 1");
    HEARS(3, "*3 $7 message $1 c $1 1");
    CHECK(FAR, "PUBSUB CHANNELS", "*1 $1 c");
}

/* Whenever the count is 1, the message arrives, and it follows the reply to SUBSCRIBE. */
static void a_subscriber_that_is_counted_gets_the_message(void **state)
{
    (void)state;
    unsigned counted = 0;
    start_second();
    CHECK(FAR, "PUBLISH c m", ":0");
    for (uint64_t ns = 0; ns < 200000; ns += 4000) {
        say(1, "SUBSCRIBE c");
        run(ns);
        const bool is_confirmed = user[1]->out.used != 0;
        const bool is_counted = strcmp(ask(FAR, "PUBLISH c m"), ":1") == 0;
        const char *const all = "*3 $9 subscribe $1 c :1 *3 $7 message $1 c $1 m";
        const char *got = heard(1, MS);
        assert_true(is_counted || !is_confirmed);
        assert_memory_equal(got, all, strlen(is_counted ? all : got));
        counted += is_counted;
        CHECK(1, "RESET", "+RESET");
    }
    assert_in_range(counted, 1, 49);
}

static void subscribers_of_a_silent_proxy_count_again_when_it_returns(void **state)
{
    (void)state;
    start_second();
    CHECK(FAR, "SUBSCRIBE c", "*3 $9 subscribe $1 c :1");
    CHECK(1, "SUBSCRIBE c", "*3 $9 subscribe $1 c :1");
    world_kill(world, 1);
    run(5000 * MS);
    CHECK(0, "PUBSUB NUMSUB c", "*2 $1 c :2");
    world_lose_if(world, is_of_second, NULL);
    run(5000 * MS);
    CHECK(0, "PUBSUB NUMSUB c", "*2 $1 c :1");
    assert_non_null(LIST_NEXT(
        LIST_FIRST(&tally_find(&second.pubsub.tallies, TOPIC_CHANNEL, word_of("c"))->shares),
        of_tally));
    world_lose_if(world, NULL, NULL);
    run(4000 * MS);
    CHECK(0, "PUBSUB NUMSUB c", "*2 $1 c :2");
}

/* Announces one topic as roster 7 of another proxy. The arguments are bytes for a quoted word. */
#define ANNOUNCE(number, flags, entry)                                                             \
    CHECK(0,                                                                                       \
        "SPUBLISH \"\\x00torc-redis subscribers 1\" \"77777777" number                             \
        "\\x00\\x00\\x00\\x00\\x00\\x00\\x00" flags "\\x05\\x00\\x00\\x00\\x00\\x00" entry "\"",   \
        ":0")

static void missed_and_malformed_announcements_do_no_lasting_harm(void **state)
{
    (void)state;
    ANNOUNCE("\\x01", "\\x03", "\\x01\\x00\\x00a");
    ANNOUNCE("\\x01", "\\x03", "\\x01\\x00\\x00b"); /* a repeated number */
    ANNOUNCE("\\x02", "\\x00", "\\x02\\x00\\x00b"); /* a name that is cut */
    ANNOUNCE("\\x03", "\\x00", "\\x01\\x00\\xffb"); /* an unknown kind */
    ANNOUNCE("\\x04", "\\x00", "");
    CHECK(0, "PUBSUB NUMSUB a b", "*4 $1 a :5 $1 b :0");
    ANNOUNCE("\\x05", "\\x01", "\\x01\\x00\\x00b");
    ANNOUNCE("\\x07", "\\x02", "\\x01\\x00\\x00b"); /* the part that was missed may have had a */
    CHECK(0, "PUBSUB NUMSUB a b", "*4 $1 a :5 $1 b :5");
    ANNOUNCE("\\x08", "\\x03", "\\x01\\x00\\x00b");
    CHECK(0, "PUBSUB NUMSUB a b", "*4 $1 a :0 $1 b :5");
}

/* The burst is several times a feed. Some of the rooms are in its partition. */
static void a_burst_closes_only_the_subscribers_of_its_channel(void **state)
{
    (void)state;
    start_second();
    CHECK(1, "SUBSCRIBE c", "*3 $9 subscribe $1 c :1");
    subscribe_to_rooms(2, 400);
    CHECK(3, "PSUBSCRIBE room:39?", "*3 $10 psubscribe $8 room:39? :1");
    for (unsigned i = 0; i < 60; i++)
        say(FAR, "EVAL \"for i=1,16 do redis.call('publish','c',('x'):rep(1500)) end\" 0");
    for (unsigned i = 0; i < 200; i++) {
        run(MS);
        connection_taken(user[1], user[1]->out.used);
    }
    assert_true(user[1]->is_lost);
    assert_int_equal(door.pubsub.closed, 1);
    CHECK(0, "PUBLISH room:399 m", ":2");
    HEARS(2, "*3 $7 message $8 room:399 $1 m");
    HEARS(3, "*4 $8 pmessage $8 room:39? $8 room:399 $1 m");
}

/* ---- clients that do not wait for the confirmation ---- */

/* As CHECK, but no time passes after the reply. */
static void check_quickly(unsigned who, const char *line, const char *reply)
{
    say(who, line);
    for (unsigned i = 0; i < 1000000 && user[who]->first != NULL; i++)
        run(2000);
    char text[256] = "", *end = text;
    assert_true(user[who]->out.used < sizeof text);
    for (size_t i = 0; i < user[who]->out.used; i++)
        if (user[who]->out.bytes[i] != '\n')
            *end++ = (char)(user[who]->out.bytes[i] == '\r' ? ' ' : user[who]->out.bytes[i]);
    connection_taken(user[who], user[who]->out.used);
    assert_memory_equal(text, reply, strlen(reply));
}

/* Returns all that the user gets in a second. */
static const char *heard_in_all(unsigned who)
{
    run(1000 * MS);
    return heard(who, MS);
}

/* Celery subscribes to the result of each task, reads its key once, and then waits for the message.
 * A worker sets the key and publishes. */
static void await_results_as_celery(unsigned worker)
{
    start_second();
    CHECK(worker, "PUBLISH warm up", ":0");
    CHECK(1, "SUBSCRIBE t0", "*3 $9 subscribe $2 t0 :1");
    say(1, "UNSUBSCRIBE t0");
    say(1, "SUBSCRIBE t1");
    say(1, "UNSUBSCRIBE t0"); /* again, when the result's object is freed */
    for (char line[] = "SUBSCRIBE t2"; line[11] <= '5'; line[11]++)
        say(1, line);
    check_quickly(2, "GET t5", "$-1");
    check_quickly(
        worker, "MULTI\r\nSETEX t5 60 r\r\nPUBLISH t5 r\r\nEXEC", "+OK +QUEUED +QUEUED *2");
    assert_string_equal(heard_in_all(1),
        "*3 $11 unsubscribe $2 t0 :0 *3 $9 subscribe $2 t1 :1 *3 $11 unsubscribe $2 t0 :1 "
        "*3 $9 subscribe $2 t2 :2 *3 $9 subscribe $2 t3 :3 *3 $9 subscribe $2 t4 :4 "
        "*3 $9 subscribe $2 t5 :5 *3 $7 message $2 t5 $1 r");
}

static void celery_gets_a_result_through_the_same_proxy(void **state)
{
    (void)state;
    await_results_as_celery(0);
}

static void celery_gets_a_result_through_another_proxy(void **state)
{
    (void)state;
    await_results_as_celery(FAR);
}

/* The first request of the watch is lost, so the watch begins long after its SUBSCRIBE. */
static void subscribe_slowly(unsigned who, const char *line)
{
    world_lose_if(world, is_of_door, NULL);
    say(who, line);
    run(20000);
    world_lose_if(world, NULL, NULL);
}

static void a_command_on_the_key_of_a_channel_follows_the_subscription(void **state)
{
    (void)state;
    static const char *const reads[][2] = {{"GET c", "$-1"}, {"MGET a b c", "*3 $-1 $-1 $-1"},
        {"GET a\r\nGET c", "$-1 $-1"}, {"EVAL \"return redis.call('exists','c')\" 0", ":0"}};
    start_second();
    CHECK(FAR, "PUBLISH c m", ":0");
    CHECK(0, "PUBLISH c m", ":0");
    for (unsigned i = 0; i < 8; i++) {
        if (i == 4) /* from now on there is a hub, and the probe is what is late */
            HAS(ask(3, "SUBSCRIBE c"), ":1");
        subscribe_slowly(1, "SUBSCRIBE c");
        check_quickly(2, reads[i % 4][0], reads[i % 4][1]);
        check_quickly(FAR, "PUBLISH c m", ":");
        assert_string_equal(heard_in_all(1), "*3 $9 subscribe $1 c :1 *3 $7 message $1 c $1 m");
        CHECK(1, "RESET", "+RESET");
    }
    subscribe_slowly(1, "SUBSCRIBE d");
    check_quickly(2, "PUBLISH d m", ":");
    assert_string_equal(heard_in_all(1), "*3 $9 subscribe $1 d :1 *3 $7 message $1 d $1 m");
}

static bool names_stuck(
    void *context, struct torc_addr from, struct torc_addr to, const void *packet, uint32_t bytes)
{
    (void)context, (void)from, (void)to;
    return memmem(packet, bytes, "stuck", 5) != NULL;
}

/* The user's further commands wait until world_lose_if ends this. */
static void get_stuck(unsigned who)
{
    world_lose_if(world, names_stuck, NULL);
    say(who, "SUBSCRIBE stuck");
    run(20000);
}

static void queued_subscriptions_get_each_message_once_and_in_its_place(void **state)
{
    (void)state;
    CHECK(1, "SUBSCRIBE a", "*3 $9 subscribe $1 a :1");
    CHECK(2, "SUBSCRIBE b", "*3 $9 subscribe $1 b :1");
    check_quickly(0, "PUBLISH b old", ":1"); /* the hub of b has yet to fetch this */
    get_stuck(1);
    say(1, "UNSUBSCRIBE a\r\nSUBSCRIBE a b b\r\nPING\r\nUNSUBSCRIBE b\r\nPSUBSCRIBE c*");
    say(1, "RESET\r\nSUBSCRIBE d");
    run(100 * MS);
    check_quickly(0, "PUBLISH a 1\r\nPUBLISH b 2\r\nPUBLISH c 3\r\nPUBLISH d 4", ":1 :1 :0 :0");
    assert_string_equal(heard_in_all(1), "*3 $7 message $1 a $1 1");
    world_lose_if(world, NULL, NULL);
    run(2000 * MS);
    HEARS(1, "*3 $9 subscribe $5 stuck :2 *3 $11 unsubscribe $1 a :1 *3 $9 subscribe $1 a :2 "
             "*3 $9 subscribe $1 b :3 *3 $9 subscribe $1 b :3 *3 $7 message $1 b $1 2 "
             "*2 $4 pong $0  *3 $11 unsubscribe $1 b :2 *3 $10 psubscribe $2 c* :3 "
             "*4 $8 pmessage $2 c* $1 c $1 3 +RESET *3 $9 subscribe $1 d :1");
    CHECK(0, "PUBSUB CHANNELS d", "*1 $1 d");
    CHECK(0, "PUBLISH a 5", ":0");
    HEARS(1, "");
}

/* With RESP3, a subscriber may select another database, and its subscriptions stay in theirs. */
static void a_queued_subscription_is_in_the_database_of_its_command(void **state)
{
    (void)state;
    settings.channels = DOOR_CHANNELS_DATABASE;
    CHECK(2, "SELECT 1", "+OK");
    HAS(ask(1, "HELLO 3"), "proto :3");
    CHECK(1, "SUBSCRIBE a", ">3 $9 subscribe $1 a :1");
    CHECK(1, "SELECT 1", "+OK");
    say(1, "SUBSCRIBE b\r\nUNSUBSCRIBE a\r\nSUBSCRIBE a");
    assert_string_equal(heard_in_all(1),
        ">3 $9 subscribe $1 b :2 >3 $11 unsubscribe $1 a :1 >3 $9 subscribe $1 a :2");
    CHECK(0, "PUBLISH a old", ":0");
    CHECK(2, "PUBLISH a new", ":1");
    HEARS(1, ">3 $7 message $1 a $3 new");
}

static void a_queued_subscription_is_of_the_user_of_its_command(void **state)
{
    (void)state;
    struct login other = door.own;
    HAS(ask(1, "HELLO 3"), "proto :3");
    CHECK(1, "SUBSCRIBE a", ">3 $9 subscribe $1 a :1");
    connection_use(user[1], &other); /* as AUTH does */
    say(1, "SUBSCRIBE b\r\nUNSUBSCRIBE a\r\nSUBSCRIBE a");
    HAS(heard_in_all(1), ">3 $9 subscribe $1 a :2");
    const struct login *watching =
        subscription_find(user[1]->subscriber, TOPIC_CHANNEL, word_of("a"))->topic->hub->login;
    CHECK(1, "RESET", "+RESET");
    assert_ptr_equal(watching, &other);
}

/* They exceed the window of commands, and the hubs for single channels. */
static void a_thousand_subscriptions_begin_as_they_arrive(void **state)
{
    (void)state;
    char line[32];
    start_second();
    second.budget.max = 64 << 20;
    get_stuck(FAR);
    for (unsigned i = 0; i < 1000; i++) {
        snprintf(line, sizeof line, "SUBSCRIBE task-%u", i);
        say(FAR, line);
    }
    run(100 * MS);
    CHECK(0, "PUBLISH task-999 r", ":0");
    world_lose_if(world, NULL, NULL);
    run(2000 * MS);
    static const char end[] = ":1001\r\n*3\r\n$7\r\nmessage\r\n$8\r\ntask-999\r\n$1\r\nr\r\n";
    const struct buffer *out = &user[FAR]->out;
    assert_true(out->used > sizeof end);
    assert_memory_equal(out->bytes + out->used - strlen(end), end, strlen(end));
}

static void a_subscription_that_fails_holds_nothing_back(void **state)
{
    (void)state;
    get_stuck(1);
    say(1, "SUBSCRIBE \"\"\r\nSUBSCRIBE c");
    run(100 * MS);
    check_quickly(0, "SET c v\r\nPUBLISH c m", "+OK :0");
    run(11000 * MS);
    const char *got = heard(1, MS);
    assert_memory_equal(got, "-TRYAGAIN", 9);
    HAS(got, "-ERR the channel or pattern has 0 bytes");
    HAS(got, " *3 $9 subscribe $1 c :1 *3 $7 message $1 c $1 m");
    world_lose_if(world, NULL, NULL);
    CHECK(0, "GET stuck", "$-1");
    blocks(2, "BLPOP q 0\r\nSUBSCRIBE q"); /* as in Redis, it is not looked at yet */
    CHECK(0, "RPUSH q 1", ":1");
}

static void a_command_waits_only_for_earlier_subscriptions_to_its_key(void **state)
{
    (void)state;
    get_stuck(1);
    CHECK(0, "GET other", "$-1");
    CHECK(3, "SELECT 1", "+OK");
    say(3, "GET stuck");
    assert_null(door.held);
    blocks(0, "GET stuck");
    blocks(2, "SUBSCRIBE stuck");
    assert_non_null(door.held);
    connection_lose(user[1]);
    run(MS);
    assert_null(door.held);
    world_lose_if(world, NULL, NULL);
    run(2000 * MS);
}

static void a_subscriber_whose_messages_cannot_be_kept_is_closed(void **state)
{
    (void)state;
    get_stuck(1);
    for (unsigned i = 0; i < 100; i++)
        say(1, "SUBSCRIBE c");
    run(100 * MS);
    for (unsigned i = 0; i < 56; i++) {
        assert_true(i > 48 || !user[1]->is_lost);
        publish_long(20000);
        run(5 * MS);
    }
    assert_true(connection_is_over(user[1]));
    assert_true(LIST_EMPTY(&door.pubsub.hubs));
}

/* ---- Sentinel and WAIT ---- */

static void sentinel_names_a_proxy_that_reaches_the_cluster(void **state)
{
    (void)state;
    start_second();
    strcpy(user[1]->reached_at, "near:1");
    strcpy(user[FAR]->reached_at, "far:2");
    CHECK(FAR, "SENTINEL get-master-addr-by-name any", "*2 $3 far $1 2");
    HAS(ask(FAR, "SENTINEL MASTER any"), "$4 name $3 any $2 ip $3 far ");
    CHECK(FAR, "SENTINEL SENTINELS any", "*0");
    settings.refuses_other_masters = true;
    CHECK(FAR, "SENTINEL get-master-addr-by-name two", "*2 $3 far $1 2");
    CHECK(FAR, "SENTINEL get-master-addr-by-name other", "*-1");
    CHECK(FAR, "SENTINEL SENTINELS other", "-ERR No such master with that name");
    HAS(ask(FAR, "SENTINEL CKQUORUM one"), "+OK");
    CHECK(FAR, "ROLE", "*3 $6 master :0 *0");
    HAS(ask(1, "SENTINEL MASTERS"), "$4 name $3 two $2 ip $4 near $4 port $1 1 ");
    HAS(ask(1, "SENTINEL FAILOVER one"), "-NOGOODSLAVE");
    HAS(ask(1, "SUBSCRIBE +switch-master"), ":1");
    strcpy(user[2]->reached_at, "near:1");
    HAS(ask(2, "PSUBSCRIBE *"), ":1");
    failover_on_silence(&door, word_of("far 2 elsewhere 3"));
    HEARS(1, "");
    world_lose_if(world, is_of_second, NULL);
    CHECK(FAR, "SENTINEL get-master-addr-by-name one", "*-1");
    HAS(ask(FAR, "SENTINEL MASTER one"), "s_down");
    HAS(heard(1, 3000 * MS), "+switch-master $16 one far 2 near 1 ");
    for (unsigned i = 0; i < 2; i++)
        HAS(heard(2, 11000 * MS), "pmessage $1 * $14 +switch-master $16 one far 2 near 1 ");
    HEARS(1, "");
}

static void a_master_that_is_cut_off_sends_its_clients_away(void **state)
{
    (void)state;
    start_second();
    world_lose_if(world, is_of_second, NULL);
    run(5000 * MS);
    assert_false(connection_is_over(user[FAR])); /* it is no Sentinel yet */
    world_lose_if(world, NULL, NULL);
    HAS(ask(FAR, "SENTINEL CKQUORUM one"), "+OK");
    world_kill(world, 1);
    run(5000 * MS);
    CHECK(FAR, "INCR n", ":1");
    world_lose_if(world, is_of_second, NULL);
    run(2900 * MS);
    HAS(ask(FAR, "INCR n"), "-UNKNOWN");
    assert_true(second.contact.is_lost && connection_is_over(user[FAR]));
    world_lose_if(world, NULL, NULL);
    run(2500 * MS);
    assert_false(second.contact.is_lost);
}

/* Each write is under way when its chain loses a member: the head, the tail, or the one between. */
static void wait_counts_the_replicas_that_have_the_write(void **state)
{
    (void)state;
    for (unsigned id = 1; id <= 3; id++) {
        CHECK(0, "SET k before\r\nWAIT 9 0", "+OK :2");
        world_kill(world, id);
        say(0, "SET k after\r\nWAIT 1 0");
        run(1400 * MS);
        HEARS(0, "+OK :1");
        settings.wait_blocks = false;
        CHECK(0, "WAIT 2 0", ":1");
        settings.wait_blocks = true;
        blocks(0, "WAIT 2 50");
        assert_string_equal(heard(0, 100 * MS), ":1");
        CHECK(0, "MULTI\r\nWAIT 2 0\r\nEXEC", "+OK +QUEUED *1 :1");
        blocks(0, "WAIT 2 0\r\nSTRLEN k");
        world_start(world, id);
        run(3000 * MS);
        HEARS(0, ":2 :5");
    }
    CHECK(0, "WAIT 1 -1", "-ERR timeout is negative");
    world_lose_if(world, is_of_door, NULL);
    HAS(ask(0, "SET k unknown"), "-UNKNOWN");
    CHECK(0, "WAIT 1 0", ":0");
    world_lose_if(world, NULL, NULL);
    run(1000 * MS);
}

/* The proxy has heard of a newer ring, and is cut off before it can fetch that. */
static void wait_answers_without_the_newest_ring(void **state)
{
    (void)state;
    struct client_core *core = door.own.client->core;
    CHECK(0, "SET k v\r\nWAIT 0 0", "+OK :2");
    world_lose_if(world, is_of_door, NULL);
    const uint64_t seen = core->epoch_seen;
    core->epoch_seen = core->ring->epoch + 1;
    blocks(0, "WAIT 1 0");
    assert_string_equal(heard(0, 1100 * MS), ":0");
    settings.wait_blocks = true;
    blocks(0, "WAIT 0 0");
    assert_string_equal(heard(0, 1100 * MS), ":0");
    blocks(0, "WAIT 1 0");
    run(1100 * MS);
    HEARS(0, "");
    core->epoch_seen = seen;
    world_lose_if(world, NULL, NULL);
    run(1000 * MS);
    HEARS(0, ":2");
}

/* ---- INFO and CLIENT ---- */

static void info_describes_data_and_commands(void **state)
{
    (void)state;
    CHECK(0, "MSET a 1 b 2 c 3", "+OK");
    CHECK(0, "GET a", "$1 1");
    CHECK(0, "GET none", "$-1");
    HAS(ask(0, "INCRBY a x"), "-ERR");
    run(1000 * MS);
    const char *info = ask(0, "INFO everything");
    const char *const lines[] = {" db0:keys=3,", " used_memory:96 ", " maxmemory:2048000 ",
        " maxmemory_policy:noeviction ", " keyspace_hits:1 ", " keyspace_misses:1 ",
        " cmdstat_get:calls=2,", ",failed_calls=1 ", " total_error_replies:1 "};
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++)
        if (strstr(info, lines[i]) == NULL)
            fail_msg("no \"%s\" in %s", lines[i], info);
    CHECK(0, "SELECT 2", "+OK"); /* it shares the partitions */
    CHECK(0, "SET d 4", "+OK");
    run(1100 * MS);
    HAS(ask(0, "INFO keyspace"), "db0:keys=3,expires=0,avg_ttl=0 db2:keys=1,");
    for (unsigned id = 1; id <= 3; id++)
        world_kill(world, id);
    run(1100 * MS);
    say(0, "INFO");
    HAS(heard(0, 120 * MS), "db0:keys=3,");
}

static void info_has_the_expiries_of_each_database(void **state)
{
    (void)state;
    char line[64];
    for (unsigned i = 0; i < 1600; i++) {
        snprintf(line, sizeof line, "SET k%u v%s", i, i % 4 == 0 ? " EX 1000" : "");
        say(0, line);
        if (i % 50 == 49) {
            run(10 * MS);
            connection_taken(user[0], user[0]->out.used);
        }
    }
    run(1000 * MS);
    const char *const start = "db0:keys=1600,expires=";
    const char *figures = strstr(ask(0, "INFO keyspace"), start);
    assert_non_null(figures);
    assert_in_range(strtoul(figures + strlen(start), NULL, 10), 350, 450);
    HAS(figures, ",avg_ttl=99");
    CHECK(0, "SELECT 2", "+OK");
    CHECK(0, "MSET a 1 b 2", "+OK");
    CHECK(0, "RPUSH q 1", ":1");
    CHECK(0, "EXPIRE q 50", ":1");
    run(1100 * MS);
    figures = ask(0, "INFO keyspace");
    HAS(figures, start);
    HAS(figures, "db2:keys=3,expires=1,avg_ttl=48");
}

static void clients_are_listed_and_killed(void **state)
{
    (void)state;
    CHECK(1, "CLIENT SETNAME a-name-that-has-more-than-the-sixty-three-bytes-of-a-host-name-label",
        "+OK");
    CHECK(1, "CLIENT SETINFO lib-name mine", "+OK");
    CHECK(2, "SUBSCRIBE c", "*3 $9 subscribe $1 c :1");
    const char *line = ask(0, "CLIENT LIST ID 2 99");
    HAS(line, "-label age=0 idle=0 flags=N ");
    HAS(line, " cmd=client user=default resp=2 lib-name=mine ");
    assert_null(strstr(line, "id=1 "));
    HAS(ask(0, "CLIENT LIST TYPE pubsub"), " flags=P db=0 sub=1 ");
    CHECK(0, "CLIENT LIST ID 99", "$0 ");
    CHECK(0, "CLIENT LIST TYPE x", "-ERR Unknown client type 'x'");
    CHECK(0, "CLIENT KILL 10.0.0.1:1", "-ERR No such client");
    CHECK(0, "CLIENT KILL TYPE pubsub", ":1");
    assert_true(connection_is_over(user[2]));
    CHECK(0, "CLIENT KILL USER default", ":7");
    CHECK(0, "CLIENT KILL ID 1 SKIPME no", ":1");
    assert_true(connection_is_over(user[0]));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, start, finish)

int main(int count, char **values)
{
    const struct CMUnitTest tests[] = {
        TEST(waiters_are_served_in_their_order),
        TEST(sorted_sets_and_streams_wake_their_waiters),
        TEST(each_group_serves_its_waiters_in_their_order),
        TEST(a_wait_ends_at_its_timeout_or_by_another_client),
        TEST(no_element_is_lost_when_a_connection_closes),
        TEST(commands_behind_an_abandoned_one_do_not_run),
        TEST(no_element_is_lost_in_a_long_outage),
        TEST(each_element_is_popped_once_while_nodes_fail),
        TEST(keys_beyond_the_limit_are_polled),
        TEST(ranges_by_text_span_scores),
        TEST(a_pipeline_of_scripts_may_outlast_the_timeout),
        TEST(messages_reach_channels_and_patterns),
        TEST(a_subscriber_outlasts_a_node),
        TEST(a_subscriber_that_does_not_read_is_closed),
        TEST(many_that_do_not_read_leave_memory_for_one_that_does),
        TEST(a_subscriber_that_has_missed_a_message_is_closed),
        TEST(channels_span_databases_unless_set_otherwise),
        TEST(subscribers_count_on_all_proxies),
        TEST(a_channel_is_a_key_of_its_database),
        TEST(each_database_gets_one_copy_from_another_proxy),
        TEST(a_subscriber_that_is_counted_gets_the_message),
        TEST(subscribers_of_a_silent_proxy_count_again_when_it_returns),
        TEST(missed_and_malformed_announcements_do_no_lasting_harm),
        TEST(a_burst_closes_only_the_subscribers_of_its_channel),
        TEST(celery_gets_a_result_through_the_same_proxy),
        TEST(celery_gets_a_result_through_another_proxy),
        TEST(a_command_on_the_key_of_a_channel_follows_the_subscription),
        TEST(queued_subscriptions_get_each_message_once_and_in_its_place),
        TEST(a_queued_subscription_is_in_the_database_of_its_command),
        TEST(a_queued_subscription_is_of_the_user_of_its_command),
        TEST(a_thousand_subscriptions_begin_as_they_arrive),
        TEST(a_subscription_that_fails_holds_nothing_back),
        TEST(a_command_waits_only_for_earlier_subscriptions_to_its_key),
        TEST(a_subscriber_whose_messages_cannot_be_kept_is_closed),
        TEST(a_master_that_is_cut_off_sends_its_clients_away),
        TEST(wait_counts_the_replicas_that_have_the_write),
        TEST(wait_answers_without_the_newest_ring),
        TEST(sentinel_names_a_proxy_that_reaches_the_cluster),
        TEST(info_describes_data_and_commands),
        TEST(info_has_the_expiries_of_each_database),
        TEST(clients_are_listed_and_killed),
    };
    sandbox_enter(count, values);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
