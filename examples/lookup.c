/* SPDX-License-Identifier: BSD-3-Clause
 *
 * lookup CONFIG KEY [VALUE]: runs a node, writes the key, and prints each value that it gets.
 */
#include <err.h>
#include <stdio.h>
#include <string.h>

#include <torc/client.h>
#include <torc/node.h>

int main(int argc, char **argv)
{
    char error[TORC_NODE_ERROR_BYTES] = "usage: lookup CONFIG KEY [VALUE]";
    const struct torc_node_options options = {.config_path = argv[1], .flags = TORC_NODE_POLLED};
    struct torc_node *node;
    struct torc_client *client;
    if (argc < 3 || torc_node_create(&options, &node, error) || torc_node_start(node, error) ||
        torc_node_attach(node, 0) || torc_node_worker_client(node, 0, NULL, &client, error))
        errx(1, "%s", error);
    struct torc_lookup got = {.key = argv[2], .key_bytes = (uint16_t)strlen(argv[2])};
    if (argc > 3 && torc_client_put(client, got.key, got.key_bytes, argv[3], strlen(argv[3]),
                        (uint64_t)60e9, NULL, NULL))
        errx(1, "the key is empty or too long, or the value is too long");
    for (uint64_t shown = 0;; shown = got.version) {
        torc_node_poll(node, 0);
        torc_node_lookup(node, 0, 0, &got, 1);
        if (got.status == TORC_STATUS_OK && got.version != shown)
            dprintf(1, "%s: %.*s\n", argv[2], (int)got.value_bytes, (const char *)got.value);
        torc_node_wait(node, 0, -1, UINT64_MAX);
    }
}
