/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The rig: three nodes and their clients on one machine, in processes that poll. Each node is
 * called an end, and so are all clients together. They sign their packets, and use the shared
 * libraries with torc's own network drivers.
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
 * On a chain with another node in the middle, two of the four trips stay within a process.
 *
 * The rig creates no files, and its processes end with their parent. Any error ends the program
 * with a message and the status 1.
 */
#ifndef POLLED_RIG_H
#define POLLED_RIG_H

#include <sys/types.h>

#include <torc/client.h>

#include "bench/polled/layout.h"
#include "bench/polled/processes.h"

#define RIG_CLIENTS_MAX 64u

enum rig_network {
    RIG_SOCKETS_SLEEPING, /* UDP on loopback; a process without work sleeps until a packet comes */
    RIG_SOCKETS_POLLED,
    RIG_DPDK_POLLED, /* memif.h */
    RIG_NETWORKS,
};

struct rig_plan {
    struct layout layout;
    enum rig_network network;
    unsigned clients; /* 1, or with DPDK up to RIG_CLIENTS_MAX */
    unsigned partitions;
    unsigned store_mib; /* memory.kv of each node */
};

struct histogram;
struct rig;

/* Runs in process 0, once all nodes are ready and all clients have the ring. */
typedef void (*rig_load)(struct rig *rig, void *context);

/* Starts a new cluster, runs `load` on it, and returns when all its processes have ended. If the
 * run was disturbed, it begins again, so `load` must overwrite its earlier results. */
void rig_run(const struct rig_plan *plan, rig_load load, void *context);

/* ---- for loads ---- */

const struct rig_plan *rig_plan(const struct rig *rig);
struct torc_client *rig_client(const struct rig *rig, unsigned number);
pid_t rig_pid(const struct rig *rig, unsigned process);

/* Returns how many of the four trips of a write to the partition lead to another process. */
unsigned rig_crossings(const struct rig *rig, uint32_t partition);

/* True if a chain has changed since the start, as it does when a node stalls for max_lag. Some
 * writes may then have had only two replicas. */
bool rig_is_disturbed(const struct rig *rig);

/* Polls the ends of this process, and moves their packets. A load polls a client itself only after
 * it has submitted calls to it. */
void rig_turn(struct rig *rig);

/* Sends one frame after the other around the relay (memif.h), and records how long each takes. No
 * end is polled meanwhile, so keep it to milliseconds. It needs DPDK and several processes. */
void rig_relay(struct rig *rig, uint64_t duration_ns, struct histogram *latency);

#endif
