/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A query: its conditions, and the order of its results. Neither depends on the table's indexes.
 */
#ifndef TABLE_QUERY_H
#define TABLE_QUERY_H

#include "lib/table/name.h"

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
    struct table_buffer memory;
    struct torc_bytes only; /* `point`, unless the condition has `in` */
    uint8_t room[48];       /* the first memory */
};

struct table_query {
    json_t *json; /* only an upsert keeps it */
    struct table_condition *condition;
    uint32_t conditions;
    struct table_buffer after; /* the values of `order` in the cursor; empty: none */
    struct table_buffer scratch;
    /* Ends with _id. Has no other field for which the query names one value. */
    struct table_fields order;
};

/* Reads `query`, `sort` and `after` into a query that is zeroed up to order.field. Call
 * table_query_free in any case. */
bool table_query_read(
    struct table_query *query, const struct torc_table_call *call, struct table_fault *fault);
void table_query_free(struct table_query *query);

/* NULL: the query has no condition on this field. */
const struct table_condition *table_query_condition(
    const struct table_query *query, const struct table_field *field);
/* The same, but only a condition that allows exactly one value. */
const struct table_condition *table_query_pinned(
    const struct table_query *query, const struct table_field *field);

/* If memory is short, query->scratch has failed. */
bool table_query_matches(struct table_query *query, const json_t *document);

/* Equal for queries that differ only in their spelling. */
uint64_t table_query_hash(const struct table_query *query);

/* Returns a document with the fields for which the query names one value. NULL: no memory. */
json_t *table_query_document(const struct table_query *query);

/* Appends the cursor for a document with these values of `order`. */
void table_cursor_put(
    struct table_buffer *buffer, const struct table_query *query, struct torc_bytes values);

#endif
