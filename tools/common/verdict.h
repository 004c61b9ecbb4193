/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Judges a status (status_json.h) by the table of conditions. It adds these fields to the status:
 *
 *   conditions   [{name, severity, node, text}], the worst first; node is null for the cluster's.
 *                since_ms is added where a node knows when the condition began
 *   health       "ok", "warning" or "critical"
 *   safety_text  what an acknowledged write survives (safety.h)
 *
 * torc passes the leader's status, and adds every member. torcd knows only its own.
 */
#ifndef COMMON_VERDICT_H
#define COMMON_VERDICT_H

#include <stdint.h>

#include "engine/control/report/conditions.h"
#include "tools/common/status_json.h"

/* Adds what a node says of itself in its own status. NULL: it was asked, and did not answer. */
void verdict_add_node(json_t *status, uint32_t node, const json_t *own);

/* Adds that a node answers, but its worker at that port does not. */
void verdict_add_port(json_t *status, uint32_t node, uint16_t port);

/* Adds the conditions of the cluster, and returns the worst severity. Call it once, last. */
enum severity verdict_finish(json_t *status);

/* Returns the status of one node with its verdict, as new JSON. Changes the text. */
json_t *verdict_of_node(char *text, uint32_t node);

/* Returns the first entry of that condition, or NULL. */
const json_t *verdict_find(const json_t *status, const struct condition *condition);

/* Adds a condition of the cluster that only the caller can detect, with its whole text. */
void verdict_add(json_t *status, const struct condition *condition, const char *text);

/* Returns the number of partitions that refuse writes for lack of memory. */
long long verdict_full_partitions(const json_t *status);

#endif
