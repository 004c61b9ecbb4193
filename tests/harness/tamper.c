/* SPDX-License-Identifier: BSD-3-Clause */
#include "tests/harness/tamper.h"

#include "engine/node/internal.h"
#include "engine/services/user.h"
#include "engine/store/kv/kv_store.h"

struct replica tamper_replica(struct world *world, unsigned id, uint32_t place)
{
    struct node *node = world_node(world, id);
    for (uint32_t w = 0; node != NULL && w < node->shared.workers; w++) {
        struct vnode_set *set = &node->worker[w]->vnodes;
        if (set->by_place[place] != VNODE_NONE)
            return (struct replica){set, set->by_place[place]};
    }
    return (struct replica){0};
}

static struct kv_item *bucket_item(
    const struct kv_store *kv, const struct kv_bucket *bucket, uint64_t *serial)
{
    for (; bucket != NULL; bucket = kv_bucket_next(kv, bucket)) {
        for (uint32_t i = 0; i < KV_BUCKET_SLOTS && bucket->tag[i] != 0; i++) {
            struct kv_item *item = kv_bucket_item(kv, bucket, i);
            if (item->value_bytes == 0 || kv_item_expires(item) ||
                item->key_bytes >= KV_SMALL_BYTES || (*serial != 0 && item->serial != *serial))
                continue;
            *serial = item->serial;
            return item;
        }
    }
    return NULL;
}

static struct kv_store *store_of(const struct vnode_set *set)
{
    return store_kv(set) != NULL ? store_kv(set) : kv_of(user_service_of(set->service)->inner);
}

void tamper_long_walks(struct replica replica)
{
    struct kv_store *kv = store_of(replica.set);
    for (uint32_t home = 0; home < kv->homes; home++)
        kv_bitmap_add(&kv->occupied, (uint64_t)replica.vnode * kv->homes + home);
}

static struct kv_item *find_item(struct replica replica, uint64_t *serial)
{
    const struct kv_store *kv = store_of(replica.set);
    struct kv_item *item = NULL;
    for (uint32_t home = 0; home < kv->homes && item == NULL; home++)
        for (uint32_t i = 0; i < kv_home_parts(kv, replica.vnode, home) && item == NULL; i++)
            item = bucket_item(kv, kv_home_part(kv, replica.vnode, home, i), serial);
    return item;
}

uint8_t *tamper_byte(struct replica replica, uint64_t *serial)
{
    struct kv_item *item = find_item(replica, serial);
    return item != NULL ? &item->bytes[item->key_bytes] : NULL;
}

void tamper_flip(struct world *world, unsigned id, uint32_t place, uint64_t serial, uint8_t bits)
{
    const struct replica replica = tamper_replica(world, id, place);
    TORC_ASSERT(replica.set != NULL);
    struct kv_item *item = find_item(replica, &serial);
    TORC_ASSERT(item != NULL);
    item->bytes[item->key_bytes] ^= bits;
    world_mirror_flip(world, id, replica.set, item, bits);
}

unsigned tamper_member(const struct world *world, uint32_t place, unsigned position)
{
    const struct ring *ring = world_ring(world);
    return ring->member[ring_chain(ring, place)[position].member].id;
}

bool tamper_is_reported(struct world *world, unsigned id, uint32_t place)
{
    const struct shared *shared = &world_node(world, id)->shared;
    for (uint32_t w = 0; w < shared->workers; w++)
        for (uint32_t i = 0; i < shared->worker[w].report_count; i++)
            if (shared->worker[w].report[i].place == place &&
                shared->worker[w].report[i].differs != 0)
                return true;
    return false;
}

static bool is_renewed(struct world *world, void *context)
{
    const struct shared *shared = context;
    (void)world;
    for (uint32_t w = 0; w < shared->workers; w++)
        if (shared->worker[w].renewed != shared->renew)
            return false;
    return true;
}

bool tamper_snapshots(struct world *world, unsigned id, uint64_t ns)
{
    struct shared *shared = &world_node(world, id)->shared;
    shared->renew++;
    return world_run_until(world, is_renewed, shared, ns);
}
