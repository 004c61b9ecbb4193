/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/ring/table.h"

#include <string.h>

#include "engine/base/arena.h"
#include "engine/ring/wide.h"

/* At most half full, so that a search ends soon. */
static uint8_t by_id_bits(uint16_t members)
{
    uint8_t bits = 1;
    while ((1u << bits) < 2u * members)
        bits++;
    return bits;
}

uint32_t ring_shape_places(const struct ring_shape *shape)
{
    uint32_t places = 0;
    for (uint16_t i = 0; i < shape->classes; i++)
        places += shape->class[i].partitions;
    return places;
}

uint8_t ring_shape_stride(const struct ring_shape *shape)
{
    uint8_t replicas = 0;
    for (uint16_t i = 0; i < shape->classes; i++)
        replicas = shape->class[i].replicas > replicas ? shape->class[i].replicas : replicas;
    return (uint8_t)(replicas + 2);
}

/* Cuts a ring's tables; with a counting arena only counts. `ring` then is scratch. */
static void shape_cut(const struct ring_shape *shape, struct arena *arena, struct ring *ring)
{
    const uint32_t partitions = ring_shape_places(shape);
    ring->by_id_bits = by_id_bits(shape->members);
    ring->chain =
        ARENA_ARRAY(arena, struct ring_replica, (size_t)partitions * ring_shape_stride(shape));
    ring->chain_epoch = ARENA_ARRAY(arena, uint64_t, partitions);
    ring->chain_length = ARENA_ARRAY(arena, uint8_t, partitions);
    ring->joined = ARENA_ARRAY(arena, uint8_t, partitions);
    ring->leaver = ARENA_ARRAY(arena, uint8_t, partitions);
    ring->chain_flags = ARENA_ARRAY(arena, uint8_t, partitions);
    ring->chain_begun = ARENA_ARRAY(arena, uint64_t, partitions);
    ring->member = ARENA_ARRAY(arena, struct ring_member, shape->members);
    ring->by_id = ARENA_ARRAY(arena, uint16_t, 1u << ring->by_id_bits);
    ring->owner = ARENA_ARRAY(arena, uint16_t, partitions);
    ring->bucket = ARENA_ARRAY(arena, struct ring_bucket, shape->buckets);
    ring->accounts.row = ARENA_ARRAY(arena, struct account, shape->account_slots);
}

size_t ring_shape_bytes(const struct ring_shape *shape)
{
    struct arena count;
    struct ring scratch = {0};
    arena_init(&count, NULL, 0);
    (void)ARENA_ARRAY(&count, struct ring, 1);
    shape_cut(shape, &count, &scratch);
    return count.used;
}

/* The classes of a shape, each with the places behind those of the class before. */
static void shape_lay_classes(const struct ring_shape *shape, struct ring *ring)
{
    uint32_t first = 0;
    for (uint16_t i = 0; i < shape->classes; i++) {
        struct ring_class *class = &ring->class[i];
        const struct ring_wide step = ring_wide_step(shape->class[i].partitions);
        *class = shape->class[i];
        class->first = first;
        memcpy(class->step, step.word, sizeof class->step);
        first += class->partitions;
    }
    ring->classes = (uint8_t)shape->classes;
    ring->partitions = first;
}

struct ring *ring_shape_lay(const struct ring_shape *shape, void *memory)
{
    struct arena arena;
    size_t bytes = ring_shape_bytes(shape);
    TORC_ASSERT((uintptr_t)memory % ARENA_ALIGN == 0);
    memset(memory, 0, bytes);
    arena_init(&arena, memory, bytes);

    struct ring *ring = ARENA_ARRAY(&arena, struct ring, 1);
    shape_cut(shape, &arena, ring);
    TORC_ASSERT(arena.used == bytes);
    ring->cluster = shape->cluster;
    ring->epoch = shape->epoch;
    ring->stride = ring_shape_stride(shape);
    ring->members = shape->members;
    ring->claim = shape->claim;
    ring->bytes = bytes;
    ring->buckets = shape->buckets;
    ring->bucket[0] = (struct ring_bucket){.name = RING_BUCKET_FIRST_NAME};
    shape_lay_classes(shape, ring);
    return ring;
}

bool ring_index_members(struct ring *ring)
{
    uint32_t places = 1u << ring->by_id_bits;
    for (uint32_t place = 0; place < places; place++)
        ring->by_id[place] = RING_NO_MEMBER;
    for (uint16_t i = 0; i < ring->members; i++) {
        uint32_t id = ring->member[i].id;
        if (ring->member[i].state == RING_MEMBER_UNUSED)
            continue;
        if (ring_member_by_id(ring, id) != RING_NO_MEMBER)
            return false;
        uint32_t place = ring_id_place(id, ring->by_id_bits);
        while (ring->by_id[place] != RING_NO_MEMBER)
            place = (place + 1) & (places - 1);
        ring->by_id[place] = i;
    }
    return true;
}

/* Deals replicas at places [first, end) of every chain to their members' workers, in turn. */
static void pin_places(struct ring *ring, uint16_t first, uint16_t end, uint16_t *next)
{
    for (uint32_t partition = 0; partition < ring->partitions; partition++) {
        struct ring_replica *row = &ring->chain[(size_t)partition * ring->stride];
        for (uint16_t place = first; place < end; place++) {
            uint16_t member = row[place].member;
            row[place].worker = next[member]++;
            if (next[member] == ring->member[member].workers)
                next[member] = 0;
        }
    }
}

/*
 * First the heads, then the tails, then the rest, each where the last left off: so heads, tails
 * and replicas of a member are each dealt to its workers within one of evenly.
 */
static void pin_workers(struct ring *ring, uint16_t replicas)
{
    uint16_t next[TORC_NODES_MAX] = {0}; /* each member's next worker */
    const uint16_t last = replicas - 1;
    pin_places(ring, 0, 1, next);
    if (last > 0)
        pin_places(ring, last, last + 1, next);
    pin_places(ring, 1, last, next);
}

static struct ring_shape shape_of(const struct ring_spec *spec)
{
    struct ring_shape shape = {.cluster = spec->cluster,
        .epoch = spec->epoch,
        .members = spec->members,
        .classes = (uint16_t)(1u + spec->more),
        .claim = spec->claim,
        .buckets = spec->buckets != 0 ? spec->buckets : 1,
        .account_slots = (uint16_t)spec->accounts.slots,
        .class = {spec->class}};
    shape.class[0].partitions = spec->partitions;
    shape.class[0].replicas = spec->replicas <= TORC_REPLICAS_MAX ? (uint8_t)spec->replicas : 0;
    shape.class[0].hash = spec->hash;
    for (uint16_t i = 1; i < shape.classes && i < RING_CLASSES_MAX; i++)
        shape.class[i] = spec->other[i - 1];
    return shape;
}

size_t ring_bytes(const struct ring_spec *spec)
{
    struct ring_shape shape = shape_of(spec);
    return ring_shape_fault(&shape) == NULL ? ring_shape_bytes(&shape) : 0;
}

static const char *spec_fault(const struct ring_spec *spec, const struct ring_shape *shape)
{
    const char *fault = ring_shape_fault(shape);
    for (uint16_t i = 0; fault == NULL && i < spec->members; i++)
        fault = ring_member_fault(&spec->member[i]);
    return fault;
}

/* The ring of a spec but for its chains. */
static struct ring *begin(
    const struct ring_spec *spec, const struct ring_shape *shape, void *memory, const char **why)
{
    struct ring *ring = ring_shape_lay(shape, memory);
    memcpy(ring->member, spec->member, sizeof *ring->member * spec->members);
    if (spec->bucket != NULL)
        memcpy(ring->bucket, spec->bucket, sizeof *ring->bucket * spec->buckets);
    for (uint32_t i = 0; i < spec->accounts.slots; i++)
        ring->accounts.row[i] = spec->accounts.row[i];
    ring->accounts.slots = spec->accounts.slots;
    ring->accounts.changes = spec->accounts.changes;
    for (uint16_t i = 0; i < ring->buckets; i++) {
        ring->buckets_gone += ring->bucket[i].state == RING_BUCKET_GOES;
        ring->class[ring->bucket[i].class].evicts |= ring_bucket_evicts(&ring->bucket[i]);
    }
    if (ring_index_members(ring))
        return ring;
    *why = "two nodes have the same id";
    return NULL;
}

/* Chains of N replicas, one behind the other, to where they belong; from the last one on. */
static void spread(struct ring *ring, uint16_t replicas)
{
    for (uint32_t partition = ring->partitions; partition-- > 0;) {
        struct ring_replica packed[TORC_REPLICAS_MAX];
        struct ring_replica *row = &ring->chain[(size_t)partition * ring->stride];
        memcpy(packed, &ring->chain[(size_t)partition * replicas], sizeof *packed * replicas);
        memcpy(row, packed, sizeof *packed * replicas);
        for (uint16_t place = replicas; place < ring->stride; place++)
            row[place] = (struct ring_replica){RING_NO_MEMBER, 0};
    }
}

/* In ring_build there is one class, and nobody is gone. */
static const char *build_fault(const struct ring_spec *spec)
{
    if (spec->more != 0)
        return "a cluster is configured with one class";
    for (uint16_t i = 0; i < spec->members; i++)
        if (spec->member[i].state == RING_MEMBER_UNUSED)
            return "a node's id must not be 0";
    return NULL;
}

struct ring *ring_build(const struct ring_spec *spec, void *memory, const char **why)
{
    struct ring_shape shape = shape_of(spec);
    *why = spec_fault(spec, &shape);
    if (*why == NULL)
        *why = build_fault(spec);
    if (*why != NULL)
        return NULL;

    struct ring *ring = begin(spec, &shape, memory, why);
    if (ring == NULL)
        return NULL;
    const uint16_t replicas = spec->replicas < spec->members ? spec->replicas : spec->members;
    ring_claim(spec->claim, spec->partitions, spec->members, replicas, ring->owner);
    ring_chains(spec->claim, ring->owner, spec->partitions, spec->members, replicas, ring->chain);
    spread(ring, replicas);
    pin_workers(ring, replicas);
    for (uint32_t partition = 0; partition < spec->partitions; partition++) {
        ring->chain_epoch[partition] = spec->epoch;
        ring->chain_begun[partition] = spec->epoch;
        ring->chain_length[partition] = (uint8_t)replicas;
    }
    return ring;
}

/* ---- given chains ---- */

static const char *chain_fault(
    const struct ring_spec *spec, uint16_t replicas, const struct ring_chain_spec *chain)
{
    if (chain->epoch == 0 || chain->epoch > spec->epoch)
        return "a chain epoch must be 1 to the ring's epoch";
    if (chain->begun == 0 || chain->begun > chain->epoch)
        return "a chain must have begun at an epoch of 1 to its own";
    return ring_chain_fault(&(struct ring_chain_shape){.replicas = replicas,
        .members = spec->members,
        .length = chain->length,
        .joined = chain->joined,
        .leaver = chain->leaver,
        .flags = chain->flags,
        .chain = chain->replica,
        .member = spec->member});
}

static const char *chains_fault(const struct ring_spec *spec, const struct ring_shape *shape,
    const struct ring_chain_spec *chain)
{
    for (uint16_t i = 0; i < shape->classes; i++) {
        const struct ring_class *class = &shape->class[i];
        for (uint32_t p = 0; p < class->partitions; p++, chain++) {
            const char *fault = chain_fault(spec, class->replicas, chain);
            if (fault != NULL)
                return fault;
        }
    }
    return NULL;
}

static void chain_take(struct ring *ring, uint32_t partition, const struct ring_chain_spec *chain)
{
    struct ring_replica *row = &ring->chain[(size_t)partition * ring->stride];
    uint8_t places = (uint8_t)(chain->length + chain->joined);
    ring->chain_epoch[partition] = chain->epoch;
    ring->chain_begun[partition] = chain->begun;
    ring->chain_length[partition] = chain->length;
    ring->joined[partition] = chain->joined;
    ring->leaver[partition] = chain->leaver;
    ring->chain_flags[partition] = chain->flags;
    for (uint16_t place = 0; place < ring->stride; place++)
        row[place] =
            place < places ? chain->replica[place] : (struct ring_replica){RING_NO_MEMBER, 0};
    ring->owner[partition] = places > 0 ? row[0].member : RING_NO_MEMBER;
}

struct ring *ring_build_chains(const struct ring_spec *spec, const struct ring_chain_spec *chain,
    void *memory, const char **why)
{
    struct ring_shape shape = shape_of(spec);
    *why = spec_fault(spec, &shape);
    if (*why == NULL)
        *why = chains_fault(spec, &shape, chain);
    if (*why != NULL)
        return NULL;
    struct ring *ring = begin(spec, &shape, memory, why);
    for (uint32_t i = 0; ring != NULL && i < ring->partitions; i++)
        chain_take(ring, i, &chain[i]);
    return ring;
}
