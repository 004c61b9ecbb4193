/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What tests of divisions share.
 */
#ifndef TESTS_HARNESS_DIVIDE_H
#define TESTS_HARNESS_DIVIDE_H

#include "engine/replication/operations/divide.h"
#include "tests/harness/durable.h"

/* A cluster whose chains are complete. Defaults: three nodes, one partition, memory for 32, and a
 * lease of 1 s. */
struct world *divide_world(struct world_config config);

/* Asks that a class get so many partitions; or that one partition of class 0 be divided. */
struct wire_answer divide_ask(struct world *world, uint16_t class, uint32_t partitions);
struct wire_answer divide_ask_one(struct world *world, uint32_t partition);

/* Each runs the world until that is so, and fails the test after 10 s. */
void divide_await_phase(struct world *world, enum ring_division_phase phase);
void divide_await_step(struct world *world, unsigned id, enum vnode_division_step step);
void divide_await_end(struct world *world); /* and all chains are complete again */

/* Asks for so many partitions in class 0, and awaits them. */
void divide_to(struct world *world, uint32_t partitions);

/* Divides partition 0 up to the moment at which the leader orders the pause. */
void divide_until_pause(struct world *world);

/* The nth key that goes to the child, or stays, when the only partition is divided. */
void divide_key(bool is_upper, unsigned nth, char key[16]);

/* Asserts that all members of the chain hold the same number of keys, and returns it. */
uint64_t divide_keys(struct world *world, uint32_t place);

/* The node at a position of a chain. */
unsigned divide_member(const struct world *world, uint32_t place, unsigned position);

#endif
