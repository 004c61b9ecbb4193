/* SPDX-License-Identifier: BSD-3-Clause */
#include "lib/client/bucket_tables.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <torc/actions.h>
#include <torc/scan.h>
#include <torc/table.h>

#include "lib/client/client_host.h"

/* The description of a table has the key "NAME/", and begins with this text. */
static const char description_start[] = "{\"torc_table\":";

#define FIRST_COPY "/c/0"

/* The keys of one piece that may be descriptions. */
struct candidates {
    char (*key)[TORC_TABLE_NAME_BYTES_MAX + sizeof FIRST_COPY];
    size_t count;
    int error;
};

/* Returns the length of the name of the table that a key may describe, or 0. Many other keys may
 * end with a slash, so a name with slashes is found by the copy of its description. */
static size_t name_bytes_of(const char *key, size_t bytes)
{
    const size_t ending = strlen(FIRST_COPY);
    size_t name = 0;
    if (bytes > ending && memcmp(key + bytes - ending, FIRST_COPY, ending) == 0)
        name = bytes - ending;
    else if (memchr(key, '/', bytes) == key + bytes - 1)
        name = bytes - 1;
    for (size_t i = 0; i < name; i++)
        if ((uint8_t)key[i] < ' ')
            return 0;
    return name <= TORC_TABLE_NAME_BYTES_MAX ? name : 0;
}

static bool candidates_take(void *context, const struct torc_scanned *piece)
{
    struct candidates *found = context;
    for (struct torc_scanned_key key = {0}; torc_scanned_next(piece, &key);) {
        if (name_bytes_of(key.key, key.key_bytes) == 0)
            continue;
        void *grown = realloc(found->key, (found->count + 1) * sizeof *found->key);
        if (grown == NULL) {
            found->error = -TORC_ENOMEM;
            return false;
        }
        found->key = grown;
        memcpy(found->key[found->count], key.key, key.key_bytes);
        found->key[found->count++][key.key_bytes] = 0;
    }
    return found->count == 0;
}

/* Looks in the bucket that calls use. -TORC_EINUSE: it has the table `name`; 0: it has none. */
static int table_search(
    struct torc_client *client, uint64_t timeout_ns, char name[TORC_TABLE_NAME_BYTES_MAX + 1])
{
    struct torc_scan scan = {.timeout_ns = timeout_ns};
    int error;
    do {
        struct candidates found = {0};
        error = torc_scan(client, &scan, candidates_take, &found, &scan.cursor);
        error = error != 0 ? error : found.error;
        for (size_t i = 0; i < found.count && error == 0; i++) {
            const struct torc_action get = {.verb = TORC_DO_GET,
                .bucket = client->bucket,
                .key = {found.key[i], strlen(found.key[i])}};
            struct torc_acted acted;
            error = torc_act(client,
                &(struct torc_list){.action = &get, .count = 1, .timeout_ns = timeout_ns}, &acted);
            if (error == 0 && acted.done->value.bytes >= sizeof description_start &&
                memcmp(acted.done->value.data, description_start, sizeof description_start - 1) ==
                    0) {
                const size_t bytes = name_bytes_of(found.key[i], get.key.bytes);
                memcpy(name, found.key[i], bytes);
                name[bytes] = 0;
                error = -TORC_EINUSE;
            }
        }
        free(found.key);
    } while (error == 0 && scan.cursor != 0);
    return error;
}

bool bucket_change_harms_tables(struct torc_client *client, const struct torc_bucket_info *wanted,
    uint32_t fields, uint64_t timeout_ns, struct torc_changed *result)
{
    struct torc_bucket_info now;
    uint32_t index = 0;
    do {
        if (torc_client_bucket_info(client, index++, &now) != 0)
            return false;
    } while (strcmp(now.name, wanted->name) != 0);
    const bool expires = (fields & TORC_BUCKET_TTL) != 0 && wanted->ttl_ms != 0 && now.ttl_ms == 0;
    const bool evicts = (fields & TORC_BUCKET_EVICTION) != 0 &&
                        wanted->eviction != TORC_EVICTION_NONE &&
                        now.eviction == TORC_EVICTION_NONE;
    if ((!expires && !evicts) || strcmp(now.service, "kv") != 0 ||
        client_ring_table(client)->level < LEVEL_ACTIONS)
        return false;
    char name[TORC_TABLE_NAME_BYTES_MAX + 1] = "";
    const uint16_t used = client->bucket;
    client->bucket = now.id;
    const int error = table_search(client, timeout_ns, name);
    client->bucket = used;
    if (error == 0)
        return false;
    *result = (struct torc_changed){.status = TORC_STATUS_MISMATCH};
    if (error == -TORC_EINUSE)
        (void)snprintf(result->text, sizeof result->text,
            "bucket %s has the table %s, whose keys must not %s: use another bucket", now.name,
            name, evicts ? "be evicted" : "expire");
    else
        (void)snprintf(result->text, sizeof result->text,
            "bucket %s could not be searched for tables (%s); if it has none, use --force",
            now.name, torc_strerror(error));
    return true;
}
