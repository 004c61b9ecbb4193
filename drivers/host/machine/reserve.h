/* SPDX-License-Identifier: BSD-3-Clause
 *
 * memory.largest_value: which parts of a worker's memory a node does not take at its start.
 *
 * A node that expects small values may still meet large ones: on its disk, or from a head with a
 * higher limit. If its buffers were too short for those, it would have to drop data or stop its
 * chain. So all buffers keep their full size as address space, and the node takes pages only for
 * the part that the declared values need. The rest is the reserve, for which the kernel provides a
 * page when it is first written.
 */
#ifndef HOST_MACHINE_RESERVE_H
#define HOST_MACHINE_RESERVE_H

#include "engine/node/node.h"

#define HOST_RESERVE_RANGES 64u

struct host_reserve {
    struct host_range {
        uint64_t from, to;        /* offsets in a worker's memory */
    } range[HOST_RESERVE_RANGES]; /* in ascending order */
    uint32_t ranges;
    uint64_t bytes; /* of them all */
};

/* Returns the reserve of each worker, which is empty unless a largest value is declared. */
struct host_reserve host_reserve_of(const struct node_config *engine);

#endif
