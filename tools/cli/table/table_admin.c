/* SPDX-License-Identifier: BSD-3-Clause
 *
 * torc table list, create, show, index, check and repair.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include <torc/account.h>

#include "tools/cli/table/table.h"

static const char *text_of(const json_t *object, const char *field)
{
    const char *text = json_string_value(json_object_get(object, field));
    return text != NULL ? text : "";
}

static uint64_t number_of(const json_t *object, const char *field)
{
    return (uint64_t)json_integer_value(json_object_get(object, field));
}

/* Runs a call that returns JSON, which the caller frees. */
static int json_call(struct table_command *command, enum torc_table_verb verb, json_t **json)
{
    struct torc_table_result result;
    const int status = table_command_call(command, (struct torc_table_call){.verb = verb}, &result);
    *json = status == CLI_DONE ? json_loads(result.json, JSON_DECODE_ANY, NULL) : NULL;
    return status;
}

static int documents_count(struct table_command *command, uint64_t *count)
{
    json_t *json;
    const int status = json_call(command, TORC_TABLE_COUNT, &json);
    *count = (uint64_t)json_integer_value(json);
    json_decref(json);
    return status;
}

static void description_print(const json_t *table)
{
    const json_t *indexes = json_object_get(table, "indexes");
    cli_print_word(stdout, text_of(table, "name"), strlen(text_of(table, "name")));
    fputs(": ", stdout);
    if (json_object_get(table, "count") != NULL)
        printf("%" PRIu64 " document%s, ", number_of(table, "count"),
            number_of(table, "count") == 1 ? "" : "s");
    printf("%" PRIu64 " shard%s\n", number_of(table, "shards"),
        number_of(table, "shards") == 1 ? "" : "s");
    for (size_t i = 0; i < json_array_size(indexes); i++) {
        const json_t *index = json_array_get(indexes, i);
        fputs(json_is_true(json_object_get(index, "unique")) ? "  unique " : "  index  ", stdout);
        cli_print_word(stdout, text_of(index, "fields"), strlen(text_of(index, "fields")));
        if (strcmp(text_of(index, "state"), "ready") != 0)
            printf("  (%s; if that was interrupted, torc table index finishes it)",
                text_of(index, "state"));
        putchar('\n');
    }
    if (json_is_true(json_object_get(table, "needs_repair")))
        puts("  its bucket may have lost data; run torc table repair");
}

int table_run_show(struct table_command *command)
{
    json_t *table;
    uint64_t count = 0;
    int status = json_call(command, TORC_TABLE_DESCRIBE, &table);
    if (status == CLI_DONE)
        status = documents_count(command, &count);
    cli_set_number(table, "count", count);
    if (status == CLI_DONE && command->cli->json)
        cli_print_json(json_incref(table));
    else if (status == CLI_DONE)
        description_print(table);
    json_decref(table);
    return status;
}

/* ---- indexes ---- */

static int index_change(struct table_command *command, struct table_index_option index)
{
    struct torc_table_result result;
    const int status = documents_count(command, &command->all);
    if (status != CLI_DONE)
        return status;
    command->bar.begun_ns = cli_now_ns();
    return table_command_call(command,
        (struct torc_table_call){.verb = index.kind == TABLE_INDEX_DROP ? TORC_TABLE_REMOVE_INDEX
                                                                        : TORC_TABLE_CREATE_INDEX,
            .index = index.fields,
            .unique = index.kind == TABLE_INDEX_UNIQUE},
        &result);
}

int table_indexes_change(struct table_command *command)
{
    int status = CLI_DONE;
    for (uint32_t i = 0; i < command->indexes && status == CLI_DONE; i++)
        status = index_change(command, command->index[i]);
    return status;
}

static int indexes_finish(struct table_command *command)
{
    json_t *table;
    int status = json_call(command, TORC_TABLE_DESCRIBE, &table);
    const json_t *indexes = json_object_get(table, "indexes");
    for (size_t i = 0; i < json_array_size(indexes) && status == CLI_DONE; i++) {
        const json_t *index = json_array_get(indexes, i);
        struct table_index_option option = {text_of(index, "fields"), TABLE_INDEX_PLAIN};
        if (strcmp(text_of(index, "state"), "removing") == 0)
            option.kind = TABLE_INDEX_DROP;
        else if (json_is_true(json_object_get(index, "unique")))
            option.kind = TABLE_INDEX_UNIQUE;
        if (strcmp(text_of(index, "state"), "ready") != 0)
            status = index_change(command, option);
    }
    json_decref(table);
    return status;
}

int table_run_index(struct table_command *command)
{
    const int status =
        command->indexes != 0 ? table_indexes_change(command) : indexes_finish(command);
    return status == CLI_DONE ? table_run_show(command) : status;
}

int table_run_create(struct table_command *command)
{
    struct torc_table_result result;
    if (command->indexes > TORC_TABLE_INDEXES_MAX)
        return CLI_FAIL(
            command->cli, CLI_USAGE, "a table has at most %u indexes", TORC_TABLE_INDEXES_MAX);
    const int status = table_command_call(command,
        (struct torc_table_call){.verb = TORC_TABLE_CREATE, .shards = command->options.shards},
        &result);
    return status == CLI_DONE ? table_run_index(command) : status;
}

/* ---- list ---- */

typedef char table_name_text[TORC_TABLE_NAME_BYTES_MAX + 1];

/* Appends a table_name_text for each key that may describe a table. */
static bool names_take(void *context, const struct torc_scanned *piece)
{
    for (struct torc_scanned_key key = {0}; torc_scanned_next(piece, &key);) {
        table_name_text name = "";
        memcpy(name, key.key, table_key_describes((struct torc_bytes){key.key, key.key_bytes}));
        /* Many other keys may end with a slash. Tables with one in their name all have copies. */
        if (*name != 0 && (strchr(name, '/') == NULL || key.key_bytes > strlen(name) + 1))
            table_buffer_add(context, name, sizeof name);
    }
    return true;
}

/* Scans all keys, or each prefix of the client's account. Returns 0 or an error. */
static int names_scan(const struct table_command *command, struct table_buffer *names)
{
    struct torc_scan scan = {.timeout_ns = command->cli->timeout_ns};
    struct torc_account account = {0};
    int error = torc_client_account(command->client, scan.timeout_ns, &account);
    if (error == -TORC_ENOTFOUND || (error == 0 && account.prefixes == 0))
        return torc_scan(command->client, &scan, names_take, names, NULL);
    for (uint32_t i = 0; i < account.prefixes && error == 0; i++) {
        scan.prefix = account.prefix[i].text;
        scan.prefix_bytes = account.prefix[i].bytes;
        error = torc_scan(command->client, &scan, names_take, names, NULL);
    }
    return error;
}

static int name_order(const void *one, const void *other)
{
    return strcmp(one, other);
}

/* Adds the description, if there is such a table. */
static int list_add(struct table_command *command, const char *name, json_t *tables)
{
    if (torc_table_open(command->client, command->bucket, name, &command->table) != 0)
        return CLI_DONE;
    struct torc_table_result result;
    int status = CLI_DONE;
    if (table_command_try(command, (struct torc_table_call){.verb = TORC_TABLE_DESCRIBE},
            (struct table_extras){0}, &result) == 0)
        json_array_append_new(tables, json_loads(result.json, 0, NULL));
    else if (result.error != -TORC_EIO && result.error != -TORC_ENOTFOUND)
        status = CLI_FAIL(command->cli, table_exit_of(&result), "%s", result.message);
    torc_table_close(command->table);
    command->table = NULL;
    return status;
}

int table_run_list(struct table_command *command)
{
    struct table_buffer names = {0};
    int status = CLI_DONE;
    const int error = names_scan(command, &names);
    if (error != 0 || names.failed)
        status = CLI_FAIL(command->cli, CLI_NO, "the keys of the bucket could not be listed: %s",
            torc_strerror(error != 0 ? error : -TORC_ENOMEM));
    table_name_text *name = (void *)names.data;
    const size_t count = names.bytes / sizeof *name;
    if (count > 1)
        qsort(name, count, sizeof *name, name_order);
    json_t *tables = json_array();
    for (size_t i = 0; status == CLI_DONE && i < count; i++)
        if (i == 0 || strcmp(name[i], name[i - 1]) != 0)
            status = list_add(command, name[i], tables);
    if (status == CLI_DONE && command->cli->json)
        cli_print_json(json_pack("{sO}", "tables", tables));
    for (size_t i = 0; !command->cli->json && i < json_array_size(tables); i++)
        description_print(json_array_get(tables, i));
    json_decref(tables);
    table_buffer_free(&names);
    return status;
}

/* ---- check, repair ---- */

static void report_print(const json_t *report)
{
    const json_t *examples = json_object_get(report, "examples");
    for (size_t i = 0; i < json_array_size(examples); i++) {
        const json_t *example = json_array_get(examples, i);
        cli_print_value(json_string_value(example), json_string_length(example));
        putchar('\n');
    }
    if (number_of(report, "lost_shards") != 0)
        printf("%" PRIu64 " shards were lost with their documents, and are empty now\n",
            number_of(report, "lost_shards"));
    if (number_of(report, "repaired") != 0)
        printf("%" PRIu64 " index elements and unique values were repaired\n",
            number_of(report, "repaired"));
    printf("%" PRIu64 " documents, %" PRIu64 " index elements, %" PRIu64 " unique values: %" PRIu64
           " problems\n",
        number_of(report, "documents"), number_of(report, "elements"), number_of(report, "claims"),
        number_of(report, "problems"));
}

/* `advice` is for problems that remain. */
static int examine(struct table_command *command, enum torc_table_verb verb, const char *advice)
{
    struct torc_table_result result;
    int status =
        table_command_call(command, (struct torc_table_call){.verb = TORC_TABLE_DESCRIBE}, &result);
    if (status != CLI_DONE)
        return status;
    const uint32_t indexes = table_cached_schema(command->table)->indexes;
    if (table_command_try(command, (struct torc_table_call){.verb = TORC_TABLE_COUNT},
            (struct table_extras){.salvages = true}, &result) == 0)
        command->all = result.count * (1 + indexes);
    command->bar.unit = "elements";
    status = table_command_call(command, (struct torc_table_call){.verb = verb}, &result);
    if (status != CLI_DONE)
        return status;
    json_t *report = json_loads(result.json, 0, NULL);
    if (command->cli->json)
        cli_print_json(json_incref(report));
    else
        report_print(report);
    json_decref(report);
    return result.count == 0 ? CLI_DONE : CLI_FAIL(command->cli, CLI_NO, "%s", advice);
}

int table_run_check(struct table_command *command)
{
    return examine(command, TABLE_CHECK, "documents and indexes disagree; run torc table repair");
}

int table_run_repair(struct table_command *command)
{
    return examine(command, TABLE_REPAIR,
        "a repair changes no document; update or delete those above, and repeat the command");
}
