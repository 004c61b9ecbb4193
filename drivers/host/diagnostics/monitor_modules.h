/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What a node and its two modules for monitoring know of each other. libtorc-pages makes the status
 * page and the metrics, and needs Jansson. libtorc-http serves them, and also needs libmicrohttpd
 * and GnuTLS. libtorc-node loads each when it is first asked for, so that other programs need none
 * of these. torcd contains both. Their source is in tools/daemon/http.
 *
 * A module links no function of the node, which may be hidden in a static program. Both must be of
 * the same release.
 */
#ifndef HOST_DIAGNOSTICS_MONITOR_MODULES_H
#define HOST_DIAGNOSTICS_MONITOR_MODULES_H

#include <torc/account.h>
#include <torc/node.h>

#include "drivers/crypt/certificate.h"
#include "drivers/net/socket/socket_address.h"

/* The functions torc_node_NAME. */
struct http_node_calls {
    int (*stats)(struct torc_node *node, char *text, size_t bytes);
    int (*status)(struct torc_node *node, char *text, size_t bytes);
    int (*ring)(struct torc_node *node, char *text, size_t bytes);
    int (*account)(
        struct torc_node *node, const char *name, const char *secret, struct torc_account *account);
    bool (*is_ready)(const struct torc_node *node, char *why, size_t bytes);
    void (*trouble)(const struct torc_node *node, char *text, size_t bytes);
    enum torc_node_state (*state)(const struct torc_node *node);
    const char *(*state_name)(enum torc_node_state state);
    uint32_t (*id)(const struct torc_node *node);
    const char *(*name)(const struct torc_node *node);
};

static inline struct http_node_calls http_linked_calls(void)
{
    return (struct http_node_calls){torc_node_stats, torc_node_status, torc_node_ring,
        torc_node_account, torc_node_is_ready, torc_node_trouble, torc_node_state,
        torc_node_state_name, torc_node_id, torc_node_name};
}

/* What the pointers refer to must stay until http_stop. */
struct http_options {
    struct torc_node *node; /* that starts or runs */
    struct http_node_calls calls;
    union socket_address address;
    char address_text[64];
    const char *version; /* torc's */
    const char *cluster; /* its name; may be NULL */
    /* Files; both NULL: no TLS. Only one server of a process may use TLS. */
    const char *certificate, *key;
    bool needs_login;
    /* For how long some thread of the node has not run. */
    uint64_t (*still_ns)(const struct torc_node *node);
    void (*log)(struct torc_node *node, const char *line); /* called by any thread */
    struct certificate_expiry (*certificate_look)(void);   /* a server with TLS sets it */
};

struct http;

/* What a module exports. libtorc-pages has only `page`, and libtorc-http only the others. */
struct http_module {
    const char *version; /* of torc; first in every release */
    struct torc_page (*page)(const struct http_options *options, const char *path);
    struct http *(*start)(const struct http_options *options, char *error, size_t error_bytes);
    enum certificate_age (*certificate_age)(void);
    void (*stop)(struct http *http);
};

extern const struct http_module torc_pages_module, torc_http_module;

#endif
