/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The leader knows which transfers run and which wait. How far one is, and why it stands still,
 * only its two nodes know. So each node that takes part is asked, too.
 */
#include "tools/torc_transfers.h"

#include <stdlib.h>
#include <string.h>

#include "drivers/http/status_json.h"
#include "engine/ring/transfer.h"

#define TEXT_BYTES   (1u << 20)
#define NODE_WAIT_NS 500000000u /* for a node that does not lead */
#define ESTIMATE_MS  50         /* a copy that is younger says too little about its rate */

static void set_number(json_t *json, const char *name, long long value)
{
    json_object_set_new(json, name, json_integer(value));
}

static void add_number(json_t *json, const char *name, long long value)
{
    set_number(json, name, status_number(json, name) + value);
}

/* ---- the text of one node ---- */

static void take_row(json_t *said, const char *list, const char *key, char *number, char *fields)
{
    json_t *row = json_object();
    json_object_set_new(row, key, status_json_value(number));
    status_json_fields(row, fields);
    json_array_append_new(json_object_get(said, list), row);
}

static void take_line(json_t *said, char *name, char *value)
{
    if (strncmp(name, "transfer.", 9) == 0)
        take_row(said, "running", "partition", name + 9, value);
    else if (strncmp(name, "own.", 4) == 0)
        take_row(said, "own", "partition", name + 4, value);
    else if (strncmp(name, "node.", 5) == 0)
        take_row(said, "nodes", "node", name + 5, value);
    else if (strncmp(name, "queue.", 6) == 0)
        json_object_set_new(json_object_get(said, "queue"), name + 6, status_json_value(value));
    else if (strncmp(name, "limit.", 6) == 0)
        json_object_set_new(json_object_get(said, "limits"), name + 6, status_json_value(value));
    else
        json_object_set_new(said, name, status_json_value(value));
}

/* What that node says. NULL: nothing; *error says why. */
static json_t *ask_node(struct torc_client *client, uint32_t node, uint64_t timeout_ns, int *error)
{
    char *text = malloc(TEXT_BYTES), *next = NULL;
    *error = text != NULL ? torc_client_transfers(client, node, timeout_ns, text, TEXT_BYTES)
                          : -TORC_ENOMEM;
    if (*error < 0) {
        free(text);
        return NULL;
    }
    json_t *said =
        json_pack("{s[]s[]s[]s{}s{sn}}", "running", "own", "nodes", "queue", "limits", "bandwidth");
    for (char *line = strtok_r(text, "\n", &next); line != NULL;
         line = strtok_r(NULL, "\n", &next)) {
        char *value = strchr(line, ' ');
        if (value == NULL)
            continue;
        *value++ = 0;
        take_line(said, line, value);
    }
    free(text);
    return said;
}

/* ---- one transfer, from its two nodes ---- */

/* Nodes that were asked: by id, what each said, or null. */
struct asked {
    struct torc_client *client;
    json_t *by_id;
};

static const json_t *said_by(const struct asked *asked, long long node)
{
    char id[24];
    int error = 0;
    snprintf(id, sizeof id, "%lld", node);
    if (json_object_get(asked->by_id, id) == NULL) {
        json_t *said = ask_node(asked->client, (uint32_t)node, NODE_WAIT_NS, &error);
        /* A node of an older release answers, and knows no such question. */
        json_object_set_new(asked->by_id, id,
            said != NULL              ? said
            : error == -TORC_EREFUSED ? json_true()
                                      : json_null());
    }
    return json_object_get(asked->by_id, id);
}

static enum transfer_why why_named(const char *name)
{
    for (enum transfer_why why = 0; why < TRANSFER_WHY_END; why++)
        if (strcmp(transfer_why_name(why), name) == 0)
            return why;
    return TRANSFER_MOVES;
}

/* That node's side of the transfer, and its reason in *why. NULL: it says nothing of it. */
static const json_t *side_of(const json_t *said, const json_t *transfer, enum transfer_why *why)
{
    static const char *const names[] = {"partition", "class", "epoch"};
    size_t i;
    json_t *own;
    json_array_foreach(json_object_get(said, "own"), i, own)
    {
        bool same = true;
        for (size_t j = 0; j < sizeof names / sizeof names[0]; j++)
            same &= status_number(own, names[j]) == status_number(transfer, names[j]);
        if (same) {
            *why = transfer_cause(*why, why_named(status_text(own, "why")));
            return own;
        }
    }
    if (json_is_null(said))
        *why = transfer_cause(*why, TRANSFER_NODE_SILENT);
    else if (json_is_object(said) &&
             status_number(said, "transfers.epoch") < status_number(transfer, "epoch"))
        *why = transfer_cause(*why, TRANSFER_OLD_RING);
    return NULL; /* otherwise it has ended since the leader was asked */
}

/* True if nothing but the limit on bandwidth holds it back. */
static bool moves(enum transfer_why why)
{
    return why == TRANSFER_MOVES || why == TRANSFER_BANDWIDTH || why == TRANSFER_WRITES;
}

static void complete(const struct asked *asked, json_t *transfer)
{
    enum transfer_why why = TRANSFER_MOVES;
    const json_t *source = side_of(said_by(asked, status_number(transfer, "from")), transfer, &why);
    const json_t *target = side_of(said_by(asked, status_number(transfer, "to")), transfer, &why);
    const long long of = status_number(source != NULL ? source : transfer, "bytes");
    const long long has = status_number(target, "bytes"), bytes = has < of ? has : of;
    const long long ms = status_number(target, "ms");
    const bool known = moves(why) && ms >= ESTIMATE_MS;
    json_object_del(transfer, "epoch");
    set_number(transfer, "estimate", status_number(transfer, "bytes"));
    set_number(transfer, "bytes", bytes);
    set_number(transfer, "of", of);
    set_number(transfer, "again", status_number(target, "again"));
    json_object_set_new(transfer, "bytes_per_s",
        known ? json_integer(status_number(target, "copied") * 1000 / ms) : json_null());
    json_object_set_new(transfer, "ms_left",
        known && bytes > 0
            ? json_integer((long long)((double)(of - bytes) * (double)ms / (double)bytes))
            : json_null());
    json_object_set_new(
        transfer, "why", why != TRANSFER_MOVES ? json_string(transfer_why_name(why)) : json_null());
}

/* ---- all together ---- */

/* Takes what a transfer has copied off what its two nodes have left. */
static void count_progress(json_t *all, json_t *transfer)
{
    const long long rest = status_number(transfer, "of") - status_number(transfer, "bytes");
    const long long correction = rest - status_number(transfer, "estimate");
    const long long ms_left = status_number(transfer, "ms_left");
    size_t i;
    json_t *node;
    json_object_del(transfer, "estimate");
    add_number(all, "done_bytes", status_number(transfer, "bytes"));
    add_number(all, "left_bytes", rest);
    add_number(all, "bytes_per_s", status_number(transfer, "bytes_per_s"));
    json_array_foreach(json_object_get(all, "nodes"), i, node)
    {
        if (status_number(node, "node") == status_number(transfer, "from"))
            add_number(node, "out_bytes", correction);
        if (status_number(node, "node") != status_number(transfer, "to"))
            continue;
        add_number(node, "in_bytes", correction);
        if (ms_left > 0)
            add_number(node, "pace", rest * 1000 / ms_left);
    }
}

/*
 * The time that the busiest node needs: at the pace of its present copies, or else at the pace that
 * the leader has seen. null: nothing is known, or nothing moves.
 */
static json_t *time_left(json_t *all, long long leader_pace)
{
    long long pace = 0, receivers = 0, most = 0;
    size_t i;
    json_t *node;
    json_array_foreach(json_object_get(all, "nodes"), i, node)
    {
        const long long in = status_number(node, "in_bytes"),
                        out = status_number(node, "out_bytes");
        most = in > most ? in : most;
        most = out > most ? out : most;
        pace += status_number(node, "pace");
        receivers += status_number(node, "pace") > 0;
        json_object_del(node, "pace");
    }
    pace = receivers > 0 && leader_pace == 0 ? pace / receivers : leader_pace;
    if (pace == 0 || json_is_true(json_object_get(json_object_get(all, "limits"), "paused")))
        return json_null();
    return json_integer(1 + most * 1000 / pace);
}

/* Takes `said`, the leader's text. */
static json_t *gather(struct torc_client *client, uint32_t leader, json_t *said)
{
    const struct asked asked = {.client = client, .by_id = json_object()};
    json_t *running = json_object_get(said, "running"), *limits = json_object_get(said, "limits");
    const long long queued = status_number(said, "transfers.queued");
    const long long left = queued + (long long)json_array_size(running);
    const bool rests = json_is_true(json_object_get(said, "transfers.rest")) ||
                       json_is_true(json_object_get(limits, "paused"));
    json_t *all = json_pack("{sbsIsIsIsIsIsnsIsOsIsOsOsO}", "finished",
        left == 0 && rests && status_number(said, "transfers.leaving") == 0, "done",
        status_number(said, "transfers.done"), "done_bytes",
        status_number(said, "transfers.done_bytes"), "left", left, "left_bytes",
        status_number(said, "transfers.queued_bytes"), "bytes_per_s", 0ll, "ms_left", "leaving",
        status_number(said, "transfers.leaving"), "running", running, "waiting", queued,
        "waiting_why", json_object_get(said, "queue"), "nodes", json_object_get(said, "nodes"),
        "limits", limits);
    char id[24];
    size_t i;
    json_t *transfer;
    snprintf(id, sizeof id, "%u", leader);
    json_object_set_new(asked.by_id, id, said);
    json_array_foreach(running, i, transfer)
    {
        complete(&asked, transfer);
        count_progress(all, transfer);
    }
    json_object_set_new(all, "ms_left", time_left(all, status_number(said, "transfers.pace")));
    json_decref(asked.by_id);
    return all;
}

/* ---- the leader ---- */

struct question {
    struct torc_client *client;
    int error;
};

static json_t *ask_leader(void *context, uint32_t leader, uint64_t timeout_ns)
{
    struct question *question = context;
    json_t *said = ask_node(question->client, leader, timeout_ns, &question->error);
    if (question->error == -TORC_EREFUSED)
        return json_null();
    if (status_number(said, "transfers.leads") != 0)
        return gather(question->client, leader, said);
    json_decref(said);
    return NULL;
}

json_t *transfers_ask(const struct cli *cli, struct torc_client *client, int *exit)
{
    struct question question = {.client = client};
    json_t *transfers = status_ask_leader(cli, client, ask_leader, &question, exit);
    if (!json_is_null(transfers))
        return transfers;
    cli_say(cli, "the leader runs a release that does not report transfers: update all nodes, or "
                 "use torc status");
    *exit = CLI_NO;
    return NULL;
}
