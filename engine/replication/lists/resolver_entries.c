/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The way of a resolver's request: to the head, into an entry, and from the tail back. In place of
 * a number in a session, the entry has the member and worker that asked.
 */
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/kv/tx/kv_actions.h"
#include "engine/replication/head.h"
#include "engine/replication/lists/lists.h"

#define ASKER_SHIFT 8u

struct torc_command resolver_command(
    const struct vnode_set *set, uint32_t vnode, struct wire_key key)
{
    struct torc_command command = {.bucket = key.bucket,
        .key = key.key.data,
        .key_bytes = (uint16_t)key.key.bytes,
        .hash = lists_key_hash(key),
        .time_ms = set->chains.chain[vnode].time_ms};
    vnode_command_time(set, vnode, &command);
    return command;
}

static void send(struct vnode_set *set, struct wire_resolve head, struct wire_key key)
{
    struct WIRE_PACKED {
        struct wire_resolve head;
        uint8_t key[TORC_LIST_KEY_BYTES_MAX];
    } frame = {.head = head};
    TORC_ASSERT(key.key.bytes <= sizeof frame.key);
    frame.head.frame.type = WIRE_FRAME_RESOLVE;
    frame.head.frame.length = (uint16_t)wire_pad((uint32_t)(sizeof head + key.key.bytes));
    frame.head.bucket = key.bucket;
    frame.head.key_bytes = (uint16_t)key.key.bytes;
    memcpy(frame.key, key.key.data, key.key.bytes);
    (void)mailbox_put(
        set->lists->resolver.to_control, &frame, frame.head.frame.length, (struct torc_addr){0});
}

/* Returns the place of a key's partition; RING_NO_PLACE: the ring lacks its bucket. */
static uint32_t place_of(const struct ring *ring, struct wire_key key)
{
    const struct ring_bucket *bucket = ring_bucket_find(ring->bucket, ring->buckets, key.bucket);
    if (bucket == NULL)
        return RING_NO_PLACE;
    const struct ring_class *class = &ring->class[bucket->class];
    const struct ring_hash hash = ring_hash_part(
        (enum torc_hash) class->hash, bucket, lists_key_hash(key), key.key.data, key.key.bytes);
    return class->first + ring_partition(class, &hash);
}

void resolver_request(
    struct vnode_set *set, uint8_t verb, const struct wire_tx_name *name, struct wire_key key)
{
    const struct resolver *resolver = &set->lists->resolver;
    const uint32_t place = place_of(set->ring, key);
    TORC_ASSERT(place != RING_NO_PLACE);
    if (set->ring->chain_length[place] == 0)
        return;
    const struct ring_replica *head = ring_chain(set->ring, place);
    send(set,
        (struct wire_resolve){.to = set->ring->member[head->member].id,
            .to_worker = (uint8_t)head->worker,
            .asker = resolver->self,
            .asker_worker = resolver->worker,
            .verb = verb,
            .name = *name},
        key);
}

/* Writes the request to `writer`, and signs it. */
static const struct wire_request *request_of(
    const struct wire_resolve *asked, struct wire_writer *writer)
{
    const struct wire_key key = wire_resolve_key(asked);
    const struct wire_end_step step = {asked->verb, asked->name, key}, first = wire_end_first(key);
    struct wire_request *request =
        (struct wire_request *)wire_bytes_put(writer, NULL, sizeof *request);
    wire_bytes_put(writer, key.key.data, key.key.bytes);
    if (asked->verb == WIRE_RESOLVE_VOID)
        wire_bytes_put(writer, &asked->name, sizeof asked->name);
    else
        wire_end_put(writer, &step, &first);
    TORC_ASSERT(wire_writer_fits(writer));
    *request = (struct wire_request){.length = (uint32_t)writer->bytes,
        .number = (uint64_t)asked->asker << ASKER_SHIFT | asked->asker_worker,
        .bucket = key.bucket,
        .operation = asked->verb == WIRE_RESOLVE_VOID ? WIRE_OP_VOID : WIRE_OP_END,
        .key_bytes = asked->key_bytes};
    wire_request_sign(request);
    return request;
}

/* "Prepared" lets the asker do nothing, so it need not be the newest state. */
static bool answer_prepared(struct vnode_set *set, uint32_t vnode, const struct wire_resolve *asked)
{
    const struct wire_key key = wire_resolve_key(asked);
    const struct torc_command at = resolver_command(set, vnode, key);
    struct wire_record record;
    if (asked->verb != WIRE_RESOLVE_VOID || MUTANT(prepared_takes_entries) ||
        !kv_record_of(set->services.store, vnode, &at, &asked->name, &record) ||
        record.state != WIRE_TX_PREPARED)
        return false;
    send(set,
        (struct wire_resolve){.to = asked->asker,
            .to_worker = asked->asker_worker,
            .verb = WIRE_RESOLVE_VOID,
            .state = WIRE_TX_PREPARED,
            .name = asked->name},
        key);
    return true;
}

/* A removed bucket still decides its transactions, and forgets them. An END could write pages
 * where it is cleared already. */
static bool bucket_takes(
    const struct vnode_set *set, uint32_t vnode, const struct wire_resolve *asked)
{
    return asked->verb == WIRE_RESOLVE_VOID || asked->verb == WIRE_END_FORGET ||
           lists_key_is_here(set, vnode, wire_resolve_key(asked));
}

void resolver_append(struct vnode_set *set, const struct wire_resolve *asked)
{
    const struct wire_key key = wire_resolve_key(asked);
    const uint32_t place = place_of(set->ring, key);
    const uint32_t vnode = place != RING_NO_PLACE ? set->by_place[place] : VNODE_NONE;
    if (vnode == VNODE_NONE || set->ring->level < LEVEL_ACTIONS ||
        !chain_is_head(&set->chains.chain[vnode]) || !services_is_store(&set->services, vnode) ||
        !bucket_takes(set, vnode, asked) || !vnode_may_append_unasked(set, vnode) ||
        answer_prepared(set, vnode, asked))
        return;
    uint8_t bytes[sizeof(struct wire_request) + WIRE_RESOLVE_BYTES_MAX];
    const struct wire_request *request =
        request_of(asked, &(struct wire_writer){.out = bytes, .capacity = sizeof bytes});
    const uint64_t hash = vnode_hash(request);
    uint16_t position;
    if (vnode_places_key(set->ring, vnode_class(set, vnode), request, hash,
            set->chains.chain[vnode].partition, &position) &&
        chain_refuses(&set->chains, &set->chains.chain[vnode], head_entry_bytes(request)) == NULL)
        head_create_rare(set, vnode, request, (struct torc_addr){0}, hash, position);
}

void resolver_reply(
    struct vnode_set *set, const struct wire_entry *entry, struct torc_bytes results)
{
    const struct wire_request *request = &entry->request;
    struct torc_bytes body = lists_request_body(request);
    struct wire_end_step step = wire_end_first(lists_request_key(request));
    struct wire_record record = {0};
    const bool is_sound =
        request->operation == WIRE_OP_VOID
            ? wire_void_read(body, &step.name) && wire_record_read(results, &record)
            : wire_end_next(&body, &step);
    if (is_sound && step.key.key.bytes <= TORC_LIST_KEY_BYTES_MAX)
        send(set,
            (struct wire_resolve){.to = (uint32_t)(request->number >> ASKER_SHIFT),
                .to_worker = (uint8_t)request->number,
                .verb = step.verb,
                .state = record.state,
                .name = step.name},
            step.key);
}
