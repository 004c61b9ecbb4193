/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What a node tells over HTTP. It only answers questions (GET and HEAD) and changes nothing:
 *
 *   /             a page for people: how the cluster is, and what to do
 *   /metrics      counters for Prometheus
 *   /status.json  what `torc status --json` prints, as this node knows it, with its own state
 *   /ring.json    the members of each partition, the head first
 *   /healthz      200 while all threads of the node run
 *   /readyz       200 while torc_node_is_ready, else 503 and the reason
 *
 * If a login is required, all but the last two are only for accounts with the right ADMIN. For
 * /metrics READ will do, so that Prometheus need not hold a secret that can change the cluster.
 *
 *   server.c  requests     tls.c  certificate     pages.c, metrics.c  answers     page.html
 */
#ifndef HTTP_HTTP_H
#define HTTP_HTTP_H

#include <stdbool.h>
#include <stddef.h>

#include <torc/node.h>

#include "drivers/host/diagnostics/monitor_modules.h"

/* False, with a line in `error`: the options name files for TLS that cannot be used. Logs a
 * warning if the certificate expires soon, or has expired. */
bool http_check(const struct http_options *options, char *error, size_t error_bytes);

/* Starts a thread that answers. NULL, with a line in `error`: the address or the files cannot be
 * used. */
struct http *http_start(const struct http_options *options, char *error, size_t error_bytes);

/* Call regularly from any thread while a server with TLS runs; it may block. Reads the files again
 * if they have changed, logs a warning if one is due, and returns the dates of the chain in use. */
struct certificate_expiry http_certificate_look(void);

/* Ends the thread and closes all connections. NULL is allowed. */
void http_stop(struct http *http);

#endif
