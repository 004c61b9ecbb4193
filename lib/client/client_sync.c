/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The synchronous calls: one call, and polling until it ended.
 */
#include <string.h>

#include "lib/client/client_host.h"

struct waiting {
    struct torc_client *client;
    bool ended;
    struct torc_result result;
    struct torc_called called; /* of torc_call */
    void *buffer;
    size_t capacity;
};

static void wake(void *context, const struct torc_result *result)
{
    struct waiting *waiting = context;
    waiting->result = *result;
    waiting->result.value = NULL;
    if (waiting->buffer != NULL && result->value != NULL) {
        const size_t bytes =
            result->value_bytes < waiting->capacity ? result->value_bytes : waiting->capacity;
        memcpy(waiting->buffer, result->value, bytes);
        waiting->result.value = waiting->buffer;
    }
    waiting->ended = true;
    if (result->outcome == TORC_OUTCOME_UNKNOWN)
        client_keep_unsettled(waiting->client, result);
}

int client_error_of(const struct torc_result *result)
{
    switch (result->outcome) {
    case TORC_DONE:
        return result->status == TORC_STATUS_NOT_FOUND ? -TORC_ENOTFOUND : 0;
    case TORC_REFUSED:
        return result->status == TORC_STATUS_TIMED_OUT ? -TORC_ETIMEDOUT : -TORC_EREFUSED;
    case TORC_OUTCOME_UNKNOWN:
        break;
    }
    return -TORC_EUNKNOWN;
}

/* Polls until a submitted call has ended, which it does at its deadline at the latest. */
static int await(struct torc_client *client, struct waiting *waiting, struct torc_result *result)
{
    waiting->client = client;
    client_poll_until(client, &waiting->ended, UINT64_MAX);
    if (result != NULL)
        *result = waiting->result;
    return client_error_of(&waiting->result);
}

int torc_put(struct torc_client *client, const void *key, size_t key_bytes, const void *value,
    size_t value_bytes, uint64_t timeout_ns, struct torc_result *result)
{
    struct waiting waiting = {0};
    if (!client_may_wait(client))
        return -TORC_EINVAL;
    const int status =
        torc_client_put(client, key, key_bytes, value, value_bytes, timeout_ns, wake, &waiting);
    return status != 0 ? status : await(client, &waiting, result);
}

int torc_delete(struct torc_client *client, const void *key, size_t key_bytes, uint64_t timeout_ns,
    struct torc_result *result)
{
    struct waiting waiting = {0};
    if (!client_may_wait(client))
        return -TORC_EINVAL;
    const int status = torc_client_delete(client, key, key_bytes, timeout_ns, wake, &waiting);
    return status != 0 ? status : await(client, &waiting, result);
}

int torc_delete_if(struct torc_client *client, const void *key, size_t key_bytes, uint64_t version,
    uint64_t timeout_ns, struct torc_result *result)
{
    struct waiting waiting = {0};
    if (!client_may_wait(client))
        return -TORC_EINVAL;
    const int status =
        torc_client_delete_if(client, key, key_bytes, version, timeout_ns, wake, &waiting);
    return status != 0 ? status : await(client, &waiting, result);
}

int torc_add(struct torc_client *client, const void *key, size_t key_bytes, int64_t number,
    uint64_t timeout_ns, int64_t *sum, struct torc_result *result)
{
    int64_t answer = 0;
    struct waiting waiting = {.buffer = &answer, .capacity = sizeof answer};
    if (!client_may_wait(client))
        return -TORC_EINVAL;
    int status = torc_client_add(client, key, key_bytes, number, timeout_ns, wake, &waiting);
    if (status == 0)
        status = await(client, &waiting, result);
    if (result != NULL)
        result->value = NULL; /* it is in here */
    if (status == 0 && sum != NULL)
        *sum = answer;
    return status;
}

int torc_put_until(struct torc_client *client, const void *key, size_t key_bytes, const void *value,
    size_t value_bytes, uint64_t expiry, uint64_t timeout_ns, struct torc_result *result)
{
    struct waiting waiting = {0};
    if (!client_may_wait(client))
        return -TORC_EINVAL;
    const int status = torc_client_put_until(
        client, key, key_bytes, value, value_bytes, expiry, timeout_ns, wake, &waiting);
    return status != 0 ? status : await(client, &waiting, result);
}

int torc_expire(struct torc_client *client, const void *key, size_t key_bytes, uint64_t expiry,
    uint64_t timeout_ns, struct torc_result *result)
{
    struct waiting waiting = {0};
    if (!client_may_wait(client))
        return -TORC_EINVAL;
    const int status =
        torc_client_expire(client, key, key_bytes, expiry, timeout_ns, wake, &waiting);
    return status != 0 ? status : await(client, &waiting, result);
}

int torc_look(struct torc_client *client, const void *key, size_t key_bytes, uint64_t timeout_ns,
    struct torc_look *look, struct torc_result *result)
{
    struct waiting waiting = {.buffer = look, .capacity = sizeof *look};
    if (!client_may_wait(client) || look == NULL)
        return -TORC_EINVAL;
    *look = (struct torc_look){0};
    int status = torc_client_look(client, key, key_bytes, timeout_ns, wake, &waiting);
    if (status == 0)
        status = await(client, &waiting, result);
    if (result != NULL)
        result->value = NULL; /* it is in *look */
    return status;
}

int torc_cas(struct torc_client *client, const void *key, size_t key_bytes, const void *value,
    size_t value_bytes, uint64_t version, uint64_t timeout_ns, struct torc_result *result)
{
    struct waiting waiting = {0};
    if (!client_may_wait(client))
        return -TORC_EINVAL;
    const int status = torc_client_cas(
        client, key, key_bytes, value, value_bytes, version, timeout_ns, wake, &waiting);
    return status != 0 ? status : await(client, &waiting, result);
}

int torc_get(struct torc_client *client, const void *key, size_t key_bytes, void *buffer,
    size_t capacity, uint64_t timeout_ns, struct torc_result *result)
{
    if (client == NULL)
        return -TORC_EINVAL;
    return torc_get_at(
        client, key, key_bytes, client_bucket_level(client), buffer, capacity, timeout_ns, result);
}

int torc_get_at(struct torc_client *client, const void *key, size_t key_bytes,
    enum torc_read_level level, void *buffer, size_t capacity, uint64_t timeout_ns,
    struct torc_result *result)
{
    struct waiting waiting = {.buffer = buffer, .capacity = capacity};
    if (!client_may_wait(client) || (buffer == NULL && capacity != 0))
        return -TORC_EINVAL;
    int status = torc_client_get_at(client, key, key_bytes, level, timeout_ns, wake, &waiting);
    if (status == 0)
        status = await(client, &waiting, result);
    if (status == 0 && waiting.result.value_bytes > capacity)
        status = -TORC_ETOOBIG;
    return status;
}

static void wake_called(void *context, const struct torc_called *called)
{
    struct waiting *waiting = context;
    wake(waiting, &called->result);
    waiting->called = *called;
    waiting->called.result = waiting->result;
}

int torc_call(struct torc_client *client, const struct torc_call *call, void *buffer,
    size_t capacity, struct torc_called *called)
{
    struct waiting waiting = {.buffer = buffer, .capacity = capacity};
    if (!client_may_wait(client) || call == NULL || call->to == TORC_TO_EACH ||
        (buffer == NULL && capacity != 0))
        return -TORC_EINVAL;
    int status = torc_client_call(client, call, wake_called, &waiting);
    if (status != 0)
        return status;
    status = await(client, &waiting, NULL);
    if (called != NULL)
        *called = waiting.called;
    return status == 0 && buffer != NULL && waiting.result.value_bytes > capacity ? -TORC_ETOOBIG
                                                                                  : status;
}
