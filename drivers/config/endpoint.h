/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Where a node is, as people write it: "10.0.0.1", "10.0.0.1:7400", "db1", "db1.example:7400". For
 * configuration files, options and the client's seeds alike.
 */
#ifndef CONFIG_ENDPOINT_H
#define CONFIG_ENDPOINT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <torc/types.h>

#define ENDPOINT_ERROR_BYTES 256u

/*
 * What to do if a name has several addresses. For a node that is an error, since the node listens
 * on one. For a seed any of them will do.
 */
enum endpoint_use { ENDPOINT_OF_NODE, ENDPOINT_OF_SEED };

struct endpoint {
    struct torc_addr address; /* port 0: the text has none */
    bool is_named;            /* the address was looked up */
};

/*
 * Reads an endpoint. A name is looked up, which takes as long as the system's resolver does. False
 * with what is wrong, as a sentence without a name or place, in `error`.
 *
 * Context: threads that may wait.
 */
bool endpoint_read(const char *text, enum endpoint_use use, struct endpoint *endpoint,
    char error[ENDPOINT_ERROR_BYTES]);

#endif
