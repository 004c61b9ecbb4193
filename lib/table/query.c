/* SPDX-License-Identifier: BSD-3-Clause */
#include "lib/table/query.h"

#include <stdlib.h>
#include <string.h>

#include "engine/ring/ring.h"
#include "lib/table/document.h"

/* ---- conditions ---- */

enum comparison { EQ, IN, GT, GTE, LT, LTE, COMPARISONS };
static const char *const comparison_names[] = {"eq", "in", "gt", "gte", "lt", "lte"};

static bool is_above(struct torc_bytes value, struct table_bound bound, int direction)
{
    if (value.bytes > bound.value.bytes)
        value.bytes = bound.value.bytes;
    const int order = table_compare(value, bound.value);
    return order == 0 ? bound.inclusive : (order > 0) == (direction > 0);
}

static bool is_within(const struct table_condition *condition, struct torc_bytes value)
{
    return is_above(value, condition->low, 1) && is_above(value, condition->high, -1);
}

static int point_order(const void *one, const void *other)
{
    return table_compare(*(const struct torc_bytes *)one, *(const struct torc_bytes *)other);
}

/* Returns the first and the last tag of a value's type. */
static const uint8_t *type_of(struct torc_bytes value)
{
    static const uint8_t tags[][2] = {{TABLE_TAG_NULL, TABLE_TAG_NULL},
        {TABLE_TAG_FALSE, TABLE_TAG_TRUE}, {TABLE_TAG_LOW, TABLE_TAG_HIGH},
        {TABLE_TAG_STRING, TABLE_TAG_STRING}};
    unsigned type = 0;
    while (type < 3 && *(const uint8_t *)value.data > tags[type][1])
        type++;
    return tags[type];
}

/* Takes the next encoded value. */
static struct torc_bytes value_take(struct torc_bytes *rest, bool descending)
{
    const struct torc_bytes value = {rest->data, table_value_bytes(*rest, descending)};
    *rest =
        (struct torc_bytes){(const uint8_t *)rest->data + value.bytes, rest->bytes - value.bytes};
    return value;
}

/* Sets the bounds from the next values of `rest`. False: they have different types. */
static bool bounds_take(
    struct table_condition *condition, json_t *const operand[], struct torc_bytes *rest)
{
    const uint8_t *type = NULL;
    bool is_possible = true;
    for (enum comparison at = GT; at <= LTE; at++) {
        if (operand[at] == NULL)
            continue;
        const struct table_bound bound = {value_take(rest, false), at == GTE || at == LTE};
        struct table_bound *side = at <= GTE ? &condition->low : &condition->high;
        if (type == NULL) {
            type = type_of(bound.value);
            condition->low = (struct table_bound){{type, 1}, true};
            condition->high = (struct table_bound){{type + 1, 1}, true};
        }
        is_possible &= type == type_of(bound.value);
        if (is_above(bound.value, *side, at <= GTE ? 1 : -1))
            *side = bound;
    }
    condition->is_range = type != NULL;
    return is_possible;
}

/* Keeps those of the values in `rest` that `eq`, `in` and the bounds all allow. */
static bool points_take(
    struct table_condition *condition, json_t *const operand[], struct torc_bytes rest)
{
    const bool has_both = operand[EQ] != NULL && operand[IN] != NULL;
    const struct torc_bytes equal = has_both ? value_take(&rest, false) : (struct torc_bytes){0};
    struct torc_bytes *point = operand[IN] != NULL
                                   ? malloc((json_array_size(operand[IN]) + 1) * sizeof *point)
                                   : &condition->only;
    uint32_t count = 0;
    condition->point = point;
    if (point == NULL)
        return false;
    while (rest.bytes > 0) {
        const struct torc_bytes value = value_take(&rest, false);
        if ((!has_both || table_compare(value, equal) == 0) &&
            (!condition->is_range || is_within(condition, value)))
            point[count++] = value;
    }
    if (count > 1)
        qsort(point, count, sizeof *point, point_order);
    for (uint32_t i = 0; i < count; i++)
        if (i == 0 || table_compare(point[i], point[condition->points - 1]) != 0)
            point[condition->points++] = point[i];
    condition->is_range = false;
    return true;
}

static bool operands_read(
    const char *name, json_t *json, json_t *operand[], struct table_fault *fault)
{
    if (json_is_object(json_array_get(json, 0)) &&
        (strcmp(name + (*name == '$'), "or") == 0 || strcmp(name + (*name == '$'), "and") == 0))
        return table_fault_set(fault, -TORC_EINVAL,
            "a query has no %s: all its conditions must hold, and \"in\" allows several values of "
            "a field",
            name);
    if (!json_is_object(json))
        operand[EQ] = json;
    else if (json_object_size(json) == 0)
        return table_fault_set(fault, -TORC_EINVAL, "the condition on %s is empty", name);
    for (void *at = json_object_iter(json); at != NULL; at = json_object_iter_next(json, at)) {
        const char *key = json_object_iter_key(at);
        enum comparison found = EQ;
        while (found < COMPARISONS && strcmp(key, comparison_names[found]) != 0)
            found++;
        if (found == COMPARISONS)
            return table_fault_set(fault, -TORC_EINVAL,
                "the condition on %s has \"%.40s\"; expected eq, gt, gte, lt, lte or in. A nested "
                "field is written as \"a.b\"",
                name, key);
        operand[found] = json_object_iter_value(at);
    }
    if (operand[IN] != NULL && !json_is_array(operand[IN]))
        return table_fault_set(fault, -TORC_EINVAL, "\"in\" on %s needs an array", name);
    if (json_array_size(operand[IN]) > TORC_TABLE_IN_MAX)
        return table_fault_set(
            fault, -TORC_ETOOBIG, "\"in\" on %s has more than %u values", name, TORC_TABLE_IN_MAX);
    return true;
}

/* False: the value is an array or an object. */
static bool operand_put(struct table_condition *condition, const json_t *value)
{
    if (value != NULL)
        table_value_put(&condition->memory, value, false);
    return !json_is_array(value) && !json_is_object(value);
}

static bool condition_read(
    struct table_condition *condition, const char *name, json_t *json, struct table_fault *fault)
{
    json_t *operand[COMPARISONS] = {0};
    if (!table_field_read(name, &condition->field, fault) ||
        !operands_read(name, json, operand, fault))
        return false;
    bool are_scalars = true;
    for (enum comparison at = GT; at <= LTE; at++)
        are_scalars &= operand_put(condition, operand[at]);
    are_scalars &= operand_put(condition, operand[EQ]);
    for (size_t i = 0; i < json_array_size(operand[IN]); i++)
        are_scalars &= operand_put(condition, json_array_get(operand[IN], i));
    if (!are_scalars)
        return table_fault_set(fault, -TORC_EINVAL,
            "the condition on %s compares with an array or object; use \"in\" for several values, "
            "and \"a.b\" for a nested field",
            name);
    struct torc_bytes rest = table_buffer_bytes(&condition->memory);
    condition->equal = operand[EQ] == NULL && json_array_size(operand[IN]) == 1
                           ? json_array_get(operand[IN], 0)
                           : operand[EQ];
    if (condition->memory.failed)
        return table_fault_set(fault, -TORC_ENOMEM, "out of memory");
    if (!bounds_take(condition, operand, &rest))
        condition->is_range = false;
    else if ((operand[EQ] != NULL || operand[IN] != NULL) && !points_take(condition, operand, rest))
        return table_fault_set(fault, -TORC_ENOMEM, "out of memory");
    return true;
}

static bool conditions_read(struct table_query *query, const char *text, struct table_fault *fault)
{
    json_t *json = table_object_read(text, TORC_TABLE_QUERY_BYTES_MAX, "query", fault);
    query->json = json;
    if (json == NULL)
        return false;
    if (json_object_size(json) > TORC_TABLE_CONDITIONS_MAX)
        return table_fault_set(fault, -TORC_ETOOBIG, "the query has more than %u conditions",
            TORC_TABLE_CONDITIONS_MAX);
    if (json_object_size(json) == 0)
        return true;
    query->condition = malloc(json_object_size(json) * sizeof *query->condition);
    query->conditions = 0;
    if (query->condition == NULL)
        return table_fault_set(fault, -TORC_ENOMEM, "out of memory");
    for (void *at = json_object_iter(json); at != NULL; at = json_object_iter_next(json, at)) {
        struct table_condition *condition = &query->condition[query->conditions++];
        const char *name = json_object_iter_key(at);
        *condition = (struct table_condition){
            .memory = table_buffer_in(condition->room, sizeof condition->room)};
        if (!condition_read(condition, name, json_object_iter_value(at), fault))
            return false;
        if (table_query_condition(query, &condition->field) != condition)
            return table_fault_set(fault, -TORC_EINVAL, "the query names %s twice", name);
    }
    return true;
}

const struct table_condition *table_query_condition(
    const struct table_query *query, const struct table_field *field)
{
    for (uint32_t i = 0; i < query->conditions; i++)
        if (table_field_is(&query->condition[i].field, field))
            return &query->condition[i];
    return NULL;
}

const struct table_condition *table_query_pinned(
    const struct table_query *query, const struct table_field *field)
{
    const struct table_condition *condition = table_query_condition(query, field);
    return condition != NULL && condition->points == 1 ? condition : NULL;
}

bool table_query_matches(struct table_query *query, const json_t *document)
{
    for (uint32_t i = 0; i < query->conditions; i++) {
        const struct table_condition *condition = &query->condition[i];
        query->scratch.bytes = 0;
        table_value_put(&query->scratch, table_field_get(&condition->field, document), false);
        const struct torc_bytes value = table_buffer_bytes(&query->scratch);
        if (condition->is_range
                ? !is_within(condition, value)
                : condition->points == 0 || bsearch(&value, condition->point, condition->points,
                                                sizeof value, point_order) == NULL)
            return false;
    }
    return true;
}

static uint64_t hash_more(uint64_t hash, const void *data, size_t bytes)
{
    return (hash ^ ring_hash_quick(data, bytes)) * UINT64_C(0x9E3779B97F4A7C15);
}

uint64_t table_query_hash(const struct table_query *query)
{
    uint64_t sum = 0;
    for (uint32_t i = 0; i < query->conditions; i++) {
        const struct table_condition *condition = &query->condition[i];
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
    for (uint32_t i = 0; i < query->conditions && document != NULL; i++) {
        const struct table_condition *condition = &query->condition[i];
        const char *name = condition->field.path, *end = name + condition->field.bytes;
        json_t *object = document;
        if (condition->equal == NULL)
            continue;
        for (; name + strlen(name) + 1 < end; name += strlen(name) + 1) {
            if (!json_is_object(json_object_get(object, name)))
                json_object_set_new(object, name, json_object());
            object = json_object_get(object, name);
        }
        if (json_object_set(object, name, condition->equal) != 0) {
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
    for (uint32_t i = 0; sort == NULL && i < query->conditions; i++)
        if (query->condition[i].points != 1 && given.count < TORC_TABLE_FIELDS_MAX)
            given.field[given.count++] = query->condition[i].field;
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
        is_sound = value_take(&rest, query->order.field[i].descending).bytes != 0;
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
        for (uint32_t i = 0; i < query->conditions; i++)
            query->condition[i].equal = NULL;
    }
    return order_read(query, call->sort, fault) &&
           (call->after == NULL || cursor_read(query, call->after, fault));
}

void table_query_free(struct table_query *query)
{
    for (uint32_t i = 0; i < query->conditions; i++) {
        if (query->condition[i].point != &query->condition[i].only)
            free(query->condition[i].point);
        table_buffer_free(&query->condition[i].memory);
    }
    free(query->condition);
    json_decref(query->json);
    table_buffer_free(&query->after);
    table_buffer_free(&query->scratch);
}
