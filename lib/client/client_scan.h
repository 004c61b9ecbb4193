/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What the command line needs of scans, beyond the public header.
 */
#ifndef CLIENT_CLIENT_SCAN_H
#define CLIENT_CLIENT_SCAN_H

#include <torc/scan.h>

/* As torc_client_scan. Unless `since` is NULL, a frozen scan gets the items that have changed since
 * that version, with pages (engine/kv/kv_scan_changes.h). That needs LEVEL_ACTIONS.
 * Each piece of a frozen scan has the snapshot's id in `result.version`. */
int client_scan(struct torc_client *client, const struct torc_scan *scan, const uint64_t *since,
    torc_scanned_callback callback, void *context);

#endif
