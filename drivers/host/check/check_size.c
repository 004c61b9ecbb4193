/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What follows from the sizes in a configuration: memory, the data that fits, and the disk.
 */
#include <stdio.h>
#include <sys/statvfs.h>

#include "drivers/host/check/check.h"
#include "drivers/host/machine/fit.h"
#include "drivers/host/machine/memory.h"

#define REPLICAS_FEW 8u    /* of a worker: with fewer, one more or less changes its load by much */
#define LOG_PER_DATA 3u    /* bytes on disk, at the peak of a compaction */
#define SAVING_MIB   1024u /* that is worth a restart */
#define MIB          (UINT64_C(1) << 20)
#define SIZE_BYTES   32u

/* The terms that are more than a fiftieth of the sum: "key-value store 2.1 GiB, sessions ...". */
static void terms_text(const struct host_estimate *estimate, char *text, size_t capacity)
{
    size_t used = 0;
    text[0] = 0;
    for (const struct node_memory_term *i = estimate->terms; i->name != NULL; i++) {
        char bytes[SIZE_BYTES];
        if (i->bytes < estimate->bytes / 50 || used >= capacity)
            continue;
        host_bytes_text(i->bytes, bytes, sizeof bytes);
        used += (size_t)snprintf(
            text + used, capacity - used, "%s%s %s", used > 0 ? ", " : "", i->name, bytes);
    }
}

static void check_memory(struct check *check, const struct host_estimate *estimate)
{
    char have[SIZE_BYTES], want[SIZE_BYTES], parts[sizeof check->line[0].what];
    const uint64_t available = host_memory_available(check->root);
    if (available == UINT64_MAX) {
        check_say(check, "memory", CHECK_SKIPPED, "this host does not report its memory");
        return;
    }
    const uint64_t taken = estimate->bytes - estimate->reserve_bytes;
    const bool enough = available >= taken;
    host_bytes_text(available, have, sizeof have);
    host_bytes_text(taken, want, sizeof want);
    if (estimate->reserve_bytes == 0)
        terms_text(estimate, parts, sizeof parts);
    else
        snprintf(parts, sizeof parts,
            "batches, watches, copies and values above memory.largest_value can add up to %llu MiB",
            (unsigned long long)(estimate->reserve_bytes / MIB));
    check_say(check, "memory", enough ? CHECK_OK : CHECK_MISSING,
        "%s available, the node takes %s with %u workers: %s", have, want, check->self->workers,
        parts);
    if (!enough)
        check_mend(check, "lower %s, or stop other programs",
            check->config->total_bytes != 0 ? "memory.total" : "memory.kv or memory.log");
}

/* Returns the least memory.total, in MiB, whose store is as large; 0 if there is none. */
static uint64_t total_for(const struct host_config *former, const struct host_estimate *wanted)
{
    char error[HOST_ERROR_BYTES];
    uint64_t low = wanted->store_bytes / MIB, high = 2 * wanted->total_bytes / MIB, found = 0;
    while (high - low > 1) {
        struct host_config config = *former;
        struct node_config engine;
        struct host_estimate got;
        const uint64_t mib = low + (high - low) / 2;
        host_config_set_total(&config, mib * MIB);
        host_config_node(&config, &engine);
        if (host_estimate(&config, &engine, &got, error, sizeof error) == 0 &&
            got.store_bytes >= wanted->store_bytes)
            high = found = mib;
        else
            low = mib;
    }
    return found;
}

static void check_total(struct check *check, const struct host_estimate *estimate)
{
    const uint64_t mib = check->config->total_bytes == 0 ? total_for(check->config, estimate) : 0;
    if (mib == 0) {
        check_say(check, "memory_total", CHECK_SKIPPED, "there is no memory.kv to replace");
        return;
    }
    const bool saves = (mib + SAVING_MIB) * MIB < estimate->total_bytes;
    check_say(check, "memory_total", saves ? CHECK_ADVICE : CHECK_OK,
        "memory.total: %lluMiB would hold as much as this memory.kv", (unsigned long long)mib);
    if (saves)
        check_mend(check, "write that in place of memory.kv, after torc upgrade finish");
}

/* Returns the bytes of keys and values on this node when the cluster is full. */
static uint64_t check_capacity(struct check *check, const struct host_estimate *estimate)
{
    const struct host_cluster *cluster = &check->config->cluster;
    const uint64_t nodes = host_config_holders(check->config), workers = check->self->workers;
    const uint64_t replicas = cluster->replicas < nodes ? cluster->replicas : nodes;
    const uint64_t of_node = (cluster->partitions * replicas + nodes - 1) / nodes;
    const uint64_t of_worker = (of_node + workers - 1) / workers;
    /* Each worker keeps room for a replica that moves. */
    const uint64_t quota = estimate->store_bytes / workers / (of_worker + 1);
    char here[SIZE_BYTES], all[SIZE_BYTES], each[SIZE_BYTES];
    host_bytes_text(quota * of_node, here, sizeof here);
    host_bytes_text(quota * cluster->partitions, all, sizeof all);
    host_bytes_text(quota, each, sizeof each);
    check_say(check, "data", CHECK_OK,
        "%s of keys and values fit this node, and %s a cluster of %u such nodes with %u replicas",
        here, all, (unsigned)nodes, (unsigned)replicas);
    const bool are_few = workers > 1 && of_worker < REPLICAS_FEW;
    check_say(check, "partitions", are_few ? CHECK_ADVICE : CHECK_OK,
        "%u of %s each, up to %u on a worker%s", (unsigned)cluster->partitions, each,
        (unsigned)of_worker, are_few ? ": so few leave memory and processors unused" : "");
    if (are_few && !check->config->has_auto_partitions)
        check_mend(check, "set cluster.partitions: auto; if the cluster exists, then also split "
                          "them with torc bucket change default --partitions");
    return quota * of_node;
}

static void check_disk_space(struct check *check, uint64_t data_bytes)
{
    const struct host_config *config = check->config;
    char need[SIZE_BYTES], have[SIZE_BYTES] = "an unknown size";
    struct statvfs disk;
    if (!host_keeps_logs(config)) {
        check_say(check, "disk_space", CHECK_SKIPPED, "the node keeps no data on disk");
        return;
    }
    const uint64_t needed =
        LOG_PER_DATA * (data_bytes + check->self->workers * config->disk.segment_bytes);
    const bool is_known = statvfs(config->data_dir, &disk) == 0;
    const uint64_t size = is_known ? (uint64_t)disk.f_blocks * disk.f_frsize : UINT64_MAX;
    host_bytes_text(needed, need, sizeof need);
    if (is_known)
        host_bytes_text(size, have, sizeof have);
    check_say(check, "disk_space", size >= needed ? CHECK_OK : CHECK_ADVICE,
        "the logs of that much data need %s; the disk of data_dir has %s", need, have);
    if (size < needed)
        check_mend(check, "use a larger disk, or writes may be refused before the memory is full");
}

void check_size(struct check *check)
{
    char error[HOST_ERROR_BYTES];
    struct node_config engine;
    struct host_estimate estimate;
    host_config_node(check->config, &engine);
    if (host_estimate(check->config, &engine, &estimate, error, sizeof error) != 0) {
        check_say(check, "memory", CHECK_MISSING, "%s", error);
        return;
    }
    check->node_bytes = estimate.bytes - estimate.reserve_bytes;
    check_memory(check, &estimate);
    if (check->self->is_witness)
        return;
    check_total(check, &estimate);
    check_disk_space(check, check_capacity(check, &estimate));
}
