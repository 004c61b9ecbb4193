/* SPDX-License-Identifier: BSD-3-Clause
 *
 * keys --largest: a frozen scan without values. A collection's pages are scattered over its
 * partition, so their sizes are added up until the partition ends.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "lib/backup/frozen.h"
#include "lib/backup/item_table.h"
#include "tools/cli/backup/progress.h"
#include "tools/cli/data/scan.h"

struct sized_key {
    uint64_t bytes;
    uint32_t partition, key_bytes;
    bool is_collection;
    uint8_t key[TORC_KEY_BYTES_MAX];
};

struct largest {
    struct backup_job *job;
    struct item_table collections; /* each with a struct collection_size */
    struct sized_key *key;         /* [2 * wanted] */
    uint32_t wanted, count;
    uint64_t floor; /* `wanted` keys have at least so many bytes */
};

struct __attribute__((packed)) collection_size {
    uint64_t bytes;
    bool has_root; /* else the pages are of a key that was deleted, or has expired */
};

static int by_size(const void *one, const void *other)
{
    const struct sized_key *first = one, *second = other;
    if (first->bytes != second->bytes)
        return first->bytes > second->bytes ? -1 : 1;
    return memcmp(first->key, second->key, sizeof first->key);
}

static void keep_largest(struct largest *largest)
{
    qsort(largest->key, largest->count, sizeof *largest->key, by_size);
    if (largest->count < largest->wanted)
        return;
    largest->count = largest->wanted;
    largest->floor = largest->key[largest->count - 1].bytes;
}

static void offer(struct largest *largest, struct torc_bytes key, enum kv_kind kind, uint64_t bytes,
    uint32_t partition)
{
    if (bytes <= largest->floor)
        return;
    struct sized_key *sized = &largest->key[largest->count++];
    *sized = (struct sized_key){.bytes = bytes,
        .partition = partition,
        .key_bytes = (uint32_t)key.bytes,
        .is_collection = kind == KV_KIND_COLLECTION};
    memcpy(sized->key, key.data, key.bytes);
    if (largest->count == 2 * largest->wanted)
        keep_largest(largest);
}

static bool add_page(struct largest *largest, const struct item_record *record)
{
    struct item_name name = {.key = record->key};
    struct collection_size size = {0};
    if (record->kind == KV_KIND_PAGE && name.key.bytes > sizeof(uint64_t))
        name.key.bytes -= sizeof(uint64_t);
    struct table_item *item = item_table_find(&largest->collections, name);
    if (item != NULL)
        memcpy(&size, table_item_value(item).data, sizeof size);
    else if ((item = item_table_add(&largest->collections, name, sizeof size)) == NULL)
        return BACKUP_NO_MEMORY(largest->job);
    size.bytes += record->key.bytes + record->head.value_bytes;
    size.has_root |= record->kind == KV_KIND_COLLECTION;
    memcpy(item->bytes + item->key_bytes, &size, sizeof size);
    return true;
}

static bool take(void *context, const struct frozen_partition *partition)
{
    struct largest *largest = context;
    struct torc_bytes records = partition->chunk;
    for (struct item_record record; item_record_next(&records, &record);) {
        if (record.key.bytes == 0)
            continue;
        if (record.kind == KV_KIND_STRING)
            offer(largest, record.key, KV_KIND_STRING, record.key.bytes + record.head.value_bytes,
                partition->number);
        else if (!add_page(largest, &record))
            return false;
    }
    if (records.bytes != 0)
        return BACKUP_FAIL(
            largest->job, TORC_EIO, "the bucket's records are not those of the key-value store");
    if (!partition->ends)
        return true;
    for (const struct table_item *item = NULL;
         (item = item_table_next(&largest->collections, item)) != NULL;) {
        const struct collection_size *size = table_item_value(item).data;
        if (size->has_root)
            offer(largest, (struct torc_bytes){item->bytes, item->key_bytes}, KV_KIND_COLLECTION,
                size->bytes, partition->number);
    }
    item_table_clear(&largest->collections);
    return true;
}

static void print(const struct cli *cli, const struct sized_key *sized)
{
    if (!cli->json) {
        printf("%" PRIu64 "\t", sized->bytes);
        cli_print_field(sized->key, sized->key_bytes);
        putchar('\n');
        return;
    }
    json_t *json = json_object();
    cli_set_bytes(json, "key", sized->key, sized->key_bytes);
    cli_set_number(json, "bytes", sized->bytes);
    json_object_set_new(json, "collection", json_boolean(sized->is_collection));
    cli_set_number(json, "partition", sized->partition);
    cli_print_json_line(json);
}

int scan_largest(struct cli *cli, uint32_t count)
{
    const char *prefix = cli->prefix != NULL ? cli->prefix : "";
    struct largest largest = {.job = cli_job(cli),
        .wanted = count,
        .key = calloc(2 * (size_t)count, sizeof *largest.key)};
    int status = CLI_NO;
    if (largest.key == NULL)
        return CLI_FAIL(cli, CLI_NO, "out of memory");
    struct frozen_scan scan = {.job = largest.job,
        .client = cli_connect(cli, &status),
        .scan = {.prefix = prefix, .prefix_bytes = strlen(prefix), .records = true},
        .needs_no_values = true,
        .take = take,
        .context = &largest,
        .patience_ns = FROZEN_PATIENCE_NS};
    if (scan.client != NULL && (status = cli_job_exit(frozen_run(&scan))) == CLI_DONE) {
        keep_largest(&largest);
        for (uint32_t i = 0; i < largest.count; i++)
            print(cli, &largest.key[i]);
        scan_print_end(cli, largest.count, 0);
    }
    torc_client_close(scan.client);
    item_table_clear(&largest.collections);
    free(largest.key);
    return status;
}
