/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Tables over libtorc.
 */
#include "lib/table/client.h"

#include <string.h>
#include <sys/random.h>
#include <time.h>

#include <torc/tx.h>

#include "lib/table/call.h"

static int client_act(void *client, struct torc_transaction *tx, const struct torc_list *list,
    torc_acted_callback callback, void *context)
{
    return tx != NULL ? torc_client_tx_act(tx, list, callback, context)
                      : torc_client_act(client, list, callback, context);
}

static bool client_bucket(void *client, uint16_t id, struct torc_bucket_info *info)
{
    for (uint32_t i = 0; torc_client_bucket_info(client, i, info) == 0; i++)
        if (info->id == id)
            return true;
    return false;
}

static uint64_t now_ns(void *client)
{
    (void)client;
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

int torc_table_open(
    struct torc_client *client, uint16_t bucket, const char *name, struct torc_table **table)
{
    struct table_store store = {
        .act = client_act, .bucket = client_bucket, .now_ns = now_ns, .context = client};
    if (client == NULL)
        return -TORC_EINVAL;
    if (getentropy(&store.seed, sizeof store.seed) != 0)
        return -TORC_EIO;
    return table_open(&store, bucket, name, table);
}

struct waiter {
    struct torc_table *table;
    struct torc_table_result result;
    bool has_ended;
};

static void keep(void *context, const struct torc_table_result *result)
{
    struct waiter *waiter = context;
    struct table_buffer *kept = &waiter->table->kept;
    const char *cursor = result->cursor != NULL ? result->cursor : "";
    table_buffer_free(kept);
    table_buffer_add(kept, result->json, result->json_bytes + 1);
    table_buffer_add(kept, result->message, strlen(result->message) + 1);
    const size_t cursor_at = kept->bytes;
    table_buffer_add(kept, cursor, strlen(cursor) + 1);
    waiter->has_ended = true;
    waiter->result = *result;
    if (kept->failed) {
        waiter->result = (struct torc_table_result){.error = -TORC_ENOMEM,
            .message = "out of memory for the result",
            .count = result->count,
            .json = "null",
            .json_bytes = 4};
        return;
    }
    waiter->result.json = (const char *)kept->data;
    waiter->result.message = waiter->result.json + result->json_bytes + 1;
    waiter->result.cursor = *cursor != 0 ? waiter->result.json + cursor_at : NULL;
}

int table_run(struct torc_table *table, const struct torc_table_call *call,
    const struct table_extras *extras, void (*tick)(void *context), void *context,
    struct torc_table_result *result)
{
    struct waiter waiter = {.table = table,
        .result = {.error = -TORC_EINVAL,
            .message = "a call that waits needs a table, and must not be made in a callback",
            .json = "null",
            .json_bytes = 4}};
    if (table != NULL && torc_client_poll(table->store.context, 0) >= 0) {
        const int error = table_submit(table, call, extras, keep, &waiter);
        waiter.result.error = error;
        waiter.result.message = table->refusal.message;
        while (error == 0 && !waiter.has_ended) {
            torc_client_poll(table->store.context, 100000000);
            if (tick != NULL)
                tick(context);
        }
    }
    if (result != NULL)
        *result = waiter.result;
    return waiter.result.error;
}

int torc_table_run(
    struct torc_table *table, const struct torc_table_call *call, struct torc_table_result *result)
{
    return table_run(table, call, NULL, NULL, NULL, result);
}
