/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Parses the texts that a node answers with (status, counters, plan, transfers, ring) into JSON.
 * Each line is "name value". The value of a row, such as "member.2", is "name=n2 state=up ...".
 * All functions change the text that they are given.
 */
#ifndef COMMON_STATUS_JSON_H
#define COMMON_STATUS_JSON_H

#include <jansson.h>

/* Calls `take` for each line. The value is "" if the line has only a name. */
typedef void status_take(json_t *json, char *name, char *value);
void status_parse(json_t *json, char *text, status_take *take);

/* Sets a field. Names that users chose and lists of nodes are always strings. Otherwise a number
 * up to 2^63 - 1 becomes an integer, and yes or no a boolean. */
void status_set(json_t *json, const char *name, const char *value);
/* Appends {key: number, fields...} to the array `list` of `json`. */
void status_add_row(json_t *json, const char *list, const char *key, char *number, char *fields);

/* Return a field; 0 or "-" if there is none. */
long long status_number(const json_t *json, const char *name);
const char *status_text(const json_t *json, const char *name);

/* Each returns new JSON, which the caller frees. */

/* Of torc_node_status: what `torc status --json` prints and /status.json answers. */
json_t *status_json(char *text);
/* Of torc_node_stats: maps each name to a number, a string, or a histogram, which maps an upper
 * bound in ns to a count. */
json_t *status_stats_json(char *text);
/* Of torc_node_ring: an array of node ids for each chain. */
json_t *status_ring_json(char *text);

#endif
