/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Workers in the threads of a program, with its driver or with torc's: attach, poll, wait and
 * lookup.
 */
#ifndef HOST_THREADS_PROGRAM_H
#define HOST_THREADS_PROGRAM_H

#include "drivers/host/network/junction.h"
#include "drivers/host/network/provider.h"

struct host_program {
    bool polls;           /* false: the node has worker threads of its own */
    struct torc_net *net; /* NULL: the node has a driver of its own */
    uint32_t receive_packets;
    /* A driver's wait watches one descriptor beside its port. For torc_node_wait that is an epoll
     * instance, with the worker's eventfd and the program's descriptor. */
    int epoll_fd[TORC_WORKERS_MAX];
    unsigned epolls;
    struct junction *junction; /* [workers], while the node runs */
    /* With DPDK, waking control would be the only system call in the program's loop. */
    bool control_polls;
};

/* Checks the options that concern polling, and makes their driver the node's. 0, or an error with
 * its line. */
int host_program_choose(
    struct torc_node *node, const struct torc_node_options *options, char *error);

/* Each of these does nothing, or returns false, for a node with its own threads. */

/* Call it once the logs are replayed, before any step. 0, or an error with its line. */
int host_program_start(struct torc_node *node, char *error);
/* Frees what that took, also if it failed, and stops the workers' clients. The port is closed. */
void host_program_end(struct torc_node *node);
/* Bars all further attaches. Returns true, and changes nothing, if a worker is attached. */
bool host_program_refuses_stop(struct torc_node *node);
/* Control's thread, periodically: marks the workers that are not polled. */
void host_program_watch(struct torc_node *node, uint64_t now_ns);
/* True if a worker is marked; `text` then names it, unless `bytes` is 0. Any thread. */
bool host_program_trouble(const struct torc_node *node, char *text, size_t bytes);

/* Returns the junction of a worker that the calling thread has attached and is not polling at the
 * moment, or NULL. */
struct junction *host_program_junction(const struct torc_node *node, unsigned number);

#endif
