/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The core's memory: one block, cut by the same code that counts it.
 */
#include <string.h>

#include "engine/client/core.h"

#define DEFAULT(field, value)                                                                      \
    do {                                                                                           \
        if ((field) == 0)                                                                          \
            (field) = (value);                                                                     \
    } while (0)

void client_config_defaults(struct client_config *config)
{
    DEFAULT(config->requests, 4096);
    DEFAULT(config->partitions_max, TORC_PARTITIONS_MAX);
    DEFAULT(config->members_max, TORC_NODES_MAX);
    DEFAULT(config->destinations_max, 4096);
    DEFAULT(config->session_window, CLIENT_SESSION_MAX);
    if (config->large == 0) {
        config->large = 256;
        config->large_short = 192;
        config->large_medium = 56;
    }
    DEFAULT(config->first_window, 16);
    DEFAULT(config->packet_requests, UINT16_MAX);
    DEFAULT(config->packet_bytes, WIRE_PACKET_BYTES);
    DEFAULT(config->rto_initial_ns, 20000000);
    DEFAULT(config->rto_min_ns, 2000000);
    DEFAULT(config->rto_max_ns, 500000000);
    DEFAULT(config->fetch_retry_ns, 50000000);
    DEFAULT(config->ring_poll_ns, 10000000);
}

static bool within(uint64_t value, uint64_t low, uint64_t high)
{
    return value >= low && value <= high;
}

static bool config_is_sound(const struct client_config *config)
{
    return within(config->seeds, 1, CLIENT_SEEDS_MAX) && within(config->requests, 1, 1u << 20) &&
           within(config->partitions_max, 1, TORC_PARTITIONS_MAX) &&
           within(config->members_max, 1, TORC_NODES_MAX) &&
           within(config->destinations_max, 1, TORC_NODES_MAX * TORC_WORKERS_MAX) &&
           within(config->session_window, 1, CLIENT_SESSION_MAX) &&
           (config->session_window & (config->session_window - 1)) == 0 &&
           within(config->large, 1ull + config->large_short + config->large_medium, 1024) &&
           config->packet_window <= CLIENT_WINDOW_SHARE && config->first_window > 0 &&
           within(config->packet_requests, 1, UINT16_MAX) &&
           within(config->packet_bytes, WIRE_MTU_MIN - WIRE_IP_UDP_BYTES, UINT16_MAX) &&
           within(config->rto_min_ns, 1, config->rto_max_ns) && config->rto_initial_ns > 0 &&
           config->fetch_retry_ns > 0 && config->ring_poll_ns > 0;
}

/* Of the largest ring that the configuration allows. */
static size_t ring_block_bytes(const struct client_config *config)
{
    const struct ring_spec spec = {.cluster = 1,
        .epoch = 1,
        .partitions = config->partitions_max,
        .replicas = TORC_REPLICAS_MAX,
        .members = (uint16_t)config->members_max,
        .hash = TORC_HASH_XXH3,
        .claim = TORC_CLAIM_SPREAD,
        .class = {.session_window = 1, .sessions = 1, .window = 1},
        .buckets = RING_BUCKETS_MAX};
    return ring_bytes(&spec);
}

/* Returns the lowest power of 2 that is at least `count`. */
static uint32_t power_of_2(uint32_t count)
{
    uint32_t power = 1;

    while (power < count)
        power *= 2;
    return power;
}

/* Takes the core's tables from the arena. `core` is a scratch copy if the arena only counts. */
static void cut(struct client_core *core, struct arena *arena, const struct client_config *config)
{
    const uint32_t partitions = config->partitions_max, destinations = config->destinations_max;
    /* Enough for each request to be sent a few times while it is recent. Others get timers. */
    const uint32_t recent =
        4 * config->requests < CLIENT_RECENT_MAX ? 4 * config->requests : CLIENT_RECENT_MAX;

    core->submitted_mask = power_of_2(config->requests) - 1;
    core->recent_mask = power_of_2(recent > 64 ? recent : 64) - 1;
    core->ring_capacity = ring_block_bytes(config);
    /* A packet in flight has a request, unless it only closes sessions. */
    const uint32_t packets = config->requests + destinations * CLIENT_WINDOW_SHARE;
    core->packets_max = packets < CLIENT_PACKETS_MAX ? packets : CLIENT_PACKETS_MAX;
    core->requests = ARENA_ARRAY(arena, struct client_request, config->requests);
    core->expiry = ARENA_ARRAY(arena, uint64_t, config->requests);
    core->fetching = ARENA_ARRAY(arena, struct client_fetching, config->requests);
    core->free_request = ARENA_ARRAY(arena, uint32_t, config->requests);
    core->submitted = ARENA_ARRAY(arena, uint32_t, core->submitted_mask + 1);
    core->recent = ARENA_ARRAY(arena, struct client_recent, core->recent_mask + 1);
    core->packets = ARENA_ARRAY(arena, struct client_packet, core->packets_max);
    core->sessions = ARENA_ARRAY(arena, struct client_session, partitions);
    core->numbers = ARENA_ARRAY(arena, uint32_t, (size_t)partitions * config->session_window);
    core->ready_session = ARENA_ARRAY(arena, uint32_t, partitions);
    core->destinations = ARENA_ARRAY(arena, struct client_destination, destinations);
    core->destinations_before = ARENA_ARRAY(arena, struct client_destination, destinations);
    core->member_destination = ARENA_ARRAY(arena, uint32_t, config->members_max);
    core->member_destination_before = ARENA_ARRAY(arena, uint32_t, config->members_max);
    core->ready_destination = ARENA_ARRAY(arena, uint32_t, destinations);
    core->open_destination = ARENA_ARRAY(arena, uint32_t, destinations);
    core->ring_memory[0] = arena_take(arena, core->ring_capacity);
    core->ring_memory[1] = arena_take(arena, core->ring_capacity);
    core->history.former = ARENA_ARRAY(arena, uint64_t, config->members_max);
    core->alias = ARENA_ARRAY(arena, struct client_alias, CLIENT_ALIASES_MAX);
    core->large = ARENA_ARRAY(arena, struct client_large, config->large);
    for (uint32_t i = 0; i < config->large; i++) {
        uint8_t *value = arena_take(arena, client_large_capacity(config, i));

        if (core->large == NULL)
            continue;
        core->large[i].request = CLIENT_NONE;
        core->large[i].value = value;
    }
    /* An image's records are at most so much longer than what they describe. */
    core->ring_fetch.capacity = (uint32_t)(core->ring_capacity + 8 * (size_t)partitions + 4096);
    core->ring_fetch.buffer = arena_take(arena, core->ring_fetch.capacity);
    core->ring_fetch.got = arena_take(arena, core->ring_fetch.capacity / CLIENT_PIECE_MIN + 1);
    core->info_fetch.got = arena_take(arena, CLIENT_INFO_BYTES_MAX / CLIENT_PIECE_MIN + 1);
}

size_t client_core_bytes(const struct client_config *config)
{
    if (!config_is_sound(config))
        return 0;
    struct client_core scratch;
    struct arena arena = {0};
    (void)ARENA_ARRAY(&arena, struct client_core, 1);
    cut(&scratch, &arena, config);
    return arena.used;
}

struct client_core *client_core_create(
    const struct client_config *config, void *memory, size_t bytes)
{
    if (!config_is_sound(config) || bytes < client_core_bytes(config))
        return NULL;
    struct arena arena;
    arena_init(&arena, memory, bytes);
    struct client_core *core = ARENA_ARRAY(&arena, struct client_core, 1);
    cut(core, &arena, config);

    core->config = *config;
    core->prng.state = config->random;
    core->trouble = "";
    client_list_init(&core->unrouted);
    client_list_init(&core->large_waiting);
    core->large_last_parked = core->large_short_parked = CLIENT_NONE;
    /* An earlier client may have had the same address. A late answer to one of its reads must not
     * match a read of this one. */
    const uint32_t generation = (uint32_t)client_random(core);
    for (uint32_t i = 0; i < config->requests; i++) {
        core->requests[i].generation = generation;
        core->requests[i].timer.slot = CLIENT_WHEEL_UNARMED;
        core->requests[i].large = CLIENT_NO_LARGE;
        core->free_request[i] = config->requests - 1 - i;
    }
    core->free_requests = config->requests;
    client_wheel_init(
        &core->wheel, &core->requests[0].timer, (uint32_t)sizeof(struct client_request));
    client_mtu_init(core);
    core->session_mask = config->session_window - 1;
    core->packet_number = client_random(core) << 32;
    core->life = prng_next(&(struct prng){~config->random}) | 1;
    /* A node signs answers in the same way for all clients. So signed reads have numbers of 64 bits
     * that no other client uses. No read gets the number 0, since no index has bit 31. */
    if (config->is_signed)
        core->read_mask = client_random(core) | UINT64_C(1) << 31;
    core->ring_wanted = true;
    core->answering = RING_NO_MEMBER;
    return core;
}

void client_core_restart(struct client_core *core, const struct client_config *config)
{
    const struct client_core old = *core;
    memset(core->requests, 0, sizeof core->requests[0] * config->requests);
    memset(core->large, 0, sizeof core->large[0] * config->large);
    memset(core, 0, sizeof *core);
    (void)client_core_create(config, core, client_core_bytes(config));
    if (old.ring == NULL)
        return;
    core->now_ns = old.now_ns;
    core->ring_image = old.ring_image;
    core->ring_crc = old.ring_crc;
    core->ring_digest = old.ring_digest;
    core->ring_head_crc = old.ring_head_crc;
    core->history.formers = old.history.formers;
    core->aliases = old.aliases;
    core->bucket_highest = old.bucket_highest;
    client_ring_resume(core, old.ring);
}
