/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The way of packets from a socket to a DPDK port on a veth, through the drivers' own code: the
 * socket driver joins them to trains, and the port finds each packet's end by its header. What
 * comes out goes on the simulated network, and must be what went in.
 */
#include <stdlib.h>
#include <string.h>

#include "drivers/net/socket/socket_train.h"
#include "drivers/net/train.h"
#include "tests/harness/world_inside.h"

struct train *world_train_create(void)
{
    struct train *train = calloc(1, sizeof *train);
    if (train == NULL)
        abort();
    return train;
}

struct world_trains world_trains(const struct world *world)
{
    return world->trains;
}

/* What the kernel does: one datagram of all packets. */
static void join(struct train *train, const struct torc_tx *tx, uint32_t packets)
{
    uint8_t *payload = train->data + TRAIN_PAYLOAD_AT;
    train->next = payload;
    train->left = 0;
    for (uint32_t i = 0; i < packets; i++) {
        memcpy(payload + train->left, tx[i].data, tx[i].bytes);
        train->left += tx[i].bytes;
    }
}

/* What the port does with a datagram. Returns the number of packets that it finds. */
static uint32_t cut(struct train *train, struct torc_rx rx[SOCKET_TRAIN_PACKETS])
{
    if (train_is(train->next, train->left))
        return train_take(train, rx, SOCKET_TRAIN_PACKETS);
    rx[0] = (struct torc_rx){.data = train->next, .bytes = train->left};
    return 1;
}

static void send_train(
    struct world *world, const struct world_end *end, const struct torc_tx *tx, uint32_t packets)
{
    struct torc_rx rx[SOCKET_TRAIN_PACKETS];
    join(world->train, tx, packets);
    bool is_same = cut(world->train, rx) == packets;
    for (uint32_t i = 0; i < packets && is_same; i++) {
        is_same = rx[i].bytes == tx[i].bytes && memcmp(rx[i].data, tx[i].data, tx[i].bytes) == 0;
        if (is_same)
            world_send(world, end->address, tx[0].to, rx[i].data, rx[i].bytes);
    }
    if (!is_same)
        world->trains.broken = "a port finds other packets in a datagram than the socket put there";
    world->trains.cut += packets > 1;
}

void world_send_trains(struct world *world, const struct world_end *end, unsigned count)
{
    group_by_peer(world->tx, count);
    for (uint32_t at = 0; at < count;) {
        const uint32_t packets = train_length(world->tx + at, count - at);
        send_train(world, end, world->tx + at, packets);
        at += packets;
    }
}
