/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/cli/frozen.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "drivers/client/client_host.h"

#define READERS_MAX  16u
#define AGAIN_MAX    40u /* times that one partition is begun anew */
#define AGAIN_NS     UINT64_C(50000000)
#define BUFFERED_MAX (UINT64_C(256) << 20) /* then no other partition begins */
#define PATIENCE_NS  UINT64_C(30000000000) /* long enough for a cluster to replace a failed node */
#define TRY_AGAIN_NS UINT64_C(100000000)
#define LOOK_AHEAD   256u /* partitions */
#define NO_CORE      UINT32_MAX

/* Reads one partition at a time. */
struct reader {
    struct run *run;
    struct frozen_partition partition;
    struct frozen_chunk *last;
    struct torc_scan scan;
    uint32_t core; /* that it asks */
    uint32_t again;
    uint64_t not_before_ns; /* after a failure */
    bool used, asks, whole;
};

struct run {
    struct frozen_scan *scan;
    struct reader reader[READERS_MAX];
    uint8_t *begun;    /* [partitions] */
    uint32_t first;    /* all before it are begun */
    uint64_t buffered; /* bytes in chunks */
    uint64_t heard_ns; /* when a piece came last */
    struct torc_result failure;
    bool no_memory;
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

static void begin_anew(struct reader *reader)
{
    forget(reader);
    reader->scan.cursor = reader->partition.number * TORC_SCAN_PARTITION;
    reader->scan.moment = (struct torc_moment){0};
}

static void take_piece(void *context, const struct torc_scanned *piece)
{
    struct reader *reader = context;
    struct run *run = reader->run;
    reader->asks = false;
    if (piece->result.outcome != TORC_DONE) {
        reader->again += piece->again;
        run->failure = piece->result;
        /* Others may go on meanwhile. The reason, such as a node that joins, may last. */
        reader->not_before_ns =
            cli_now_ns() + (piece->again ? reader->again * AGAIN_NS : TRY_AGAIN_NS);
        begin_anew(reader);
        return;
    }
    run->heard_ns = cli_now_ns();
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
    const uint32_t place = ring->class[bucket->class].first + partition;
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

/* One of the next partitions that are still to be read, from a core that is free; else
 * `partitions`. */
static uint32_t next_partition(struct run *run)
{
    const uint32_t partitions = run->scan->partitions;
    while (run->first < partitions && run->begun[run->first] != 0)
        run->first++;
    for (uint32_t i = run->first; i < partitions && i - run->first < LOOK_AHEAD; i++)
        if (run->begun[i] == 0 && !is_read_from(run, core_of(run, i)))
            return i;
    return partitions;
}

static void find_work(struct run *run)
{
    for (uint32_t i = 0; i < READERS_MAX && run->buffered < BUFFERED_MAX; i++) {
        struct reader *reader = &run->reader[i];
        if (reader->used)
            continue;
        const uint32_t partition = next_partition(run);
        if (partition == run->scan->partitions)
            return;
        run->begun[partition] = 1;
        *reader = (struct reader){.run = run,
            .partition.number = partition,
            .scan = run->scan->scan,
            .core = core_of(run, partition),
            .used = true};
        begin_anew(reader);
    }
}

/* ---- the loop ---- */

static int say_failure(const struct run *run)
{
    const struct torc_result *result = &run->failure;
    cli_say(run->scan->cli, "stopped after %u of %u partitions: %s; torc status shows the cluster",
        run->scan->done, run->scan->partitions, cli_reason(result->status));
    return result->status == TORC_STATUS_TIMED_OUT ? CLI_UNREACHABLE : CLI_NO;
}

/* Asks for the next piece, or hands the partition over. Returns CLI_DONE, or how the scan ends. */
static int go_on(struct reader *reader, uint64_t now_ns)
{
    struct frozen_scan *scan = reader->run->scan;
    if (reader->again >= AGAIN_MAX)
        return CLI_FAIL(scan->cli, CLI_NO,
            "partition %u cannot be read as of one moment, since too many of its keys change "
            "during the scan, or its replicas keep changing; try again when fewer clients write",
            reader->partition.number);
    if (reader->whole) {
        const bool taken = scan->take(scan->context, &reader->partition);
        forget(reader);
        reader->used = false;
        scan->done++;
        return taken ? CLI_DONE : CLI_NO;
    }
    if (now_ns < reader->not_before_ns)
        return CLI_DONE;
    const int code = torc_client_scan(scan->client, &reader->scan, take_piece, reader);
    reader->asks = code == 0;
    if (code == 0 || code == -TORC_EAGAIN)
        return CLI_DONE;
    return CLI_FAIL(scan->cli, CLI_USAGE, "%s", torc_strerror(code));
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

static int turn(struct run *run)
{
    const uint64_t now_ns = cli_now_ns();
    const uint64_t patience_ns =
        run->scan->cli->timeout_ns > PATIENCE_NS ? run->scan->cli->timeout_ns : PATIENCE_NS;
    int status = CLI_DONE;
    if (run->no_memory)
        return CLI_FAIL(run->scan->cli, CLI_NO, "out of memory");
    if (is_removed(run)) {
        run->scan->done = run->scan->partitions;
        return CLI_DONE;
    }
    const bool is_final =
        run->failure.status == TORC_STATUS_NO_SERVICE || run->failure.status == TORC_STATUS_INVALID;
    if (is_final || now_ns - run->heard_ns > patience_ns)
        return say_failure(run);
    find_work(run);
    for (uint32_t i = 0; i < READERS_MAX && status == CLI_DONE; i++)
        if (run->reader[i].used && !run->reader[i].asks)
            status = go_on(&run->reader[i], now_ns);
    torc_client_poll(run->scan->client, TRY_AGAIN_NS);
    return status;
}

int frozen_run(struct frozen_scan *scan)
{
    struct run *run = calloc(1, sizeof *run);
    scan->partitions = client_bucket_partitions(scan->client);
    scan->done = 0;
    scan->scan.frozen = true;
    scan->scan.timeout_ns = scan->cli->timeout_ns;
    uint8_t *begun = calloc(scan->partitions + 1, 1);
    int status = run != NULL && begun != NULL ? CLI_DONE : CLI_NO;
    if (status == CLI_DONE) {
        *run = (struct run){.scan = scan, .begun = begun, .heard_ns = cli_now_ns()};
        while (status == CLI_DONE && scan->done < scan->partitions)
            status = turn(run);
        while (torc_client_pending(scan->client) > 0) /* they have pointers to the readers */
            torc_client_poll(scan->client, TRY_AGAIN_NS);
        for (uint32_t i = 0; i < READERS_MAX; i++)
            if (run->reader[i].used)
                forget(&run->reader[i]);
    }
    free(begun);
    free(run);
    return status;
}
