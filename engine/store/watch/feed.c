/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/store/watch/feed.h"

#include <string.h>

#include "engine/base/assert.h"
#include "engine/wire/wire.h"

/* No event wraps around. A word in place of its `next` says that the rest is unused. */
#define FEED_PADDING UINT32_MAX

void feed_create(struct feed *feed, struct arena *arena, uint32_t vnodes, uint32_t capacity)
{
    TORC_ASSERT(capacity >= 2 * sizeof(struct feed_event) && (capacity & (capacity - 1)) == 0);
    *feed = (struct feed){.capacity = capacity, .oldest = capacity, .end = capacity};
    feed->buffer = arena_take_for(arena, capacity, ARENA_FOR_OCCASIONS);
    feed->of = ARENA_ARRAY(arena, struct feed_vnode, vnodes);
    feed->past = ARENA_ARRAY(arena, struct feed_past, vnodes);
}

static uint32_t bytes_until_wrap(const struct feed *feed, uint64_t offset)
{
    return feed->capacity - (uint32_t)(offset & (feed->capacity - 1));
}

static uint32_t event_bytes(const struct wire_event *event)
{
    return wire_pad(
        (uint32_t)sizeof(struct feed_event) + event->key_bytes + wire_event_value_bytes(event));
}

static void drop_oldest(struct feed *feed)
{
    const struct feed_event *event = feed_at(feed, feed->oldest);
    TORC_ASSERT(feed->oldest < feed->end);
    if (event->next == FEED_PADDING) {
        feed->oldest += bytes_until_wrap(feed, feed->oldest);
        return;
    }
    struct feed_vnode *of = &feed->of[event->vnode];
    if (of->first == feed->oldest) { /* else it was forgotten */
        if (event->wire.version > of->floor)
            of->floor = event->wire.version;
        of->first = feed_next(feed, feed->oldest);
        if (of->first == FEED_NONE)
            of->last = FEED_NONE;
    }
    feed->oldest += event_bytes(&event->wire);
}

/* Returns the offset of `bytes` free bytes at the end. */
static uint64_t take_space(struct feed *feed, uint32_t bytes)
{
    const uint32_t rest = bytes_until_wrap(feed, feed->end);
    const uint32_t padding = rest < bytes ? rest : 0;
    while (feed->end + padding + bytes - feed->oldest > feed->capacity)
        drop_oldest(feed);
    if (padding != 0)
        feed_at(feed, feed->end)->next = FEED_PADDING;
    feed->end += padding + bytes;
    return feed->end - bytes;
}

/* Follows a link backwards. FEED_NONE: there is none, or its event was dropped. */
static uint64_t back(const struct feed_vnode *of, uint64_t offset, uint32_t distance)
{
    return distance != 0 && offset - distance >= of->first ? offset - distance : FEED_NONE;
}

static void link_event(struct feed *feed, struct feed_vnode *of, uint64_t offset)
{
    struct feed_event *event = feed_at(feed, offset);
    uint64_t at = of->last;
    of->last = offset;
    if (at == FEED_NONE) {
        of->first = offset;
        return;
    }
    event->previous = feed_at(feed, at)->next = (uint32_t)(offset - at);
    event->number = feed_at(feed, at)->number + 1;
    const uint32_t wanted = event->number & (event->number - 1);
    while (at != FEED_NONE && feed_at(feed, at)->number > wanted)
        at = back(of, at, feed_at(feed, at)->jump);
    event->jump = at != FEED_NONE ? (uint32_t)(offset - at) : 0;
}

void feed_append(struct feed *feed, const struct kv_event *change)
{
    struct feed_vnode *of = &feed->of[change->vnode];
    const struct wire_event wire = {.version = change->version,
        .value_bytes = change->has_value ? (uint32_t)change->value.bytes : WIRE_EVENT_NO_VALUE,
        .key_bytes = (uint16_t)change->key.bytes,
        .kind = change->cause,
        .type = change->type};
    const uint64_t newest = of->last != FEED_NONE ? feed_at(feed, of->last)->wire.version : 0;
    TORC_ASSERT(change->version >= newest);
    if (change->version <= of->floor)
        return;
    of->run = change->version == newest ? of->run + 1 : 1;
    if (event_bytes(&wire) > feed->capacity / 2 || of->run > FEED_RUN_MAX) {
        feed_forget(feed, change->vnode, change->version);
        return;
    }
    const uint64_t offset = take_space(feed, event_bytes(&wire));
    struct feed_event *event = feed_at(feed, offset);
    *event = (struct feed_event){.vnode = change->vnode, .bucket = change->bucket, .wire = wire};
    memcpy(event + 1, change->key.data, change->key.bytes);
    if (wire_event_value_bytes(&wire) != 0)
        memcpy((uint8_t *)(event + 1) + wire.key_bytes, change->value.data, change->value.bytes);
    link_event(feed, of, offset);
}

void feed_forget(struct feed *feed, uint32_t vnode, uint64_t version)
{
    struct feed_vnode *of = &feed->of[vnode];
    of->first = of->last = FEED_NONE;
    of->floor = version;
}

uint64_t feed_seek(const struct feed *feed, const struct feed_vnode *of, uint64_t version)
{
    uint64_t found = FEED_NONE;
    for (uint64_t at = of->last; at != FEED_NONE && feed_at(feed, at)->wire.version > version;) {
        const struct feed_event *event = feed_at(feed, at);
        const uint64_t far = back(of, at, event->jump);
        found = at;
        at = far != FEED_NONE && feed_at(feed, far)->wire.version > version
                 ? far
                 : back(of, at, event->previous);
    }
    return found;
}

bool feed_seek_past(
    const struct feed *feed, const struct feed_past *past, uint64_t version, uint64_t *offset)
{
    struct feed_vnode kept = past->of;
    const bool is_whole = kept.first == FEED_NONE || kept.first >= feed->oldest;
    if (!is_whole && kept.last < feed->oldest)
        return false;
    kept.first = is_whole ? kept.first : feed->oldest;
    *offset = feed_seek(feed, &kept, version);
    return is_whole || *offset == FEED_NONE ||
           back(&kept, *offset, feed_at(feed, *offset)->previous) != FEED_NONE;
}
