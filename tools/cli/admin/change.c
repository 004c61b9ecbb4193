/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/cli/admin/change.h"

#include "engine/base/address_book.h"
#include "engine/ring/naming.h"

json_t *change_json(
    const struct torc_change *change, const struct torc_changed *result, const char *why)
{
    json_t *json = json_object(), *lost = json_array();
    for (uint32_t i = 0; i < result->lost_count && i < TORC_LOST_MAX; i++)
        json_array_append_new(lost, cli_json_u64(result->lost[i]));
    cli_set_number(json, "node", change->node);
    cli_set_text(json, "status", torc_status_name((int)result->status));
    cli_set_text(json, "text", *why != 0 ? why : result->text);
    cli_set_number(json, "lost_count", result->lost_count);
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
    if (code == -TORC_ETIMEDOUT)
        return CLI_FAIL(cli, CLI_UNKNOWN,
            "%s; the change may have taken effect: torc status shows it, and the command can be "
            "repeated safely",
            *why != 0 ? why : "no leader answered in time");
    cli_say(cli, "%s", *text != 0 ? text : torc_strerror(code));
    return code == -TORC_EINVAL ? CLI_USAGE : CLI_NO;
}

struct torc_client *change_connect(const struct cli *cli, int *exit)
{
    struct torc_client *client = cli_connect_admin(cli, exit);
    if (client == NULL)
        return NULL;
    struct status status = status_ask(client, cli->timeout_ns);
    const bool is_answered = status_check(cli, &status, exit);
    status_free(&status);
    if (is_answered)
        return client;
    torc_client_close(client);
    return NULL;
}

bool change_new_member(
    const struct cli *cli, enum torc_verb verb, uint32_t node, struct torc_change *what)
{
    *what = (struct torc_change){.verb = verb,
        .node = node,
        .address = cli->address,
        .workers = cli->workers != 0 ? (uint16_t)cli->workers : 1,
        .rack = (uint16_t)cli->rack,
        .capacity = (uint32_t)cli->capacity,
        .name = cli->name}; /* NULL: the leader knows which name it has, or had */
    if (cli->address.port == 0)
        return true;
    struct ipv6 ipv6 = {0};
    if (ip_is_handle(what->address.ip))
        (void)address_book_find(what->address, &ipv6);
    const char *fault =
        ring_naming_fault(cli->name != NULL ? cli->name : "n", what->address, &ipv6, what->workers);
    if (fault != NULL)
        cli_say(cli, "%s %u: %s", cli->argument[0], node, fault);
    return fault == NULL;
}
