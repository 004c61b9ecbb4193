/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A client of a node's own cluster. This is the only file of the node that needs libtorc.
 */
#include <errno.h>
#include <unistd.h>

#include <torc/client.h>

#include "drivers/config/config_seeds.h"
#include "drivers/host/host.h"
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
