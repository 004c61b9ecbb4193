/* SPDX-License-Identifier: BSD-3-Clause */
#include "lib/backup/frozen.h"
#include "lib/client/client_reason.h"

#include <stdlib.h>
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/kv/kv_scan_changes.h"
#include "engine/ring/range.h"
#include "engine/wire/level.h"
#include "lib/client/client_host.h"

#define LANES_MAX  16u
#define LOSSES_MAX 40u /* of the snapshot of one partition */
#define LOSS_NS    UINT64_C(50000000)
#define RETRY_NS   UINT64_C(100000000)

struct run {
    struct frozen_scan *scan;
    struct scanner scanner;
    uint32_t
        *rest; /* by partition: the range with which its unread part begins, or RING_NO_RANGE */
    enum torc_status failure;
};

bool frozen_has_items(const struct torc_client *client, uint16_t bucket)
{
    const struct ring_class *class = client_bucket_class(client, bucket);
    return class != NULL && client_ring_table(client)->level >= LEVEL_ACTIONS &&
           (class->service[0] == 0 || strcmp(class->service, "kv") == 0);
}

static bool say_failure(const struct run *run)
{
    const struct frozen_scan *scan = run->scan;
    const bool is_busy = !scanner_has_more(&run->scanner);
    char list[LIST_TEXT_BYTES];
    json_t *unread = json_array();
    for (uint32_t i = 0; i < scan->partitions; i++)
        if (run->rest[i] != RING_NO_RANGE)
            json_array_append_new(unread, json_integer(i));
    list_text(unread, list);
    json_decref(unread);
    return BACKUP_FAIL(scan->job,
        run->failure == TORC_STATUS_TIMED_OUT && !is_busy ? TORC_ETIMEDOUT : TORC_EREFUSED,
        "stopped after %u of %u partitions, without partition %s: %s; %s", scan->done,
        scan->partitions, list,
        is_busy ? "too many keys change during the scan, or the replicas keep changing"
                : client_reason(run->failure),
        is_busy ? "try again when fewer clients write" : "torc status shows the cluster");
}

static bool read_rest(struct run *run, struct scanner_part part)
{
    part.cursor = run->rest[part.number] * TORC_SCAN_PARTITION;
    return scanner_add(&run->scanner, part) || BACKUP_NO_MEMORY(run->scan->job);
}

/* True if no repetition and no other partition would get another answer. */
static bool is_final(enum torc_status status)
{
    return status == TORC_STATUS_NO_SERVICE || status == TORC_STATUS_INVALID ||
           status == TORC_STATUS_FORBIDDEN || status == TORC_STATUS_DENIED;
}

static bool take_failure(struct run *run, const struct scanner_batch *batch)
{
    struct frozen_scan *scan = run->scan;
    struct scanner_part part = batch->part;
    const bool again = batch->first.piece.again;
    if (batch->error != 0)
        return BACKUP_FAIL(scan->job, -batch->error, "%s",
            batch->error == -TORC_ENOMEM ? "out of memory" : torc_strerror(batch->error));
    run->failure = batch->first.piece.result.status;
    if (run->failure == TORC_STATUS_NO_BUCKET && scan->removed != NULL &&
        !scan->removed(scan->context))
        scan->done = scan->partitions;
    run->scanner.bucket = scan->client->bucket;
    part.losses += again || batch->last.moment.snapshot != 0;
    /* The reason, such as a node that joins, may last. */
    part.not_before_ns = client_now_ns() + (again ? part.losses * LOSS_NS : RETRY_NS);
    return (part.losses >= LOSSES_MAX || read_rest(run, part)) &&
           (!is_final(run->failure) || say_failure(run));
}

/* Reads the first record of a scan of items. False if the changes do not continue what the caller
 * has: they are since another version, of another chain epoch, or of a part of the partition. */
static bool take_moment(
    const struct frozen_scan *scan, struct frozen_partition *partition, uint64_t since)
{
    struct torc_bytes records = scanner_bytes(partition->first);
    struct item_record moment;
    if (item_record_next(&records, &moment) && moment.kind == KV_KIND_COUNTS &&
        moment.value.bytes == sizeof partition->since) {
        partition->moment.version = moment.head.version;
        memcpy(&partition->since, moment.value.data, sizeof partition->since);
    }
    return partition->since == 0 ||
           (partition->since == since && partition->range != RING_NO_RANGE &&
               (partition->moment.chain_epoch == scan->since[partition->number].chain_epoch ||
                   MUTANT(backup_mixes_histories)));
}

static bool take_batch(struct run *run, const struct scanner_batch *batch)
{
    struct frozen_scan *scan = run->scan;
    struct scanner_part part = batch->part;
    if (batch->first.piece.result.outcome != TORC_DONE)
        return take_failure(run, batch);
    struct frozen_partition partition = {.number = part.number,
        .is_last = batch->is_last,
        .range =
            batch->is_last && run->rest[part.number] == part.range ? part.range : RING_NO_RANGE,
        .moment.chain_epoch = batch->last.result.version >> KV_SCAN_ID_BITS,
        .first = &batch->first};
    for (const struct scanner_chunk *chunk = partition.first; chunk != NULL; chunk = chunk->next)
        partition.keys += chunk->piece.keys;
    part.since = 0;
    if (run->scanner.wants_items && !take_moment(scan, &partition, batch->part.since))
        return read_rest(run, part);
    run->rest[part.number] =
        batch->is_last ? RING_NO_RANGE : (uint32_t)(batch->last.cursor / TORC_SCAN_PARTITION);
    const bool is_taken = scan->take(scan->context, &partition);
    scan->done += batch->is_last;
    run->scanner.heard_ns = client_now_ns(); /* a pipe may have blocked for long */
    return is_taken && (batch->is_last || read_rest(run, part));
}

/* Reads partitions until none is left, or none answers any more. */
static bool read_all(struct run *run)
{
    const struct frozen_scan *scan = run->scan;
    struct scanner *scanner = &run->scanner;
    const uint64_t timeout_ns = scanner->scan.timeout_ns;
    const uint64_t patience_ns = timeout_ns > scan->patience_ns ? timeout_ns : scan->patience_ns;
    bool tells = patience_ns > 2 * timeout_ns;
    while (scan->done < scan->partitions && scanner_has_more(scanner) &&
           client_now_ns() - scanner->heard_ns <= patience_ns) {
        if (tells && client_now_ns() - scanner->heard_ns > timeout_ns) {
            backup_notice(scan->job, TORC_NOTICE_WAIT,
                "%u partitions do not answer; waiting for up to %g s",
                scan->partitions - scan->done, (double)patience_ns / 1e9);
            tells = false;
        }
        if (scan->tick != NULL)
            scan->tick(scan->context);
        if (scanner_step(scanner) != SCANNER_BATCH)
            torc_client_poll(scan->client, RETRY_NS);
        else if (!take_batch(run, &scanner->batch))
            return false;
    }
    if (scan->done == scan->partitions || scan->unread == NULL)
        return scan->done == scan->partitions || say_failure(run);
    for (uint32_t i = 0; i < scan->partitions; i++)
        if (run->rest[i] != RING_NO_RANGE)
            scan->unread(scan->context, i, run->rest[i]);
    return true;
}

int frozen_run(struct frozen_scan *scan)
{
    struct torc_client *client = scan->client;
    const struct ring_class *class = client_bucket_class(client, client->bucket);
    scan->partitions = class != NULL ? class->partitions : 0;
    scan->done = 0;
    scan->scan.frozen = true;
    scan->scan.timeout_ns = scan->job->options.timeout_ns;
    struct run run = {.scan = scan,
        .scanner = {.scan = scan->scan,
            .bucket = client->bucket,
            .client = client,
            .lanes_max = LANES_MAX,
            .wants_items = scan->scan.records && frozen_has_items(client, client->bucket),
            .heard_ns = client_now_ns()},
        .rest = calloc(scan->partitions + 1, sizeof *run.rest),
        .failure = TORC_STATUS_TIMED_OUT};
    bool fine = run.rest != NULL || BACKUP_NO_MEMORY(scan->job);
    scanner_begin_empty(&run.scanner);
    for (uint32_t i = 0; fine && class != NULL && i < scan->partitions; i++) {
        const uint64_t since = scan->since != NULL ? scan->since[i].version : 0;
        run.rest[i] = ring_range_of(class, i);
        fine = read_rest(
            &run, (struct scanner_part){.since = since, .range = run.rest[i], .number = i});
    }
    fine = fine && read_all(&run);
    scanner_end(&run.scanner);
    free(run.rest);
    return fine ? 0 : scan->job->error != 0 ? scan->job->error : -TORC_ESTOPPED;
}

/* ---- whole keys ---- */

static bool take_keys(void *items, const struct frozen_partition *partition)
{
    for (const struct scanner_chunk *chunk = partition->first; chunk != NULL; chunk = chunk->next)
        if (!items_add(items, scanner_bytes(chunk)))
            return false;
    return items_end(items);
}

int frozen_each_key(struct frozen_scan *scan, stored_take *take, void *context)
{
    scan->scan.records = true;
    scan->take = take_keys;
    scan->context = items_create(scan->job, take, context);
    const int status = scan->context != NULL ? frozen_run(scan) : -TORC_ENOMEM;
    items_destroy(scan->context);
    return status;
}
