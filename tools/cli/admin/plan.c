/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/cli/admin/plan.h"

#include <stdlib.h>
#include <string.h>

#include "tools/common/status_json.h"

#define PLAN_LINES 24u /* transfers that a person reads one by one */

/* ---- asking ---- */

static void take_line(json_t *plan, char *name, char *value)
{
    if (strncmp(name, "stage.", 6) == 0)
        status_add_row(plan, "staged", "node", name + 6, value);
    else if (strncmp(name, "share.", 6) == 0)
        status_add_row(plan, "nodes", "node", name + 6, value);
    else if (strncmp(name, "transfer.", 9) == 0)
        status_add_row(plan, "transfers", "partition", name + 9, value);
    else if (strcmp(name, "plan.fault") == 0)
        cli_set_text(plan, "fault", value);
    else if (strncmp(name, "plan.", 5) == 0)
        status_set(plan, name, value);
}

/* Returns the node's plan. NULL: the node is not the leader, or does not answer. */
static json_t *ask_leader(struct torc_client *client, uint32_t node, uint64_t timeout_ns)
{
    int code;
    char number[24], *text = cli_ask(torc_client_plan, client, node, timeout_ns, &code);
    if (text == NULL)
        return NULL;
    json_t *plan = json_pack("{sn s[] s[] s[]}", "fault", "staged", "nodes", "transfers");
    status_parse(plan, text, take_line);
    if (status_number(plan, "plan.leads") == 0) {
        json_decref(plan);
        return NULL;
    }
    snprintf(number, sizeof number, "%08llx", status_number(plan, "plan.number"));
    cli_set_text(plan, "plan", number);
    json_object_del(plan, "plan.number");
    json_object_del(plan, "plan.leads");
    return plan;
}

json_t *plan_ask(const struct cli *cli, struct torc_client *client, int *exit)
{
    return status_ask_leader(cli, client, ask_leader, exit);
}

bool plan_is_sound(const json_t *plan)
{
    return json_is_null(json_object_get(plan, "fault"));
}

/* ---- for people ---- */

static void print_staged(const json_t *plan)
{
    static const struct cli_item known[] = {
        {"add", "joins"},
        {"return", "holds data again"},
        {"drain", "hands over its data, and stays a member without data"},
        {"remove", "hands over its data, and is then no longer a member"},
        {0},
    };
    size_t i;
    json_t *one;
    json_array_foreach(json_object_get(plan, "staged"), i, one)
        printf("node %lld (%s) %s\n", status_number(one, "node"), status_text(one, "name"),
            status_explain(known, status_text(one, "what")));
}

static void print_nodes(const json_t *plan)
{
    size_t i;
    json_t *node;
    char in[32], out[32], time[32];
    printf("\n%6s  %15s  %13s  %10s  %10s  %8s\n", "node", "replicas", "heads", "receives", "sends",
        "time");
    json_array_foreach(json_object_get(plan, "nodes"), i, node)
    {
        printf("%6lld  %5lld -> %6lld  %4lld -> %5lld  %10s  %10s  %8s\n",
            status_number(node, "node"), status_number(node, "before"),
            status_number(node, "after"), status_number(node, "heads_before"),
            status_number(node, "heads_after"), status_size(status_number(node, "in_bytes"), in),
            status_size(status_number(node, "out_bytes"), out),
            status_time(status_number(node, "ms"), time));
    }
}

/* Transfers between two nodes. */
struct pair {
    long long from, to, count, bytes, ms;
};

/* All transfers, a line for each pair of nodes. */
static void print_pairs(const json_t *transfers)
{
    char size[32], time[32];
    size_t i, pairs = 0;
    json_t *one;
    struct pair *pair = calloc(json_array_size(transfers), sizeof *pair);
    if (pair == NULL)
        return;
    json_array_foreach(transfers, i, one)
    {
        const long long from = status_number(one, "from"), to = status_number(one, "to");
        size_t at = 0;
        while (at < pairs && (pair[at].from != from || pair[at].to != to))
            at++;
        pairs += at == pairs;
        pair[at].from = from;
        pair[at].to = to;
        pair[at].count++;
        pair[at].bytes += status_number(one, "bytes");
        pair[at].ms += status_number(one, "ms");
    }
    for (i = 0; i < pairs; i++)
        printf("  node %lld -> node %lld: %lld partitions, %s, %s\n", pair[i].from, pair[i].to,
            pair[i].count, status_size(pair[i].bytes, size), status_time(pair[i].ms, time));
    free(pair);
    puts("  (torc cluster plan --json lists each partition)");
}

static void print_transfers(const json_t *plan)
{
    char size[32], time[32];
    const json_t *transfers = json_object_get(plan, "transfers");
    const long long count = status_number(plan, "plan.transfers");
    size_t i;
    json_t *one;
    if (count == 0) {
        puts("\nno data has to move");
        return;
    }
    printf("\n%lld replicas are copied, %s in all; expected time: %s%s\n", count,
        status_size(status_number(plan, "plan.bytes"), size),
        status_time(status_number(plan, "plan.ms"), time),
        json_is_true(json_object_get(plan, "plan.measured"))
            ? ""
            : ", assuming 50 MB a second for each node, or the limit if that is lower, as the "
              "leader has measured no copy yet");
    if (json_array_size(transfers) > PLAN_LINES) {
        print_pairs(transfers);
        return;
    }
    json_array_foreach(transfers, i, one)
    {
        printf("  partition %lld", status_number(one, "partition"));
        if (status_number(one, "class") != 0)
            printf(" of class %lld", status_number(one, "class"));
        printf(": node %lld -> node %lld, %s, %s\n", status_number(one, "from"),
            status_number(one, "to"), status_size(status_number(one, "bytes"), size),
            status_time(status_number(one, "ms"), time));
    }
}

void plan_print(const json_t *plan)
{
    print_staged(plan);
    const bool may_force = json_is_true(json_object_get(plan, "plan.may_force"));
    if (!plan_is_sound(plan) && !may_force) {
        printf("there is no plan to commit: %s\n", status_text(plan, "fault"));
        return;
    }
    print_nodes(plan);
    print_transfers(plan);
    if (status_number(plan, "plan.short") > 0)
        printf("\n%lld partitions will have fewer replicas than they should, since too few nodes "
               "are left: let more nodes join\n",
            status_number(plan, "plan.short"));
    if (may_force)
        printf("\nwarning: %s\n", status_text(plan, "fault"));
    printf("\nnothing has changed yet; to carry out this plan:  torc cluster commit %s%s\n"
           "to drop the staged changes:  torc cluster clear\n",
        status_text(plan, "plan"), may_force ? " --force" : "");
}
