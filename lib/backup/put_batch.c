/* SPDX-License-Identifier: BSD-3-Clause */
#include "lib/backup/put_batch.h"

#include "engine/client/core.h"
#include "engine/wire/kept.h"
#include "lib/client/client_host.h"

#define PUT_HEAD_MAX 21u /* bytes of an encoded put, besides its key and value */

/* The path to the nodes may take only shorter packets. */
static size_t capacity_for(const struct torc_client *client)
{
    const size_t bytes = client->core->payload_max - WIRE_EXPIRY_BYTES;
    return bytes < PUT_BATCH_BYTES ? bytes : PUT_BATCH_BYTES;
}

bool put_batch_suits(const struct torc_client *client, const struct torc_action *put)
{
    return put->key.bytes != 0 &&
           PUT_HEAD_MAX + put->key.bytes + put->value.bytes <= capacity_for(client) / 2;
}

bool put_batch_add(struct put_batch *batch, const struct torc_client *client, uint32_t partition,
    const struct torc_action *put)
{
    struct wire_writer writer = {.out = batch->data, .capacity = capacity_for(client)};
    if (batch->puts == 0) {
        batch->partition = partition;
        batch->bucket = put->bucket;
        batch->key_bytes = (uint16_t)put->key.bytes;
        batch->has_expiry = false;
        wire_bytes_put(&writer, put->key.data, put->key.bytes);
        wire_part_put(&writer, WIRE_OP_COMMIT, &(struct wire_part){.flags = WIRE_PART_NO_VERSIONS});
        wire_action_put(&writer, put, put); /* leaves out the key, which the request has */
        TORC_ASSERT(wire_writer_fits(&writer));
    } else {
        writer.bytes = batch->bytes;
        wire_action_put(&writer, put, NULL);
        if (partition != batch->partition || !wire_writer_fits(&writer))
            return false;
    }
    batch->puts++;
    batch->bytes = (uint16_t)writer.bytes;
    batch->has_expiry |= put->expiry != TORC_EXPIRY_NEVER;
    return true;
}

struct torc_call put_batch_call(const struct put_batch *batch)
{
    TORC_ASSERT(batch->puts != 0);
    return (struct torc_call){.operation = WIRE_OP_COMMIT,
        .bucket = batch->bucket,
        .key = batch->data,
        .key_bytes = batch->key_bytes,
        .value = batch->data + batch->key_bytes,
        .value_bytes = (size_t)batch->bytes - batch->key_bytes,
        .expiry = batch->has_expiry ? WIRE_LIST_EXPIRY : TORC_EXPIRY_NEVER};
}

struct torc_bytes put_batch_open(const struct torc_call *call, struct torc_action *put)
{
    const struct wire_key first = {{call->key, call->key_bytes}, call->bucket};
    struct wire_part part;
    const bool is_sound = wire_part_open(
        WIRE_OP_COMMIT, first, (struct torc_bytes){call->value, call->value_bytes}, &part);
    TORC_ASSERT(is_sound);
    *put = wire_part_first(first);
    return part.list;
}
