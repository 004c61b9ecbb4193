/* SPDX-License-Identifier: BSD-3-Clause
 *
 * snapshot: nodes write anew what they keep on disk, so that old segments of their logs go.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include <torc/error.h>

#include "tools/torc_cli.h"

#define STATS_BYTES (1u << 20)
#define LOOK_NS     100000000u /* between two looks whether it is done */

struct snapshot {
    struct torc_member_info member;
    const char *what; /* the matter with it; NULL: none */
    uint64_t number;  /* of the request */
    bool asked, done;
};

static uint64_t stats_number(const char *text, const char *name)
{
    const char *line = strstr(text, name);
    return line != NULL ? strtoull(line + strlen(name), NULL, 10) : 0;
}

/* Is it known by now what became of it? */
static bool look(struct torc_client *client, struct snapshot *one, char *text, uint64_t timeout_ns)
{
    if (!one->asked || one->done || one->what != NULL)
        return true;
    if (torc_client_stats(client, one->member.id, timeout_ns, text, STATS_BYTES) < 0)
        return false;
    one->done = stats_number(text, "\nnode.snapshots_done ") >= one->number;
    if (stats_number(text, "\nnode.snapshots_asked ") < one->number)
        one->what = "it restarted meanwhile: repeat the command";
    return one->done || one->what != NULL;
}

static void await(
    struct torc_client *client, struct snapshot *list, uint32_t count, uint64_t until_ns)
{
    char *text = malloc(STATS_BYTES);
    bool all = text == NULL;
    while (!all) {
        all = true;
        for (uint32_t i = 0; i < count; i++) {
            const uint64_t now_ns = cli_now_ns();
            all &= now_ns < until_ns && look(client, &list[i], text, until_ns - now_ns);
        }
        if (cli_now_ns() >= until_ns)
            break;
        if (!all)
            cli_sleep_ns(LOOK_NS);
    }
    free(text);
}

static void ask(struct torc_client *client, struct snapshot *one, uint64_t timeout_ns)
{
    const int status = torc_client_snapshot(client, one->member.id, timeout_ns, &one->number);
    one->asked = status == 0;
    if (status == -TORC_EREFUSED)
        one->what = "it keeps nothing on disk (durability: memory)";
    else if (status != 0)
        one->what = torc_strerror(status);
}

static void print_json(const struct snapshot *list, uint32_t count)
{
    json_t *json = json_object(), *nodes = json_array();
    for (uint32_t i = 0; i < count; i++) {
        json_t *one = json_object();
        json_object_set_new(one, "node", cli_json_u64(list[i].member.id));
        json_object_set_new(one, "name", json_string(list[i].member.name));
        json_object_set_new(one, "asked", json_boolean(list[i].asked));
        json_object_set_new(one, "done", json_boolean(list[i].done));
        json_object_set_new(
            one, "trouble", list[i].what != NULL ? json_string(list[i].what) : json_null());
        json_array_append_new(nodes, one);
    }
    json_object_set_new(json, "nodes", nodes);
    cli_print_json(json);
}

static int report(const struct cli *cli, const struct snapshot *list, uint32_t count)
{
    int status = CLI_DONE;
    for (uint32_t i = 0; i < count; i++) {
        const struct snapshot *one = &list[i];
        if (one->what != NULL) {
            cli_say(cli, "node %u (%s): %s", one->member.id, one->member.name, one->what);
            status = CLI_NO;
        } else if (!one->done) {
            cli_say(cli, "node %u (%s) has not finished yet; it continues in the background",
                one->member.id, one->member.name);
            status = status == CLI_DONE ? CLI_UNKNOWN : status;
        } else if (!cli->json) {
            printf(
                "node %u (%s): all snapshots are written anew\n", one->member.id, one->member.name);
        }
    }
    if (cli->json)
        print_json(list, count);
    return status;
}

static int run_snapshot(struct cli *cli)
{
    int status = CLI_DONE;
    uint32_t count = 0;
    struct torc_member_info member;
    const uint64_t until_ns = cli_now_ns() + cli->timeout_ns;
    struct torc_client *client = cli_connect_admin(cli, &status);
    if (client == NULL)
        return status;
    struct snapshot *list = calloc(TORC_NODES_MAX, sizeof *list);
    for (uint32_t i = 0; list != NULL && torc_client_member(client, i, &member) == 0; i++)
        if (member.id != 0 && (cli->node == 0 || cli->node == member.id))
            list[count++].member = member;
    if (count == 0)
        cli_say(cli, "the cluster has no node %" PRIu64 "; torc member list shows its nodes",
            cli->node);
    /* a node that is down must not take the others' time */
    for (uint32_t i = 0; i < count; i++)
        ask(client, &list[i], cli->timeout_ns / (2 * count));
    await(client, list, count, until_ns);
    status = count == 0 ? CLI_NO : report(cli, list, count);
    free(list);
    torc_client_close(client);
    return status;
}

const struct cli_verb cli_verbs_snapshot[] = {
    {.name = "snapshot",
        .usage = "[--node N]",
        .what = "make nodes write snapshots and remove old logs from their disks",
        .more = "Each node writes snapshots of all its partitions in the background. It then "
                "removes the log segments that are older than the newest disk.snapshots_kept "
                "snapshots. Reads and writes do not wait for this. The command waits for up to "
                "--timeout; the nodes continue after that. Nodes also do this by themselves before "
                "their logs reach disk.log.",
        .exits = CLI_ITEMS({"0", "done"}, {"1", "refused, or not reached"},
            {"2", "the command line is wrong"},
            {"3", "not finished yet; it continues in the background"},
            {"4", "the cluster cannot be reached"}),
        .fields = CLI_ITEMS({"nodes", "node, name, asked, done, trouble"}),
        .also = "compact snapshots backup",
        .options = CLI_CLUSTER | CLI_NODE,
        .run = run_snapshot},
    {0}};
