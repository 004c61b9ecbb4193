/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The data directory of a stopped node, recovered in memory by the engine as at a start. No file is
 * changed, and no configuration is needed: the directory's Raft log describes the cluster.
 */
#ifndef BACKUP_STOPPED_NODE_H
#define BACKUP_STOPPED_NODE_H

#include "engine/cluster/state.h"
#include "engine/node/recovery/salvage.h"
#include "lib/backup/job.h"

struct stopped_replica {
    bool exists;
    struct node_salvaged log;
};

struct stopped_node {
    struct backup_job *job;
    const char *path;
    struct torc_disk *disk;
    uint64_t disk_id; /* as in struct state_member */

    /* From the Raft log, its uncommitted entries included. `state.formed` is false without one. */
    struct state state;
    void *state_memory;
    uint64_t term, index; /* of the last entry */
    uint32_t voters, voter[RAFT_VOTERS_MAX];

    /* From the workers' logs. */
    struct stopped_replica *replica; /* by place; stays after stopped_node_unload */
    struct node *engine;             /* NULL: the keys are not in memory */
    struct ring *plan;
    void *memory;
    size_t memory_bytes;
};

/* The services that replay the logs. They outlive the loaded nodes. */
struct stopped_services {
    uint32_t count;
    const struct torc_service_type *type[NODE_SERVICES_MAX];
};

/* Locks the directory against its node, and reads its Raft log. Call stopped_node_close in any
 * case. */
bool stopped_node_open(struct stopped_node *node, struct backup_job *job, const char *path);
void stopped_node_close(struct stopped_node *node);

/* Recovers all replicas. `state` is the newest one of the cluster that is known. */
bool stopped_node_load(
    struct stopped_node *node, const struct state *state, const struct stopped_services *services);
/* Frees the memory of the keys. */
void stopped_node_unload(struct stopped_node *node);

#endif
