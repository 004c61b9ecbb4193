/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Shared batches (rules P19 to P23): many clients send short pipelines of writes through one or two
 * proxies, to 64 partitions on disk. All times are those of the simulated world.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "drivers/disk/sim.h"
#include "engine/client/core.h"
#include "engine/cluster/state.h"
#include "engine/node/internal.h"
#include "engine/replication/journal/vnode_journal.h"
#include "engine/ring/image.h"
#include "engine/wire/level.h"
#include "engine/wire/pause.h"
#include "lib/client/client_host.h"
#include "lib/client/client_place.h"
#include "tests/harness/caller.h"
#include "tests/harness/divide.h"
#include "tests/harness/hand.h"
#include "tests/harness/memory_fixture.h"
#include "tests/harness/trips.h"
#include "tests/redis/world_host.h"
#include "tools/redis/session/connection.h"

#define US         UINT64_C(1000)
#define MS         (1000 * US)
#define SYNC_NS    MS
#define READ_NS    (80 * US) /* the p99 of reads beside pipelines that share nothing */
#define TIMEOUT_NS (2000 * MS)
#define CLIENTS    50u
#define DEPTH      16u
#define KEYS       100000u
#define TEXT_BYTES 65536u /* of a pipeline, at most */
#define KEYS_HOT   200u

/* It sends a pipeline, waits for all replies, and sends the next one a moment later. */
struct client {
    struct connection *connection;
    uint32_t keys;        /* it draws from so many */
    bool reads;           /* it sends one GET at a time, instead of SETs */
    unsigned avoids_node; /* whose partitions have none of its keys; or 0 */
    const char *first;    /* a command that replaces the first SET; or NULL */
    const char *error;    /* with which the reply to that begins; or NULL */
    uint64_t due_ns;      /* of its next pipeline; UINT64_MAX: it waits, or has stopped */
    uint64_t sent_ns;     /* of the one under way; or 0 */
    uint64_t slowest_ns;
    uint32_t answered, failed; /* pipelines; replies that were errors */
    uint32_t delayed;          /* pipelines that took over twice READ_NS */
};

static const struct proxy_settings settings = {
    .password = "", .version = "", .memory_max = 64 << 20, .answer_ns = TIMEOUT_NS};

static struct {
    struct world *world;
    struct proxy proxy[2];
    struct client client[2 * CLIENTS];
    uint32_t clients;
    bool repeats; /* clients go on after a pipeline */
} sim;

/* ---- clients ---- */

static unsigned head_of(const char *key)
{
    const struct ring *ring = world_ring(sim.world);
    const uint32_t partition =
        client_store_place(sim.proxy->own.client, 0, (struct torc_bytes){key, strlen(key)});
    return ring->member[ring_chain(ring, partition)->member].id;
}

/* True if the key has a replica on that node, or has lost one. */
static bool uses_node(const char *key, unsigned node)
{
    const struct ring *ring = world_ring(sim.world);
    const uint32_t partition =
        client_store_place(sim.proxy->own.client, 0, (struct torc_bytes){key, strlen(key)});
    for (uint32_t i = 0; i < ring->chain_length[partition]; i++)
        if (ring->member[ring_chain(ring, partition)[i].member].id == node)
            return true;
    return ring->chain_length[partition] < ring->class[0].replicas;
}

static void say(struct connection *connection, const char *text)
{
    for (size_t left = strlen(text), space; left != 0; left -= space, text += space) {
        uint8_t *to = connection_space(connection, &space);
        assert_non_null(to);
        space = space < left ? space : left;
        memcpy(to, text, space);
        connection_hold_received(connection, space);
        connection_run_received(connection);
    }
}

static void send_pipeline(struct client *client)
{
    static char text[TEXT_BYTES];
    char *end = client->first != NULL ? stpcpy(text, client->first) : text, key[16];
    for (unsigned i = client->first != NULL; i < (client->reads ? 1 : DEPTH); i++) {
        do
            sprintf(key, "key:%u", (unsigned)world_random(sim.world, client->keys));
        while (client->avoids_node != 0 && uses_node(key, client->avoids_node));
        end +=
            client->reads ? sprintf(end, "GET %s\n", key) : sprintf(end, "SET %s %064d\n", key, 0);
    }
    client->sent_ns = world_now_ns(sim.world);
    client->due_ns = UINT64_MAX;
    say(client->connection, text);
}

static void take_replies(struct client *client)
{
    const struct buffer *out = &client->connection->out;
    const char *at = (const char *)out->bytes, *end = at + out->used;
    const uint64_t now_ns = world_now_ns(sim.world);
    for (unsigned i = 0; i < DEPTH && !client->reads; i++) {
        const bool is_error = i == 0 && client->error != NULL;
        assert_true(at < end);
        if (is_error && strncmp(at, client->error, strlen(client->error)) != 0)
            fail_msg("%.*s", (int)(end - at), at);
        client->failed += !is_error && strncmp(at, "+OK\r\n", 5) != 0;
        at = (const char *)memchr(at, '\n', (size_t)(end - at)) + 1;
    }
    client->failed += client->reads ? *at != '$' : at != end;
    client->answered++;
    client->delayed += now_ns - client->sent_ns > 2 * READ_NS;
    if (now_ns - client->sent_ns > client->slowest_ns)
        client->slowest_ns = now_ns - client->sent_ns;
    client->sent_ns = 0;
    client->due_ns = sim.repeats ? now_ns + (1 + world_random(sim.world, 4)) * 50 * US : UINT64_MAX;
    connection_taken(client->connection, out->used);
}

/* What server.c does in a turn, and what the proxy's clients do meanwhile. */
static void step(void *context, struct torc_burst *burst)
{
    struct proxy *proxy = context;
    world_host_begin(burst);
    proxy->now_ns = burst->now_ns;
    proxy->now_ms = world_day_ms(sim.world);
    for (struct client *i = sim.client; i != sim.client + sim.clients; i++)
        if (i->connection->proxy == proxy && i->due_ns <= proxy->now_ns)
            send_pipeline(i);
    torc_client_poll(proxy->own.client, 0);
    proxy_step(proxy);
    for (; proxy->touched != NULL; proxy->touched = proxy->touched->next_touched)
        proxy->touched->is_touched = false;
    const uint64_t idle_ns = torc_client_wake_ns(proxy->own.client);
    uint64_t wake_ns = proxy->now_ns + (idle_ns < 10 * MS ? idle_ns : 10 * MS);
    for (struct client *i = sim.client; i != sim.client + sim.clients; i++) {
        if (i->connection->proxy != proxy)
            continue;
        if (i->sent_ns != 0 && i->connection->first == NULL)
            take_replies(i);
        wake_ns = i->due_ns < wake_ns ? i->due_ns : wake_ns;
    }
    wake_ns = proxy_wake_ns(proxy) < wake_ns ? proxy_wake_ns(proxy) : wake_ns;
    burst->wake_ns = wake_ns > proxy->now_ns ? wake_ns : proxy->now_ns + US;
    world_host_end();
}

static void wake(void)
{
    for (unsigned i = 0; i < 2; i++) {
        sim.proxy[i].now_ns = world_now_ns(sim.world);
        world_client(sim.world, 1 + i, step, &sim.proxy[i]);
    }
}

static struct client *add_clients(unsigned proxy, uint32_t count, uint32_t keys)
{
    struct client *first = &sim.client[sim.clients];
    for (; count != 0; count--)
        sim.client[sim.clients++] =
            (struct client){.connection = connection_open(&sim.proxy[proxy], NULL),
                .keys = keys,
                .due_ns = UINT64_MAX};
    return first;
}

/* Each client that is idle sends a pipeline now. */
static void begin(bool repeats)
{
    sim.repeats = repeats;
    for (struct client *i = sim.client; i != sim.client + sim.clients; i++)
        if (i->sent_ns == 0)
            i->due_ns = 0;
    wake();
}

static bool is_idle(struct world *world, void *unused)
{
    (void)world, (void)unused;
    for (struct client *i = sim.client; i != sim.client + sim.clients; i++)
        if (i->sent_ns != 0 || i->due_ns != UINT64_MAX)
            return false;
    return true;
}

static void await_replies(void)
{
    sim.repeats = false;
    assert_true(world_run_until(sim.world, is_idle, NULL, 2 * TIMEOUT_NS));
}

static void zero_counts(void)
{
    for (struct client *i = sim.client; i != sim.client + sim.clients; i++)
        i->answered = i->failed = i->delayed = i->slowest_ns = 0;
}

/* Lets the clients run, and counts what they do after the first `warm_ns`. */
static void run(uint64_t warm_ns, uint64_t ns)
{
    begin(true);
    world_run(sim.world, warm_ns);
    zero_counts();
    world_run(sim.world, ns);
    await_replies();
}

/* Returns the pipelines of so many clients. None of their commands may have failed. */
static uint32_t answered(const struct client *first, uint32_t count)
{
    uint32_t sum = 0;
    for (const struct client *i = first; i != first + count; i++) {
        assert_int_equal(i->failed, 0);
        sum += i->answered;
    }
    return sum;
}

/* For a comparison with pipelines that run by themselves. */
static void share_nothing(void)
{
    shared_stop(&sim.proxy[0].own);
    shared_stop(&sim.proxy[1].own);
}

static bool has_reply(struct world *world, void *context)
{
    const struct connection *connection = context;
    (void)world;
    return connection->first == NULL;
}

/* True if the reply begins with `reply`. The request has a connection of its own. */
static bool answers(unsigned proxy, const char *request, const char *reply)
{
    struct connection *connection = connection_open(&sim.proxy[proxy], NULL);
    const struct buffer *out = &connection->out;
    wake();
    say(connection, request);
    assert_true(world_run_until(sim.world, has_reply, connection, 2 * TIMEOUT_NS));
    const bool agrees = out->used >= strlen(reply) && memcmp(out->bytes, reply, strlen(reply)) == 0;
    connection_close(connection);
    return agrees;
}

#define CHECK(proxy, request, reply) assert_true(answers(proxy, request, reply))

/* ---- the world ---- */

static void create(struct world_config config)
{
    config.partitions = 64;
    config.delay_ns = 20 * US;
    config.log_bytes = 64 << 20;
    config.large_logs = true;
    config.class.window = 256;
    config.class.session_window = 64;
    config.class.kv_blocks = 4000;
    memset(&sim, 0, sizeof sim);
    sim.world = trips_world(&config);
    trips_disks(sim.world, SYNC_NS);
    for (unsigned i = 0; i < 2; i++) {
        sim.proxy[0].now_ns = sim.proxy[i].now_ns = world_now_ns(sim.world);
        struct torc_client *client = world_host_open(sim.world, sim.proxy, 4096);
        struct client_config signing = client->config; /* the world signs for its clients */
        signing.is_signed = config.protect != 0;
        client_core_restart(client->core, &signing);
        proxy_init(&sim.proxy[i], &settings, client);
    }
    wake();
    world_run(sim.world, 50 * MS);
}

static int start(void **state)
{
    (void)state;
    create(world_shipped());
    return 0;
}

/* The nodes' packets may be as long as on loopback, where the benchmarks run. */
static int start_with_jumbo_frames(void **state)
{
    struct world_config config = world_shipped();
    (void)state;
    config.mtu = 9000;
    create(config);
    return 0;
}

/* A node that stops takes a third of the partitions with it. */
static int start_without_copies(void **state)
{
    struct world_config config = world_shipped();
    (void)state;
    config.replicas = config.class.min_members = 1;
    config.max_lag_ns = 0;
    create(config);
    return 0;
}

/* A node that stops leaves two thirds of the partitions with one replica, and writes go on. */
static int start_with_two_replicas(void **state)
{
    struct world_config config = world_shipped();
    (void)state;
    config.replicas = 2;
    config.class.min_members = 1;
    create(config);
    return 0;
}

/* Any client may then speak for any account. */
static int start_without_seals(void **state)
{
    struct world_config config = world_shipped();
    (void)state;
    config.protect = 0;
    create(config);
    return 0;
}

static int start_with_room_for_more(void **state)
{
    struct world_config config = world_shipped();
    (void)state;
    config.places = 72;
    config.spare = 8;
    config.class.min_members = 3;
    config.protect = 0; /* for the operator */
    create(config);
    return 0;
}

static int start_with_older_nodes(void **state)
{
    struct world_config config = world_shipped();
    (void)state;
    config.older = 7;
    config.older_level = LEVEL_0_6;
    create(config);
    return 0;
}

/* libtorc must have removed the locks and records of its transactions before it is closed. */
static bool is_quiet(struct world *world, void *unused)
{
    (void)world, (void)unused;
    for (const struct proxy *i = sim.proxy; i != sim.proxy + 2; i++)
        if (i->own.client->acts.endings != 0 || i->unsettled.count != 0)
            return false;
    return true;
}

static int finish(void **state)
{
    (void)state;
    await_replies();
    assert_true(world_run_until(sim.world, is_quiet, NULL, 10000 * MS));
    for (struct client *i = sim.client; i != sim.client + sim.clients; i++)
        connection_lose(i->connection);
    for (struct proxy *proxy = sim.proxy; proxy != sim.proxy + 2; proxy++) {
        logins_stop(proxy);
        for (; proxy->touched != NULL; proxy->touched = proxy->touched->next_touched)
            proxy->touched->is_touched = false;
        while (proxy->connections != NULL)
            connection_close(proxy->connections);
        proxy_end(proxy);
        assert_int_equal(proxy->budget.used, 0);
    }
    world_destroy(sim.world);
    return 0;
}

/* ---- costs ---- */

/* The COMMIT follows a disk batch with many HOLDs, and must not wait for as many entries. */
static void the_commit_of_a_shared_batch_is_synced_at_once(void **state)
{
    (void)state;
    add_clients(0, CLIENTS, KEYS);
    run(50 * MS, 100 * MS);
    const double syncs = 100.0 * MS / SYNC_NS * CLIENTS / answered(sim.client, CLIENTS);
    print_message("a pipeline takes as long as %.1f syncs\n", syncs);
    assert_true(syncs <= 4);
}

static void check_costs(double packets_max)
{
    uint64_t syncs = 0, packets = 0;
    add_clients(0, CLIENTS, KEYS);
    run(0, 50 * MS);
    world_zero_counters(sim.world);
    run(0, 100 * MS);
    for (unsigned id = 1; id <= 3; id++) {
        syncs += WORLD_COUNTER(sim.world, id, disk_batches);
        packets +=
            WORLD_COUNTER(sim.world, id, rx_packets) + WORLD_COUNTER(sim.world, id, tx_packets);
    }
    const double rounds = answered(sim.client, CLIENTS) / (double)CLIENTS;
    print_message("800 SETs: %.1f syncs of a node, %.0f packets at all nodes\n",
        (double)syncs / 3 / rounds, (double)packets / rounds);
    assert_true((double)syncs / 3 <= 10 * rounds);
    assert_true((double)packets <= packets_max * rounds);
}

static void many_short_pipelines_share_their_syncs_and_packets(void **state)
{
    (void)state;
    check_costs(600);
}

/* The keys and values alone fill about 500 of these packets, as the nodes count them. */
static void they_also_share_short_packets(void **state)
{
    (void)state;
    check_costs(700);
}

static void few_writers_share_nothing(void **state)
{
    (void)state;
    add_clients(0, 8, KEYS);
    const uint64_t before = sim.proxy->own.client->acts.counters.lists;
    run(0, 50 * MS);
    assert_int_equal(sim.proxy->own.client->acts.counters.lists - before, answered(sim.client, 8));
}

/* True if many clients use a shared batch within a while. */
static bool begins_to_share(void)
{
    add_clients(0, 20, KEYS);
    run(0, 50 * MS);
    assert_true(answered(sim.client, 20) != 0);
    return sim.proxy->own.sharing.expected != 0;
}

static void an_account_with_a_rate_shares_nothing(void **state)
{
    (void)state;
    sim.proxy->own.account = (struct torc_account){.rights = TORC_RIGHT_WRITE, .rate = 1000};
    assert_false(begins_to_share());
    sim.proxy->own.account.rate = 0;
    assert_true(begins_to_share());
}

/* Only some of the pipelines could share, since many of the keys are hot. */
static void batches_that_do_not_pay_are_given_up(void **state)
{
    (void)state;
    add_clients(0, CLIENTS, KEYS / 10);
    const uint64_t *lists = &sim.proxy->own.client->acts.counters.lists;
    begin(true);
    world_run(sim.world, 600 * MS);
    const uint64_t before = *lists;
    world_run(sim.world, 50 * MS);
    assert_int_equal(*lists, before);
    assert_true(answered(sim.client, CLIENTS) != 0);
}

/* ---- P19 ---- */

/* One more client begins each of its pipelines with that command. */
static void send_bad_command(const char *command, const char *error, uint32_t usual)
{
    struct client *client = add_clients(0, 1, KEYS);
    client->first = command;
    client->error = error;
    run(0, 100 * MS);
    assert_true(answered(client, 1) != 0);
    assert_true(answered(sim.client, 20) >= usual * 2 / 3);
    client->first = client->error = NULL;
}

static void a_bad_command_fails_and_slows_no_other_client(void **state)
{
    static char command[TEXT_BYTES];
    char key[16];
    (void)state;
    add_clients(0, 20, KEYS);
    CHECK(0, "SET text x\n", "+OK");
    run(50 * MS, 100 * MS);
    const uint32_t usual = answered(sim.client, 20);
    send_bad_command("LPUSH text x\n", "-WRONGTYPE", usual);
    send_bad_command("SET other x EX -1\n", "-ERR", usual);
    sprintf(command, "SET %0*d x\n", TORC_KEY_BYTES_MAX + 1, 0);
    send_bad_command(command, "-ERR", usual);

    /* One partition keeps room for the short values of the others. */
    unsigned filled = 0;
    do {
        hand_key(sim.world, 0, filled++, key);
        sprintf(command, "SET %s %030000d\n", key, 0);
    } while (answers(0, command, "+OK"));
    hand_key(sim.world, 0, 0, key);
    sprintf(command, "DEL %s\n", key);
    CHECK(0, command, ":1");
    sprintf(command, "SET %s %062000d\n", key, 0);
    send_bad_command(command, "-OOM", usual);
}

/* ---- P20 ---- */

static void an_unavailable_partition_delays_others_only_once(void **state)
{
    (void)state;
    char command[32], key[16];
    const unsigned node = world_leader(sim.world) % 3 + 1;
    unsigned number = 0;
    do
        sprintf(key, "lost:%u", number++);
    while (head_of(key) != node);
    sprintf(command, "SET %s x\n", key);
    struct client *victim = add_clients(0, 1, KEYS), *others = add_clients(0, 20, KEYS);
    for (struct client *i = sim.client; i != sim.client + sim.clients; i++)
        i->avoids_node = node;
    victim->first = command;
    run(0, 50 * MS);
    world_run(sim.world, 20 * MS);

    /* The victim's key comes first, so it would be the anchor key. */
    memset(&sim.proxy->hot_keys, 0, sizeof sim.proxy->hot_keys);
    sim.proxy->own.client->acts.hot_place = 0;
    world_kill(sim.world, node);
    zero_counts();
    begin(true);
    world_run(sim.world, 150 * MS);
    assert_int_equal(victim->answered, 0);
    print_message("a pipeline took up to %llu us\n", (unsigned long long)(others->slowest_ns / US));
    for (const struct client *i = others; i != others + 20; i++) {
        assert_true(answered(i, 1) != 0);
        assert_in_range(i->slowest_ns, DEPTH * SYNC_NS, 3 * DEPTH * SYNC_NS);
    }

    /* Further clients write to that partition, and the others share their batches again. */
    for (unsigned round = 0; round < 3; round++) {
        zero_counts();
        struct client *next = add_clients(0, 1, KEYS);
        next->first = command;
        next->due_ns = 0;
        memset(&sim.proxy->hot_keys, 0, sizeof sim.proxy->hot_keys);
        world_run(sim.world, 60 * MS);
        for (const struct client *i = others; i != others + 20; i++)
            assert_true(answered(i, 1) != 0 && i->slowest_ns < DEPTH * SYNC_NS);
    }
    sim.repeats = false;
    world_start(sim.world, node);
}

static bool has_commit(
    void *context, struct torc_addr from, struct torc_addr to, const void *packet, uint32_t bytes)
{
    (void)context, (void)to, (void)bytes;
    return from.ip == world_client_address(1).ip && world_host_commits(packet);
}

/* Nine clients begin to share. Then four send a batch whose COMMIT is lost, and `ns` pass. With so
 * few keys, that COMMIT fits a packet. */
static void lose_commit(uint64_t ns)
{
    add_clients(0, 9, KEYS);
    run(0, 50 * MS);
    world_run(sim.world, 20 * MS);
    sim.clients = 4;
    sim.client->first = "SET marked x\n";
    zero_counts();
    world_lose_if(sim.world, has_commit, NULL);
    begin(false);
    world_run(sim.world, ns);
    sim.clients = 9;
}

static void an_unknown_outcome_gets_the_whole_timeout(void **state)
{
    (void)state;
    lose_commit(TIMEOUT_NS - 700 * MS); /* libtorc repeats it after 625 ms at the latest */
    assert_int_equal(answered(sim.client, 4), 0);
    world_lose_if(sim.world, NULL, NULL);
    await_replies();
    assert_int_equal(answered(sim.client, 4), 4);
    CHECK(1, "GET marked\n", "$1\r\nx");
}

static void an_outcome_that_stays_unknown_is_settled_later(void **state)
{
    (void)state;
    lose_commit(TIMEOUT_NS + 10 * MS);
    for (const struct client *i = sim.client; i != sim.client + 4; i++)
        assert_true(i->failed == DEPTH && i->slowest_ns >= TIMEOUT_NS);
    assert_int_equal(sim.proxy->unsettled.count, 4);
    world_lose_if(sim.world, NULL, NULL);
    CHECK(0, "SET marked y\n", "+OK");
    assert_int_equal(sim.proxy->unsettled.count, 0);
    CHECK(1, "GET marked\n", "$1\r\ny");
}

/* Other writes to the silent partition have become unsettled, too. */
static void an_unknown_outcome_holds_no_other_key_of_a_members_partition(void **state)
{
    char command[32], key[16];
    (void)state;
    lose_commit(TIMEOUT_NS + 10 * MS);
    sim.proxy->own.unsettled.all += UNSETTLED_MANY;
    unsigned written = 0;
    for (uint32_t partition = 0; partition < 64; partition++) {
        hand_key(sim.world, partition, 0, key);
        sprintf(command, "SET %s x\n", key);
        written += answers(0, command, "+OK");
    }
    sim.proxy->own.unsettled.all -= UNSETTLED_MANY;
    world_lose_if(sim.world, NULL, NULL);
    assert_int_equal(written, 64);
}

/* The proxy stands for one that was killed, since it is never heard again. */
static bool is_of_first_proxy(
    void *context, struct torc_addr from, struct torc_addr to, const void *packet, uint32_t bytes)
{
    (void)context, (void)to, (void)packet, (void)bytes;
    return from.ip == world_client_address(1).ip;
}

static void the_keys_of_a_dead_proxy_are_unlocked_after_a_second(void **state)
{
    (void)state;
    lose_commit(20 * MS);
    world_lose_if(sim.world, is_of_first_proxy, NULL);
    const uint64_t killed_ns = world_now_ns(sim.world);
    const struct task *task = &sim.client[3].connection->first->task;
    assert_true(task->shares && task->count == DEPTH);
    for (const struct torc_action *i = task->action; i != task->action + DEPTH; i++) {
        char request[32];
        sprintf(request, "SET %.*s x\n", (int)i->key.bytes, (const char *)i->key.data);
        CHECK(1, request, "+OK");
    }
    const uint64_t locked_ns = world_now_ns(sim.world) - killed_ns;
    print_message("locked for %llu ms\n", (unsigned long long)(locked_ns / MS));
    assert_in_range(locked_ns, 900 * MS, 1300 * MS);
    world_lose_if(sim.world, NULL, NULL);
}

/* ---- beside other features ---- */

#define OTHERS 20u

static void change_database_1(uint32_t what, uint8_t eviction, struct ring_image_class class)
{
    const struct ring_bucket bucket = {.name = "redis-1", .eviction = eviction};
    struct wire_admin word = {.verb = WIRE_VERB_BUCKET, .first = what};
    memcpy(word.bucket, &bucket, sizeof bucket);
    memcpy(word.class, &class, sizeof class);
    tale_operate(sim.world, &word);
}

/* Adds clients of database 0, and returns four of database 1, which has partitions of its own. */
static struct client *add_two_databases(uint8_t eviction, uint16_t replicas, uint32_t blocks)
{
    const struct ring_image_class class = {.partitions = 4,
        .replicas = replicas,
        .durability = RING_DURABILITY_DISK,
        .hash = TORC_HASH_XXH3,
        .kv_blocks = blocks};
    for (unsigned i = 0; i < 3; i++) { /* the first request makes the class */
        change_database_1(WIRE_BUCKET_CREATE, eviction, class);
        world_run(sim.world, 300 * MS);
    }
    assert_int_equal(world_ring(sim.world)->classes, 2);
    CHECK(0, "SELECT 1\nSET a b\n", "+OK\r\n+OK");
    add_clients(0, OTHERS, KEYS);
    struct client *second = add_clients(0, 4, KEYS);
    for (struct client *i = second; i != second + 4; i++)
        i->connection->database = 1;
    run(0, 50 * MS);
    assert_true(answered(second, 4) != 0 && sim.proxy->own.sharing.expected > OTHERS);
    return second;
}

/* Lets the clients run. The first ones must get no error, and wait no longer than that. */
static void check_others(uint64_t ns, uint64_t most_ns)
{
    uint64_t slowest_ns = 0;
    world_run(sim.world, ns);
    for (const struct client *i = sim.client; i != sim.client + OTHERS; i++) {
        const uint64_t waits_ns = i->sent_ns != 0 ? world_now_ns(sim.world) - i->sent_ns : 0;
        assert_true(answered(i, 1) != 0);
        slowest_ns = i->slowest_ns > slowest_ns ? i->slowest_ns : slowest_ns;
        slowest_ns = waits_ns > slowest_ns ? waits_ns : slowest_ns;
    }
    print_message("a pipeline took up to %llu us\n", (unsigned long long)(slowest_ns / US));
    assert_true(slowest_ns <= most_ns);
}

#define ONE_BY_ONE_NS (3 * DEPTH * SYNC_NS) /* a refused batch, and then each write by itself */

/* The databases change roles. Number 0 needs all three nodes, and would store the outcome. */
static void a_read_only_database_delays_no_other(void **state)
{
    (void)state;
    const struct client *second = add_two_databases(RING_EVICTION_NONE, 2, 4000);
    const unsigned node = world_leader(sim.world) % 3 + 1;
    for (struct client *i = sim.client; i != sim.client + sim.clients; i++)
        i->connection->database = i < second ? 1 : 0;
    world_kill(sim.world, node);
    world_run(sim.world, 1000 * MS);
    zero_counts();
    begin(true);
    check_others(150 * MS, ONE_BY_ONE_NS);
    assert_int_equal(second->answered, 0);
    sim.repeats = false;
    world_start(sim.world, node);
}

static void a_full_disk_delays_no_pipeline_that_has_no_key_on_it(void **state)
{
    (void)state;
    const unsigned node = world_leader(sim.world) % 3 + 1;
    add_clients(0, OTHERS, KEYS);
    for (struct client *i = sim.client; i != sim.client + OTHERS; i++)
        i->avoids_node = node;
    const struct client *victim = add_clients(0, 4, KEYS);
    run(0, 50 * MS);
    world_disk_holds(sim.world, node, disk_sim_bytes(world_disk(sim.world, node)));
    disk_writer_turn(world_node(sim.world, node)->worker[0]->vnodes.disk->journal->writer);
    zero_counts();
    begin(true);
    check_others(200 * MS, ONE_BY_ONE_NS);
    assert_in_range(victim->sent_ns, 1, world_now_ns(sim.world) - 100 * MS);
    sim.repeats = false;
    world_disk_holds(sim.world, node, UINT64_C(1) << 40);
}

static void a_removed_database_fails_no_other(void **state)
{
    (void)state;
    add_two_databases(RING_EVICTION_NONE, 3, 4000);
    zero_counts();
    begin(true);
    world_run(sim.world, 10 * MS);
    change_database_1(WIRE_BUCKET_REMOVE, 0, (struct ring_image_class){0});
    check_others(150 * MS, ONE_BY_ONE_NS);
}

static void a_full_cache_takes_the_writes_of_shared_batches(void **state)
{
    (void)state;
    const struct client *second = add_two_databases(RING_EVICTION_ON, 3, 100);
    zero_counts();
    begin(true);
    check_others(150 * MS, ONE_BY_ONE_NS);
    assert_true(answered(second, 4) * DEPTH > 4 * 100);
}

static void a_split_fails_no_pipeline(void **state)
{
    (void)state;
    add_clients(0, OTHERS, KEYS);
    run(0, 50 * MS);
    begin(true);
    assert_int_equal(divide_ask_one(sim.world, 0).status, TORC_STATUS_OK);
    divide_await_end(sim.world);
    assert_int_equal(world_ring(sim.world)->class->partitions, 65);
    check_others(20 * MS, 100 * MS);
}

static void a_lagging_member_fails_no_pipeline(void **state)
{
    (void)state;
    const unsigned node = world_leader(sim.world) % 3 + 1;
    add_clients(0, OTHERS, KEYS);
    run(0, 50 * MS);
    begin(true);
    world_run(sim.world, 10 * MS);
    disk_sim_faults(world_disk(sim.world, node), &(struct disk_sim_faults){.delay_ns = 2000 * MS});
    check_others(400 * MS, 300 * MS);
    sim.repeats = false;
    trips_disks(sim.world, SYNC_NS);
}

/* ---- P21 ---- */

static void a_reader_of_hot_keys_is_not_starved(void **state)
{
    (void)state;
    add_clients(0, CLIENTS, KEYS);
    run(0, 50 * MS); /* from now on, their batches are shared */
    for (struct client *i = sim.client; i != sim.client + sim.clients; i++)
        i->keys = KEYS_HOT;
    struct client *reader = add_clients(1, 1, KEYS_HOT);
    reader->reads = true;
    run(100 * MS, 100 * MS);
    const uint64_t slowest_ns = reader->slowest_ns;
    const uint32_t reads = answered(reader, 1);
    share_nothing();
    run(50 * MS, 100 * MS);
    print_message("%u reads, up to %llu us; without sharing %u, up to %llu us\n", reads,
        (unsigned long long)(slowest_ns / US), reader->answered,
        (unsigned long long)(reader->slowest_ns / US));
    assert_true(slowest_ns <= 2 * reader->slowest_ns && 2 * reads >= answered(reader, 1));
}

static void two_proxies(uint32_t keys)
{
    enum { EACH = 25 };
    const struct client *first[] = {add_clients(0, EACH, keys), add_clients(1, EACH, keys)};
    run(100 * MS, 100 * MS);
    const uint32_t sharing[] = {answered(first[0], EACH), answered(first[1], EACH)};
    share_nothing();
    run(50 * MS, 100 * MS);
    for (unsigned i = 0; i < 2; i++) {
        print_message("%u pipelines; without sharing %u\n", sharing[i], answered(first[i], EACH));
        assert_true(sharing[i] >= answered(first[i], EACH) / 2);
    }
}

static void two_proxies_on_hot_keys_both_go_on(void **state)
{
    (void)state;
    two_proxies(KEYS_HOT);
}

static void two_proxies_on_many_keys_both_go_on(void **state)
{
    (void)state;
    two_proxies(KEYS);
}

/* ---- P22 ---- */

static void changed(void *context, enum torc_status status, const struct wire_answer *answer)
{
    (void)context, (void)answer;
    assert_int_equal(status, TORC_STATUS_OK);
}

/* Returns a client with a new account. */
static struct caller *start_backup(uint8_t rights)
{
    const struct {
        struct wire_admin admin;
        struct account account;
    } add = {{.verb = WIRE_VERB_ACCOUNT, .first = WIRE_ACCOUNT_ADD},
        {.salt = 1, .rights = rights, .name = "saver"}};
    struct caller *admin = caller_create(sim.world, 3, 0);
    assert_int_equal(client_core_admin(admin->core, &add.admin, UINT64_MAX, changed, NULL), 0);
    caller_wake(admin);
    world_run(sim.world, 200 * MS);
    struct caller *backup =
        caller_create(sim.world, 4, account_named(&world_newest(sim.world)->accounts, "saver")->id);
    backup->to = CLIENT_TO_HEAD;
    world_client(sim.world, 3, NULL, NULL);
    caller_destroy(admin);
    return backup;
}

static void end_backup(struct caller *backup)
{
    world_client(sim.world, 4, NULL, NULL);
    caller_destroy(backup);
}

/* Returns the transactions that have committed so far, as a backup counts them (T18). */
static uint64_t count_commits(struct caller *backup)
{
    uint64_t decided = 0;
    for (uint32_t i = 0; i < 64; i++) {
        struct wire_verdict verdict;
        assert_int_equal(caller_verdict(backup, i, 0, &verdict), TORC_STATUS_OK);
        decided += verdict.decided;
    }
    return decided;
}

/* Returns the commits during a round of the backup. */
static uint64_t commits_in_round(struct caller *backup, uint64_t ns)
{
    (void)count_commits(backup);
    world_run(sim.world, 50 * MS);
    const uint64_t before = count_commits(backup);
    world_run(sim.world, ns);
    return count_commits(backup) - before;
}

static void a_backup_that_may_not_pause_finds_no_transactions(void **state)
{
    (void)state;
    struct caller *backup = start_backup(ACCOUNT_READ);
    assert_true(begins_to_share());
    begin(true);
    world_run(sim.world, 50 * MS);
    assert_int_equal(commits_in_round(backup, 2200 * MS), 0); /* the proxy tries again meanwhile */

    /* For a moment there are no writers, and the first ones to return are few. */
    const uint64_t before = count_commits(backup);
    await_replies();
    run(0, 50 * MS);
    assert_int_equal(count_commits(backup), before);
    end_backup(backup);
    assert_true(answered(sim.client, 20) != 0);

    world_run(sim.world, WIRE_QUIET_MS * MS);
    run(0, 50 * MS);
    assert_true(answered(sim.client, 20) != 0 && !sim.proxy->own.sharing.has_met_backup);
}

static void a_backup_that_may_pause_stops_no_batch(void **state)
{
    (void)state;
    struct caller *backup = start_backup(ACCOUNT_READ | ACCOUNT_ADMIN);
    assert_true(begins_to_share());
    begin(true);
    assert_true(commits_in_round(backup, 50 * MS) >= 5);
    end_backup(backup);
}

static void nothing_is_shared_below_level_7(void **state)
{
    (void)state;
    assert_false(begins_to_share());
}

/* ---- WAIT ---- */

/* Returns the answer to WAIT on the client's connection, which must be idle. */
static int replicas_of(const struct client *client)
{
    struct connection *connection = client->connection;
    wake();
    say(connection, "WAIT 2 0\n");
    assert_true(world_run_until(sim.world, has_reply, connection, TIMEOUT_NS));
    assert_true(connection->out.used == 4 && connection->out.bytes[0] == ':');
    const int replicas = connection->out.bytes[1] - '0';
    connection_taken(connection, connection->out.used);
    return replicas;
}

/* Each client sends one pipeline, which is all that its next WAIT counts. They share one batch. */
static void share_one_batch(void)
{
    const struct client_acts *acts = &sim.proxy->own.client->acts;
    const uint64_t batches = acts->counters.lists;
    for (struct client *i = sim.client; i != sim.client + sim.clients; i++)
        i->connection->written = (struct written){0};
    memset(&sim.proxy->hot_keys, 0, sizeof sim.proxy->hot_keys);
    sim.proxy->own.client->acts.hot_place = 0;
    begin(false);
    await_replies();
    assert_int_equal(acts->counters.lists, batches + 1);
}

/* Adds a client whose first key has a replica on that node, and others that have no key there. */
static const struct client *add_one_that_uses(unsigned node)
{
    static char command[32];
    char key[16];
    unsigned number = 0;
    do
        sprintf(key, "first:%u", number++);
    while (!uses_node(key, node));
    sprintf(command, "SET %s x\n", key);
    add_clients(0, 1 + OTHERS, KEYS)->first = command;
    for (struct client *i = sim.client; i != sim.client + sim.clients; i++)
        i->avoids_node = node;
    return sim.client + 1;
}

static void lose_node(unsigned node)
{
    world_kill(sim.world, node);
    world_run(sim.world, 1000 * MS);
    client_want_ring(sim.proxy->own.client);
    wake();
    world_run(sim.world, 10 * MS);
}

/* The first client's key is the anchor key, so all writes of the batch depend on its partition. */
static void wait_counts_the_partition_that_decided_a_shared_batch(void **state)
{
    (void)state;
    const unsigned node = world_leader(sim.world) % 3 + 1;
    const struct client *others = add_one_that_uses(node);
    run(0, 50 * MS);
    share_one_batch();
    lose_node(node);
    for (const struct client *i = others; i != others + OTHERS; i++)
        assert_int_equal(replicas_of(i), 0);
}

static void a_short_chain_of_another_client_does_not_lower_wait(void **state)
{
    (void)state;
    const unsigned node = world_leader(sim.world) % 3 + 1;
    const struct client *others = add_one_that_uses(node);
    lose_node(node);
    run(0, 50 * MS);
    share_one_batch();
    assert_int_equal(replicas_of(sim.client), 0);
    for (const struct client *i = others; i != others + OTHERS; i++)
        assert_int_equal(replicas_of(i), 1);
}

static void a_database_with_fewer_replicas_does_not_lower_wait(void **state)
{
    (void)state;
    const struct client *second = add_two_databases(RING_EVICTION_NONE, 2, 4000);
    share_one_batch();
    for (const struct client *i = sim.client; i != sim.client + sim.clients; i++)
        assert_int_equal(replicas_of(i), i < second ? 2 : 1);
}

/* ---- P23 ---- */

/* The readers use another proxy, which knows nothing of the batches. */
static void check_readers(uint32_t keys, double syncs_max)
{
    enum { READERS = 30 };
    add_clients(0, CLIENTS, keys);
    run(0, 50 * MS);
    struct client *readers = add_clients(1, READERS, keys);
    for (struct client *i = readers; i != readers + READERS; i++)
        i->reads = true;
    run(0, 20 * MS);
    world_zero_counters(sim.world);
    run(0, 150 * MS);
    uint32_t delayed = 0;
    for (const struct client *i = readers; i != readers + READERS; i++)
        delayed += i->delayed;
    const double syncs =
        (double)WORLD_COUNTER(sim.world, 1, disk_batches) * CLIENTS / answered(sim.client, CLIENTS);
    print_message("%u of %u reads were delayed; %.1f syncs per 800 SETs\n", delayed,
        answered(readers, READERS), syncs);
    assert_true(100 * delayed < answered(readers, READERS));
    assert_true(syncs <= syncs_max);
}

/* Without shared batches, 800 SETs take 16 syncs or more. */
static void the_p99_of_reads_of_20000_busy_keys_meets_no_lock(void **state)
{
    (void)state;
    check_readers(20000, 14);
}

static void writes_to_50000_keys_still_share_their_syncs(void **state)
{
    (void)state;
    check_readers(50000, 6);
}

#define TEST(name)  cmocka_unit_test_setup_teardown(name, start, finish)
#define ROOMY(name) cmocka_unit_test_setup_teardown(name, start_with_room_for_more, finish)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            many_short_pipelines_share_their_syncs_and_packets, start_with_jumbo_frames, finish),
        TEST(they_also_share_short_packets),
        TEST(the_commit_of_a_shared_batch_is_synced_at_once),
        TEST(few_writers_share_nothing),
        TEST(an_account_with_a_rate_shares_nothing),
        TEST(batches_that_do_not_pay_are_given_up),
        TEST(a_bad_command_fails_and_slows_no_other_client),
        cmocka_unit_test_setup_teardown(
            an_unavailable_partition_delays_others_only_once, start_without_copies, finish),
        TEST(an_unknown_outcome_gets_the_whole_timeout),
        TEST(an_outcome_that_stays_unknown_is_settled_later),
        TEST(an_unknown_outcome_holds_no_other_key_of_a_members_partition),
        TEST(the_keys_of_a_dead_proxy_are_unlocked_after_a_second),
        ROOMY(a_read_only_database_delays_no_other),
        cmocka_unit_test_setup_teardown(
            a_full_disk_delays_no_pipeline_that_has_no_key_on_it, start_without_copies, finish),
        ROOMY(a_removed_database_fails_no_other),
        ROOMY(a_full_cache_takes_the_writes_of_shared_batches),
        ROOMY(a_split_fails_no_pipeline),
        TEST(a_lagging_member_fails_no_pipeline),
        TEST(a_reader_of_hot_keys_is_not_starved),
        TEST(the_p99_of_reads_of_20000_busy_keys_meets_no_lock),
        TEST(writes_to_50000_keys_still_share_their_syncs),
        cmocka_unit_test_setup_teardown(
            wait_counts_the_partition_that_decided_a_shared_batch, start_with_two_replicas, finish),
        cmocka_unit_test_setup_teardown(
            a_short_chain_of_another_client_does_not_lower_wait, start_with_two_replicas, finish),
        ROOMY(a_database_with_fewer_replicas_does_not_lower_wait),
        TEST(two_proxies_on_hot_keys_both_go_on),
        TEST(two_proxies_on_many_keys_both_go_on),
        cmocka_unit_test_setup_teardown(
            a_backup_that_may_not_pause_finds_no_transactions, start_without_seals, finish),
        cmocka_unit_test_setup_teardown(
            a_backup_that_may_pause_stops_no_batch, start_without_seals, finish),
        cmocka_unit_test_setup_teardown(
            nothing_is_shared_below_level_7, start_with_older_nodes, finish),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
