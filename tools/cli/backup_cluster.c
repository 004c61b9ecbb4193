/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Backs up a running cluster by frozen scans. Partitions that these cannot read are left to
 * backup_replicas.c.
 */
#include <stdlib.h>
#include <string.h>

#include <torc/account.h>

#include "drivers/client/client_host.h"
#include "engine/ring/range.h"
#include "tools/cli/backup_source.h"
#include "tools/cli/frozen.h"

struct cluster {
    const struct cli *cli;
    const struct backup_options *options;
    struct torc_account account;      /* of the client; all 0 if it has none */
    uint16_t class[RING_BUCKETS_MAX]; /* of each bucket of the file */
    uint16_t asked;                   /* the bucket that the scan names */
    struct backup_group group;
};

/* ---- buckets ---- */

/* Finds out what the client's account may read, if it has one. Returns the exit status. */
static int learn_account(struct cluster *cluster)
{
    const struct cli *cli = cluster->cli;
    const struct torc_account *account = &cluster->account;
    const int code = torc_client_account(cluster->group.client, cli->timeout_ns, &cluster->account);
    if (code == -TORC_ENOTFOUND)
        return CLI_DONE;
    if (code != 0)
        return CLI_FAIL(
            cli, CLI_UNREACHABLE, "the account cannot be looked up: %s", torc_strerror(code));
    if ((account->rights & TORC_RIGHT_READ) == 0 ||
        (account->prefixes > 1 && *cluster->options->prefix == 0))
        return CLI_FAIL(cli, CLI_NO,
            "account %s cannot make a backup: that needs the read right, and at most one prefix, "
            "or --prefix",
            account->name);
    if (account->prefixes != 0 || account->buckets != 0)
        cli_say(cli, "the backup has only the keys that account %s may read", account->name);
    return CLI_DONE;
}

static bool may_read(const struct torc_account *account, uint16_t bucket)
{
    for (uint32_t i = 0; i < account->buckets; i++)
        if (account->bucket[i] == bucket)
            return true;
    return account->buckets == 0;
}

/* True if the client may read each bucket that the options name. */
static bool check_buckets(const struct cluster *cluster)
{
    const struct backup_list *names = &cluster->options->buckets;
    for (uint32_t i = 0; i < names->count; i++) {
        uint16_t id;
        if (!cli_find_bucket(cluster->cli, cluster->group.client, names->item[i], &id))
            return false;
        if (!may_read(&cluster->account, id))
            return CLI_FAIL(cluster->cli, false, "account %s may not read bucket %s",
                cluster->account.name, names->item[i]);
    }
    return true;
}

static bool write_buckets(struct cluster *cluster)
{
    struct backup_group *group = &cluster->group;
    const struct ring *ring = client_ring_table(group->client);
    struct torc_bucket_info first, info;
    bool counted[RING_CLASSES_MAX] = {false};
    const uint8_t flags = backup_flags_of(cluster->options) |
                          (cluster->account.buckets != 0 ? BACKUP_SOME_BUCKETS : 0) |
                          (cluster->account.prefixes != 0 ? BACKUP_SOME_KEYS : 0);
    if (!backup_write_head(group->writer, ring->cluster, flags))
        return false;
    (void)torc_client_bucket_info(group->client, 0, &first);
    for (uint32_t i = 0; torc_client_bucket_info(group->client, i, &info) == 0; i++) {
        if (ring->bucket[i].state != RING_BUCKET_SERVES || !may_read(&cluster->account, info.id) ||
            !backup_has_bucket(cluster->options, info.name))
            continue;
        if (!counted[info.group] || cluster->account.buckets != 0)
            group->bar_partitions += info.partitions;
        counted[info.group] = true;
        cluster->class[group->writer->summary.buckets] = info.group;
        if (!backup_write_bucket(group->writer, &info, &first))
            return false;
    }
    return true;
}

/* ---- keys ---- */

static bool take_partition(void *context, const struct frozen_partition *partition)
{
    struct cluster *cluster = context;
    struct backup_group *group = &cluster->group;
    const struct backup_partition where = {.bucket = cluster->asked, .number = partition->number};
    for (const struct frozen_chunk *chunk = partition->first; chunk != NULL; chunk = chunk->next)
        if (!backup_write_records(group->writer, where, chunk->data, chunk->bytes))
            return false;
    group->writer->partitions += partition->is_last;
    backup_bar_draw(
        &group->bar, group->writer->partitions, group->bar_partitions, group->writer->summary.keys);
    return true;
}

static void note_unread(void *context, uint32_t partition, uint32_t rest)
{
    struct cluster *cluster = context;
    cluster->group.rest[partition] = rest;
    cluster->group.reason[partition] = BACKUP_UNREACHABLE;
}

/* Lets the client use a bucket of the group that was not removed. False: there is none. */
static bool choose_bucket(void *context)
{
    struct cluster *cluster = context;
    const struct backup_group *group = &cluster->group;
    const struct ring *ring = client_ring_table(group->client);
    for (uint32_t i = 0; i < group->buckets; i++) {
        const struct ring_bucket *bucket =
            ring_bucket_find(ring->bucket, ring->buckets, group->bucket[i]);
        if (bucket != NULL && bucket->state == RING_BUCKET_SERVES) {
            cluster->asked = bucket->id;
            return torc_client_use(group->client, bucket->id) == 0;
        }
    }
    return false;
}

static int read_group(struct cluster *cluster)
{
    struct backup_group *group = &cluster->group;
    const bool has_waited = group->writer->summary.gaps != NULL;
    struct frozen_scan scan = {.cli = cluster->cli,
        .client = group->client,
        .scan = {.prefix = group->prefix,
            .prefix_bytes = strlen(group->prefix),
            .records = true,
            .all_buckets = group->buckets > 1},
        .take = take_partition,
        .removed = choose_bucket,
        .unread = note_unread,
        .context = cluster,
        .patience_ns = has_waited ? 0 : cluster->options->wait_ns};
    if (!choose_bucket(cluster))
        return CLI_DONE;
    const struct ring_class *class = client_bucket_class(group->client, cluster->asked);
    group->bar_partitions += class->partitions - group->partitions;
    group->partitions = class->partitions;
    group->roots = ring_roots(class);
    for (uint32_t p = 0; p < class->partitions; p++)
        group->range[p] = ring_range_of(class, p);
    memset(group->reason, BACKUP_FINE, group->partitions);
    const int status = frozen_run(&scan);
    if (status != CLI_DONE)
        return status;
    return backup_replicas(group) && backup_write_gaps(group->writer, group->bucket, group->buckets,
                                         group->reason, group->partitions)
               ? CLI_DONE
               : CLI_NO;
}

/* Reads the buckets of each class together. An account with only some may not, so it reads each
 * bucket alone. */
static int read_groups(struct cluster *cluster)
{
    struct backup_group *group = &cluster->group;
    const struct backup_summary *file = &group->writer->summary;
    bool grouped[RING_BUCKETS_MAX] = {false};
    int status = CLI_DONE;
    for (uint32_t first = 0; first < file->buckets && status == CLI_DONE; first++) {
        if (grouped[first])
            continue;
        const uint32_t end = cluster->account.buckets != 0 ? first + 1 : file->buckets;
        group->buckets = 0;
        group->partitions = file->bucket[first].partitions;
        for (uint32_t i = first; i < end; i++) {
            if (cluster->class[i] != cluster->class[first])
                continue;
            grouped[i] = true;
            group->bucket[group->buckets++] = file->bucket[i].id;
        }
        status = read_group(cluster);
    }
    return status;
}

int backup_cluster(struct backup_writer *writer, const struct backup_options *options)
{
    int status;
    struct cluster *cluster = calloc(1, sizeof *cluster);
    if (cluster == NULL)
        return CLI_FAIL(writer->cli, CLI_NO, "out of memory");
    struct backup_group *group = &cluster->group;
    cluster->cli = writer->cli;
    cluster->options = options;
    group->writer = writer;
    group->prefix = options->prefix;
    group->bar = backup_bar_begin(writer->cli);
    group->client = cli_connect(writer->cli, &status);
    if (status == CLI_DONE)
        status = learn_account(cluster);
    if (status == CLI_DONE)
        status = check_buckets(cluster) && write_buckets(cluster) ? read_groups(cluster) : CLI_NO;
    backup_bar_draw(&group->bar, 1, 1, 0);
    torc_client_close(group->client);
    free(cluster);
    return status;
}
