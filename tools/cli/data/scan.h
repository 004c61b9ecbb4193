/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What keys, scan and count print, whichever way they read it.
 */
#ifndef CLI_DATA_SCAN_H
#define CLI_DATA_SCAN_H

#include <torc/scan.h>

#include "tools/cli/data/collection.h"

/* The verbs keys, scan, count and delete, in cli->variant. */
enum scan_verb { SCAN_KEYS, SCAN_VALUES, SCAN_COUNT, SCAN_DELETE };

void scan_print_key(const struct cli *cli, const struct torc_scanned_key *key);
void scan_print_item(const struct cli *cli, const struct torc_scanned_key *key, uint64_t version,
    const void *value, size_t value_bytes);
/* Prints a collection, and frees its elements. */
void scan_print_collection(
    const struct cli *cli, struct torc_bytes key, uint64_t version, uint8_t type, json_t *elements);
/* Prints the last line. `cursor` is 0 if the scan is complete. */
void scan_print_end(const struct cli *cli, uint64_t keys, uint64_t cursor);

/* scan_frozen.c: runs a verb with --frozen. Returns the exit status. */
int scan_frozen(struct cli *cli);

/* Prints the `count` largest keys. Returns the exit status. */
int scan_largest(struct cli *cli, uint32_t count);

#endif
