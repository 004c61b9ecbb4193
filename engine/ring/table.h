/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What building a ring and reading one from an image share. Control or a client, while no one else
 * knows the ring.
 */
#ifndef RING_TABLE_H
#define RING_TABLE_H

#include "engine/ring/ring.h"

/* What decides how large a ring is, and all else that is not a table. */
struct ring_shape {
    uint64_t cluster;
    uint64_t epoch;
    uint16_t members;
    uint16_t classes;
    uint8_t claim;
    uint16_t buckets; /* at least 1 */
    uint16_t account_slots;
    struct ring_class class[RING_CLASSES_MAX];
};

/* What is wrong with a shape, a class or a member, in a sentence for the operator; NULL: nothing.
 */
const char *ring_shape_fault(const struct ring_shape *shape);
const char *ring_class_fault(const struct ring_class *class);
const char *ring_member_fault(const struct ring_member *member);

/* One chain, and what it stands among. */
struct ring_chain_shape {
    uint16_t replicas; /* N */
    uint16_t members;
    uint8_t length, joined, leaver, flags;
    const struct ring_replica *chain; /* [length + joined] */
    const struct ring_member *member; /* [members] */
};

/* What is wrong with its lengths and flags; NULL: nothing. */
const char *ring_lengths_fault(const struct ring_chain_shape *shape);
/* What is wrong with these, or its replicas. */
const char *ring_chain_fault(const struct ring_chain_shape *shape);

/* Partitions of all classes of a shape. */
uint32_t ring_shape_places(const struct ring_shape *shape);

/* Replicas that each chain of it has room for: one more than the largest N, as a move joins before
 * it leaves, and a joiner. */
uint8_t ring_shape_stride(const struct ring_shape *shape);

/* Bytes of the block of a ring of a shape without fault. */
size_t ring_shape_bytes(const struct ring_shape *shape);

/* A ring of that shape in `memory`, its tables zero. */
struct ring *ring_shape_lay(const struct ring_shape *shape, void *memory);

/* Fills by_id from member. Returns false if two have one id. */
bool ring_index_members(struct ring *ring);

#endif
