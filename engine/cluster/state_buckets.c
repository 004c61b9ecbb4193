/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Buckets. Ids are never used again: whatever still names one that was removed, a client that slept
 * or a key that is not cleared yet, never means another.
 */
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/cluster/state_internal.h"

static void refuse_named(
    struct state_result *result, uint16_t status, const char *name, const char *words)
{
    struct text text;
    result->status = status;
    text_init(&text, result->text, sizeof result->text);
    text_add(&text, "bucket ");
    text_add(&text, name);
    text_add(&text, words);
}

const struct ring_bucket *state_bucket_named(const struct state *state, const char *name)
{
    for (uint16_t i = 0; i < state->buckets; i++) {
        const struct ring_bucket *bucket = &state->bucket[i];
        if (bucket->state == RING_BUCKET_SERVES && strcmp(bucket->name, name) == 0)
            return bucket;
    }
    return NULL;
}

const struct ring_bucket *state_bucket_in(
    const struct state *state, uint16_t class, const struct ring_bucket *except)
{
    for (uint16_t i = 0; i < state->buckets; i++) {
        const struct ring_bucket *bucket = &state->bucket[i];
        if (bucket->state == RING_BUCKET_SERVES && bucket->class == class && bucket != except)
            return bucket;
    }
    return NULL;
}

/*
 * Would the bucket share its memory with one that loses keys where it does not, or the other way
 * round? Then a vnode would have to know its buckets to tell which keys may go.
 */
static bool is_mixed(const struct state *state, uint16_t class, const struct ring_bucket *bucket,
    uint8_t eviction, struct state_result *result)
{
    const struct ring_bucket *other = state_bucket_in(state, class, bucket);
    if (other == NULL || other->eviction == eviction || MUTANT(eviction_mixed))
        return false;
    struct text text;
    result->status = TORC_STATUS_INVALID;
    text_init(&text, result->text, sizeof result->text);
    text_add(&text, "this bucket shares its memory with the bucket named ");
    text_add(&text, other->name);
    text_add(&text,
        eviction == RING_EVICTION_NONE
            ? ", which evicts keys: for keys that must stay, create a new bucket"
            : ", which evicts no keys: for a cache, create a new bucket with --evict oldest");
    return true;
}

static void create(
    struct state *state, const struct ring_bucket *asked, struct state_result *result)
{
    const struct ring_bucket *same = state_bucket_named(state, asked->name);
    struct ring_bucket bucket = *asked;
    bucket.id = same != NULL ? same->id : state->bucket_next;
    if (same != NULL && memcmp(same, &bucket, sizeof bucket) == 0)
        refuse_named(result, TORC_STATUS_OK, asked->name, " exists already");
    else if (same != NULL)
        refuse_named(result, TORC_STATUS_MISMATCH, asked->name,
            " exists already with other settings: torc bucket show lists them");
    else if (is_mixed(state, asked->class, NULL, asked->eviction, result))
        return;
    else if (state->buckets == RING_BUCKETS_MAX || state->bucket_next == UINT16_MAX)
        state_refuse(result, TORC_STATUS_FULL,
            "the cluster has its maximum number of buckets: remove one that is not needed");
    else {
        state->bucket[state->buckets++] = bucket;
        state->bucket_next += !MUTANT(bucket_id_again);
        result->ring = true;
    }
}

static void change(const struct state *state, const struct command_bucket *command,
    struct ring_bucket *bucket, struct state_result *result)
{
    const struct ring_bucket before = *bucket;
    if ((command->fields & WIRE_BUCKET_EVICTION) != 0 &&
        is_mixed(state, bucket->class, bucket, command->bucket.eviction, result))
        return;
    if ((command->fields & WIRE_BUCKET_READ) != 0)
        bucket->read = command->bucket.read;
    if ((command->fields & WIRE_BUCKET_TTL) != 0)
        bucket->ttl_ms = command->bucket.ttl_ms;
    if ((command->fields & WIRE_BUCKET_MEMORY) != 0)
        bucket->memory = command->bucket.memory;
    if ((command->fields & WIRE_BUCKET_EVICTION) != 0)
        bucket->eviction = command->bucket.eviction;
    result->ring = memcmp(&before, bucket, sizeof before) != 0;
}

/* It has no keys anywhere. */
static void forget(struct state *state, uint16_t id, struct state_result *result)
{
    for (uint16_t i = 0; i < state->buckets; i++) {
        struct ring_bucket *bucket = &state->bucket[i];
        if (bucket->id != id || bucket->state != RING_BUCKET_GOES)
            continue;
        state->buckets--;
        memmove(bucket, bucket + 1, sizeof *bucket * (size_t)(state->buckets - i));
        result->ring = true;
        return;
    }
}

void state_apply_bucket(
    struct state *state, const struct command_bucket *command, struct state_result *result)
{
    if (command->what == COMMAND_BUCKET_CLEARED) {
        forget(state, command->bucket.id, result);
        return;
    }
    const char *fault = ring_bucket_fault(&command->bucket);
    if (fault != NULL || state_class(state, command->bucket.class) == NULL) {
        state_refuse(result, TORC_STATUS_INVALID,
            fault != NULL ? fault : "there is no class of that number");
        return;
    }
    if (command->what == WIRE_BUCKET_CREATE) {
        create(state, &command->bucket, result);
        return;
    }
    const struct ring_bucket *named = state_bucket_named(state, command->bucket.name);
    struct ring_bucket *bucket = named != NULL ? &state->bucket[named - state->bucket] : NULL;
    if (bucket == NULL)
        refuse_named(result, TORC_STATUS_NOT_FOUND, command->bucket.name,
            " does not exist: torc bucket list shows those that do");
    else if (command->what == WIRE_BUCKET_CHANGE)
        change(state, command, bucket, result);
    else if (bucket->id == 0)
        refuse_named(result, TORC_STATUS_INVALID, bucket->name,
            " cannot be removed: it holds the keys of calls that name no bucket");
    else {
        bucket->state = RING_BUCKET_GOES;
        result->ring = true;
    }
}
