/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The fields that a find returns, or leaves out.
 */
#ifndef TABLE_SELECTION_H
#define TABLE_SELECTION_H

#include "lib/table/name.h"

struct table_selection {
    bool excludes;
    uint32_t count;
    struct table_field field[TORC_TABLE_SELECTED_MAX]; /* without _id */
    bool drops_id;
};

/* Reads "a,b.c" or "-a,-b.c". The caller frees the result. NULL: see the fault. */
struct table_selection *table_selection_read(const char *text, struct table_fault *fault);
/* Removes what is not selected. */
void table_selection_apply(const struct table_selection *selection, json_t *document);

#endif
