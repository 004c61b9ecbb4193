/* SPDX-License-Identifier: BSD-3-Clause
 *
 * restore: the file is read twice. The first pass checks it, and finds its highest version. Then
 * the buckets are created, each partition raises its versions above that one, and the second pass
 * puts the keys, many at a time. Tables take two more passes (restore_tables.h).
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include <torc/scan.h>

#include "drivers/os.h"
#include "engine/ring/range.h"
#include "engine/wire/level.h"
#include "lib/backup/key_writer.h"
#include "lib/backup/restore_tables.h"
#include "lib/client/client_host.h"

/* Programs may remember versions that were given between the backup and the loss of the cluster. So
 * versions begin this far above the file's highest. */
#define VERSIONS_SKIPPED (UINT64_C(1) << 30)

struct restore {
    struct backup_job *job;
    struct torc_client *client;
    const struct backup_summary *file;
    struct restore_buckets buckets;
    struct restore_tables *tables;
    enum restore_turn turn;
    bool has_shards;
    uint64_t ended, now_ms;
    struct key_writer writer;
};

/* ---- keys ---- */

/* Returns the cluster's id of a bucket that the file describes. */
static uint16_t bucket_of(const struct restore *restore, uint16_t id_in_file)
{
    return restore->buckets.id[restore->file->index[id_in_file] - 1];
}

static bool put(void *context, const struct stored_key *stored)
{
    struct restore *restore = context;
    struct key_writer *writer = &restore->writer;
    if (restore->file->index[stored->bucket] == 0)
        return true;
    const enum restore_turn turn = restore_tables_turn(restore->tables, stored);
    restore->has_shards |= turn == RESTORE_SHARDS;
    writer->keys += turn == RESTORE_NEVER && restore->turn == RESTORE_FIRST;
    if (turn != restore->turn)
        return true;
    if (stored->expiry_ms != 0 && stored->expiry_ms <= restore->now_ms) {
        restore->ended++;
        return true;
    }
    struct stored_key key = *stored;
    key.bucket = bucket_of(restore, stored->bucket);
    if (!backup_progress(
            restore->job, writer->keys + restore->ended, restore->file->keys + 1, writer->keys))
        return false;
    if (key.type == TORC_TYPE_STRING)
        return key_writer_put(writer, &key);
    const bool is_whole =
        key_writer_begin(writer, &key) && stored_key_walk_dense(stored, key_writer_add, writer);
    return key_writer_end(writer, is_whole ? &key : NULL) && is_whole;
}

static bool say_failure(const struct restore *restore)
{
    const struct key_writer *writer = &restore->writer;
    return BACKUP_FAIL(restore->job,
        writer->failure.status == TORC_STATUS_TIMED_OUT ? TORC_ETIMEDOUT : TORC_EREFUSED,
        "stopped after %" PRIu64 " of %" PRIu64
        " keys%s%s: %s; torc restore --overwrite begins again",
        writer->keys, restore->file->end.keys, *writer->failed_key != 0 ? ", at " : "",
        writer->failed_key, key_writer_reason(writer));
}

/* ---- versions ---- */

/*
 * Tells each partition of a bucket which versions are used up, by deletes of keys that do not
 * exist. Such keys are found by trying. They begin with a number, so that a delimiter cannot give
 * all of them the same part.
 */
static bool raise_versions(struct restore *restore, uint16_t bucket, uint32_t partitions)
{
    bool is_told[TORC_PARTITIONS_MAX] = {false};
    for (uint64_t i = 0; partitions > 0; i++) {
        char text[32];
        const struct torc_bytes key = {
            text, (size_t)snprintf(text, sizeof text, "%" PRIu64 "\ntorc", i)};
        uint32_t partition; /* its upper half is the class */
        if (client_locate(restore->client, bucket, text, key.bytes, NULL, &partition) != 0)
            return BACKUP_FAIL(restore->job, TORC_EREFUSED, "a bucket was removed meanwhile");
        if (is_told[(uint16_t)partition])
            continue;
        is_told[(uint16_t)partition] = true;
        partitions--;
        if (!key_writer_delete(&restore->writer, bucket, key))
            break;
    }
    const bool fine = key_writer_settle(&restore->writer);
    restore->writer.failed_key[0] = 0; /* it is none of the user's */
    return fine;
}

static void note_probe(void *context, const struct torc_scanned *scanned)
{
    (void)context, (void)scanned;
}

/* Scans the last place of each partition. From that the client learns of all earlier divisions. */
static void probe_partitions(struct restore *restore, uint16_t bucket, uint32_t partitions)
{
    struct torc_client *client = restore->client;
    const struct ring_class *class;
    (void)torc_client_use(client, bucket);
    for (uint32_t p = 0; p < partitions && (class = client_bucket_class(client, bucket)) != NULL;
         p++) {
        const struct torc_scan scan = {
            .cursor = (ring_range_of(class, p) + 1) * TORC_SCAN_PARTITION - 1,
            .count = true,
            .level = TORC_READ_LINEARIZABLE,
            .timeout_ns = RESTORE_PATIENCE_NS};
        while (torc_client_scan(client, &scan, note_probe, restore) == -TORC_EAGAIN)
            torc_client_poll(client, RESTORE_PATIENCE_NS);
    }
    (void)key_writer_settle(&restore->writer);
}

/* Begins again if partitions were divided meanwhile, since only one half may have been told. */
static bool raise_group(struct restore *restore, uint16_t bucket)
{
    const struct ring_class *class;
    uint32_t told = 0;
    while ((class = client_bucket_class(restore->client, bucket)) != NULL &&
           class->partitions != told) {
        told = class->partitions;
        if (!raise_versions(restore, bucket, told))
            return false;
        probe_partitions(restore, bucket, told);
    }
    return true;
}

/* Raises the versions of all partitions that will have keys. */
static bool raise_all(struct restore *restore)
{
    bool seen[RING_CLASSES_MAX] = {false};
    for (uint32_t i = 0; i < restore->file->buckets; i++) {
        const struct ring *ring = client_ring_table(restore->client);
        const struct ring_bucket *bucket =
            ring_bucket_find(ring->bucket, ring->buckets, restore->buckets.id[i]);
        if (bucket == NULL || seen[bucket->class])
            continue;
        seen[bucket->class] = true;
        if (!raise_group(restore, bucket->id))
            return false;
    }
    return true;
}

/* ---- the whole ---- */

static bool put_all(struct restore *restore, struct backup_reader *reader)
{
    restore->tables = restore_tables_survey(&restore->buckets, reader, &restore->writer);
    if (restore->tables == NULL || !raise_all(restore) || !restore_tables_clear(restore->tables) ||
        !backup_each_key(reader, put, restore) || !key_writer_settle(&restore->writer))
        return false;
    restore->turn = RESTORE_SHARDS;
    return (!restore->has_shards || backup_each_key(reader, put, restore)) &&
           restore_tables_publish(restore->tables);
}

bool restore_file(
    struct backup_reader *reader, struct torc_client *client, struct restore_report *report)
{
    struct backup_job *job = reader->job;
    const uint64_t used_up = reader->summary->highest + VERSIONS_SKIPPED,
                   timeout_ns = job->options.timeout_ns;
    if (reader->summary->collections != 0 && client_ring_table(client)->level < LEVEL_ACTIONS)
        return BACKUP_FAIL(job, TORC_EREFUSED,
            "the backup has collections, which this cluster cannot store yet: run torc upgrade "
            "finish, and repeat the command");
    struct restore *restore = calloc(1, sizeof *restore);
    if (restore == NULL)
        return BACKUP_NO_MEMORY(job);
    restore->job = restore->buckets.job = job;
    restore->file = restore->buckets.file = reader->summary;
    restore->client = restore->buckets.client = restore->writer.client = client;
    restore->buckets.report = report;
    restore->now_ms = os_clock_ns(CLOCK_REALTIME) / 1000000000 * 1000;
    restore->writer.used_up = used_up < WIRE_RESTORED_MAX ? used_up : WIRE_RESTORED_MAX;
    restore->writer.timeout_ns =
        timeout_ns > RESTORE_PATIENCE_NS ? timeout_ns : RESTORE_PATIENCE_NS;
    const bool has_buckets = restore_buckets(&restore->buckets);
    bool fine = has_buckets && put_all(restore, reader);
    const bool is_written = key_writer_settle(&restore->writer);
    if (fine && is_written)
        restore_groups(&restore->buckets);
    if (has_buckets)
        restore_compare(&restore->buckets);
    if (!is_written)
        fine = say_failure(restore);
    report->keys = restore->writer.keys;
    report->ended = restore->ended;
    restore_tables_destroy(restore->tables);
    free(restore);
    return fine && backup_progress(job, 1, 1, report->keys);
}
