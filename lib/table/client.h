/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What the project's own programs may do with a table that torc_table_open has made.
 */
#ifndef TABLE_CLIENT_H
#define TABLE_CLIENT_H

#include "lib/table/store.h"

/* As torc_table_run. Calls `tick` (may be NULL) at least ten times a second while it waits. */
int table_run(struct torc_table *table, const struct torc_table_call *call,
    const struct table_extras *extras, void (*tick)(void *context), void *context,
    struct torc_table_result *result);

#endif
