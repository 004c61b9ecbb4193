/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The input's lines are a document, a query, an update, a selection, an order, a cursor, and a
 * table's description. Each refusal must have a message, no update may change the old document, and
 * a description must be readable after it is written again.
 */
#include <stdlib.h>
#include <string.h>

#include "engine/base/assert.h"
#include "lib/table/document.h"
#include "lib/table/query.h"
#include "lib/table/schema.h"
#include "lib/table/selection.h"
#include "lib/table/update.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { DOCUMENT, QUERY, UPDATE, SELECTION, SORT, AFTER, DESCRIPTION, LINES };

/* Reads the cursor again, behind the check that the order demands. */
static void try_cursor(const struct table_query *first, struct torc_table_call call)
{
    struct table_buffer cursor = {0};
    struct table_query query = {0};
    struct table_fault fault = {0};
    table_cursor_put(&cursor, first, (struct torc_bytes){"", 0});
    table_buffer_add_text(&cursor, call.after);
    call.after = table_buffer_text(&cursor);
    if (!table_query_read(&query, &call, &fault))
        TORC_ASSERT(fault.message[0] != 0);
    table_query_free(&query);
    table_buffer_free(&cursor);
}

static void try_query(char *const *line, const json_t *document)
{
    const struct torc_table_call call = {
        .verb = TORC_TABLE_UPSERT, .query = line[QUERY], .sort = line[SORT], .after = line[AFTER]};
    struct table_query query = {0};
    struct table_fault fault = {0};
    if (table_query_read(&query, &call, &fault)) {
        (void)table_filter_matches(&query.filter, document, &query.scratch);
        (void)table_query_hash(&query);
        json_decref(table_query_document(&query));
    } else {
        TORC_ASSERT(fault.message[0] != 0);
    }
    if (call.after != NULL)
        try_cursor(&query, call);
    table_query_free(&query);
}

static void try_update(const char *text, json_t *document)
{
    struct table_fault fault = {0};
    json_t *json = json_loads(text, TABLE_JSON_FLAGS, NULL);
    if (json_is_object(json) && table_update_operator(json) != NULL) {
        struct table_update *update = table_update_read(json, &fault);
        json_t *before = json_deep_copy(document);
        json_t *after = update != NULL ? table_update_apply(update, document, &fault) : NULL;
        TORC_ASSERT(json_is_object(after) || fault.message[0] != 0);
        TORC_ASSERT(json_equal(before, document));
        json_decref(before);
        json_decref(after);
        table_update_free(update);
    }
    json_decref(json);
}

static void try_description(const char *text, const json_t *document)
{
    static struct table_name name[TORC_TABLE_ITEMS_MAX];
    struct table_fault fault = {0};
    struct table_buffer buffer = {0};
    struct table_schema *schema =
        table_schema_read("t", (struct torc_bytes){text, strlen(text)}, &fault);
    TORC_ASSERT(schema != NULL || fault.message[0] != 0);
    if (schema == NULL)
        return;
    table_schema_put(&buffer, schema);
    struct table_schema *again =
        table_schema_read("t", (struct torc_bytes){buffer.data, buffer.bytes}, &fault);
    TORC_ASSERT(
        again != NULL && again->indexes == schema->indexes && again->shards == schema->shards);
    for (uint32_t i = 0; i < schema->indexes; i++)
        (void)table_names_of(&schema->index[i], document, &buffer, name);
    table_schema_release(again);
    table_schema_release(schema);
    table_buffer_free(&buffer);
}

static void try_selection(const char *text, json_t *document)
{
    struct table_fault fault = {0};
    struct table_selection *selection = table_selection_read(text, &fault);
    TORC_ASSERT(selection != NULL || fault.message[0] != 0);
    if (selection != NULL)
        table_selection_apply(selection, document);
    free(selection);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct table_fault fault;
    char *text = strndup((const char *)data, size), *rest = text, *line[LINES];
    for (unsigned i = 0; i < LINES; i++) {
        const char *next = strsep(&rest, "\n");
        line[i] = next != NULL && *next != 0 ? strdup(next) : NULL;
    }
    json_t *document = table_document_read(line[DOCUMENT] != NULL ? line[DOCUMENT] : "{}", &fault);
    if (document != NULL) {
        json_object_set_new(document, "_id", json_integer(1));
        try_query(line, document);
        if (line[UPDATE] != NULL)
            try_update(line[UPDATE], document);
        if (line[DESCRIPTION] != NULL)
            try_description(line[DESCRIPTION], document);
        if (line[SELECTION] != NULL)
            try_selection(line[SELECTION], document);
    }
    json_decref(document);
    for (unsigned i = 0; i < LINES; i++)
        free(line[i]);
    free(text);
    return 0;
}
