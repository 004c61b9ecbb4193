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

#include "drivers/client/client_host.h"
#include "engine/ring/range.h"
#include "tools/cli/restore.h"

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
    uint64_t used_up; /* versions up to it */
    uint64_t keys, ended, now_ms;
    struct torc_result failure; /* of the first key that was not restored */
    struct long_record *record; /* that lacks its end; NULL: none */
};

/* A record whose value comes in parts. */
struct long_record {
    struct restore *restore;
    uint32_t key_bytes, value_bytes, filled;
    uint64_t expiry_ms;
    uint16_t bucket;
    uint8_t bytes[]; /* key, value */
};

/* ---- one record ---- */

/* Returns the cluster's id of a bucket that the file describes. */
static uint16_t bucket_of(const struct restore *restore, uint16_t id_in_file)
{
    return restore->buckets.id[restore->summary.index[id_in_file] - 1];
}

/* True, and the key is counted, if it has expired. */
static bool has_ended(struct restore *restore, uint64_t expiry_ms)
{
    const bool ended = expiry_ms != 0 && expiry_ms <= restore->now_ms;
    restore->ended += ended;
    return ended;
}

static void restored(void *context, const struct torc_called *called)
{
    struct restore *restore = context;
    if (called->result.outcome == TORC_DONE)
        restore->keys += called->result.status == TORC_STATUS_OK;
    else if (restore->failure.outcome == 0)
        restore->failure = called->result;
}

static void restored_long(void *context, const struct torc_called *called)
{
    struct long_record *record = context;
    restored(record->restore, called);
    free(record);
}

static bool submit(struct restore *restore, const struct torc_call *call,
    torc_called_callback callback, void *context)
{
    int code;
    while ((code = torc_client_call(restore->client, call, callback, context)) == -TORC_EAGAIN)
        torc_client_poll(restore->client, RESTORE_PATIENCE_NS);
    if (code == 0)
        return true;
    cli_say(restore->cli, "%s", torc_strerror(code));
    return false;
}

/* A call for a record of a bucket here. */
static struct torc_call call_of(const struct restore *restore, enum torc_operation operation,
    uint16_t bucket, const void *key, size_t key_bytes)
{
    const uint64_t timeout_ns = restore->cli->timeout_ns;
    return (struct torc_call){.operation = (uint16_t)operation,
        .flags = TORC_CALL_RESTORES,
        .bucket = bucket,
        .key = key,
        .key_bytes = key_bytes,
        .argument = restore->used_up,
        .timeout_ns = timeout_ns > RESTORE_PATIENCE_NS ? timeout_ns : RESTORE_PATIENCE_NS};
}

static bool put_long(struct restore *restore)
{
    struct long_record *record = restore->record;
    struct torc_call call =
        call_of(restore, TORC_OPERATION_PUT, record->bucket, record->bytes, record->key_bytes);
    call.value = record->bytes + record->key_bytes;
    call.value_bytes = record->value_bytes;
    call.expiry = record->expiry_ms;
    restore->record = NULL;
    const bool ended = has_ended(restore, record->expiry_ms);
    if (!ended && submit(restore, &call, restored_long, record))
        return true;
    free(record);
    return ended;
}

/* The first part of a value, or another. */
static bool put_part(struct restore *restore, const struct torc_scanned_record *part)
{
    struct long_record *record = restore->record;
    if (part->key_bytes != 0) {
        free(record);
        record = restore->record = malloc(sizeof *record + part->key_bytes + part->value_total);
        if (record == NULL) {
            cli_say(restore->cli, "out of memory");
            return false;
        }
        *record = (struct long_record){.restore = restore,
            .key_bytes = (uint32_t)part->key_bytes,
            .value_bytes = part->value_total,
            .expiry_ms = part->expiry_ms,
            .bucket = bucket_of(restore, part->bucket)};
        memcpy(record->bytes, part->key, part->key_bytes);
    }
    if (record == NULL || part->value_from != record->filled ||
        part->value_bytes > record->value_bytes - record->filled) {
        cli_say(restore->cli,
            "%s: parts of a value are missing before byte %" PRIu64 "; restore another backup",
            restore->reader.path, restore->reader.at);
        return false;
    }
    memcpy(record->bytes + record->key_bytes + record->filled, part->value, part->value_bytes);
    record->filled += part->value_bytes;
    return record->filled != record->value_bytes || put_long(restore);
}

static bool put(struct restore *restore, const struct torc_scanned_record *record)
{
    if (restore->summary.index[record->bucket] == 0)
        return true;
    if (record->value_bytes != record->value_total)
        return put_part(restore, record);
    if (has_ended(restore, record->expiry_ms))
        return true;
    struct torc_call call = call_of(restore, TORC_OPERATION_PUT, bucket_of(restore, record->bucket),
        record->key, record->key_bytes);
    call.value = record->value;
    call.value_bytes = record->value_bytes;
    call.expiry = record->expiry_ms;
    return submit(restore, &call, restored, restore);
}

/* ---- all of them ---- */

static int say_failure(const struct restore *restore)
{
    const struct torc_result *result = &restore->failure;
    cli_say(restore->cli,
        "stopped after %" PRIu64 " of %" PRIu64 " keys: %s; torc restore --overwrite begins again",
        restore->keys, restore->summary.end.keys, cli_reason(result->status));
    return result->status == TORC_STATUS_TIMED_OUT ? CLI_UNREACHABLE : CLI_NO;
}

static void settle(const struct restore *restore)
{
    while (torc_client_pending(restore->client) > 0)
        torc_client_poll(restore->client, RESTORE_PATIENCE_NS);
}

/* The keys of the block that was read last. */
static bool put_block(struct restore *restore)
{
    const uint32_t head = sizeof(struct backup_partition);
    const struct torc_scanned piece = {.result = {.value = restore->reader.body + head,
                                           .value_bytes = restore->reader.block.bytes - head}};
    struct torc_scanned_record record = {0};
    bool fine = true;
    while (fine && restore->failure.outcome == 0 && torc_scanned_record_next(&piece, &record))
        fine = put(restore, &record);
    settle(restore); /* the calls have pointers to the block */
    return fine;
}

static int put_all(struct restore *restore)
{
    struct backup_reader *reader = &restore->reader;
    restore->bar = backup_bar_begin(restore->cli);
    bool fine = true;
    while (fine && restore->failure.outcome == 0 && backup_read(reader)) {
        if (reader->block.kind == BACKUP_RECORDS)
            fine = put_block(restore);
        backup_bar_draw(&restore->bar, reader->at, reader->bytes, restore->keys);
    }
    backup_bar_draw(&restore->bar, 1, 1, 0);
    free(restore->record);
    if (restore->failure.outcome != 0)
        return say_failure(restore);
    return fine && reader->ended ? CLI_DONE : CLI_NO;
}

/* ---- versions ---- */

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
        const struct torc_call call =
            call_of(restore, TORC_OPERATION_DELETE, bucket, keys[found], (size_t)bytes);
        found++;
        fine = submit(restore, &call, restored, restore);
    }
    settle(restore);
    restore->keys = 0;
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
           class->partitions != told && restore->failure.outcome == 0) {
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
        if (restore->failure.outcome != 0)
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
        printf("restored %" PRIu64 " keys", restore->keys);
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
    cli_set_number(json, "keys", restore->keys);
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
    restore->used_up = restore->summary.end.highest + VERSIONS_SKIPPED;
    if (restore->used_up > WIRE_RESTORED_MAX)
        restore->used_up = WIRE_RESTORED_MAX;
    restore->buckets.client = restore->client;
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
