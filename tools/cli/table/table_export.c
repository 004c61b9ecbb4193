/* SPDX-License-Identifier: BSD-3-Clause
 *
 * torc table export: from frozen scans or from a backup, so each shard is of one moment.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/assert.h"
#include "lib/backup/frozen.h"
#include "lib/backup/items.h"
#include "tools/cli/table/table.h"

struct exporter {
    struct table_command *command;
    struct table_schema *schema;
    struct table_file file;
    bool has_shard[TORC_TABLE_SHARDS_MAX];
    uint64_t shards, documents;
};

static bool is_key(
    const struct exporter *exporter, const struct stored_key *key, struct table_key wanted)
{
    return key->bucket == exporter->command->bucket &&
           table_compare(key->key, table_key_bytes(&wanted)) == 0;
}

static bool description_take(void *context, const struct stored_key *key)
{
    struct exporter *exporter = context;
    const struct table_command *command = exporter->command;
    struct table_fault fault = {.message = "out of memory"};
    if (!is_key(exporter, key, table_key(command->name, "")))
        return true;
    table_schema_release(exporter->schema);
    exporter->schema = table_schema_read(command->name, key->value, &fault);
    return exporter->schema != NULL || CLI_FAIL(command->cli, false, "%s", fault.message);
}

static bool element_visit(void *context, const struct torc_element *element)
{
    struct exporter *exporter = context;
    if (element->name.bytes == 0 || *(const char *)element->name.data != 'd')
        return true;
    if (++exporter->documents % 1024 == 0)
        backup_bar_draw(&exporter->command->bar, exporter->shards, exporter->schema->shards,
            exporter->documents);
    return table_file_add(&exporter->file, element->value);
}

static bool shard_take(void *context, const struct stored_key *key)
{
    struct exporter *exporter = context;
    const struct table_schema *schema = exporter->schema;
    const size_t name_bytes = strlen(schema->name);
    if (key->type != TORC_TYPE_MAP || key->key.bytes <= name_bytes ||
        memcmp(key->key.data, schema->name, name_bytes) != 0)
        return true;
    for (uint32_t shard = 0; shard < schema->shards; shard++) {
        if (!is_key(exporter, key, table_shard_key(schema, shard)))
            continue;
        exporter->has_shard[shard] = true;
        const bool is_read = stored_key_walk(key, element_visit, exporter);
        backup_bar_draw(
            &exporter->command->bar, ++exporter->shards, schema->shards, exporter->documents);
        return is_read;
    }
    return true;
}

/* Returns the exit status, after the description was looked for. */
static int file_begin(struct exporter *exporter)
{
    const struct table_command *command = exporter->command;
    if (exporter->schema == NULL || exporter->schema->removed)
        return CLI_FAIL(command->cli, CLI_NO, "there is no table %s%s", command->name,
            command->from != NULL ? " in this bucket of the backup; --bucket names another" : "");
    return table_file_create(&exporter->file, command->cli, command->argument[0], exporter->schema)
               ? CLI_DONE
               : CLI_NO;
}

static int cluster_read(struct exporter *exporter)
{
    static char text[65536];
    const struct table_command *command = exporter->command;
    const struct table_key key = table_key(command->name, ""),
                           prefix = table_key(command->name, "s/");
    struct torc_result result;
    const int error = torc_get(
        command->client, key.data, key.bytes, text, sizeof text, command->cli->timeout_ns, &result);
    if (error != 0 && error != -TORC_ENOTFOUND)
        return CLI_FAIL(command->cli, error == -TORC_ETOOBIG ? CLI_NO : cli_exit_of(&result),
            "the description of table %s cannot be read: %s", command->name,
            error == -TORC_ETOOBIG ? torc_strerror(error) : cli_reason(result.status));
    const struct stored_key found = {.key = table_key_bytes(&key),
        .value = {text, result.value_bytes},
        .bucket = command->bucket};
    const int status =
        error != 0 || description_take(exporter, &found) ? file_begin(exporter) : CLI_NO;
    if (status != CLI_DONE)
        return status;
    struct frozen_scan scan = {.job = cli_job(command->cli),
        .client = command->client,
        .scan = {.prefix = prefix.data, .prefix_bytes = prefix.bytes},
        .patience_ns = FROZEN_PATIENCE_NS};
    return cli_job_exit(frozen_each_key(&scan, shard_take, exporter));
}

static bool bucket_find(struct table_command *command, const struct backup_summary *summary)
{
    const char *name = command->cli->bucket != NULL ? command->cli->bucket : RING_BUCKET_FIRST_NAME;
    for (uint32_t i = 0; i < summary->buckets; i++) {
        command->bucket = summary->bucket[i].id;
        if (strncmp(summary->bucket[i].name, name, sizeof summary->bucket[i].name) == 0)
            return true;
    }
    return CLI_FAIL(command->cli, false, "%s has no bucket %s", command->from, name);
}

static int backup_file_read(struct exporter *exporter)
{
    struct table_command *command = exporter->command;
    struct backup_reader reader;
    int status = CLI_NO;
    if (backup_open(&reader, cli_job(command->cli), command->from) &&
        bucket_find(command, reader.summary) &&
        backup_each_key(&reader, description_take, exporter)) {
        backup_say_gaps(reader.job, reader.summary);
        status = file_begin(exporter);
    }
    if (status == CLI_DONE && !backup_each_key(&reader, shard_take, exporter))
        status = CLI_NO;
    backup_close(&reader);
    return status;
}

int table_run_export(struct table_command *command)
{
    const struct cli *cli = command->cli;
    const char *path = command->argument[0];
    struct exporter exporter = {.command = command};
    int status = command->from != NULL ? backup_file_read(&exporter) : cluster_read(&exporter);
    backup_bar_draw(&command->bar, 1, 1, 0);
    TORC_ASSERT(status != CLI_DONE || exporter.schema != NULL);
    for (uint32_t shard = 0; status == CLI_DONE && shard < exporter.schema->shards; shard++)
        if (!exporter.has_shard[shard])
            status = CLI_FAIL(cli, CLI_NO, "the shard %s is missing, so no file was written",
                table_shard_key(exporter.schema, shard).data);
    if (status == CLI_DONE && !table_file_finish(&exporter.file, exporter.schema))
        status = CLI_NO;
    if (status == CLI_DONE && cli->json)
        cli_print_json(json_pack("{sI so}", "count", (json_int_t)exporter.documents, "file",
            cli_json_text(path, strlen(path))));
    else if (status == CLI_DONE)
        printf("%" PRIu64 " document%s exported\n", exporter.documents,
            exporter.documents == 1 ? "" : "s");
    table_file_close(&exporter.file);
    table_schema_release(exporter.schema);
    return status;
}
