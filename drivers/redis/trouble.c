/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/redis/trouble.h"

#include <stdio.h>

#include "drivers/redis/words.h"

static bool is_read(const struct torc_call *call)
{
    return call->operation >= TORC_OPERATION_GET;
}

/* Answers why the call was refused. `where` names the partition. */
static void reply_refusal(
    struct reply *reply, const struct login *login, const char *where, enum torc_status status)
{
    const char *text = torc_status_text((int)status);
    const char *trouble = torc_client_trouble(login->client);
    switch (status) {
    case TORC_STATUS_FORBIDDEN:
        reply_error(reply,
            "NOPERM User %s has no permissions for this command, key or database; see torc account "
            "list",
            login->name);
        return;
    case TORC_STATUS_RATE_LIMIT:
        reply_error(reply,
            "TRYAGAIN user %s sends more than its rate allows; see torc account list", login->name);
        return;
    case TORC_STATUS_WAITING:
    case TORC_STATUS_MEMBER_LOST:
        reply_error(reply, "CLUSTERDOWN %s: %s", where, text);
        return;
    case TORC_STATUS_TOO_FEW:
        reply_error(reply, "NOREPLICAS %s: %s", where, text);
        return;
    case TORC_STATUS_FULL:
        reply_error(reply, "OOM %s: %s", where, text);
        return;
    case TORC_STATUS_NO_SPACE:
        reply_error(reply, "MISCONF %s: %s", where, text);
        return;
    case TORC_STATUS_DENIED:
    case TORC_STATUS_INVALID:
    case TORC_STATUS_NO_SERVICE:
    case TORC_STATUS_NO_BUCKET:
    case TORC_STATUS_VERSION:
    case TORC_STATUS_STOPPED:
    case TORC_STATUS_SMALL_MTU:
        reply_error(reply, "ERR %s: %s", where, text);
        return;
    default: /* over by itself soon */
        if (*trouble != 0)
            reply_error(reply, "TRYAGAIN %s does not answer: %s", where, trouble);
        else
            reply_error(reply, "TRYAGAIN %s: %s", where, text);
    }
}

void reply_loading(struct reply *reply, const struct torc_client *client)
{
    const char *trouble = torc_client_trouble(client);
    reply_error(reply, "LOADING torc is not reached yet%s%s", *trouble != 0 ? ": " : "", trouble);
}

/* `key` NULL: the partition is not known. */
static void reply_no_effect(
    struct reply *reply, const struct command *command, struct word key, enum torc_status status)
{
    const struct login *login = command->connection->login;
    const struct word any = key.at != NULL ? key : (struct word){(const uint8_t *)"k", 1};
    char where[24] = "a partition";
    uint32_t partition;
    torc_client_use(login->client, command->bucket);
    if (login->state == LOGIN_REFUSED) {
        reply_error(reply, TROUBLE_ACCOUNT_GONE);
    } else if (torc_client_locate(login->client, any.at, any.bytes, NULL, &partition) != 0) {
        reply_loading(reply, login->client);
    } else {
        if (key.at != NULL)
            snprintf(where, sizeof where, "partition %u", partition);
        reply_refusal(reply, login, where, status);
    }
}

/* The door's own client goes on, since it reads its key file again when that changes. */
static void notice_denial(struct connection *connection, enum torc_status status)
{
    if (status == TORC_STATUS_DENIED && connection->login != &connection->door->own)
        connection->login->state = LOGIN_REFUSED;
}

void reply_trouble(struct reply *reply, const struct command *command, const struct torc_call *call,
    const struct torc_result *result)
{
    notice_denial(command->connection, result->status);
    if (result->outcome == TORC_OUTCOME_UNKNOWN && !is_read(call)) {
        command->connection->door->counters.unknown++;
        reply_error(reply, "UNKNOWN it may have taken effect: read the key before you try again");
        return;
    }
    reply_no_effect(reply, command, (struct word){call->key, call->key_bytes}, result->status);
}

void reply_scan_trouble(
    struct reply *reply, const struct command *command, const struct torc_result *result)
{
    notice_denial(command->connection, result->status);
    reply_no_effect(reply, command, (struct word){0}, result->status);
}
