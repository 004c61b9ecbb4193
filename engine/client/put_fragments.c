/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A put whose request fits no packet: WRITE_PARTs, acknowledged by the head one by one until it
 * has them all and the answer comes.
 *
 *   request   header | expiry, if it has one | key | value ......................
 *   fragments     |  0   |  1  |  2  | ...  large->fragment_bytes each, the last one shorter
 *
 * The request is signed once, over the pieces where they lie, so that the fragments of all retries
 * fit together. When the head has everything and does not answer, or has no room, only the first
 * fragment is sent until it says what it has: it may have answered already, or have dropped the
 * fragments.
 */
#include <string.h>

#include "engine/client/core.h"

#define REORDERED 3u /* fragments that may overtake one before it is taken for lost */

/* What lies between the header and the key. */
static uint32_t expiry_of(
    const struct client_core *core, const struct client_request *request, const uint64_t **expiry)
{
    *expiry = &core->expiry[client_index(core, request)];
    return (request->flags & WIRE_EXPIRES) != 0 ? WIRE_EXPIRY_BYTES : 0;
}

static void sign(const struct client_core *core, struct wire_request *header,
    const struct client_request *request)
{
    const uint64_t *expiry;
    const uint32_t expiry_bytes = expiry_of(core, request, &expiry);
    uint32_t crc = wire_crc(WIRE_CRC_START, (const uint8_t *)header + WIRE_REQUEST_CRC_START,
        sizeof *header - WIRE_REQUEST_CRC_START);
    crc = wire_crc(crc, expiry, expiry_bytes);
    crc = wire_crc(crc, request->key, request->key_bytes);
    header->crc = wire_crc(crc, request->value, request->value_bytes);
}

/* What fills a packet of now. */
static uint32_t fragment_bytes(const struct client_core *core)
{
    const uint32_t room = core->packet_bytes - WIRE_AUTH_BYTES - WIRE_PACKET_MIN -
                          (uint32_t)sizeof(struct wire_write_fragment);
    return room < WIRE_FRAGMENT_BYTES ? room : WIRE_FRAGMENT_BYTES;
}

void client_put_fragments_start(struct client_core *core, struct client_large *large)
{
    const struct client_request *request = &core->requests[large->request];
    client_wire_write(
        core, request, (uint32_t)sizeof large->header + client_payload(request), &large->header);
    sign(core, &large->header, request);
    large->total = large->header.length;
    large->probing = false;
    large->fragment_bytes = fragment_bytes(core);
    client_large_begin(
        core, large, (large->total + large->fragment_bytes - 1) / large->fragment_bytes);
}

void client_put_fragments_shorten(struct client_core *core, struct client_large *large)
{
    if (large->fragment_bytes > fragment_bytes(core))
        client_put_fragments_start(core, large);
}

void client_put_fragments_probe(struct client_core *core, struct client_large *large)
{
    client_large_begin(core, large, large->fragments);
    large->probing = true;
}

/* Copies [offset, offset + bytes) of header | expiry | key | value. */
static void copy_range(const struct client_core *core, uint8_t *out,
    const struct client_large *large, uint32_t offset, uint32_t bytes)
{
    const struct client_request *request = &core->requests[large->request];
    const uint64_t *expiry;
    const uint32_t expiry_bytes = expiry_of(core, request, &expiry);
    const struct {
        const void *at;
        uint32_t bytes;
    } piece[] = {{&large->header, sizeof large->header}, {expiry, expiry_bytes},
        {request->key, request->key_bytes}, {request->value, request->value_bytes}};
    for (unsigned i = 0; i < 4 && bytes > 0; i++) {
        if (offset >= piece[i].bytes) {
            offset -= piece[i].bytes;
            continue;
        }
        const uint32_t rest = piece[i].bytes - offset;
        const uint32_t now = rest < bytes ? rest : bytes;
        memcpy(out, (const uint8_t *)piece[i].at + offset, now);
        out += now;
        bytes -= now;
        offset = 0;
    }
}

static bool send_part(struct client_core *core, struct client_large *large, uint32_t fragment)
{
    const struct client_request *request = &core->requests[large->request];
    struct client_destination *destination = client_destination_of(core, request);
    struct torc_tx *tx = client_tx(core);
    if (tx == NULL)
        return false;
    const uint32_t offset = fragment * large->fragment_bytes;
    const uint32_t rest = large->total - offset;
    const uint32_t bytes = rest < large->fragment_bytes ? rest : large->fragment_bytes;
    struct wire_builder builder;
    wire_start(&builder, tx->data, core->packet_bytes, client_packet_header(core, destination));
    struct wire_write_fragment *frame = (struct wire_write_fragment *)wire_add(
        &builder, WIRE_FRAME_WRITE_FRAGMENT, (uint32_t)sizeof *frame + bytes);
    client_name_partition(core, request->partition, &frame->frame);
    frame->frame.flags = wire_fragment_flags(large->fragment_bytes);
    frame->session = large->header.session;
    frame->number = large->header.number;
    frame->total = large->total;
    frame->offset = offset;
    copy_range(core, (uint8_t *)(frame + 1), large, offset, bytes);
    tx->bytes = wire_seal(&builder, core->ring->cluster);
    tx->to = destination->address;
    core->sent_long |= tx->bytes > WIRE_MTU_MIN - WIRE_IP_UDP_BYTES;
    client_large_fragment_sent(core, large, fragment);
    return true;
}

void client_put_fragments_pump(struct client_core *core, struct client_large *large)
{
    uint32_t fragment = client_large_next(core, large, 0);
    while (fragment != CLIENT_NONE && send_part(core, large, fragment))
        fragment = client_large_next(core, large, fragment + 1);
}

/* The request that an acknowledgement speaks of, or NULL. */
static struct client_request *acknowledged(
    struct client_core *core, uint32_t partition, const struct wire_fragment_ack *ack)
{
    const struct client_session *session = &core->sessions[partition];
    if (session->state != CLIENT_SESSION_OPEN || session->id.epoch != ack->session.epoch ||
        session->id.number != ack->session.number)
        return NULL;
    struct client_request *request = client_numbered(core, session, ack->number);
    if (request == NULL || request->number != ack->number || request->large == CLIENT_NO_LARGE ||
        !core->large[request->large].active ||
        core->large[request->large].fragment_bytes != wire_fragment_bytes(&ack->frame))
        return NULL;
    return request;
}

static void no_room(struct client_core *core, struct client_request *request, uint32_t delay_us)
{
    core->counters.busy++;
    request->hint = TORC_STATUS_BUSY;
    client_put_fragments_probe(core, &core->large[request->large]);
    client_delay(core, request, (uint64_t)delay_us * 1000);
}

void client_fragment_ack(
    struct client_core *core, uint32_t partition, const struct wire_fragment_ack *ack)
{
    struct client_request *request = acknowledged(core, partition, ack);
    if (request == NULL) {
        core->counters.drop_unasked++;
        return;
    }
    struct client_large *large = &core->large[request->large];
    struct client_destination *destination = client_destination_of(core, request);
    client_heard(core, destination);
    if (ack->delay_us != 0) {
        no_room(core, request, ack->delay_us);
        return;
    }
    if (ack->fragments > large->fragments) {
        core->counters.drop_bad_reply++;
        return;
    }
    uint32_t highest = ack->fragments;
    const uint32_t here = large->here;
    for (uint32_t i = large->base; i < ack->fragments; i++)
        client_large_fragment_here(core, large, i);
    for (uint64_t bits = ack->bitmap; bits != 0; bits &= bits - 1) {
        const uint64_t fragment = (uint64_t)ack->fragments + 1 + (unsigned)__builtin_ctzll(bits);
        if (fragment >= large->fragments)
            break;
        client_large_fragment_here(core, large, (uint32_t)fragment);
        highest = (uint32_t)fragment;
    }
    large->probing = false;
    large->pump = true;
    /* What it says of fewer fragments than before is late, or the head has dropped those it had.
     * Then nothing new comes, and the timeout begins from the first fragment again. */
    large->fewer = large->here == here && ack->fragments < large->base;
    if (!large->fewer)
        client_large_progress(core, large);
    if (highest > REORDERED)
        client_large_want_again(core, large, highest - REORDERED, destination->path[0].srtt_ns);
}
