/* SPDX-License-Identifier: BSD-3-Clause
 *
 * put, get, del, cas, add, expire, ttl.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "tools/torc_cli.h"

struct call {
    struct cli *cli;
    const void *key;
    size_t key_bytes;
    const uint8_t *value;
    size_t value_bytes;
    uint64_t version;
    bool is_read;
    const int64_t *sum; /* of an add; else NULL */
    struct torc_result result;
};

/* ---- what is put ---- */

static uint8_t value_room[TORC_VALUE_BYTES_MAX + 1]; /* a byte too much is seen */

static int read_stdin(struct call *call)
{
    size_t used = 0;
    for (size_t got = 1; got > 0 && used <= TORC_VALUE_BYTES_MAX; used += got)
        got = fread(value_room + used, 1, TORC_VALUE_BYTES_MAX + 1 - used, stdin);
    if (ferror(stdin)) {
        cli_say(call->cli, "the standard input cannot be read");
        return CLI_USAGE;
    }
    call->value_bytes = used;
    return CLI_DONE;
}

/* The next argument. */
static int take_value(struct call *call)
{
    const struct cli *cli = call->cli;
    const char *text = cli->argument[0];
    int status = CLI_DONE;
    call->value = value_room;
    if (strcmp(text, "-") == 0 && cli->argument < cli->literal) {
        status = read_stdin(call);
    } else {
        call->value_bytes = strlen(text);
        if (call->value_bytes <= TORC_VALUE_BYTES_MAX)
            memcpy(value_room, text, call->value_bytes);
    }
    if (status == CLI_DONE && call->value_bytes > TORC_VALUE_BYTES_MAX) {
        cli_say(call->cli, "a value has at most %u bytes", TORC_VALUE_BYTES_MAX);
        status = CLI_USAGE;
    }
    return status;
}

/* ---- how it ended ---- */

static const char *outcome_name(enum torc_outcome outcome)
{
    switch (outcome) {
    case TORC_DONE:
        return "done";
    case TORC_REFUSED:
        return "refused";
    case TORC_OUTCOME_UNKNOWN:
        break;
    }
    return "unknown";
}

static void print_json(const struct call *call, bool with_value)
{
    const struct torc_result *result = &call->result;
    json_t *json = json_object();
    json_object_set_new(json, "key", cli_json_text(call->key, call->key_bytes));
    json_object_set_new(json, "key_hex", cli_json_hex(call->key, call->key_bytes));
    json_object_set_new(json, "outcome", json_string(outcome_name(result->outcome)));
    json_object_set_new(json, "status", json_string(torc_status_name((int)result->status)));
    json_object_set_new(json, "version", cli_json_u64(result->version));
    json_object_set_new(json, "retries", cli_json_u64(result->retries));
    if (call->sum != NULL)
        json_object_set_new(
            json, "number", result->outcome == TORC_DONE ? json_integer(*call->sum) : json_null());
    if (with_value) {
        const bool found = result->value != NULL;
        json_object_set_new(json, "stale", json_boolean(result->stale));
        json_object_set_new(
            json, "value", found ? cli_json_text(result->value, result->value_bytes) : json_null());
        json_object_set_new(json, "value_hex",
            found ? cli_json_hex(result->value, result->value_bytes) : json_null());
        json_object_set_new(
            json, "value_bytes", found ? cli_json_u64(result->value_bytes) : json_null());
    }
    cli_print_json(json);
}

static int exit_status(const struct call *call)
{
    const struct torc_result *result = &call->result;
    switch (result->outcome) {
    case TORC_DONE:
        return result->status == TORC_STATUS_OK ? CLI_DONE : CLI_NO;
    case TORC_REFUSED:
        return result->status == TORC_STATUS_TIMED_OUT ? CLI_UNREACHABLE : CLI_NO;
    case TORC_OUTCOME_UNKNOWN:
        break;
    }
    return CLI_UNKNOWN;
}

/* The time of a call was over. */
static void explain_late(const struct call *call, const char *why)
{
    const double seconds = (double)call->cli->timeout_ns / 1e9;
    const enum torc_outcome outcome = call->result.outcome;
    if (outcome == TORC_OUTCOME_UNKNOWN && !call->is_read)
        cli_say(call->cli,
            "the outcome is not known after %g s: %s; the write may have taken effect: torc get "
            "KEY shows it",
            seconds, why);
    else
        cli_say(call->cli, "not done within %g s: %s%s", seconds, why,
            strstr(why, "torc status") != NULL ? ""
                                               : "; torc status shows which nodes are missing");
}

/* One line for a person where it did not end well. */
static void explain(const struct call *call)
{
    const struct torc_result *result = &call->result;
    const char *text = torc_status_text((int)result->status);
    const char *waited = cli_waited_for(result->status);
    if (result->outcome == TORC_OUTCOME_UNKNOWN)
        explain_late(call, waited != NULL ? waited : text);
    else if (result->outcome == TORC_REFUSED && result->status == TORC_STATUS_TIMED_OUT)
        explain_late(
            call, "the node that serves the key does not answer, so nothing was sent to it");
    else if (result->outcome == TORC_REFUSED && waited != NULL)
        explain_late(call, waited);
    else if (result->status == TORC_STATUS_MISMATCH && result->version == 0)
        cli_say(call->cli, "refused: there is no such key; version 0 creates it");
    else if (result->outcome == TORC_REFUSED && result->status == TORC_STATUS_MISMATCH)
        cli_say(
            call->cli, "refused: the key has version %llu", (unsigned long long)result->version);
    else if (result->outcome == TORC_REFUSED)
        cli_say(call->cli, "refused: %s", text);
    else if (result->status != TORC_STATUS_OK)
        cli_say(call->cli, "%s", text);
}

static int end(const struct call *call, int code, bool with_value)
{
    if (code == -TORC_EINVAL || code == -TORC_EAGAIN) { /* never taken */
        cli_say(call->cli, "%s", torc_strerror(code));
        return CLI_NO;
    }
    if (call->cli->json)
        print_json(call, with_value);
    explain(call);
    return exit_status(call);
}

/* ---- the verbs ---- */

static int run_put(struct cli *cli)
{
    struct call call = {.cli = cli};
    call.key = cli_key(cli, &call.key_bytes);
    int status = call.key == NULL ? CLI_USAGE : take_value(&call);
    struct torc_client *client = status == CLI_DONE ? cli_connect(cli, &status) : NULL;
    if (client != NULL)
        status = end(&call,
            torc_put_until(client, call.key, call.key_bytes, call.value, call.value_bytes,
                cli->expiry, cli->timeout_ns, &call.result),
            false);
    torc_client_close(client);
    return status;
}

static int run_get(struct cli *cli)
{
    struct call call = {.cli = cli, .is_read = true};
    if (cli->raw && cli->json) {
        cli_say(cli, "--raw and --json cannot be combined");
        return CLI_USAGE;
    }
    call.key = cli_key(cli, &call.key_bytes);
    int status = call.key == NULL ? CLI_USAGE : CLI_DONE;
    struct torc_client *client = status == CLI_DONE ? cli_connect(cli, &status) : NULL;
    if (client != NULL) {
        const int code = !cli->has_level ? torc_get(client, call.key, call.key_bytes, value_room,
                                               TORC_VALUE_BYTES_MAX, cli->timeout_ns, &call.result)
                                         : torc_get_at(client, call.key, call.key_bytes,
                                               (enum torc_read_level)cli->level, value_room,
                                               TORC_VALUE_BYTES_MAX, cli->timeout_ns, &call.result);
        status = end(&call, code, true);
        if (code == 0 && !cli->json) {
            fwrite(value_room, 1, call.result.value_bytes, stdout);
            if (!cli->raw)
                putchar('\n');
        }
    }
    torc_client_close(client);
    return status;
}

static int run_del(struct cli *cli)
{
    struct call call = {.cli = cli};
    call.key = cli_key(cli, &call.key_bytes);
    int status = call.key == NULL ? CLI_USAGE : CLI_DONE;
    struct torc_client *client = status == CLI_DONE ? cli_connect(cli, &status) : NULL;
    if (client != NULL)
        status = end(&call,
            cli->version == 0
                ? torc_delete(client, call.key, call.key_bytes, cli->timeout_ns, &call.result)
                : torc_delete_if(client, call.key, call.key_bytes, cli->version, cli->timeout_ns,
                      &call.result),
            false);
    torc_client_close(client);
    return status;
}

static int run_add(struct cli *cli)
{
    struct call call = {.cli = cli};
    int64_t number, sum = 0;
    call.key = cli_key(cli, &call.key_bytes);
    call.sum = &sum;
    if (call.key == NULL)
        return CLI_USAGE;
    const char *why = cli_take_signed(cli->argument[0], &number);
    if (why != NULL) {
        cli_say(cli, "%s: %s", cli->argument[0], why);
        return CLI_USAGE;
    }
    int status;
    struct torc_client *client = cli_connect(cli, &status);
    if (client != NULL) {
        const int code =
            torc_add(client, call.key, call.key_bytes, number, cli->timeout_ns, &sum, &call.result);
        status = end(&call, code, false);
        if (code == 0 && !cli->json)
            printf("%lld\n", (long long)sum);
    }
    torc_client_close(client);
    return status;
}

static int cas(struct torc_client *client, struct call *call)
{
    const struct cli *cli = call->cli;
    if (cli->expiry == 0)
        return torc_cas(client, call->key, call->key_bytes, call->value, call->value_bytes,
            call->version, cli->timeout_ns, &call->result);
    struct torc_called called = {0};
    struct torc_call with_expiry = {.operation = TORC_OPERATION_CAS,
        .key = call->key,
        .key_bytes = call->key_bytes,
        .value = call->value,
        .value_bytes = call->value_bytes,
        .argument = call->version,
        .timeout_ns = cli->timeout_ns,
        .expiry = cli->expiry};
    if (cli->bucket != NULL) /* cli_connect has found it */
        (void)torc_client_bucket(client, cli->bucket, cli->timeout_ns, &with_expiry.bucket);
    const int code = torc_call(client, &with_expiry, NULL, 0, &called);
    call->result = called.result;
    return code;
}

static int run_cas(struct cli *cli)
{
    struct call call = {.cli = cli};
    char *rest = NULL;
    call.key = cli_key(cli, &call.key_bytes);
    if (call.key == NULL)
        return CLI_USAGE;
    const char *version = cli->argument[0];
    errno = 0;
    call.version = strtoull(version, &rest, 10);
    if (*version < '0' || *version > '9' || *rest != 0 || errno != 0) {
        cli_say(cli,
            "%s: the version must be a number, as torc get --json shows it; 0 means that the key "
            "must not exist",
            version);
        return CLI_USAGE;
    }
    cli->argument++;
    int status = take_value(&call);
    struct torc_client *client = status == CLI_DONE ? cli_connect(cli, &status) : NULL;
    if (client != NULL)
        status = end(&call, cas(client, &call), false);
    torc_client_close(client);
    return status;
}

/* ---- what they are ---- */

#define RESULT_FIELDS                                                                              \
    {"key, key_hex", "the key; key is null where it is not UTF-8"},                                \
        {"outcome", "done, refused (no effect), or unknown (it may have taken effect)"},           \
        {"status", "OK, NOT_FOUND, or why not: FULL, MISMATCH, TIMED_OUT, ..."},                   \
        {"version", "of the key; 0 if the key does not exist"},                                    \
    {                                                                                              \
        "retries", "how many packets were sent again"                                              \
    }

#define VALUE_TEXT                                                                                 \
    "VALUE has up to 1 MiB. A single - reads it from the standard input. After --, - is a value "  \
    "like any other, and so is a value that begins with -."

static int run_expire(struct cli *cli)
{
    struct call call = {.cli = cli};
    uint64_t expiry;
    call.key = cli_key(cli, &call.key_bytes);
    if (call.key == NULL)
        return CLI_USAGE;
    const char *why = cli_take_expiry(cli->argument[0], &expiry);
    if (why != NULL) {
        cli_say(cli, "%s: %s", cli->argument[0], why);
        return CLI_USAGE;
    }
    int status;
    struct torc_client *client = cli_connect(cli, &status);
    if (client != NULL)
        status = end(&call,
            torc_expire(client, call.key, call.key_bytes, expiry, cli->timeout_ns, &call.result),
            false);
    torc_client_close(client);
    return status;
}

/* What is left, by the clock of this machine. */
static void print_left(const struct cli *cli, const struct call *call, const struct torc_look *look)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    const uint64_t now_ms = (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
    const uint64_t left_ms = look->expiry_ms > now_ms ? look->expiry_ms - now_ms : 0;
    const bool ends = look->expiry_ms != 0;
    if (cli->json) {
        json_t *json = json_object();
        json_object_set_new(json, "key", cli_json_text(call->key, call->key_bytes));
        json_object_set_new(json, "key_hex", cli_json_hex(call->key, call->key_bytes));
        json_object_set_new(json, "version", cli_json_u64(call->result.version));
        json_object_set_new(json, "value_bytes", cli_json_u64(look->value_bytes));
        json_object_set_new(json, "expiry_ms", ends ? cli_json_u64(look->expiry_ms) : json_null());
        json_object_set_new(json, "left_ms", ends ? cli_json_u64(left_ms) : json_null());
        cli_print_json(json);
    } else if (ends) {
        printf("%.3f s\n", (double)left_ms / 1e3);
    } else {
        puts("never");
    }
}

static int run_ttl(struct cli *cli)
{
    struct call call = {.cli = cli, .is_read = true};
    struct torc_look look;
    call.key = cli_key(cli, &call.key_bytes);
    int status = call.key == NULL ? CLI_USAGE : CLI_DONE;
    struct torc_client *client = status == CLI_DONE ? cli_connect(cli, &status) : NULL;
    if (client != NULL) {
        const int code =
            torc_look(client, call.key, call.key_bytes, cli->timeout_ns, &look, &call.result);
        if (code == 0)
            print_left(cli, &call, &look);
        else
            status = end(&call, code, false);
    }
    torc_client_close(client);
    return status;
}

static const char *take_ttl(struct cli *cli, const char *value)
{
    return cli_take_expiry(value, &cli->expiry);
}

static const struct cli_row put_rows[] = {
    {"--ttl", "TIME", "the key expires after this many seconds; also 400ms, 10m or 24h (never)", 0,
        take_ttl},
    {0}};

static const char *take_version(struct cli *cli, const char *value)
{
    return cli_take_number(value, 1, UINT64_MAX, &cli->version);
}

static const struct cli_row del_rows[] = {
    {"--version", "VERSION", "delete the key only if it still has this version", 0, take_version},
    {0}};

const struct cli_verb cli_verbs_kv[] = {
    {.name = "put",
        .usage = "KEY VALUE\n--hex DIGITS VALUE",
        .what = "store a value under a key",
        .more = VALUE_TEXT,
        .fields = CLI_ITEMS(RESULT_FIELDS),
        .examples =
            CLI_ITEMS({"put greeting hello", "stores the value hello under the key greeting"},
                {"put photo - < photo.jpg", "stores the content of a file"},
                {"put note -- --done", "stores --done"},
                {"put --ttl 30m session alice", "stores a value that expires after half an hour"}),
        .also = "set store write insert update",
        .options = CLI_CLUSTER | CLI_HEX | CLI_BUCKET,
        .own = put_rows,
        .arguments_min = 2,
        .arguments_max = 2,
        .run = run_put},
    {.name = "get",
        .usage = "KEY\n--hex DIGITS",
        .what = "print the value of a key, and a newline",
        .more = "--level says how new the value must be. linearizable: the newest value, from any "
                "replica. tail: the newest value, from the partition's last replica. local: what "
                "the asked node has, which may be old; this works without a leader.",
        .fields = CLI_ITEMS(RESULT_FIELDS, {"stale", "true: the value may be old"},
            {"value, value_hex",
                "null if the key does not exist; value is also null if it is not UTF-8"},
            {"value_bytes", "its length"}),
        .examples = CLI_ITEMS({"get greeting", "prints hello"},
            {"get --raw photo > photo.jpg", "writes the value without a newline"}),
        .also = "read fetch cat",
        .options = CLI_CLUSTER | CLI_HEX | CLI_BUCKET | CLI_LEVEL | CLI_RAW,
        .arguments_min = 1,
        .arguments_max = 1,
        .run = run_get},
    {.name = "del",
        .usage = "KEY\n--hex DIGITS",
        .what = "delete a key",
        .fields = CLI_ITEMS(RESULT_FIELDS),
        .examples = CLI_ITEMS({"del greeting", "exits with 1 if there was no such key"},
            {"del --version 17 lock",
                "deletes the key lock only if nobody has written it since version 17"}),
        .also = "remove rm unset erase",
        .options = CLI_CLUSTER | CLI_HEX | CLI_BUCKET,
        .own = del_rows,
        .arguments_min = 1,
        .arguments_max = 1,
        .run = run_del},
    {.name = "cas",
        .usage = "KEY VERSION VALUE\n--hex DIGITS VERSION VALUE",
        .what = "store a value only if the key still has VERSION (compare-and-set)",
        .more = "torc get --json shows the version. With VERSION 0, the value is stored only if "
                "the key does not exist.\n\n" VALUE_TEXT,
        .fields = CLI_ITEMS(RESULT_FIELDS),
        .examples =
            CLI_ITEMS({"cas lock 0 me", "stores the value me only if the key lock does not exist"},
                {"cas lock 0 me --ttl 10", "the same for ten seconds, like SET NX EX in Redis"}),
        .also = "compare-and-set swap setnx",
        .options = CLI_CLUSTER | CLI_HEX | CLI_BUCKET,
        .own = put_rows,
        .arguments_min = 3,
        .arguments_max = 3,
        .run = run_cas},
    {.name = "add",
        .usage = "KEY NUMBER\n--hex DIGITS NUMBER",
        .what = "add NUMBER to the number in a key's value, and print the sum",
        .more = "A key that does not exist counts as 0. The value is a decimal number of 64 bits, "
                "which torc put may have written. NUMBER is added exactly once, however often "
                "packets are sent again.",
        .fields = CLI_ITEMS(RESULT_FIELDS, {"number", "the sum; null unless outcome is done"}),
        .examples =
            CLI_ITEMS({"add visits 1", "counts one more"}, {"add stock -5", "takes 5 away"}),
        .also = "incr increment incrby decr",
        .options = CLI_CLUSTER | CLI_HEX | CLI_BUCKET,
        .arguments_min = 2,
        .arguments_max = 2,
        .run = run_add},
    {.name = "expire",
        .usage = "KEY TIME\n--hex DIGITS TIME",
        .what = "make a key expire after TIME, or never",
        .more = "TIME counts from now. As with SET in Redis, a later put removes the expiry, "
                "unless it has --ttl.",
        .fields = CLI_ITEMS(RESULT_FIELDS),
        .examples = CLI_ITEMS({"expire session 10m", "the key session expires in ten minutes"},
            {"expire session never", "it stays"}),
        .also = "persist touch timeout",
        .options = CLI_CLUSTER | CLI_HEX | CLI_BUCKET,
        .arguments_min = 2,
        .arguments_max = 2,
        .run = run_expire},
    {.name = "ttl",
        .usage = "KEY\n--hex DIGITS",
        .what = "print the time until a key expires",
        .more = "The time is computed with the clock of this machine. The nodes expire keys by "
                "their own clocks.",
        .fields = CLI_ITEMS({"key, key_hex, version", "as torc get prints them"},
            {"value_bytes", "length of the value"},
            {"expiry_ms", "when the key expires, in ms since 1970; null: never"},
            {"left_ms", "the time until then; null: never"}),
        .examples = CLI_ITEMS({"ttl session", "prints 598.201 s, or never"}),
        .also = "expiry lifetime",
        .options = CLI_CLUSTER | CLI_HEX | CLI_BUCKET,
        .arguments_min = 1,
        .arguments_max = 1,
        .run = run_ttl},
    {0}};
