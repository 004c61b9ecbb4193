/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Updates with $set, $unset, $inc, $push and $pull.
 */
#ifndef TABLE_UPDATE_H
#define TABLE_UPDATE_H

#include "lib/table/name.h"

struct table_update;

/* True for the name of an operator that MongoDB's updates have. */
bool table_update_is_operator(const char *name);
/* Returns the first top-level name that is an operator, or looks like one. NULL: none. */
const char *table_update_operator(json_t *json);

/* Reads an update that has operators. The JSON must outlive it. NULL: see the fault. */
struct table_update *table_update_read(json_t *json, struct table_fault *fault);
/* NULL is allowed. */
void table_update_free(struct table_update *update);

/* Returns a new document, which shares the unchanged fields with `old`. NULL: see the fault. */
json_t *table_update_apply(
    const struct table_update *update, json_t *old, struct table_fault *fault);

#endif
