/* SPDX-License-Identifier: BSD-3-Clause */
#include "lib/table/condition.h"

#include <stdlib.h>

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

/* Sets the bounds from the next values of `rest`. False: they have different types. */
static bool bounds_take(
    struct table_condition *condition, json_t *const operand[], struct torc_bytes *rest)
{
    const uint8_t *type = NULL;
    bool is_possible = true;
    for (enum table_comparison at = TABLE_GT; at <= TABLE_LTE; at++) {
        if (operand[at] == NULL)
            continue;
        const struct table_bound bound = {
            table_value_take(rest, false), at == TABLE_GTE || at == TABLE_LTE};
        struct table_bound *side = at <= TABLE_GTE ? &condition->low : &condition->high;
        if (type == NULL) {
            type = type_of(bound.value);
            condition->low = (struct table_bound){{type, 1}, true};
            condition->high = (struct table_bound){{type + 1, 1}, true};
        }
        is_possible &= type == type_of(bound.value);
        if (is_above(bound.value, *side, at <= TABLE_GTE ? 1 : -1))
            *side = bound;
    }
    condition->is_range = type != NULL;
    return is_possible;
}

/* Keeps those of the values in `rest` that `eq`, `in` and the bounds all allow. */
static bool points_take(
    struct table_condition *condition, json_t *const operand[], struct torc_bytes rest)
{
    const bool has_both = operand[TABLE_EQ] != NULL && operand[TABLE_IN] != NULL;
    const struct torc_bytes equal =
        has_both ? table_value_take(&rest, false) : (struct torc_bytes){0};
    struct torc_bytes *point =
        operand[TABLE_IN] != NULL ? malloc((json_array_size(operand[TABLE_IN]) + 1) * sizeof *point)
                                  : &condition->only;
    uint32_t count = 0;
    condition->point = point;
    if (point == NULL)
        return false;
    while (rest.bytes > 0) {
        const struct torc_bytes value = table_value_take(&rest, false);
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

bool table_condition_set(
    struct table_condition *condition, json_t *const operand[TABLE_COMPARISONS])
{
    struct table_buffer *memory = &condition->memory;
    *memory = table_buffer_in(condition->room, sizeof condition->room);
    for (enum table_comparison at = TABLE_GT; at <= TABLE_LTE; at++)
        if (operand[at] != NULL)
            table_value_put(memory, operand[at], false);
    if (operand[TABLE_EQ] != NULL)
        table_value_put(memory, operand[TABLE_EQ], false);
    for (size_t i = 0; i < json_array_size(operand[TABLE_IN]); i++)
        table_value_put(memory, json_array_get(operand[TABLE_IN], i), false);
    struct torc_bytes rest = table_buffer_bytes(memory);
    if (memory->failed)
        return false;
    if (!bounds_take(condition, operand, &rest))
        condition->is_range = false;
    else if (operand[TABLE_EQ] != NULL || operand[TABLE_IN] != NULL)
        return points_take(condition, operand, rest);
    return true;
}

void table_condition_free(struct table_condition *condition)
{
    if (condition->point != &condition->only)
        free(condition->point);
    table_buffer_free(&condition->memory);
}

bool table_condition_allows(const struct table_condition *condition, struct torc_bytes value)
{
    if (condition->is_range)
        return is_within(condition, value);
    return condition->points != 0 &&
           bsearch(&value, condition->point, condition->points, sizeof value, point_order) != NULL;
}
