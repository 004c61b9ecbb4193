/* SPDX-License-Identifier: BSD-3-Clause */
#include "tests/harness/hand.h"

#include <stdio.h>
#include <string.h>

#include "tests/harness/world_inside.h"

struct hand hand_new(struct world *world, unsigned client)
{
    return (struct hand){.world = world, .client = client, .life = world_life(client)};
}

void hand_key(const struct world *world, uint32_t partition, unsigned nth, char key[16])
{
    /* Tests ask for one key after the other, so the search goes on where the last one ended. */
    static struct {
        uint32_t partitions, partition;
        uint8_t hash;
        unsigned nth, number; /* "k" and this number is the nth key of that partition */
    } last;
    const struct ring_class *class = &world_ring(world)->class[0];
    if (last.partitions != class->partitions || last.partition != partition ||
        last.hash != class->hash || last.nth > nth) {
        last.partitions = class->partitions;
        last.partition = partition;
        last.hash = class->hash;
        last.nth = last.number = 0;
    }
    for (;; last.number++) {
        snprintf(key, 16, "k%u", last.number);
        struct ring_hash hash = ring_hash_key((enum torc_hash) class->hash, key, strlen(key));
        if (ring_partition(class, &hash) != partition)
            continue;
        if (last.nth == nth)
            return;
        last.nth++;
    }
}

static struct ring_replica hand_replica(const struct hand *hand, uint32_t partition, bool tail)
{
    const struct ring *ring = world_ring(hand->world);
    return ring_chain(ring, partition)[tail ? ring->chain_length[partition] - 1 : 0];
}

/* Returns the place behind them. */
static uint8_t *append(uint8_t *to, const void *data, size_t bytes)
{
    if (bytes != 0)
        memcpy(to, data, bytes);
    return to + bytes;
}

void hand_send(struct hand *hand, unsigned node, uint32_t partition, uint16_t operation,
    uint64_t number, const char *key, const char *value, uint64_t argument)
{
    const struct ring *ring = world_ring(hand->world);
    bool read = WIRE_OP_IS_READ(operation);
    struct ring_replica replica = hand_replica(hand, partition, read);
    unsigned worker = replica.worker;
    if (hand->has_nodes_ring) {
        ring = world_meeting(hand->world, node)->ring.current;
        for (unsigned i = 0; i < ring->chain_length[partition]; i++)
            if (ring->member[ring_chain(ring, partition)[i].member].id == node)
                worker = ring_chain(ring, partition)[i].worker;
    }
    if (node == 0)
        node = ring->member[replica.member].id;
    uint8_t packet[WIRE_PACKET_BYTES];
    struct wire_builder builder;
    struct wire_packet header = {.type = WIRE_REQUEST,
        .flags = hand->asks_head ? WIRE_HEAD_ANSWERS : 0,
        .sender_incarnation = hand->life,
        .receiver_worker = (uint16_t)worker,
        .receiver_incarnation = world_incarnation(hand->world, node)};
    const uint8_t flags = operation >= WIRE_OP_PUT && !read ? hand->flags : 0;
    const size_t expiry_bytes = (flags & WIRE_EXPIRES) != 0 ? WIRE_EXPIRY_BYTES : 0;
    size_t key_bytes = key == NULL ? 0 : strlen(key),
           value_bytes = value == NULL ? 0 : strlen(value);
    const uint32_t bytes =
        (uint32_t)(sizeof(struct wire_request) + expiry_bytes + key_bytes + value_bytes);
    wire_start(&builder, packet, sizeof packet, &header);
    struct wire_frame *frame = wire_add(
        &builder, read ? WIRE_FRAME_READ : WIRE_FRAME_WRITE, (uint32_t)sizeof *frame + bytes);
    frame->class = ring_name_of(ring, partition).class;
    frame->partition = ring_name_of(ring, partition).partition;
    frame->epoch = ring->chain_epoch[partition];
    struct wire_request *request = (struct wire_request *)(frame + 1);
    bool in_session = !read && operation != WIRE_OP_SESSION_OPEN;
    uint64_t awaited = hand->awaited > 0 ? hand->awaited : number;
    *request = (struct wire_request){.length = bytes,
        .number = number,
        .awaited_behind = in_session ? (uint16_t)(number - awaited) : 0,
        .bucket = key != NULL ? hand->bucket : 0,
        .operation = (uint8_t)operation,
        .flags = flags,
        .key_bytes = (uint16_t)key_bytes,
        .argument = argument};
    if (in_session)
        request->session = hand->session;
    else if (!read)
        request->session.epoch = hand->life;
    uint8_t *end = append((uint8_t *)(request + 1), &hand->expiry, expiry_bytes);
    end = append(end, key, key_bytes);
    (void)append(end, value, value_bytes);
    wire_request_sign(request);
    world_send(hand->world, world_client_address(hand->client), world_address(node, worker), packet,
        wire_seal(&builder, WORLD_CLUSTER));
}

static struct hand_reply hand_read(const struct wire_reply *reply)
{
    struct hand_reply result = {.came = true,
        .status = reply->status,
        .delay_us = reply->delay_us,
        .number = reply->number,
        .version = reply->version,
        .total = reply->total,
        .bytes = reply->bytes,
        .session = reply->session};
    memcpy(result.value, reply + 1, reply->bytes);
    return result;
}

/* Looks through what came for an answer to that number. */
static struct hand_reply hand_look(struct hand *hand, uint64_t number)
{
    static struct world_mail mail[64];
    struct hand_reply result = {0};
    unsigned count = world_mail(hand->world, hand->client, mail, 64);
    for (unsigned i = 0; i < count; i++) {
        struct wire_view view;
        if (wire_open(mail[i].data, mail[i].bytes, WORLD_CLUSTER, &view) != WIRE_TAKEN)
            continue;
        const uint8_t *cursor = view.frames;
        const struct wire_frame *frame;
        while ((frame = wire_next(&view, &cursor)) != NULL)
            if (frame->type == WIRE_FRAME_REPLY &&
                ((const struct wire_reply *)frame)->number == number && !result.came)
                result = hand_read((const struct wire_reply *)frame);
    }
    return result;
}

struct hand_reply hand_wait(struct hand *hand, uint64_t number, uint64_t ns)
{
    struct hand_reply reply = hand_look(hand, number);
    for (uint64_t waited = 0; !reply.came && waited < ns; waited += 10000) {
        world_run(hand->world, 10000);
        reply = hand_look(hand, number);
    }
    return reply;
}

const char *hand_block_value(size_t other_bytes)
{
    static char
        value[104 + 1]; /* the rest of a block is the item's header and its share of the index */
    memset(value, 'v', sizeof value - 1);
    return value + other_bytes;
}

bool hand_open(struct hand *hand, uint32_t partition, uint64_t nonce)
{
    hand_send(hand, 0, partition, WIRE_OP_SESSION_OPEN, 0, NULL, NULL, nonce);
    struct hand_reply reply = hand_wait(hand, 0, 100000000);
    if (!reply.came || reply.status != TORC_STATUS_OK || reply.version != nonce)
        return false;
    hand->session = reply.session;
    hand->number = 0;
    return true;
}

struct hand_reply hand_do(struct hand *hand, uint32_t partition, uint16_t operation,
    const char *key, const char *value, uint64_t argument)
{
    uint64_t number = ++hand->number;
    hand_send(hand, 0, partition, operation, number, key, value, argument);
    return hand_wait(hand, number, 100000000);
}

struct hand_reply hand_persist(struct hand *hand, uint32_t partition, uint16_t operation,
    const char *key, const char *value, uint64_t argument)
{
    const uint64_t end_ns = world_now_ns(hand->world) + 3000000000u;
    struct hand_reply reply = hand_do(hand, partition, operation, key, value, argument);
    while (reply.came && reply.status == TORC_STATUS_BUSY && world_now_ns(hand->world) < end_ns) {
        world_run(hand->world, reply.delay_us * 1000ull);
        hand->number--;
        reply = hand_do(hand, partition, operation, key, value, argument);
    }
    return reply;
}
