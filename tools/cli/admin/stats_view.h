/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The counters of a node, parsed from the lines "name value" that it sends.
 */
#ifndef CLI_ADMIN_STATS_VIEW_H
#define CLI_ADMIN_STATS_VIEW_H

#include "tools/cli/cli.h"

/* Asks a node. Returns what status_stats_json does, or an empty object if *code is an error. */
json_t *stats_ask(struct torc_client *client, uint32_t node, uint64_t timeout_ns, int *code);

/* Returns the increase of each number since `before`. Texts are left out. */
json_t *stats_added(json_t *now, json_t *before);

/* {"commit": {"count", "p50_us", "p99_us", "p999_us", "max_us"}, ...}; a time is null without any.
 */
json_t *stats_durations(json_t *stats);

/* The percentage of reads under a lease that had to ask the tail; null if there were none. */
json_t *stats_dirty_percent(json_t *stats);

/* Why packets and frames were dropped: reason -> how many, all workers together. */
json_t *stats_dropped(json_t *stats);

/* For people: durations as rows, all workers together. */
json_t *stats_rows(json_t *stats);

/* What a row counts; "" where its name says it. */
const char *stats_meaning(const char *name);

#endif
