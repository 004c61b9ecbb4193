/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Notices calls that are valid, but probably do not mean what their author thinks. It judges by the
 * documents that a call reads anyway, unless the caller asks for table_warn_inspect.
 */
#include <stdlib.h>

#include "lib/table/call.h"
#include "lib/table/path.h"

#define INSPECTED 4u /* documents of each span and shard */

enum { SEEN_OBJECT = 1, SEEN_VALUE = 2 };

void table_warn(struct table_call *call, const char *format, ...)
{
    if (call->warning.text.bytes != 0)
        return;
    struct table_fault line;
    va_list arguments;
    va_start(arguments, format);
    table_fault_format(&line, 0, format, arguments);
    va_end(arguments);
    table_buffer_add_text(&call->warning.text, line.message);
}

/* ---- by the text of an update ---- */

static void operators_find(struct table_call *call, json_t *json)
{
    for (void *at = json_object_iter(json); at != NULL; at = json_object_iter_next(json, at)) {
        const char *key = json_object_iter_key(at);
        if (table_update_is_operator(key))
            table_warn(call,
                "%s is stored as the name of a field here; an update takes it as {\"%s\": "
                "{\"FIELD\": VALUE}}",
                key, key);
        operators_find(call, json_object_iter_value(at));
    }
}

void table_warn_of_update(struct table_call *call)
{
    json_t *json = call->document;
    const bool is_plain = call->update == NULL && call->given.verb != TORC_TABLE_REPLACE_ONE;
    for (void *at = json_object_iter(json); at != NULL; at = json_object_iter_next(json, at)) {
        const char *key = json_object_iter_key(at);
        json_t *value = json_object_iter_value(at);
        if (is_plain && strchr(key, '.') != NULL)
            table_warn(call,
                "\"%.127s\" is one top-level name here; {\"$set\": {\"%.127s\": VALUE}} sets a "
                "nested field",
                key, key);
        if (!table_is_container(value))
            continue;
        operators_find(call, value);
        for (size_t i = 0; strcmp(key, "_unset") == 0 && i < json_array_size(value); i++) {
            const char *name = json_string_value(json_array_get(value, i));
            if (strchr(name, '.') != NULL)
                table_warn(call,
                    "\"%.127s\" is one top-level name here; {\"$unset\": {\"%.127s\": 1}} removes "
                    "a nested field",
                    name, name);
        }
        for (void *in = json_object_iter(value); call->update != NULL && in != NULL;
             in = json_object_iter_next(value, in))
            if (strchr(json_object_iter_key(in), '[') != NULL)
                table_warn(call,
                    "the brackets in \"%s\" are part of a name; a position is written as \"a.0\"",
                    json_object_iter_key(in));
    }
}

/* ---- by documents ---- */

static bool value_note(void *context, const json_t *value)
{
    uint8_t *seen = context;
    if (value != NULL)
        *seen |= json_is_object(value) ? SEEN_OBJECT : SEEN_VALUE;
    return *seen >= SEEN_VALUE;
}

static uint8_t seen_in(const struct table_field *field, const json_t *document)
{
    uint8_t seen = 0;
    table_path_any(field, 0, document, &(struct table_visitor){value_note, &seen, false});
    return seen;
}

static void terms_note(
    struct table_call *call, struct table_term *term, const json_t *document, bool matches)
{
    char name[TABLE_FIELD_TEXT_BYTES];
    for (; term != NULL; term = term->next) {
        const struct table_field *field = &term->condition.field;
        if (term->seen < SEEN_VALUE && field->bytes != 0)
            term->seen |= seen_in(field, document);
        if (!matches && term->kind == TABLE_TERM_PLAIN && term->from == 0 &&
            json_is_array(table_path_plain(field, 0, document)))
            table_warn(call,
                "the condition on %s passes over documents that have an array there; operators "
                "with $ look into arrays, as in {\"%s\": {\"$eq\": VALUE}}",
                table_field_shown(field, name), name);
        if (term->child != NULL)
            terms_note(call, term->child, document, matches);
    }
}

bool table_matches(struct table_call *call, const json_t *document)
{
    struct table_query *query = &call->query;
    const bool matches = table_filter_matches(&query->filter, document, &query->scratch);
    call->warning.has_filtered = true;
    if (call->warning.text.bytes == 0)
        terms_note(call, query->filter.first, document, matches);
    return matches;
}

/* Returns the fields of the index that the call builds, or else of its order. */
static const struct table_fields *keys_of(const struct table_call *call)
{
    return call->given.verb == TORC_TABLE_CREATE_INDEX ? &call->fields : &call->query.order;
}

void table_warn_of_keys(struct table_call *call, const json_t *document)
{
    const struct table_fields *keys = keys_of(call);
    char name[TABLE_FIELD_TEXT_BYTES];
    call->warning.has_ordered = true;
    for (uint32_t i = 0; i < keys->count && call->warning.text.bytes == 0; i++) {
        const struct table_field *field = &keys->field[i];
        if ((call->warning.keys >> i & 1) == 0 && seen_in(field, document) != 0)
            call->warning.keys |= 1u << i;
        const json_t *value = table_path_plain(field, 0, document);
        if (json_is_object(value))
            table_warn(call,
                "documents have an object at %s, and all objects count as equal here; name one of "
                "its fields, as %s.NAME",
                table_field_shown(field, name), name);
        if (field->has_items || !json_is_array(value))
            continue;
        table_field_shown(field, name);
        if (keys == &call->fields)
            table_warn(call,
                "documents have an array at %s, whose items this index does not cover; an index on "
                "%s[] does",
                name, name);
        else
            table_warn(
                call, "documents have an array at %s, and a sort does not look into arrays", name);
    }
}

void table_warn_of_selection(struct table_call *call, const json_t *document)
{
    char name[TABLE_FIELD_TEXT_BYTES];
    for (uint32_t i = 0; i < call->selection->count; i++) {
        const struct table_field *field = &call->selection->field[i];
        if ((call->warning.selected >> i & 1) != 0 || seen_in(field, document) == 0)
            continue;
        call->warning.selected |= UINT64_C(1) << i;
        for (size_t at = 0; at < field->bytes; at += strlen(field->path + at) + 1)
            if (table_path_position(field->path + at) != SIZE_MAX &&
                table_field_get(field, document) == NULL)
                table_warn(call,
                    "a number in %s is a name, and selects no position; select the whole array",
                    table_field_shown(field, name));
    }
}

static bool inspected(struct table_call *call, void *subject, const struct torc_acted *acted)
{
    (void)subject;
    if (acted->outcome != TORC_DONE)
        return false;
    struct torc_bytes rest = acted->done->elements;
    for (struct torc_element element; torc_elements_next(&rest, &element);) {
        json_t *document = table_document_load(element.value);
        terms_note(call, call->query.filter.first, document, false);
        json_decref(document);
    }
    return true;
}

void table_warn_inspect(struct table_call *call)
{
    call->next = call->begin = call->warning.then;
    struct table_plan plan = table_plan_narrowest(call->schema, &call->query);
    plan.inspects = true;
    if (table_plan_is_lookup(&plan, &call->query))
        return;
    (void)TABLE_HAS_MEMORY(call, table_plan_spans(&plan, call->schema, &call->query));
    for (uint32_t i = 0; i < plan.outliers * call->schema->shards; i++) {
        const struct table_key key = table_shard_key(call->schema, i / plan.outliers);
        struct torc_action range = table_span_action(&key, &plan.outlier[i % plan.outliers]);
        range.flags |= TORC_FOLLOWS | TORC_PARTLY;
        range.limit = INSPECTED;
        table_send(call, &range, 1, inspected, NULL);
    }
    free(plan.span);
}

/* ---- fields that no document had ---- */

/* True if the name looks like syntax: "a+b", "a[0]", "day:-1", "day desc". */
static bool seems_syntax(const struct table_field *field)
{
    char name[TABLE_FIELD_TEXT_BYTES];
    const char *blank = strrchr(table_field_shown(field, name), ' ');
    return strpbrk(name, "+[:*") != NULL || *name == '-' ||
           (blank != NULL && (strcasecmp(blank, " desc") == 0 || strcasecmp(blank, " asc") == 0));
}

static void unseen(struct table_call *call, const struct table_field *field, const char *form)
{
    char name[TABLE_FIELD_TEXT_BYTES];
    table_warn(call, "no document that was read has a field \"%s\"; %s",
        table_field_shown(field, name), form);
}

static void terms_judge(struct table_call *call, const struct table_term *term)
{
    const bool is_in_vain = call->count == 0 && call->walk.streams != 0;
    char name[TABLE_FIELD_TEXT_BYTES];
    for (; term != NULL; term = term->next) {
        const struct table_field *field = &term->condition.field;
        const bool compares = term->kind <= TABLE_TERM_VALUE && term->containers == NULL;
        if (term->seen == 0 && field->bytes != 0 &&
            ((is_in_vain && term->kind != TABLE_TERM_EXISTS) || seems_syntax(field)))
            unseen(call, field, "a query names fields as \"a\", \"a.b\" or \"a.0\"");
        if (term->seen == SEEN_OBJECT && compares && call->count == 0 &&
            !table_condition_allows(
                &term->condition, (struct torc_bytes){(uint8_t[]){TABLE_TAG_NULL}, 1}))
            table_warn(call,
                "%s is an object in the documents that were read; compare one of its fields, as "
                "\"%s.NAME\"",
                table_field_shown(field, name), name);
        terms_judge(call, term->child);
    }
}

const char *table_warning(struct table_call *call)
{
    struct table_warning *warning = &call->warning;
    const struct table_fields *keys = keys_of(call);
    if (warning->has_filtered)
        terms_judge(call, call->query.filter.first);
    for (uint32_t i = 0; (warning->has_ordered || warning->has_swept) && i < keys->count; i++)
        if ((warning->keys >> i & 1) == 0 &&
            (warning->has_ordered || seems_syntax(&keys->field[i])))
            unseen(call, &keys->field[i],
                "fields and their directions are written as -day or user,-day");
    for (uint32_t i = 0; call->selection != NULL && call->count != 0 && i < call->selection->count;
         i++)
        if ((warning->selected >> i & 1) == 0)
            unseen(call, &call->selection->field[i], "fields are selected as name,address.city");
    return warning->text.bytes != 0 ? table_buffer_text(&warning->text) : NULL;
}
