/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The keys http, http_login and tls, in torcd and in an embedded node alike; and torc_node_page.
 * A node listens only if its program asks for that. Programs from before release 0.5.0 may have
 * these keys in a file that they share with torcd, or may use the port themselves.
 *
 * Context: the thread that starts or stops the node.
 */
#ifndef HOST_DIAGNOSTICS_MONITOR_H
#define HOST_DIAGNOSTICS_MONITOR_H

#include "drivers/host/diagnostics/monitor_modules.h"
#include "drivers/host/threads/watcher.h"

struct host_monitor {
    const struct http_module *module; /* NULL: it is not loaded yet */
    struct http *server;              /* NULL: it does not run */
    struct host_watcher certificate;
    bool may_listen; /* the program has set TORC_NODE_HTTP */
};

struct http_options host_monitor_options(struct torc_node *node);

/* Call it as the start advances, so that the page can show the progress. It ignores a failure,
 * since a machine that boots may get the address later. */
void host_monitor_try(struct torc_node *node);
/* Call it at the end of the start. If the server cannot run, the log says why. */
void host_monitor_start(struct torc_node *node);
void host_monitor_end(struct torc_node *node);

#endif
