/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/common/status_json.h"

#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <torc/types.h>

json_t *status_json_value(const char *text)
{
    char *end = NULL;
    const unsigned long long number = strtoull(text, &end, 10);
    if (*text >= '0' && *text <= '9' && *end == 0 && number <= INT64_MAX)
        return json_integer((json_int_t)number);
    if (strcmp(text, "no") == 0)
        return json_false();
    return strcmp(text, "yes") == 0 ? json_true() : json_string(text);
}

void status_json_fields(json_t *into, char *fields)
{
    char *next = NULL;
    for (char *field = strtok_r(fields, " ", &next); field != NULL;
         field = strtok_r(NULL, " ", &next)) {
        char *value = strchr(field, '=');
        if (value == NULL)
            continue;
        *value++ = 0;
        const bool is_text = strcmp(field, "unheard_by") == 0 ||
                             strcmp(field, "lacks_service") == 0 || strcmp(field, "name") == 0;
        json_object_set_new(into, field, is_text ? json_string(value) : status_json_value(value));
    }
}

static void take_member(json_t *status, const char *number, char *fields)
{
    json_t *one = json_object();
    json_object_set_new(one, "node", status_json_value(number));
    json_object_set_new(one, "lease_us", json_null()); /* only the leader knows */
    json_object_set_new(one, "safe_to_stop", json_false());
    json_object_set_new(one, "vote_needed", json_false());
    status_json_fields(one, fields);
    json_array_append_new(json_object_get(status, "members"), one);
}

/* A line may be about several neighbours, up to `last`; each becomes an object. */
static void take_chains(json_t *status, const char *number, char *fields)
{
    json_t *one = json_object();
    json_object_set_new(one, "partition", status_json_value(number));
    json_object_set_new(one, "member", json_null());
    status_json_fields(one, fields);
    const json_int_t first = json_integer_value(json_object_get(one, "partition"));
    const json_int_t last = json_integer_value(json_object_get(one, "last"));
    json_object_del(one, "last");
    json_array_append(json_object_get(status, "chains"), one);
    for (json_int_t i = first + 1; i <= last && i < TORC_PARTITIONS_MAX; i++) {
        json_t *next = json_copy(one);
        json_object_set_new(next, "partition", json_integer(i));
        json_array_append_new(json_object_get(status, "chains"), next);
    }
    json_decref(one);
}

static void take_bucket(json_t *status, const char *number, char *fields)
{
    json_t *one = json_object();
    json_object_set_new(one, "bucket", status_json_value(number));
    status_json_fields(one, fields);
    json_array_append_new(json_object_get(status, "buckets"), one);
}

static void take_difference(json_t *status, const char *number, char *fields)
{
    json_t *one = json_object();
    json_object_set_new(one, "partition", status_json_value(number));
    status_json_fields(one, fields);
    const json_t *node = json_object_get(one, "nodes");
    if (json_is_integer(node)) /* a list of one */
        json_object_set_new(one, "nodes", json_sprintf("%lld", json_integer_value(node)));
    json_array_append_new(json_object_get(status, "differences"), one);
}

/* Nodes of torc 0.1.0 and before name the first 24 chains, and do not say how many are left out. */
static json_t *count_unlisted(const json_t *status)
{
    const json_int_t few = json_integer_value(json_object_get(status, "chains.short")) +
                           json_integer_value(json_object_get(status, "chains.waiting"));
    const json_int_t listed = (json_int_t)json_array_size(json_object_get(status, "chains"));
    return json_integer(few > listed ? few - listed : 0);
}

json_t *status_json(char *text)
{
    json_t *status = json_object();
    char *next = NULL;
    json_object_set_new(status, "members", json_array());
    json_object_set_new(status, "chains", json_array());
    json_object_set_new(status, "differences", json_array());
    json_object_set_new(status, "buckets", json_array());
    for (char *line = strtok_r(text, "\n", &next); line != NULL;
         line = strtok_r(NULL, "\n", &next)) {
        char *value = strchr(line, ' ');
        if (value == NULL)
            continue;
        *value++ = 0;
        if (strncmp(line, "member.", 7) == 0)
            take_member(status, line + 7, value);
        else if (strncmp(line, "chain.", 6) == 0)
            take_chains(status, line + 6, value);
        else if (strncmp(line, "bucket.", 7) == 0)
            take_bucket(status, line + 7, value);
        else if (strncmp(line, "differs.", 8) == 0)
            take_difference(status, line + 8, value);
        else
            json_object_set_new(status, line, status_json_value(value));
    }
    if (json_object_get(status, "chains.unlisted") == NULL)
        json_object_set_new(status, "chains.unlisted", count_unlisted(status));
    return status;
}
