/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Reads the pieces of a scan in order. A partition gives one piece per round trip. So if the round
 * trip is long, the following partitions are read meanwhile, and their keys wait in memory.
 */
#ifndef CLI_DATA_SCAN_AHEAD_H
#define CLI_DATA_SCAN_AHEAD_H

#include <torc/scan.h>

#define SCAN_AHEAD_MAX 64u /* partitions that are read at once */

struct scan_ahead;

/* Begins at scan->cursor, and reads up to `partitions` at once. NULL: there is no memory. */
struct scan_ahead *scan_ahead_create(
    struct torc_client *client, const struct torc_scan *scan, uint32_t partitions);

/* Call it after torc_client_close, since calls may be in flight. */
void scan_ahead_destroy(struct scan_ahead *ahead);

/*
 * Waits for what follows the last piece, which may be several pieces in one. *piece is valid until
 * the next call. Returns as torc_client_scan does, or -TORC_ENOMEM. Do not call it again after a
 * failure or the last piece.
 */
int scan_ahead_next(struct scan_ahead *ahead, struct torc_scanned *piece);

#endif
