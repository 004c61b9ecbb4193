/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The scalar values that a query allows for one field: a range, or a list.
 */
#ifndef TABLE_CONDITION_H
#define TABLE_CONDITION_H

#include "lib/table/name.h"

enum table_comparison {
    TABLE_EQ,
    TABLE_IN,
    TABLE_GT,
    TABLE_GTE,
    TABLE_LT,
    TABLE_LTE,
    TABLE_COMPARISONS
};

/* An encoded value, or a tag that stands for all values that begin with it. */
struct table_bound {
    struct torc_bytes value;
    bool inclusive;
};

struct table_condition {
    struct table_field field;
    json_t *equal;                /* of an upsert: the one value that it names, or NULL */
    bool is_range;                /* else the field must have one of the `point` */
    struct table_bound low, high; /* of a range */
    struct torc_bytes *point;     /* encoded; rising */
    uint32_t points;
    /* For plans: */
    bool enters_arrays; /* an item of an array may meet it */
    bool spans_items;   /* it combines operators, each of which another item may meet */
    uint32_t covers;    /* terms of the query that a scalar meets by meeting this */
    struct table_condition *next;

    struct table_buffer memory;
    struct torc_bytes only; /* `point`, unless the condition has `in` */
    uint8_t room[48];       /* the first memory */
};

/* Makes a zeroed condition allow what all operands allow. These are scalars or NULL, and an array
 * of scalars for TABLE_IN. False: no memory. */
bool table_condition_set(
    struct table_condition *condition, json_t *const operand[TABLE_COMPARISONS]);
void table_condition_free(struct table_condition *condition);

/* `value` is encoded. */
bool table_condition_allows(const struct table_condition *condition, struct torc_bytes value);

#endif
