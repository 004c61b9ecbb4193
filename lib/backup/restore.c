/* SPDX-License-Identifier: BSD-3-Clause
 *
 * restore: the file is read twice. The first pass checks it, and finds its highest version. Then
 * the buckets are created, each partition raises its versions above that one, and the second pass
 * puts the keys, many at a time.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include <torc/scan.h>

#include "engine/ring/range.h"
#include "engine/wire/level.h"
#include "lib/backup/key_writer.h"
#include "lib/backup/restore.h"
#include "lib/client/client_host.h"

/* Programs may remember versions that were given between the backup and the loss of the cluster. So
 * versions begin this far above the file's highest. */
#define VERSIONS_SKIPPED (UINT64_C(1) << 30)

struct restore {
    struct cli *cli;
    struct torc_client *client;
    struct backup_reader reader;
    struct backup_summary summary;
    struct backup_bar bar;
    struct restore_buckets buckets;
    uint64_t ended, now_ms;
    struct key_writer writer;
};

/* ---- keys ---- */

/* Returns the cluster's id of a bucket that the file describes. */
static uint16_t bucket_of(const struct restore *restore, uint16_t id_in_file)
{
    return restore->buckets.id[restore->summary.index[id_in_file] - 1];
}

static bool put(void *context, const struct stored_key *stored)
{
    struct restore *restore = context;
    struct key_writer *writer = &restore->writer;
    if (restore->summary.index[stored->bucket] == 0)
        return true;
    if (stored->expiry_ms != 0 && stored->expiry_ms <= restore->now_ms) {
        restore->ended++;
        return true;
    }
    struct stored_key key = *stored;
    key.bucket = bucket_of(restore, stored->bucket);
    backup_bar_draw(
        &restore->bar, writer->keys + restore->ended, restore->summary.keys + 1, writer->keys);
    if (key.type == TORC_TYPE_STRING)
        return key_writer_put(writer, &key);
    const bool is_whole =
        key_writer_begin(writer, &key) && stored_key_walk(stored, key_writer_add, writer);
    return key_writer_end(writer, is_whole ? &key : NULL) && is_whole;
}

static int say_failure(const struct restore *restore)
{
    const struct key_writer *writer = &restore->writer;
    cli_say(restore->cli,
        "stopped after %" PRIu64 " of %" PRIu64
        " keys%s%s: %s; torc restore --overwrite begins again",
        writer->keys, restore->summary.end.keys, *writer->failed_key != 0 ? ", at " : "",
        writer->failed_key, key_writer_reason(writer));
    return writer->failure.status == TORC_STATUS_TIMED_OUT ? CLI_UNREACHABLE : CLI_NO;
}

static void settle(struct restore *restore)
{
    (void)key_writer_settle(&restore->writer);
}

static int put_all(struct restore *restore)
{
    restore->bar = backup_bar_begin(restore->cli);
    const bool fine = backup_each_key(&restore->reader, put, restore);
    settle(restore);
    backup_bar_draw(&restore->bar, 1, 1, 0);
    if (restore->writer.failure.outcome != 0)
        return say_failure(restore);
    return fine ? CLI_DONE : CLI_NO;
}

/* ---- versions ---- */

static void note_raise(void *context, const struct torc_called *called)
{
    struct key_writer *writer = context;
    if (called->result.outcome != TORC_DONE && writer->failure.outcome == 0)
        writer->failure = called->result;
}

static bool raise_partition(struct restore *restore, uint16_t bucket, const char *key)
{
    const struct torc_call call = {.operation = TORC_OPERATION_DELETE,
        .flags = TORC_CALL_RESTORES,
        .bucket = bucket,
        .key = key,
        .key_bytes = strlen(key),
        .argument = restore->writer.used_up,
        .timeout_ns = restore->writer.timeout_ns};
    int code;
    while ((code = torc_client_call(restore->client, &call, note_raise, &restore->writer)) ==
           -TORC_EAGAIN)
        torc_client_poll(restore->client, RESTORE_PATIENCE_NS);
    return code == 0 || CLI_FAIL(restore->cli, false, "%s", torc_strerror(code));
}

/*
 * Tells each partition of a bucket which versions are used up, by deletes of keys that do not
 * exist. Such keys are found by trying. They begin with a number, so that a delimiter cannot give
 * all of them the same part.
 */
static bool raise_versions(struct restore *restore, uint16_t bucket, uint32_t partitions)
{
    char(*keys)[24] = calloc(partitions, sizeof *keys);
    uint8_t *seen = calloc(UINT16_MAX + 1, 1);
    uint32_t found = 0;
    bool fine = keys != NULL && seen != NULL;
    for (uint64_t i = 0; fine && found < partitions; i++) {
        uint32_t partition;
        const int bytes = snprintf(keys[found], sizeof keys[found], "%" PRIu64 "\ntorc", i);
        fine = client_locate(
                   restore->client, bucket, keys[found], (size_t)bytes, NULL, &partition) == 0;
        if (!fine || seen[(uint16_t)partition] != 0) /* its upper half is the class */
            continue;
        seen[(uint16_t)partition] = 1;
        fine = raise_partition(restore, bucket, keys[found++]);
    }
    settle(restore);
    free(seen);
    free(keys);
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
    settle(restore);
}

/* Begins again if partitions were divided meanwhile, since only one half may have been told. */
static bool raise_group(struct restore *restore, uint16_t bucket)
{
    const struct ring_class *class;
    uint32_t told = 0;
    while ((class = client_bucket_class(restore->client, bucket)) != NULL &&
           class->partitions != told && restore->writer.failure.outcome == 0) {
        told = class->partitions;
        if (!raise_versions(restore, bucket, told))
            return false;
        probe_partitions(restore, bucket, told);
    }
    return true;
}

/* Raises the versions of all partitions that will have keys. */
static int raise_all(struct restore *restore)
{
    bool seen[RING_CLASSES_MAX] = {false};
    for (uint32_t i = 0; i < restore->summary.buckets; i++) {
        const struct ring *ring = client_ring_table(restore->client);
        const struct ring_bucket *bucket =
            ring_bucket_find(ring->bucket, ring->buckets, restore->buckets.id[i]);
        if (bucket == NULL || seen[bucket->class])
            continue;
        seen[bucket->class] = true;
        if (!raise_group(restore, bucket->id))
            return CLI_NO;
        if (restore->writer.failure.outcome != 0)
            return say_failure(restore);
    }
    return CLI_DONE;
}

/* ---- the whole ---- */

static void report(const struct restore *restore)
{
    const struct backup_summary *summary = &restore->summary;
    backup_say_gaps(restore->cli, summary);
    if (!restore->cli->json) {
        printf("restored %" PRIu64 " keys", restore->writer.keys);
        if (restore->ended != 0)
            printf("; %" PRIu64 " others had expired", restore->ended);
        if (summary->gaps != NULL)
            printf("; the backup is INCOMPLETE");
        else if (*backup_selection_text(summary) != 0)
            printf("; the backup is a selection");
        printf("%s\n", backup_selection_text(summary));
        return;
    }
    json_t *json = json_object();
    cli_set_number(json, "keys", restore->writer.keys);
    cli_set_number(json, "ended", restore->ended);
    json_object_set(json, "buckets_created", restore->buckets.created);
    json_object_set(json, "buckets_changed", restore->buckets.changed);
    json_object_set(json, "buckets_differing", restore->buckets.differing);
    backup_set_gaps(json, summary);
    cli_print_json(json);
}

static int restore_file(struct restore *restore)
{
    restore->now_ms = cli_wall_ms() / 1000 * 1000;
    restore->writer.used_up = restore->summary.end.highest + VERSIONS_SKIPPED;
    if (restore->writer.used_up > WIRE_RESTORED_MAX)
        restore->writer.used_up = WIRE_RESTORED_MAX;
    restore->writer.timeout_ns = restore->cli->timeout_ns > RESTORE_PATIENCE_NS
                                     ? restore->cli->timeout_ns
                                     : RESTORE_PATIENCE_NS;
    restore->writer.client = restore->buckets.client = restore->client;
    if (restore->summary.collections != 0 &&
        client_ring_table(restore->client)->level < LEVEL_ACTIONS)
        return CLI_FAIL(restore->cli, CLI_NO,
            "the backup has collections, which this cluster cannot store yet: run torc upgrade "
            "finish, and repeat the command");
    int status = restore_buckets(&restore->buckets);
    if (status == CLI_DONE)
        status = raise_all(restore);
    if (status == CLI_DONE)
        status = put_all(restore);
    if (status != CLI_DONE)
        return status;
    report(restore);
    return restore->summary.gaps != NULL ? CLI_INCOMPLETE : CLI_DONE;
}

int run_restore(struct cli *cli)
{
    struct restore *restore = calloc(1, sizeof *restore);
    int status = CLI_NO;
    if (restore == NULL || !backup_open(&restore->reader, cli, cli->argument[0])) {
        free(restore);
        return status;
    }
    restore->cli = cli;
    restore->buckets = (struct restore_buckets){.cli = cli,
        .file = &restore->summary,
        .created = json_array(),
        .changed = json_array(),
        .differing = json_array()};
    if (backup_check(&restore->reader, &restore->summary) &&
        (restore->client = cli_connect(cli, &status)) != NULL)
        status = restore_file(restore);
    torc_client_close(restore->client);
    json_decref(restore->buckets.created);
    json_decref(restore->buckets.changed);
    json_decref(restore->buckets.differing);
    backup_summary_free(&restore->summary);
    backup_close(&restore->reader);
    free(restore);
    return status;
}
