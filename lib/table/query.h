/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A query: its conditions, and the order of its results. Neither depends on the table's indexes.
 */
#ifndef TABLE_QUERY_H
#define TABLE_QUERY_H

#include "lib/table/filter.h"

struct table_query {
    json_t *json; /* only an upsert keeps it */
    struct table_filter filter;
    uint64_t has_outliers;     /* TB15: a bit for each such index, by its number modulo 64 */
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

/* Returns the narrowest condition on this field that all matches meet, or NULL. */
const struct table_condition *table_query_condition(
    const struct table_query *query, const struct table_field *field);
/* The same, but only a condition that allows exactly one value, and no array. */
const struct table_condition *table_query_pinned(
    const struct table_query *query, const struct table_field *field);

/* Equal for queries that differ only in their spelling. */
uint64_t table_query_hash(const struct table_query *query);

/* Returns a document with the fields for which the query names one value. NULL: no memory. */
json_t *table_query_document(const struct table_query *query);

/* Appends the cursor for a document with these values of `order`. */
void table_cursor_put(
    struct table_buffer *buffer, const struct table_query *query, struct torc_bytes values);

#endif
