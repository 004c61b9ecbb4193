/* SPDX-License-Identifier: BSD-3-Clause
 *
 * backup: all buckets in one file, by frozen scans; restore is in restore.c.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include <torc/account.h>

#include "drivers/client/client_host.h"
#include "tools/cli/backup.h"
#include "tools/cli/frozen.h"

struct backup {
    struct cli *cli;
    struct torc_client *client;
    struct torc_account account; /* of the client; all 0 if it has none */
    uint16_t only;               /* the bucket that is read now, if the account has only some */
    struct backup_writer writer;
    struct backup_bar bar;
    struct backup_end end;
    uint64_t partitions; /* of all classes */
    uint16_t class;      /* whose partitions are read, */
    uint16_t bucket;     /* and the bucket that the questions name */
    uint32_t buckets;
    uint8_t known[(UINT16_MAX + 1) / 8]; /* bits: buckets that the file describes */
};

/* ---- keys ---- */

/* True if the file describes the bucket. */
static bool is_known(const struct backup *backup, uint16_t bucket)
{
    return (backup->known[bucket / 8] >> bucket % 8 & 1) != 0;
}

/* Counts the records of a chunk, and moves them to its beginning. Drops the records of buckets that
 * the file does not describe, which were removed or created during the backup. */
static void sift(struct backup *backup, struct frozen_chunk *chunk)
{
    const struct torc_scanned piece = {
        .result = {.value = chunk->data, .value_bytes = chunk->bytes}};
    struct torc_scanned_record record = {0};
    uint8_t *to = chunk->data;
    const uint8_t *from = chunk->data;
    while (torc_scanned_record_next(&piece, &record)) {
        const uint8_t *next = (const uint8_t *)record.value + record.value_bytes;
        if (is_known(backup, record.bucket)) {
            const size_t bytes = (size_t)(next - from);
            backup->end.keys += record.key_bytes != 0;
            backup->end.value_bytes += record.value_bytes;
            if (record.version > backup->end.highest)
                backup->end.highest = record.version;
            if (to != from)
                memmove(to, from, bytes);
            to += bytes;
        }
        from = next;
    }
    chunk->bytes = (uint32_t)(to - chunk->data);
}

static bool take_partition(void *context, const struct frozen_partition *partition)
{
    struct backup *backup = context;
    const struct backup_partition head = {.bucket = backup->bucket, .number = partition->number};
    for (struct frozen_chunk *chunk = partition->first; chunk != NULL; chunk = chunk->next) {
        sift(backup, chunk);
        if (chunk->bytes != 0 && !backup_write(&backup->writer, BACKUP_RECORDS, &head, sizeof head,
                                     chunk->data, chunk->bytes))
            return false;
    }
    backup->end.partitions++;
    backup_bar_draw(&backup->bar, backup->end.partitions, backup->partitions, backup->end.keys);
    return true;
}

/* Chooses a bucket by which the class's partitions can be asked for: one that is in the file, and
 * was not removed since. False: there is none. */
static bool choose_bucket(void *context)
{
    struct backup *backup = context;
    const struct ring *ring = client_ring_table(backup->client);
    for (uint16_t i = 0; i < ring->buckets; i++) {
        const struct ring_bucket *bucket = &ring->bucket[i];
        if (bucket->class == backup->class && bucket->state == RING_BUCKET_SERVES &&
            is_known(backup, bucket->id) &&
            (backup->account.buckets == 0 || bucket->id == backup->only)) {
            backup->bucket = bucket->id;
            return torc_client_use(backup->client, bucket->id) == 0;
        }
    }
    return false;
}

/* Chooses what scan number `i` reads: all buckets of class i, or bucket i of an account that has
 * only some. False: there is nothing to read. */
static bool choose_scan(struct backup *backup, uint16_t i)
{
    const struct ring *ring = client_ring_table(backup->client);
    backup->class = i;
    if (backup->account.buckets != 0) {
        backup->only = backup->account.bucket[i];
        const struct ring_bucket *bucket =
            ring_bucket_find(ring->bucket, ring->buckets, backup->only);
        backup->class = bucket != NULL ? bucket->class : 0;
    }
    return choose_bucket(backup);
}

/* ---- buckets ---- */

/* enum backup_differs */
static uint8_t differs(const struct torc_bucket_info *first, const struct torc_bucket_info *bucket)
{
    uint8_t bits = 0;
    if (bucket->replicas != first->replicas)
        bits |= BACKUP_REPLICAS;
    if (bucket->hash != first->hash)
        bits |= BACKUP_HASH;
    if (bucket->durability != first->durability)
        bits |= BACKUP_DURABILITY;
    if (strcmp(bucket->service, first->service) != 0)
        bits |= BACKUP_SERVICE;
    return bits;
}

static bool may_read(const struct torc_account *account, uint16_t bucket)
{
    for (uint32_t i = 0; i < account->buckets; i++)
        if (account->bucket[i] == bucket)
            return true;
    return account->buckets == 0;
}

static bool write_buckets(struct backup *backup)
{
    const struct ring *ring = client_ring_table(backup->client);
    struct torc_bucket_info first, info;
    (void)torc_client_bucket_info(backup->client, 0, &first);
    for (uint32_t i = 0; torc_client_bucket_info(backup->client, i, &info) == 0; i++) {
        if (ring->bucket[i].state != RING_BUCKET_SERVES || !may_read(&backup->account, info.id))
            continue;
        struct backup_bucket bucket = {.id = info.id,
            .part = (uint8_t)info.part,
            .delimiter = (uint8_t)info.delimiter,
            .read = (uint8_t)info.read,
            .durability = (uint8_t)info.durability,
            .hash = (uint8_t)info.hash,
            .differs = differs(&first, &info),
            .eviction = (uint8_t)info.eviction,
            .partitions = info.partitions,
            .replicas = info.replicas,
            .ttl_ms = info.ttl_ms,
            .memory = info.memory};
        memcpy(bucket.name, info.name, sizeof bucket.name);
        memcpy(bucket.service, info.service, sizeof bucket.service);
        backup->known[info.id / 8] |= (uint8_t)(1u << info.id % 8);
        backup->buckets++;
        if (!backup_write(&backup->writer, BACKUP_BUCKET, &bucket, sizeof bucket, NULL, 0))
            return false;
    }
    return true;
}

/* ---- the whole ---- */

/* Finds out what the client's account may read, if it has one. Returns the exit status. */
static int learn_account(struct backup *backup)
{
    const struct torc_account *account = &backup->account;
    const int code = torc_client_account(backup->client, backup->cli->timeout_ns, &backup->account);
    if (code == -TORC_ENOTFOUND)
        return CLI_DONE;
    if (code != 0)
        return CLI_FAIL(backup->cli, CLI_UNREACHABLE, "the account cannot be looked up: %s",
            torc_strerror(code));
    if ((account->rights & TORC_RIGHT_READ) == 0 || account->prefixes > 1)
        return CLI_FAIL(backup->cli, CLI_NO,
            "account %s cannot make a backup: that needs the read right, and at most one prefix",
            account->name);
    if (account->prefixes != 0 || account->buckets != 0)
        cli_say(
            backup->cli, "the backup has only the keys that account %s may read", account->name);
    return CLI_DONE;
}

static int write_file(struct backup *backup)
{
    int status = learn_account(backup);
    if (status != CLI_DONE)
        return status;
    const struct ring *ring = client_ring_table(backup->client);
    const struct backup_head head = {.cluster = ring->cluster, .begun_ms = cli_wall_ms()};
    const uint32_t scans = backup->account.buckets != 0 ? backup->account.buckets : ring->classes;
    if (!backup_write(&backup->writer, BACKUP_HEAD, &head, sizeof head, NULL, 0) ||
        !write_buckets(backup))
        return CLI_NO;
    for (uint32_t i = 0; i < scans; i++)
        if (choose_scan(backup, (uint16_t)i))
            backup->partitions += ring->class[backup->class].partitions;
    struct frozen_scan scan = {.cli = backup->cli,
        .client = backup->client,
        .scan = {.records = true, .all_buckets = backup->account.buckets == 0},
        .take = take_partition,
        .removed = choose_bucket,
        .context = backup};
    for (uint32_t i = 0; i < scans && status == CLI_DONE; i++)
        if (choose_scan(backup, (uint16_t)i))
            status = frozen_run(&scan);
    backup->end.ended_ms = cli_wall_ms();
    if (status == CLI_DONE &&
        (!backup_write(&backup->writer, BACKUP_END, &backup->end, sizeof backup->end, NULL, 0) ||
            !backup_finish(&backup->writer)))
        status = CLI_NO;
    return status;
}

/* Goes to stderr where the backup itself goes to standard output. */
static void report(const struct cli *cli, const char *path, const char *what, uint64_t bytes,
    const struct backup_summary *summary)
{
    FILE *to = strcmp(path, "-") == 0 ? stderr : stdout;
    const struct backup_end *end = &summary->end;
    char begun[32], ended[32];
    backup_time_text(summary->head.begun_ms, begun);
    backup_time_text(end->ended_ms, ended);
    if (!cli->json) {
        fprintf(to,
            "%s: %s, %" PRIu64 " keys in %u buckets, %" PRIu64
            " bytes; each partition as it was at "
            "one moment between %s and %s\n",
            path, what, end->keys, summary->buckets, bytes, begun, ended);
        return;
    }
    json_t *json = json_object();
    cli_set_text(json, "file", path);
    cli_set_number(json, "keys", end->keys);
    cli_set_number(json, "buckets", summary->buckets);
    cli_set_number(json, "bytes", bytes);
    cli_set_number(json, "cluster", summary->head.cluster);
    cli_set_number(json, "begun_ms", summary->head.begun_ms);
    cli_set_number(json, "ended_ms", end->ended_ms);
    cli_set_number(json, "highest_version", end->highest);
    if (to == stdout)
        cli_print_json(json);
    else
        json_decref(json);
}

static int verify(const struct cli *cli, const char *path)
{
    struct backup_reader reader;
    struct backup_summary summary;
    if (!backup_open(&reader, cli, path))
        return CLI_NO;
    const bool whole = backup_check(&reader, &summary);
    if (whole)
        report(cli, path, "whole", reader.bytes, &summary);
    backup_close(&reader);
    return whole ? CLI_DONE : CLI_NO;
}

static int run_backup(struct cli *cli)
{
    const char *path = cli->argument[0];
    int status = CLI_NO;
    if (cli->verify)
        return verify(cli, path);
    struct backup *backup = calloc(1, sizeof *backup);
    struct torc_client *client = backup != NULL ? cli_connect(cli, &status) : NULL;
    if (client != NULL && backup_create(&backup->writer, cli, path)) {
        struct backup_summary summary = {0};
        backup->cli = cli;
        backup->client = client;
        backup->bar = backup_bar_begin(cli);
        summary.head.cluster = client_ring_table(client)->cluster;
        summary.head.begun_ms = cli_wall_ms();
        status = write_file(backup);
        backup_bar_draw(&backup->bar, 1, 1, 0);
        backup_abandon(&backup->writer);
        summary.end = backup->end;
        summary.buckets = backup->buckets;
        if (status == CLI_DONE)
            report(cli, path, "written", backup->writer.bytes, &summary);
    } else if (client != NULL) {
        status = CLI_NO;
    }
    torc_client_close(client);
    free(backup);
    return status;
}

/* ---- options and help ---- */

CLI_TAKE(take_verify, cli->verify = true)
CLI_TAKE(take_overwrite, cli->overwrite = true)

static const struct cli_row backup_rows[] = {
    {"--verify", NULL, "check an existing backup instead of writing one; no cluster is needed", 0,
        take_verify},
    {0}};
static const struct cli_row restore_rows[] = {
    {"--overwrite", NULL,
        "restore even if the cluster has keys: keys in the file are replaced, all others stay", 0,
        take_overwrite},
    {0}};

#define BACKUP_FIELDS                                                                              \
    {"file, bytes", "the file, and its length"}, {"keys, buckets", "how many the file contains"},  \
        {"cluster", "id of the cluster that was backed up"},                                       \
        {"begun_ms, ended_ms", "when it was written, in milliseconds since 1970"},                 \
    {                                                                                              \
        "highest_version", "the highest version of any key in the file"                            \
    }

const struct cli_verb cli_verbs_backup[] = {
    {.name = "backup",
        .usage = "FILE\n--verify FILE",
        .what = "write all keys to a backup file, or check such a file",
        .more = "Clients can read and write during the backup. Each partition is saved as it was "
                "at one moment, but different partitions are saved at different moments. The file "
                "is called FILE.part until it is complete and synced, and then replaces "
                "FILE.\n\nIf FILE is -, the backup goes to standard output; with --verify, it is "
                "read from standard input.",
        .exits = cli_exits_show,
        .fields = CLI_ITEMS(BACKUP_FIELDS),
        .examples = CLI_ITEMS({"backup monday.torc", "writes monday.torc"},
            {"backup --verify monday.torc", "checks that the file is complete and undamaged"},
            {"backup - | ssh store 'cat > monday.torc'", "writes it on another host"}),
        .also = "dump export save",
        .options = CLI_CLUSTER,
        .own = backup_rows,
        .arguments_min = 1,
        .arguments_max = 1,
        .run = run_backup},
    {.name = "restore",
        .usage = "FILE",
        .what = "put all keys of a backup into a cluster",
        .more = "The cluster may have any number of nodes and partitions, and must have no keys, "
                "unless --overwrite is given. Buckets that it lacks are created. Keys keep their "
                "expiry, and get new versions, which are higher than all in the backup. Nothing is "
                "written before the whole file was checked.\n\n"
                "If it is interrupted, torc restore --overwrite FILE begins again. If FILE is -, "
                "standard input is read.",
        .exits = cli_exits_show,
        .fields = CLI_ITEMS({"keys", "how many were restored"},
            {"ended", "keys that had expired and were not restored"},
            {"buckets_created", "names of buckets that the cluster lacked"}),
        .examples = CLI_ITEMS({"restore monday.torc", "fills an empty cluster"}),
        .also = "import load undump",
        .options = CLI_CLUSTER,
        .own = restore_rows,
        .arguments_min = 1,
        .arguments_max = 1,
        .run = run_restore},
    {0}};
