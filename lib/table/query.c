/* SPDX-License-Identifier: BSD-3-Clause */
#include "lib/table/query.h"

#include <stdlib.h>
#include <string.h>

#include "engine/ring/ring.h"
#include "lib/table/document.h"

/* ---- conditions ---- */

static bool conditions_read(struct table_query *query, const char *text, struct table_fault *fault)
{
    query->json = table_object_read(text, TORC_TABLE_QUERY_BYTES_MAX, "query", fault);
    return query->json != NULL && table_filter_read(&query->filter, query->json, fault);
}

/* Less for a condition that leaves less of an index. */
static uint32_t breadth(const struct table_condition *condition)
{
    return 2 * (condition->is_range ? TORC_TABLE_IN_MAX + 1 : condition->points) +
           condition->enters_arrays;
}

const struct table_condition *table_query_condition(
    const struct table_query *query, const struct table_field *field)
{
    const struct table_condition *best = NULL;
    for (const struct table_condition *at = query->filter.implied; at != NULL; at = at->next)
        if (table_field_is(&at->field, field) && !(field->has_items && at->spans_items) &&
            (best == NULL || breadth(at) < breadth(best)))
            best = at;
    return best;
}

const struct table_condition *table_query_pinned(
    const struct table_query *query, const struct table_field *field)
{
    const struct table_condition *condition = table_query_condition(query, field);
    return condition != NULL && condition->points == 1 && !condition->enters_arrays ? condition
                                                                                    : NULL;
}

static uint64_t hash_more(uint64_t hash, const void *data, size_t bytes)
{
    return (hash ^ ring_hash_quick(data, bytes)) * UINT64_C(0x9E3779B97F4A7C15);
}

uint64_t table_query_hash(const struct table_query *query)
{
    uint64_t sum = 0;
    for (const struct table_condition *condition = query->filter.implied; condition != NULL;
         condition = condition->next) {
        uint64_t hash = hash_more(0, condition->field.path, condition->field.bytes);
        for (uint32_t at = 0; at < condition->points; at++)
            hash = hash_more(hash, condition->point[at].data, condition->point[at].bytes);
        if (condition->is_range) {
            hash = hash_more(hash, condition->low.value.data, condition->low.value.bytes);
            hash = hash_more(hash, condition->high.value.data, condition->high.value.bytes);
        }
        sum += hash >> 32;
    }
    return sum;
}

json_t *table_query_document(const struct table_query *query)
{
    json_t *document = json_object();
    for (const struct table_term *term = query->filter.first; term != NULL; term = term->next) {
        const struct table_condition *condition = &term->condition;
        const char *name = condition->field.path, *end = name + condition->field.bytes;
        json_t *object = document;
        if (condition->equal == NULL)
            continue;
        for (; name + strlen(name) + 1 < end; name += strlen(name) + 1) {
            if (!json_is_object(json_object_get(object, name)))
                json_object_set_new(object, name, json_object());
            object = json_object_get(object, name);
        }
        if (json_object_set_new(object, name, json_deep_copy(condition->equal)) != 0) {
            json_decref(document);
            return NULL;
        }
    }
    return document;
}

/* ---- order ---- */

static bool order_read(struct table_query *query, const char *sort, struct table_fault *fault)
{
    struct table_fields given;
    given.count = 0;
    if (sort != NULL && !table_fields_read(sort, &given, fault))
        return false;
    for (const struct table_condition *at = query->filter.implied; sort == NULL && at != NULL;
         at = at->next)
        if ((at->enters_arrays ? at->is_range && at->covers != 0 : at->points != 1) &&
            given.count < TORC_TABLE_FIELDS_MAX && table_query_condition(query, &at->field) == at)
            given.field[given.count++] = at->field;
    struct table_fields *order = &query->order;
    bool descending = false;
    for (uint32_t i = 0; i < given.count; i++) {
        descending = given.field[i].descending;
        if (table_field_is(&given.field[i], &table_field_id))
            break;
        if (table_query_pinned(query, &given.field[i]) == NULL)
            order->field[order->count++] = given.field[i];
    }
    order->field[order->count] = table_field_id;
    order->field[order->count++].descending = descending;
    return true;
}

/* A cursor begins with this check of its order. */
static uint16_t order_check(const struct table_fields *order)
{
    uint64_t hash = 0;
    for (uint32_t i = 0; i < order->count; i++)
        hash = hash_more(
            hash + order->field[i].descending, order->field[i].path, order->field[i].bytes);
    return (uint16_t)(hash >> 48);
}

void table_cursor_put(
    struct table_buffer *buffer, const struct table_query *query, struct torc_bytes values)
{
    const uint16_t check = order_check(&query->order);
    table_buffer_add_hex(buffer, (uint8_t[]){(uint8_t)(check >> 8), (uint8_t)check}, 2);
    table_buffer_add_hex(buffer, values.data, values.bytes);
}

static uint8_t hex_byte(const char *text)
{
    return (uint8_t)strtoul((char[]){text[0], text[1], 0}, NULL, 16);
}

static bool cursor_read(struct table_query *query, const char *text, struct table_fault *fault)
{
    const size_t digits = strspn(text, "0123456789abcdef");
    bool is_sound = text[digits] == 0 && digits % 2 == 0 && digits > 4 &&
                    (hex_byte(text) << 8 | hex_byte(text + 2)) == order_check(&query->order);
    for (size_t at = 4; is_sound && at < digits; at += 2)
        table_buffer_add(&query->after, (uint8_t[]){hex_byte(text + at)}, 1);
    if (query->after.failed)
        return table_fault_set(fault, -TORC_ENOMEM, "out of memory");
    struct torc_bytes rest = table_buffer_bytes(&query->after);
    for (uint32_t i = 0; is_sound && i < query->order.count; i++)
        is_sound = table_value_take(&rest, query->order.field[i].descending).bytes != 0;
    return (is_sound && rest.bytes == 0) ||
           table_fault_set(
               fault, -TORC_EINVAL, "the cursor is not from a find with this query and sort");
}

bool table_query_read(
    struct table_query *query, const struct torc_table_call *call, struct table_fault *fault)
{
    if (call->query != NULL && !conditions_read(query, call->query, fault))
        return false;
    if (call->verb != TORC_TABLE_UPSERT) {
        json_decref(query->json);
        query->json = NULL;
        for (struct table_term *term = query->filter.first; term != NULL; term = term->next)
            term->condition.equal = NULL;
    }
    return order_read(query, call->sort, fault) &&
           (call->after == NULL || cursor_read(query, call->after, fault));
}

void table_query_free(struct table_query *query)
{
    table_filter_free(&query->filter);
    json_decref(query->json);
    table_buffer_free(&query->after);
    table_buffer_free(&query->scratch);
}
