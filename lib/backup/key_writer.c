/* SPDX-License-Identifier: BSD-3-Clause */
#include "lib/backup/key_writer.h"
#include "lib/client/client_reason.h"

#include <stdlib.h>
#include <string.h>

#include "engine/base/mutant.h"
#include "lib/backup/collection_read.h"

#define FLIGHT_BYTES (UINT32_C(16) << 20)
#define LIST_BYTES   (UINT32_C(128) << 10) /* of names and values; a longer element goes alone */
#define NAMED_MAX    64u /* elements of a list, if each may change a path of pages */
#define LISTS_MAX    16u /* in flight for one collection */
#define POLL_NS      UINT64_C(100000000)

/* A key, until its last write has ended. */
struct written {
    struct key_writer *writer;
    uint32_t calls, lists; /* in flight; submitted so far */
    uint32_t key_bytes, value_bytes;
    uint16_t bucket;
    uint8_t type;
    bool is_open, counts;
    bool has_elements; /* in a list that was submitted or is being filled */
    uint8_t bytes[];   /* the key, and a string's value */
};

static bool is_fine(const struct key_writer *writer)
{
    return writer->failure.outcome == 0;
}

static bool fail(
    struct key_writer *writer, struct torc_bytes key, struct torc_result result, const char *why)
{
    char text[STORED_KEY_TEXT_BYTES];
    if (is_fine(writer)) {
        writer->failure = (struct torc_result){.outcome = result.outcome, .status = result.status};
        writer->why = why;
        snprintf(writer->failed_key, sizeof writer->failed_key, "%s", stored_key_text(key, text));
    }
    return false;
}

static bool refuse(struct key_writer *writer, struct torc_bytes key, int code)
{
    const struct torc_result result = {.outcome = TORC_REFUSED, .status = TORC_STATUS_INVALID};
    return fail(writer, key, result, torc_strerror(code));
}

static struct torc_bytes key_of(const struct written *written)
{
    return (struct torc_bytes){written->bytes, written->key_bytes};
}

static struct written *remember(
    struct key_writer *writer, const struct stored_key *key, struct torc_bytes value)
{
    struct written *written = malloc(sizeof *written + key->key.bytes + value.bytes);
    if (written == NULL) {
        refuse(writer, key->key, -TORC_ENOMEM);
        return NULL;
    }
    *written = (struct written){.writer = writer,
        .key_bytes = (uint32_t)key->key.bytes,
        .value_bytes = (uint32_t)value.bytes,
        .bucket = key->bucket,
        .type = key->type,
        .counts = true};
    memcpy(written->bytes, key->key.data, key->key.bytes);
    if (value.bytes != 0)
        memcpy(written->bytes + key->key.bytes, value.data, value.bytes);
    writer->bytes += value.bytes;
    return written;
}

static void forget_if_ended(struct written *written)
{
    if (written->calls != 0 || written->is_open)
        return;
    written->writer->keys += written->counts;
    written->writer->bytes -= written->value_bytes;
    free(written);
}

static void call_ended(struct written *written, struct torc_result result)
{
    /* TOO_OLD: the list took effect, and only its results are lost. */
    if (result.outcome != TORC_DONE &&
        (result.outcome != TORC_OUTCOME_UNKNOWN || result.status != TORC_STATUS_TOO_OLD))
        written->counts = fail(written->writer, key_of(written), result, NULL);
    written->calls--;
    forget_if_ended(written);
}

static void await_room(struct key_writer *writer)
{
    while (writer->bytes > FLIGHT_BYTES && torc_client_pending(writer->client) > 0)
        torc_client_poll(writer->client, POLL_NS);
}

/* ---- strings ---- */

static void put_ended(void *context, const struct torc_called *called)
{
    call_ended(context, called->result);
}

bool key_writer_put(struct key_writer *writer, const struct stored_key *key)
{
    await_room(writer);
    struct written *written = remember(writer, key, key->value);
    if (written == NULL)
        return false;
    const struct torc_call call = {.operation = TORC_OPERATION_PUT,
        .flags = writer->used_up != 0 ? TORC_CALL_RESTORES : 0,
        .bucket = key->bucket,
        .key = written->bytes,
        .key_bytes = written->key_bytes,
        .value = written->bytes + written->key_bytes,
        .value_bytes = written->value_bytes,
        .argument = writer->used_up,
        .expiry = key->expiry_ms,
        .timeout_ns = writer->timeout_ns};
    int code;
    while ((code = torc_client_call(writer->client, &call, put_ended, written)) == -TORC_EAGAIN)
        torc_client_poll(writer->client, POLL_NS);
    written->calls = code == 0;
    written->counts = code == 0 || refuse(writer, key->key, code);
    forget_if_ended(written);
    return is_fine(writer);
}

/* ---- collections ---- */

static bool is_ordered(uint8_t type)
{
    return type == TORC_TYPE_LIST || type == TORC_TYPE_STREAM;
}

static void list_ended(void *context, const struct torc_acted *acted)
{
    /* The key has expired or was evicted meanwhile, as it might have afterwards. */
    const bool is_gone = acted->status == TORC_STATUS_MISMATCH && acted->refused == 0;
    call_ended(context, (struct torc_result){.outcome = is_gone ? TORC_DONE : acted->outcome,
                            .status = acted->status});
}

static struct torc_bytes copy(struct key_writer *writer, struct torc_bytes bytes)
{
    uint8_t *to = writer->room + writer->filled;
    if (bytes.bytes != 0)
        memcpy(to, bytes.data, bytes.bytes);
    writer->filled += bytes.bytes;
    return (struct torc_bytes){to, bytes.bytes};
}

/* Only the first elements create the key. Otherwise a cache could end with a part of them. */
static void add_action(struct key_writer *writer, struct torc_action action)
{
    if (writer->count == 0 && writer->open->has_elements && !MUTANT(restore_continues_evicted))
        writer->action[writer->count++] = (struct torc_action){.verb = TORC_DO_EXPECT,
            .flags = TORC_IF_PRESENT,
            .key = key_of(writer->open),
            .bucket = writer->open->bucket};
    action.key = key_of(writer->open);
    action.bucket = writer->open->bucket;
    action.name = copy(writer, action.name);
    action.value = copy(writer, action.value);
    writer->action[writer->count++] = action;
}

/* The first list replaces the old key, and the last one sets the expiry, so these two go alone. */
static void send_list(struct key_writer *writer, bool is_last)
{
    struct written *written = writer->open;
    const bool goes_alone = is_last || written->lists == 1 || is_ordered(written->type);
    const struct torc_list list = {.action = writer->action,
        .count = writer->count,
        .flags = TORC_LIST_NO_VERSIONS,
        .timeout_ns = writer->timeout_ns};
    int code = 0;
    while (written->calls >= (goes_alone ? 1 : LISTS_MAX))
        torc_client_poll(writer->client, POLL_NS);
    await_room(writer);
    while (is_fine(writer) &&
           (code = torc_client_act(writer->client, &list, list_ended, written)) == -TORC_EAGAIN)
        torc_client_poll(writer->client, POLL_NS);
    if (code == 0 && is_fine(writer)) {
        written->calls++;
        written->lists++;
    } else {
        written->counts = refuse(writer, key_of(written), code);
    }
    if (is_last) { /* libtorc holds a copy until it ends */
        written->value_bytes = (uint32_t)writer->filled;
        writer->bytes += writer->filled;
    }
    writer->count = writer->filled = 0;
}

bool key_writer_begin(struct key_writer *writer, const struct stored_key *key)
{
    writer->open = remember(writer, key, (struct torc_bytes){0});
    if (writer->open == NULL)
        return false;
    writer->open->is_open = true;
    add_action(writer, (struct torc_action){.verb = TORC_DO_DELETE});
    return is_fine(writer);
}

bool key_writer_add(void *context, const struct torc_element *element)
{
    struct key_writer *writer = context;
    const uint8_t type = writer->open->type;
    const size_t bytes = element->name.bytes + element->value.bytes;
    if (element->name.bytes > TORC_NAME_BYTES_MAX || element->value.bytes > TORC_VALUE_BYTES_MAX)
        return refuse(writer, key_of(writer->open), -TORC_ETOOBIG);
    /* Even a long first element stays in the first list: later lists may overtake each other. */
    if (writer->count >= (is_ordered(type) ? KEY_WRITER_ELEMENTS : NAMED_MAX) ||
        (writer->count != 0 && writer->open->has_elements && writer->filled + bytes > LIST_BYTES))
        send_list(writer, false);
    add_action(writer, collection_action(type, element));
    writer->open->has_elements = true;
    if (bytes > LIST_BYTES)
        send_list(writer, false);
    return is_fine(writer);
}

bool key_writer_end(struct key_writer *writer, const struct stored_key *key)
{
    struct written *written = writer->open;
    if (written == NULL)
        return false;
    if (key == NULL) {
        writer->count = writer->filled = 0;
        written->counts = false;
        add_action(writer, (struct torc_action){.verb = TORC_DO_DELETE});
    } else {
        if (key->type == TORC_TYPE_STREAM)
            add_action(writer, (struct torc_action){.verb = TORC_DO_APPEND,
                                   .type = TORC_TYPE_STREAM,
                                   .flags = TORC_MUST | TORC_NO_VALUES,
                                   .name = key->value});
        add_action(writer, (struct torc_action){.verb = TORC_DO_EXPIRE, .expiry = key->expiry_ms});
    }
    send_list(writer, true);
    writer->open = NULL;
    written->is_open = false;
    forget_if_ended(written);
    return is_fine(writer);
}

bool key_writer_settle(struct key_writer *writer)
{
    while (torc_client_pending(writer->client) > 0)
        torc_client_poll(writer->client, POLL_NS);
    return is_fine(writer);
}

const char *key_writer_reason(const struct key_writer *writer)
{
    if (writer->why != NULL)
        return writer->why;
    if (writer->failure.status == TORC_STATUS_FULL)
        return "its partition is full. A collection lies in one partition, so a large one needs a "
               "bucket with few --partitions and enough --memory";
    return client_reason(writer->failure.status);
}
