/* SPDX-License-Identifier: BSD-3-Clause */
#include "lib/backup/read_only.h"

#include "engine/ring/range.h"
#include "lib/backup/replay.h"
#include "lib/client/client_doubts.h"
#include "lib/client/client_host.h"

struct work {
    struct read_only_round *round;
    struct frozen_scan *scan;
    struct replayed *replayed;
    struct frozen_partition out; /* what the scan's caller gets of it */
};

static struct item_name name_of(const struct wire_doubt *doubt)
{
    return (struct item_name){.key = {&doubt->name, WIRE_TX_ID_BYTES}};
}

/* Sets `replayed` for the partitions of the client's bucket. Returns whether any is chosen. */
static bool choose(struct read_only_round *round, const struct backup_counts *counts,
    bool (*is_wanted)(const struct read_only_round *, const struct wire_verdict *))
{
    const struct ring_class *class = client_bucket_class(counts->client, counts->client->bucket);
    bool has_any = false;
    for (uint32_t p = 0; p < TORC_PARTITIONS_MAX; p++)
        round->replayed[p] = RING_NO_RANGE;
    for (uint32_t i = 0; class != NULL && i < counts->partitions; i++) {
        const struct partition_counts *of = &counts->partition[i];
        if (of->class != class->number || of->roots != ring_roots(class) ||
            !is_wanted(round, &of->verdict))
            continue;
        const uint32_t partition = ring_range_partition(class, of->range);
        round->ends_all &= ring_range_of(class, partition) == of->range; /* or it was split */
        round->replayed[partition] = ring_range_of(class, partition);
        has_any = true;
    }
    return has_any;
}

/* ---- committed transactions ---- */

static bool note_record(void *context, const struct wire_doubt *record)
{
    const struct work *work = context;
    return item_table_add(&work->round->committed, name_of(record), 0) != NULL ||
           BACKUP_NO_MEMORY(work->scan->job);
}

static bool note_records(void *work, struct replayed *replayed)
{
    return node_salvage_doubts(
        replayed->engine, &replayed->replica, WIRE_TX_COMMITTED, note_record, work);
}

static void note_unread(void *context, uint32_t partition, uint32_t rest)
{
    struct read_only_round *round = context;
    (void)partition, (void)rest;
    round->ends_all = false;
}

static bool note_removed(void *round, struct torc_client *client)
{
    (void)client;
    note_unread(round, 0, 0);
    return false;
}

static bool may_decide(const struct read_only_round *round, const struct wire_verdict *verdict)
{
    (void)round;
    return verdict->in_doubt.decisions != 0;
}

/* Lists the transactions whose anchor keys are in the class of that bucket. */
static bool list_committed(struct read_only_round *round, const struct backup_counts *before,
    const struct frozen_scan *like, uint16_t bucket)
{
    struct frozen_scan scan = *like;
    struct work work = {.round = round, .scan = &scan};
    const struct client_doubts_call applied = {.bucket = bucket,
        .states = 1u << WIRE_TX_COMMITTED,
        .timeout_ns = scan.job->options.timeout_ns,
        .visit = note_record,
        .context = &work,
        .as_applied = true};
    if (client_each_doubt(scan.client, &applied) != TORC_STATUS_OK ||
        torc_client_use(scan.client, bucket) != 0) {
        round->ends_all = false;
        return scan.job->error == 0;
    }
    scan.replayed = round->replayed;
    scan.unread = note_unread;
    scan.removed = note_removed;
    scan.context = round;
    return !choose(round, before, may_decide) || replay_run(&scan, note_records, &work);
}

bool read_only_begin(struct read_only_round *round, const struct backup_counts *before,
    const struct frozen_scan *like)
{
    bool is_listed[RING_CLASSES_MAX] = {false};
    read_only_free(round);
    if (before->read_only == 0)
        return true;
    round->ends_all = true;
    for (uint32_t i = 0; i < before->partitions; i++) {
        const struct partition_counts *of = &before->partition[i];
        if (is_listed[of->class] ||
            (of->verdict.committed == 0 && !may_decide(round, &of->verdict)))
            continue;
        is_listed[of->class] = true;
        if (!list_committed(round, before, like, of->bucket))
            return false;
    }
    /* A transaction has all its locks before it commits. So counts that are read after the list
     * show each partition in which one of them is left. */
    round->counts.as_applied = true;
    if (!backup_counts_read(&round->counts, like->client, like->job->options.timeout_ns))
        return BACKUP_NO_MEMORY(like->job);
    round->ends_all &= round->counts.silent == 0 || round->committed.items == 0;
    return true;
}

void read_only_free(struct read_only_round *round)
{
    item_table_clear(&round->committed);
    backup_counts_free(&round->counts);
    round->ends_all = false;
    round->replayed_bytes = 0;
}

/* ---- keys ---- */

static bool end_lock(void *context, const struct wire_doubt *lock)
{
    const struct work *work = context;
    if (item_table_find(&work->round->committed, name_of(lock)) == NULL)
        return true;
    return node_salvage_end(work->replayed->engine, &work->replayed->replica, lock) ||
           BACKUP_FAIL(work->scan->job, TORC_EREFUSED, "a transaction in partition %u is damaged",
               work->out.number);
}

static bool give_records(void *context, const uint8_t *records, uint32_t bytes)
{
    struct work *work = context;
    const struct frozen_scan *scan = work->scan;
    if (scan->tick != NULL)
        scan->tick(scan->context);
    work->round->replayed_bytes += bytes;
    work->out.chunk = (struct torc_bytes){records, bytes};
    const bool fine = scan->take(scan->context, &work->out);
    work->out.begins = false;
    return fine;
}

static bool give_partition(void *context, struct replayed *replayed)
{
    struct work *work = context;
    const struct torc_scan *asked = &work->scan->scan;
    work->replayed = replayed;
    work->out = *replayed->partition;
    work->out.moment = (struct frozen_moment){.range = RING_NO_RANGE};
    work->out.begins = true;
    work->out.ends = false;
    if (!node_salvage_doubts(
            replayed->engine, &replayed->replica, WIRE_TX_HOLDS_TO_WRITE, end_lock, work))
        return false;
    const int result = node_salvage_read(replayed->engine, &replayed->replica, asked->prefix,
        (uint32_t)asked->prefix_bytes, give_records, work);
    TORC_ASSERT(result == 0 || result == -TORC_ESTOPPED);
    work->out.ends = true;
    return result == 0 && give_records(work, (const uint8_t *)"", 0);
}

static bool lacks_writes(const struct read_only_round *round, const struct wire_verdict *verdict)
{
    return verdict->in_doubt.changes_keys != 0 ||
           (verdict->holds != 0 && round->committed.items != 0);
}

bool read_only_scan(struct read_only_round *round, struct frozen_scan *scan)
{
    if (round->counts.partitions == 0 || !choose(round, &round->counts, lacks_writes))
        return frozen_run(scan) == 0;
    scan->replayed = round->replayed;
    if (frozen_run(scan) != 0)
        return false;
    const bool was_queued = scan->was_queued;

    const bool fine =
        replay_run(scan, give_partition, &(struct work){.round = round, .scan = scan});
    scan->was_queued = scan->was_queued || was_queued;
    return fine;
}
