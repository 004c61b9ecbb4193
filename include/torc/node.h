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
 * They block all signals. With `net` in the options, the program's threads run the workers instead.
 * The node reports events as lines of text, the trace.
 *
 * With `net.driver: dpdk` the library loads libtorc-dpdk.so.0, and a process runs one such node at
 * a time. If DPDK runs already, the node leaves it running. Otherwise the node starts DPDK and ends
 * it: one thread must then start and stop the node, and DPDK cannot start again in that process.
 *
 * Thread-safety: only one thread at a time may create, start, leave, stop or destroy a node. Any
 * thread may make the other calls between create and destroy, unless a call says otherwise.
 */
#ifndef TORC_NODE_H
#define TORC_NODE_H

#include <torc/error.h>
#include <torc/service.h>
#include <torc/types.h>

#ifdef __cplusplus
extern "C" {
#endif

struct torc_net;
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
    /*
     * Since release 0.3.0: the program's own driver (torc/driver.h), with a queue for each worker;
     * or NULL. It replaces net.driver, and must stay valid until the node has stopped. The node
     * then starts no worker: see torc_node_attach.
     */
    struct torc_net *net;
    /* With `net`: the packets that each queue holds before it drops; at least 64; 0: 1024. */
    uint64_t receive_packets;
    uint64_t reserved[5]; /* 0 */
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
 * text, or `net` does not fit the configuration.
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
 *
 * With `net` it always does only the last step, since the others need polls: see torc_node_leave.
 * -TORC_EINUSE: a worker is still attached, and the node goes on.
 */
int torc_node_stop(struct torc_node *node, uint32_t drain_ms);

/*
 * Steps 1 to 3 of torc_node_stop, without waiting. `drain_ms` counts from the first call.
 * -TORC_EAGAIN: go on polling all workers, and call again. 0 or -TORC_ETIMEDOUT: detach them, and
 * stop the node. -TORC_EINVAL: the node does not run.
 */
int torc_node_leave(struct torc_node *node, uint32_t drain_ms);

/*
 * Frees the node. Stops it first, as with `drain_ms` 0, if it runs. NULL is allowed. It detaches
 * this thread's workers. If another thread is attached, it frees nothing, and the trace says so.
 */
void torc_node_destroy(struct torc_node *node);

enum torc_node_state torc_node_state(const struct torc_node *node);

/* Returns "starting", "serving", ... Never NULL. */
const char *torc_node_state_name(enum torc_node_state state);

/*
 * Writes a sentence that says what is wrong and what to do, or "". Writes at most `bytes`, with the
 * final 0. While another thread is in torc_node_start, it writes the progress of the start.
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
 * text; -TORC_EINVAL: the node does not run, or this thread is attached, and so must not wait;
 * -TORC_ETIMEDOUT: it did not answer; -TORC_ETOOBIG: the text needs more than `bytes`.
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

/* ---- workers in the program's loop, with `net` ---- */

/* Returns the number of workers, as configured. */
unsigned torc_node_workers(const struct torc_node *node);

/*
 * Gives a worker to the calling thread, which alone may poll it, look keys up in it, and detach it.
 * A thread may have several workers, also of several nodes, and detaches them before it ends.
 * Another thread may then attach them. Both return 0, or -TORC_EINVAL: the node does not run or has
 * no `net`, there is no such worker, or it is not this thread's to detach. -TORC_EINUSE: it is
 * attached already. With io_uring, a detach waits for the worker's writes to the disk.
 */
int torc_node_attach(struct torc_node *node, unsigned worker);
int torc_node_detach(struct torc_node *node, unsigned worker);

/*
 * Returns the number of workers that the calling thread has, of all nodes. Such a thread could wait
 * for itself. So its clients' waiting calls return -TORC_EINVAL, unless the client has a driver of
 * the program whose `wait` can go on polling.
 */
unsigned torc_node_attached(void);

/*
 * Runs one step of an attached worker: receives up to TORC_RX_BURST packets, runs timers, and
 * sends. It never sleeps. It makes system calls only to wake the control thread and to submit
 * writes to the disk. Returns the nanoseconds until the next poll is due, unless a packet arrives
 * or net->wake_fd[worker] becomes readable; -TORC_EINVAL: the worker is not this thread's, or is in
 * a poll.
 *
 * A pause in polling delays the worker's partitions, and the cluster may treat one that exceeds the
 * lease as a failure. After half a second the node is DEGRADED, and its trace names the worker.
 */
int64_t torc_node_poll(struct torc_node *node, unsigned worker);

#define TORC_NO_WORKER 0xffffu

/* The caller sets `key` and `key_bytes`; torc_node_lookup sets the rest. */
struct torc_lookup {
    const void *key;
    /* With OK: in the store, at any alignment, until this worker's next poll or its detach. */
    const void *value;
    uint64_t version;     /* with OK and TOO_LARGE */
    uint32_t value_bytes; /* likewise */
    uint16_t key_bytes;   /* 1 to TORC_KEY_BYTES_MAX */
    /*
     * enum torc_status:
     *   OK, NOT_FOUND
     *   WRONG_NODE  this worker has no complete replica of the key: ask `worker`, or a client
     *   TOO_LARGE   the value is not stored in one piece: a client reads it. The manual's page of
     *               limits has the size, which later releases may raise
     *   WRONG_TYPE  the key is a collection
     *   NO_BUCKET; NO_SERVICE: the bucket's service has memory of its own; INVALID: the key
     */
    uint16_t status;
    uint16_t worker; /* with WRONG_NODE: another of this node that has the key, or TORC_NO_WORKER */
    uint16_t reserved[7];
};

/*
 * Reads keys from an attached worker's replicas, without a packet, a lock or a copy. Bursts of 16
 * or more are cheapest. It answers as TORC_READ_LOCAL does: also without a quorum, and perhaps with
 * an older value, even after a write was answered. It checks no account. `bucket` is an id, as from
 * torc_client_bucket. 0; -TORC_EINVAL: as torc_node_poll; -TORC_EAGAIN: the worker was not polled
 * for half a second, so poll it first.
 */
int torc_node_lookup(struct torc_node *node, unsigned worker, uint16_t bucket,
    struct torc_lookup *lookup, uint32_t count);

#ifdef __cplusplus
}
#endif
#endif
