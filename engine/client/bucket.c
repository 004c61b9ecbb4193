/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What a call gets from its bucket.
 */
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/client/core.h"

/* Returns the flags by which a write gets its bucket's time to live; 0: it gets none. A PUT or CAS
 * begins that time again. After other writes an existing key keeps its expiry. */
static uint8_t ttl_flags(const struct ring_class *class, const struct client_request *request)
{
    const bool is_kv = class->service[0] == 0 || strcmp(class->service, "kv") == 0;
    if (client_is_read(request) || (request->flags & ~WIRE_KEEPS_EXPIRY) != 0 ||
        (MUTANT(kept_expiry_without_ttl) && request->flags != 0))
        return 0;
    if (request->operation == WIRE_OP_PUT || request->operation == WIRE_OP_CAS)
        return request->flags | WIRE_EXPIRES;
    return request->operation == WIRE_OP_ADD || !is_kv ? WIRE_EXPIRES | WIRE_KEEPS_EXPIRY : 0;
}

static void add_ttl(
    struct client_core *core, struct client_request *request, const struct ring_bucket *bucket)
{
    const uint8_t flags = ttl_flags(&core->ring->class[bucket->class], request);
    if (flags == 0 || MUTANT(bucket_ttl_ignored))
        return;
    core->expiry[client_index(core, request)] = WIRE_EXPIRY_IN | bucket->ttl_ms;
    request->flags = flags & 15u;
    request->wants_large = client_payload(request) > core->payload_max;
}

__attribute__((noinline)) void client_bucket_bind(
    struct client_core *core, struct client_request *request)
{
    const struct ring *ring = core->ring;
    const struct ring_bucket *bucket =
        ring_bucket_find(ring->bucket, ring->buckets, request->bucket);
    TORC_ASSERT(!request->sent);
    request->bound = true;
    if (bucket != NULL && bucket->ttl_ms != 0)
        add_ttl(core, request, bucket);
}
