/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The status of a cluster as JSON: what `torc status --json` prints and /status.json answers.
 */
#ifndef COMMON_STATUS_JSON_H
#define COMMON_STATUS_JSON_H

#include <jansson.h>

/* `text` as torc_client_status and torc_node_status write it; it is taken apart. The caller frees
 * the object with json_decref. */
json_t *status_json(char *text);

/* The value of a line or field: a number where the text is one that JSON's readers keep, true for
 * yes, false for no, else the text. */
json_t *status_json_value(const char *text);
/* "name=n2 state=up ..." into `into`; changes the text. */
void status_json_fields(json_t *into, char *fields);

#endif
