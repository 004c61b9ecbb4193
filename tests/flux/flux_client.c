/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Clients of a world in flux: one call at a time, written down in the history; asked again until
 * there is an answer or its deadline.
 */
#include <string.h>

#include "tests/flux/flux.h"

#define CLIENT_RETRY_NS    2000000u
#define CLIENT_DEADLINE_NS 60000000u

static const struct ring *client_ring(const struct flux *flux, const struct flux_client *client)
{
    return flux->ring[client->ring];
}

static void client_fetch_ring(struct flux *flux, struct flux_client *client)
{
    client->ring = flux->rings - 1;
}

/* Whom a call is for: writes the head; reads anybody. FLUX_NODES: nobody. */
static unsigned client_target(struct flux *flux, const struct flux_client *client)
{
    const struct ring *ring = client_ring(flux, client);
    const struct ring_replica *chain = ring_chain(ring, client->partition);
    uint8_t length = ring->chain_length[client->partition];
    if (length == 0)
        return FLUX_NODES;
    if (!WIRE_OP_IS_READ(client->operation) || client->opening)
        return chain[0].member;
    if (client->level == WIRE_READ_TAIL)
        return chain[length - 1].member;
    return chain[flux_below(flux, length)].member;
}

static uint64_t client_life(const struct flux *flux, const struct flux_client *client)
{
    return 1 + (uint64_t)(client - flux->client);
}

static uint32_t request_fill(struct flux *flux, const struct flux_client *client, uint8_t *buffer)
{
    struct wire_request *request = (struct wire_request *)buffer;
    const char *key = flux->key[client->partition][client->key];
    *request = (struct wire_request){.length = sizeof *request};
    if (client->opening) {
        request->session.epoch = client_life(flux, client);
        request->operation = WIRE_OP_SESSION_OPEN;
        request->argument = client->nonce;
    } else {
        bool read = WIRE_OP_IS_READ(client->operation);
        bool value = client->operation == WIRE_OP_PUT || client->operation == WIRE_OP_CAS;
        request->operation = (uint8_t)client->operation;
        request->number = read ? client->reads : client->number[client->partition];
        if (!read)
            request->session = client->session[client->partition];
        request->argument = client->operation == WIRE_OP_CAS ? client->expected : 0;
        request->key_bytes = (uint16_t)strlen(key);
        memcpy(request + 1, key, request->key_bytes);
        memcpy((uint8_t *)(request + 1) + request->key_bytes, &client->value,
            value ? sizeof client->value : 0);
        request->length += request->key_bytes + (value ? (uint32_t)sizeof client->value : 0);
    }
    wire_request_sign(request);
    return request->length;
}

void flux_client_send_to(struct flux *flux, unsigned number, unsigned node)
{
    struct flux_client *client = &flux->client[number];
    const struct ring *ring = client_ring(flux, client);
    uint8_t request[256], packet[WIRE_PACKET_BYTES];
    struct wire_builder builder;
    struct wire_packet header = {.type = WIRE_REQUEST,
        .sender_incarnation = client_life(flux, client),
        .receiver_incarnation = ring->member[node].incarnation};
    uint32_t bytes = request_fill(flux, client, request);
    bool read = WIRE_OP_IS_READ(client->operation) && !client->opening;
    wire_start(&builder, packet, sizeof packet, &header);
    struct wire_frame *frame = wire_add(
        &builder, read ? WIRE_FRAME_READ : WIRE_FRAME_WRITE, (uint32_t)sizeof *frame + bytes);
    frame->partition = (uint16_t)client->partition;
    frame->epoch = ring->chain_epoch[client->partition];
    frame->flags = read ? client->level : 0;
    memcpy(frame + 1, request, bytes);
    bytes = wire_seal(&builder, FLUX_CLUSTER);
    bool lost;
    client->sent = true;
    client->next_ns = flux->now_ns + CLIENT_RETRY_NS;
    net_sim_send(flux->net, flux->now_ns, FLUX_NODES + number, node, flux_client_address(number),
        (struct torc_addr){.ip = 0x0a000001u + node, .port = 7400}, packet, bytes, &lost);
}

void flux_client_begin(struct flux *flux, unsigned number, uint32_t partition, uint32_t key,
    uint16_t operation, uint8_t level)
{
    static const uint8_t kinds[] = {HISTORY_PUT, HISTORY_DELETE, HISTORY_CAS};
    struct flux_client *client = &flux->client[number];
    bool read = WIRE_OP_IS_READ(operation);
    client->busy = true;
    client->sent = false;
    client->partition = partition;
    client->key = key;
    client->operation = operation;
    client->level = level;
    client->value = ++flux->values;
    client->opening = !read && client->session[partition].number == 0;
    client->nonce = prng_next(&flux->prng);
    client->next_ns = flux->now_ns;
    client->deadline_ns = flux->now_ns + CLIENT_DEADLINE_NS;
    if (read)
        client->reads++;
    else
        client->number[partition]++;
    struct history_op op = {.start_ns = flux->now_ns,
        .end_ns = HISTORY_NEVER,
        .value = read || operation == WIRE_OP_DELETE ? HISTORY_NOTHING : client->value,
        .expected = operation == WIRE_OP_CAS ? client->expected : 0,
        .key = partition * FLUX_KEYS + key,
        .client = (uint16_t)number,
        .kind = read ? HISTORY_GET : kinds[operation - WIRE_OP_PUT]};
    client->op = history_add(&flux->history, &op);
}

static void client_end(
    struct flux *flux, struct flux_client *client, enum torc_outcome outcome, uint16_t status)
{
    struct history_op *op = &flux->history.op[client->op];
    op->end_ns = flux->now_ns;
    op->outcome = (uint8_t)outcome;
    op->status = status;
    client->busy = false;
    client->next_ns = flux->now_ns + flux_below(flux, 400) * FLUX_US;
}

/* What it may have done nobody knows: its session is given up. */
static void client_unknown(struct flux *flux, struct flux_client *client)
{
    bool sent = client->sent && !client->opening;
    client->session[client->partition].number = 0;
    client_end(flux, client, sent ? TORC_OUTCOME_UNKNOWN : TORC_REFUSED, TORC_STATUS_TIMED_OUT);
}

static void client_pick(struct flux *flux, unsigned number)
{
    static const uint16_t operations[] = {WIRE_OP_PUT, WIRE_OP_PUT, WIRE_OP_DELETE, WIRE_OP_CAS,
        WIRE_OP_GET, WIRE_OP_GET, WIRE_OP_GET, WIRE_OP_GET};
    uint16_t operation = operations[flux_below(flux, 8)];
    if (flux_below(flux, 20) == 0)
        client_fetch_ring(flux, &flux->client[number]);
    uint8_t level = flux_below(flux, 8) == 0 ? WIRE_READ_TAIL : WIRE_READ_LINEARIZABLE;
    flux_client_begin(flux, number, flux_below(flux, FLUX_PARTITIONS), flux_below(flux, FLUX_KEYS),
        operation, level);
}

void flux_clients_tick(struct flux *flux)
{
    for (unsigned i = 0; i < FLUX_CLIENTS; i++) {
        struct flux_client *client = &flux->client[i];
        if (flux->now_ns < client->next_ns || flux->by_hand)
            continue;
        if (!client->busy && !flux->clients_stop)
            client_pick(flux, i);
        if (!client->busy)
            continue;
        if (flux->now_ns >= client->deadline_ns) {
            client_unknown(flux, client);
            continue;
        }
        if (client->sent && flux_below(flux, 2) == 0)
            client_fetch_ring(flux, client);
        unsigned node = client_target(flux, client);
        if (node < FLUX_NODES)
            flux_client_send_to(flux, i, node);
        client->next_ns = flux->now_ns + CLIENT_RETRY_NS;
    }
}

bool flux_clients_idle(struct flux *flux)
{
    for (unsigned i = 0; i < FLUX_CLIENTS; i++)
        if (flux->client[i].busy)
            return false;
    return true;
}

/* ---- answers ---- */

static void client_opened(
    struct flux *flux, struct flux_client *client, const struct wire_reply *reply)
{
    if (!client->opening || reply->version != client->nonce)
        return;
    if (reply->status != TORC_STATUS_OK) {
        client_fetch_ring(flux, client);
        client->next_ns = flux->now_ns + 200 * FLUX_US;
        return;
    }
    client->opening = false;
    client->sent = false;
    client->session[client->partition] = reply->session;
    client->number[client->partition] = 1;
    client->next_ns = flux->now_ns;
}

static void client_answered(
    struct flux *flux, struct flux_client *client, const struct wire_reply *reply)
{
    struct history_op *op = &flux->history.op[client->op];
    op->version = reply->version;
    switch (reply->status) {
    case TORC_STATUS_OK:
        if (op->kind == HISTORY_GET)
            memcpy(&op->value, reply + 1, sizeof op->value);
        client->expected = reply->version;
        client_end(flux, client, TORC_DONE, reply->status);
        return;
    case TORC_STATUS_NOT_FOUND:
        client->expected = 0;
        client_end(flux, client, op->kind == HISTORY_CAS ? TORC_REFUSED : TORC_DONE, reply->status);
        return;
    case TORC_STATUS_MISMATCH:
        client->expected = reply->version;
        client_end(flux, client, TORC_REFUSED, reply->status);
        return;
    case TORC_STATUS_UNKNOWN_SESSION:
        op->version = 0;
        client_unknown(flux, client);
        return;
    default: /* later */
        op->version = 0;
        client_fetch_ring(flux, client);
        client->next_ns = flux->now_ns + (100 + flux_below(flux, 400)) * FLUX_US;
    }
}

static bool reply_is_for(const struct flux_client *client, const struct wire_reply *reply)
{
    if (reply->frame.partition != client->partition || !client->busy || client->opening)
        return false;
    if (WIRE_OP_IS_READ(client->operation))
        return reply->session.number == 0 && reply->number == client->reads;
    const struct wire_session *session = &client->session[client->partition];
    return reply->session.number == session->number && reply->session.epoch == session->epoch &&
           reply->number == client->number[client->partition];
}

void flux_client_packet(struct flux *flux, unsigned number, const struct net_sim_packet *packet)
{
    struct flux_client *client = &flux->client[number];
    struct wire_view view;
    if (wire_open(packet->data, packet->bytes, FLUX_CLUSTER, &view) != WIRE_TAKEN)
        return;
    const uint8_t *cursor = view.frames;
    const struct wire_frame *frame;
    while ((frame = wire_next(&view, &cursor)) != NULL) {
        const struct wire_reply *reply = (const struct wire_reply *)frame;
        if (frame->type != WIRE_FRAME_REPLY)
            continue;
        flux->last_status = reply->status;
        if (reply->number == 0)
            client_opened(flux, client, reply);
        else if (reply_is_for(client, reply))
            client_answered(flux, client, reply);
    }
}
