/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Shared by building a ring and reading one from an image. For control or a client, before the ring
 * is published.
 */
#ifndef RING_TABLE_H
#define RING_TABLE_H

#include "engine/ring/ring.h"

/* The sizes of a ring, and its fields that are not tables. */
struct ring_shape {
    uint64_t cluster;
    uint64_t epoch;
    uint16_t members;
    uint16_t classes;
    uint8_t claim;
    uint16_t buckets; /* at least 1 */
    uint16_t account_slots;
    uint16_t level;
    uint32_t generation;
    struct ring_class class[RING_CLASSES_MAX];
};

/* These return what is wrong, in a sentence for the operator; NULL: nothing. */
const char *ring_shape_fault(const struct ring_shape *shape);
const char *ring_class_fault(const struct ring_class *class);
const char *ring_member_fault(const struct ring_member *member);
/* Checks only lengths and flags. `replicas` is the N of the chain's class. */
const char *ring_lengths_fault(const struct ring_chain_spec *chain, uint16_t replicas);
/* Checks the replicas too, and the next function also the epochs. */
const char *ring_replicas_fault(
    const struct ring_spec *spec, const struct ring_chain_spec *chain, uint16_t replicas);
const char *ring_chain_fault(
    const struct ring_spec *spec, const struct ring_chain_spec *chain, uint16_t replicas);

/* Sets `step` to floor(2^160 / partitions), as in struct ring_class. Slow: it divides. */
void ring_step(uint32_t partitions, uint32_t step[6]);

/* Bytes of the block of a ring of a shape without fault. */
size_t ring_shape_bytes(const struct ring_shape *shape);

/* A ring of that shape in `memory`, its tables zero. */
struct ring *ring_shape_lay(const struct ring_shape *shape, void *memory);

/* Stores a chain without fault at a place. Its head becomes the owner. */
void ring_chain_set(struct ring *ring, uint32_t place, const struct ring_chain_spec *chain);

/* Fills by_id from member. Returns false if two have one id. */
bool ring_index_members(struct ring *ring);

/* True if a ring of `spec` has the same classes, partitions and replicas as `before`. */
bool ring_keeps_places(const struct ring_spec *spec, const struct ring *before);

/* ring_build_chains for a ring that keeps its places. It checks and stores only the chains whose
 * bit is set in `changed`, and copies the others from `before`. */
struct ring *ring_build_changed(const struct ring_spec *spec, const struct ring_chain_spec *chain,
    const uint64_t *changed, const struct ring *before, void *memory);

/* ---- image.c ---- an outline is an image without its partitions, as a delta has it */

enum ring_outline { RING_WITH_BUCKETS, RING_WITHOUT_BUCKETS };

/* Returns the bytes that it has written. */
size_t ring_outline_write(const struct ring *ring, enum ring_outline outline, uint8_t *out);

/* Returns a ring without chains in `memory`. If the outline has no buckets, it gets those of
 * `base`. NULL: the outline is damaged, or the ring needs more than `capacity` bytes. */
struct ring *ring_outline_read(
    const uint8_t *outline, size_t bytes, const struct ring *base, void *memory, size_t capacity);

#endif
