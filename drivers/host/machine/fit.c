/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/host/machine/fit.h"

#include <stdio.h>
#include <stdlib.h>

#include <torc/error.h>

#include "drivers/os.h"
#include "engine/placement/quota_fit.h"
#include "engine/wire/wire.h"

#define PROGRAM_BYTES    (UINT64_C(30) << 20) /* code, libraries, HTTP, the buffers of Raft's log */
#define THREADS_BYTES    (UINT64_C(512) << 10) /* of each worker: stacks, keys for packets */
#define SEGMENTS_READ    2u   /* that a worker has in memory while it reads its log */
#define PAGE_TABLE_SHARE 512u /* control groups count page tables, too */

uint64_t host_add_driver(const struct host_config *config, struct node_memory_term *terms)
{
    while (terms->name != NULL)
        terms++;
    terms[0] = (struct node_memory_term){"network driver", net_driver_bytes(config)};
    terms[1] = (struct node_memory_term){0};
    return terms->bytes;
}

/* Returns the bytes of the whole process; 0, and *why, if the configuration is wrong. */
static uint64_t measure(const struct host_config *config, const struct node_config *engine,
    const struct host_shape *shape, struct host_estimate *estimate, const char **why)
{
    uint64_t engine_bytes;
    struct node_memory_term *term = estimate->terms;
    const uint64_t block = host_measure(engine, shape, term, &engine_bytes, why);
    if (block == 0)
        return 0;
    const uint64_t reading =
        host_keeps_logs(config) ? SEGMENTS_READ * engine->disk.segment_bytes : 0;
    estimate->bytes = block + host_add_driver(config, term);
    estimate->total_bytes = estimate->bytes + block / PAGE_TABLE_SHARE + PROGRAM_BYTES +
                            shape->workers * (THREADS_BYTES + reading);
    estimate->store_bytes =
        (uint64_t)shape->workers * engine->membership.kv_blocks * QUOTA_BLOCK_BYTES;
    return estimate->total_bytes;
}

/* The first quotas of a worker: those of its share of the vnodes, and of one that moves. */
static uint32_t first_quotas(const struct host_config *config, const struct host_shape *shape)
{
    return (config->kv_vnodes + shape->workers - 1) / shape->workers + 1;
}

static void set_store(struct node_config *engine, uint32_t quotas, uint32_t blocks_per_slot)
{
    engine->kv_vnodes = 0;
    engine->store_blocks = engine->membership.kv_blocks = engine->vnodes_max * blocks_per_slot;
    engine->ring.class.kv_blocks = engine->store_blocks / quotas;
}

/* Finds the largest store by bisection, since the rest grows with it in steps. */
static int search(const struct host_config *config, struct node_config *engine,
    const struct host_shape *shape, char *error, size_t error_bytes)
{
    struct host_estimate tried;
    const char *why = "";
    const uint32_t slots = engine->vnodes_max, quotas = first_quotas(config, shape);
    uint32_t fits = HOST_BLOCKS_MIN * ((quotas + slots - 1) / slots);
    uint32_t too_many = HOST_BLOCKS_MAX / (NODE_FROZEN_SHARE + 1) * NODE_FROZEN_SHARE / slots;
    set_store(engine, quotas, fits);
    const uint64_t least = measure(config, engine, shape, &tried, &why);
    if (least > config->total_bytes) {
        /* Sessions take a share of what is added. */
        const uint64_t enough = least + least / (HOST_SESSIONS_SHARE - 1);
        return FAIL_WITH(-TORC_ECONFIG, error, error_bytes,
            "memory.total: %lluMiB leave nothing for keys and values, with %u workers and %llu "
            "partitions; set it above %lluMiB, or use fewer of these",
            (unsigned long long)(config->total_bytes >> 20), shape->workers,
            (unsigned long long)config->cluster.partitions, (unsigned long long)(enough >> 20) + 1);
    }
    set_store(engine, quotas, too_many);
    const uint64_t most = measure(config, engine, shape, &tried, &why);
    /* A service with memory of its own need not grow with its quotas. */
    if (most < config->total_bytes && most > tried.store_bytes)
        return FAIL_WITH(-TORC_ECONFIG, error, error_bytes,
            "memory.total: more than %u workers can address; set it to at most %lluGiB, or give "
            "this node more workers",
            shape->workers, (unsigned long long)(tried.store_bytes >> 30));
    while (too_many - fits > 1) {
        const uint32_t blocks = fits + (too_many - fits) / 2;
        set_store(engine, quotas, blocks);
        if (measure(config, engine, shape, &tried, &why) <= config->total_bytes &&
            tried.store_bytes <= config->total_bytes)
            fits = blocks;
        else
            too_many = blocks;
    }
    set_store(engine, quotas, fits);
    return 0;
}

static int fit(const struct host_config *config, struct node_config *engine,
    const struct host_shape *shape, struct host_estimate *estimate, char *error, size_t error_bytes)
{
    struct ring *plan;
    const char *why = "a value is outside its limits";
    if (config->total_bytes != 0)
        engine->ring.class.kv_blocks = HOST_BLOCKS_MIN; /* no size depends on it */
    int result = host_plan_ring(&engine->ring, &plan, &why);
    if (result != 0)
        return FAIL_WITH(result, error, error_bytes,
            "cluster: its partitions cannot be assigned to its members: %s",
            result == -TORC_ENOMEM ? "no memory" : why);
    engine->plan = plan;
    if (measure(config, engine, shape, estimate, &why) == 0)
        result = FAIL_WITH(-TORC_ECONFIG, error, error_bytes, "configuration: %s", why);
    else if (config->total_bytes != 0)
        result = search(config, engine, shape, error, error_bytes);
    if (result == 0)
        (void)measure(config, engine, shape, estimate, &why);
    engine->plan = NULL;
    free(plan);
    return result;
}

int host_fit(const struct host_config *config, struct node_config *engine,
    const struct host_shape *shape, char *error, size_t error_bytes)
{
    struct host_estimate unused;
    return config->total_bytes != 0 ? fit(config, engine, shape, &unused, error, error_bytes) : 0;
}

int host_estimate(const struct host_config *config, struct node_config *engine,
    struct host_estimate *estimate, char *error, size_t error_bytes)
{
    const unsigned workers = config->member[config->self].workers;
    const unsigned queues = (unsigned)config->queues;
    const struct host_shape shape = {.workers = workers,
        .queues = queues,
        .steered = net_driver_needs_mailboxes(config->driver, queues, workers)};
    engine->incarnation = engine->membership.disk = 1; /* any but 0 */
    engine->packet_bytes = wire_interface_packet_bytes((uint32_t)config->mtu);
    engine->receive_packets = config->driver->receive_packets;
    node_config_defaults(engine);
    return fit(config, engine, &shape, estimate, error, error_bytes);
}
