/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/host/host.h"

#include <stdio.h>
#include <stdlib.h>

#include <torc/error.h>

#include "drivers/host/machine/fit.h"
#include "drivers/host/machine/numa.h"
#include "drivers/host/machine/reserve.h"
#include "drivers/os.h"
#include "engine/base/assert.h"

#define TOUCH_BYTES   (64u << 20) /* in one step */
#define LOCAL_PERCENT 90u /* with less of the workers' memory on their NUMA node, the log warns */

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
    worker->control_fd = node->program.control_polls ? -1 : node->wake_fd[TORC_DISK_STREAM_RAFT];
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

struct touch {
    const struct host_memory *memory;
    const struct host_reserve *reserve;
    struct host_stage stage;
    uint64_t first, each; /* offset of the first worker's part, and the bytes of each */
    bool has_failed;
};

static void touch_range(struct touch *touch, uint64_t from, uint64_t to)
{
    for (; from < to && !__atomic_load_n(&touch->has_failed, __ATOMIC_RELAXED);
         from += TOUCH_BYTES) {
        const uint64_t bytes = to - from < TOUCH_BYTES ? to - from : TOUCH_BYTES;
        if (!host_memory_touch(touch->memory, from, bytes))
            __atomic_store_n(&touch->has_failed, true, __ATOMIC_RELAXED);
        host_stage_step(&touch->stage, bytes);
    }
}

static void touch_worker(void *argument, uint32_t worker)
{
    struct touch *touch = argument;
    const uint64_t part = touch->first + worker * touch->each;
    uint64_t from = part;
    for (uint32_t i = 0; i < touch->reserve->ranges; i++) {
        touch_range(touch, from, part + touch->reserve->range[i].from);
        from = part + touch->reserve->range[i].to;
    }
    touch_range(touch, from, part + touch->each);
}

/* Call it before anything is touched, since a huge page could reach into the reserve. */
static void spare_reserve(const struct touch *touch, unsigned worker)
{
    const uint64_t part = touch->first + worker * touch->each;
    for (uint32_t i = 0; i < touch->reserve->ranges; i++) {
        const struct host_range range = touch->reserve->range[i];
        host_memory_spare(touch->memory, part + range.from, range.to - range.from);
    }
}

static void log_reserve(struct torc_node *node)
{
    char size[32];
    host_bytes_text(node->memory.reserve_bytes, size, sizeof size);
    host_trace(&node->trace,
        "memory.largest_value: values may have %u bytes, so %s of that is a reserve, which takes "
        "memory only when it is used",
        node->engine_config.largest_value, size);
}

static void log_numa(struct torc_node *node, const struct touch *touch)
{
    unsigned percent = 0;
    for (unsigned i = 0; i < node->workers; i++) {
        const uint8_t *part = (const uint8_t *)node->memory.base + touch->first + i * touch->each;
        cpu_set_t cpus;
        const int numa = host_numa_of_worker(&node->cores, i, "", &cpus);
        const int local = numa >= 0 ? host_numa_percent_on(part, touch->each, numa) : -1;
        if (local < 0)
            return;
        percent += (unsigned)local;
    }
    TORC_ASSERT(node->workers > 0);
    percent /= node->workers;
    host_trace(&node->trace, "numa: %u %% of the workers' memory is on their own NUMA node%s",
        percent,
        percent < LOCAL_PERCENT
            ? "; the rest is slower: \"torc check\" shows why, once the node is stopped"
            : "");
}

/* A page is placed on the NUMA node of the thread that touches it first. */
static bool touch_all(
    struct torc_node *node, uint64_t engine_bytes, const struct host_reserve *reserve)
{
    const uint64_t each = node_worker_bytes(&node->engine_config);
    struct touch touch = {.memory = &node->memory,
        .reserve = reserve,
        .stage = {.what = "memory",
            .done = "allocated",
            .threads = node->workers,
            .total = node->memory.bytes - node->memory.reserve_bytes},
        .first = engine_bytes - node->workers * each,
        .each = each};
    for (unsigned i = 0; i < node->workers; i++)
        spare_reserve(&touch, i);
    touch_range(&touch, 0, touch.first);
    touch_range(&touch, engine_bytes, node->memory.bytes);
    host_stage_run(node, &touch.stage,
        &(struct node_jobs){.count = node->workers, .run = touch_worker, .argument = &touch});
    if (!touch.has_failed && !node->memory.is_sparse && reserve->bytes == 0)
        log_numa(node, &touch);
    return !touch.has_failed;
}

int host_layout(struct torc_node *node, char *error, size_t error_bytes)
{
    const struct host_shape shape = {
        .workers = node->workers, .queues = node->port.net->queues, .steered = node->steered};
    struct node_memory_term terms[HOST_TERMS];
    char sum[400];
    const char *why = "a value is outside its limits";
    int result = host_fit(&node->config, &node->engine_config, &shape, error, error_bytes);
    if (result != 0)
        return result;
    result = host_plan_ring(&node->engine_config.ring, &node->plan, &why);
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
    const struct host_reserve reserve = host_reserve_of(&node->engine_config);
    node->memory.reserve_bytes = node->workers * reserve.bytes;
    result = host_memory_take(&node->memory, bytes, terms, error, error_bytes);
    host_memory_sum(bytes + host_add_driver(&node->config, terms), terms, sum, sizeof sum);
    host_trace(&node->trace, "memory: %s", sum);
    if (reserve.bytes != 0)
        log_reserve(node);
    if (result != 0)
        return result;
    if (!touch_all(node, engine_bytes, &reserve))
        return FAIL_WITH(-TORC_ENOMEM, error, error_bytes,
            "memory: too little: the system did not provide %s; lower memory.total", sum);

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

int host_layout_check(const struct torc_node *node, char *error, size_t error_bytes)
{
    struct node_config engine;
    struct host_estimate estimate;
    host_config_node(&node->config, &engine);
    host_services_config(node, &engine);
    return host_estimate(&node->config, &engine, &estimate, error, error_bytes);
}

void host_layout_free(struct torc_node *node)
{
    host_memory_free(&node->memory);
    free(node->plan);
    node->plan = NULL;
    node->engine = NULL;
    node->worker = NULL;
}
