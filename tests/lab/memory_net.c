/* SPDX-License-Identifier: BSD-3-Clause */
#include "tests/lab/memory_net.h"

#include <assert.h>
#include <string.h>

#define PORTS          8u
#define PACKET_BYTES   1472u
#define DATAGRAM_BYTES 8192u

static struct queue {
    uint32_t first, held, end;
    struct torc_rx rx[MEMORY_NET_PACKETS];
    uint8_t in[MEMORY_NET_PACKETS][DATAGRAM_BYTES], out[TORC_TX_BURST][PACKET_BYTES];
} queues[PORTS];

static struct queue *queue_of(const struct torc_net *net, unsigned number)
{
    return &queues[((const struct memory_net *)net)->port - MEMORY_NET_PORT + number];
}

static uint32_t receive(
    struct torc_net *net, unsigned number, struct torc_rx *rx, uint32_t max, uint64_t now_ns)
{
    struct queue *queue = queue_of(net, number);
    (void)now_ns;
    if (queue->first == queue->end)
        return 0;
    assert(queue->held == 0);
    for (; queue->held < max && queue->first + queue->held != queue->end; queue->held++)
        rx[queue->held] = queue->rx[(queue->first + queue->held) % MEMORY_NET_PACKETS];
    return queue->held;
}

static void release(struct torc_net *net, unsigned number)
{
    struct queue *queue = queue_of(net, number);
    for (; queue->held > 0; queue->held--) {
        const uint32_t at = queue->first++ % MEMORY_NET_PACKETS;
        memset(queue->in[at], 0xdd, queue->rx[at].bytes);
    }
}

static uint32_t buffers(struct torc_net *net, unsigned number, struct torc_tx *tx, uint32_t max)
{
    for (uint32_t i = 0; i < max && tx[i].data == NULL; i++)
        tx[i] = (struct torc_tx){.data = queue_of(net, number)->out[i], .capacity = PACKET_BYTES};
    return ((struct memory_net *)net)->has_no_buffers ? 0 : max;
}

static void transmit(
    struct torc_net *base, unsigned number, struct torc_tx *tx, uint32_t count, uint64_t now_ns)
{
    struct memory_net *net = (struct memory_net *)base;
    const struct queue *last = NULL;
    (void)now_ns;
    for (uint32_t i = 0; i < count; i++) {
        assert(tx[i].to.ip == MEMORY_NET_IP && tx[i].to.port - MEMORY_NET_PORT < PORTS);
        struct queue *to = &queues[tx[i].to.port - MEMORY_NET_PORT];
        uint32_t at = (to->end - 1) % MEMORY_NET_PACKETS;
        if (net->joins && to == last && to->rx[at].bytes + tx[i].bytes <= DATAGRAM_BYTES) {
            net->joined++;
        } else if (to->end - to->first < MEMORY_NET_PACKETS) {
            at = to->end++ % MEMORY_NET_PACKETS;
            to->rx[at] = (struct torc_rx){.data = to->in[at],
                .from = {.ip = MEMORY_NET_IP, .port = (uint16_t)(net->port + number)}};
        } else {
            continue;
        }
        memcpy(to->in[at] + to->rx[at].bytes, tx[i].data, tx[i].bytes);
        to->rx[at].bytes += tx[i].bytes;
        last = to;
    }
}

void memory_net_open(struct memory_net *net, uint16_t port, unsigned count)
{
    *net = (struct memory_net){
        .net = {.ops = &net->ops, .queues = count, .packet_bytes = PACKET_BYTES, .steers = true},
        .ops = {.receive = receive, .release = release, .buffers = buffers, .send = transmit},
        .port = port};
    for (unsigned i = 0; i < count; i++) {
        struct queue *queue = queue_of(&net->net, i);
        queue->first = queue->held = queue->end = 0;
    }
}
