/* SPDX-License-Identifier: BSD-3-Clause */
#include "tests/harness/raft_disk.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void must(bool kept, const char *what)
{
    if (kept)
        return;
    fprintf(stderr, "%s: disk: %s\n", raft_sim_name, what);
    abort();
}

void disk_write(struct raft_sim *sim, uint32_t id, const struct raft_persist *persist)
{
    struct raft_sim_node *node = &sim->nodes[id];
    struct raft_sim_disk *disk = &node->disk;
    const size_t entries = (size_t)persist->count * sizeof(struct raft_sim_stored_entry);
    struct raft_sim_batch *batch = calloc(1, sizeof *batch + entries);
    batch->persist = *persist;
    for (uint64_t i = 0; i < persist->count; i++) {
        const struct raft_entry entry = raft_entry(node->raft, persist->first + i);
        batch->entries[i].term = entry.term;
        batch->entries[i].bytes = entry.bytes;
        batch->entries[i].kind = entry.kind;
        if (entry.bytes > 0)
            memcpy(batch->entries[i].data, entry.data, entry.bytes);
    }
    if (persist->snapshot != NULL) {
        batch->image = *persist->snapshot;
        /* The raft's own bytes, read only when the batch completes: they are to stay as they are.
         */
        batch->snapshot = (uint8_t *)(uintptr_t)persist->snapshot_data;
    }
    if (disk->busy_until_ns < sim->now_ns)
        disk->busy_until_ns = sim->now_ns;
    disk->busy_until_ns +=
        node->forgetful ? 0 : sim->disk_ns + prng_below(&sim->prng, (uint32_t)sim->disk_spread_ns);
    batch->at_ns = disk->busy_until_ns;
    *disk->pending_end = batch;
    disk->pending_end = &batch->next;
}

/* Makes entries[index] exist. Most tests write few entries, and start thousands of disks. */
static void reserve(struct raft_sim_disk *disk, uint64_t index)
{
    must(index < RAFT_SIM_ENTRIES, "the test's log runs out");
    if (index < disk->capacity)
        return;
    const uint64_t capacity = 2 * index + 16;
    const size_t slot_bytes = sizeof(struct raft_sim_stored_entry *);
    disk->entries = realloc(disk->entries, capacity * slot_bytes);
    memset(disk->entries + disk->capacity, 0, (capacity - disk->capacity) * slot_bytes);
    disk->capacity = capacity;
}

static void drop(struct raft_sim_disk *disk, uint64_t from)
{
    for (; disk->last >= from && disk->last >= disk->first && disk->last > 0; disk->last--) {
        free(disk->entries[disk->last]);
        disk->entries[disk->last] = NULL;
    }
}

static void keep_snapshot(struct raft_sim_disk *disk, const struct raft_sim_batch *batch)
{
    const uint64_t index = batch->image.index;
    must(index > disk->image.index, "an older snapshot");
    free(disk->snapshot);
    disk->snapshot = malloc(batch->image.bytes);
    memcpy(disk->snapshot, batch->snapshot, batch->image.bytes);
    disk->image = batch->image;
    reserve(disk, index);
    for (; disk->first <= index; disk->first++) {
        free(disk->entries[disk->first]);
        disk->entries[disk->first] = NULL;
    }
    if (disk->last < index)
        disk->last = index;
}

static void keep_entry(
    struct raft_sim_disk *disk, uint64_t index, const struct raft_sim_stored_entry *entry)
{
    if (index < disk->first)
        return;
    reserve(disk, index);
    must(index == disk->last + 1, "entries that do not follow what is there");
    disk->last = index;
    disk->entries[index] = malloc(sizeof *entry);
    *disk->entries[index] = *entry;
}

/* Takes the first batch off the list and keeps it. Its token. */
static uint64_t keep_first(struct raft_sim_disk *disk)
{
    struct raft_sim_batch *batch = disk->pending;
    const struct raft_persist *persist = &batch->persist;
    const uint64_t token = persist->token;
    disk->pending = batch->next;
    if (disk->pending == NULL)
        disk->pending_end = &disk->pending;
    if (persist->truncate_from != 0)
        drop(disk, persist->truncate_from);
    if (persist->state) {
        must(persist->term > disk->term || (persist->term == disk->term && disk->vote == 0),
            "a term that goes back, or a second vote");
        disk->term = persist->term;
        disk->vote = persist->vote;
    }
    if (persist->snapshot != NULL)
        keep_snapshot(disk, batch);
    for (uint64_t i = 0; i < persist->count; i++)
        keep_entry(disk, persist->first + i, &batch->entries[i]);
    free(batch);
    return token;
}

void disk_complete(struct raft_sim *sim, uint32_t id)
{
    struct raft_sim_disk *disk = &sim->nodes[id].disk;
    while (!disk->stuck && disk->pending != NULL && disk->pending->at_ns <= sim->now_ns) {
        const uint64_t token = keep_first(disk);
        raft_sim_event(sim, id, (struct raft_event){.kind = RAFT_EVENT_PERSISTED, .token = token});
    }
}

void disk_crash(struct raft_sim *sim, uint32_t id)
{
    struct raft_sim_disk *disk = &sim->nodes[id].disk;
    while (disk->pending != NULL && !disk->stuck && prng_below(&sim->prng, 2) == 0)
        keep_first(disk);
    while (disk->pending != NULL) {
        struct raft_sim_batch *batch = disk->pending;
        disk->pending = batch->next;
        free(batch);
    }
    disk->pending_end = &disk->pending;
    disk->busy_until_ns = 0;
    disk->stuck = false;
    if (sim->nodes[id].forgetful)
        disk_wipe(sim, id);
}

void disk_restore(struct raft_sim *sim, uint32_t id)
{
    struct raft_sim_disk *disk = &sim->nodes[id].disk;
    struct raft *raft = sim->nodes[id].raft;
    if (disk->image.index != 0)
        must(raft_restore_snapshot(raft, &disk->image, disk->snapshot) == 0, "snapshot");
    if (disk->term != 0)
        must(raft_restore_state(raft, disk->term, disk->vote) == 0, "state");
    for (uint64_t i = disk->first; i <= disk->last; i++) {
        const struct raft_sim_stored_entry *stored = disk->entries[i];
        const struct raft_entry entry = {.index = i,
            .term = stored->term,
            .data = stored->data,
            .bytes = stored->bytes,
            .kind = stored->kind};
        must(raft_restore_entry(raft, &entry) == 0, "entry");
    }
}

void disk_wipe(struct raft_sim *sim, uint32_t id)
{
    struct raft_sim_disk *disk = &sim->nodes[id].disk;
    drop(disk, disk->first);
    free(disk->entries);
    free(disk->snapshot);
    *disk = (struct raft_sim_disk){.first = 1, .pending_end = &disk->pending};
}

void disk_free(struct raft_sim *sim, uint32_t id)
{
    disk_crash(sim, id);
    disk_wipe(sim, id);
}
