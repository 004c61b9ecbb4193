/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/redis/unsettled.h"

#include <xxhash.h>

#include "engine/base/assert.h"
#include "engine/base/mutant.h"
#include "tools/redis/connection.h"

static size_t list_of(struct word key)
{
    return XXH3_64bits(key.at, key.bytes) % UNSETTLED_LISTS;
}

static uint16_t partition_of(const struct command *command, struct word key)
{
    struct torc_client *client = command->connection->login->client;
    uint32_t partition = 0;
    torc_client_use(client, command->bucket);
    (void)torc_client_locate(client, key.at, key.bytes, NULL, &partition);
    return partition % UNSETTLED_LISTS;
}

bool unsettled_goes_on(const struct login *login, const struct torc_result *result)
{
    /* Nobody can learn what became of a write whose account is gone. */
    return result->outcome == TORC_OUTCOME_UNKNOWN && result->status != TORC_STATUS_DENIED &&
           result->status != TORC_STATUS_FORBIDDEN &&
           torc_client_settle(login->client, UINT64_MAX) == 0;
}

void unsettled_begin(struct unsettled *unsettled, struct command *command, struct word key)
{
    struct door *door = command->connection->door;
    struct unsettled_table *table = &door->unsettled;
    struct login *login = login_hold(command->connection->login);
    TORC_ASSERT(unsettled->command == NULL);
    *unsettled = (struct unsettled){.door = door,
        .command = command,
        .login = login,
        .key = key,
        .bucket = command->bucket,
        .partition = key.bytes != 0 ? partition_of(command, key) : 0};
    if (key.bytes != 0)
        LIST_INSERT_HEAD(&table->of_keys[list_of(key)], unsettled, link);
    else
        LIST_INSERT_HEAD(&table->of_flushes, unsettled, link);
    table->count++;
    login->unsettled.all++;
    login->unsettled.of_partition[unsettled->partition]++;
    command->unsettled++;
}

void unsettled_end(struct unsettled *unsettled)
{
    struct door *door = unsettled->door;
    struct command *command = unsettled->command;
    struct login *login = unsettled->login;
    LIST_REMOVE(unsettled, link);
    unsettled->command = NULL;
    door->unsettled.count--;
    door->held_ns = 0;
    login->unsettled.all--;
    login->unsettled.of_partition[unsettled->partition]--;
    login_release(door, login);
    if (--command->unsettled == 0 && command->connection == NULL)
        command_free(command);
}

/* True if the list has one of the bucket: with this key, or with any if `key` is NULL. */
static bool has(const struct unsettled *list, uint16_t bucket, const struct word *key)
{
    for (const struct unsettled *i = list; i != NULL; i = LIST_NEXT(i, link))
        if (i->bucket == bucket && (key == NULL || word_equals(i->key, *key)))
            return true;
    return false;
}

bool unsettled_holds_call(const struct command *command, const struct torc_call *call)
{
    const struct unsettled_table *table = &command->connection->door->unsettled;
    const struct unsettled_counts *counts = &command->connection->login->unsettled;
    const struct word key = {call->key, call->key_bytes};
    if (TORC_LIKELY(table->count == 0) || MUTANT(unknown_write_overtaken))
        return false;
    if (has(LIST_FIRST(&table->of_keys[list_of(key)]), call->bucket, &key) ||
        has(LIST_FIRST(&table->of_flushes), call->bucket, NULL))
        return true;
    return call->operation < TORC_OPERATION_GET && counts->all >= UNSETTLED_MANY &&
           counts->of_partition[partition_of(command, key)] != 0 && !MUTANT(unsettled_unlimited);
}

bool unsettled_in_bucket(const struct door *door, uint16_t bucket)
{
    const struct unsettled_table *table = &door->unsettled;
    for (size_t i = 0; i < UNSETTLED_LISTS && table->count != 0; i++)
        if (has(LIST_FIRST(&table->of_keys[i]), bucket, NULL))
            return true;
    return has(LIST_FIRST(&table->of_flushes), bucket, NULL);
}
