/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What tests of durability `disk` share: worlds whose data is on disk, and clients by hand that say
 * what must be there.
 */
#ifndef TESTS_HARNESS_DURABLE_H
#define TESTS_HARNESS_DURABLE_H

#include "tests/harness/tale.h"

/* All chains at full strength. */
struct world *durable_world(uint64_t seed, unsigned nodes, unsigned workers, uint32_t partitions);
/* The same of three members and one partition, with a few entries, each in a batch of its own. */
struct world *durable_small(uint64_t seed, struct hand *hand, unsigned puts);
/* Until all chains are at full strength, and all workers know; and whoever restarted was noticed.
 */
void durable_whole(struct world *world);
/* All members lose their power, and come back. */
void durable_down_and_up(struct world *world, unsigned nodes);

/* A client with a session for each partition. */
void durable_open(struct hand *hand, struct world *world, uint32_t partitions);
/* The key has that value from now on: somebody said so. */
void durable_put(struct hand *hand, uint32_t partition, unsigned key, unsigned value);
void durable_is_there(struct hand *hand, uint32_t partition, unsigned key, unsigned value);
/* The head of partition 0 writes what none of the others hears of, and dies. */
void durable_unheard(struct world *world, struct hand *hand, unsigned head, unsigned nodes);
/*
 * In a small world: the head writes what nobody else hears of, the others go on without it (key 1
 * is 77), and it returns. Says who it was.
 */
unsigned durable_dropped(struct world *world, struct hand *hand);

#endif
