/* SPDX-License-Identifier: BSD-3-Clause
 *
 * libtorc-dpdk: DPDK ports for clients. libtorc loads this library when a program asks for such a
 * port, so that no other program needs DPDK. The interface may change with each release.
 */
#ifndef DPDK_DPDK_CLIENT_H
#define DPDK_DPDK_CLIENT_H

#include "drivers/net/dpdk/dpdk.h"

#define DPDK_CLIENT_LIBRARY "libtorc-dpdk.so.0"
#define DPDK_CLIENT_SYMBOL  "torc_dpdk_client"

struct dpdk_client_port;

struct dpdk_client {
    const char *version; /* TORC_VERSION; first in every release */
    /* Starts DPDK if it does not run yet, and opens a port. Errors
     * as those of torc_dpdk_open. Any thread. */
    int (*open)(const struct torc_dpdk_config *config, bool hugepages,
        struct dpdk_client_port **port, struct torc_net **net, char *error, size_t error_bytes);
    void (*close)(struct dpdk_client_port *port);
    /* Makes the calling thread known to DPDK until it ends. Cheap after the first time. */
    void (*enter)(void);
};

extern const struct dpdk_client torc_dpdk_client;

#endif
