/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What the project's own programs may do with a table that torc_table_open has made.
 */
#ifndef TABLE_CLIENT_H
#define TABLE_CLIENT_H

#include "lib/table/schema.h"
#include "lib/table/store.h"

/* As torc_table_run. Calls `tick` (may be NULL) at least ten times a second while it waits. */
int table_run(struct torc_table *table, const struct torc_table_call *call,
    const struct table_extras *extras, void (*tick)(void *context), void *context,
    struct torc_table_result *result);

/*
 * Runs TABLE_CHECK or TABLE_REPAIR, and then the same for all claims, which a scan lists. The
 * client's calls must use the table's bucket. The result has the sums, and its count is the number
 * of problems that remain.
 */
int table_run_with_claims(struct torc_table *table, const struct torc_table_call *call,
    const struct table_extras *extras, void (*tick)(void *context), void *context,
    struct torc_table_result *result);

/* Returns the description that the last call has read, valid until the next call. NULL: none. */
struct table_schema *table_cached_schema(const struct torc_table *table);

#endif
