/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Shows a collection as JSON.
 */
#ifndef CLI_DATA_COLLECTION_H
#define CLI_DATA_COLLECTION_H

#include "lib/backup/collection_read.h"
#include "tools/cli/cli.h"

/* "string", "map", "hash", "set", "list", "sorted", "stream" */
const char *collection_type_name(uint8_t type);

/* A JSON array that gets the elements of a collection. `add` is a stored_visit. */
struct collection_view {
    const struct cli *cli;
    uint8_t type;
    json_t *elements;
};
bool collection_view_add(void *view, const struct torc_element *element);
/* Returns such an array. NULL after a line on stderr. */
json_t *collection_json(const struct cli *cli, const struct collection *collection);

#endif
