/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The values to which a field leads, also through arrays. An index on items stores them, so this
 * is part of the stored format.
 */
#ifndef TABLE_PATH_H
#define TABLE_PATH_H

#include "lib/table/name.h"

/* Returns the position in an array that a part of a field names, or SIZE_MAX. */
size_t table_path_position(const char *name);

/* Follows the field from its byte `from` on, up to its end or the first array. NULL: missing. */
const json_t *table_path_plain(const struct table_field *field, size_t from, const json_t *json);

struct table_visitor {
    bool (*visit)(void *context, const json_t *value); /* NULL stands for a missing field */
    void *context;
    bool takes_items; /* of an array at the field's end, after that array itself */
};

/* Visits the values of the field from its byte `from` on, until a visit returns true. */
bool table_path_any(const struct table_field *field, size_t from, const json_t *json,
    const struct table_visitor *visitor);

#endif
