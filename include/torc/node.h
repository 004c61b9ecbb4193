/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A node of a torc cluster as a library. `torcd` is a small program around these calls. Link with
 * `pkg-config --libs torc-node`.
 *
 *   create --> CREATED --start--> STARTING --all members heard--> SERVING <--> DEGRADED
 *                                     |                               |
 *                                     +--------stop (drains)----------+--> STOPPED --> destroy
 *
 * A node runs its own threads: one for each worker, one for control, and some that wait for disks.
 * They block all signals. The node reports events as lines of text, the trace. `trace` is its only
 * callback.
 *
 * Thread-safety: only one thread at a time may create, start, stop or destroy a node. With the DPDK
 * driver this must always be the same thread, and a process can run only one such node in its
 * lifetime. Any thread may make the other calls between create and destroy.
 */
#ifndef TORC_NODE_H
#define TORC_NODE_H

#include <torc/service.h>
#include <torc/types.h>

#ifdef __cplusplus
extern "C" {
#endif

struct torc_node;

#define TORC_NODE_ERROR_BYTES 512u /* longest error line, with its final 0 */

struct torc_node_options {
    const char *config_path; /* configuration file; if NULL, config_text is used */
    const char *config_text; /* configuration; the node reads it in create and keeps no pointer */
    /*
     * Additional arguments for DPDK's EAL, ended by NULL; or NULL. None are necessary. The strings
     * must outlive the node.
     */
    const char *const *eal_arguments;
    /*
     * Receives each line of the trace, without time and newline. NULL: lines go to standard error,
     * with both. A thread of its own calls it, one line at a time, until torc_node_stop returns. It
     * must not call the node. The node never waits for it: if it is too slow, lines are dropped,
     * and a later line gives their number. A repeated line comes once, and then at growing
     * intervals with a count.
     */
    void (*trace)(void *context, const char *line);
    void *trace_context;
    /*
     * Since release 0.3.0: the path of the cluster's key file (torc key --help), which must exist;
     * "": none. NULL: the file `keys` beside config_path, if there is one; with config_text, the
     * file that the environment variable TORC_KEYS names, if it is set. A node without keys accepts
     * anybody's requests. The node keeps no pointer. It reads the file at its start, and again
     * whenever it changes.
     */
    const char *keys;
    uint64_t reserved[7]; /* 0 */
};

enum torc_node_state {
    TORC_NODE_CREATED = 0,
    TORC_NODE_STARTING = 1, /* runs, but does not know the cluster yet: serves nothing */
    TORC_NODE_SERVING = 2,
    TORC_NODE_DEGRADED = 3, /* runs, but something is wrong: see torc_node_trouble */
    TORC_NODE_REFUSED = 4,  /* members refuse this node: see torc_node_trouble */
    TORC_NODE_STOPPING = 5,
    TORC_NODE_STOPPED = 6,
};

/*
 * Reads and checks the configuration, and loads the shared objects that it names under `services`.
 * Opens and starts nothing. Returns 0 and *node, which the
 * caller destroys. An error puts one line into `error` that says what is wrong and what to do;
 * `error` has TORC_NODE_ERROR_BYTES or is NULL. -TORC_ECONFIG: the configuration is wrong;
 * -TORC_EIO: its file or the key file cannot be read; -TORC_ENOMEM; -TORC_EINVAL: neither path nor
 * text.
 */
int torc_node_create(const struct torc_node_options *options, struct torc_node **node, char *error);

/*
 * Gives a node a service that is part of this program, before torc_node_start. `cluster.service` of
 * the configuration says which service the cluster uses. The type must outlive the node. 0;
 * -TORC_EINVAL: the type is not valid, another service has its name, or the node was started: one
 * line in `error` says what to do; -TORC_ENOMEM: a node has at most 14 services.
 */
int torc_node_add_service(
    struct torc_node *node, const struct torc_service_type *type, char *error);

/*
 * Allocates the memory, reads the logs on disk, opens the port and starts the threads. Returns 0
 * once the threads run; that can take minutes if the logs are large. It waits up to a minute for
 * the node's name, address and routes. An error leaves the node as it was and fills in `error` as
 * torc_node_create does. -TORC_ENOMEM: `error` lists the memory that the node needs; -TORC_EINUSE;
 * -TORC_ENODEV; -TORC_EPERM; -TORC_ECONFIG; -TORC_EIO; -TORC_EINVAL: the node was started before.
 */
int torc_node_start(struct torc_node *node, char *error);

/*
 * Stops the node within `drain_ms` milliseconds:
 *
 *   1. Hands its partitions and leadership to other members, for at most half of the time. If this
 *      fails, the trace says why, and the others take over when the node's lease ends.
 *   2. Answers for 100 ms more, so that clients learn of the change.
 *   3. Refuses new writes and waits for those under way.
 *   4. Ends the threads and closes the port.
 *
 * With `drain_ms` 0 it does only the last step. 0; -TORC_ETIMEDOUT: something was still under way,
 * and the node is stopped all the same; -TORC_EINVAL: the node does not run.
 */
int torc_node_stop(struct torc_node *node, uint32_t drain_ms);

/* Frees the node. Stops it first, as with `drain_ms` 0, if it runs. NULL is allowed. */
void torc_node_destroy(struct torc_node *node);

enum torc_node_state torc_node_state(const struct torc_node *node);

/* Returns "starting", "serving", ... Never NULL. */
const char *torc_node_state_name(enum torc_node_state state);

/*
 * Writes a sentence that says what is wrong and what to do, or "". Writes at most `bytes`, with the
 * final 0.
 */
void torc_node_trouble(const struct torc_node *node, char *text, size_t bytes);

/*
 * Write what a running node knows, as text with a final 0, one fact a line:
 *
 *   torc_node_stats   its counters: the lines of torc_client_stats
 *   torc_node_status  the cluster as this node knows it: the lines of torc_client_status
 *   torc_node_ring    a line for each partition: its number, then the ids of the members that hold
 *                     it, the head first: "5 3 1 2". Nothing while the node has no ring
 *
 * Any thread; calls wait for each other, and each for at most a second. Return the length of the
 * text; -TORC_EINVAL: the node does not run; -TORC_ETIMEDOUT: it did not answer; -TORC_ETOOBIG: the
 * text needs more than `bytes`.
 */
int torc_node_stats(struct torc_node *node, char *text, size_t bytes);
int torc_node_status(struct torc_node *node, char *text, size_t bytes);
int torc_node_ring(struct torc_node *node, char *text, size_t bytes);

/* Return the node's id, its name, and the UDP port of worker 0, as configured. The name is valid as
 * long as the node. */
uint32_t torc_node_id(const struct torc_node *node);
const char *torc_node_name(const struct torc_node *node);
uint16_t torc_node_port(const struct torc_node *node);

/* Writes the network drivers of this build, such as "socket, xdp or dpdk"; at most `bytes`, with
 * the final 0. */
void torc_node_drivers(char *text, size_t bytes);

#ifdef __cplusplus
}
#endif
#endif
