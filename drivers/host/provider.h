/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The network drivers that this build has, by name. config_check.c has the same names, so that
 * programs that only read a configuration link no driver.
 */
#ifndef HOST_PROVIDER_H
#define HOST_PROVIDER_H

#include <torc/driver.h>
#include <torc/node.h>

struct host_port {
    struct torc_net *net;     /* NULL: not open */
    uint32_t receive_packets; /* that one worker's share of the port holds before it drops */
};

struct host_provider {
    const char *name;
    bool takes_arguments; /* of the operator, for EAL */
    bool wakes;           /* a packet ends a wait at once */
    /* Opens node->port. 0, or an error with one line in `error`. The thread that starts the node.
     */
    int (*open)(struct torc_node *node, char *error, size_t error_bytes);
    void (*close)(struct torc_net *net); /* the same thread; no worker runs any more */
    /* Each worker's thread, before its first loop and after its last; may be NULL. */
    void (*thread_start)(void);
    void (*thread_stop)(void);
};

/* NULL if this build has no such driver. */
const struct host_provider *host_provider_find(const char *name);

#endif
