/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/torc_change.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

json_t *change_json(
    const struct torc_change *change, const struct torc_changed *result, const char *why)
{
    json_t *json = json_object(), *lost = json_array();
    for (uint32_t i = 0; i < result->lost_count && i < TORC_LOST_MAX; i++)
        json_array_append_new(lost, cli_json_u64(result->lost[i]));
    json_object_set_new(json, "node", cli_json_u64(change->node));
    json_object_set_new(json, "status", json_string(torc_status_name((int)result->status)));
    json_object_set_new(json, "text", json_string(*why != 0 ? why : result->text));
    json_object_set_new(json, "lost_count", cli_json_u64(result->lost_count));
    json_object_set_new(json, "lost", lost);
    return json;
}

int change_ask(const struct cli *cli, struct torc_client *client, const struct torc_change *what,
    struct torc_changed *result, char why[STATUS_TEXT_BYTES])
{
    const int code = torc_client_change(client, what, cli->timeout_ns, result);
    *why = 0;
    if (code != -TORC_ETIMEDOUT)
        return code;
    struct status status = status_ask(client, cli->timeout_ns);
    if (!status.leads)
        status_no_leader(&status, why);
    status_free(&status);
    return code;
}

int change_exit(const struct cli *cli, int code, const struct torc_changed *result, const char *why)
{
    const char *text = result->text;
    if (code == 0) {
        if (!cli->json && *text != 0)
            printf("%s\n", text);
        return CLI_DONE;
    }
    if (code == -TORC_ETIMEDOUT) {
        cli_say(cli,
            "%s; the change may have taken effect: torc status shows it, and the command can be "
            "repeated safely",
            *why != 0 ? why : "no leader answered in time");
        return CLI_UNKNOWN;
    }
    cli_say(cli, "%s", *text != 0 ? text : torc_strerror(code));
    return code == -TORC_EINVAL ? CLI_USAGE : CLI_NO;
}

struct torc_client *change_connect(const struct cli *cli, int *exit)
{
    struct torc_client *client = cli_connect_admin(cli, exit);
    if (client == NULL)
        return NULL;
    struct status status = status_ask(client, cli->timeout_ns);
    const bool live = status_check(cli, &status, exit);
    status_free(&status);
    if (live)
        return client;
    torc_client_close(client);
    return NULL;
}

bool change_node(const struct cli *cli, const char *text, uint32_t *node)
{
    char *end = NULL;
    const unsigned long number = strtoul(text, &end, 10);
    *node = (uint32_t)number;
    if (*text >= '0' && *text <= '9' && *end == 0 && number >= 1 && number <= UINT32_MAX)
        return true;
    cli_say(cli, "%s: expected the number of a node, from 1", text);
    return false;
}
