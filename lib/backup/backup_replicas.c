/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Saves partitions of which no snapshot can be read, as in a cluster without a leader. A replica
 * answers reads of level local without a lease. So this file lists the keys by a scan of that
 * level, and asks for the value and the expiry of each.
 */
#include <stdlib.h>
#include <string.h>

#include "engine/ring/range.h"
#include "lib/backup/backup_counts.h"
#include "lib/backup/backup_source.h"
#include "lib/backup/collection_read.h"
#include "lib/backup/frozen.h"
#include "lib/backup/item_table.h"
#include "lib/client/client_host.h"
#include "lib/client/scanner.h"

#define ROUNDS_MAX 16u /* of calls for a key that keeps changing; then the last answers count */

enum step { STEP_GET, STEP_LOOK, STEP_DONE, STEP_GONE, STEP_FAILED, STEP_COLLECTION };

struct key {
    struct torc_scanned_record record; /* owns its value */
    enum step step;
    uint32_t member; /* that answered the get */
    bool has_look;   /* false for a service, whose operation of that number is its own */
};

/* ---- keys ---- */

static void take_value(void *context, const struct torc_called *called)
{
    struct key *key = context;
    const struct torc_result *result = &called->result;
    if (result->status == TORC_STATUS_WRONG_TYPE && key->has_look) {
        key->step = STEP_COLLECTION;
        return;
    }
    if (result->status != TORC_STATUS_OK) {
        key->step = result->outcome == TORC_DONE ? STEP_GONE : STEP_FAILED;
        return;
    }
    void *value = malloc(result->value_bytes + 1);
    free((void *)key->record.value);
    key->record.value = value;
    key->record.value_bytes = (uint32_t)result->value_bytes;
    key->record.version = result->version;
    key->member = called->member;
    key->step = value == NULL ? STEP_FAILED : key->has_look ? STEP_LOOK : STEP_DONE;
    if (value != NULL && result->value_bytes != 0)
        memcpy(value, result->value, result->value_bytes);
}

/* The expiry belongs to the value only if both have the same version. */
static void take_expiry(void *context, const struct torc_called *called)
{
    struct key *key = context;
    const struct torc_result *result = &called->result;
    if (result->status != TORC_STATUS_OK) {
        key->step = result->outcome == TORC_DONE ? STEP_GONE : STEP_FAILED;
        return;
    }
    key->record.expiry_ms = torc_result_look(result).expiry_ms;
    key->step = result->version == key->record.version ? STEP_DONE : STEP_GET;
}

static void ask(const struct backup_group *group, struct key *key)
{
    const bool looks = key->step == STEP_LOOK;
    const struct torc_call call = {.operation = looks ? TORC_OPERATION_LOOK : TORC_OPERATION_GET,
        .bucket = key->record.bucket,
        .key = key->record.key,
        .key_bytes = key->record.key_bytes,
        .to = looks ? TORC_TO_MEMBER : TORC_TO_ANY,
        .member = looks ? key->member : 0,
        .level = TORC_READ_LOCAL,
        .timeout_ns = group->writer->job->options.timeout_ns};
    int code;
    while ((code = torc_client_call(group->client, &call, looks ? take_expiry : take_value, key)) ==
           -TORC_EAGAIN)
        torc_client_poll(group->client, call.timeout_ns);
    if (code != 0)
        key->step = STEP_FAILED;
}

/* Runs an action on a collection in memory. */
static bool build(
    struct backup_group *group, struct table_pages *pages, const struct torc_action *action)
{
    uint8_t out[TORC_ID_BYTES];
    struct kv_elements_run run = {.budget = {KV_LIST_STEPS, TORC_LIST_ELEMENTS_MAX, KV_LIST_PAGES},
        .out = out,
        .out_bytes = sizeof out,
        .long_value = group->long_value};
    struct torc_done done = {0};
    return kv_elements_act(&pages->pages, &run, action, &done);
}

/* A replica gives the elements of a collection, but not its pages. So they are built again. */
static bool save_collection(struct backup_group *group, uint32_t partition, const struct key *key)
{
    struct collection read = {.key = {key->record.key, key->record.key_bytes},
        .bucket = key->record.bucket,
        .level = TORC_READ_LOCAL,
        .with_groups = true,
        .timeout_ns = group->writer->job->options.timeout_ns};
    const enum torc_status status = collection_read(group->client, &read).status;
    struct item_table table = {0};
    struct table_pages pages;
    struct torc_element element;
    table_pages_open(&pages, &table, read.bucket, read.key);
    bool is_built = status == TORC_STATUS_OK, fine = true;
    for (struct torc_bytes rest = read.elements; is_built && torc_elements_next(&rest, &element);) {
        const struct torc_action action = collection_action(read.type, &element);
        is_built = build(group, &pages, &action);
    }
    if (is_built && read.type == TORC_TYPE_STREAM)
        is_built = build(group, &pages,
            &(struct torc_action){.verb = TORC_DO_APPEND,
                .type = TORC_TYPE_STREAM,
                .flags = TORC_NO_VALUES,
                .name = {read.last_id, sizeof read.last_id}});
    if (!is_built && status != TORC_STATUS_NOT_FOUND)
        group->reason[partition] = BACKUP_UNREACHABLE;
    for (const struct table_item *item = NULL;
         is_built && fine && (item = item_table_next(&table, item)) != NULL;)
        fine = backup_write_key(group->writer, partition,
            &(struct torc_scanned_record){.key = item->bytes,
                .key_bytes = item->key_bytes,
                .value = table_item_value(item).data,
                .value_bytes = item->value_bytes,
                .bucket = item->bucket,
                .version = read.version,
                .expiry_ms = item->is_page ? 0 : read.expiry_ms},
            item->is_page ? KV_KIND_PAGE : KV_KIND_COLLECTION);
    item_table_clear(&table);
    collection_free(&read);
    return fine;
}

/* Saves the keys of a piece. Marks the partition if one cannot be read. */
static bool save_keys(struct backup_group *group, const struct backup_bucket *bucket,
    uint32_t partition, const struct torc_scanned *piece)
{
    struct key *keys = calloc(piece->keys + 1, sizeof *keys);
    struct torc_scanned_key name = {0};
    uint32_t count = 0;
    bool fine = true;
    if (keys == NULL)
        return BACKUP_NO_MEMORY(group->writer->job);
    while (count < piece->keys && torc_scanned_next(piece, &name))
        keys[count++] = (struct key){
            .record = {.key = name.key, .key_bytes = name.key_bytes, .bucket = bucket->id},
            .has_look = strcmp(bucket->service, "kv") == 0};
    for (uint32_t round = 0; round < ROUNDS_MAX; round++) {
        for (uint32_t i = 0; i < count; i++)
            if (keys[i].step <= STEP_LOOK)
                ask(group, &keys[i]);
        while (torc_client_pending(group->client) > 0)
            torc_client_poll(group->client, group->writer->job->options.timeout_ns);
    }
    for (uint32_t i = 0; i < count; i++) {
        if (keys[i].step == STEP_FAILED)
            group->reason[partition] = BACKUP_UNREACHABLE;
        else if (keys[i].step == STEP_COLLECTION)
            fine = fine && save_collection(group, partition, &keys[i]);
        else if (keys[i].step != STEP_GONE)
            fine =
                fine && backup_write_key(group->writer, partition, &keys[i].record, KV_KIND_STRING);
        free((void *)keys[i].record.value);
    }
    free(keys);
    return fine;
}

/* ---- partitions ---- */

/* Saves a bucket's keys in the partitions that have this reason, or as many as can be read. All are
 * asked at once, so that those whose replicas are silent cost one timeout together. */
static bool save_bucket(
    struct backup_group *group, const struct backup_bucket *bucket, uint8_t reason)
{
    struct backup_writer *writer = group->writer;
    struct scanner scanner = {.scan = {.prefix = group->prefix,
                                  .prefix_bytes = strlen(group->prefix),
                                  .level = TORC_READ_LOCAL,
                                  .timeout_ns = writer->job->options.timeout_ns},
        .bucket = bucket->id,
        .client = group->client,
        .lanes_max = group->partitions};
    bool fine = true;
    scanner_begin_empty(&scanner);
    for (uint32_t p = 0; p < group->partitions && fine; p++) {
        const struct scanner_part part = {
            .cursor = group->rest[p] * TORC_SCAN_PARTITION, .range = group->range[p], .number = p};
        fine = group->reason[p] != reason || scanner_add(&scanner, part) ||
               BACKUP_NO_MEMORY(writer->job);
    }
    for (const struct scanner_batch *batch; fine && (batch = scanner_next(&scanner)) != NULL;) {
        const struct torc_scanned *piece = &batch->piece;
        const uint32_t p = batch->part.number;
        if (piece->result.outcome != TORC_DONE && piece->result.status != TORC_STATUS_NO_BUCKET)
            group->reason[p] = BACKUP_UNREACHABLE;
        if (group->reason[p] != reason)
            continue;
        writer->partitions += bucket->id == group->bucket[0] &&
                              batch->part.cursor == group->rest[p] * TORC_SCAN_PARTITION;
        fine = save_keys(group, bucket, p, piece) &&
               backup_progress(writer->job, writer->partitions * FROZEN_STEPS,
                   (group->all_partitions + 1) * FROZEN_STEPS, writer->summary.keys);
    }
    scanner_end(&scanner);
    return fine;
}

bool backup_replicas(struct backup_group *group)
{
    const struct backup_summary *file = &group->writer->summary;
    const struct ring *ring = client_ring_table(group->client);
    const struct ring_class *class = client_bucket_class(group->client, group->client->bucket);
    const char *service = file->bucket[file->index[group->bucket[0]] - 1].service;
    const uint8_t reason = strcmp(service, "kv") == 0 ? BACKUP_UNCONFIRMED : BACKUP_NO_EXPIRIES;
    for (uint32_t p = 0; p < group->partitions && class != NULL; p++)
        if (group->reason[p] == BACKUP_UNREACHABLE &&
            backup_has_replica(ring, class->first + ring_range_partition(class, group->rest[p])))
            group->reason[p] = reason;
    for (uint32_t i = 0; i < group->buckets; i++)
        if (!save_bucket(group, &file->bucket[file->index[group->bucket[i]] - 1], reason))
            return false;
    return true;
}
