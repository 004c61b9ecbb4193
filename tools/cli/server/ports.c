/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Waits until the ports of a node that joins have passed the leader's test
 * (engine/control/unreached.c). This command runs on the node's own machine, which its firewall
 * lets in, so it cannot make that test itself.
 *
 * The command has reached the cluster from a fresh port. So the servers here do not admit only each
 * other's node ports, and a knock that does not arrive shows a firewall that needs a rule.
 */
#include <string.h>

#include "tools/cli/server/server.h"

#define ASK_NS      UINT64_C(1000000000)
#define PATIENCE_NS UINT64_C(8000000000) /* the member gets no replica for 20 s */

/* A leader that bypasses the kernel does not knock, and reports no such condition. */
static bool leader_has_knocked(const struct status *status, uint32_t id)
{
    char begin[32];
    const json_t *entry;
    size_t i;
    const size_t bytes = (size_t)snprintf(begin, sizeof begin, "member %u (", id);
    json_array_foreach(json_object_get(status->json, "node.conditions"), i, entry)
    {
        if (strcmp(status_text(entry, "name"), "member_unreached") == 0 &&
            strncmp(status_text(entry, "text"), begin, bytes) == 0)
            return true;
    }
    return false;
}

bool server_await_ports(struct server *server, struct torc_client *client)
{
    const uint32_t id = server->self.member.id;
    const uint64_t until_ns = cli_now_ns() + PATIENCE_NS;
    struct status status = {0};
    char ports[TORC_WORKERS_MAX * sizeof "65535/udp"] = "";
    for (bool has_passed = false; !has_passed && cli_now_ns() < until_ns;) {
        int code = 0;
        server_ask_status(server, client, &status);
        json_t *own = status_ask_node(client, id, ASK_NS, &code);
        has_passed = own != NULL && json_object_get(own, "node.unreached_ports") == NULL;
        if (own != NULL)
            snprintf(ports, sizeof ports, "%s",
                has_passed ? "" : status_text(own, "node.unreached_ports"));
        json_decref(own);
        if (!has_passed)
            cli_sleep_ns(SERVER_POLL_NS);
    }
    const bool is_closed = ports[0] != 0 && leader_has_knocked(&status, id);
    status_free(&status);
    return !is_closed ||
           SERVER_FAIL(server, CLI_NO,
               "other machines cannot reach %s on this server, so calls of clients would fail: "
               "open the node's ports in its firewall, also to the other servers, and repeat this "
               "command",
               ports);
}
