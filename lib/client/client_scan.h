/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What the command line needs of scans, beyond the public header.
 */
#ifndef CLIENT_CLIENT_SCAN_H
#define CLIENT_CLIENT_SCAN_H

#include <torc/scan.h>

/* What a frozen scan may have beside struct torc_scan. */
struct client_scan_extras {
    /* With `records`, what it asks for in their place (engine/store/kv/kv_scan_changes.h). */
    uint8_t wanted; /* KV_SCAN_CHANGES, KV_SCAN_SIZES or WIRE_SCAN_REPLICA; 0: the records */
    uint64_t since; /* only the changes after that version; 0: all items */
    /* Not NULL: the piece is joined from up to `packets` that come in trains, if the cluster's
     * level and the length of the prefix allow that (engine/client/trains.h). */
    struct client_train *train;
    uint32_t packets;
};

/* As torc_client_scan. */
int client_scan(struct torc_client *client, const struct torc_scan *scan,
    struct client_scan_extras extras, torc_scanned_callback callback, void *context);

#endif
