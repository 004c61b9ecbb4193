/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Clients of a node's own cluster. This is the only file of the node that needs libtorc.
 */
#include <errno.h>
#include <unistd.h>

#include <torc/client.h>

#include "drivers/config/config_seeds.h"
#include "drivers/host/host.h"
#include "drivers/host/threads/worker_client.h"
#include "drivers/os.h"

int torc_node_client(struct torc_node *node, const struct torc_client_options *options,
    struct torc_client **client, char *error)
{
    const size_t error_bytes = error != NULL ? TORC_NODE_ERROR_BYTES : 0;
    struct torc_client_options own = options != NULL ? *options : (struct torc_client_options){0};
    char seeds[HOST_SEEDS_BYTES] = "";
    if (client != NULL)
        *client = NULL;
    if (node == NULL || !host_is_running(node))
        return FAIL_WITH(-TORC_EINVAL, error, error_bytes,
            "the node is not running; call torc_node_start first");
    /* The file beside the configuration need not exist. Then the node has no keys either. */
    if (own.keys == NULL)
        own.keys = access(node->keys_path, F_OK) == 0 || errno != ENOENT ? node->keys_path : "";
    host_config_member_seeds(&node->config, seeds);
    return torc_client_create(seeds, &own, client, error, error_bytes);
}

static bool has_own_route_or_keys(const struct torc_client_options *options)
{
    return options->port != NULL || options->net != NULL || options->local.ip != 0 ||
           options->local.port != 0 || options->keys != NULL || options->account != NULL ||
           options->secret != NULL;
}

int torc_node_worker_client(struct torc_node *node, unsigned worker,
    const struct torc_client_options *options, struct torc_client **client, char *error)
{
    const size_t error_bytes = error != NULL ? TORC_NODE_ERROR_BYTES : 0;
    struct torc_client_options own = options != NULL ? *options : (struct torc_client_options){0};
    struct junction *junction = host_program_junction(node, worker);
    char seeds[HOST_SEEDS_BYTES] = "";
    if (client == NULL)
        return FAIL_WITH(-TORC_EINVAL, error, error_bytes, "the argument `client` is NULL");
    *client = NULL;
    if (junction == NULL)
        return FAIL_WITH(-TORC_EINVAL, error, error_bytes,
            "worker %u is not attached to this thread, or is inside a poll; create its client "
            "after torc_node_attach, and outside of callbacks",
            worker);
    if (has_own_route_or_keys(&own))
        return FAIL_WITH(-TORC_EINVAL, error, error_bytes,
            "a worker's client has the node's address and keys; leave port, net, local, keys, "
            "account and secret out of its options, or use torc_node_client");
    if (junction->client != NULL)
        return FAIL_WITH(-TORC_EINUSE, error, error_bytes,
            "worker %u has a client already; use that one, or close it first", worker);
    if (!junction->worker->queue)
        return FAIL_WITH(-TORC_ENODEV, error, error_bytes,
            "worker %u has no queue for a client, since the port has only %u; raise net.queues or "
            "the device's queues, or lower the member's workers",
            worker, node->port.net->queues);
    own.net = &junction->tie.net;
    own.flags |= CLIENT_TIED;
    own.keys = "";
    own.local = junction->address; /* so that it accepts seeds of this family */
    host_config_member_seeds(&node->config, seeds);
    const int result = torc_client_create(seeds, &own, client, error, error_bytes);
    if (result == 0)
        worker_client_begin(junction, *client);
    return result;
}
