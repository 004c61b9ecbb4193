/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A node, sans-I/O: its workers and its control as two step functions of (what came in, the time).
 * The host (threads and drivers, or a simulator) calls them and moves the packets.
 *
 *   thread of worker i:   node_worker_step(node, i, &burst)
 *   thread of control:    node_control_step(node, now_ns)
 *
 * Worker i and control meet at the published ring and at mailboxes, nowhere else. A host may run
 * all of them on one thread.
 */
#ifndef NODE_NODE_H
#define NODE_NODE_H

#include <torc/disk.h>
#include <torc/driver.h>
#include <torc/node.h>
#include <torc/service.h>

#include "engine/membership/membership.h"
#include "engine/ring/ring.h"
#include "engine/ring/shared.h"
#include "engine/storage/recovery.h"
#include "engine/storage/segment.h"

struct node;

/* The log on disk; of use only where the class's durability is `disk`. 0: a default. */
struct node_disk_config {
    struct torc_disk_identity identity;
    uint32_t batch_bytes;    /* the largest write; a multiple of 4096, room for the largest entry */
    uint32_t buffers;        /* batches of a worker that are open or under way; a power of 2 */
    uint64_t segment_bytes;  /* a multiple of 4096 */
    uint64_t stream_bytes;   /* that the segments of one worker may take on disk */
    uint32_t snapshots_kept; /* of each vnode, the newest counted */
};

#define NODE_SERVICES_MAX WIRE_SERVICES

struct node_config {
    const struct ring
        *plan; /* ring_build of `ring` below, in the host's memory, until the last step */
    struct ring_spec ring; /* the cluster as configured; members without incarnations */
    uint32_t self;         /* id of the member that this node is */
    uint64_t incarnation;  /* random, not 0, new at each start; drawn by the host */
    uint64_t config_hash;  /* of what must be alike on every node; compared when nodes meet */
    uint32_t packet_bytes; /* largest UDP payload of this node's port; at least WIRE_PACKET_BYTES */
    uint32_t receive_packets;     /* receive descriptors of one worker: the sum of all credits */
    uint64_t log_bytes;           /* memory of one worker's log stream */
    uint32_t parked_packets;      /* out-of-order frames that one worker may keep */
    uint32_t present_interval_ns; /* between two questions to a member not heard yet */
    /*
     * Rings may differ in members and chains. Workers own nothing before they see the first ring,
     * and are sized by these, not by the plan, of which only self's number of workers, Q, the hash
     * and the class must be right. 0: as many as the plan has, or its even share.
     */
    uint16_t members_max;      /* places for members, of whatever ring */
    uint16_t peer_workers_max; /* workers of one member */
    uint32_t vnodes_max;       /* of one worker */
    uint32_t places_max;       /* partitions of all classes that there ever are; alike on every
                                   node */
    uint32_t kv_vnodes;        /* so many vnodes' quotas of the class's kv_blocks each worker has
                                  memory for; 0: vnodes_max */
    uint16_t join_percent;     /* of a worker's time, that all its joins may fetch; 0: 50 */
    struct membership_config membership; /* its members_max is the one above */
    struct node_disk_config disk;
    bool logs; /* keep logs, though the first class is in memory: other classes may be on disk */
    /*
     * The services that this node has beside the key-value store, each as service_wrong wants it.
     * They stay until the last step.
     */
    const struct torc_service_type *const *services;
    uint32_t service_count;
    const char *service; /* name of the one that serves the cluster's keys; NULL: "kv" */
    /*
     * How control gives back a ring that no worker reads any more: ring_retire, or, where all share
     * one thread, NULL: it is reused at once.
     */
    void (*retire)(
        struct ring *ring, void (*release)(struct ring *ring, void *context), void *context);
};

/* Does the node have logs? Some class may be on disk then. */
static inline bool node_keeps_logs(const struct node_config *config)
{
    return config->logs || config->plan->class[0].durability == RING_DURABILITY_DISK;
}

/* Partitions of all classes that the node has memory for: at least those of its plan. */
static inline uint32_t node_places(const struct node_config *config)
{
    const uint32_t planned = config->plan->partitions;
    return config->places_max > planned ? config->places_max : planned;
}

/* Fills in what has a default (0 fields): packet_bytes, receive_packets, log_bytes, ... */
void node_config_defaults(struct node_config *config);

/* The type of `service`; NULL: this node has none of that name. */
const struct torc_service_type *node_service(const struct node_config *config);

/* One named term of the memory a node needs. */
struct node_memory_term {
    const char *name; /* "log streams" */
    uint64_t bytes;
};
#define NODE_MEMORY_TERMS 9u

/*
 * Bytes that node_create needs for this configuration, and, if terms is not NULL, the sum's terms
 * (unused ones have name NULL). 0 if the configuration is wrong: *why says how, for the operator.
 */
uint64_t node_memory_bytes(
    const struct node_config *config, struct node_memory_term *terms, const char **why);

/*
 * A node in `memory` (zeroed, 64-byte aligned, node_memory_bytes of it; the caller's, until the
 * node's last step). NULL and *why if the configuration is wrong.
 */
struct node *node_create(
    const struct node_config *config, void *memory, uint64_t bytes, const char **why);

/* One loop of worker `worker`. Its thread only. See struct torc_burst. */
void node_worker_step(struct node *node, unsigned worker, struct torc_burst *burst);

/*
 * The time of day, at now_ns of the clock that steps get: milliseconds since 1970. Control's
 * thread, before a step, as often as it likes. Without it entries have no time, and keys no expiry.
 */
void node_time_of_day(struct node *node, uint64_t now_ns, uint64_t since_1970_ms);

/* One loop of control. Its thread only. Returns when it wants to be called again at the latest. */
uint64_t node_control_step(struct node *node, uint64_t now_ns);

/*
 * After that, on control's thread: has it left something for a worker that this one has not taken
 * yet? The host then wakes it, if it sleeps.
 */
bool node_worker_called(const struct node *node, unsigned worker);

/* Control's thread: true if it has no packet to handle, and waits for workers to adopt a ring. */
bool node_control_awaits_workers(struct node *node);

/* After a worker's step, on its thread: how often it has left something for control so far. The
 * host wakes control when that is more. */
uint64_t node_control_mail(const struct node *node, unsigned worker);

/*
 * ---- the log on disk ----
 *
 * Where the class's durability is `disk`, worker i writes what it holds to stream
 * TORC_DISK_STREAM_WORKER + i. The host moves requests and completions between it and a disk
 * driver (include/torc/disk.h), on the worker's thread:
 *
 *   node_disk_complete(what the driver completed); node_worker_step;
 *   node_disk_requests -> driver submit
 *
 * Where it is `memory` there is never a request.
 */

/* What to ask the driver for now, `max` at most; all of it must be handed to the driver. */
uint32_t node_disk_requests(
    struct node *node, unsigned worker, struct torc_disk_request *request, uint32_t max);

/* Where the data of all these requests lies, for the driver's `lend`. NULL: durability is `memory`.
 */
const void *node_disk_memory(const struct node *node, unsigned worker, uint64_t *bytes);

/* What the driver answered. The next step acts on it. */
void node_disk_complete(struct node *node, unsigned worker,
    const struct torc_disk_completion *completion, uint32_t count);

/* How a worker's log does, for whoever tells people. Any thread. */
struct node_disk_state {
    enum disk_health how;
    uint32_t failed; /* segments that were given up, as a write failed */
    int32_t error;   /* errno of the last of them */
    uint64_t live;   /* bytes that the newest snapshots of its vnodes take */
};
void node_disk_state(const struct node *node, unsigned worker, struct node_disk_state *state);

/*
 * What the disk has left for more segments of the worker, those counted that the driver made ahead.
 * Said now and then, by one thread: a log that knows it stops taking entries while there is still
 * room to write anew what counts, and so to remove what does not.
 */
void node_disk_room(struct node *node, unsigned worker, uint64_t bytes);

/*
 * Whatever is still needed of the worker's segments up to this one is written anew, vnode by vnode
 * in the background, and they are removed: one was found damaged, or an operator wants snapshots.
 */
void node_disk_renew(struct node *node, unsigned worker, uint64_t segment);

struct node_restore_report {
    uint64_t segments, batches; /* that there are */
    uint64_t vnodes, entries;   /* restored; entries: replayed on top of snapshots */
    uint64_t torn;              /* streams whose end was cut: what nobody was told of */
    uint64_t damaged;           /* batches, and heads of segments */
    uint64_t vnodes_damaged;    /* that lost something by it: their chains bring it back */
    uint32_t partition;         /* that it was refused for: there are not so many; 0: for none */
    char service[32]; /* -TORC_ENOTFOUND: that wrote some of it, and that this node lacks */
    struct recovery_fault fault;
};

/*
 * Before anything else of a data directory is read, by whoever starts the node: does this node's
 * configuration fit the cluster that the directory knows? NULL: it does, or there is none; else
 * what to change, for the operator. The node must not start then.
 */
const char *node_kept_fault(struct node *node);

/*
 * At start, before any step: restores what is on disk, of all workers that this node ever had.
 * `stream` has TORC_DISK_STREAMS_MAX elements, by number. Returns 0, or an error that the report
 * explains; then the node must not run.
 *   -TORC_ECONFIG    a segment is another cluster's, node's, disk's, stream's or version's
 *   -TORC_EINVAL     a record that this code did not write
 *   -TORC_ENOTFOUND  data of a service that this node lacks
 *   -TORC_ENOMEM     more than this node has memory for: fewer workers, a smaller log
 */
int node_restore(struct node *node, const struct recovery_stream *stream);
const struct node_restore_report *node_restore_report(const struct node *node);

/* Any thread. One of STARTING, SERVING, DEGRADED and REFUSED; the other states are the host's. */
enum torc_node_state node_state(const struct node *node);

/*
 * Any thread. A sentence about what stands in the way ("member 3 (n3) restarted: ..."), or "".
 * Copies at most `bytes` with the final 0.
 */
void node_trouble(const struct node *node, char *text, size_t bytes);

/*
 * Control's thread, after a step. Something new that stands in the way, until the next step: each
 * once, when it begins, whatever else changes. NULL: there is no more.
 */
const char *node_news(struct node *node);

/* Control's thread, between two steps: the texts of control_stats_text and control_status_text, and
 * the ring that this node uses; NULL: it has none. */
const char *node_stats_text(struct node *node, uint32_t *bytes);
const char *node_status_text(struct node *node, uint32_t *bytes);
const struct ring *node_ring(const struct node *node);

/* Any thread. Are all entries that this node's heads created committed, and nothing left to send?
 */
bool node_drained(const struct node *node);
/* Any thread. From now on heads refuse new writes with BUSY; what is under way ends. */
void node_drain(struct node *node);

/*
 * Any thread. The node is about to stop: it leaves its chains, as far as others can serve them, and
 * hands leadership over. It goes on answering; see node_left.
 */
void node_leave(struct node *node);
/* Any thread. How far that is. */
enum shared_left node_left(const struct node *node);

/* The host tells control what the driver counts: appended to the node's stats. Control's thread. */
void node_net_stats(
    struct node *node, const struct torc_net_stats *stats, enum torc_link_state link);
/* The same of what it found on its disk (engine/membership/control.h). */
struct control_disk;
void node_disk_stats(struct node *node, const struct control_disk *stats);
/* And of protected packets. */
struct control_protect;
void node_protect_stats(struct node *node, const struct control_protect *stats);

#endif
