/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The cluster of bench-replay. Each node is sized from a configuration file, by torcd's own code.
 * A packet takes one step to reach its receiver.
 */
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>

#include "bench/replay/replay.h"
#include "drivers/host/machine/fit.h"
#include "engine/base/prng.h"
#include "engine/node/internal.h"
#include "engine/node/protect.h"
#include "engine/seal/hkdf.h"
#include "tools/common/shipped.h"

#define NO_NODE       UINT32_MAX
#define PAGE_BYTES    4096u
#define NODE_MIB      256u /* memory.total is the sum of these three */
#define WORKER_MIB    128u
#define KEY_BYTES     256u
#define QUIET_NS      (1000 * MS) /* without a new ring, after which the chains count as settled */
#define HEAD_WORK     1.4         /* a head's time for a put, relative to a middle's or a tail's */
#define START_TIME_MS UINT64_C(1700000000000)

struct cluster cluster = {.now_ns = 1000};

static const struct seal_policy cluster_policy = {
    .mode = SEAL_SIGN, .secret = {{.number = 1, .bytes = "bench"}}};
static struct end *ends; /* the workers of each node, and then the clients */
static uint32_t end_count, cut_off = NO_NODE;
static struct torc_tx tx[TORC_TX_BURST];
static struct prng prng = {1};

static struct end *worker_at(uint32_t node, uint32_t worker)
{
    return &ends[node * options.workers + worker];
}

/* ---- the network ---- */

static union buffer {
    union buffer *next;
    uint8_t data[WIRE_PACKET_BYTES];
} * free_buffers;

static uint8_t *buffer_take(void)
{
    union buffer *buffer = free_buffers != NULL ? free_buffers : calloc(1, sizeof *buffer);
    lockstep_must(buffer != NULL, "out of memory");
    free_buffers = buffer->next;
    return buffer->data;
}

static void buffer_give(const uint8_t *data)
{
    union buffer *buffer = (union buffer *)data;
    buffer->next = free_buffers;
    free_buffers = buffer;
}

static void deliver(const struct end *from, struct torc_tx *packet)
{
    const uint32_t host = packet->to.ip - FIRST_IP;
    struct end *to = host < options.nodes ? worker_at(host, packet->to.port - FIRST_PORT)
                                          : &cluster.client[host - options.nodes];
    if (host == cut_off || to->put - to->taken == QUEUE_PACKETS)
        return;
    to->queue[to->put++ % QUEUE_PACKETS] =
        (struct torc_rx){.data = packet->data, .bytes = packet->bytes, .from = from->address};
    packet->data = buffer_take();
}

/* ---- steps ---- */

void end_verify(struct end *end, struct torc_burst *burst)
{
    if (options.is_unsigned)
        return;
    if (end->node != NULL)
        node_seal_accounts(end->node, end->seal.seal);
    seal_receive(end->seal.seal, burst);
}

void end_step(struct end *end, struct torc_burst *burst)
{
    if (end->node != NULL)
        node_worker_step(end->node, end->address.port - FIRST_PORT, burst);
    else
        client_core_step(end->core, burst);
}

void end_sign(struct end *end, struct torc_burst *burst)
{
    if (!options.is_unsigned)
        seal_send(end->seal.seal, burst);
}

static void end_turn(struct end *end)
{
    struct torc_rx rx[TORC_RX_BURST];
    uint32_t count = 0;
    while (count < TORC_RX_BURST && end->taken != end->due)
        rx[count++] = end->queue[end->taken++ % QUEUE_PACKETS];
    struct torc_burst burst = {
        .rx = rx, .tx = tx, .rx_count = count, .tx_count = TORC_TX_BURST, .now_ns = cluster.now_ns};
    end_verify(end, &burst);
    end_step(end, &burst);
    end_sign(end, &burst);
    if (recording.is_on && end == cluster.probe)
        recording_add_turn(rx, count, &burst);
    end->wake_ns = burst.wake_ns > cluster.now_ns ? burst.wake_ns : cluster.now_ns + 1;
    for (uint32_t i = 0; i < count; i++)
        buffer_give(rx[i].data);
    for (uint32_t i = 0; i < burst.tx_used; i++)
        deliver(end, &tx[i]);
}

static void control_turn(uint32_t number)
{
    struct node *node = worker_at(number, 0)->node;
    node_time_of_day(node, cluster.now_ns, START_TIME_MS + cluster.now_ns / MS);
    (void)node_control_step(node, cluster.now_ns);
    for (uint32_t i = 0; i < options.workers; i++)
        if (node_worker_called(node, i))
            worker_at(number, i)->wake_ns = 0;
}

void cluster_step(uint64_t ns)
{
    /* Control rests during a recording, since what it tells the probe could not be replayed. */
    const bool controls = !recording.is_on && (cluster.now_ns + ns) / MS != cluster.now_ns / MS;
    cluster.now_ns += ns;
    for (uint32_t i = 0; i < options.nodes && controls; i++)
        if (i != cut_off)
            control_turn(i);
    for (uint32_t i = 0; i < end_count; i++)
        ends[i].due = ends[i].put;
    for (struct end *end = ends; end < ends + end_count; end++)
        while ((end->taken != end->due || end->wake_ns <= cluster.now_ns) &&
               end->address.ip - FIRST_IP != cut_off)
            end_turn(end);
}

void cluster_wait(uint64_t ns)
{
    lockstep_must(cluster.now_ns < 600000 * MS, "the cluster does not settle");
    for (uint64_t i = 0; i < ns / MS; i++)
        cluster_step(MS);
}

/* ---- nodes ---- */

static void end_open(
    struct end *end, uint32_t host, uint16_t worker, struct seal_keys *keys, uint64_t life)
{
    end->address = (struct torc_addr){FIRST_IP + host, (uint16_t)(FIRST_PORT + worker)};
    end->queue = lockstep_memory(QUEUE_PACKETS * sizeof *end->queue);
    lockstep_must(host_seal_make(&end->seal, keys, life, worker), "out of memory");
    end->seal.seal->config.first_count = (uint32_t)prng_next(&prng); /* the same in each run */
    if (end == cluster.probe)
        recording_add_state(end->seal.memory, end->seal.bytes);
}

static void read_configuration(uint32_t node, struct host_config *config)
{
    char *text, error[HOST_ERROR_BYTES];
    size_t bytes;
    FILE *file = open_memstream(&text, &bytes);
    lockstep_must(file != NULL, "out of memory");
    const uint32_t worker_mib = WORKER_MIB + (uint32_t)((uint64_t)options.keys * KEY_BYTES >> 20);
    (void)fprintf(file,
        "node: %u\nmemory: {total: %uMiB}\ncluster:\n  name: replay\n  partitions: auto\n"
        "  min_members: %d\n  max_lag: %s\n  members:\n",
        node + 1, NODE_MIB + options.workers * worker_mib, SHIPPED_MIN_MEMBERS, SHIPPED_MAX_LAG);
    for (uint32_t id = 1; id <= options.nodes; id++)
        (void)fprintf(file, "  - {id: %u, name: n%u, address: '10.0.0.%u:%u', workers: %u}\n", id,
            id, id, FIRST_PORT, options.workers);
    lockstep_must(fclose(file) == 0, "out of memory");
    lockstep_must(host_config_parse("configuration", text, bytes, config, error) == 0, error);
    free(text);
}

/* Only the probe gets huge pages, since the other workers touch little of their memory. */
static void place_probe(const struct node_config *config, uint8_t *engine_end)
{
    const uint32_t worker = (uint32_t)(cluster.probe - ends) % options.workers;
    const uint64_t bytes = node_worker_bytes(config);
    uint8_t *own = engine_end - (options.workers - worker) * bytes;
    (void)madvise(own - (uintptr_t)own % PAGE_BYTES, bytes, MADV_HUGEPAGE);
    recording_add_state(own, bytes);
}

static void start_node(uint32_t number)
{
    /* A DPDK port with several queues has mailboxes, even if the card steers every packet. */
    const struct host_shape shape = {
        .workers = options.workers, .queues = options.workers, .steered = true};
    struct host_config *file = lockstep_memory(sizeof *file);
    struct node_config *config = lockstep_memory(sizeof *config);
    char error[HOST_ERROR_BYTES];
    const char *why = "out of memory";
    read_configuration(number, file);
    host_config_node(file, config);
    config->incarnation = prng_next(&prng);
    config->membership.disk = number + 1;
    config->receive_packets = QUEUE_PACKETS;
    node_config_defaults(config);
    lockstep_must(host_fit(file, config, &shape, error, sizeof error) == 0, error);
    struct ring *plan;
    if (host_plan_ring(&config->ring, &plan, &why) != 0)
        lockstep_fail(why);
    config->plan = plan;

    struct node_memory_term terms[HOST_TERMS];
    uint64_t engine_bytes;
    const uint64_t bytes = host_measure(config, &shape, terms, &engine_bytes, &why);
    lockstep_must(bytes != 0, why);
    struct seal_keys *keys = lockstep_memory(sizeof *keys + bytes);
    uint8_t *memory = (uint8_t *)(keys + 1);
    if ((uint32_t)(cluster.probe - ends) / options.workers == number) {
        struct arena arena;
        arena_init(&arena, memory + engine_bytes, bytes - engine_bytes);
        host_cut(&arena, config, &shape, &cluster.host);
        place_probe(config, memory + engine_bytes);
        cluster.node_memory = (struct region){(uint8_t *)keys, sizeof *keys + bytes};
    }
    struct node *node = node_create(config, memory, engine_bytes, &why);
    lockstep_must(node != NULL, why);
    seal_keys_write(keys, &cluster_policy);
    for (uint32_t i = 0; i < options.workers; i++) {
        struct end *end = &ends[end_count++];
        end->node = node;
        end_open(end, number, (uint16_t)i, keys, config->incarnation);
        if (end != cluster.probe)
            continue;
        struct shared *shared = &node->shared;
        recording_add_state(&shared->worker[i], sizeof shared->worker[i]);
        recording_add_shared_state(shared->account_used_ns, sizeof shared->account_used_ns);
    }
}

void cluster_start(void)
{
    ends = lockstep_memory((options.nodes * options.workers + options.clients + 1) * sizeof *ends);
    cluster.client = worker_at(options.nodes, 0);
    /* Not worker 0, which also carries the packets of control. This one has two predecessors and
     * two successors, as most workers of a new cluster do, even on three nodes of two workers. */
    cluster.probe = options.probes_client ? cluster.client : worker_at(2, options.workers / 2);
    for (uint32_t i = 0; i < TORC_TX_BURST; i++)
        tx[i] = (struct torc_tx){.data = buffer_take(), .capacity = WIRE_PACKET_BYTES};
    for (uint32_t i = 0; i < options.nodes; i++)
        start_node(i);
    for (uint32_t i = 0; i < options.nodes; i++)
        while (node_state(worker_at(i, 0)->node) != TORC_NODE_SERVING)
            cluster_wait(10 * MS);
    cluster_wait(300 * MS); /* for the leader's first quotas */
}

/* ---- clients ---- */

static void start_client(uint32_t number, const struct seal_policy *policy)
{
    struct end *end = &cluster.client[number];
    struct client_config config = {.seeds = 1,
        .seed = {worker_at(number % options.nodes, 0)->address},
        .random = prng_next(&prng),
        .requests = CLIENT_CALLS,
        .partitions_max = cluster_ring()->partitions,
        .members_max = options.nodes,
        .destinations_max = options.nodes * options.workers,
        .large = 1,
        .account = (uint16_t)policy->account,
        .is_signed = !options.is_unsigned,
        .spread_reads = true};
    client_config_defaults(&config);
    const size_t bytes = client_core_bytes(&config);
    void *memory = lockstep_memory(bytes);
    struct seal_keys *keys = lockstep_memory(sizeof *keys);
    seal_keys_write(keys, policy);
    end->core = client_core_create(&config, memory, bytes);
    lockstep_must(end->core != NULL, "a client's configuration is out of range");
    end_open(end, options.nodes + number, 0, keys, client_core_life(end->core));
    if (end == cluster.probe)
        recording_add_state(memory, bytes);
    end->wake_ns = 0;
}

static void account_added(void *context, enum torc_status status, const struct wire_answer *answer)
{
    (void)context;
    lockstep_must(status == TORC_STATUS_OK && answer != NULL, "the account was not added");
}

/* Adds an account with a prefix and a rate, through one more client. Returns its policy. */
static struct seal_policy add_account(void)
{
    static const struct {
        struct wire_admin admin;
        struct account account;
    } question = {{.verb = WIRE_VERB_ACCOUNT, .first = WIRE_ACCOUNT_ADD},
        {.name = "bench",
            .salt = 1,
            .rate = ACCOUNT_RATE_MAX,
            .rights = ACCOUNT_READ | ACCOUNT_WRITE,
            .prefixes = 1,
            .prefix = {{sizeof KEY_PREFIX - 1, KEY_PREFIX}}}};
    struct end *admin = &cluster.client[options.clients];
    start_client(options.clients, &cluster_policy);
    while (client_core_admin(
               admin->core, &question.admin, cluster.now_ns + 1000 * MS, account_added, NULL) != 0)
        cluster_wait(10 * MS);
    admin->wake_ns = 0;
    cluster_wait(100 * MS);
    const struct account *account = account_named(&cluster_ring()->accounts, "bench");
    lockstep_must(account != NULL, "the account was not added");

    const struct torc_crypt *crypt = &admin->seal.crypt;
    struct seal_policy policy = {
        .mode = SEAL_SIGN, .secret = {{.number = 1}}, .account = account->id};
    uint8_t prk[TORC_CRYPT_HASH_BYTES], secret[SEAL_SECRET_BYTES];
    hkdf_extract(crypt, NULL, 0, cluster_policy.secret[0].bytes, SEAL_SECRET_BYTES, prk);
    account_secret(crypt, prk, account, secret);
    account_client_secret(crypt, account->name, secret, policy.secret[0].bytes);
    return policy;
}

void cluster_add_clients(void)
{
    for (uint32_t i = 0; i <= options.clients; i++)
        ends[end_count++].wake_ns = UINT64_MAX;
    const struct seal_policy policy = options.has_account ? add_account() : cluster_policy;
    for (uint32_t i = 0; i < options.clients; i++) {
        start_client(i, &policy);
        cluster_step(MS / 2);
    }
}

/* ---- placement ---- */

const struct ring *cluster_ring(void)
{
    return node_ring(ends->node);
}

const struct end *cluster_worker_of(uint32_t partition, uint32_t position)
{
    const struct ring *ring = cluster_ring();
    lockstep_must(ring->chain_length[partition] == REPLICAS, "a chain is not complete");
    const struct ring_replica replica = ring_chain(ring, partition)[position];
    return worker_at(ring->member[replica.member].id - 1, replica.worker);
}

static bool has_replicas(uint32_t node)
{
    const struct ring *ring = cluster_ring();
    for (uint32_t p = 0; p < ring->partitions; p++)
        for (uint32_t i = 0; i < ring->chain_length[p]; i++)
            if (ring->member[ring_chain(ring, p)[i].member].id == node + 1)
                return true;
    return false;
}

static void settle(uint32_t node)
{
    uint64_t epoch;
    do {
        epoch = cluster_ring()->epoch;
        cluster_wait(QUIET_NS);
    } while (cluster_ring()->epoch != epoch || has_replicas(node) == (node == cut_off));
}

void cluster_fail_and_return(uint32_t node)
{
    cut_off = node;
    settle(node);
    cut_off = NO_NODE;
    settle(node);
}

double cluster_busiest(void)
{
    const uint32_t workers = options.nodes * options.workers;
    double *work = lockstep_memory(workers * sizeof *work), most = 0, sum = 0;
    for (uint32_t p = 0; p < cluster_ring()->partitions; p++)
        for (uint32_t i = 0; i < REPLICAS; i++)
            work[cluster_worker_of(p, i) - ends] += i == 0 ? HEAD_WORK : 1;
    for (uint32_t i = 0; i < workers; i++) {
        most = work[i] > most ? work[i] : most;
        sum += work[i];
    }
    return most * workers / sum;
}
