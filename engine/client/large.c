/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What puts and gets of values that fit no packet have in common: a slot, and fragments that are
 * wanted, in flight, or arrived. All values share their destination's window (window.c).
 *
 * Values travel to each destination in the order of their calls: writes get their slots in that
 * order (large_queue.c has the exception), and the oldest slot sends first. So a head assembles one
 * value of a client at a time, and a batch of an ordered log does not overtake the one that it must
 * follow.
 */
#include <string.h>

#include "engine/client/jumbo.h"

/* The lowest bits of a fragment's sent_us. */
#define SENT       1u
#define SENT_AGAIN 2u

#define JUMBO_TRIES 2u /* timeouts without progress, after which jumbo frames count as lost */

uint32_t client_long_slots(const struct client_config *config)
{
    return config->large - config->large_short - config->large_medium;
}

uint32_t client_large_capacity(const struct client_config *config, uint32_t slot)
{
    if (slot < config->large_short)
        return CLIENT_SHORT_BYTES;
    return slot < config->large_short + config->large_medium ? CLIENT_MEDIUM_BYTES
                                                             : WIRE_KEPT_BYTES_MAX;
}

uint32_t client_large_bytes(const struct client_core *core, const struct client_request *request)
{
    if (request->operation == WIRE_OP_GET)
        return (uint32_t)core->expiry[client_index(core, request)];
    return client_is_read(request) ? WIRE_KEPT_BYTES_MAX : request->value_bytes;
}

/*
 * A write is sent from its caller's memory, so any slot will do. Together, long writes may have as
 * many bytes as the long slots hold. Returns how many of those a write of `bytes` uses up.
 *
 * Long writes may be stuck at a partition that is unavailable, and must not stop the short values
 * of all others. So a short write counts for nothing, and a long one for so much that they leave a
 * third of the short slots free.
 */
static uint32_t charge_for(const struct client_core *core, uint32_t bytes)
{
    const struct client_config *config = &core->config;
    if (bytes <= CLIENT_SHORT_BYTES)
        return 0;
    const uint32_t least = client_long_slots(config) * TORC_VALUE_BYTES_MAX /
                           (config->large - config->large_short / 3);
    return bytes > least ? bytes : least;
}

struct client_large *client_large_find(
    const struct client_core *core, const struct client_request *request, uint32_t bytes)
{
    const uint32_t long_slots = client_long_slots(&core->config);
    const bool is_read = client_is_read(request);
    if (!is_read &&
        core->large_written_bytes + charge_for(core, bytes) > long_slots * TORC_VALUE_BYTES_MAX)
        return NULL;
    const uint32_t first = !is_read || bytes <= CLIENT_SHORT_BYTES ? 0
                           : bytes <= CLIENT_MEDIUM_BYTES          ? core->config.large_short
                                                          : core->config.large - long_slots;
    for (uint32_t i = first; i < core->config.large && core->large_active < core->config.large; i++)
        if (core->large[i].request == CLIENT_NONE)
            return &core->large[i];
    return NULL;
}

static void add_as_newest(struct client_core *core, uint16_t slot)
{
    const bool is_alone = core->large_active++ == 0;
    core->large[slot].older = is_alone ? CLIENT_NO_LARGE : core->large_newest;
    core->large[slot].newer = CLIENT_NO_LARGE;
    *(is_alone ? &core->large_oldest : &core->large[core->large_newest].newer) = slot;
    core->large_newest = slot;
}

static void remove_from_order(struct client_core *core, const struct client_large *large)
{
    const uint16_t older = large->older, newer = large->newer;
    *(older == CLIENT_NO_LARGE ? &core->large_oldest : &core->large[older].newer) = newer;
    *(newer == CLIENT_NO_LARGE ? &core->large_newest : &core->large[newer].older) = older;
    core->large_active--;
}

bool client_large_take(struct client_core *core, struct client_request *request, uint32_t bytes)
{
    struct client_large *large = client_large_find(core, request, bytes);
    if (large == NULL)
        return false;
    large->request = client_index(core, request);
    large->taken_ns = core->now_ns;
    large->begun_ns = large->whole_ns = 0;
    large->in_flight = large->base = large->fragments = large->restarts = 0;
    large->pump = large->active = large->probing = false;
    large->written_bytes = client_is_read(request) ? 0 : bytes;
    core->large_written_bytes += charge_for(core, large->written_bytes);
    request->large = (uint16_t)(large - core->large);
    add_as_newest(core, request->large);
    return true;
}

static struct client_destination *destination_of(
    struct client_core *core, const struct client_large *large)
{
    return client_destination_of(core, &core->requests[large->request]);
}

static void lands(struct client_core *core, struct client_large *large, uint32_t fragments)
{
    if (fragments == 0)
        return; /* a request that was never sent has no destination */
    struct client_destination *destination = destination_of(core, large);
    TORC_ASSERT(large->in_flight >= fragments && destination->fragments >= fragments);
    large->in_flight -= fragments;
    destination->fragments -= fragments;
    core->ranges -= large->has_ranges ? fragments : 0;
    client_destination_ready(core, destination);
}

void client_large_release(struct client_core *core, struct client_request *request)
{
    struct client_large *large = &core->large[request->large];
    lands(core, large, large->in_flight);
    client_window_write_ended(core, large);
    large->request = CLIENT_NONE;
    large->active = false;
    request->large = CLIENT_NO_LARGE;
    core->large_written_bytes -= charge_for(core, large->written_bytes);
    remove_from_order(core, large);
    core->large_freed = true;
    core->waking = true;
}

void client_large_begin(struct client_core *core, struct client_large *large)
{
    const uint32_t fragments = fragment_count(large->total, large->fragment_bytes);

    lands(core, large, large->in_flight);
    TORC_ASSERT(fragments > 0 && fragments <= CLIENT_FRAGMENTS_MAX);
    large->is_repeated = large->fragments != 0;
    large->fragments = fragments;
    large->base = large->arrived = 0;
    large->fewer = false;
    large->has_ranges = client_is_read(&core->requests[large->request]);
    large->active = large->pump = true;
    memset(large->state, CLIENT_FRAGMENT_WANTED, fragments);
    memset(large->sent_us, 0, fragments * sizeof large->sent_us[0]);
    memset(large->filled, 0, fragments * sizeof large->filled[0]);
}

void client_large_halt(struct client_core *core, struct client_large *large)
{
    lands(core, large, large->in_flight);
    large->active = false;
}

static uint32_t micro(uint64_t ns)
{
    return (uint32_t)(ns >> 10);
}

/* Returns the time since a fragment was sent, rounded down; 0 if it was sent twice. */
static uint64_t round_trip_ns(const struct client_core *core, uint32_t sent_us)
{
    const int32_t us = (int32_t)(micro(core->now_ns) - (sent_us | SENT_AGAIN) - 1);
    return (sent_us & SENT_AGAIN) != 0 ? 0 : us > 0 ? (uint64_t)us << 10 : 1;
}

/* A fragment that was sent once, and arrived in time, shows that the timeout is long enough. */
static void arrived_in_flight(
    struct client_core *core, struct client_large *large, uint32_t sent_us)
{
    struct client_destination *destination = destination_of(core, large);
    struct client_path *path = &destination->path[client_is_read(&core->requests[large->request])];
    lands(core, large, 1);
    client_window_fragment_arrived(
        core, large, large->is_repeated ? 0 : round_trip_ns(core, sent_us));
    if (TORC_UNLIKELY(path->backoff != 0) && (sent_us & SENT_AGAIN) == 0 &&
        (micro(core->now_ns) | SENT) - sent_us < micro(path->rto_ns))
        path->backoff = 0;
}

void client_large_fragment_arrived(
    struct client_core *core, struct client_large *large, uint32_t fragment)
{
    if (large->state[fragment] == CLIENT_FRAGMENT_ARRIVED)
        return;
    if (large->state[fragment] == CLIENT_FRAGMENT_IN_FLIGHT)
        arrived_in_flight(core, large, large->sent_us[fragment]);
    large->state[fragment] = CLIENT_FRAGMENT_ARRIVED;
    large->arrived++;
    while (large->base < large->fragments && large->state[large->base] == CLIENT_FRAGMENT_ARRIVED)
        large->base++;
    if (large->base == large->fragments && large->whole_ns == 0)
        large->whole_ns = core->now_ns;
    large->pump = true;
}

void client_large_want_again(
    struct client_core *core, struct client_large *large, uint32_t end, uint64_t age_ns)
{
    const uint32_t now = micro(core->now_ns) | SENT | SENT_AGAIN;
    for (uint32_t i = large->base; i < end && large->in_flight != 0; i++) {
        if (large->state[i] != CLIENT_FRAGMENT_IN_FLIGHT || now - large->sent_us[i] < micro(age_ns))
            continue;
        large->state[i] = CLIENT_FRAGMENT_WANTED;
        lands(core, large, 1);
        large->pump = true;
    }
}

/* A head acknowledges only 64 fragments behind a gap, so the others keep the window full until that
 * is filled. The lost fragment therefore goes at once, although the loss has shrunk the window. */
static bool is_gap_due(const struct client_core *core, const struct client_large *large)
{
    return large->in_flight != 0 && !large->has_ranges && !large->probing &&
           large->state[large->base] == CLIENT_FRAGMENT_WANTED && core->config.packet_window == 0;
}

uint32_t client_large_next(struct client_core *core, struct client_large *large, uint32_t from)
{
    struct client_destination *destination = destination_of(core, large);
    const uint32_t end = large->probing ? 1 : large->fragments;
    if (is_gap_due(core, large))
        return large->base;
    if (client_window_is_full(core, destination, CLIENT_LOAD_FRAGMENTS) ||
        (large->has_ranges ? client_answers_are_full(core, destination)
                           : large->begun_ns == 0 && client_chains_are_full(core, destination)))
        return CLIENT_NONE;
    from = from > large->base ? from : large->base;
    if (from < end && large->state[from] == CLIENT_FRAGMENT_WANTED)
        return from;
    const uint8_t *wanted =
        from < end ? memchr(large->state + from, CLIENT_FRAGMENT_WANTED, end - from) : NULL;
    large->pump = wanted != NULL;
    return wanted != NULL ? (uint32_t)(wanted - large->state) : CLIENT_NONE;
}

struct torc_tx *client_large_packet(
    struct client_core *core, const struct client_large *large, struct wire_builder *builder)
{
    struct client_destination *destination = destination_of(core, large);
    struct torc_tx *tx = client_tx(core);

    if (tx == NULL)
        return NULL;
    tx->to = destination->address;
    const bool is_jumbo =
        client_is_jumbo(large) && !client_is_read(&core->requests[large->request]);
    client_packet_start(
        core, destination, builder, tx, is_jumbo ? core->config.packet_bytes : core->packet_bytes);
    return tx;
}

void client_large_fragment_sent(
    struct client_core *core, struct client_large *large, uint32_t fragment)
{
    /* The time that a value has waited for the window does not count towards its timeout. */
    struct client_request *request = &core->requests[large->request];
    const uint64_t due_ns =
        core->now_ns + destination_of(core, large)->path[client_is_read(request)].rto_ns;
    if (large->in_flight == 0 && request->due_ns < due_ns)
        request->due_ns = due_ns;
    if (large->begun_ns == 0 && !large->has_ranges)
        client_window_write_begins(core, large);
    large->sent_ns = core->now_ns;
    large->state[fragment] = CLIENT_FRAGMENT_IN_FLIGHT;
    core->counters.tx_parts++;
    core->counters.retried_parts += large->sent_us[fragment] != 0;
    large->sent_us[fragment] = (micro(core->now_ns) & ~SENT_AGAIN) | SENT |
                               (large->sent_us[fragment] != 0 ? SENT_AGAIN : 0);
    large->in_flight++;
    destination_of(core, large)->fragments++;
    core->ranges += large->has_ranges;
}

__attribute__((noinline)) void client_large_send(
    struct client_core *core, struct client_request *request)
{
    struct client_large *large = &core->large[request->large];
    if (!client_is_read(request) && !large->active)
        client_put_fragments_start(core, large);
    large->pump = true;
    request->state = CLIENT_SENT;
    request->sent = true;
    request->due_ns = core->now_ns + client_rto(core, request);
    client_arm(core, request);
}

void client_large_progress(struct client_core *core, struct client_large *large)
{
    struct client_request *request = &core->requests[large->request];
    request->tries = 0;
    if (request->state == CLIENT_SENT)
        request->due_ns = core->now_ns + client_rto(core, request);
}

bool client_large_awaits_window(struct client_core *core, struct client_request *request)
{
    if (request->large == CLIENT_NO_LARGE || request->opening)
        return false;
    struct client_large *large = &core->large[request->large];
    if (!large->active || large->in_flight != 0 || large->base == large->fragments || large->fewer)
        return false;
    large->pump = true;
    request->due_ns = core->now_ns + client_rto(core, request);
    client_arm(core, request);
    return true;
}

/* After a timeout, all fragments in flight count as lost. */
void client_large_timeout(struct client_core *core, struct client_request *request)
{
    struct client_large *large = &core->large[request->large];
    client_window_write_timed_out(core, large);
    if (client_is_jumbo(large) && request->tries >= JUMBO_TRIES && large->base < large->fragments)
        client_jumbo_failed(core, request);
    else if (!client_is_read(request) && (large->base == large->fragments || large->fewer))
        client_put_fragments_probe(core, large);
    else
        client_large_want_again(core, large, large->fragments, 0);
    large->pump = true;
    request->due_ns = core->now_ns + client_rto(core, request);
    client_arm(core, request);
}

void client_pump(struct client_core *core)
{
    if (core->mtu.search.max != 0 && !core->mtu.has_searched)
        return; /* a tunnel would drop a whole window of fragments */
    TORC_ASSERT(core->large_active != 0);
    for (uint16_t i = core->large_oldest; i != CLIENT_NO_LARGE; i = core->large[i].newer) {
        struct client_large *large = &core->large[i];
        if (!large->active || !large->pump)
            continue;
        const struct client_request *request = &core->requests[large->request];
        if (request->state != CLIENT_SENT)
            continue; /* delayed */
        if (client_is_jumbo(large))
            client_jumbo_review(core, large);
        if (client_is_read(request))
            client_get_fragments_pump(core, large);
        else
            client_put_fragments_pump(core, large);
    }
}
