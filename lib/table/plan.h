/* SPDX-License-Identifier: BSD-3-Clause
 *
 * How a query runs (TB6): which index it reads, which spans of it, and in which direction.
 */
#ifndef TABLE_PLAN_H
#define TABLE_PLAN_H

#include "lib/table/query.h"
#include "lib/table/schema.h"

#define TABLE_ALL_SHARDS   UINT32_MAX
#define TABLE_OUTLIERS_MAX 3u /* spans that a list counts, so that it still fits one read */

/* The names from `from` on, and below `to`. */
struct table_span {
    struct table_name from, to;
    uint32_t shard; /* the only one that can have such names, or TABLE_ALL_SHARDS */
};

extern const struct table_span table_documents; /* all of them */

struct table_plan {
    const struct table_index *index;
    uint32_t points; /* leading fields of the index for which the spans name each value */
    bool has_range;  /* the next field has bounds */
    /* So many leading fields of the index, and then _id, agree with the query's order. Elements
     * that are equal in them are a group, which the client must sort. */
    uint32_t grouping;
    uint32_t leads; /* fields of the order that this covers */
    bool reverse;
    /* TB15: outliers are documents whose arrays may match, though their elements do not show it. */
    bool reads_outliers; /* else each list must show that there are none */
    bool repeats;        /* a document may have several elements in the spans */
    bool inspects;       /* set by the caller: `outlier` is for the plain conditions instead */
    /* From table_plan_spans: */
    struct table_span *span; /* in the order of reading */
    uint32_t spans;
    struct table_span *outlier; /* in the memory of `span`; none if the plan reads them */
    uint32_t outliers;
    bool is_exact; /* each document in the spans matches */
};

/* Returns the plan that reads the fewest elements, as far as the query shows. */
struct table_plan table_plan_narrowest(
    const struct table_schema *schema, const struct table_query *query);
/* Returns the narrowest of the plans that cover most of the order. */
struct table_plan table_plan_ordered(
    const struct table_schema *schema, const struct table_query *query);

/* True if the query names one value for each field of the plan's index, and that is unique. */
bool table_plan_is_lookup(const struct table_plan *plan, const struct table_query *query);

/* TB14: true if a document cannot move within the plan's spans. */
bool table_plan_is_stable(const struct table_plan *plan, const struct table_query *query);

/* Computes the spans, which the caller frees; there is room for at least one. False: no memory. */
bool table_plan_spans(
    struct table_plan *plan, const struct table_schema *schema, const struct table_query *query);

/* Cuts off the spans behind a group, in the order of reading. */
void table_plan_end_at(struct table_plan *plan, const struct table_name *group);

/* Returns the length of the prefix that an element has in common with the rest of its group. */
size_t table_plan_group(const struct table_plan *plan, struct torc_bytes name);

#endif
