/* SPDX-License-Identifier: BSD-3-Clause */
#include "tests/sim/workloads/probe.h"

#include <string.h>

#include "engine/client/core.h"
#include "tests/harness/pages.h"
#include "tests/sim/checks/state.h"
#include "tests/sim/workloads/crew.h"

#define KEYS        16u
#define PAUSE_BEATS 10u /* between two calls, on average */
#define TIMEOUT_NS  UINT64_C(10000000000)

static void done(void *context, const struct client_result *result)
{
    struct probe *probe = context;
    const uint64_t pause_ns = PAUSE_BEATS * plan_beat_ns(probe->plan);
    probe->is_submitted = false;
    probe->next_ns = world_now_ns(probe->world) + 1 + prng_next(&probe->prng) % (2 * pause_ns);
    /* Many worlds have too little memory on purpose, so these are answers too. */
    if (result->outcome == TORC_DONE || result->status == TORC_STATUS_FULL ||
        result->status == TORC_STATUS_SESSIONS_FULL) {
        probe->answers++;
        probe->asked_ns = 0;
    }
}

static void draw_call(struct probe *probe)
{
    static const uint16_t operations[] = {WIRE_OP_PUT, WIRE_OP_DELETE, WIRE_OP_GET};
    const struct ring *ring = client_core_ring(probe->core);
    const bool writes = probe->work == PROBE_WRITES;
    probe->asked_ns = world_now_ns(probe->world);
    probe->operation = writes ? operations[prng_below(&probe->prng, 3)] : WIRE_OP_GET;
    probe->bucket =
        writes && ring != NULL ? ring->bucket[prng_below(&probe->prng, ring->buckets)].id : 0;
    snprintf(probe->key, sizeof probe->key, CREW_WORKLOAD_PREFIX "%s%u",
        writes ? "probe" : "unwritten", prng_below(&probe->prng, KEYS));
}

static void submit(struct probe *probe)
{
    if (probe->asked_ns == 0)
        draw_call(probe);
    const struct client_call call = {.operation = probe->operation,
        .bucket = probe->bucket,
        .key = probe->key,
        .key_bytes = (uint16_t)strlen(probe->key),
        .value = "v",
        .value_bytes = probe->operation == WIRE_OP_PUT,
        .deadline_ns = world_now_ns(probe->world) + TIMEOUT_NS,
        .done = done,
        .context = probe};
    probe->is_submitted = true;
    const int error = client_core_submit(probe->core, &call);
    TORC_ASSERT(error == 0);
}

static void step(void *context, struct torc_burst *burst)
{
    struct probe *probe = context;
    if (probe->work == PROBE_RESTS)
        return;
    if (!probe->is_submitted && burst->now_ns >= probe->next_ns)
        submit(probe);
    client_core_step(probe->core, burst);
    if (!probe->is_submitted && probe->next_ns < burst->wake_ns)
        burst->wake_ns = probe->next_ns;
}

void probe_assign(struct probe *probe, enum probe_work work)
{
    probe->work = work;
    world_client(probe->world, probe->number, step, probe);
}

void probe_restart(struct probe *probe, enum probe_work work)
{
    const struct world_config *world = &probe->plan->world;
    struct client_config config = {.seeds = world->nodes,
        .random = prng_next(&probe->prng),
        .requests = 2,
        .partitions_max = 512,
        .members_max = WORLD_NODES_MAX + 1,
        .destinations_max = 27,
        .large = 1,
        .is_signed = world->protect != 0 || world->key_files,
        .spread_reads = true};
    for (unsigned i = 0; i < world->nodes; i++)
        config.seed[i] = world_address(i + 1, 0);
    client_config_defaults(&config);
    probe_end(probe);
    probe->core_bytes = client_core_bytes(&config);
    probe->core = client_core_create(&config, pages_take(probe->core_bytes), probe->core_bytes);
    probe->next_ns = probe->asked_ns = 0;
    probe->is_submitted = false;
    probe_assign(probe, work);
}

void probe_end(struct probe *probe)
{
    if (probe->core != NULL)
        pages_give(probe->core, probe->core_bytes);
    probe->core = NULL;
}

uint32_t probe_place(const struct probe *probe, const struct ring *ring)
{
    const struct state_key key = {.name = probe->key, .bucket = probe->bucket};
    return ring != NULL ? state_key_place(ring, &key) : RING_NO_PLACE;
}

uint64_t probe_turned_away_ns(const struct probe *probe)
{
    const uint32_t place = probe_place(probe, client_core_ring(probe->core));
    return place != RING_NO_PLACE && probe->operation != WIRE_OP_GET
               ? probe->core->sessions[place].full_ns
               : 0;
}
