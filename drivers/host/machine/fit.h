/* SPDX-License-Identifier: BSD-3-Clause
 *
 * memory.total: the store gets what the rest of the process leaves.
 */
#ifndef HOST_MACHINE_FIT_H
#define HOST_MACHINE_FIT_H

#include "drivers/host/machine/measure.h"

/*
 * Sets the size of the store and the first quota in `engine`, if the file has memory.total. Returns
 * 0; or -TORC_ECONFIG or -TORC_ENOMEM, with a line in `error` that says why the node cannot start.
 * `engine` needs no plan, and gets none.
 */
int host_fit(const struct host_config *config, struct node_config *engine,
    const struct host_shape *shape, char *error, size_t error_bytes);

struct host_estimate {
    struct node_memory_term terms[HOST_TERMS];
    uint64_t bytes;         /* their sum: the node's block and its network driver */
    uint64_t reserve_bytes; /* of that sum, which the node does not take at its start */
    uint64_t total_bytes;   /* the most that the whole process takes */
    uint64_t store_bytes;   /* that the quotas of all its vnodes may add up to */
};

/* The same for a node that does not run, and any card. `engine` comes from host_config_node. */
int host_estimate(const struct host_config *config, struct node_config *engine,
    struct host_estimate *estimate, char *error, size_t error_bytes);

#endif
