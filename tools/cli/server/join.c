/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Makes the node on this machine a member of a running cluster.
 *
 * Its address says which member it is. If a member that is down has that address, the node takes
 * its place: either its server was replaced, or an earlier run of this command was interrupted.
 * Otherwise it becomes a new member.
 */
#include <string.h>

#include <torc/version.h>

#include "engine/base/text.h"
#include "engine/ring/naming.h"
#include "engine/wire/level.h"
#include "lib/client/client_host.h"
#include "tools/cli/admin/change.h"
#include "tools/cli/server/server.h"

struct join {
    struct server *server;
    struct torc_client *client;
    struct status status; /* the leader's */
    struct ring_member member[TORC_NODES_MAX];
    uint32_t members;
    bool is_member; /* the cluster lists this node */
    bool has_state; /* and the node's data directory is of this cluster */
};

static bool is_down(const struct join *join, uint32_t id)
{
    return strcmp(status_text(status_member(&join->status, id), "state"), "down") == 0;
}

static const struct ring_member *member_of(const struct join *join, uint32_t id)
{
    for (uint32_t i = 0; i < join->members; i++)
        if (join->member[i].id == id)
            return &join->member[i];
    return NULL;
}

/* ---- the cluster ---- */

/* A member that has no address at the moment gets 0. */
static void read_members(struct join *join)
{
    const json_t *rows = json_object_get(join->status.json, "members");
    for (size_t i = 0; i < json_array_size(rows) && i < TORC_NODES_MAX; i++) {
        const json_t *row = json_array_get(rows, i);
        struct ring_member *member = &join->member[join->members++];
        *member = (struct ring_member){.id = (uint32_t)status_number(row, "node"),
            .workers = (uint16_t)status_number(row, "workers"),
            .rack = (uint16_t)status_number(row, "rack"),
            .is_witness = json_is_true(json_object_get(row, "witness"))};
        struct endpoint at;
        char why[ENDPOINT_ERROR_BYTES];
        text_print(member->name, sizeof member->name, "%s", status_text(row, "name"));
        if (endpoint_parse(status_text(row, "address"), ENDPOINT_OF_NODE, &at, why))
            member->address = at.address;
    }
}

static bool reach_cluster(struct join *join)
{
    struct server *server = join->server;
    const struct torc_client_options options = {.keys = server->options.keys};
    const char *seed = server->cli->argument[0];
    struct torc_ring_info ring;
    char why[256];
    if (torc_client_create(seed, &options, &join->client, why, sizeof why) != 0)
        return SERVER_FAIL(server, CLI_USAGE, "%s", why);
    if (torc_client_ring(join->client, server->cli->timeout_ns, &ring) == 0)
        return true;
    const char *cause = client_known_fault(join->client);
    if (*cause != 0)
        return SERVER_FAIL(server, CLI_UNREACHABLE, "cannot join %s with --keys \"%s\": %s", seed,
            options.keys, cause);
    return SERVER_FAIL(server, CLI_UNREACHABLE,
        "no node answers at %s: check the address and the firewall, and that torc server listen "
        "has run on the first server. If the cluster has no key file, give --keys \"\"",
        seed);
}

static bool ask_leader(struct join *join)
{
    struct server *server = join->server;
    const struct cli *cli = server->cli;
    const uint64_t until_ns = cli_now_ns() + cli->timeout_ns;
    char why[STATUS_TEXT_BYTES];
    while (!(join->status = status_ask(join->client, cli->timeout_ns)).leads &&
           cli_now_ns() < until_ns) {
        status_free(&join->status);
        cli_sleep_ns(SERVER_POLL_NS);
    }
    const json_t *json = join->status.json;
    if (!status_check(cli, &join->status, &server->exit))
        return false;
    if (!join->status.leads) {
        status_no_leader(&join->status, why);
        return SERVER_FAIL(server, CLI_NO, "%s", why);
    }
    if (status_number(json, "cluster.level") > LEVEL_MAX ||
        json_object_get(json, "node.configured") == NULL)
        return SERVER_FAIL(server, CLI_NO,
            "the cluster's leader runs release %s, and this is " TORC_VERSION
            ": upgrade the older one, or see by-hand.md",
            status_text(json, "node.release"));
    read_members(join);
    return true;
}

static bool own_node_is_of_cluster(const struct join *join)
{
    const struct own_node *own = &join->server->own;
    return own->has_cluster && own->cluster == client_ring_table(join->client)->cluster &&
           own->generation == status_number(join->status.json, "cluster.generation");
}

/* ---- which member this node is ---- */

static bool choose_address(struct join *join)
{
    struct server *server = join->server;
    const struct ring_member *leader =
        member_of(join, (uint32_t)status_number(join->status.json, "cluster.leader"));
    if (leader == NULL)
        return SERVER_FAIL(server, CLI_NO, "the leader is changing: repeat this command");
    if (server->options.address != NULL ? !own_address_take(server, server->options.address)
                                        : !own_address_choose(server, leader->address))
        return false;
    if (endpoint_is_loopback(server->self.member.address.ip) !=
        endpoint_is_loopback(leader->address.ip))
        return SERVER_FAIL(server, CLI_NO,
            "members at %s and %s could not reach each other, since one address is loopback",
            server->self.host, address_text(leader->address).text);
    return own_address_check(server);
}

static bool take_place_of(struct join *join, const struct ring_member *member)
{
    struct server *server = join->server;
    struct server_options *options = &server->options;
    struct ring_member *self = &server->self.member;
    join->is_member = true;
    join->has_state = own_node_is_of_cluster(join) && server->own.id == member->id;
    if ((options->node != 0 && options->node != member->id) ||
        (options->name != NULL && strcmp(options->name, member->name) != 0) ||
        (options->is_witness && !member->is_witness))
        return SERVER_FAIL(server, CLI_NO,
            "member %u (%s) has this address: to take its place, leave out --node, --name and "
            "--witness, or else remove it first",
            member->id, member->name);
    if (!join->has_state && !is_down(join, member->id))
        return SERVER_FAIL(server, CLI_NO,
            "member %u (%s) is up at %s: give another --address, or wait until it counts as down",
            member->id, member->name, address_text(member->address).text);
    if (options->replaces == member->id)
        options->replaces = 0;
    self->id = member->id;
    self->is_witness = member->is_witness;
    memcpy(self->name, member->name, sizeof self->name);
    return true;
}

/* A file that lists others was written for this node, so its id and name are kept if possible. */
static bool become_new_member(struct join *join)
{
    struct server *server = join->server;
    const struct server_options *options = &server->options;
    struct ring_member *self = &server->self.member;
    if (options->node != 0 || server->before.members == 1 || member_of(join, self->id) != NULL) {
        self->id = options->node;
        for (uint32_t i = 0; i < join->members && options->node == 0; i++)
            if (join->member[i].id >= self->id)
                self->id = join->member[i].id + 1;
        snprintf(self->name, sizeof self->name, "n%u", self->id);
    }
    if (options->name != NULL)
        text_print(self->name, sizeof self->name, "%s", options->name);
    self->is_witness |= options->is_witness;
    for (uint32_t i = 0; i < join->members; i++)
        if (join->member[i].id == self->id || strcmp(join->member[i].name, self->name) == 0)
            return SERVER_FAIL(server, CLI_NO,
                "member %u (%s) exists at another address: give another --node and --name",
                join->member[i].id, join->member[i].name);
    return true;
}

/* A successor has the rack and the workers of its predecessor, unless its file says otherwise. */
static void inherit(struct server *server, const struct ring_member *predecessor)
{
    struct ring_member *self = &server->self.member;
    self->is_witness |= predecessor->is_witness;
    if (self->rack == 0)
        self->rack = predecessor->rack;
    if (self->workers == 1 && server->before.cores[0] == 0)
        self->workers = predecessor->workers;
}

static bool choose_member(struct join *join)
{
    struct server *server = join->server;
    const struct server_options *options = &server->options;
    const struct ring_member *here = NULL;
    for (uint32_t i = 0; i < join->members; i++)
        if (address_equals(join->member[i].address, server->self.member.address))
            here = &join->member[i];
    if (here != NULL ? !take_place_of(join, here) : !become_new_member(join))
        return false;
    const struct ring_member *replaced = member_of(join, options->replaces);
    if (options->replaces != 0 && replaced == NULL && !join->has_state)
        return SERVER_FAIL(server, CLI_NO, "--replace: there is no member %u", options->replaces);
    if (replaced != NULL && !is_down(join, replaced->id))
        return SERVER_FAIL(server, CLI_NO,
            "member %u (%s) is not down: join without --replace, and then run torc member remove",
            replaced->id, replaced->name);
    const struct ring_member *predecessor = here != NULL ? here : replaced;
    if (predecessor != NULL && !join->has_state) {
        if (status_number(join->status.json, "chains.waiting") != 0)
            return SERVER_FAIL(server, CLI_NO,
                "partitions are unavailable, and the disk of member %u may have their only copy: "
                "see \"Lost partitions\" in troubleshooting.md",
                predecessor->id);
        inherit(server, predecessor);
    }
    if (options->workers != 0)
        server->self.member.workers = options->workers;
    if (options->rack != NULL) {
        const bool is_number = options->rack[strspn(options->rack, "0123456789")] == 0;
        (void)ring_rack_read(options->rack, &server->self.member.rack);
        text_print(
            server->self.rack, sizeof server->self.rack, "%s", is_number ? "" : options->rack);
    }
    return true;
}

/* ---- the steps ---- */

/* A member keeps its settings, since the operator may be changing them node by node. */
static bool edit_file(struct join *join)
{
    struct server *server = join->server;
    node_file_set_self(server);
    node_file_set_members(server, join->member, join->members);
    yaml_text_set(&server->file, "cluster.form", "never");
    return (join->has_state || node_file_set_settings(server, join->status.json)) &&
           node_file_check(server);
}

static void warn_of_memory(const struct join *join)
{
    const struct server *server = join->server;
    const long long own = (long long)(server->before.total_bytes != 0 ? server->before.total_bytes
                                                                      : server->before.kv_bytes);
    const long long leaders = status_number(join->status.json, "store.quota");
    char sizes[2][32];
    if (!server->self.member.is_witness && own < leaders / 2)
        cli_say(server->cli,
            "warning: this node has %s of memory, but the leader has %s for keys: raise "
            "memory.total in %s",
            status_size(own, sizes[0]), status_size(leaders, sizes[1]), server->options.config);
}

static bool add_member(struct join *join)
{
    struct server *server = join->server;
    const struct ring_member *self = &server->self.member;
    const struct torc_change what = {.verb = TORC_MEMBER_ADD,
        .node = self->id,
        .address = self->address,
        .workers = self->workers,
        .rack = self->rack,
        .name = self->name,
        .flags = self->is_witness ? TORC_CHANGE_WITNESS : 0};
    struct torc_changed result = {0};
    char member[128], why[STATUS_TEXT_BYTES];
    snprintf(member, sizeof member, "%s %u (%s) at %s", self->is_witness ? "witness" : "member",
        self->id, self->name, address_text(self->address).text);
    if (join->is_member) {
        (void)server_does(server, "take the place of", "taking the place of", member);
        return true;
    }
    if (!server_does(server, "add", "adding", member))
        return true;
    const int code = change_ask(server->cli, join->client, &what, &result, why);
    if (code != 0 && result.status == TORC_STATUS_MISMATCH)
        return SERVER_FAIL(server, CLI_NO,
            "%s. If another server has just joined, repeat this command", result.text);
    return code == 0 || server_ends(server, change_exit(server->cli, code, &result, why));
}

static bool carry_out(struct join *join)
{
    struct server *server = join->server;
    if (!join->has_state) {
        if (!own_node_check_unused(server))
            return false;
        warn_of_memory(join);
        /* The leader may still refuse, so the member is added before anything here changes. */
        if (!add_member(join) || !own_node_discard(server))
            return false;
    }
    /* A member that serves has a good key file, which may be newer than the given copy. */
    const bool serves = server->own.is_running;
    if ((!serves && !node_file_write_keys(server)) || !node_file_write(server) ||
        (!serves && !systemd_restart(server)))
        return false;
    if (server->options.is_dry_run && member_of(join, server->options.replaces) != NULL)
        server_say(server, "would remove member %u", server->options.replaces);
    return server->options.is_dry_run || (!serves && !server->has_systemd) ||
           server_follow(server, join->client);
}

bool server_join(struct server *server)
{
    struct join join = {.server = server};
    const bool is_fine = node_file_check_keys(server) && reach_cluster(&join) &&
                         ask_leader(&join) && choose_address(&join) && choose_member(&join) &&
                         edit_file(&join) && carry_out(&join);
    status_free(&join.status);
    torc_client_close(join.client);
    return is_fine;
}
