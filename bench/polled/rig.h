/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The rig: three nodes and a client on one machine, in processes that poll. Nodes and client are
 * called ends. They sign their packets, and use torc's own network drivers.
 *
 * Two polling processes cannot share a core, since each would wait for the other's time slice to
 * end. So the rig starts one process per core. If there are fewer than four cores, a process polls
 * several ends in turn. With two cores, a write to the chain 1 > 2 > 3 still crosses between the
 * processes on each of its four trips:
 *
 *   process 0    client        node 2        client
 *                     \        /    \        /
 *   process 1           node 1        node 3
 *
 * The rig creates no files, and its processes end with their parent. Any error ends the program
 * with a message and the status 1.
 */
#ifndef POLLED_RIG_H
#define POLLED_RIG_H

#include <torc/client.h>

#include "bench/polled/layout.h"
#include "bench/polled/processes.h"

#define RIG_PARTITIONS 12u

enum rig_network {
    RIG_SOCKETS_SLEEPING, /* UDP on loopback; a process without work sleeps until a packet comes */
    RIG_SOCKETS_POLLED,
    RIG_DPDK_POLLED, /* memif.h */
    RIG_NETWORKS,
};

struct rig;

/* Runs in the client's process, once all nodes are ready and the client has the ring. */
typedef void (*rig_load)(struct rig *rig, struct torc_client *client, void *context);

/* Starts a new cluster, runs `load` on it, and returns when all its processes have ended. */
void rig_run(const struct layout *layout, enum rig_network network, rig_load load, void *context);

/* Polls each end of this process once. A load calls it instead of torc_client_poll. */
void rig_turn(struct rig *rig);

#endif
