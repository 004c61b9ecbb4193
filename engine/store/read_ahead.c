/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/store/read_ahead.h"

#include "engine/replication/vnode_internal.h"
#include "engine/store/kv/kv_ahead.h"
#include "engine/store/store.h"

#define STEP_READS 3u /* that take about as long as a cache miss */

void read_ahead_add(
    struct read_ahead *ahead, const struct vnode_set *set, const struct wire_view *view)
{
    const uint8_t *cursor = view->frames;
    for (const struct wire_frame *frame; (frame = wire_next(view, &cursor)) != NULL;) {
        if (frame->type != WIRE_FRAME_READ)
            continue;
        const uint32_t vnode = vnode_of_frame(set, frame);
        if (TORC_UNLIKELY(vnode == VNODE_NONE || ahead->count == READ_AHEAD_KEYS))
            continue;
        struct read_ahead_key *key = &ahead->key[ahead->count++];
        key->hash = vnode_usual_hash((const struct wire_request *)(frame + 1));
        if (TORC_LIKELY(store_kv(set) != NULL))
            key->bucket = kv_ahead_home(store_kv(set), vnode, key->hash);
        else
            key->vnode = vnode;
    }
}

/* A service with memory of its own takes all steps in one call. */
static __attribute__((noinline)) void pass_to_service(
    struct read_ahead *ahead, struct torc_service *service)
{
    while (ahead->next < ahead->count && service->ops->prefetch != NULL) {
        struct torc_ahead key[TORC_AHEAD_MOST];
        uint32_t count = 0;
        while (count < TORC_AHEAD_MOST && ahead->next < ahead->count) {
            const struct read_ahead_key *one = &ahead->key[ahead->next++];
            key[count++] = (struct torc_ahead){.hash = one->hash, .vnode = one->vnode};
        }
        service->ops->prefetch(service, key, count);
    }
    read_ahead_clear(ahead);
}

void read_ahead_begin(struct read_ahead *ahead, const struct vnode_set *set)
{
    if (ahead->count != 0 && TORC_UNLIKELY(store_kv(set) == NULL))
        pass_to_service(ahead, set->service);
    while (ahead->next < ahead->count && ahead->next < 2 * STEP_READS)
        read_ahead_advance(ahead, set);
}

void read_ahead_advance(struct read_ahead *ahead, const struct vnode_set *set)
{
    struct read_ahead_key *key = ahead->key;
    const uint32_t far = ahead->next++, near = far - STEP_READS; /* at first, `near` wraps around */
    if (far < ahead->count)
        key[far].bucket = kv_ahead_item(store_kv(set), key[far].bucket, key[far].hash);
    if (near < ahead->count && TORC_UNLIKELY(key[near].bucket != NULL))
        key[near].bucket = kv_ahead_item(store_kv(set), key[near].bucket, key[near].hash);
}
