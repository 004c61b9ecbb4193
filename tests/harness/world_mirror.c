/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Keeps a table for each worker from nothing but its updates, as a program would, and compares it
 * with the worker's store.
 */
#include <search.h>
#include <stdlib.h>

#include "engine/node/internal.h"
#include "engine/node/lookup.h"
#include "engine/store/kv/kv_change.h"
#include "engine/store/store.h"
#include "tests/harness/tamper.h"
#include "tests/harness/world_inside.h"

struct row {
    struct torc_update last; /* its key and value are in `bytes` */
    uint64_t comparison;     /* the last one that found it in the store */
    uint8_t bytes[];
};

struct world_mirror {
    struct world *world;
    unsigned id;
    void *rows; /* a tree of tsearch */
    uint64_t count, comparisons;
    struct node_mirror of_node;
};

static int order(const void *one, const void *other)
{
    const struct torc_update *a = one, *b = other;
    if (a->bucket != b->bucket)
        return a->bucket - b->bucket;
    return a->key_bytes != b->key_bytes ? a->key_bytes - b->key_bytes
                                        : memcmp(a->key, b->key, a->key_bytes);
}

static struct row *find(const struct world_mirror *mirror, const struct torc_update *key)
{
    struct row *const *found = tfind(key, &mirror->rows, order);
    return found != NULL ? *found : NULL;
}

static bool has_same_value(const struct row *row, const struct torc_update *update)
{
    return row != NULL && row->last.version == update->version &&
           row->last.value_bytes == update->value_bytes &&
           (update->value_bytes == 0 ||
               memcmp(row->last.value, update->value, update->value_bytes) == 0);
}

static void note_fault(const struct world_mirror *mirror, const char *what)
{
    struct world *world = mirror->world;
    if (world->mirror_fault[0] == 0)
        snprintf(world->mirror_fault, sizeof world->mirror_fault, "node %u at %llu ns: %s",
            mirror->id, (unsigned long long)world->now_ns, what);
}

static void updated(void *context, const struct torc_update *update)
{
    struct world_mirror *mirror = context;
    struct row *row = find(mirror, update);
    mirror->world->updates[update->cause]++;
    if (!update->exists && update->cause != TORC_UPDATE_DROPPED && !has_same_value(row, update))
        note_fault(mirror, "a removal does not have the value that was reported last");
    if (row != NULL) {
        tdelete(update, &mirror->rows, order);
        free(row);
        mirror->count--;
    }
    if (!update->exists)
        return;
    row = calloc(1, sizeof *row + update->key_bytes + update->value_bytes);
    TORC_ASSERT(row != NULL);
    row->last = *update;
    row->last.key = memcpy(row->bytes, update->key, update->key_bytes);
    if (update->value != NULL)
        row->last.value =
            memcpy(row->bytes + update->key_bytes, update->value, update->value_bytes);
    mirror->count += tsearch(row, &mirror->rows, order) != NULL;
}

static struct row *row_named(const struct world_mirror *mirror, const struct kv_item *item)
{
    const struct torc_update key = {.key = kv_item_key(item),
        .key_bytes = (uint16_t)kv_item_key_bytes(item),
        .bucket = item->bucket};
    return find(mirror, &key);
}

/* Returns the row that equals an item, or NULL. */
static struct row *row_of(const struct world_mirror *mirror, const struct kv_item *item)
{
    static uint8_t value[TORC_VALUE_BYTES_MAX];
    const struct vnode_set *set = &mirror->of_node.worker->vnodes;
    const struct torc_update stored = {.version = kv_item_version(item),
        .value = value,
        .value_bytes = kv_item_kind(item) == KV_KIND_STRING ? item->value_bytes : 0};
    kv_item_read(store_kv(set), item, 0, value, stored.value_bytes);
    struct row *row = row_named(mirror, item);
    if (!has_same_value(row, &stored))
        return NULL;
    /* Once clocks were set, an expiry is stored on another scale than the time of day. */
    const bool is_same = set->clock.has_bases ? (row->last.expiry_ms != 0) == kv_item_expires(item)
                                              : row->last.expiry_ms == kv_item_expiry(item);
    return is_same ? row : NULL;
}

static void note_difference(const struct world_mirror *mirror, const struct kv_item *item)
{
    const struct row *row = row_named(mirror, item);
    if (row == NULL)
        note_fault(mirror, "the table lacks a key of a replica");
    else if (row->last.version != kv_item_version(item))
        note_fault(mirror, "the table has another version of a key than the replica");
    else
        note_fault(mirror, "the table has a key's version, but another value or expiry");
}

static void compare(struct world_mirror *mirror)
{
    const struct vnode_set *set = &mirror->of_node.worker->vnodes;
    const struct kv_store *kv = store_kv(set);
    uint64_t found = 0;
    mirror->comparisons++;
    for (uint32_t vnode = 0; vnode < set->chains.vnodes; vnode++) {
        for (uint32_t home = 0; (home = kv_home_next(kv, vnode, home)) < kv->homes; home++) {
            struct kv_walk walk = {.vnode = vnode, .home = home};
            for (const struct kv_item *item; (item = kv_walk_next(kv, &walk)) != NULL;) {
                if (kv_item_is_hidden(item))
                    continue;
                struct row *row = row_of(mirror, item);
                if (row != NULL) {
                    found += row->comparison != mirror->comparisons;
                    row->comparison = mirror->comparisons;
                } else if (set->vnode[vnode].use == VNODE_IN_CHAIN) {
                    note_difference(mirror, item);
                }
            }
        }
    }
    if (found != mirror->count)
        note_fault(mirror, "the table has a key that the store does not have");
}

void world_mirrors_begin(struct world *world, unsigned id)
{
    struct world_node *node = &world->node[id];
    for (unsigned w = 0; w < node->node->shared.workers; w++) {
        struct world_mirror *mirror = calloc(1, sizeof *mirror);
        TORC_ASSERT(mirror != NULL);
        mirror->world = world;
        mirror->id = id;
        mirror->of_node.updated = updated;
        mirror->of_node.context = mirror;
        if (node_mirror_begin(node->node, w, &mirror->of_node))
            node->mirror[w] = mirror;
        else
            free(mirror);
    }
}

void world_mirrors_end(struct world_node *node)
{
    for (unsigned w = 0; w < WORLD_WORKERS_MAX && node->mirror[w] != NULL; w++) {
        compare(node->mirror[w]);
        tdestroy(node->mirror[w]->rows, free);
        free(node->mirror[w]);
        node->mirror[w] = NULL;
    }
}

void world_mirror_flip(struct world *world, unsigned id, const struct vnode_set *set,
    const struct kv_item *item, uint8_t bits)
{
    const struct world_node *node = &world->node[id];
    for (unsigned w = 0; w < WORLD_WORKERS_MAX && node->mirror[w] != NULL; w++) {
        struct row *row = row_named(node->mirror[w], item);
        if (&node->mirror[w]->of_node.worker->vnodes == set && row != NULL &&
            row->last.value_bytes != 0)
            row->bytes[row->last.key_bytes] ^= bits;
    }
}

const char *world_mirror_fault(struct world *world)
{
    for (unsigned id = 1; id <= world->config.nodes; id++)
        for (unsigned w = 0; w < WORLD_WORKERS_MAX && world->node[id].mirror[w] != NULL; w++)
            compare(world->node[id].mirror[w]);
    return world->mirror_fault;
}
