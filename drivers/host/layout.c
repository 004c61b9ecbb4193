/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/host/host.h"

#include <stdio.h>
#include <stdlib.h>

#include <torc/error.h>

#include "drivers/os.h"

static void worker_init(struct torc_node *node, unsigned number, const struct host_parts *parts)
{
    struct host_worker *worker = &node->worker[number];
    worker->engine = node->engine;
    worker->net = node->port.net;
    worker->steer = node->steered ? &node->steer : NULL;
    worker->provider = node->provider;
    worker->number = number;
    worker->poll = node->config.idle == HOST_IDLE_POLL;
    worker->queue = number < node->port.net->queues;
    host_cores_of_worker(&node->cores, number, &worker->cores);
    worker->control_fd = node->wake_fd[TORC_DISK_STREAM_RAFT];
    worker->disk.worker = number;
    worker->disk.wake_fd = node->wake_fd[TORC_DISK_STREAM_WORKER + number];
    if (host_keeps_logs(&node->config))
        worker->disk.disk = node->disk;
    for (uint32_t i = 0; i < TORC_TX_BURST && !worker->queue; i++) {
        const size_t buffer = (size_t)(number - worker->net->queues) * TORC_TX_BURST + i;
        worker->tx[i].data = parts->buffers + buffer * parts->stride;
        worker->tx[i].capacity = node->engine_config.packet_bytes;
    }
}

int host_layout(struct torc_node *node, char *error, size_t error_bytes)
{
    const struct host_shape shape = {
        .workers = node->workers, .queues = node->port.net->queues, .steered = node->steered};
    struct node_memory_term terms[HOST_TERMS];
    char sum[400];
    const char *why = "a value is outside its limits";
    int result = host_plan_ring(&node->engine_config.ring, &node->plan, &why);
    if (result != 0)
        return FAIL_WITH(result, error, error_bytes,
            "cluster: its partitions cannot be assigned to its members: %s",
            result == -TORC_ENOMEM ? "no memory" : why);
    node->engine_config.plan = node->plan;

    uint64_t engine_bytes;
    why = "a value is outside its limits";
    const uint64_t bytes = host_measure(&node->engine_config, &shape, terms, &engine_bytes, &why);
    if (bytes == 0)
        return FAIL_WITH(-TORC_ECONFIG, error, error_bytes, "configuration: %s", why);
    host_memory_sum(bytes, terms, sum, sizeof sum);
    host_trace(&node->trace, "memory: %s", sum);
    result = host_memory_take(&node->memory, bytes, terms, error, error_bytes);
    if (result != 0)
        return result;

    /* The engine's part of the block comes first, then the host's. */
    node->engine = node_create(&node->engine_config, node->memory.base, engine_bytes, &why);
    if (node->engine == NULL)
        return FAIL_WITH(-TORC_ECONFIG, error, error_bytes, "configuration: %s", why);
    struct host_parts parts = {0};
    struct arena arena;
    arena_init(&arena, (uint8_t *)node->memory.base + engine_bytes, bytes - engine_bytes);
    host_cut(&arena, &node->engine_config, &shape, &parts);
    node->worker = parts.worker;
    node->steer = parts.steer;
    if (node->config.idle != HOST_IDLE_POLL)
        node->steer.wake_fd = &node->wake_fd[TORC_DISK_STREAM_WORKER];
    for (unsigned i = 0; i < node->workers; i++)
        worker_init(node, i, &parts);
    return 0;
}

void host_layout_free(struct torc_node *node)
{
    host_memory_free(&node->memory);
    free(node->plan);
    node->plan = NULL;
    node->engine = NULL;
    node->worker = NULL;
}
