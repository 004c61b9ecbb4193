/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/host/storage/storage.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <torc/error.h>

#include "drivers/host/storage/storage_read.h"

#define STORAGE_REQUESTS     32u
#define STORAGE_COMPLETIONS  32u
#define STORAGE_PAUSE_NS     1000000000u /* until a failed copy is tried again */
#define STORAGE_PAUSE_MAX_NS 3600000000000u

struct host_storage {
    struct torc_disk *disk;
    struct raft_store *store;
    struct disk_mirror mirror; /* writes the log to both copies */
    void *memory;
    struct raft *raft; /* of the last persist; NULL: there was none */
    uint64_t again_ns, pause_ns;
    uint64_t well_ns; /* since when both copies work; 0: one does not */
    uint64_t damaged; /* batches that one copy had lost at start */
    /* requests that the driver has not taken yet */
    struct torc_disk_request request[STORAGE_REQUESTS];
    uint32_t requests;
    enum disk_writer_state reported; /* `why` is about this state */
    bool reported_alone;
    char why[256];
};

struct host_storage *host_storage_create(struct torc_disk *disk)
{
    const struct raft_store_config config = {.identity = disk->identity};
    struct host_storage *storage = calloc(1, sizeof *storage);
    struct arena arena;
    if (storage == NULL)
        return NULL;
    storage->disk = disk;
    arena_init(&arena, NULL, 0);
    (void)raft_store_create(&arena, &config);
    const size_t bytes = arena.used;
    /* calloc leaves pages untouched, and a node seldom fills all of these buffers. */
    storage->memory = calloc(1, bytes + ARENA_ALIGN);
    if (storage->memory == NULL) {
        free(storage);
        return NULL;
    }
    const size_t padding = ARENA_ALIGN - (uintptr_t)storage->memory % ARENA_ALIGN;
    arena_init(&arena, (uint8_t *)storage->memory + padding, bytes);
    storage->store = raft_store_create(&arena, &config);
    disk_mirror_begin(&storage->mirror, TORC_DISK_STREAM_RAFT, TORC_DISK_STREAM_COPY);
    return storage;
}

void host_storage_destroy(struct host_storage *storage)
{
    free(storage->memory);
    free(storage);
}

uint64_t host_storage_disk(const struct torc_disk *disk)
{
    uint64_t halves[2];
    memcpy(halves, disk->identity.disk, sizeof halves);
    const uint64_t number = halves[0] ^ halves[1] * UINT64_C(0x9E3779B97F4A7C15);
    return number != 0 ? number : 1;
}

const char *host_storage_why(const struct host_storage *storage)
{
    return storage->why;
}

const struct raft_store *host_storage_store(const struct host_storage *storage)
{
    return storage->store;
}

/* ---- start ---- */

static void storage_explain(struct host_storage *storage, int error)
{
    const struct raft_store_report *report = raft_store_report(storage->store);
    const char *what = error == -TORC_ECONFIG  ? disk_head_text(report->fault.head)
                       : error == -TORC_EIO    ? "is damaged, and so is its copy"
                       : error == -TORC_ENOMEM ? "holds more than fits into memory"
                                               : "contains records that this release does not know";
    (void)snprintf(storage->why, sizeof storage->why,
        "Raft's log: segment %" PRIu64 " %s (at byte %" PRIu64 ", %" PRIu64 " batches lost); "
        "so this node cannot know how it voted: remove the member and add it again with an empty "
        "data_dir",
        report->fault.segment, what, report->fault.offset, report->damaged);
}

/* Reports batches that one copy has lost. The other one has them. */
static void storage_tell_mended(struct host_storage *storage, const struct storage_read *read)
{
    storage->damaged = read->damaged;
    if (read->damaged > 0)
        (void)snprintf(storage->why, sizeof storage->why,
            "Raft's log: %" PRIu64
            " batches are damaged in one of its two copies, the first in segment %" PRIu64
            "; the other one has them, so nothing is lost",
            read->damaged, read->first_segment);
}

/* Returns 1 if the log had anything, else 0; or an error. */
static int storage_recover(
    struct host_storage *storage, struct raft *raft, const struct storage_read *read)
{
    uint8_t *image = malloc(read->bytes + 1); /* no snapshot is larger than the log */
    if (image == NULL)
        return -TORC_ENOMEM;
    const int error = raft_store_recover(storage->store, raft, &read->merged, image, read->bytes);
    free(image);
    if (error == 0)
        return raft_store_report(storage->store)->empty ? 0 : 1;
    storage_explain(storage, error);
    return error;
}

/* Begins a new segment in both copies, and a snapshot. Then no old segment is needed. */
static void storage_begin_anew(struct host_storage *storage)
{
    raft_store_confirm(storage->store);
    raft_snapshot_renew(storage->raft);
}

int host_storage_restore(void *context, struct raft *raft)
{
    struct host_storage *storage = context;
    struct storage_read read;
    int result = storage_read(&read, storage->disk);
    if (result == 0)
        result = storage_recover(storage, raft, &read);
    if (result > 0) {
        storage->raft = raft;
        storage_tell_mended(storage, &read);
    }
    if (result > 0 && read.lacked > 0) {
        storage_begin_anew(storage);
        raft_store_suspect(storage->store);
    }
    storage_read_free(&read);
    if (result < 0 && storage->why[0] == '\0')
        (void)snprintf(storage->why, sizeof storage->why,
            "Raft's log cannot be read: %s; check data_dir and its disk", torc_strerror(result));
    return result;
}

/* ---- running ---- */

static void storage_ask(struct host_storage *storage)
{
    struct torc_disk_request one;
    for (;;) {
        while (storage->requests + DISK_COPIES <= STORAGE_REQUESTS &&
               raft_store_requests(storage->store, &one, 1) > 0)
            storage->requests +=
                disk_mirror_ask(&storage->mirror, &one, storage->request + storage->requests);
        if (storage->requests == 0)
            return;
        const uint32_t taken =
            storage->disk->ops->submit(storage->disk, storage->request, storage->requests);
        storage->requests -= taken;
        memmove(storage->request, storage->request + taken,
            storage->requests * sizeof *storage->request);
        if (taken == 0)
            return;
    }
}

static void storage_fetch(struct host_storage *storage)
{
    struct torc_disk_completion done[STORAGE_COMPLETIONS], answer;
    uint32_t count;
    for (uint32_t which = 0; which < DISK_COPIES; which++) {
        while ((count = storage->disk->ops->complete(
                    storage->disk, storage->mirror.stream[which], done, STORAGE_COMPLETIONS)) > 0) {
            for (uint32_t i = 0; i < count; i++) {
                if (disk_mirror_complete(&storage->mirror, &done[i], &answer))
                    (void)raft_store_complete(storage->store, &answer);
            }
        }
    }
}

/* Tries a failed copy again. The pause doubles until the copy has worked for as long. */
static void storage_look_after_copies(struct host_storage *storage, uint64_t now_ns)
{
    if (!disk_mirror_alone(&storage->mirror)) {
        storage->again_ns = 0;
        if (storage->well_ns == 0)
            storage->well_ns = now_ns;
        else if (now_ns - storage->well_ns >= storage->pause_ns)
            storage->pause_ns = 0;
        return;
    }
    storage->well_ns = 0;
    if (storage->again_ns == 0) {
        storage->pause_ns = storage->pause_ns == 0 ? STORAGE_PAUSE_NS : 2 * storage->pause_ns;
        if (storage->pause_ns > STORAGE_PAUSE_MAX_NS)
            storage->pause_ns = STORAGE_PAUSE_MAX_NS;
        storage->again_ns = now_ns + storage->pause_ns;
    } else if (now_ns >= storage->again_ns) {
        storage->again_ns = 0;
        storage_begin_anew(storage);
    }
}

static void storage_tell(struct host_storage *storage)
{
    const enum disk_writer_state state = raft_store_state(storage->store);
    const bool alone = disk_mirror_alone(&storage->mirror);
    if (state == storage->reported && alone == storage->reported_alone)
        return;
    storage->reported = state;
    storage->reported_alone = alone;
    storage->why[0] = '\0';
    if (state == DISK_WRITER_NO_SPACE)
        (void)snprintf(storage->why, sizeof storage->why,
            "Raft's log waits: no space left on the disk of data_dir: free some");
    else if (state == DISK_WRITER_DEAD)
        (void)snprintf(storage->why, sizeof storage->why,
            "Raft's log cannot be written: %s; replace the disk",
            strerror(raft_store_error(storage->store)));
    else if (alone)
        (void)snprintf(storage->why, sizeof storage->why,
            "Raft's log is written once, not twice: %s cannot be written; the node tries again, "
            "but check the disk",
            storage->mirror.open == 1 ? "its copy" : "the first of its copies");
}

static void storage_move(struct host_storage *storage)
{
    storage_fetch(storage);
    storage_ask(storage);
    storage_tell(storage);
}

void host_storage_persist(void *context, struct raft *raft, const struct raft_persist *persist)
{
    struct host_storage *storage = context;
    storage->raft = raft;
    storage_fetch(storage);
    raft_store_persist(storage->store, raft, persist);
    storage_move(storage);
}

int host_storage_proven(void *context)
{
    struct host_storage *storage = context;
    storage_move(storage);
    if (raft_store_state(storage->store) == DISK_WRITER_DEAD)
        return -TORC_EIO;
    return raft_store_proven(storage->store);
}

uint64_t host_storage_persisted(void *context, bool *lost)
{
    struct host_storage *storage = context;
    storage_move(storage);
    *lost = raft_store_state(storage->store) == DISK_WRITER_DEAD;
    return raft_store_persisted(storage->store);
}

int host_storage_lock(void *context, uint16_t level)
{
    struct torc_disk *disk = ((struct host_storage *)context)->disk;
    return disk->ops->lock(disk, level);
}

uint64_t host_storage_tick(struct host_storage *storage, uint64_t now_ns)
{
    const uint64_t wake_ns = raft_store_tick(storage->store, now_ns);
    storage_look_after_copies(storage, now_ns);
    if (storage->raft != NULL && raft_store_asks_for_snapshot(storage->store, storage->raft))
        raft_snapshot_renew(storage->raft);
    storage_move(storage);
    return wake_ns;
}

void host_storage_renew(struct host_storage *storage)
{
    if (storage->raft != NULL)
        storage_begin_anew(storage);
}

void host_storage_stats(const struct host_storage *storage, uint64_t *damaged, uint64_t *failures)
{
    *damaged = storage->damaged;
    *failures = storage->mirror.failures;
}
