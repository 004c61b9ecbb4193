/* SPDX-License-Identifier: BSD-3-Clause */
#include "bench/common/lockstep.h"

#include <err.h>
#include <stdlib.h>

#include "tools/common/shipped.h"

#define MS           UINT64_C(1000000)
#define FORM_STEP_NS (MS / 5)

void lockstep_fail(const char *why)
{
    errx(1, "%s", why);
}

/* ---- the network ---- */

static union buffer {
    union buffer *next;
    uint8_t data[WIRE_PACKET_BYTES];
} * free_buffers;

static uint8_t *buffer_take(void)
{
    union buffer *buffer = free_buffers != NULL ? free_buffers : calloc(1, sizeof *buffer);
    if (buffer == NULL)
        lockstep_fail("out of memory");
    free_buffers = buffer->next;
    return buffer->data;
}

static void buffer_give(const uint8_t *data)
{
    union buffer *buffer = (union buffer *)(uintptr_t)data;
    buffer->next = free_buffers;
    free_buffers = buffer;
}

static void deliver(struct lockstep *cluster, struct torc_addr from, struct torc_tx *packet)
{
    const uint32_t host = packet->to.ip - ENGINES_IP, worker = packet->to.port - ENGINES_PORT;
    struct lockstep_end *to = host < cluster->nodes ? lockstep_worker(cluster, host, worker)
                                                    : &cluster->client[host - cluster->nodes];
    if (host == cluster->cut_off)
        return;
    if (to->put - to->taken == LOCKSTEP_QUEUE) {
        cluster->dropped++;
        return;
    }
    to->queue[to->put++ % LOCKSTEP_QUEUE] =
        (struct torc_rx){.data = packet->data, .bytes = packet->bytes, .from = from};
    packet->data = buffer_take();
}

/* ---- nodes and clients ---- */

static void end_init(struct lockstep_end *end, uint32_t host, uint32_t worker)
{
    end->address = (struct torc_addr){ENGINES_IP + host, (uint16_t)(ENGINES_PORT + worker)};
    end->queue = bench_sparse_memory(LOCKSTEP_QUEUE * sizeof *end->queue);
    end->wake_ns = UINT64_MAX;
}

void lockstep_init(struct lockstep *cluster)
{
    const uint32_t workers = cluster->nodes * cluster->workers;
    engines_init(&cluster->engines, cluster->nodes, cluster->workers, cluster->partitions);
    cluster->now_ns = 1000;
    cluster->cut_off = LOCKSTEP_NO_NODE;
    cluster->end = bench_sparse_memory((workers + cluster->clients) * sizeof *cluster->end);
    cluster->client = &cluster->end[workers];
    for (uint32_t i = 0; i < workers; i++)
        end_init(&cluster->end[i], i / cluster->workers, i % cluster->workers);
    for (uint32_t i = 0; i < cluster->clients; i++)
        end_init(&cluster->client[i], cluster->nodes + i, 0);
    for (uint32_t i = 0; i < TORC_TX_BURST; i++)
        cluster->tx[i] = (struct torc_tx){.data = buffer_take(), .capacity = WIRE_PACKET_BYTES};
}

struct node *lockstep_add_node(
    struct lockstep *cluster, struct node_config *config, engines_memory memory)
{
    struct node *node = engines_add_node(&cluster->engines, config, memory);
    if (node == NULL)
        exit(1);
    for (uint32_t i = 0; i < cluster->workers; i++) {
        struct lockstep_end *end = lockstep_worker(cluster, config->self - 1, i);
        end->node = node;
        end->wake_ns = 0;
    }
    return node;
}

void lockstep_add_nodes(struct lockstep *cluster, uint32_t keys)
{
    for (uint32_t i = 0; i < cluster->nodes; i++) {
        struct node_config config = engines_node_config(&cluster->engines, i);
        config.ring.class.session_window = 64;
        config.ring.class.sessions = (uint16_t)(cluster->clients + 4);
        config.ring.class.window = 256;
        config.ring.class.kv_blocks = 2 * keys / cluster->partitions + 64;
        (void)lockstep_add_node(cluster, &config, NULL);
    }
}

struct lockstep_end *lockstep_add_client(struct lockstep *cluster, uint32_t number,
    struct client_config *config, void *(*memory)(size_t bytes))
{
    lockstep_must(number < cluster->clients, "there are too many clients");
    struct lockstep_end *end = &cluster->client[number];
    end->core = engines_create_client(config, memory);
    if (end->core == NULL)
        exit(1);
    end->wake_ns = 0;
    return end;
}

/* ---- steps ---- */

void lockstep_end_step(struct lockstep_end *end, struct torc_burst *burst)
{
    if (end->node != NULL)
        node_worker_step(end->node, end->address.port - ENGINES_PORT, burst);
    else
        client_core_step(end->core, burst);
}

static void end_turn(struct lockstep *cluster, struct lockstep_end *end)
{
    struct torc_rx rx[TORC_RX_BURST];
    uint32_t count = 0;
    while (count < TORC_RX_BURST && end->taken != end->due)
        rx[count++] = end->queue[end->taken++ % LOCKSTEP_QUEUE];
    struct torc_burst burst = {.rx = rx,
        .tx = cluster->tx,
        .rx_count = count,
        .tx_count = TORC_TX_BURST,
        .now_ns = cluster->now_ns};
    cluster->turn(end, &burst);
    end->wake_ns = burst.wake_ns > cluster->now_ns ? burst.wake_ns : cluster->now_ns + 1;
    for (uint32_t i = 0; i < count; i++)
        buffer_give(rx[i].data);
    for (uint32_t i = 0; i < burst.tx_used; i++)
        deliver(cluster, end->address, &cluster->tx[i]);
}

bool lockstep_advance(struct lockstep *cluster, uint64_t ns)
{
    const uint64_t before_ms = cluster->now_ns / MS;
    cluster->now_ns += ns;
    if (cluster->control_rests || cluster->now_ns / MS == before_ms)
        return false;
    for (uint32_t i = 0; i < cluster->nodes; i++)
        if (i != cluster->cut_off)
            (void)engines_control(&cluster->engines, i, cluster->now_ns);
    return true;
}

void lockstep_step(struct lockstep *cluster, uint64_t ns)
{
    const struct lockstep_end *const after = cluster->client + cluster->clients;
    if (lockstep_advance(cluster, ns))
        for (struct lockstep_end *end = cluster->end; end < cluster->client; end++)
            if (node_worker_called(end->node, end->address.port - ENGINES_PORT))
                end->wake_ns = 0;
    for (struct lockstep_end *end = cluster->end; end < after; end++)
        end->due = end->put;
    for (struct lockstep_end *end = cluster->end; end < after; end++)
        while ((end->taken != end->due || end->wake_ns <= cluster->now_ns) &&
               end->address.ip - ENGINES_IP != cluster->cut_off)
            end_turn(cluster, end);
}

bool lockstep_serves(const struct lockstep *cluster)
{
    lockstep_must(cluster->now_ns < 60000 * MS, "the cluster does not form");
    return engines_serve(&cluster->engines);
}

void lockstep_form(struct lockstep *cluster)
{
    while (!lockstep_serves(cluster))
        lockstep_step(cluster, FORM_STEP_NS);
    for (uint64_t ns = 0; ns < SHIPPED_LEASE_MS * MS; ns += FORM_STEP_NS)
        lockstep_step(cluster, FORM_STEP_NS);
}
