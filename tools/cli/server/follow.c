/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Follows a node that has joined, until it has its replicas and its vote. A member that it replaces
 * is removed only then, so that its disk still counts if it comes back in the meantime.
 */
#include <string.h>

#include "tools/cli/admin/change.h"
#include "tools/cli/server/server.h"

#define PROGRESS_NS UINT64_C(1000000000) /* between two lines; ten times that if they are equal */
#define CALM_POLLS  3u /* in a row, since the leader plans the copies only after the node is up */

enum stage {
    STAGE_NO_LEADER,
    STAGE_DOWN,
    STAGE_COPYING,
    STAGE_REPLACING,
    STAGE_VOTING,
    STAGE_DONE
};

struct progress {
    enum stage stage;
    char text[STATUS_TEXT_BYTES];
};

/* True if three members are up, and fewer vote although the file does not ask for that. */
static bool lacks_voters(const struct status *status)
{
    const json_t *members = json_object_get(status->json, "members");
    unsigned up = 0, voters = 0;
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);
        up += strcmp(status_text(member, "state"), "up") == 0;
        voters += cli_is_among("leader voter", status_text(member, "role"));
    }
    return up >= 3 && voters < 3 && status_number(status->json, "cluster.voters") != 1;
}

static bool awaits_replicas(const struct status *status, const json_t *member)
{
    if (json_is_true(json_object_get(member, "witness")) ||
        cli_is_among("staged draining leaving", status_text(member, "state")))
        return false;
    return status_number(member, "joining") != 0 ||
           status_number(status->json, "plan.joins") != 0 ||
           (status_number(member, "replicas") == 0 &&
               status_number(status->json, "chains.short") != 0);
}

static struct progress look(const struct server *server, struct torc_client *client)
{
    const uint32_t id = server->self.member.id, replaced = server->options.replaces;
    struct status status = status_ask(client, server->cli->timeout_ns);
    const json_t *member = status_member(&status, id);
    const bool is_up = member != NULL && strcmp(status_text(member, "state"), "down") != 0;
    int code = 0;
    json_t *own = is_up ? status_ask_node(client, id, PROGRESS_NS, &code) : NULL;
    struct progress now = {.stage = STAGE_DONE};
    char size[32];
    if (!status.leads) {
        now = (struct progress){STAGE_NO_LEADER, "waiting for a leader"};
    } else if (!is_up) {
        now.stage = STAGE_DOWN;
        snprintf(now.text, sizeof now.text, "node %u is not up yet", id);
    } else if (awaits_replicas(&status, member) ||
               !json_is_true(json_object_get(own, "node.ready"))) {
        now.stage = STAGE_COPYING;
        snprintf(now.text, sizeof now.text,
            "node %u has %lld replicas (%s), and %lld are to be copied", id,
            status_number(member, "replicas"), status_size(status_number(own, "store.bytes"), size),
            status_number(status.json, "plan.joins"));
    } else if (status_member(&status, replaced) != NULL) {
        now.stage = STAGE_REPLACING;
        snprintf(now.text, sizeof now.text, "member %u has not left yet", replaced);
    } else if (lacks_voters(&status)) {
        now = (struct progress){STAGE_VOTING, "waiting until three members vote"};
    } else {
        snprintf(now.text, sizeof now.text, "node %u has joined, and holds %lld replicas", id,
            status_number(member, "replicas"));
    }
    json_decref(own);
    status_free(&status);
    return now;
}

static bool remove_replaced(struct server *server, struct torc_client *client)
{
    const struct torc_change what = {.verb = TORC_MEMBER_REMOVE, .node = server->options.replaces};
    struct torc_changed result = {0};
    char why[STATUS_TEXT_BYTES];
    server_say(server, "removing member %u", what.node);
    const int code = change_ask(server->cli, client, &what, &result, why);
    return code == 0 || server_ends(server, change_exit(server->cli, code, &result, why));
}

bool server_follow(struct server *server, struct torc_client *client)
{
    struct progress shown = {0};
    uint64_t shown_ns = cli_now_ns(), up_ns = shown_ns;
    bool has_removed = false;
    for (unsigned calm = 0;; cli_sleep_ns(SERVER_POLL_NS)) {
        const struct progress now = look(server, client);
        const uint64_t now_ns = cli_now_ns();
        calm = now.stage > STAGE_COPYING ? calm + 1 : 0;
        up_ns = now.stage > STAGE_DOWN ? now_ns : up_ns;
        if (calm >= CALM_POLLS && now.stage == STAGE_DONE) {
            server_say(server, "%s", now.text);
            server->is_done = true;
            return true;
        }
        if (calm >= CALM_POLLS && now.stage == STAGE_REPLACING && !has_removed) {
            if (!remove_replaced(server, client))
                return false;
            has_removed = true;
        }
        if (now_ns - up_ns > SERVER_START_NS)
            return SERVER_FAIL(server, CLI_NO,
                "%s: see the node's log, and whether a firewall blocks its UDP ports. Then repeat "
                "this command",
                now.text);
        const bool is_stalled = strcmp(now.text, shown.text) == 0;
        if (now.stage == STAGE_DONE || server->cli->json ||
            now_ns - shown_ns < (is_stalled ? 10 * PROGRESS_NS : PROGRESS_NS))
            continue;
        fprintf(stderr, "%s%s\n", now.text,
            is_stalled ? "; torc status and torc transfers say why" : "");
        shown = now;
        shown_ns = now_ns;
    }
}
