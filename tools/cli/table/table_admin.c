/* SPDX-License-Identifier: BSD-3-Clause
 *
 * torc table list, create, show, index and check.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "tools/cli/table/table.h"

#define CLAIMS_AT_ONCE 1024u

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

/* ---- scans ---- */

/* Keys, each behind its length as a size_t. */
struct keys {
    struct table_buffer bytes;
    size_t count;
    bool (*wants)(struct torc_bytes key); /* NULL: all, but only some at a time */
};

static bool keys_take(void *context, const struct torc_scanned *piece)
{
    struct keys *keys = context;
    for (struct torc_scanned_key key = {0}; torc_scanned_next(piece, &key);) {
        if (keys->wants != NULL && !keys->wants((struct torc_bytes){key.key, key.key_bytes}))
            continue;
        table_buffer_add(&keys->bytes, &key.key_bytes, sizeof key.key_bytes);
        table_buffer_add(&keys->bytes, key.key, key.key_bytes);
        keys->count++;
    }
    return keys->wants != NULL || keys->count < CLAIMS_AT_ONCE;
}

/* Continues a scan. Returns its keys in an array that the caller frees, or NULL after a line on
 * stderr. */
static struct torc_bytes *keys_scan(
    const struct table_command *command, struct torc_scan *scan, struct keys *keys)
{
    keys->bytes.bytes = keys->count = 0;
    scan->timeout_ns = command->cli->timeout_ns;
    const int error = torc_scan(command->client, scan, keys_take, keys, &scan->cursor);
    struct torc_bytes *key =
        error == 0 && !keys->bytes.failed ? calloc(keys->count + 1, sizeof *key) : NULL;
    if (key == NULL) {
        cli_say(command->cli, "the keys of the bucket could not be listed: %s",
            torc_strerror(error != 0 ? error : -TORC_ENOMEM));
        return NULL;
    }
    const uint8_t *at = keys->bytes.data;
    for (size_t i = 0; i < keys->count; at += key[i++].bytes) {
        memcpy(&key[i].bytes, at, sizeof key[i].bytes);
        key[i].data = at += sizeof key[i].bytes;
    }
    return key;
}

/* ---- list ---- */

static bool may_be_description(struct torc_bytes key)
{
    return key.bytes <= TORC_TABLE_NAME_BYTES_MAX + 1 && memchr(key.data, 0, key.bytes) == NULL &&
           memchr(key.data, '/', key.bytes) == (const char *)key.data + key.bytes - 1;
}

static int key_order(const void *one, const void *other)
{
    return table_compare(*(const struct torc_bytes *)one, *(const struct torc_bytes *)other);
}

/* Adds the description, if the key is one. */
static int list_add(struct table_command *command, struct torc_bytes key, json_t *tables)
{
    char name[TORC_TABLE_NAME_BYTES_MAX + 1] = "";
    memcpy(name, key.data, key.bytes - 1);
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
    struct keys keys = {.wants = may_be_description};
    struct torc_bytes *key = keys_scan(command, &(struct torc_scan){0}, &keys);
    json_t *tables = json_array();
    int status = key != NULL ? CLI_DONE : CLI_NO;
    if (key != NULL)
        qsort(key, keys.count, sizeof *key, key_order);
    for (size_t i = 0; status == CLI_DONE && i < keys.count; i++)
        status = list_add(command, key[i], tables);
    if (status == CLI_DONE && command->cli->json)
        cli_print_json(json_pack("{sO}", "tables", tables));
    for (size_t i = 0; !command->cli->json && i < json_array_size(tables); i++)
        description_print(json_array_get(tables, i));
    json_decref(tables);
    free(key);
    table_buffer_free(&keys.bytes);
    return status;
}

/* ---- check ---- */

/* Adds the findings of one call to `report`. */
static int check_call(struct table_command *command, struct table_extras extras, json_t *report)
{
    static const char *const counts[] = {"documents", "elements", "claims", "problems"};
    struct torc_table_result result;
    if (table_command_try(command, (struct torc_table_call){.verb = TABLE_CHECK}, extras, &result))
        return CLI_FAIL(command->cli, table_exit_of(&result), "%s", result.message);
    json_t *part = json_loads(result.json, 0, NULL);
    for (unsigned i = 0; i < CLI_COUNT(counts); i++)
        cli_set_number(
            report, counts[i], number_of(report, counts[i]) + number_of(part, counts[i]));
    if (json_array_size(json_object_get(report, "examples")) == 0)
        json_object_set(report, "examples", json_object_get(part, "examples"));
    json_decref(part);
    return part != NULL ? CLI_DONE : CLI_FAIL(command->cli, CLI_NO, "out of memory");
}

static int claims_check(struct table_command *command, json_t *report)
{
    const struct table_key prefix = table_key(command->name, "u/");
    struct torc_scan scan = {.prefix = prefix.data, .prefix_bytes = prefix.bytes};
    struct keys keys = {0};
    int status = CLI_DONE;
    do {
        struct torc_bytes *key = keys_scan(command, &scan, &keys);
        if (key == NULL)
            status = CLI_NO;
        else if (keys.count != 0)
            status = check_call(
                command, (struct table_extras){.claim = key, .claims = keys.count}, report);
        free(key);
    } while (status == CLI_DONE && scan.cursor != 0);
    table_buffer_free(&keys.bytes);
    return status;
}

static void report_print(const json_t *report)
{
    const json_t *examples = json_object_get(report, "examples");
    for (size_t i = 0; i < json_array_size(examples); i++) {
        const json_t *example = json_array_get(examples, i);
        cli_print_value(json_string_value(example), json_string_length(example));
        putchar('\n');
    }
    printf("%" PRIu64 " documents, %" PRIu64 " index elements, %" PRIu64 " unique values: %" PRIu64
           " problems\n",
        number_of(report, "documents"), number_of(report, "elements"), number_of(report, "claims"),
        number_of(report, "problems"));
}

int table_run_check(struct table_command *command)
{
    json_t *table, *report = json_object();
    int status = json_call(command, TORC_TABLE_DESCRIBE, &table);
    if (status == CLI_DONE)
        status = documents_count(command, &command->all);
    command->all *= 1 + json_array_size(json_object_get(table, "indexes"));
    command->bar.unit = "elements";
    if (status == CLI_DONE)
        status = check_call(command, (struct table_extras){0}, report);
    if (status == CLI_DONE)
        status = claims_check(command, report);
    if (status == CLI_DONE && command->cli->json)
        cli_print_json(json_incref(report));
    else if (status == CLI_DONE)
        report_print(report);
    if (status == CLI_DONE && number_of(report, "problems") != 0)
        status = CLI_FAIL(command->cli, CLI_NO,
            "documents and indexes disagree; export the table, remove it, delete its leftover "
            "keys (torc delete --prefix NAME/), and import the file");
    json_decref(table);
    json_decref(report);
    return status;
}
