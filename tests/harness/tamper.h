/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Replicas in a world, for tests that change a bit in their memory. The keys are those of a
 * key-value store, with a service in front of it or without.
 */
#ifndef TESTS_HARNESS_TAMPER_H
#define TESTS_HARNESS_TAMPER_H

#include "engine/replication/vnode.h"
#include "tests/harness/world.h"

struct replica {
    struct vnode_set *set; /* NULL: the node has no replica of that place */
    uint32_t vnode;
};
struct replica tamper_replica(struct world *world, unsigned id, uint32_t place);

/*
 * The first byte of the value that has *serial. If that is 0, chooses a key without an expiry and
 * sets *serial. NULL: there is none. A version would not do: the keys of one entry share it.
 */
uint8_t *tamper_byte(struct replica replica, uint64_t *serial);
/* Flips bits of that byte. No update can report bad memory, so the table that the world keeps by
 * updates gets the same damage. The repair must then correct both. */
void tamper_flip(struct world *world, unsigned id, uint32_t place, uint64_t serial, uint8_t bits);
/* Its second half, in world_mirror.c: changes the table of the worker that has `set`. */
struct kv_item;
void world_mirror_flip(struct world *world, unsigned id, const struct vnode_set *set,
    const struct kv_item *item, uint8_t bits);

/* Marks all home buckets as occupied, so that walks take as many steps as in a full replica. */
void tamper_long_walks(struct replica replica);

/* The node of the chain's full member at that position, by the newest ring. */
unsigned tamper_member(const struct world *world, uint32_t place, unsigned position);

/* True if the node's worker has told its control that the replica differs. */
bool tamper_is_reported(struct world *world, unsigned id, uint32_t place);

/* Lets a node with logs write snapshots of all that it holds. False if that does not end in time.
 */
bool tamper_snapshots(struct world *world, unsigned id, uint64_t ns);

#endif
