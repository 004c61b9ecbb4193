/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Prints what torc top has found.
 */
#ifndef ADMIN_TOP_VIEW_H
#define ADMIN_TOP_VIEW_H

#include "engine/wire/top.h"
#include "tools/cli/cli.h"

/* The rows of all nodes. In those of WIRE_TOP_ROUND, `id` is the node. */
struct top_rows {
    struct wire_top *row;
    size_t count;
};

/* Adds up and sorts the rows. Prints all nodes, and up to `max` rows of each other kind. */
void top_print(
    const struct cli *cli, struct torc_client *client, struct top_rows *rows, uint32_t max);

#endif
