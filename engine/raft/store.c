/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/raft/store.h"

#include <string.h>

#include "engine/base/assert.h"
#include "engine/raft/internal.h"
#include "engine/raft/store_internal.h"

#define STORE_PIECE_MIN   4096u /* a batch with less space than this for a piece is closed */
#define STORE_STATE_BYTES ((uint32_t)(sizeof(struct disk_record) + sizeof(struct raft_store_state)))
/* Raft counts an entry's payload and a struct raft_entry. Here it takes up to 47 bytes more. */
static_assert(
    RAFT_PERSIST_BYTES_MAX / sizeof(struct raft_entry) * (sizeof(struct raft_store_entry) + 23) +
            RAFT_ENTRY_BYTES_MAX + 64 <=
        STORE_JOB_BYTES,
    "a persist fits into a job");
static_assert(STORE_JOB_BYTES + 4096 < STORE_BATCH_BYTES, "a job fits into a batch");
static_assert(RAFT_PERSISTS_MAX <= RAFT_STORE_PERSISTS_MAX, "as many as raft has under way");

struct raft_store *raft_store_create(struct arena *arena, const struct raft_store_config *config)
{
    const struct disk_writer_config writer = {.identity = config->identity,
        .stream = TORC_DISK_STREAM_RAFT,
        .buffers = STORE_BUFFERS,
        .batch_bytes = STORE_BATCH_BYTES,
        .segment_bytes =
            config->segment_bytes == 0 ? RAFT_STORE_SEGMENT_BYTES : config->segment_bytes};
    TORC_ASSERT(writer.segment_bytes >= 2 * STORE_BATCH_BYTES);
    struct raft_store *store = ARENA_ARRAY(arena, struct raft_store, 1);
    struct store_segment *segment =
        ARENA_ARRAY(arena, struct store_segment, RAFT_STORE_SEGMENTS_MAX);
    struct store_truncate *truncate =
        ARENA_ARRAY(arena, struct store_truncate, STORE_TRUNCATES_MAX);
    uint8_t *records = arena_take(arena, (size_t)RAFT_STORE_PERSISTS_MAX * STORE_JOB_BYTES);
    struct disk_writer *disk = disk_writer_create(arena, &writer);
    if (store == NULL)
        return NULL;
    *store = (struct raft_store){.config = *config, .writer = disk, .segment = segment};
    store->config.segment_bytes = (uint32_t)writer.segment_bytes;
    store->truncate = truncate;
    for (uint32_t i = 0; i < RAFT_STORE_PERSISTS_MAX; i++)
        store->jobs[i].records = records + (size_t)i * STORE_JOB_BYTES;
    return store;
}

/* ---- taking a persist ---- */

static struct store_job *store_job(struct raft_store *store, uint32_t position)
{
    return &store->jobs[(store->job_first + position) % RAFT_STORE_PERSISTS_MAX];
}

static void job_add_entry(struct store_job *job, const struct raft_entry *entry)
{
    const struct raft_store_entry head = {
        .index = entry->index, .term = entry->term, .kind = entry->kind};
    const uint32_t bytes = (uint32_t)sizeof head + entry->bytes;
    TORC_ASSERT(job->used + 8 + wire_pad(bytes) <= STORE_JOB_BYTES);
    uint8_t *at = job->records + job->used;
    memcpy(at, &bytes, sizeof bytes);
    memcpy(at + 8, &head, sizeof head);
    if (entry->bytes > 0)
        memcpy(at + 8 + sizeof head, entry->data, entry->bytes);
    job->used += 8 + wire_pad(bytes);
    job->record_bytes += disk_record_bytes(bytes);
    job->last_index = entry->index;
}

void raft_store_persist(
    struct raft_store *store, const struct raft *raft, const struct raft_persist *persist)
{
    TORC_ASSERT(persist->token > store->persisted);
    TORC_ASSERT(store->job_count < RAFT_STORE_PERSISTS_MAX);
    struct store_job *job = store_job(store, store->job_count);
    *job = (struct store_job){.token = persist->token,
        .term = persist->term,
        .vote = persist->vote,
        .state = persist->state,
        .snapshot = persist->snapshot != NULL,
        .truncate_from = persist->truncate_from,
        .image_data = persist->snapshot_data,
        .record_bytes = STORE_STATE_BYTES,
        .records = job->records};
    if (job->truncate_from != 0)
        job->record_bytes += disk_record_bytes(sizeof(struct raft_store_truncate));
    if (persist->snapshot != NULL) {
        job->image = *persist->snapshot;
        job->record_bytes +=
            disk_record_bytes(sizeof(struct raft_store_snapshot)) + STORE_STATE_BYTES;
    }
    for (uint64_t i = 0; i < persist->count; i++) {
        const struct raft_entry entry = raft_entry(raft, persist->first + i);
        job_add_entry(job, &entry);
    }
    TORC_ASSERT(job->record_bytes + DISK_BATCH_OVERHEAD + STORE_STATE_BYTES <= STORE_BATCH_BYTES);
    store->job_count++;
}

/* ---- into batches ---- */

static struct store_batch *store_batch(struct raft_store *store, uint64_t number)
{
    return &store->batch[number % STORE_BUFFERS];
}

static void store_add(struct raft_store *store, uint16_t kind, const void *body, uint32_t bytes)
{
    memcpy(disk_writer_add(store->writer, kind, bytes), body, bytes);
}

static void store_add_state(struct raft_store *store)
{
    const struct raft_store_state state = {
        .term = store->term, .vote = store->vote, .first = store->first};
    store_add(store, RAFT_STORE_STATE, &state, sizeof state);
}

/*
 * Makes sure that the open batch has space for records of `bytes` together. False: not now.
 */
static bool store_open(struct raft_store *store, uint32_t bytes)
{
    struct disk_writer *writer = store->writer;
    const uint32_t head = sizeof(struct disk_record);
    if (disk_writer_is_open(writer) && disk_writer_free_bytes(writer) + head < bytes)
        (void)disk_writer_close(writer);
    if (disk_writer_is_open(writer))
        return true;
    if (disk_writer_free_bytes(writer) == 0)
        return false;
    *store_batch(store, disk_writer_batch(writer)) = (struct store_batch){.first = store->first};
    store_add_state(store);
    TORC_ASSERT(disk_writer_free_bytes(writer) + head >= bytes);
    return true;
}

static struct raft_store_snapshot store_image_head(const struct raft_image *image)
{
    return (struct raft_store_snapshot){
        .index = image->index, .term = image->term, .bytes = image->bytes, .crc = image->crc};
}

static void store_put_piece(struct raft_store *store, struct store_job *job)
{
    const struct raft_store_piece head = {
        .image = store_image_head(&job->image), .offset = job->image_offset};
    const uint64_t left = job->image.bytes - job->image_offset;
    uint32_t bytes = disk_writer_free_bytes(store->writer) - (uint32_t)sizeof head;
    if (bytes > left)
        bytes = (uint32_t)left;
    if (job->image_offset == 0)
        job->image_batch = disk_writer_batch(store->writer);
    uint8_t *at = disk_writer_add(store->writer, RAFT_STORE_PIECE, (uint32_t)sizeof head + bytes);
    memcpy(at, &head, sizeof head);
    memcpy(at + sizeof head, job->image_data + job->image_offset, bytes);
    job->image_offset += bytes;
}

/* Returns the oldest batch that is needed when the snapshot is complete: with one of its pieces, or
 * with an entry that it does not include. For synced batches, segments know the last entry. */
static uint64_t store_first(struct raft_store *store, const struct store_job *job)
{
    const uint64_t index = job->image.index;
    uint64_t first = job->image_batch;
    for (uint64_t batch = first; --batch > disk_writer_synced(store->writer);)
        if (store_batch(store, batch)->last_index > index)
            first = batch;
    for (uint32_t i = store->segments; i-- > 0;)
        if (store->segment[i].last_index > index && store->segment[i].listed.first_batch < first)
            first = store->segment[i].listed.first_batch;
    return first > store->first ? first : store->first;
}

/*
 * Completes a snapshot whose pieces are written. The same batch says which older batches are no
 * longer needed. So these can be removed, and what a crash leaves of them is no damage.
 */
static void store_put_snapshot(struct raft_store *store, struct store_job *job)
{
    struct store_batch *batch = store_batch(store, disk_writer_batch(store->writer));
    const struct raft_store_snapshot head = store_image_head(&job->image);
    if (job->image_batch == 0)
        job->image_batch = disk_writer_batch(store->writer);
    store_add(store, RAFT_STORE_SNAPSHOT, &head, sizeof head);
    store->first = batch->first = store_first(store, job);
    store_add_state(store);
}

/* Writes everything of a persist except a snapshot's pieces into one batch. */
static void store_put_records(struct raft_store *store, struct store_job *job)
{
    struct store_batch *batch = store_batch(store, disk_writer_batch(store->writer));
    if (job->truncate_from != 0) {
        const struct raft_store_truncate truncate = {.from = job->truncate_from};
        store_add(store, RAFT_STORE_TRUNCATE, &truncate, sizeof truncate);
    }
    if (job->state) {
        store->term = job->term;
        store->vote = job->vote;
        store_add_state(store);
    }
    if (job->snapshot)
        store_put_snapshot(store, job);
    uint32_t bytes;
    for (uint32_t at = 0; at < job->used; at += 8 + wire_pad(bytes)) {
        memcpy(&bytes, job->records + at, sizeof bytes);
        store_add(store, RAFT_STORE_ENTRY, job->records + at + 8, bytes);
    }
    if (job->last_index > batch->last_index)
        batch->last_index = job->last_index;
    job->batch = disk_writer_batch(store->writer);
}

static bool store_put(struct raft_store *store, struct store_job *job)
{
    while (job->snapshot && job->image_offset < job->image.bytes) {
        if (!store_open(store, STORE_PIECE_MIN))
            return false;
        store_put_piece(store, job);
    }
    if (!store_open(store, job->record_bytes))
        return false;
    store_put_records(store, job);
    return true;
}

void raft_store_confirm(struct raft_store *store)
{
    disk_writer_turn(store->writer);
    store->confirm_due = true;
}

void raft_store_suspect(struct raft_store *store)
{
    store->proven = disk_writer_batch(store->writer);
    store->first_synced = 0;
    raft_store_confirm(store);
}

bool raft_store_proven(const struct raft_store *store)
{
    return disk_writer_synced(store->writer) >= store->proven;
}

uint32_t raft_store_requests(
    struct raft_store *store, struct torc_disk_request *request, uint32_t max)
{
    /* Removes only the oldest segment, since recovery counts batches without gaps. */
    if (store->segments >= 2 && store->writer->remove == 0 &&
        store->segment[1].listed.first_batch <= store->first_synced)
        (void)disk_writer_remove(store->writer, store->segment[0].listed.segment);
    if (store->confirm_due)
        store->confirm_due = !store_open(store, 0);
    while (store->job_put < store->job_count && store_put(store, store_job(store, store->job_put)))
        store->job_put++;
    (void)disk_writer_close(store->writer);
    return disk_writer_requests(store->writer, request, max);
}

/* ---- completions ---- */

bool raft_store_complete(struct raft_store *store, const struct torc_disk_completion *done)
{
    const uint64_t before = disk_writer_synced(store->writer);
    if (!disk_writer_complete(store->writer, done))
        return false;
    if (done->what == TORC_DISK_START && done->outcome == TORC_DISK_OK)
        store->lacks_space = done->error != 0;
    /* A segment beyond the maximum is not noted, and stays until the next start. */
    if (done->what == TORC_DISK_START && done->outcome == TORC_DISK_OK &&
        store->segments < RAFT_STORE_SEGMENTS_MAX)
        store->segment[store->segments++] =
            (struct store_segment){.listed = {.segment = done->segment,
                                       .first_batch = done->batch,
                                       .bytes = store->config.segment_bytes}};
    /* So does a segment that could not be removed. Recovery ignores it. */
    if (done->what == TORC_DISK_DELETE) {
        store->segments--;
        memmove(store->segment, store->segment + 1, store->segments * sizeof *store->segment);
    }
    for (uint64_t number = before + 1; number <= disk_writer_synced(store->writer); number++) {
        const struct store_batch *batch = store_batch(store, number);
        struct store_segment *segment = &store->segment[store->segments - 1];

        store->first_synced = batch->first;
        if (batch->last_index > segment->last_index)
            segment->last_index = batch->last_index;
    }
    const uint64_t synced = disk_writer_synced(store->writer);
    while (store->job_put > 0 && store_job(store, 0)->batch <= synced) {
        store->persisted = store_job(store, 0)->token;
        store->job_first = (store->job_first + 1) % RAFT_STORE_PERSISTS_MAX;
        store->job_count--;
        store->job_put--;
    }
    return true;
}

uint64_t raft_store_persisted(const struct raft_store *store)
{
    return store->persisted;
}

enum disk_writer_state raft_store_state(const struct raft_store *store)
{
    return disk_writer_state(store->writer);
}

int raft_store_error(const struct raft_store *store)
{
    return store->writer->error;
}

uint64_t raft_store_tick(struct raft_store *store, uint64_t now_ns)
{
    if (raft_store_state(store) != DISK_WRITER_NO_SPACE) {
        store->retry_ns = 0;
        return UINT64_MAX;
    }
    /* the clock may have gone back by an hour */
    if (store->retry_ns == 0 || store->retry_ns > now_ns + RAFT_STORE_RETRY_NS) {
        store->retry_ns = now_ns + RAFT_STORE_RETRY_NS;
    } else if (now_ns >= store->retry_ns) {
        store->retry_ns = 0;
        disk_writer_retry(store->writer);
        return UINT64_MAX;
    }
    return store->retry_ns;
}

/*
 * Rule J12 (A full disk costs no vote). When a segment has taken the last space that the driver had
 * kept, a snapshot makes the older segments unnecessary, and one of them becomes the next segment.
 * Otherwise this voter would soon stop confirming entries, and the crash of one more would leave no
 * majority. The snapshot waits until it includes every entry of those segments. A state that
 * nearly fills a segment would only use up the space sooner. Planted bugs:
 * full_disk_costs_vote.
 */
bool raft_store_asks_for_snapshot(struct raft_store *store, struct raft *raft)
{
    const uint32_t bytes_max = store->config.segment_bytes / 4 * 3;
    if (!store->lacks_space || raft_current(raft)->image.bytes > bytes_max)
        return false;
    for (uint32_t i = 0; i + 1 < store->segments; i++)
        if (store->segment[i].last_index > raft->applied)
            return false;
    store->lacks_space = false;
    return true;
}

uint64_t raft_store_bytes(const struct raft_store *store)
{
    return (uint64_t)store->segments * store->config.segment_bytes;
}

const struct disk_writer *raft_store_writer(const struct raft_store *store)
{
    return store->writer;
}

const struct raft_store_report *raft_store_report(const struct raft_store *store)
{
    return &store->report;
}
