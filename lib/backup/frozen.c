/* SPDX-License-Identifier: BSD-3-Clause */
#include "lib/backup/frozen.h"
#include "lib/client/client_reason.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "engine/base/mutant.h"
#include "engine/kv/kv_scan_changes.h"
#include "engine/ring/range.h"
#include "engine/wire/level.h"
#include "lib/client/client_host.h"
#include "lib/client/client_scan.h"

#define READERS_MAX  16u
#define AGAIN_MAX    40u /* times that one partition is begun anew */
#define AGAIN_NS     UINT64_C(50000000)
#define BUFFERED_MAX (UINT64_C(256) << 20) /* then no other partition begins */
#define TRY_AGAIN_NS UINT64_C(100000000)
#define LOOK_AHEAD   256u /* partitions */
#define NO_CORE      UINT32_MAX

/* Reads one partition at a time. */
struct reader {
    struct run *run;
    struct frozen_partition partition;
    struct frozen_chunk *last;
    struct torc_scan scan;
    struct frozen_moment since;
    uint32_t core;          /* that it asks */
    uint64_t not_before_ns; /* after a failure */
    bool used, asks, whole, failed;
};

enum phase { PHASE_WAITS, PHASE_READING, PHASE_TAKEN, PHASE_TOO_BUSY };

/* Of a partition as it was when the scan began. If it is divided, its parts come one by one. */
struct progress {
    uint32_t range; /* all of it */
    uint32_t rest;  /* the range with which the unread part begins */
    uint8_t phase;  /* enum phase */
    uint8_t again;  /* times that its snapshot was lost */
    bool wants_all; /* its changes were of no use */
};

struct run {
    struct frozen_scan *scan;
    struct reader reader[READERS_MAX];
    struct progress *progress; /* [partitions] */
    uint32_t roots;
    uint32_t next;     /* the partition whose turn it is */
    uint32_t left;     /* partitions that wait or are being read */
    uint64_t buffered; /* bytes in chunks */
    uint64_t heard_ns; /* when a piece came last */
    struct torc_result failure;
    bool no_memory, has_items;
};

/* ---- received pieces ---- */

static void forget(struct reader *reader)
{
    while (reader->partition.first != NULL) {
        struct frozen_chunk *next = reader->partition.first->next;
        free(reader->partition.first);
        reader->run->buffered -= sizeof *next;
        reader->partition.first = next;
    }
    reader->last = NULL;
    reader->partition.keys = 0;
}

static void keep(struct reader *reader, const void *bytes, uint32_t count)
{
    struct frozen_chunk *chunk = reader->last;
    if (count == 0)
        return;
    if (chunk == NULL || sizeof chunk->data - chunk->bytes < count) {
        chunk = malloc(sizeof *chunk);
        reader->run->no_memory |= chunk == NULL;
        if (chunk == NULL)
            return;
        chunk->next = NULL;
        chunk->bytes = 0;
        reader->run->buffered += sizeof *chunk;
        if (reader->last != NULL)
            reader->last->next = chunk;
        else
            reader->partition.first = chunk;
        reader->last = chunk;
    }
    memcpy(chunk->data + chunk->bytes, bytes, count);
    chunk->bytes += count;
}

static void take_piece(void *context, const struct torc_scanned *piece)
{
    struct reader *reader = context;
    struct run *run = reader->run;
    reader->asks = false;
    if (piece->result.outcome != TORC_DONE) {
        uint8_t *again = &run->progress[reader->partition.number].again;
        *again += piece->again || reader->scan.moment.snapshot != 0;
        run->failure = piece->result;
        /* Others may go on meanwhile. The reason, such as a node that joins, may last. */
        reader->not_before_ns = client_now_ns() + (piece->again ? *again * AGAIN_NS : TRY_AGAIN_NS);
        reader->failed = true;
        forget(reader);
        return;
    }
    run->heard_ns = client_now_ns();
    reader->partition.moment.chain_epoch = piece->result.version >> KV_SCAN_ID_BITS;
    reader->partition.keys += piece->keys;
    keep(reader, piece->result.value, piece->result.value_bytes);
    reader->scan.cursor = piece->cursor;
    reader->scan.moment = piece->moment;
    reader->whole = piece->moment.snapshot == 0;
}

/* ---- choosing partitions ---- */

/* The core that answers for a partition; NO_CORE: none does now. */
static uint32_t core_of(const struct run *run, uint32_t partition)
{
    const struct torc_client *client = run->scan->client;
    const struct ring *ring = client_ring_table(client);
    const struct ring_bucket *bucket =
        ring_bucket_find(ring->bucket, ring->buckets, client->bucket);
    if (bucket == NULL)
        return NO_CORE;
    const struct ring_class *class = &ring->class[bucket->class];
    const uint32_t place =
        class->first + ring_range_partition(class, run->progress[partition].rest);
    const uint32_t length = ring->chain_length[place];
    if (length == 0)
        return NO_CORE;
    const struct ring_replica tail = ring_chain(ring, place)[length - 1];
    return (uint32_t)tail.member << 16 | tail.worker;
}

static bool is_read_from(const struct run *run, uint32_t core)
{
    for (uint32_t i = 0; i < READERS_MAX; i++)
        if (run->reader[i].used && run->reader[i].core == core)
            return true;
    return false;
}

/* Returns a waiting partition whose core is free, or else `partitions`. Partitions take turns, so
 * that one which fails keeps no other from its core. */
static uint32_t next_partition(struct run *run)
{
    const uint32_t partitions = run->scan->partitions;
    for (uint32_t i = 0, looks = 0; i < partitions && looks < LOOK_AHEAD; i++) {
        const uint32_t partition = (run->next + i) % partitions;
        if (run->progress[partition].phase != PHASE_WAITS)
            continue;
        if (!is_read_from(run, core_of(run, partition))) {
            run->next = partition;
            return partition;
        }
        if (++looks == LOOK_AHEAD)
            run->next = partition;
    }
    return partitions;
}

/* ---- the loop ---- */

static int say_failure(const struct run *run)
{
    const struct frozen_scan *scan = run->scan;
    char list[LIST_TEXT_BYTES];
    json_t *unread = json_array();
    for (uint32_t i = 0; i < scan->partitions; i++)
        if (run->progress[i].phase != PHASE_TAKEN)
            json_array_append_new(unread, json_integer(i));
    const enum torc_status status =
        run->failure.outcome != 0 ? run->failure.status : TORC_STATUS_TIMED_OUT;
    BACKUP_FAIL(scan->job,
        status == TORC_STATUS_TIMED_OUT && run->left != 0 ? TORC_ETIMEDOUT : TORC_EREFUSED,
        "stopped after %u of %u partitions, without partition %s: %s%s", scan->done,
        scan->partitions, list_text(unread, list),
        run->left == 0 ? "too many keys change during the scan, or the replicas keep changing"
                       : client_reason(status),
        run->left == 0 ? "; try again when fewer clients write"
                       : "; torc status shows the cluster");
    json_decref(unread);
    return scan->job->error;
}

static void release(struct reader *reader, enum phase phase)
{
    forget(reader);
    reader->used = false;
    reader->run->progress[reader->partition.number].phase = (uint8_t)phase;
    reader->run->left -= phase != PHASE_WAITS;
}

/* Reads the first record of a scan of items. False if the changes do not continue what the caller
 * has: they are since another version, of another chain epoch, or of a part of the partition. */
static bool take_moment(struct reader *reader)
{
    struct frozen_partition *partition = &reader->partition;
    struct item_record moment;
    if (partition->first == NULL)
        return true;
    struct torc_bytes records = {partition->first->data, partition->first->bytes};
    if (item_record_next(&records, &moment) && moment.kind == KV_KIND_COUNTS &&
        moment.value.bytes == sizeof partition->since) {
        partition->moment.version = moment.head.version;
        memcpy(&partition->since, moment.value.data, sizeof partition->since);
    }
    const bool is_same_chain = partition->moment.chain_epoch == reader->since.chain_epoch ||
                               MUTANT(backup_mixes_histories);
    return partition->since == 0 || (partition->since == reader->since.version && is_same_chain &&
                                        partition->range != RING_NO_RANGE);
}

static int hand_over(struct reader *reader)
{
    struct run *run = reader->run;
    struct frozen_scan *scan = run->scan;
    struct frozen_partition *partition = &reader->partition;
    struct progress *progress = &run->progress[partition->number];
    const uint32_t rest = (uint32_t)(reader->scan.cursor / TORC_SCAN_PARTITION);
    const bool is_last =
        reader->scan.cursor == 0 || !ring_range_is_within(run->roots, rest, progress->range);
    partition->is_last = is_last;
    partition->range =
        is_last && progress->rest == progress->range ? progress->range : RING_NO_RANGE;
    progress->wants_all = true;
    if (run->has_items && !take_moment(reader)) {
        release(reader, PHASE_WAITS);
        return 0;
    }
    progress->rest = rest;
    const bool taken = scan->take(scan->context, partition);
    run->heard_ns = client_now_ns(); /* a pipe may have blocked for long */
    release(reader, is_last ? PHASE_TAKEN : PHASE_WAITS);
    scan->done += is_last;
    return taken ? 0 : -TORC_ESTOPPED;
}

/* Asks for the next piece, or hands the partition over. Returns 0, or how the scan ends. */
static int go_on(struct reader *reader, uint64_t now_ns)
{
    struct run *run = reader->run;
    struct frozen_scan *scan = run->scan;
    const uint32_t partition = reader->partition.number;
    if (reader->whole)
        return hand_over(reader);
    if (now_ns < reader->not_before_ns)
        return 0;
    if (reader->failed) {
        release(reader, run->progress[partition].again < AGAIN_MAX ? PHASE_WAITS : PHASE_TOO_BUSY);
        run->next = partition + 1;
        return 0;
    }
    const int code = client_scan(scan->client, &reader->scan,
        run->has_items ? &reader->since.version : NULL, take_piece, reader);
    reader->asks = code == 0;
    if (code == 0 || code == -TORC_EAGAIN)
        return 0;
    return (BACKUP_FAIL(scan->job, TORC_EREFUSED, "%s", torc_strerror(code)), code);
}

/* Gives partitions to idle readers. Returns as go_on does. */
static int find_work(struct run *run, uint64_t now_ns)
{
    int status = 0;
    for (uint32_t i = 0; i < READERS_MAX && run->buffered < BUFFERED_MAX && status == 0; i++) {
        struct reader *reader = &run->reader[i];
        if (reader->used)
            continue;
        const uint32_t partition = next_partition(run);
        if (partition == run->scan->partitions)
            break;
        run->progress[partition].phase = PHASE_READING;
        *reader = (struct reader){.run = run,
            .partition.number = partition,
            .scan = run->scan->scan,
            .core = core_of(run, partition),
            .used = true};
        if (run->scan->since != NULL && !run->progress[partition].wants_all)
            reader->since = run->scan->since[partition];
        reader->scan.cursor = run->progress[partition].rest * TORC_SCAN_PARTITION;
        status = go_on(reader, now_ns);
    }
    return status;
}

/* True if the bucket was removed, and no other bucket of its partitions is left to read. */
static bool is_removed(struct run *run)
{
    const struct frozen_scan *scan = run->scan;
    if (run->failure.status != TORC_STATUS_NO_BUCKET || scan->removed == NULL)
        return false;
    run->failure = (struct torc_result){0};
    return !scan->removed(scan->context);
}

/* True if no repetition and no other partition would get another answer. */
static bool is_final(enum torc_status status)
{
    return status == TORC_STATUS_NO_SERVICE || status == TORC_STATUS_INVALID ||
           status == TORC_STATUS_FORBIDDEN || status == TORC_STATUS_DENIED;
}

static int turn(struct run *run)
{
    const uint64_t now_ns = client_now_ns();
    int status = 0;
    if (run->scan->tick != NULL)
        run->scan->tick(run->scan->context);
    if (run->no_memory)
        return (BACKUP_NO_MEMORY(run->scan->job), -TORC_ENOMEM);
    if (is_removed(run)) {
        run->scan->done = run->scan->partitions;
        run->left = 0;
        return 0;
    }
    if (is_final(run->failure.status))
        return say_failure(run);
    for (uint32_t i = 0; i < READERS_MAX && status == 0; i++)
        if (run->reader[i].used && !run->reader[i].asks)
            status = go_on(&run->reader[i], now_ns);
    if (status == 0)
        status = find_work(run, now_ns);
    if (run->left != 0)
        torc_client_poll(run->scan->client, TRY_AGAIN_NS);
    return status;
}

/* Reads partitions until none is left, or none answers any more. */
static int read_all(struct run *run)
{
    const struct frozen_scan *scan = run->scan;
    const uint64_t timeout_ns = scan->job->options.timeout_ns;
    const uint64_t patience_ns = timeout_ns > scan->patience_ns ? timeout_ns : scan->patience_ns;
    int status = 0;
    bool tells = patience_ns > 2 * timeout_ns;
    while (status == 0 && run->left != 0 && client_now_ns() - run->heard_ns <= patience_ns) {
        if (tells && client_now_ns() - run->heard_ns > timeout_ns) {
            backup_notice(scan->job, TORC_NOTICE_WAIT,
                "%u partitions do not answer; waiting for up to %g s", run->left,
                (double)patience_ns / 1e9);
            tells = false;
        }
        status = turn(run);
    }
    while (torc_client_pending(scan->client) > 0) /* they have pointers to the readers */
        torc_client_poll(scan->client, TRY_AGAIN_NS);
    for (uint32_t i = 0; i < READERS_MAX; i++)
        if (run->reader[i].used)
            forget(&run->reader[i]);
    if (status != 0 || scan->done >= scan->partitions)
        return status;
    if (scan->unread == NULL)
        return say_failure(run);
    for (uint32_t i = 0; i < scan->partitions; i++)
        if (run->progress[i].phase != PHASE_TAKEN)
            scan->unread(scan->context, i, run->progress[i].rest);
    return 0;
}

bool frozen_has_items(const struct torc_client *client, uint16_t bucket)
{
    const struct ring_class *class = client_bucket_class(client, bucket);
    return class != NULL && client_ring_table(client)->level >= LEVEL_ACTIONS &&
           (class->service[0] == 0 || strcmp(class->service, "kv") == 0);
}

int frozen_run(struct frozen_scan *scan)
{
    const struct ring_class *class = client_bucket_class(scan->client, scan->client->bucket);
    scan->partitions = class != NULL ? class->partitions : 0;
    scan->done = 0;
    scan->scan.frozen = true;
    scan->scan.timeout_ns = scan->job->options.timeout_ns;
    struct run run = {.scan = scan,
        .progress = calloc(scan->partitions + 1, sizeof *run.progress),
        .roots = class != NULL ? ring_roots(class) : 1,
        .left = scan->partitions,
        .has_items = scan->scan.records && frozen_has_items(scan->client, scan->client->bucket),
        .heard_ns = client_now_ns()};
    for (uint32_t i = 0; run.progress != NULL && i < scan->partitions; i++)
        run.progress[i].range = run.progress[i].rest = ring_range_of(class, i);
    const int status =
        run.progress != NULL ? read_all(&run) : (BACKUP_NO_MEMORY(scan->job), -TORC_ENOMEM);
    free(run.progress);
    return status;
}

/* ---- whole keys ---- */

static bool take_keys(void *items, const struct frozen_partition *partition)
{
    for (const struct frozen_chunk *chunk = partition->first; chunk != NULL; chunk = chunk->next)
        if (!items_add(items, (struct torc_bytes){chunk->data, chunk->bytes}))
            return false;
    return items_end(items);
}

int frozen_each_key(struct frozen_scan *scan, stored_take *take, void *context)
{
    scan->scan.records = true;
    scan->take = take_keys;
    scan->context = items_create(scan->job, take, context);
    const int status = scan->context != NULL ? frozen_run(scan) : -TORC_ESTOPPED;
    items_destroy(scan->context);
    return status;
}
