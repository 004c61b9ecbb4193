/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Pulls a value that fits no packet. The first answer has its length and version. The rest is read
 * by ranges, which must all be of that version. If the value changes meanwhile, the get begins
 * again, up to RESTARTS_MAX times.
 */
#include <string.h>

#include "engine/client/results.h"

#define RESTARTS_MAX 16u

/* Adds a READ for the rest of a fragment; false: the packet is full. */
static bool add_read(struct client_core *core, const struct client_large *large,
    struct wire_builder *builder, uint32_t fragment)
{
    const struct client_request *request = &core->requests[large->request];
    const uint32_t bytes =
        (uint32_t)sizeof(struct wire_request) + request->key_bytes + request->value_bytes;
    if (wire_free_bytes(builder) < wire_pad((uint32_t)sizeof(struct wire_frame) + bytes))
        return false;
    struct wire_frame *frame = wire_add(builder, WIRE_FRAME_READ, (uint32_t)sizeof *frame + bytes);
    client_name_partition(core, request->partition, frame);
    frame->flags = request->level;
    struct wire_request *wire = (struct wire_request *)(frame + 1);
    client_wire_read(core, request, bytes, wire);
    if (client_is_jumbo(large))
        wire->awaited_behind = (uint16_t)large->fragment_bytes;
    wire->argument |= fragment * large->fragment_bytes + large->filled[fragment];
    memcpy(wire + 1, request->key, request->key_bytes);
    if (request->value_bytes != 0)
        memcpy((uint8_t *)(wire + 1) + request->key_bytes, request->value, request->value_bytes);
    wire_request_sign(wire);
    return true;
}

void client_get_fragments_pump(struct client_core *core, struct client_large *large)
{
    uint32_t fragment = client_large_next(core, large, 0);
    struct wire_builder builder;
    struct torc_tx *tx;

    while (fragment != CLIENT_NONE && (tx = client_large_packet(core, large, &builder)) != NULL) {
        while (fragment != CLIENT_NONE && add_read(core, large, &builder, fragment)) {
            client_large_fragment_sent(core, large, fragment);
            fragment = client_large_next(core, large, fragment + 1);
        }
        tx->bytes = wire_seal_in(core->burst, &builder, core->ring->cluster);
    }
}

/* ---- answers ---- */

void client_get_restart(struct client_core *core, struct client_request *request)
{
    core->counters.gets_restarted++;
    if (request->large != CLIENT_NO_LARGE) {
        struct client_large *large = &core->large[request->large];
        if (++large->restarts > RESTARTS_MAX) {
            client_end(core, request, 0, TORC_STATUS_CHANGED);
            return;
        }
        client_large_halt(core, large);
    }
    request->number = 0; /* a new number, so that late answers are dropped */
    request->tries = 0;
    client_delay(core, request, 0);
}

/* Takes the bytes of an answer if they are the next ones of their fragment. */
static bool take(
    struct client_core *core, struct client_large *large, const struct wire_reply *reply)
{
    const uint32_t fragment = reply->offset / large->fragment_bytes;
    if (fragment >= large->fragments || large->state[fragment] == CLIENT_FRAGMENT_ARRIVED ||
        reply->offset != fragment * large->fragment_bytes + large->filled[fragment] ||
        reply->bytes == 0)
        return false;
    const uint32_t wanted =
        fragment_length(large->total, large->fragment_bytes, fragment * large->fragment_bytes) -
        large->filled[fragment];
    const uint32_t bytes = reply->bytes < wanted ? reply->bytes : wanted;
    memcpy(large->value + reply->offset, reply + 1, bytes);
    large->filled[fragment] = (uint16_t)(large->filled[fragment] + bytes);
    client_large_fragment_arrived(core, large, fragment);
    if (bytes < wanted) {
        large->state[fragment] = CLIENT_FRAGMENT_WANTED;
        large->base = fragment < large->base ? fragment : large->base;
    }
    return true;
}

/* True if the answer is short only because longer ones were lost. */
static bool is_short(const struct client_core *core, const struct wire_reply *reply)
{
    const uint32_t min = client_value_max(client_packet_bytes(core, WIRE_PACKET_BYTES_MIN));
    return reply->bytes == min && reply->offset + reply->bytes < reply->total &&
           client_value_max(core->packet_bytes) > min;
}

/* Returns the length of the ranges to ask for. The first answer shows what the node sends. */
static uint32_t fragment_bytes(const struct client_core *core, const struct client_request *request,
    const struct wire_reply *first)
{
    const uint32_t usual = client_value_max(core->packet_bytes), jumbo = client_jumbo_bytes(core);
    if (first->bytes < usual && first->bytes >= WIRE_FRAGMENT_BYTES_MIN)
        return first->bytes;
    return jumbo != 0 && request->operation == WIRE_OP_GET ? client_value_max(jumbo) : usual;
}

void client_get_fragments_shorten(struct client_core *core, struct client_large *large)
{
    large->fragment_bytes = client_value_max(core->packet_bytes);
    client_large_begin(core, large);
}

__attribute__((noinline)) void client_get_fragment(
    struct client_core *core, struct client_request *request, const struct wire_reply *reply)
{
    if (client_may_get_ticket(request)) {
        client_results_of_read(core, request, reply);
        return;
    }
    if (reply->total > TORC_VALUE_BYTES_MAX && request->operation != WIRE_OP_ANSWER) {
        core->counters.drop_bad_reply++;
        return;
    }
    if (request->large != CLIENT_NO_LARGE &&
        reply->total > client_large_capacity(&core->config, request->large) &&
        !core->large[request->large].active)
        client_large_release(core, request); /* the value has outgrown its slot */
    if (request->large == CLIENT_NO_LARGE && !client_large_take(core, request, reply->total)) {
        client_packet_release(core, request);
        client_unlist(core, request);
        request->number = 0; /* it is sent again when a slot is free */
        request->wants_large = true;
        if (request->operation == WIRE_OP_GET)
            core->expiry[client_index(core, request)] = reply->total;
        client_large_park(core, request);
        return;
    }
    struct client_large *large = &core->large[request->large];
    if (!large->active) {
        large->total = reply->total;
        large->version = reply->version;
        large->stale = false;
        large->fragment_bytes = fragment_bytes(core, request, reply);
        client_large_begin(core, large);
    }
    if (reply->version != large->version || reply->total != large->total) {
        client_get_restart(core, request);
        return;
    }
    large->stale |= (reply->frame.flags & WIRE_REPLY_STALE) != 0;
    if (is_short(core, reply))
        client_mtu_suspect(core, core->ring->member[core->answering].address);
    if (!take(core, large, reply)) {
        core->counters.drop_unasked++;
        return;
    }
    client_large_progress(core, large);
    if (reply->bytes > WIRE_REPLY_VALUE_MAX)
        client_jumbo_passed(core);
    else if (client_is_jumbo(large) && reply->offset != 0 &&
             large->state[reply->offset / large->fragment_bytes] != CLIENT_FRAGMENT_ARRIVED)
        client_jumbo_failed(core, request); /* the node's port carries none */
    if (large->base != large->fragments)
        return;
    if (request->operation == WIRE_OP_ANSWER)
        client_results_release(core, request);
    struct client_result result = {.outcome = TORC_DONE,
        .status = TORC_STATUS_OK,
        .version = large->version,
        .value = large->value,
        .value_bytes = large->total,
        .stale = large->stale};
    client_finish(core, request, &result);
}
